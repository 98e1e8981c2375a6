{{- $secrets := include "aviary.secretVolumes" . | fromYaml -}}
{{- $persistence := .Values.persistence -}}
{{- $volumes := dict "data" $persistence -}}
{{- if .Values.dataLogDir }}{{ $_ := set $volumes "data-log" $persistence.dataLogDir }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "aviary.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ include "aviary.headless" . }}
  # No pod is ready without a quorum, so none may wait for another.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  updateStrategy: {{ toJson .Values.updateStrategy }}
  selector:
    matchLabels: {{- include "aviary.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "aviary.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 8 }}
      annotations: {{- merge (dict "checksum/secrets" (include "aviary.secrets" . | sha256sum)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "aviary.serviceAccount" . | quote }}
      {{- include "aviary.pod" . | nindent 6 }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else if .Values.podAntiAffinityPreset }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "aviary.selector" . | fromYaml)) }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 12 }}
          {{- end }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "aviary.selector" . | nindent 14 }}
        {{- end }}
      initContainers:
        {{- with .Values.initContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - name: bootstrap
          {{- include "aviary.container" . | nindent 10 }}
          command: [aviary, container, bootstrap]
          args: {{- include "aviary.volumeOptions" . | nindent 12 }}
          resources: {{ toJson .Values.resources }}
          volumeMounts: {{- include "aviary.volumeMounts" . | nindent 12 }}
      containers:
        - name: zookeeper
          {{- include "aviary.container" . | nindent 10 }}
          command: [aviary, container, start]
          args: {{- include "aviary.volumeOptions" . | nindent 12 }}
          env:
            {{- include "aviary.configVariable" . | nindent 12 }}
            - {name: ZOO_LOG_LEVEL, value: {{ .Values.logLevel }}}
            - {name: AVIARY_SUPERUSER_PASSWORD_FILE, value: /secrets/superuser/superuser-password}
            {{- if .Values.auth.client.enabled }}
            - {name: ZOO_ENABLE_AUTH, value: "yes"}
            - {name: ZOO_SERVER_USERS, value: {{ quote .Values.auth.client.serverUsers }}}
            - {name: ZOO_SERVER_PASSWORDS_FILE, value: /secrets/client-auth/server-password}
            {{- end }}
            {{- if .Values.auth.quorum.enabled }}
            - {name: ZOO_ENABLE_QUORUM_AUTH, value: "yes"}
            - {name: ZOO_QUORUM_LEARNER_USER, value: {{ quote .Values.auth.quorum.learnerUser }}}
            - {name: ZOO_QUORUM_LEARNER_PASSWORD_FILE, value: /secrets/quorum-auth/quorum-learner-password}
            - {name: ZOO_QUORUM_SERVER_USERS, value: {{ quote .Values.auth.quorum.serverUsers }}}
            - {name: ZOO_QUORUM_SERVER_PASSWORDS_FILE, value: /secrets/quorum-auth/quorum-server-password}
            {{- end }}
            {{- if .Values.kerberos.existingConfigMap }}
            - {name: KRB5_CONFIG, value: /krb5/krb5.conf}
            {{- end }}
            {{- if .Values.kerberos.existingSecret }}
            - {name: KRB5RCACHEDIR, value: /tmp}
            {{- end }}
            {{- with .Values.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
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
          {{- range $probe, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
          {{- $settings := index $.Values $probe }}
          {{- if or $settings.enabled (eq $probe "readinessProbe") }}
          {{ $probe }}:
            httpGet: {path: {{ $path }}, port: 9141}
            {{- omit $settings "enabled" | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "aviary.volumeMounts" . | nindent 12 }}
            - {name: conf, mountPath: /conf}
            - {name: tmp, mountPath: /tmp}
            {{- range $name, $_ := $secrets }}
            - {name: {{ $name }}, mountPath: /secrets/{{ $name }}, readOnly: true}
            {{- end }}
            {{- if .Values.kerberos.existingConfigMap }}
            - {name: krb5, mountPath: /krb5, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- toYaml . | nindent 8 }}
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
        {{- with .Values.kerberos.existingConfigMap }}
        - name: krb5
          configMap: {name: {{ quote . }}}
        {{- end }}
        {{- if not $persistence.enabled }}
        {{- range $name, $_ := $volumes }}
        - name: {{ $name }}
          emptyDir: {}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if $persistence.enabled }}
  # Claim templates are immutable, so they have none of the chart's labels.
  volumeClaimTemplates:
    {{- range $name, $volume := $volumes }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $name }}
        {{- range $key := list "annotations" "labels" }}
        {{- with index $persistence $key }}
        {{ $key }}: {{ toJson . }}
        {{- end }}
        {{- end }}
      spec:
        accessModes: {{ toJson $persistence.accessModes }}
        resources:
          requests:
            storage: {{ quote $volume.size }}
        {{- with coalesce $.Values.global.storageClass $persistence.storageClass $.Values.global.defaultStorageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        {{- with $volume.selector }}
        selector: {{ toJson . }}
        {{- end }}
    {{- end }}
  {{- end }}
