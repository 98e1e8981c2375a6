# The values that Bitnami's Kafka chart 31 gives its dependency, and the address that it derives from them.
zookeeper:
  enabled: true
  replicaCount: 1
  auth:
    client: {enabled: false, clientUser: "", clientPassword: "", serverUsers: "", serverPasswords: ""}
  persistence: {enabled: true, storageClass: "", accessModes: [ReadWriteOnce], size: 8Gi}
servers: >-
  {{ .Values.zookeeper.fullnameOverride
  | default (printf "%s-%s" .Release.Name (.Values.zookeeper.nameOverride | default "zookeeper")) }}:2181
