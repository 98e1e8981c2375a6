# The values that Bitnami's ClickHouse chart 8 gives its dependency, and the addresses that it derives from them.
zookeeper:
  enabled: true
  replicaCount: 3
  service:
    ports:
      client: 2181
  resourcesPreset: micro
  resources: {}
servers: >-
  {{ range until (int .Values.zookeeper.replicaCount) }}{{ $.Release.Name }}-zookeeper-{{ . }}.{{ $.Release.Name -}}
  -zookeeper-headless.{{ $.Release.Namespace }}.svc.cluster.local:{{ $.Values.zookeeper.service.ports.client }} {{ end }}
