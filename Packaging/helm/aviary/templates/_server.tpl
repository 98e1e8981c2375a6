{{/* The claim templates' values, by the name of their volume. */}}
{{- define "aviary.dataVolumes" -}}
data: {{ toJson .Values.persistence }}
{{- if .Values.dataLogDir }}
data-log: {{ toJson .Values.persistence.dataLogDir }}
{{- end }}
{{- end -}}

{{/* Changes whenever an upgrade would restart the pods. */}}
{{- define "aviary.templateChecksum" -}}
{{- eq (toString .Values.updateStrategy.type) "OnDelete" | ternary "OnDelete" (print (include "aviary.serverPod" .) (toJson .Values.updateStrategy) | sha256sum) -}}
{{- end -}}

{{/* The StatefulSet's pod template. What only newer images understand is in variables, which older ones ignore. */}}
{{- define "aviary.serverPod" -}}
{{- $secrets := include "aviary.secretVolumes" . | fromYaml -}}
{{- $persistence := .Values.persistence -}}
{{- $admin := and .Values.tls.client.enabled .Values.tls.client.adminSecret -}}
{{- /* Without volumes, a rollout that passes a pod without a quorum could delete the last copy. */ -}}
{{- $readiness := $persistence.enabled | ternary "/readyz?pod" "/readyz" -}}
metadata:
  labels: {{- merge (include "aviary.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 4 }}
  annotations: {{- merge (dict "checksum/secrets" (include "aviary.secrets" . | sha256sum)) .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
  {{- include "aviary.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 240 | int }}
  {{- if .Values.affinity }}
  affinity: {{ toJson .Values.affinity }}
  {{- else if .Values.podAntiAffinityPreset }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "aviary.selector" . | fromYaml)) }}
  affinity:
    podAntiAffinity:
      {{- if eq .Values.podAntiAffinityPreset "hard" }}
      requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 8 }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 8 }}
      {{- end }}
  {{- end }}
  topologySpreadConstraints:
    {{- with .Values.topologySpreadConstraints }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "aviary.selector" . | nindent 10 }}
    {{- end }}
  initContainers:
    {{- with .Values.initContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    - name: bootstrap
      {{- include "aviary.container" . | nindent 6 }}
      command: [aviary, container, bootstrap]
      args: {{- include "aviary.volumeOptions" . | nindent 8 }}
      resources: {{ toJson .Values.resources }}
      volumeMounts: {{- include "aviary.volumeMounts" . | nindent 8 }}
  containers:
    - name: zookeeper
      {{- include "aviary.container" . | nindent 6 }}
      command: [aviary, container, start]
      args: {{- include "aviary.volumeOptions" . | nindent 8 }}
      env:
        {{- include "aviary.configVariable" . | nindent 8 }}
        - {name: ZOO_LOG_LEVEL, value: {{ .Values.logLevel }}}
        - {name: AVIARY_SUPERUSER_PASSWORD_FILE, value: /secrets/superuser/superuser-password}
        - name: AVIARY_POD_REVISION
          valueFrom: {fieldRef: {apiVersion: v1, fieldPath: "metadata.labels['controller-revision-hash']"}}
        {{- if $admin }}
        - {name: AVIARY_ADMIN_SECRET, value: /secrets/admin}
        {{- end }}
        {{- if .Values.rollout.replaceBrokenPods }}
        - {name: AVIARY_SERVICE_ACCOUNT, value: /secrets/service-account}
        {{- end }}
        {{- if .Values.auth.client.enabled }}
        - {name: ZOO_ENABLE_AUTH, value: "yes"}
        - {name: ZOO_SERVER_USERS, value: {{ quote .Values.auth.client.serverUsers }}}
        - {name: ZOO_SERVER_PASSWORDS_FILE, value: /secrets/client-auth/server-password}
        {{- end }}
        {{- if .Values.auth.quorum.enabled }}
        {{- include "aviary.memberUsers" . | nindent 8 }}
        - {name: ZOO_QUORUM_LEARNER_PASSWORD_FILE, value: /secrets/quorum-auth/quorum-learner-password}
        - {name: ZOO_QUORUM_SERVER_PASSWORDS_FILE, value: /secrets/quorum-auth/quorum-server-password}
        {{- end }}
        {{- if .Values.kerberos.existingConfigMap }}
        - {name: KRB5_CONFIG, value: /krb5/krb5.conf}
        {{- end }}
        {{- if .Values.kerberos.existingSecret }}
        - {name: KRB5RCACHEDIR, value: /tmp}
        {{- end }}
        {{- with .Values.extraEnvVars }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        {{- if not .Values.service.disableBaseClientPort }}
        - {name: client, containerPort: 2181}
        {{- end }}
        {{- if .Values.tls.client.enabled }}
        - {name: client-tls, containerPort: 3181}
        {{- end }}
        - {name: follower, containerPort: 2888}
        - {name: election, containerPort: 3888}
        - {name: metrics, containerPort: 9141}
      {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" $readiness }}
      {{- $settings := index $.Values $probe }}
      {{- if or $settings.enabled (eq $probe "readinessProbe") }}
      {{ $probe }}:
        httpGet: {path: {{ quote $path }}, port: 9141}
        {{- if ne $probe "readinessProbe" }}
        terminationGracePeriodSeconds: 30
        {{- end }}
        {{- omit $settings "enabled" | toYaml | nindent 8 }}
      {{- end }}
      {{- end }}
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        {{- include "aviary.volumeMounts" . | nindent 8 }}
        - {name: conf, mountPath: /conf}
        - {name: tmp, mountPath: /tmp}
        {{- range $name, $_ := $secrets }}
        - {name: {{ $name }}, mountPath: /secrets/{{ $name }}, readOnly: true}
        {{- end }}
        {{- if $admin }}
        - {name: admin-tls, mountPath: /secrets/admin, readOnly: true}
        {{- end }}
        {{- if .Values.rollout.replaceBrokenPods }}
        - {name: service-account, mountPath: /secrets/service-account, readOnly: true}
        {{- end }}
        {{- if .Values.kerberos.existingConfigMap }}
        - {name: krb5, mountPath: /krb5, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.sidecars }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    - name: ensemble
      configMap: {name: {{ include "aviary.fullname" . }}-ensemble}
    # The generated files hold passwords.
    - name: conf
      emptyDir: {medium: Memory}
    - name: tmp
      emptyDir: {}
    {{- range $name, $secret := $secrets }}
    - name: {{ $name }}
      secret: {secretName: {{ quote $secret }}}
    {{- end }}
    {{- if $admin }}
    - name: admin-tls
      secret: {secretName: {{ quote $admin }}, optional: true}
    {{- end }}
    {{- if .Values.rollout.replaceBrokenPods }}
    - name: service-account
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
          - downwardAPI: {items: [{path: namespace, fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}]}
    {{- end }}
    {{- with .Values.kerberos.existingConfigMap }}
    - name: krb5
      configMap: {name: {{ quote . }}}
    {{- end }}
    {{- if not $persistence.enabled }}
    {{- range $name, $_ := include "aviary.dataVolumes" . | fromYaml }}
    - name: {{ $name }}
      emptyDir: {}
    {{- end }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}
