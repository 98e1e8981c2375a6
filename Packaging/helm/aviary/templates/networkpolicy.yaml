{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "aviary.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Whoever reaches these two can change all data.
    - ports: [{port: 2888}, {port: 3888}]
      from:
        - podSelector:
            matchLabels: {{- include "aviary.selector" . | nindent 14 }}
    # Pod 0 and the restore job ask the other pods whether they have data.
    - ports: [{port: 9141}]
      {{- if not .Values.metrics.enabled }}
      from:
        - podSelector:
            matchLabels: {{- include "aviary.releaseLabels" . | nindent 14 }}
      {{- end }}
    - ports: [{port: 2181}, {port: 3181}]
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels: {{- include "aviary.releaseLabels" . | nindent 14 }}
        - podSelector:
            matchLabels:
              {{ include "aviary.fullname" . }}-client: "true"
      {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
