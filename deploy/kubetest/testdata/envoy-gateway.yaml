# The shape that Envoy Gateway 1.9.1 gives its rate limit service: names, probes, TLS, user and grace period.
# Limits come from a ConfigMap instead of xDS. There are no replicas until the test has applied its changes.
apiVersion: v1
kind: Service
metadata: {name: envoy-ratelimit}
spec:
  selector: {app.kubernetes.io/name: envoy-ratelimit}
  ports: [{name: http, port: 8081}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: envoy-ratelimit}
spec:
  replicas: 0
  selector:
    matchLabels: {app.kubernetes.io/name: envoy-ratelimit}
  template:
    metadata:
      labels: {app.kubernetes.io/name: envoy-ratelimit}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 300
      containers:
        - name: envoy-ratelimit
          image: ringlimit:test
          command: [/bin/ratelimit]
          env:
            - {name: RUNTIME_ROOT, value: /data}
            - {name: RUNTIME_SUBDIRECTORY, value: ratelimit}
            - {name: RUNTIME_IGNOREDOTFILES, value: "true"}
            - {name: RUNTIME_WATCH_ROOT, value: "false"}
            - {name: LOG_LEVEL, value: info}
            - {name: USE_STATSD, value: "false"}
            - {name: GRPC_SERVER_USE_TLS, value: "true"}
            - {name: GRPC_SERVER_TLS_CERT, value: /certs/tls.crt}
            - {name: GRPC_SERVER_TLS_KEY, value: /certs/tls.key}
          startupProbe: {httpGet: {path: /healthcheck, port: 8080}, periodSeconds: 10, failureThreshold: 30}
          readinessProbe: {httpGet: {path: /healthcheck, port: 8080}, periodSeconds: 5, failureThreshold: 1}
          livenessProbe: {httpGet: {path: /healthcheck, port: 8080}, periodSeconds: 10, failureThreshold: 3}
          resources:
            requests: {cpu: 100m}
          securityContext: {readOnlyRootFilesystem: true, runAsUser: 65534, runAsGroup: 65534, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: limits, mountPath: /data/ratelimit/config}
      volumes:
        - {name: certs, secret: {secretName: envoy-rate-limit}}
        - {name: limits, configMap: {name: ratelimit-config}}
