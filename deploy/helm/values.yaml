# The guide is docs/operate/kubernetes.md. NAME below is the release's name, with "-parley" appended unless it contains "parley".

# nameOverride replaces "parley" in NAME and in the labels, and fullnameOverride replaces NAME. Neither can be changed later.
nameOverride: ""
fullnameOverride: ""
commonLabels: {} # for all objects and pods; not for selectors and claims, which are immutable

# For a parent chart's "condition: parley.enabled". This chart does not read it.
enabled: true

# standalone (one server), cluster, or gateways (only gateways, for a cluster that runs elsewhere). An upgrade cannot change it.
mode: standalone

# Runs "parley cluster init" on a standalone server's volume, in place of the servers. docs/operate/helm.md has the procedure.
convert:
  enabled: false
  args: [] # such as [--copy-archive-from, /data/archive]

# The number of server pods: 1 for a standalone server, and 3 (the default) or more for a cluster. With one shard, use 3 or 5.
# Raising it adds nodes. Lowering it first moves all data off the pods that go, and fails the upgrade if that is not possible.
replicas: null

# The number of shards of a new cluster, and of the nodes that hold each shard (default: all with one shard, and otherwise 3).
# One shard is right for nearly everybody, and shards cannot be joined. Later, use "parley cluster split" and "parley cluster rebalance".
shards: 1
shardReplicas: null

image:
  repository: ghcr.io/parleychat/parley
  tag: "" # default: the chart's appVersion; 0.7.0 or later
  digest: "" # sha256:...; pins the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# Any other setting of docs/reference/configuration.md, by its key. A change restarts the pods, one at a time.
#   settings:
#     issuer: https://id.example.com/
#     audience: chat
#     origin: [https://app.example.com]
#     webhook-url: https://app.example.com/parley
#     webhook-secret-file: /etc/parley/secrets/parley-webhook/secret
settings: {}

# Names of Secrets whose keys appear as the files /etc/parley/secrets/SECRET/KEY, for the settings that name a file.
secretFiles: []

# Further environment variables, as in a container's spec. Use them for OTEL_* and for a setting whose value is in a Secret.
# After you change the content of any Secret, run "kubectl rollout restart"; only token keys and certificates reload.
extraEnv: []
extraEnvFrom: []

auth:
  # A Secret with the key keys.json (see "parley keygen"), which signs and verifies tokens. Without it and without
  # settings.issuer, the chart generates the Secret NAME-keys. GitOps tools that run "helm template" must supply it.
  # To accept both this key and a provider's, name the Secret here, and set settings.jwks-url as well as settings.issuer.
  existingSecret: ""

cluster:
  # A Secret with ca.crt, tls.crt and tls.key for the cluster port (see "parley cluster credentials"). A certificate from your own
  # CA needs the DNS name parley-cluster and both server and client usage. Without it, the chart generates the Secret
  # NAME-cluster, valid for ten years. GitOps tools that run "helm template" must supply it.
  existingSecret: ""

# Each server's volume. Claims are never deleted, and these values cannot be changed after the installation.
# To get more space, edit the claims data-NAME-0 and so on.
persistence:
  size: 50Gi
  storageClass: "" # default: that of the Kubernetes cluster; it must provide a local file system, not NFS
  existingClaim: "" # a claim of your own, for a standalone server; the data is in its directory "parley"

# The server sizes its caches to fit the memory limit, so one is required. 2Gi allows about 50,000 sessions.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# Locations are s3://BUCKET/PREFIX, or a directory below /shared (see sharedVolume). Give each its own prefix.
media:
  store: "" # attachments; default: a standalone server's own volume, and no attachments in a cluster
archive:
  store: "" # old messages; default: they stay on the servers' volumes
backup:
  location: "" # backups and the shipped log
  keySecret: "" # a Secret with backup.key, the key file that encrypts backups and decrypts a restore
  every: "" # such as 24h; default: no scheduled backups
  # Nothing is pruned unless one of these is set.
  keepLast: null
  keepDaily: null
  keepWeekly: null
  keepMonthly: null
  keepYearly: null
  keepLog: "" # such as 7d
restore:
  # Servers whose volumes are all empty restore from this location. A change restarts no pod: each reads it at its next start.
  # It never touches existing data, so it can stay equal to backup.location. But a second installation from the same values then
  # restores too, takes over the backups, and deletes files in media.store and archive.store; see "Restoring a copy" in the guide.
  from: ""
  to: "" # such as "2026-12-24T18:00:00Z"; default: as late as possible. Remove it after the restore
  allowIncomplete: false # restore each shard as far as its log goes

# A volume that all servers mount at /shared: one of persistentVolumeClaim (ReadWriteMany in a cluster), nfs or csi.
#   sharedVolume:
#     persistentVolumeClaim: {claimName: parley-shared}
sharedVolume: {}

# These apply to every s3:// location, unless its URL has the parameter region or endpoint.
s3:
  region: ""
  endpoint: "" # URL of an S3-compatible server
  pathStyle: false
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For an IAM role, use serviceAccount.annotations instead.
  existingSecret: ""

# The connection registry of a cluster with many shards.
redis:
  addresses: [] # HOST:PORT
  user: ""
  passwordSecret: "" # a Secret with the key password
  tls:
    enabled: false
    caSecret: "" # a Secret with ca.crt; default: the public CAs
    clientSecret: "" # a Secret with tls.crt and tls.key

# Voice and video calls. The chart does not install LiveKit; see docs/operate/calls.md.
livekit:
  url: "" # for clients, such as wss://livekit.example.com
  apiUrl: "" # for Parley's pods, if it differs
  keySecret: "" # a Secret with the key livekit.key, which is one line "KEY: SECRET"

# Events and notifications.
kafka:
  brokers: [] # HOST:PORT
  topic: ""
  sasl: "" # PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM
  user: ""
  passwordSecret: "" # a Secret with the key password
  tls:
    enabled: false
    caSecret: ""
    clientSecret: ""

# Gateways hold a cluster's client connections, which then survive the restart of any node.
gateways:
  replicas: 0
  # Points the Service at the gateways, if there are any, instead of the nodes. To add gateways to a running cluster without an
  # outage, upgrade with false, and with true once they are ready.
  serve: true
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 1Gi}
  peers: [] # with mode=gateways: the cluster's nodes, as HOST:PORT
  # A HorizontalPodAutoscaler, in place of replicas. It turns the alert ParleyGatewayGone off.
  autoscaling:
    enabled: false
    minReplicas: 2
    maxReplicas: 10
    targetCPUUtilizationPercentage: 70
    targetMemoryUtilizationPercentage: null
    metrics: [] # further ones, such as parley_gateway_sessions from a metrics adapter
    behavior: # the clients of a removed pod reconnect, so pods go one at a time
      scaleDown:
        stabilizationWindowSeconds: 900
        policies: [{type: Pods, value: 1, periodSeconds: 300}]
  # As for the servers, at the end of this file.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  initContainers: []
  extraContainers: []
  extraVolumes: []
  extraVolumeMounts: []

# The Service NAME has only the client port. If a load balancer sends the PROXY protocol, list its addresses in
# settings.proxy-from, but not those of the Kubernetes nodes, whose probes send no header.
service:
  type: ClusterIP
  port: 8080
  annotations: {}
  externalTrafficPolicy: "" # Local keeps the clients' addresses, for the limit on connections per address
  nodePort: null
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  appProtocol: "" # kubernetes.io/ws, for a Gateway API controller that passes WebSockets only then

tls:
  existingSecret: "" # a Secret with tls.crt and tls.key; the pods then terminate TLS themselves

# The chart sets the timeouts and the upload size for ingress-nginx. Another controller must allow WebSockets that are idle for
# two heartbeats (60 s) and bodies as large as media-size. Parley ignores X-Forwarded-For; private addresses, such as a
# controller's, are exempt from the limit on connections per address.
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}

# An HTTPRoute for the Gateway API. The controller must allow the same as for an Ingress. With tls.existingSecret, add a BackendTLSPolicy.
httpRoute:
  enabled: false
  parentRefs: [] # such as [{name: public, namespace: gateways, sectionName: https}]
  hostnames: []
  annotations: {}
  timeouts: {request: 0s} # no limit, for WebSockets and uploads; null for a controller without timeouts

metrics:
  # Opens port 8081 on the pods, with /metrics and /debug/pprof/. It has no authentication, and is in no Service.
  enabled: false
  # These need the Prometheus Operator. Both use the job label NAMESPACE/NAME.
  podMonitor: false
  rules: false
  interval: 15s
  labels: {} # by which your Prometheus selects the PodMonitor and the PrometheusRule
  disabledAlerts: [] # such as [ParleyBackupOld]
  # The ConfigMap NAME-dashboards, for the sidecar of Grafana's chart. Enable it in one release for each Grafana.
  dashboards:
    enabled: false
    labels: {grafana_dashboard: "1"}
    annotations: {}

networkPolicy:
  # Leaves the client port open, and limits the cluster port to this release's pods.
  enabled: true
  clusterFrom: [] # further peers for the cluster port, as in a NetworkPolicy
  metricsFrom: # peers for the metrics port; narrow it to your Prometheus
    - namespaceSelector: {}

zones:
  # Spreads the pods evenly over zones: preferred, required or none.
  spread: preferred
  # The label of the Kubernetes nodes that names their zone. A node of the cluster reads its zone from the same label of its
  # own pod, and the replicas of a shard are then placed in different zones. Kubernetes copies this label to pods from
  # version 1.35 on. Before that, or with another label, an admission controller must copy it.
  label: topology.kubernetes.io/zone

regions:
  # For a Kubernetes cluster that spans three or more regions: the label of its nodes that names their region, usually
  # topology.kubernetes.io/region. Pods are spread over the regions, and read theirs as they do with zones.label.
  label: ""

# Never schedules two nodes of a cluster on one machine. Turn it off only to try a cluster on a single machine.
onePodPerMachine: true

# Lets a drain evict only one node of a cluster, and one gateway, at a time.
disruptionBudget: true

serviceAccount:
  create: true
  name: "" # default: NAME, or "default" without create
  annotations: {}

# Set the IDs to null on OpenShift, which assigns its own.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

# A value below 40 counts as 40, which covers the longest graceful stop with the default drain timeout.
terminationGracePeriodSeconds: 60
priorityClassName: ""
# These also apply to the Job NAME-shrink, which cannot complete beside an injected sidecar unless that is a native one.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
dnsConfig: {}

# These are for the servers' pods, as in a pod's spec. Gateways have their own.
affinity: {} # onePodPerMachine adds its rule to these
topologySpreadConstraints: [] # in place of those of zones.spread and regions.label
initContainers: []
extraContainers: []
extraVolumes: []
extraVolumeMounts: [] # one at /tmp replaces the chart's emptyDir
