{{- if .Values.backup.enabled }}
{{- $timeout := .Values.backup.timeoutSeconds | default 3600 }}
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
      # A job that is stuck would block all later ones.
      activeDeadlineSeconds: {{ int $timeout }}
      template:
        metadata:
          labels: {{- include "aviary.jobLabels" (dict "root" . "component" "backup") | nindent 12 }}
          annotations: {{ toJson .Values.hooks.podAnnotations }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
          {{- include "aviary.pod" . | nindent 10 }}
          {{- if and .Values.backup.follow.enabled (eq (include "aviary.followClaim" .) .Values.backup.existingClaim) }}
          # The continuous backup has mounted the claim, which may allow only one node.
          affinity:
            podAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm:
                    topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels: {{- include "aviary.followSelector" . | nindent 24 }}
          {{- end }}
          containers:
            - name: backup
              {{- include "aviary.container" . | nindent 14 }}
              command: [aviary, container, backup, --keep={{ int .Values.backup.keep }}, /backup]
              env:
                {{- include "aviary.adminVariables" . | nindent 16 }}
                # The sync and the download must reach the same server, which a Service does not ensure.
                - name: AVIARY_SERVER
                  value: {{ include "aviary.podAddresses" (dict "root" . "port" 3181) }}
              resources: {{ .Values.backup.resources | default .Values.resources | toJson }}
              volumeMounts:
                - {name: admin, mountPath: /secrets/admin, readOnly: true}
                - {name: backup, mountPath: /backup}
          volumes:
            - name: admin
              secret: {secretName: {{ quote .Values.tls.client.adminSecret }}}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.existingClaim }}}
{{- if or .Values.metrics.prometheusRule.enabled .Values.metrics.serviceMonitor.enabled }}
{{- $job := printf "{namespace=%q, cronjob=%q}" (include "aviary.namespace" .) $name }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "aviary.metadata" (dict "root" . "name" $name "component" "backup" "labels" .Values.metrics.prometheusRule.additionalLabels) | nindent 2 }}
spec:
  groups:
    - name: {{ quote $name }}
      rules:
        - alert: AviaryBackupMissing
          # Silent only while the next backup is scheduled, and the last one that started has succeeded.
          expr: >-
            absent(kube_cronjob_next_schedule_time{{ $job }} > time()
            unless (kube_cronjob_status_last_schedule_time{{ $job }}
            unless kube_cronjob_status_last_schedule_time{{ $job }} <= kube_cronjob_status_last_successful_time{{ $job }}))
          for: {{ add $timeout 300 }}s
          labels: {severity: warning, namespace: {{ include "aviary.namespace" . | quote }}, cronjob: {{ quote $name }}}
          annotations:
            runbook_url: {{ .Values.metrics.prometheusRule.runbookPrefix }}docs/operate.md#a-backup-is-late
            summary: The last backup of {{ include "aviary.fullname" . }} has failed, is stuck, or has not started.
            description: >-
              See `kubectl describe cronjob {{ $name }}`, and the log of its last job. This alert also fires if the
              CronJob is suspended, or if Prometheus does not scrape kube-state-metrics.
{{- end }}
{{- end }}
