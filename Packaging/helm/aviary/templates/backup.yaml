{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
{{- $name := printf "%s-backup" (include "aviary.fullname" . | trunc 45 | trimSuffix "-") }}
metadata: {{- include "aviary.metadata" (dict "root" . "name" $name "component" "backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {{- include "aviary.jobLabels" (dict "root" . "component" "backup") | nindent 12 }}
          annotations: {{ toJson .Values.hooks.podAnnotations }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
          {{- include "aviary.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "aviary.container" . | nindent 14 }}
              command: [aviary, container, backup, --keep={{ int .Values.backup.keep }}, /backup]
              env:
                {{- include "aviary.adminVariables" . | nindent 16 }}
                # The sync and the download must reach the same server, which a Service does not ensure.
                - name: AVIARY_SERVER
                  value: {{ regexReplaceAll "(?m)^\\d+=([^:]+):.*$" (include "aviary.members" . | trim) "${1}:3181" | replace "\n" "," }}
              resources: {{ .Values.backup.resources | default .Values.resources | toJson }}
              volumeMounts:
                - {name: admin, mountPath: /secrets/admin, readOnly: true}
                - {name: backup, mountPath: /backup}
          volumes:
            - name: admin
              secret: {secretName: {{ quote .Values.tls.client.adminSecret }}}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.existingClaim }}}
{{- end }}
