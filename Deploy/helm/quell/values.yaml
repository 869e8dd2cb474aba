# The values of Quell's chart. Docs/operating/docker-kubernetes.md explains how to install it.

# Required: the base URL of unsubscribe links, such as https://unsubscribe.example.com.
publicUrl: ""

# The image that you built from Deploy/container. The default tag is the chart's appVersion.
image:
  repository: quell
  tag: ""
  # Such as sha256:6c3c…; it takes the place of the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The Secret with cluster.key, admin.key, deployer.key and recovery.pub from `quell init keys`.
# Never put recovery.key into it.
keysSecret: quell-keys

# Whether voters with empty volumes may create a new cluster; otherwise they mount only cluster.key.
# `bootstrap` applies to `helm install`, and `bootstrapInUpgrade` to `helm upgrade`.
bootstrap: true
bootstrapInUpgrade: false

# Whether the first voter waits for a restored data directory. It turns off `bootstrap` and
# `settings`.
restore: false

# A file for `quell settings apply`, which a Job applies whenever it changes. It deletes nothing:
# the Job fails if the file adds or shortens a retention period of an existing tenant. Make that
# change with `quell retention` first.
# Required for a new cluster, which is ready only once it has a tenant:
#
#   settings:
#     tenants:
#       acme:
#         streams:
#           marketing: {topics: [news]}
settings: {}
# The Job also fails if `settings` omits a tenant, stream or topic that has opt-outs and adds
# another, because opt-outs do not follow a rename. If the two are unrelated, set this for one
# upgrade. It passes --unrelated.
settingsUnrelated: false

# Further configuration keys for every node (Docs/reference/configuration.md), such as
# `trusted_proxies: [10.42.0.0/16]`. They override what the chart sets. The ports that the chart
# uses cannot be changed.
config:
  log_format: json

voters:
  # 1, 3 or 5.
  count: 3
  # Before you lower `count`, remove the last pods with `quell voters remove`, and list them here.
  removed: []
  # Seconds that a terminating voter keeps voting, after preStopSeconds, while the majority needs
  # it. The grace period grows by as much. With 0, it does not wait. Every pod also keeps its ports
  # open for up to 125 of these seconds while function calls are queued. The wait does not protect
  # the majority once this time has passed (the pod gets the event FailedPreStopHook), once every
  # reachable voter is terminating, or after a crash, a shorter grace period, --force or a
  # Kubernetes node's shutdown.
  stopWaitSeconds: 600
  # Seconds before a started voter can become ready, so that an update continues only once the other
  # nodes can resolve its new address. Allow more than your DNS caches keep an answer. There is no
  # delay while no other voter is ready.
  readyDelaySeconds: 35
  storage:
    # To change it later, see "Grow the volumes" in Docs/operating/docker-kubernetes.md.
    size: 20Gi
    # Empty for the default class. It must provide block storage, not a network file system.
    className: ""
    accessMode: ReadWriteOncePod
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 4Gi}
  # Each voter needs a Kubernetes node of its own. Turn this off only for a trial.
  separateHosts: true
  nodeSelector: {}
  tolerations: []

# Nodes without a disk that answer checks, scaled on CPU usage.
caches:
  enabled: true
  minReplicas: 2
  maxReplicas: 20
  targetCpuPercent: 60
  # Turn this off if another autoscaler, such as KEDA, scales the Deployment.
  autoscale: true
  resources:
    requests: {cpu: 500m, memory: 256Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []

# One pod of `quell forward` for each entry, with its state in /var/lib/quell/state. `secret` names a
# Secret with Quell's API key in `api.key` and the destination's in `secret`. An entry may also have
# `env`, `resources`, `volumes` and `volumeMounts`.
#
#   forwarders:
#     sendgrid:
#       to: https://api.sendgrid.com/v3/asm/groups/42/suppressions
#       secret: quell-sendgrid
#       args: [--service=sendgrid, --stream=marketing, --class=marketing, --repair]
forwarders: {}

tls:
  # With false, the HTTP, admin and Redis ports are plain.
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt for the names inside Kubernetes. If empty, the chart
  # creates one with a private CA.
  internalSecret: ""
  # Further Secrets of type kubernetes.io/tls, such as that of publicUrl. SNI selects among them.
  publicSecrets: []

service:
  # The type of the Service for unsubscribe links, and its annotations.
  optOutsType: ClusterIP
  optOutsAnnotations: {}

# Lets cache nodes outside Kubernetes connect with a site key (Docs/operating/site-keys.md). Each
# voter gets a Service of this type for port 8109. List the sites in networkPolicy.sites too.
sites:
  enabled: false
  serviceType: LoadBalancer
  serviceAnnotations: {}

# Every voter uploads a full backup each day, and an increment each minute.
backup:
  # An rclone path, such as offsite:my-bucket/quell. Empty for no backups.
  destination: ""
  # The Secret with rclone.conf.
  rcloneSecret: quell-rclone

metrics:
  # Creates a PodMonitor for the Prometheus Operator, with these labels.
  podMonitor: false
  podMonitorLabels: {}
  # Creates a PrometheusRule with the alerts of Deploy/monitoring, with these labels.
  alerts: false
  alertsLabels: {}

# Who may connect, as lists of NetworkPolicy peers. An empty list admits no other pod. Nodes always
# reach each other, and the settings Job reaches the admin port.
networkPolicy:
  enabled: true
  # The API and unsubscribe links: all pods, and all addresses outside Kubernetes.
  http:
    - namespaceSelector: {}
    - ipBlock: {cidr: 0.0.0.0/0}
    - ipBlock: {cidr: "::/0"}
  # The Redis protocol: pods of this namespace.
  resp:
    - podSelector: {}
  # Metrics need no key: pods of this namespace and of `monitoring`.
  metrics:
    - podSelector: {}
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
  admin: []
  sites: []

# Seconds that a terminating pod keeps serving. Allow more than your load balancer needs to remove
# a pod.
preStopSeconds: 5

# For a cloud identity that rclone uses. Empty for the namespace's default account.
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
priorityClassName: ""
# For voters and cache nodes, in the syntax of a pod's `env`, `volumes` and `volumeMounts`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
clusterDomain: cluster.local
