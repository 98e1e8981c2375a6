{{- if .Values.backup.follow.enabled }}
{{- $follow := .Values.backup.follow }}
{{- $client := .Values.tls.client }}
{{- $admin := and $client.enabled $client.adminSecret }}
{{- $needsPassword := not (and $admin $client.adminSubject) }}
{{- $claim := include "aviary.followClaim" . }}
{{- $name := printf "%s-continuous-backup" (include "aviary.fullname" .) }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "aviary.metadata" (dict "root" . "name" $name "component" "continuous-backup") | nindent 2 }}
spec:
  replicas: 1
  # A second pod could not lock the directory.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "aviary.followSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "aviary.jobLabels" (dict "root" . "component" "continuous-backup") | nindent 8 }}
      annotations: {{ toJson .Values.hooks.podAnnotations }}
    spec:
      serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
      {{- include "aviary.pod" . | nindent 6 }}
      affinity:
        {{- if and .Values.backup.restore .Release.IsInstall (eq $claim (include "aviary.restoreClaim" .)) }}
        # On another node, it could keep the restore job from mounting the claim.
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {statefulset.kubernetes.io/pod-name: {{ include "aviary.fullname" . }}-0}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "aviary.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: backup
          {{- include "aviary.container" . | nindent 10 }}
          {{- if $needsPassword }}
          # A variable from the secret would keep the password's final newline, which the servers drop.
          command:
            - sh
            - -ec
            - |
              password=$(tr -d '\r' < /secrets/superuser/superuser-password)
              export AVIARY_AUTH="digest:super:$password"
              exec aviary "$@"
            - sh
          {{- else }}
          command: [aviary]
          {{- end }}
          args: [backup, --follow, /backup/continuous, --keep={{ $follow.keep | default "7d" }}]
          env:
            {{- if $admin }}
            {{- include "aviary.adminVariables" . | nindent 12 }}
            {{- end }}
            - name: AVIARY_SERVER
              value: {{ include "aviary.podAddresses" (dict "root" . "port" (empty $admin | ternary 2181 3181)) }}
          resources: {{ coalesce $follow.resources .Values.backup.resources .Values.resources | toJson }}
          volumeMounts:
            {{- if $admin }}
            - {name: admin, mountPath: /secrets/admin, readOnly: true}
            {{- end }}
            {{- if $needsPassword }}
            - {name: superuser, mountPath: /secrets/superuser, readOnly: true}
            {{- end }}
            - {name: backup, mountPath: /backup}
      volumes:
        {{- if $admin }}
        - name: admin
          secret: {secretName: {{ quote $admin }}}
        {{- end }}
        {{- if $needsPassword }}
        - name: superuser
          secret: {secretName: {{ include "aviary.superuserSecret" . | quote }}}
        {{- end }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ quote $claim }}}
{{- if or .Values.metrics.prometheusRule.enabled .Values.metrics.serviceMonitor.enabled }}
{{- $job := printf "zookeeper/%s/%s" (include "aviary.namespace" .) (include "aviary.fullname" .) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "aviary.metadata" (dict "root" . "name" $name "component" "continuous-backup" "labels" .Values.metrics.prometheusRule.additionalLabels) | nindent 2 }}
spec:
  groups:
    - name: {{ quote $name }}
      rules:
        - alert: AviaryContinuousBackupMissing
          # AviaryBackupLagging in files/alerts.yml is silent until a backup has run.
          expr: absent(aviary_backup_timestamp_seconds{job={{ quote $job }}} > 0)
          for: 15m
          labels: {severity: warning, namespace: {{ include "aviary.namespace" . | quote }}, job: {{ quote $job }}}
          annotations:
            runbook_url: {{ .Values.metrics.prometheusRule.runbookPrefix }}docs/operate.md#a-backup-is-late
            summary: No continuous backup has followed {{ include "aviary.fullname" . }} since its servers started.
            description: >-
              See `kubectl describe deployment {{ $name }}`, and the log of its pod.
              This alert also fires if Prometheus does not scrape the servers as the job {{ $job }}.
{{- end }}
{{- end }}
