{{- $persistence := .Values.persistence -}}
{{- $strategy := deepCopy .Values.updateStrategy -}}
{{- if eq ($strategy.type | default "RollingUpdate") "RollingUpdate" -}}
  {{- /* Without a partition, the controller recreates a deleted pod from the template that broke it. */ -}}
  {{- $_ := set $strategy "rollingUpdate" (merge ($strategy.rollingUpdate | default dict) (dict "partition" 0)) -}}
{{- else -}}
  {{- $_ := unset $strategy "rollingUpdate" -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ include "aviary.headless" . }}
  # No pod is ready without a quorum, so none may wait for another.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  updateStrategy: {{ toJson $strategy }}
  selector:
    matchLabels: {{- include "aviary.selector" . | nindent 6 }}
  template: {{- include "aviary.serverPod" . | nindent 4 }}
  {{- if $persistence.enabled }}
  # Claim templates are immutable, so they have none of the chart's labels.
  volumeClaimTemplates:
    {{- range $name, $volume := include "aviary.dataVolumes" . | fromYaml }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $name }}
        {{- range $key := list "annotations" "labels" }}
        {{- with index $persistence $key }}
        {{ $key }}: {{ toJson . }}
        {{- end }}
        {{- end }}
      spec:
        accessModes: {{ toJson $persistence.accessModes }}
        resources:
          requests:
            storage: {{ quote $volume.size }}
        {{- with coalesce $.Values.global.storageClass $persistence.storageClass $.Values.global.defaultStorageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        {{- with $volume.selector }}
        selector: {{ toJson . }}
        {{- end }}
    {{- end }}
  {{- end }}
