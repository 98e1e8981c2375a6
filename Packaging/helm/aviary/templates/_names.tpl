{{/* Names and selectors equal those of Bitnami's chart, because a StatefulSet cannot change them. */}}

{{- define "aviary.name" -}}
{{- .Values.nameOverride | default (eq .Chart.Name "aviary" | ternary "zookeeper" (lower .Chart.Name | replace "_" "-")) -}}
{{- end -}}

{{- define "aviary.fullname" -}}
{{- $name := include "aviary.name" . -}}
{{- .Values.fullnameOverride | default (contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name)) -}}
{{- end -}}

{{- define "aviary.namespace" -}}
{{- .Values.namespaceOverride | default .Release.Namespace -}}
{{- end -}}

{{- define "aviary.headless" -}}
{{- printf "%s-%s" (include "aviary.fullname" .) (.Values.service.headless.servicenameOverride | default "headless") | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{- define "aviary.domain" -}}
{{ include "aviary.namespace" . }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "aviary.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "aviary.fullname" .) "default") -}}
{{- end -}}

{{- define "aviary.superuserSecret" -}}
{{- .Values.auth.superuser.existingSecret | default (printf "%s-superuser" (include "aviary.fullname" .)) -}}
{{- end -}}

{{/* A line for each pod. Curator connects to the client port in it even with TLS, so a closed port is left out. */}}
{{- define "aviary.members" -}}
{{- range $ordinal := until (int .Values.replicaCount) }}
{{ add $ordinal $.Values.minServerId }}={{ include "aviary.fullname" $ }}-{{ $ordinal }}.{{ include "aviary.headless" $ }}.{{ include "aviary.domain" $ }}:2888:3888{{ if not $.Values.service.disableBaseClientPort }};2181{{ end }}
{{- end -}}
{{- end -}}

{{/* Takes root and port. A connect string that names every pod. */}}
{{- define "aviary.podAddresses" -}}
{{- regexReplaceAll "(?m)^\\d+=([^:]+):.*$" (include "aviary.members" .root | trim) (print "${1}:" .port) | replace "\n" "," -}}
{{- end -}}

{{- define "aviary.followClaim" -}}
{{- .Values.backup.follow.existingClaim | default .Values.backup.existingClaim | default "" -}}
{{- end -}}

{{/* The claim that holds backup.restore. */}}
{{- define "aviary.restoreClaim" -}}
{{- regexMatch "^continuous(/|$)" (.Values.backup.restore | default "") | ternary (include "aviary.followClaim" .) (.Values.backup.existingClaim | default "") -}}
{{- end -}}

{{/* Selects the servers, the chart's jobs and the continuous backup. */}}
{{- define "aviary.releaseLabels" -}}
app.kubernetes.io/name: {{ include "aviary.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "aviary.selector" -}}
{{ include "aviary.releaseLabels" . }}
app.kubernetes.io/component: zookeeper
{{- end -}}

{{- define "aviary.followSelector" -}}
{{ include "aviary.releaseLabels" . }}
app.kubernetes.io/component: continuous-backup
{{- end -}}

{{/* Takes root, and optionally suffix, component, labels and annotations. */}}
{{- define "aviary.metadata" -}}
{{- $root := .root -}}
{{- $labels := include "aviary.releaseLabels" $root | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/component" (.component | default "zookeeper") -}}
{{- $_ = set $labels "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ = set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_") -}}
name: {{ .name | default (printf "%s%s" (include "aviary.fullname" $root) (.suffix | default "")) | quote }}
namespace: {{ include "aviary.namespace" $root | quote }}
labels: {{- merge $labels (.labels | default dict) $root.Values.commonLabels | toYaml | nindent 2 }}
{{- with merge dict (.annotations | default dict) $root.Values.commonAnnotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
