{{- $service := printf "%s.%s" (include "aviary.fullname" .) (include "aviary.domain" .) -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "aviary.metadata" (dict "root" . "suffix" "-ensemble") | nindent 2 }}
data:
  # For applications.
  {{- if not .Values.service.disableBaseClientPort }}
  connectString: {{ $service }}:2181
  {{- end }}
  {{- if .Values.tls.client.enabled }}
  secureConnectString: {{ $service }}:3181
  {{- end }}
  # For the pods, and for the hook that compares an upgrade with the release before it.
  members: | {{- include "aviary.members" . | trim | nindent 4 }}
  template: {{ include "aviary.templateChecksum" . | quote }}
  force: {{ .Values.rollout.force | quote }}
  bootstrap: {{ and .Values.bootstrap (not .Values.backup.restore) | quote }}
  {{- with .Values.backup.restore }}
  restoredFrom: {{ quote . }}
  {{- end }}
