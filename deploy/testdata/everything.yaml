image: {repository: registry.example/ringlimit, tag: 1.2.3}
imagePullSecrets: [{name: pull}]
replicas: 5
existingRules: my-rules
existingSecret: my-secret
tlsSecret: my-tls
leases: true
region: {name: my-region, secret: my-certificates, service: {type: LoadBalancer, annotations: {note: my-balancer}}}
persistence: {enabled: false}
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: my-zone}]}}
nodeSelector: {pool: my-pool}
tolerations: [{key: my-taint, operator: Exists}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: my-spread, whenUnsatisfiable: DoNotSchedule}]
priorityClassName: my-priority
serviceAccountName: my-account
podLabels: {team: my-label}
podAnnotations: {note: my-annotation}
extraEnv: [{name: OTEL_SERVICE_NAME, value: my-variable}]
extraVolumes: [{name: more, secret: {secretName: my-volume}}]
extraVolumeMounts: [{name: more, mountPath: /my-mount}]
service: {annotations: {note: my-service}}
networkPolicy: {enabled: true, gateways: [{podSelector: {matchLabels: {app: my-gateway}}}], regions: [{podSelector: {matchLabels: {app: my-tunnel}}}]}
serviceMonitor: {enabled: true, labels: {release: my-monitor}, tlsConfig: {serverName: my-name}}
prometheusRule: {enabled: true, labels: {release: my-alerts}}
grafanaDashboard: {enabled: true}
