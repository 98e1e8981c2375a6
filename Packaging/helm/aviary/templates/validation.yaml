{{- /* Rules that involve several values, or need a better message than values.schema.json can give. */ -}}
{{- $client := .Values.tls.client -}}
{{- if gt (len (include "aviary.fullname" .)) 52 -}}
  {{- fail "a StatefulSet's name may have 52 characters; set a shorter fullnameOverride" -}}
{{- end -}}
{{- range $key, $_ := .Values.config -}}
  {{- $name := trimPrefix "zookeeper." $key -}}
  {{- if regexMatch "^((server|group|weight|metricsProvider)\\..*|data(Log)?Dir|(secureC|c)lientPort|dynamicConfigFile|joinOnly|peerType|(reconfig|standalone)Enabled|DigestAuthenticationProvider\\.(enabled|superDigest))$" $name -}}
    {{- fail (printf "config.%s cannot be set: the chart depends on it" $key) -}}
  {{- else if eq $name "sessionRequireClientSASLAuth" -}}
    {{- fail "config.sessionRequireClientSASLAuth would lock out the hooks; use enforce.auth.schemes=sasl,x509 with tls.client.adminSecret" -}}
  {{- end -}}
{{- end -}}
{{- range $side := list "client" "quorum" -}}
  {{- $tls := index $.Values.tls $side -}}
  {{- $auth := index $.Values.auth $side -}}
  {{- if and $tls.enabled (not $tls.existingSecret) -}}
    {{- fail (printf "tls.%s.enabled needs tls.%s.existingSecret" $side $side) -}}
  {{- end -}}
  {{- $users := len (regexFindAll "[^,; ]+" $auth.serverUsers -1) -}}
  {{- if and $auth.enabled (or (eq $users 0) (and $auth.serverPasswords (ne $users (len (regexFindAll "[^,; ]+" $auth.serverPasswords -1))))) -}}
    {{- fail (printf "auth.%s needs serverUsers, and one of serverPasswords for each" $side) -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.auth.quorum.enabled (not .Values.auth.quorum.learnerUser) -}}
  {{- fail "auth.quorum needs learnerUser" -}}
{{- end -}}
{{- if and .Values.service.disableBaseClientPort (not (and $client.enabled $client.adminSecret)) -}}
  {{- fail "service.disableBaseClientPort needs tls.client.enabled, and tls.client.adminSecret for the hooks" -}}
{{- end -}}
{{- if and .Values.backup.enabled (not (and $client.enabled $client.adminSecret $client.adminSubject (ne $client.auth "none"))) -}}
  {{- fail "backup.enabled needs tls.client with adminSecret, adminSubject, and auth set to want or need" -}}
{{- end -}}
{{- if and (or .Values.backup.enabled .Values.backup.restore) (not .Values.backup.existingClaim) -}}
  {{- fail "backups need backup.existingClaim" -}}
{{- end -}}
{{- if and .Values.backup.restore (not .Values.persistence.enabled) -}}
  {{- fail "backup.restore needs persistence.enabled" -}}
{{- end -}}
{{- if and .Values.metrics.serviceMonitor.enabled (not .Values.metrics.enabled) -}}
  {{- fail "metrics.serviceMonitor.enabled needs metrics.enabled" -}}
{{- end -}}
