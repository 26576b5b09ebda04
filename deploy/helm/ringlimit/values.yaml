image:
  repository: ringlimit # where you have pushed it
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []
fullnameOverride: ""

replicas: 3

# The rule file, as text: --set-file rules=rules.yaml. A change is applied without a restart.
rules: |
  tiers:
    default:
      - {name: global, algorithm: sliding_window_log, limit: 100, window: 60s}
# A ConfigMap with the key rules.yaml, in its place.
existingRules: ""
# A Job validates the rules at each install and upgrade, and an error fails the release. This leaves the Job out.
skipRuleCheck: false

# A pod is Ready once it serves as a member of the cluster. With true, a pod that waits for a quorum also turns Ready
# after 10 to 60 seconds and allows its share of each limit (docs/operations.md), and `helm --wait` reports success.
readyWithoutQuorum: false

# Lines of the settings file (docs/configuration.md), but for names and addresses. A change restarts the pods.
settings:
  memory: 512MiB # of counters; keep it below resources.limits.memory

# Pods borrow units of busy counters from their owners, and admit from these without a hop (docs/leases.md).
leases: false

# For limits that several clusters share (docs/regions.md). The rules list all regions.
region:
  name: "" # which of them this release is; empty: none
  # A Secret with the keys tls.crt, tls.key and ca.crt. The certificate has the region's name as a DNS name.
  secret: ""
  # Other regions connect to its port 7705. A load balancer has to pass TLS through.
  service:
    type: ClusterIP
    annotations: {}

# A Secret with the keys `secret` and `admin-token`; while the secret changes also `next-secret`.
# Without one the chart makes its own, once. Tools that use `helm template`, such as Argo CD, need one:
# they would make another secret each time.
existingSecret: ""
# A Secret of type kubernetes.io/tls: the HTTP, gRPC and admin port take nothing but TLS.
tlsSecret: ""

# Without volumes counters are forgotten when all pods stop at once.
persistence:
  enabled: true
  size: 2Gi # four times settings.memory
  storageClass: ""

# No limit on the processor: a node that is throttled is taken for dead.
resources:
  requests: {cpu: 500m, memory: 700Mi}
  limits: {memory: 700Mi}

affinity: {} # default: on different hosts if possible, since a counter and its replica must not die together
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
serviceAccountName: ""
terminationGracePeriodSeconds: 30
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65534
  runAsGroup: 65534
  fsGroup: 65534
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

service:
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

networkPolicy:
  enabled: false
  # Who may call the HTTP and gRPC port, and so spend anybody's budget. Empty: nobody.
  gateways: [{podSelector: {}}]
  # Who may reach the admin port.
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  # Who may reach the port for other regions, like [{ipBlock: {cidr: 10.8.0.0/16}}]. Empty: nobody.
  regions: []

# These two need the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
  tlsConfig: {} # with tlsSecret
prometheusRule: # they watch all releases: one needs them
  enabled: false
  labels: {}

# A ConfigMap for Grafana's sidecar.
grafanaDashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}
