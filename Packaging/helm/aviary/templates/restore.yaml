{{- /* Not a hook: with --wait, Helm would run it only after the pods are ready, and they wait for it. */ -}}
{{- if and .Values.backup.restore .Release.IsInstall }}
{{- $pod := printf "%s-0" (include "aviary.fullname" .) }}
apiVersion: batch/v1
kind: Job
metadata: {{- include "aviary.metadata" (dict "root" . "suffix" "-restore" "component" "restore") | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "aviary.jobLabels" (dict "root" . "component" "restore") | nindent 8 }}
      annotations: {{ toJson .Values.hooks.podAnnotations }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
      {{- include "aviary.pod" . | nindent 6 }}
      # It shares pod 0's volume, which only one node can mount.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
      containers:
        - name: restore
          {{- include "aviary.container" . | nindent 10 }}
          command: [aviary, container, bootstrap, --restore=/backup/{{ .Values.backup.restore }}]
          args: {{- include "aviary.volumeOptions" . | nindent 12 }}
          resources: {{ .Values.backup.resources | default .Values.resources | toJson }}
          volumeMounts:
            {{- include "aviary.volumeMounts" . | nindent 12 }}
            - {name: backup, mountPath: /backup, readOnly: true}
      volumes:
        - name: ensemble
          configMap: {name: {{ include "aviary.fullname" . }}-ensemble}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $pod }}}
        {{- if .Values.dataLogDir }}
        - name: data-log
          persistentVolumeClaim: {claimName: data-log-{{ $pod }}}
        {{- end }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ include "aviary.restoreClaim" . | quote }}, readOnly: true}
{{- end }}
