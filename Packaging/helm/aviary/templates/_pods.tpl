{{/* What the servers' pods and the jobs' pods share. */}}

{{- define "aviary.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with concat (.Values.global.imagePullSecrets | default list) .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name | quote }}{{ else }}{{ quote . }}{{ end }}
  {{- end }}
{{- end }}
{{- if .Values.podSecurityContext.enabled }}
securityContext: {{- omit .Values.podSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "aviary.container" -}}
{{- $image := .Values.image -}}
{{- $name := list (.Values.global.imageRegistry | default $image.registry) $image.repository | compact | join "/" -}}
image: "{{ $name }}{{ if $image.digest }}@{{ $image.digest }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ $image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
{{- if .Values.containerSecurityContext.enabled }}
securityContext: {{- omit .Values.containerSecurityContext "enabled" | toYaml | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The options and mounts of a container that uses a server's volumes. */}}
{{- define "aviary.volumeOptions" -}}
- --ensemble=/ensemble
- --data-dir=/bitnami/zookeeper/data
{{- with .Values.dataLogDir }}
- --log-dir={{ . }}
{{- end }}
{{- end -}}

{{- define "aviary.volumeMounts" -}}
- {name: ensemble, mountPath: /ensemble, readOnly: true}
- {name: data, mountPath: /bitnami/zookeeper}
{{- with .Values.dataLogDir }}
- {name: data-log, mountPath: {{ . }}}
{{- end }}
{{- end -}}

{{/* Takes root and component. A job's pod is no member, so Services and the disruption budget do not select it. */}}
{{- define "aviary.jobLabels" -}}
{{- $labels := include "aviary.releaseLabels" .root | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/component" .component -}}
{{- merge $labels .root.Values.hooks.podLabels .root.Values.commonLabels | toYaml -}}
{{- end -}}

{{- define "aviary.adminVariables" -}}
- {name: AVIARY_CA, value: /secrets/admin/ca.crt}
- {name: AVIARY_CERT, value: /secrets/admin/tls.crt}
{{- end -}}

{{/*
The pod of a hook or test. Takes root and command. Before the first upgrade from another chart, none of this chart's
objects exist, so its volumes are optional, and it uses the namespace's default service account.
*/}}
{{- define "aviary.hookPod" -}}
{{- $root := .root -}}
{{- $admin := and $root.Values.tls.client.enabled $root.Values.tls.client.adminSecret -}}
{{- $isBefore := eq .command "prepare" -}}
restartPolicy: Never
# A change of members may be interrupted at any point.
terminationGracePeriodSeconds: 1
{{ include "aviary.pod" $root }}
{{- if not $isBefore }}
serviceAccountName: {{ include "aviary.serviceAccount" $root | quote }}
{{- end }}
containers:
  - name: {{ .command }}
    {{- include "aviary.container" $root | nindent 4 }}
    command:
      - aviary
      - container
      - {{ .command }}
      - --timeout={{ int $root.Values.hooks.timeoutSeconds }}s
      - --password-file=/secrets/superuser/superuser-password
      {{- if $isBefore }}
      - --ensemble=/ensemble
      {{- end }}
    args: {{- include "aviary.members" $root | trim | splitList "\n" | toYaml | nindent 6 }}
    env:
      {{- if $isBefore }}
      {{- include "aviary.configVariable" $root | nindent 6 }}
      {{- if $root.Values.auth.quorum.enabled }}
      {{- include "aviary.memberUsers" $root | nindent 6 }}
      {{- end }}
      - {name: AVIARY_TEMPLATE, value: {{ include "aviary.templateChecksum" $root | quote }}}
      - {name: AVIARY_FORCE, value: {{ $root.Values.rollout.force | quote }}}
      - {name: AVIARY_PERSISTENT, value: {{ $root.Values.persistence.enabled | default false | quote }}}
      {{- $installed := lookup "apps/v1" "StatefulSet" (include "aviary.namespace" $root) (include "aviary.fullname" $root) }}
      {{- if or $root.Values.takeover.replicaCount $installed }}
      - {name: AVIARY_PREVIOUS_PODS, value: {{ $root.Values.takeover.replicaCount | default (dig "spec" "replicas" 0 $installed) | int | quote }}}
      {{- end }}
      {{- end }}
      {{- if $admin }}
      {{- include "aviary.adminVariables" $root | nindent 6 }}
      {{- end }}
    resources: {{ toJson $root.Values.hooks.resources }}
    volumeMounts:
      - {name: ensemble, mountPath: /ensemble, readOnly: true}
      - {name: superuser, mountPath: /secrets/superuser, readOnly: true}
      {{- if $admin }}
      - {name: admin, mountPath: /secrets/admin, readOnly: true}
      {{- end }}
volumes:
  - name: ensemble
    configMap: {name: {{ include "aviary.fullname" $root }}-ensemble, optional: true}
  - name: superuser
    secret: {secretName: {{ include "aviary.superuserSecret" $root }}, optional: {{ $isBefore }}}
  {{- if $admin }}
  - name: admin
    secret: {secretName: {{ $admin }}, optional: {{ $isBefore }}}
  {{- end }}
{{- end -}}
