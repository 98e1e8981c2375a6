{{- /* Rules that involve several values, or need a better message than values.schema.json can give. */ -}}
{{- include "aviary.checkKeys" (dict "root" . "values" .Values.AsMap "prefix" "" "known" (.Files.Lines "files/keys.txt") "isOn" true) -}}
{{- /* The defaults of every chart before 1.0.0 lack this value. Read as false, it would cut the pods off. */ -}}
{{- if not (hasKey .Values.networkPolicy "allowExternalEgress") -}}
  {{- fail "networkPolicy.allowExternalEgress is not set; if --reuse-values kept an earlier chart's defaults, upgrade once with --reset-then-reuse-values" -}}
{{- end -}}
{{- $client := .Values.tls.client -}}
{{- if gt (len (include "aviary.fullname" .)) 52 -}}
  {{- fail "a StatefulSet's name may have 52 characters; set a shorter fullnameOverride" -}}
{{- end -}}
{{- $config := dict -}}
{{- range $key, $value := .Values.config -}}
  {{- $name := trimPrefix "zookeeper." $key -}}
  {{- $_ := set $config $name (toString $value | nospace | lower) -}}
  {{- if regexMatch "^((server|group|weight|metricsProvider)\\..*|data(Log)?Dir|(secureC|c)lientPort|dynamicConfigFile|joinOnly|peerType|(reconfig|standalone)Enabled|DigestAuthenticationProvider\\.(enabled|superDigest))$" $name -}}
    {{- fail (printf "config.%s cannot be set: the chart depends on it" $key) -}}
  {{- else if eq $name "sessionRequireClientSASLAuth" -}}
    {{- fail "config.sessionRequireClientSASLAuth would lock out the hooks; set both enforce.auth.enabled=true and enforce.auth.schemes=sasl,x509 in config, with tls.client.enabled and tls.client.adminSecret" -}}
  {{- end -}}
{{- end -}}
{{- if eq (get $config "enforce.auth.enabled") "true" -}}
  {{- $schemes := get $config "enforce.auth.schemes" | splitList "," -}}
  {{- if not (or (has "digest" $schemes) (has "ip" $schemes) (and (has "x509" $schemes) $client.enabled $client.adminSecret)) -}}
    {{- fail "config.enforce.auth.enabled would lock out the hooks; add x509 to enforce.auth.schemes, with tls.client.enabled and tls.client.adminSecret" -}}
  {{- end -}}
{{- end -}}
{{- if and $client.enabled $client.adminSecret (eq $client.auth "none") -}}
  {{- fail "tls.client.adminSecret needs tls.client.auth set to want or need: with none, servers ask for no certificate" -}}
{{- end -}}
{{- $hasMemberSASL := or .Values.auth.quorum.enabled (eq (get $config "quorum.auth.serverRequireSasl") "true") -}}
{{- if and .Values.tls.quorum.enabled (ne .Values.tls.quorum.auth "need") (not $hasMemberSASL) -}}
  {{- fail (printf "tls.quorum.auth=%s does not authenticate members; set it to need, or enable auth.quorum" .Values.tls.quorum.auth) -}}
{{- end -}}
{{- if has .Values.dataLogDir (list "/bitnami/zookeeper" "/bitnami/zookeeper/data" "/conf" "/tmp" "/ensemble") -}}
  {{- fail (printf "dataLogDir cannot be %s, which the pods already use; choose a path such as /bitnami/zookeeper/dataLog" .Values.dataLogDir) -}}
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
{{- with .Values.sessionSecret -}}
  {{- if and (or .step .otherKey) (not .existingSecret) -}}
    {{- fail (printf "sessionSecret.%s needs sessionSecret.existingSecret" (empty .step | ternary "otherKey" "step")) -}}
  {{- else if and .existingSecret (not .step) -}}
    {{- fail "sessionSecret.existingSecret needs sessionSecret.step: require for a new ensemble; accept, issue and require in three upgrades for a running one" -}}
  {{- else if eq (.otherKey | default "") (include "aviary.sessionSecretKey" $) -}}
    {{- fail "sessionSecret.otherKey must differ from sessionSecret.key; swap the two to issue passwords from the other secret" -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.service.disableBaseClientPort (not (and $client.enabled $client.adminSecret)) -}}
  {{- fail "service.disableBaseClientPort needs tls.client.enabled, and tls.client.adminSecret for the hooks" -}}
{{- end -}}
{{- if and .Values.backup.enabled (not (and $client.enabled $client.adminSecret $client.adminSubject (ne $client.auth "none"))) -}}
  {{- fail "backup.enabled needs tls.client with adminSecret, adminSubject, and auth set to want or need" -}}
{{- end -}}
{{- if or (and .Values.backup.enabled (not .Values.backup.existingClaim)) (and .Values.backup.restore (not (include "aviary.restoreClaim" .))) -}}
  {{- fail "backups need backup.existingClaim" -}}
{{- end -}}
{{- if .Values.backup.follow.enabled -}}
  {{- if not (include "aviary.followClaim" .) -}}
    {{- fail "backup.follow.enabled needs backup.follow.existingClaim or backup.existingClaim" -}}
  {{- else if eq (get $config "networkBackup.enabled" | default (get $config "admin.snapshot.enabled")) "false" -}}
    {{- fail "with this config the servers would refuse backup.follow; set networkBackup.enabled=true in config" -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.backup.restore (not .Values.persistence.enabled) -}}
  {{- fail "backup.restore needs persistence.enabled" -}}
{{- end -}}
{{- if and .Values.backup.restore .Release.IsUpgrade -}}
  {{- /* The value that the release was installed with may stay. */ -}}
  {{- $installed := (lookup "v1" "ConfigMap" (include "aviary.namespace" .) (printf "%s-ensemble" (include "aviary.fullname" .))).data | default dict -}}
  {{- if ne (get $installed "restoredFrom") .Values.backup.restore -}}
    {{- fail "backup.restore works only in an installation; install a new release with it, or unset it for this upgrade" -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.backup.enabled (not (regexMatch "^\\s*(@(yearly|annually|monthly|weekly|daily|midnight|hourly|every \\S+)|\\S+(\\s+\\S+){4})\\s*$" .Values.backup.schedule)) -}}
  {{- fail "backup.schedule needs five cron fields, such as \"0 3 * * *\", or a macro such as @daily" -}}
{{- end -}}
{{- if and .Values.metrics.serviceMonitor.enabled (not .Values.metrics.enabled) -}}
  {{- fail "metrics.serviceMonitor.enabled needs metrics.enabled" -}}
{{- end -}}
{{- if and .Values.rollout.replaceBrokenPods (eq (include "aviary.serviceAccount" .) "default") -}}
  {{- fail "rollout.replaceBrokenPods would let every pod of the service account default delete servers; set serviceAccount.create or serviceAccount.name" -}}
{{- end -}}
{{- $name := include "aviary.fullname" . -}}
{{- $namespace := include "aviary.namespace" . -}}
{{- if and .Release.IsUpgrade (not .Values.rollout.force) (not (lookup "apps/v1" "StatefulSet" $namespace $name)) -}}
  {{- range $place := list $namespace .Release.Namespace | uniq -}}
    {{- range (lookup "apps/v1" "StatefulSet" $place "").items -}}
      {{- $labels := .spec.selector.matchLabels | default dict -}}
      {{- /* A parent chart may have several ensembles, each under its own alias. */ -}}
      {{- $chart := regexReplaceAll "-[0-9]+\\..*$" (dig "labels" "helm.sh/chart" "" .metadata) "" -}}
      {{- $isOwn := or $.Chart.IsRoot (eq $chart $.Chart.Name) (eq (get $labels "app.kubernetes.io/name") (include "aviary.name" $)) -}}
      {{- if and $isOwn (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "app.kubernetes.io/component") "zookeeper") -}}
        {{- fail (printf "this upgrade would replace the ensemble %s/%s by an empty one, %s/%s; keep nameOverride, fullnameOverride and namespaceOverride, or restore a backup into a new release. To abandon the data, set rollout.force=true" $place .metadata.name $namespace $name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if and .Release.IsUpgrade (not .Values.rollout.force) -}}
  {{- /* Old and new pods need one of these passwords in common. */ -}}
  {{- $secrets := include "aviary.secrets" . | fromYaml -}}
  {{- $changes := 0 -}}
  {{- range $suffix, $key := dict "superuser" "superuser-password" "quorum-auth" "quorum-learner-password" -}}
    {{- with dig $suffix $key "" $secrets -}}
      {{- $installed := lookup "v1" "Secret" $namespace (printf "%s-%s" $name $suffix) -}}
      {{- if ne . (dig "data" $key . $installed) }}{{ $changes = add1 $changes }}{{ end -}}
    {{- end -}}
  {{- end -}}
  {{- if and (eq $changes 2) (gt (int .Values.replicaCount) 1) -}}
    {{- fail "restarted pods could not join the running ones; change auth.superuser.password and auth.quorum.learnerPassword in separate upgrades, each with --wait. To accept an outage, set rollout.force=true" -}}
  {{- end -}}
{{- end -}}
