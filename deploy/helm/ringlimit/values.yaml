image:
  repository: ringlimit # the repository that you pushed the image to
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []
fullnameOverride: ""

# The number of pods. It is also the `expect` setting, so a change restarts the pods one at a time.
replicas: 3

# The contents of the rule file. To load a file, pass --set-file rules=rules.yaml.
# The pods apply changed rules without a restart.
rules: |
  tiers:
    default:
      - {name: global, algorithm: sliding_window_log, limit: 100, window: 60s}
# The name of an existing ConfigMap to use instead of `rules`. It must have the key rules.yaml.
existingRules: ""
# A Job validates the rules at each install and upgrade, and invalid rules fail the release.
# Set this to true to skip the Job, which you must do for an upgrade that creates the Job's service account or pull secret.
# Helm applies the changes first and runs the Job afterwards if you set existingRules, and on a first install that sets
# serviceAccountName or imagePullSecrets. The Job does not run if you edit your own ConfigMap without Helm.
skipRuleCheck: false

# A pod is Ready once it serves as a member of the cluster. If this is true, a pod that is waiting for a quorum also
# becomes Ready after 10 to 60 seconds, and `helm --wait` reports success. That pod allows only its share of each limit.
# See docs/reference/cluster.md.
readyWithoutQuorum: false

# Settings for each node (docs/reference/configuration.md). The chart sets node names and addresses itself.
# A change restarts the pods.
settings:
  memory: 512MiB # change resources with it
  # split_wait: 60s # how long to wait before taking over from two or more silent pods; 0s turns it off
  # identity:
  #   trusted_proxies: [10.0.0.0/24] # your gateways; by default private networks, whose forwarded addresses are never exempt
  #   client_ip_header: CF-Connecting-IP # only behind a CDN; docs/reference/identity.md has the settings for each platform

# Lets a pod borrow quota from the owner of a busy counter, and allow requests without a network hop (docs/reference/leases.md).
leases: false

# Shares limits between several clusters (docs/reference/regions.md). The rules must list all regions.
region:
  name: "" # this release's region; leave it empty if you do not use regions
  # The name of a Secret with the keys tls.crt, tls.key and ca.crt.
  # The certificate must list the region's name as a DNS name.
  secret: ""
  # The Service that other regions connect to, on port 7705. A load balancer must pass TLS through.
  service:
    type: ClusterIP
    annotations: {}

# The name of a Secret with the keys `secret` and `admin-token`. Add `next-secret` while you rotate the secret.
# If this is empty, a Job creates the Secret at the first install. The Job has its own service account, which may only
# create Secrets. Set existingSecret if you may not create Roles, or if only another service account can pull the image.
existingSecret: ""
# The name of a Secret of type kubernetes.io/tls. If it is set, the HTTP, gRPC and admin ports accept only TLS.
tlsSecret: ""

# Gives each pod a volume. Without volumes, the counters are lost when all pods stop at once.
persistence:
  enabled: true
  size: 2Gi # four times settings.memory
  storageClass: ""

# Do not set a CPU limit. The other pods can mistake a throttled pod for a dead one.
# The memory limit must be at least (settings.memory + 32Mi + 2.5Ki per customer + 100Ki per concurrent request) / 0.9.
resources:
  requests: {cpu: 500m, memory: 700Mi}
  limits: {memory: 700Mi}

# Where each pod gets its zone. A counter's replica is kept in another zone (docs/reference/cluster.md).
#   auto: the host's label topology.kubernetes.io/zone, which Kubernetes 1.35 and later copy to the pod.
#         A pod without that label uses the host's name.
#   host: always the host's name. Choose this if all pods run in one availability zone.
#   none: the chart sets no zone.
# The chart needs no Kubernetes permissions for this. To take the zone from another source, such as a pod annotation,
# set RINGLIMIT_ZONE in extraEnv.
zoneFrom: auto

# Pods prefer different hosts and zones, unless you set your own podAntiAffinity here.
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
serviceAccountName: ""
terminationGracePeriodSeconds: 30
podLabels: {}
podAnnotations: {}
  # With Istio:
  # traffic.sidecar.istio.io/excludeInboundPorts: "7702,7703,7705"
  # traffic.sidecar.istio.io/excludeOutboundPorts: "7702,7703,7705"
  # proxy.istio.io/config: "terminationDrainDuration: 25s" # the default of 5s is shorter than shutdown_delay
# OpenShift assigns user and group IDs itself. true leaves the ID 65534 out of podSecurityContext, and auto does so if
# the cluster is OpenShift. Set true if you use `helm template`, which cannot detect OpenShift. Set false if the service
# account may use the anyuid or nonroot constraint.
openshift: auto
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
  # The callers that may reach the HTTP and gRPC ports. They can use up any client's quota.
  # An empty list blocks all callers.
  gateways: [{podSelector: {}}]
  # The callers that may reach the admin port.
  monitoring: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
  # The callers that may reach the region port, for example [{ipBlock: {cidr: 10.8.0.0/16}}].
  # An empty list blocks all callers.
  regions: []

# serviceMonitor and prometheusRule need the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
  tlsConfig: {} # how Prometheus verifies the pods when tlsSecret is set
# The alerts cover all ringlimit releases, so enable them in only one release.
prometheusRule:
  enabled: false
  labels: {}

# Creates a ConfigMap with the dashboard, which Grafana's sidecar loads.
grafanaDashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}
