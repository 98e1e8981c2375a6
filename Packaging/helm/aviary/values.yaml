# See docs/kubernetes.md. Where Bitnami's ZooKeeper chart has the same value, it has the same name.
# values.schema.json refuses all others.

global:
  imageRegistry: ""
  imagePullSecrets: []
  defaultStorageClass: ""

# Objects are named RELEASE-zookeeper. These five cannot change after the installation.
nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
clusterDomain: cluster.local
# The server id of pod 0.
minServerId: 1

commonLabels: {}
commonAnnotations: {}

# Build Packaging/Containerfile, and push it to your registry.
image:
  registry: ""
  repository: aviary
  # The default is the chart's appVersion. A digest overrides the tag.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# 1, or 3 to 9. The voters follow it, and no pod restarts. Shrinking to 1 needs rollout.force.
# Shrink with helm upgrade. If you shrink with a rollback or kubectl apply, writes stop in each of these cases:
# - Another voter fails meanwhile.
# - The new member list reaches the pods late.
# - rollout.force is still set.
# - After a rollback to one pod, the new pod 0 does not serve within 30 seconds.
# A departing pod on a dead Kubernetes node can keep its vote until you delete that node.
replicaCount: 3

rollout:
  # Accepts an outage: no restart is refused for the quorum's sake, and no pod waits before it restarts. A replaced
  # pod can report Ready without a quorum. Set it for one upgrade only.
  # With persistence.enabled=false, it also accepts losing the data. It also allows a changed name, which starts an
  # empty ensemble, and changing the passwords of auth.superuser and auth.quorum together.
  force: false
  # Lets a pod that the ensemble needs delete broken pods with an outdated template, so that they are replaced first.
  # Adds a Role for this release's pods, and gives them an API token.
  replaceBrokenPods: false
# How long a terminating pod keeps running if the ensemble needs it. 0 selects 240. Below 150, a shrink without hooks
# can cost the quorum. A sidecar that ignores SIGTERM delays every restart by this time.
# A terminating pod that has no leader waits only 30 seconds for unreachable pods. It stops at once if too many voters
# are down for an election.
terminationGracePeriodSeconds: 0

# As a subchart: keys that only the parent reads, although they look like mistakes, as in [replicas, ssl.enabled].
parentValues: []

takeover:
  # The number of pods of the chart that this one replaces. With `helm template`, which cannot look that number up, set
  # it if any of those pods are down.
  replicaCount: 0

# Whether pod 0 creates an empty tree when no pod has data. With false, the pods wait instead.
bootstrap: true

# Keys of zoo.cfg: see docs/configuration.md. A change restarts the pods one at a time.
tickTime: 2000
initLimit: 10
syncLimit: 5
preAllocSize: 65536
snapCount: 100000
maxClientCnxns: 60
maxSessionTimeout: 40000
fourlwCommandsWhitelist: srvr, mntr, ruok
# quorumListenOnAllIPs, which service meshes need. Behind a proxy all clients share an address: raise maxClientCnxns.
listenOnAllIPs: false
autopurge:
  snapRetainCount: 10
  purgeInterval: 1
# Any other keys, such as `jute.maxbuffer: 4194304`. They override those that the chart sets.
config: {}
# TRACE, DEBUG, INFO, WARN or ERROR.
logLevel: INFO

auth:
  # The digest user `super`, as which the pods change the members. The default is a random password, which upgrades
  # keep. Tools that use `helm template` would generate a new one each time, so give them a secret.
  superuser:
    password: ""
    # With the key superuser-password.
    existingSecret: ""
  # SASL DIGEST-MD5 for clients. In a new ensemble, only these users may use the root.
  client:
    enabled: false
    # Comma-separated, in the same order.
    serverUsers: ""
    serverPasswords: ""
    # With the key server-password.
    existingSecret: ""
    # Not used by the servers. The chart's secret has the password as client-password, for applications.
    clientUser: ""
    clientPassword: ""
  # SASL DIGEST-MD5 between members. They also accept a login derived from the superuser's password, so that either
  # password can change without an outage. Change one at a time.
  quorum:
    enabled: false
    learnerUser: ""
    learnerPassword: ""
    serverUsers: ""
    serverPasswords: ""
    # With the keys quorum-learner-password and quorum-server-password.
    existingSecret: ""

# Each secret has tls.crt, tls.key and ca.crt, as cert-manager writes them. Servers reload renewed certificates.
tls:
  client:
    enabled: false
    # For the client Service's name, and for *.HEADLESS.NAMESPACE.svc.CLUSTERDOMAIN.
    existingSecret: ""
    # Whether clients need a certificate: need, want or none.
    auth: want
    # The superuser's client certificate, and its subject, such as CN=admin. The CronJob needs both. Pods and hooks
    # use TLS if the secret is set, and `auth` must then be need or want.
    adminSecret: ""
    adminSubject: ""
    # For a secret with JKS or PKCS #12 stores: their keys, and a secret with keystore-password and truststore-password.
    existingSecretKeystoreKey: tls.crt
    existingSecretTruststoreKey: ca.crt
    passwordsSecretName: ""
  quorum:
    enabled: false
    # For *.HEADLESS.NAMESPACE.svc.CLUSTERDOMAIN, as a server and as a client, from a CA that issues to members only.
    existingSecret: ""
    # want and none need SASL between members.
    auth: need
    existingSecretKeystoreKey: tls.crt
    existingSecretTruststoreKey: ca.crt
    passwordsSecretName: ""

# Files for Kerberos; name them in `config`.
kerberos:
  # A secret with the keytab and the JAAS file, mounted at /secrets/kerberos.
  existingSecret: ""
  # A ConfigMap with the key krb5.conf.
  existingConfigMap: ""

# Session passwords that cannot be guessed: see docs/kubernetes.md. Pods read the secret only when they start, so never
# change a key that is in use. Add another key to the secret instead.
sessionSecret:
  existingSecret: ""
  # Its key with at least 32 random characters.
  key: session-secret
  # A second key, whose passwords are only accepted, while one replaces the other.
  otherKey: ""
  # A new ensemble starts at require. A running one takes three upgrades: accept, issue, require.
  step: ""

# The claims cannot change after the installation, and are kept when the release is uninstalled.
persistence:
  enabled: true
  # "-" selects volumes without a class.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  size: 8Gi
  annotations: {}
  labels: {}
  selector: {}
  dataLogDir:
    size: 8Gi
    selector: {}
# Where to mount a second volume for the transaction log, such as /bitnami/zookeeper/dataLog.
dataLogDir: ""

backup:
  # A CronJob. Needs tls.client.adminSecret and adminSubject.
  enabled: false
  schedule: "0 3 * * *"
  # A claim that holds only this ensemble's backups.
  existingClaim: ""
  keep: 7
  # Ends a job that is stuck. With metrics.serviceMonitor or prometheusRule, a missing backup raises an alert.
  timeoutSeconds: 3600
  # The job loads the tree to verify it. The default is `resources`.
  resources: {}
  # Installs the release from this backup in the claim, such as backup-20261121T030000Z or continuous. If
  # that has diverged, name a history: continuous/diverged-20261121T030000Z, or continuous/version-2.
  restore: ""
  # A pod that appends every transaction to the directory `continuous`: see docs/backup.md. It needs neither
  # the CronJob nor TLS.
  follow:
    enabled: false
    # The default is backup.existingClaim.
    existingClaim: ""
    # How far back a restore can go: a whole number with s, m, h or d.
    keep: 7d
    # The pod loads the tree to write a snapshot. The default is backup.resources, or else `resources`.
    resources: {}

# The whole tree is in memory: see docs/sizing.md. Without limits.memory, a server counts on all of its node's memory.
resources:
  requests:
    cpu: 100m
    memory: 256Mi
# Has no effect; parent charts that were written for Bitnami's set it.
resourcesPreset: ""

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null. As a subchart, pass the nulls with --values or --set:
# they have no effect in the parent chart's values.yaml.
podSecurityContext:
  enabled: true
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
containerSecurityContext:
  enabled: true
  runAsUser: 1001
  runAsGroup: 1001
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
  seccompProfile:
    type: RuntimeDefault
serviceAccount:
  create: true
  name: ""
  annotations: {}

# /livez never depends on a quorum. The startup probe allows 30 minutes for loading a tree.
startupProbe:
  enabled: true
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 900
livenessProbe:
  enabled: true
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3
minReadySeconds: 10
# A rollout that should repair broken pods always stalls with the feature gate MaxUnavailableStatefulSet, which is on by
# default in Kubernetes 1.35.0 to 1.35.3. Delete the broken pods to continue. The chart is untested on Kubernetes 1.37,
# which first replaces all pods that are not ready.
updateStrategy:
  type: RollingUpdate
pdb:
  create: true

# soft or hard: one pod per node. `affinity` replaces it.
podAntiAffinityPreset: soft
affinity: {}
# The default prefers different zones.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
extraEnvVars: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []

# The jobs that run before and after an upgrade. Keep Helm's --timeout above theirs. The backups' pods get these
# labels and annotations too.
hooks:
  timeoutSeconds: 240
  podLabels: {}
  podAnnotations: {}
  resources:
    requests:
      cpu: 50m
      memory: 64Mi

# The ports cannot change; parent charts read them. 9141 serves metrics and health checks.
containerPorts: {client: 2181, tls: 3181, follower: 2888, election: 3888, metrics: 9141}
service:
  type: ClusterIP
  ports: {client: 2181, tls: 3181, follower: 2888, election: 3888}
  annotations: {}
  # Serves port 2181 on the pod's loopback address only, and leaves it out of the member lines. Needs tls.client.adminSecret.
  disableBaseClientPort: false
  headless:
    annotations: {}
    servicenameOverride: ""

# Only members may reach ports 2888 and 3888.
networkPolicy:
  enabled: true
  # With false, clients need the label RELEASE-zookeeper-client: "true", or a rule in extraIngress.
  allowExternal: true
  # With false, the members and the jobs may connect only to DNS and the members. Add a policy of your own for a KDC,
  # a service mesh, or the API server that rollout.replaceBrokenPods calls. Policies add up: true overrides your limits.
  allowExternalEgress: true
  extraIngress: []

metrics:
  # A Service for Prometheus.
  enabled: false
  service:
    annotations:
      prometheus.io/scrape: "true"
      prometheus.io/port: "9141"
  serviceMonitor:
    enabled: false
    interval: ""
    additionalLabels: {}
  # files/alerts.yml. The rules cover every ensemble that a Prometheus scrapes, so enable them in one release.
  prometheusRule:
    enabled: false
    additionalLabels: {}
    # Put before each alert's runbook_url: the address of the folder that contains docs/, ending in a slash.
    runbookPrefix: ""
  # files/grafana.json, in a ConfigMap for Grafana's sidecar.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"
