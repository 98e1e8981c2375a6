{{- define "aviary.egress" -}}
{{- if .Values.networkPolicy.allowExternalEgress -}}
- {}
{{- else -}}
{{- /* OpenShift applies policies after its DNS Service has mapped port 53 to 5353. */ -}}
- ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}, {port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]
- ports: [{port: 2181}, {port: 3181}, {port: 2888}, {port: 3888}, {port: 9141}]
  to:
    - podSelector:
        matchLabels: {{- include "aviary.selector" . | nindent 10 }}
{{- end -}}
{{- end -}}
{{- if .Values.networkPolicy.enabled }}
# For the jobs and the continuous backup, whose ingress the chart does not restrict.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "aviary.metadata" (dict "root" . "suffix" "-jobs") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "aviary.releaseLabels" . | nindent 6 }}
  policyTypes: [Egress]
  egress: {{- include "aviary.egress" . | nindent 4 }}
---
# In a takeover this replaces the policy of Bitnami's chart, so it must allow egress as that one does.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "aviary.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress: {{- include "aviary.egress" . | nindent 4 }}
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
