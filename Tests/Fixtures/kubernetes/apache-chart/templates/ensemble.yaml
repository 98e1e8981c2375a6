{{- $name := printf "%s-zookeeper" .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "zookeeper" "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/component" "zookeeper" | toJson }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  selector: {{ $labels }}
  ports: [{name: tcp-client, port: 2181, targetPort: client}, {name: tcp-follower, port: 2888, targetPort: follower}]
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}-headless}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports: [{name: tcp-client, port: 2181, targetPort: client}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}}
spec:
  replicas: {{ .Values.replicaCount }}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate, rollingUpdate: {}}
  serviceName: {{ $name }}-headless
  selector: {matchLabels: {{ $labels }}}
  template:
    metadata: {labels: {{ $labels }}}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      securityContext: {fsGroup: 1001}
      containers:
        - name: zookeeper
          image: apache
          command: [bash, -ec, 'ZOO_SERVER_ID=$(( ${HOSTNAME##*-} + 1 )) exec /entrypoint.sh']
          env:
            - name: ZOO_SERVERS
              value: "{{ range until (int .Values.replicaCount) }}{{ $name }}-{{ . }}.{{ $name }}-headless.{{ $.Release.Namespace }}.svc.cluster.local:2888:3888::{{ add1 . }} {{ end }}"
          securityContext:
            runAsUser: 1001
            runAsGroup: 1001
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          ports: [{name: client, containerPort: 2181}, {name: follower, containerPort: 2888}]
          readinessProbe:
            exec: {command: [/opt/bitnami/scripts/zookeeper/healthcheck.sh]}
          volumeMounts:
            - {name: empty-dir, mountPath: /tmp, subPath: tmp-dir}
            - {name: empty-dir, mountPath: /opt/bitnami/zookeeper/conf, subPath: app-conf-dir}
            - {name: data, mountPath: /bitnami/zookeeper}
      volumes: [{name: empty-dir, emptyDir: {}}]
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}
