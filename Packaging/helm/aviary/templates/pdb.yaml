{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
spec:
  maxUnavailable: 1
  {{- /* Without a volume, a pod that is not ready may have the last copy of the data. */}}
  {{- if and .Values.persistence.enabled (semverCompare ">=1.27-0" .Capabilities.KubeVersion.Version) }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: {{- include "aviary.selector" . | nindent 6 }}
{{- end }}
