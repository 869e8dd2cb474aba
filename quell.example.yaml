# Every configuration key of `quell serve --config FILE`. See Docs/reference/configuration.md.
#
# Each key is also an environment variable (base_port is QUELL_BASE_PORT). Most keys are also flags
# (--base-port); the individual ports, the backup and witness keys, cache_disk and
# damaged_data_action are not. A flag overrides a variable, and a variable overrides this file. An
# unknown key is an error.
#
# The values below are the defaults. A key that is commented out has no default, or has a default
# that depends on other keys; its value is an example.

# --- Node identity -------------------------------------------------------------------------------

# Unique in the cluster: 1 to 64 letters, digits, `.`, `_` or `-`.
name: n1
# Failure domain. If the voters span several zones, a write must be stored in at least two.
zone: z1
# A cache node prefers upstream nodes in its own region and zone.
region: local

# --- Files ---------------------------------------------------------------------------------------

# Data directory, on a local disk. The node creates it with mode 0700 if its parent exists.
data: quell-data
# Key that all nodes share, created by `quell init`. It decrypts the secrets in the data directory.
cluster_key: keys/cluster.key
# Key from `quell site-key add`, which a cache node uses instead of cluster_key. Default: none.
# site_key: site.key
# First admin key, read only when the cluster is created. Default: admin.key next to cluster_key.
# admin_key_file: keys/admin.key

# --- Cluster membership --------------------------------------------------------------------------

# With true, create a new cluster, unless this node finds that it has belonged to one.
# With once, the same, but only with the permit that `quell init` writes.
bootstrap: false
# With bootstrap: the names of the 1, 3 or 5 voters. Default: only this node.
# voters: [n1, n2, n3]
# Peer addresses of other nodes. One reachable node is enough to discover the rest.
# join: [10.0.0.2:8103]
# `all` stores a full copy of the data. `cache` runs a cache node, which queries upstream nodes.
storage_mode: all
# Memory limit for the cache of a cache node, from 16MiB to 64GiB.
cache_memory: 64MiB
# `persistent` if a cache node's data directory outlives its machine. While it is cut off, the node
# then responds to an unsubscribe with 200 instead of 503, once its outbox has it.
cache_disk: ephemeral

# --- Listeners -----------------------------------------------------------------------------------

# Default IP address of the public HTTP, admin, RESP and peer listeners.
listen: 127.0.0.1
# Each listener can have its own IP address, or be `off`. Default: the value of listen.
# http_listen: 0.0.0.0
# resp_listen: "off"
# peer_listen: 10.0.0.1
# Without TLS, keep the admin listener on loopback, because its requests contain admin keys.
admin_listen: 127.0.0.1
# IP address of a listener that serves only metrics and health checks.
metrics_listen: "off"
# Whether /metrics on the admin listener needs an admin key on loopback too.
admin_metrics_auth: false
# IP address of a plain listener that serves only the ACME challenges in acme_dir.
acme_listen: "off"
# IP address of the Postfix policy and socketmap listeners. Default: disabled.
# postfix_listen: 127.0.0.1
# IP address of the LMTP listener for inbound mail. Default: disabled.
# lmtp_listen: 127.0.0.1
# IP address on which a voter or replica accepts cache nodes with a site key. Default: disabled.
# site_listen: 0.0.0.0
# IP address of the milter, which checks outgoing mail and adds its links. Default: disabled.
# milter_listen: 127.0.0.1
# How the milter chooses a message's stream and topic. The first rule that matches applies.
# milter_rules: [from news@example.com marketing/news, from orders@example.com transactional]
# Address or host name at which other nodes reach this node. Default: that of peer_listen.
# advertise: 10.0.0.1
# Allow listeners that carry keys or email addresses to bind beyond loopback without TLS.
insecure_listen: false

# Each port that you do not set individually is base_port plus an offset.
base_port: 8100
# http_port: 8100        # + 0: public HTTP (unsubscribe links, /v1/check, functions)
# admin_port: 8101       # + 1: admin HTTP (status, settings, metrics)
# resp_port: 8102        # + 2: RESP, for Redis clients
# peer_port: 8103        # + 3: other nodes, TCP and UDP
# policy_port: 8104      # + 4: Postfix policy, if postfix_listen is set
# socketmap_port: 8105   # + 5: Postfix socketmap, if postfix_listen is set
# lmtp_port: 8106        # + 6: LMTP, if lmtp_listen is set
# metrics_port: 8107     # + 7: metrics and health checks, if metrics_listen is set
# milter_port: 8108      # + 8: milter, if milter_listen is set
# site_port: 8109        # + 9: sites, if site_listen is set
# acme_port: 80          # ACME challenges, if acme_listen is set; base_port does not move it

# --- TLS -----------------------------------------------------------------------------------------

# PEM certificate chains; they turn on TLS. The first is the default, the others are chosen by SNI.
# The node reloads them when the files change.
# tls_cert: [/etc/quell/tls/cert.pem]
# Their keys, in the same order. Default: each key is in its certificate's file.
# tls_key: [/etc/quell/tls/key.pem]
# Listeners that use TLS. Default: all four.
# tls_listeners: [http, admin, resp, metrics]
# Oldest version of TLS that the node accepts: 1.2 or 1.3.
tls_min_version: 1.2
# Authorities of client certificates, and the listeners that require one. Set both or neither.
# tls_client_ca: /etc/quell/tls/clients-ca.pem
# tls_client_auth: [admin, resp]
# Web root into which an ACME client, such as certbot, writes its HTTP challenges.
# acme_dir: /etc/quell/acme

# --- Proxies and load balancers ------------------------------------------------------------------

# Base URL of unsubscribe links. Without it, the node creates no links.
# public_url: https://unsubscribe.example.com
# Networks whose X-Forwarded-For header identifies the client for rate limits, or `none`.
trusted_proxies: [127.0.0.0/8, "::1"]
# Networks whose HTTP and RESP connections start with a PROXY protocol header, such as 10.0.0.0/24.
proxy_protocol: none
# How long an idle HTTP connection stays open, from 1s to 1h. Set it above the load balancer's.
idle_timeout: 620s

# --- Inbound mail and bounces --------------------------------------------------------------------

# Domain whose mail is delivered to the LMTP listener. Enables mailto links and return paths.
# mail_domain: m.example.com
# Mail server whose Authentication-Results headers are trusted to identify the sender of a reply.
# authserv_id: mx.example.com
# Maildir for replies that a person must read. The default is `review` in the data directory.
# mail_review_dir: /var/lib/quell/review
# A domain goes on probation when this many of its recipients hard-bounce within ten minutes.
# 0 disables probation.
mass_bounces: 1000

# --- Consistency and repair ----------------------------------------------------------------------

# How long a node that is cut off from the voters may still allow mail, from 5s to 10m.
# After that, its checks return `unknown`.
staleness_bound: 60s
# Response to an unsubscribe that a majority of voters has not stored within 2 s:
# `available` returns 200, `strict` returns 503.
write_policy: available
# How long a voter may be offline before it must hear from the others to vote again.
# It must be at least staleness_bound.
max_offline: 10m
# What a node does when it starts after more than max_offline: `serve`, or `hold` to fail closed
# until you run `quell recover accept`.
max_offline_action: serve
# What a node does when its data is too damaged to start: `exit` with 78, or `wait` until you run
# `quell recover set-aside`.
damaged_data_action: exit
# Time between background repairs. 0 disables them.
repair_interval: 60s
# Records per second that a node rereads and verifies in the background. 0 disables that.
verify_rate: 25000
# Bytes per second that a new or returning node downloads from its peers to catch up.
pull_rate: 8MiB

# --- Backups -------------------------------------------------------------------------------------

# Directory for scheduled backups. Default: no scheduled backups.
# backup: /mnt/backups
# Time between full backups, from 1m to 168h.
backup_every: 24h
# Time between incremental backups. The node also writes one when a key is revoked.
backup_increment_every: 1h
# Number of full backups to keep, with their increments.
backup_keep: 14
# Shell command that copies each backup file off-site: %p is its path and %f its name. The node
# repeats the command until it exits with 0. Default: no uploads.
# backup_upload_command: rclone --config /etc/quell/rclone.conf copyto "%p" offsite:my-bucket/%f
# Time that the command may take, plus a second for each 100 kB of the file.
backup_upload_timeout: 60s
# File with which the node detects that its data is an old copy, or `off`. Default: `witness` in the
# directory `founding` beside this file. If you restore snapshots of machines, use another disk.
# witness: /mnt/other/quell
# If true, voters that restart together fail closed until they can read their witness files.
# If false, they wait for 5 seconds. Default: true.
# witness_required: true

# --- Functions -----------------------------------------------------------------------------------

# How the shipped functions run until you deploy your own versions: `built-in` as native code, or
# `wasm` as WebAssembly modules in the sandbox.
functions: built-in
# Directory with unsubscribe.wasm, preferences.wasm and check.wasm. Default: the installed modules.
# functions_dir: functions
# Memory limit for function state, such as frequency cap counters. Allocated only when it is used.
state_memory: 64MiB

# --- Performance and logging ---------------------------------------------------------------------

# Number of threads that serve requests. Default: the number of cores.
# worker_threads: 2
# Microseconds that a thread busy-waits for the next step of a write.
# Default: 1000, or 0 with one core or a CPU quota.
# busy_wait_us: 1000
# Memory that speeds up denials in compact checks (Spark, Arrow). Allow 16MiB per million records.
denial_memory: 0MiB
# The node refuses large batches that would bring it close to this much memory. 0 means no limit.
# Default: the memory limit of its container or systemd unit.
# memory_limit: 512MiB
# One of debug, info, notice, warning or error.
log_level: info
# `text`, or `json` for one object per line.
log_format: text
# Where to log each HTTP request: `off`, `stdout` or a file, which SIGHUP reopens.
access_log: "off"
# The same for each message that a rule or frequency cap stopped, or whose decision was `unknown`.
decision_log: "off"
# What to copy from functions' logs: `off`, `failures`, or `all`, which may include addresses.
function_log: "off"
