{{- range $suffix, $data := include "aviary.secrets" . | fromYaml }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "aviary.metadata" (dict "root" $ "suffix" (print "-" $suffix)) | nindent 2 }}
type: Opaque
data: {{- toYaml $data | nindent 2 }}
{{- end }}
