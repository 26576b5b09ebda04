apiVersion: v1
kind: Service
metadata: {name: ratelimit-members}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ringlimit, app: ratelimit}
  ports: [{name: tcp-gossip, port: 7703}]
---
apiVersion: v1
kind: Service # unlike a headless Service, this one has a DNS record before the first pod starts
metadata: {name: ratelimit-join}
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: ringlimit, app: ratelimit}
  ports: [{name: tcp-gossip, port: 7703}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ratelimit}
spec:
  replicas: 3
  serviceName: ratelimit-members
  podManagementPolicy: Parallel # the first pod waits for the others
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: ringlimit, app: ratelimit}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ringlimit, app: ratelimit}
      annotations: # for pods that get an Istio sidecar
        traffic.sidecar.istio.io/excludeInboundPorts: "7702,7703"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7702,7703"
    spec:
      securityContext: {runAsNonRoot: true, fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: ratelimit}
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: ratelimit}
      containers:
        - name: ratelimit
          image: registry.example/ringlimit:TAG
          command: [/bin/ratelimit]
          env:
            - {name: RUNTIME_ROOT, value: /data}
            - {name: RUNTIME_SUBDIRECTORY, value: ratelimit}
            - {name: RUNTIME_WATCH_ROOT, value: "false"}
            - {name: RUNTIME_IGNOREDOTFILES, value: "true"}
            - {name: USE_STATSD, value: "false"}
            - {name: RINGLIMIT_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: RINGLIMIT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: RINGLIMIT_DEFAULT_ZONE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: RINGLIMIT_JOIN, value: "ratelimit-members:7703,ratelimit-join:7703"}
            - {name: RINGLIMIT_EXPECT, value: "3"} # the number of pods
            - {name: RINGLIMIT_ENVOY_DEADLINE, value: 50ms} # keep it below the gateway's timeout
            - {name: RINGLIMIT_MEMORY, value: 192MiB} # fits the memory request below
            - {name: RINGLIMIT_DATA_DIR, value: /var/lib/ringlimit}
            - {name: RINGLIMIT_SECRET_FILE, value: /etc/ringlimit/secret}
          ports: [{name: http, containerPort: 8080}, {name: grpc, containerPort: 8081}]
          readinessProbe: {httpGet: {path: "/healthcheck?serving", port: http}, periodSeconds: 2, timeoutSeconds: 5}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          volumeMounts:
            - {name: config, mountPath: /data/ratelimit/config, readOnly: true}
            - {name: secret, mountPath: /etc/ringlimit, readOnly: true}
            - {name: data, mountPath: /var/lib/ringlimit}
      volumes:
        - {name: config, configMap: {name: ratelimit-config}}
        - {name: secret, secret: {secretName: ringlimit, defaultMode: 288}} # 0440
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 4Gi}}
