# Every configuration key of `quell serve --config FILE`. Docs/reference/configuration.md is
# written from this file.
#
# Each key is also an environment variable (base_port is QUELL_BASE_PORT). A key is a flag too
# (--base-port), unless its comment or its section says that it has no flag. A flag overrides a
# variable, and a variable overrides this file. An unknown key is an error.
#
# The values below are the defaults. A key that is commented out has no default, or has a default
# that depends on other keys; its value is an example.

# --- Node identity -------------------------------------------------------------------------------

# Unique in the cluster: 1 to 64 letters, digits, `.`, `_` or `-`.
name: n1
# Failure domain, such as an availability zone. If the voters span several zones, a write must be
# stored in at least two.
zone: z1
# A cache node prefers upstream nodes in its own region and zone.
region: local

# --- Data directory and key files ----------------------------------------------------------------

# Data directory. It must be on a local disk; the node rejects network file systems. The node
# creates it with mode 0700 if its parent exists.
data: quell-data
# Key that all nodes share, created by `quell init`; `-` reads standard input. It decrypts the
# secrets in the data directory.
cluster_key: keys/cluster.key
# Key from `quell site-key add`, which a cache node uses instead of cluster_key. Its join must then
# name site ports. The node rereads the file within a second. Default: none.
# site_key: site.key
# First admin key, read only when the cluster is created. Default: admin.key next to cluster_key.
# admin_key_file: keys/admin.key

# --- Cluster membership --------------------------------------------------------------------------
# See Docs/operating/deploy.md and Docs/operating/change-nodes.md. For cache nodes, see
# Docs/operating/autoscaling.md and Docs/operating/edge-sites.md.

# With true, create a new cluster, unless this node finds that it has belonged to one.
# With once, the same, but only with the permit that `quell init` writes.
bootstrap: false
# With bootstrap: the names of the 1, 3 or 5 voters. Use `quell voters` to change them later.
# Default: only this node.
# voters: [n1, n2, n3]
# Peer addresses of other nodes. One reachable node is enough to discover the rest. A host name can
# have up to 58 characters, and is resolved for every connection attempt.
# join: [10.0.0.2:8103]
# `all` stores a full copy of the data. `cache` runs a cache node, which queries upstream nodes.
storage_mode: all
# Memory limit for the cache of a cache node, from 16MiB to 64GiB. Each recipient takes 512 bytes.
# Raise it if the node checks more than 60,000 recipients per second.
cache_memory: 64MiB
# `persistent` if a cache node's data directory outlives its machine. While it is cut off, the node
# then responds to an unsubscribe with 200 instead of 503, once its outbox has it. The node refuses
# `persistent` on tmpfs. It has no flag.
cache_disk: ephemeral

# --- Listeners and ports -------------------------------------------------------------------------
# Each listener's key takes an IP address or `off`. The Postfix, LMTP and milter listeners have no
# authentication, so keep them on loopback or a private network.

# Default IP address of the public HTTP, admin, RESP and peer listeners.
listen: 127.0.0.1
# Each listener can have its own IP address, or be `off`. Default: the value of listen.
# http_listen: 0.0.0.0
# resp_listen: "off"
# Only a single node can turn the peer listener off. A cache node never opens it.
# peer_listen: 10.0.0.1
# Without TLS, keep the admin listener on loopback, because its requests contain admin keys. If you
# leave this key out, it has the value of listen.
admin_listen: 127.0.0.1
# IP address of a listener that serves only /metrics, /livez and /readyz, without a key.
metrics_listen: "off"
# Whether /metrics on the admin listener needs an admin key from loopback too. Set it behind a local
# proxy that adds no X-Forwarded-For. It does not affect metrics_listen.
admin_metrics_auth: false
# IP address of a plain listener that serves only the ACME challenges in acme_dir.
acme_listen: "off"
# IP address of the Postfix policy and socketmap listeners. Default: disabled.
# postfix_listen: 127.0.0.1
# IP address of the LMTP listener for inbound mail. Default: disabled.
# lmtp_listen: 127.0.0.1
# IP address on which a voter or replica accepts cache nodes with a site key. Quell encrypts these
# connections itself. Default: disabled.
# site_listen: 0.0.0.0
# IP address of the milter, which checks outgoing mail and adds its links. Default: disabled.
# milter_listen: 127.0.0.1
# How the milter chooses a message's stream and topic. The first rule that matches applies. In a
# flag or variable, separate the rules with commas.
# milter_rules: [from news@example.com marketing/news, from orders@example.com transactional]
# Address or host name at which other nodes reach this node. Default: that of peer_listen. It is
# required in a cluster if that address is 0.0.0.0 or ::.
# advertise: 10.0.0.1
# Must be true if the HTTP, admin, RESP, Postfix, milter or LMTP listener binds an address other
# than loopback without TLS.
insecure_listen: false

# The first of ten consecutive ports. Each port that you do not set individually is base_port plus
# an offset. The individual ports have no flags.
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
# See Docs/operating/tls.md for examples.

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
# Web root into which an ACME client, such as certbot, writes its HTTP challenges. The public and
# ACME listeners serve the files in its .well-known/acme-challenge.
# acme_dir: /etc/quell/acme

# --- Proxies and load balancers ------------------------------------------------------------------
# See Docs/operating/tls.md and Deploy/balancer/README.md.

# Base URL of unsubscribe links; mailbox providers need https://. Without it, the node creates no
# links. It can have up to 300 characters, without `?` or `#`. Quell appends /u/TOKEN. A URL with a
# path works only behind a proxy that removes the path.
# public_url: https://unsubscribe.example.com
# Addresses or networks of your proxies, or `none`. For requests from them, rate limits apply to the
# last address in X-Forwarded-For that is not a trusted proxy. The proxy must overwrite that header.
trusted_proxies: [127.0.0.0/8, "::1"]
# Addresses or networks of TCP load balancers, such as 10.0.0.0/24. Their connections to the HTTP
# and RESP ports must start with a PROXY protocol header, version 1 or 2.
proxy_protocol: none
# How long an idle HTTP connection stays open, from 1s to 1h. Set it above the load balancer's.
idle_timeout: 620s

# --- Inbound mail and bounces --------------------------------------------------------------------
# See Docs/sending/inbound-mail.md and Docs/sending/bounces.md.

# Domain whose mail is delivered to the LMTP listener. Enables mailto links and return paths. Use
# the same value on every node.
# mail_domain: m.example.com
# Mail server whose Authentication-Results headers are trusted to identify the sender of a reply.
# authserv_id: mx.example.com
# Maildir for replies that a person must read. The default is `review` in the data directory.
# mail_review_dir: /var/lib/quell/review
# A domain goes on probation when this many of its recipients hard-bounce within ten minutes. The
# maximum is 100000, and 0 disables probation. Choose a few times the number of hard bounces from
# your largest campaign, and use the same value on every node.
mass_bounces: 1000

# --- Consistency and repair ----------------------------------------------------------------------
# See Docs/concepts/consistency.md and Docs/operating/repair.md.

# How long a node that is cut off from the voters may still allow mail, from 5s to 10m.
# After that, its checks return `unknown`.
staleness_bound: 60s
# Response to an unsubscribe that a majority of voters has not stored within 2 s:
# `available` returns 200, `strict` returns 503.
write_policy: available
# How long a voter may be offline before it must hear from the others to vote again, from 5s to 24h.
# Use the same value on every node, at least as long as the longest staleness_bound.
max_offline: 10m
# What a node does when it starts after more than max_offline: `serve`, or `hold` to fail closed
# until you run `quell recover accept`. Use `hold` if you restore disk snapshots.
max_offline_action: serve
# What a node does when its data is too damaged to start: `exit` with 78, or `wait` until you run
# `quell recover set-aside`, and then exit with 75. It has no flag.
damaged_data_action: exit
# Time between background repairs, up to 24h. 0 disables them.
repair_interval: 60s
# Records per second that a node rereads and verifies in the background, up to 5000000. 0 disables
# that.
verify_rate: 25000
# Bytes per second that a new or returning node downloads from its peers to catch up. Raise it to
# add nodes faster, or lower it on a slow network.
pull_rate: 8MiB

# --- Scheduled backups ---------------------------------------------------------------------------
# These keys have no flags. See Docs/operating/backup.md and Docs/operating/recovery.md. The
# packaged systemd service needs permission to write to the directories that `backup` and `witness`
# name. Add `ReadWritePaths=DIR` with `systemctl edit quell`, and `RequiresMountsFor=DIR` for the
# witness's disk.

# Directory for scheduled backups. Nodes that share a directory take turns writing backups. Default:
# no scheduled backups.
# backup: /mnt/backups
# Time between full backups, from 1m to 168h.
backup_every: 24h
# Time between incremental backups, from 1m to 168h. The node also writes one when a key is revoked.
backup_increment_every: 1h
# Number of this cluster's full backups to keep with their increments, from 1 to 1000.
backup_keep: 14
# Shell command that copies each backup file off-site: %p is its path, %f its name and %% a percent
# sign. The node repeats the command until it exits with 0. Requires backup. Default: no uploads.
# backup_upload_command: rclone --config /etc/quell/rclone.conf copyto "%p" offsite:my-bucket/%f
# Time after which the node stops and repeats that command, from 1s to 24h. The node adds a second
# for each 100 kB of the file.
backup_upload_timeout: 60s
# File with which the node detects that its data is an old copy, or `off`. Its directory must exist,
# and must never be restored with the data. If you restore snapshots of machines, use another disk.
# Default: `witness` in the directory `founding` beside this file.
# witness: /mnt/other/quell
# If true, voters that restart together fail closed until they can read the witness files that they
# have written. If false, they wait for 5 seconds. Default: true with a witness file.
# witness_required: true

# --- Functions -----------------------------------------------------------------------------------
# See Docs/concepts/function-runtime.md.

# How the shipped functions run until you deploy your own versions: `built-in` as native code, or
# `wasm` as WebAssembly modules in the sandbox.
functions: built-in
# Directory with unsubscribe.wasm, preferences.wasm and check.wasm. Default: the installed modules.
# functions_dir: functions
# Memory limit for function state, from 1MiB to 64GiB; it is allocated only when it is used. Raise
# it if frequency caps count more than a million messages. Use the same value on every node.
state_memory: 64MiB

# --- Threads and logging -------------------------------------------------------------------------
# See Docs/operating/sizing.md and Docs/operating/logs.md.

# Number of threads that serve requests, from 1 to 256. Default: the number of cores, or the
# cgroup's CPU quota.
# worker_threads: 2
# Microseconds that a thread busy-waits for the next step of a write, up to 5000. 0 saves CPU time
# and increases write latency. Default: 1000, or 0 with one core or with a CPU quota of fewer cores
# than the machine has.
# busy_wait_us: 1000
# Memory for the reasons of denials, up to 64GiB. It speeds up compact checks (Spark, Arrow) that
# name one topic of a marketing stream. Allow 16MiB per million records; too small a value only
# loses the speed. Cache nodes ignore it.
denial_memory: 0MiB
# Memory that the node may use, without the page cache. The node refuses large batches that would
# bring it close to this. 0 means no limit. Default: the memory limit of its container or systemd
# unit. It has no flag.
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
