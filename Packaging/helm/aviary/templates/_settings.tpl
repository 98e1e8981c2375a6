{{/* The keys of zoo.cfg that hold no password. The number of pods is not among them, so scaling restarts nobody. */}}
{{- define "aviary.configVariable" -}}
{{- $keys := pick .Values "tickTime" "initLimit" "syncLimit" "preAllocSize" "snapCount" "maxClientCnxns" "maxSessionTimeout" -}}
{{- $keys = merge $keys (dict
  "4lw.commands.whitelist" .Values.fourlwCommandsWhitelist
  "quorumListenOnAllIPs" .Values.listenOnAllIPs
  "autopurge.snapRetainCount" .Values.autopurge.snapRetainCount
  "autopurge.purgeInterval" .Values.autopurge.purgeInterval
  "metricsProvider.className" "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
  "metricsProvider.httpPort" 9141) -}}
{{- if .Values.service.disableBaseClientPort }}{{ $_ := set $keys "clientPortAddress" "127.0.0.1" }}{{ end -}}
{{- if .Values.tls.client.enabled }}{{ $_ := set $keys "secureClientPort" 3181 }}{{ end -}}
{{- if .Values.tls.quorum.enabled }}{{ $_ := set $keys "sslQuorum" true }}{{ end -}}
{{- with .Values.tls.client.adminSubject }}{{ $_ := set $keys "X509AuthenticationProvider.superUser" . }}{{ end -}}
{{- range $side, $prefix := dict "client" "ssl." "quorum" "ssl.quorum." -}}
  {{- $tls := index $.Values.tls $side -}}
  {{- if $tls.enabled -}}
    {{- $_ := set $keys (print $prefix "clientAuth") $tls.auth -}}
    {{- range $store, $file := dict "keyStore" $tls.existingSecretKeystoreKey "trustStore" $tls.existingSecretTruststoreKey -}}
      {{- $_ = set $keys (print $prefix $store ".location") (printf "/secrets/%s-tls/%s" $side $file) -}}
      {{- if $tls.passwordsSecretName -}}
        {{- $_ = set $keys (print $prefix $store ".passwordPath") (printf "/secrets/%s-tls-passwords/%s-password" $side (lower $store)) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- /* With --reuse-values, a release of 1.0.0 lacks sessionSecret, hence the parentheses in this file. */ -}}
{{- if (.Values.sessionSecret).existingSecret -}}
  {{- $_ := set $keys "sessionSecret.step" .Values.sessionSecret.step -}}
  {{- $_ = set $keys "sessionSecret.file" (print "/secrets/session-secret/" (include "aviary.sessionSecretKey" .)) -}}
  {{- with .Values.sessionSecret.otherKey }}{{ $_ = set $keys "sessionSecret.otherFile" (print "/secrets/session-secret/" .) }}{{ end -}}
{{- end -}}
{{- range $key, $value := .Values.config }}{{ $_ := set $keys $key $value }}{{ end -}}
- name: AVIARY_CONFIG
  value: |
    {{- range $key, $value := $keys }}
    {{- /* toJson keeps large numbers out of exponent notation. Kubernetes would expand $(NAME). */}}
    {{ $key }}={{ kindIs "string" $value | ternary (toString $value) (toJson $value) | replace "\\" "\\\\" | replace "$" "$$" }}
    {{- end }}
{{- end -}}

{{- define "aviary.sessionSecretKey" -}}
{{- (.Values.sessionSecret).key | default "session-secret" -}}
{{- end -}}

{{- define "aviary.memberUsers" -}}
- {name: ZOO_ENABLE_QUORUM_AUTH, value: "yes"}
- {name: ZOO_QUORUM_LEARNER_USER, value: {{ quote .Values.auth.quorum.learnerUser }}}
- {name: ZOO_QUORUM_SERVER_USERS, value: {{ quote .Values.auth.quorum.serverUsers }}}
{{- end -}}

{{/* The secrets that servers mount, by the name of their directory in /secrets. */}}
{{- define "aviary.secretVolumes" -}}
superuser: {{ include "aviary.superuserSecret" . }}
{{- range $side := list "client" "quorum" }}
{{- $auth := index $.Values.auth $side }}
{{- $tls := index $.Values.tls $side }}
{{- if $auth.enabled }}
{{ $side }}-auth: {{ $auth.existingSecret | default (printf "%s-%s-auth" (include "aviary.fullname" $) $side) }}
{{- end }}
{{- if $tls.enabled }}
{{ $side }}-tls: {{ $tls.existingSecret }}
{{- with $tls.passwordsSecretName }}
{{ $side }}-tls-passwords: {{ . }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.kerberos.existingSecret }}
kerberos: {{ . }}
{{- end }}
{{- with (.Values.sessionSecret).existingSecret }}
session-secret: {{ quote . }}
{{- end }}
{{- end -}}

{{/*
The chart's own secrets: their data by the suffix of their name. A password that is not in the values stays as it is
in the cluster. The result is cached, so that the secret and the pods' checksum have the same random password.
*/}}
{{- define "aviary.secrets" -}}
{{- if not (hasKey .Values "renderedSecrets") -}}
  {{- $auth := .Values.auth -}}
  {{- $wanted := dict -}}
  {{- if not $auth.superuser.existingSecret -}}
    {{- $_ := set $wanted "superuser" (dict "superuser-password" $auth.superuser.password) -}}
  {{- end -}}
  {{- if and $auth.client.enabled (not $auth.client.existingSecret) -}}
    {{- $_ := set $wanted "client-auth" (dict "server-password" $auth.client.serverPasswords "client-password" $auth.client.clientPassword) -}}
  {{- end -}}
  {{- if and $auth.quorum.enabled (not $auth.quorum.existingSecret) -}}
    {{- $_ := set $wanted "quorum-auth" (dict "quorum-learner-password" $auth.quorum.learnerPassword "quorum-server-password" $auth.quorum.serverPasswords) -}}
  {{- end -}}
  {{- range $suffix, $data := $wanted -}}
    {{- $name := printf "%s-%s" (include "aviary.fullname" $) $suffix -}}
    {{- $existing := (lookup "v1" "Secret" (include "aviary.namespace" $) $name).data | default dict -}}
    {{- range $key, $given := $data -}}
      {{- $value := $given | b64enc | default (get $existing $key) -}}
      {{- if eq $key "superuser-password" -}}
        {{- $value = $value | default (randAlphaNum 32 | b64enc) -}}
      {{- else if and (not $value) (ne $key "client-password") -}}
        {{- fail (printf "auth.%s needs its passwords, or an existingSecret with the key %s" (trimSuffix "-auth" $suffix) $key) -}}
      {{- end -}}
      {{- $_ := set $data $key $value -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set .Values "renderedSecrets" $wanted -}}
{{- end -}}
{{- toYaml .Values.renderedSecrets -}}
{{- end -}}
