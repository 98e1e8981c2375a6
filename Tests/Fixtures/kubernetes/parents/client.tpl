{{- /* The parent's application: it creates a node at the addresses in the value `servers`. */ -}}
apiVersion: v1
kind: Pod
metadata: {name: {{ .Release.Name }}-client, annotations: {helm.sh/hook: test}}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  containers:
    - name: client
      image: aviary
      command: [aviary, shell, --server, {{ tpl .Values.servers . | trim | replace " " "," | quote }}, create, /{{ .Release.Name }}]
      securityContext: {{ omit .Values.zookeeper.containerSecurityContext "enabled" | toJson }}
