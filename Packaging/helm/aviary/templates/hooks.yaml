{{- /* No hook runs in a rollback: its failure would leave the release in pending-rollback. */ -}}
{{- range $command, $events := dict "prepare" "pre-upgrade" "scale" "post-install,post-upgrade" }}
{{- $annotations := dict "helm.sh/hook" $events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "aviary.metadata" (dict "root" $ "suffix" (print "-" $command) "component" $command "annotations" $annotations) | nindent 2 }}
spec:
  # The command retries by itself. It must not outlive Helm's wait, and change members during a later rollback.
  backoffLimit: 0
  activeDeadlineSeconds: {{ add $.Values.hooks.timeoutSeconds 45 }}
  template:
    metadata:
      labels: {{- include "aviary.jobLabels" (dict "root" $ "component" $command) | nindent 8 }}
      annotations: {{ toJson $.Values.hooks.podAnnotations }}
    spec: {{- include "aviary.hookPod" (dict "root" $ "command" $command) | nindent 6 }}
{{- end }}
---
{{- $annotations := merge (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation") .Values.hooks.podAnnotations }}
apiVersion: v1
kind: Pod
metadata: {{- include "aviary.metadata" (dict "root" . "suffix" "-test" "component" "test" "labels" .Values.hooks.podLabels "annotations" $annotations) | nindent 2 }}
spec: {{- include "aviary.hookPod" (dict "root" . "command" "test") | nindent 2 }}
