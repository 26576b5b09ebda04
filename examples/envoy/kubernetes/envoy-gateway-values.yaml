global:
  images:
    ratelimit:
      image: registry.example/ringlimit:TAG
config:
  envoyGateway:
    provider:
      kubernetes:
        rateLimitDeployment:
          replicas: 3
          strategy: # a new pod takes over counters before an old pod stops
            type: RollingUpdate
            rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
          pod:
            affinity:
              podAntiAffinity:
                preferredDuringSchedulingIgnoredDuringExecution:
                  - weight: 100
                    podAffinityTerm:
                      topologyKey: kubernetes.io/hostname
                      labelSelector:
                        matchLabels: {app.kubernetes.io/name: envoy-ratelimit}
                  - weight: 100
                    podAffinityTerm:
                      topologyKey: topology.kubernetes.io/zone
                      labelSelector:
                        matchLabels: {app.kubernetes.io/name: envoy-ratelimit}
            volumes:
              - {name: ringlimit-data, emptyDir: {}}
              - {name: ringlimit-secret, secret: {secretName: ringlimit, defaultMode: 288}} # 0440
          container:
            env:
              - {name: RINGLIMIT_DATA_DIR, value: /var/lib/ringlimit}
              - {name: RINGLIMIT_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
              - {name: RINGLIMIT_DEFAULT_ZONE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
              - {name: RINGLIMIT_SECRET_FILE, value: /etc/ringlimit/secret} # unlike the TLS key, this secret survives certificate renewals
            volumeMounts:
              - {name: ringlimit-data, mountPath: /var/lib/ringlimit}
              - {name: ringlimit-secret, mountPath: /etc/ringlimit, readOnly: true}
          patch:
            type: StrategicMerge
            value:
              spec:
                minReadySeconds: 5
                template:
                  spec:
                    securityContext: {fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}
                    containers:
                      - name: envoy-ratelimit
                        startupProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 150}
                        readinessProbe: {periodSeconds: 2, timeoutSeconds: 5}
