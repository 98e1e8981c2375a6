# The values that Bitnami's Solr chart 9 gives its dependency, and the addresses that it derives from them.
zookeeper:
  enabled: true
  fourlwCommandsWhitelist: srvr,mntr,conf,ruok
  containerPorts:
    client: 2181
  replicaCount: 3
  persistence: {enabled: true, storageClass: "", accessModes: [ReadWriteOnce], size: 8Gi}
servers: >-
  {{ range until (int .Values.zookeeper.replicaCount) }}{{ $.Release.Name }}-zookeeper-{{ . }}.{{ $.Release.Name -}}
  -zookeeper-headless.{{ $.Values.zookeeper.namespaceOverride | default $.Release.Namespace -}}
  .svc.cluster.local:{{ $.Values.zookeeper.containerPorts.client }} {{ end }}
