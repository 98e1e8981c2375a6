{{- if .Values.rollout.replaceBrokenPods }}
{{- $name := include "aviary.fullname" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ quote $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until (int .Values.replicaCount) }}
      - {{ $name }}-{{ . }}
      {{- end }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "aviary.serviceAccount" . | quote }}, namespace: {{ include "aviary.namespace" . | quote }}}
{{- end }}
