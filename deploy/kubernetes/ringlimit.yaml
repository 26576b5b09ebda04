# Made by deploy/kubernetes/generate. It needs your image and a Secret: see docs/install.md.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringlimit
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ringlimit
      app.kubernetes.io/instance: "ringlimit"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: ringlimit-settings
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
data:
  ringlimit.yaml: |
    cluster: ringlimit
    expect: 3
    memory: 512MiB
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: ringlimit-rules
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
data:
  rules.yaml: |
    tiers:
      default:
        - {name: global, algorithm: sliding_window_log, limit: 100, window: 60s}
---
apiVersion: v1
kind: Service # for gateways
metadata:
  name: ringlimit
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
  ports:
    - {name: http, port: 7700, appProtocol: http}
    - {name: grpc, port: 7701, appProtocol: grpc}
---
apiVersion: v1
kind: Service # for nodes and operators
metadata:
  name: ringlimit-members
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes that wait have to find each other
  selector:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
  ports:
    - {name: tcp-peer, port: 7702}
    - {name: tcp-gossip, port: 7703}
    - {name: udp-gossip, port: 7703, protocol: UDP}
    - {name: admin, port: 7704}
---
# A headless Service has no DNS record until a pod has an address, and name servers cache "no such host", often for
# 30 seconds. This Service has its record from the start.
apiVersion: v1
kind: Service # for nodes that start together
metadata:
  name: ringlimit-join
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
spec:
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
  ports:
    - {name: tcp-gossip, port: 7703}
---
apiVersion: apps/v1
kind: StatefulSet # pods keep their names, and so their counters
metadata:
  name: ringlimit
  labels:
    app.kubernetes.io/name: ringlimit
    app.kubernetes.io/instance: "ringlimit"
  annotations:
    ringlimit/last-replicas: "3"
spec:
  serviceName: ringlimit-members
  replicas: 3
  podManagementPolicy: Parallel # the first pod is not ready until it has company
  minReadySeconds: 5 # until its counters have replicas again
  selector:
    matchLabels:
      app.kubernetes.io/name: ringlimit
      app.kubernetes.io/instance: "ringlimit"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ringlimit
        app.kubernetes.io/instance: "ringlimit"
      annotations:
        checksum/settings: "b4501f947195acd8cc6edd0902f133e0a6640f45e39c0db038807002994979fb"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # a service's variables could be taken for settings
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: ringlimit
                    app.kubernetes.io/instance: "ringlimit"
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: ringlimit
                    app.kubernetes.io/instance: "ringlimit"
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: ringlimit
          image: "ringlimit:latest"
          imagePullPolicy: IfNotPresent
          command: [ringlimit, serve, --log-format=json, --detailed-exit-codes]
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - {name: RINGLIMIT_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: RINGLIMIT_ADVERTISE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: RINGLIMIT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: RINGLIMIT_DEFAULT_ZONE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: RINGLIMIT_HTTP, value: ":7700"}
            - {name: RINGLIMIT_GRPC, value: ":7701"}
            - {name: RINGLIMIT_PEER, value: ":7702"}
            - {name: RINGLIMIT_GOSSIP, value: ":7703"}
            - {name: RINGLIMIT_ADMIN, value: ":7704"}
            - {name: RINGLIMIT_JOIN, value: "ringlimit-members:7703,ringlimit-join:7703"}
            - {name: RINGLIMIT_CONFIG, value: /etc/ringlimit/ringlimit.yaml}
            - {name: RINGLIMIT_RULES, value: /etc/ringlimit/rules.yaml}
            - {name: RINGLIMIT_SECRET_FILE, value: /etc/ringlimit/secrets}
            - {name: RINGLIMIT_ADMIN_TOKEN_FILE, value: /etc/ringlimit/admin-token}
            - {name: RINGLIMIT_DATA_DIR, value: /var/lib/ringlimit}
            - {name: RINGLIMIT_TRUSTED_NETWORK, value: "true"}
          ports:
            - {name: http, containerPort: 7700}
            - {name: grpc, containerPort: 7701}
            - {name: peer, containerPort: 7702}
            - {name: gossip, containerPort: 7703}
            - {name: gossip-udp, containerPort: 7703, protocol: UDP}
            - {name: admin, containerPort: 7704}
          readinessProbe: {httpGet: {path: "/readyz?serving=joined", port: http, scheme: HTTP}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /livez, port: http, scheme: HTTP}, timeoutSeconds: 5}
          resources:
            limits:
              memory: 700Mi
            requests:
              cpu: 500m
              memory: 700Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: files, mountPath: /etc/ringlimit, readOnly: true} # no subPath: that is never updated
            - {name: data, mountPath: /var/lib/ringlimit}
      volumes:
        - name: files
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: {name: ringlimit-settings}
              - configMap: {name: ringlimit-rules}
              - secret:
                  name: ringlimit
                  items: [{key: secret, path: secrets/2}, {key: admin-token, path: admin-token}]
              - secret:
                  name: ringlimit
                  items: [{key: next-secret, path: secrets/1}]
                  optional: true
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 2Gi}}
