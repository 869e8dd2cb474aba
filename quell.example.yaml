# The manual of every key of `quell serve --config FILE`.
#
# A key is also a flag and an environment variable: base_port, --base-port, QUELL_BASE_PORT.
# Flags beat the environment, the environment beats this file. An unknown key is an error.
# Each key below shows its default. Behind a `#` stands an example of a key that follows others
# unless it is set, or has no default.

# --- who this node is -------------------------------------------------------------------------
name: n1                       # 1 to 64 letters, digits, `.`, `_`, `-`; unique in the cluster
zone: z1                       # failure domain: a majority of voters must span two where voters do
region: local                  # larger failure domain; for display and routing

# --- where it keeps things --------------------------------------------------------------------
data: quell-data               # data directory; created 0700 where its parent exists; a local disk, never a network file system
cluster_key: keys/cluster.key  # from `quell init keys`; opens the secrets in the data directory
# admin_key_file: keys/admin.key   # read once, at bootstrap; default: beside cluster_key

# --- which cluster ----------------------------------------------------------------------------
bootstrap: false               # true creates a cluster, if the data directory is empty
# voters: [n1, n2, n3]         # names of the voters at bootstrap: 1, 3 or 5; default: this node alone
# join: [10.0.0.2:8103]        # peers to join; one that is up is enough, it tells of the others
holds: all                     # all: a full copy; cache: the marks of those who are asked about, for seconds
cache_memory: 64MiB            # with cache: most that it keeps; 16MiB to 64GiB

# --- doors ------------------------------------------------------------------------------------
listen: 127.0.0.1              # address that listeners bind
admin_listen: 127.0.0.1        # address that the admin port binds: keep it, admin keys travel in clear; default: listen
# mail_listen: 127.0.0.1       # address that the doors for Postfix bind; default: none, they stay closed
# lmtp_listen: 127.0.0.1       # address that the door for mails binds; default: none, it stays closed
# mail_domain: m.example.com   # whose mail reaches that door: links then have an address and a return path there
# authserv_id: mx.example.com  # mail server whose Authentication-Results say that an answer is of its author
# advertise: 10.0.0.1          # host under which others reach this node; default: listen
insecure_listen: false         # true allows plain HTTP beyond loopback; TLS belongs in a proxy
base_port: 8100                # B; each port that is not set by itself is B + its offset
# http_port: 8100              # B      public HTTP: /u/, /v1/check, ...
# admin_port: 8101             # B + 1  admin HTTP: status, registers, metrics
# resp_port: 8102              # B + 2  RESP, for any Redis client
# peer_port: 8103              # B + 3  peers, TCP and UDP (held, so that a second node is refused)
# policy_port: 8104            # B + 4  Postfix policy, with mail_listen
# socketmap_port: 8105         # B + 5  Postfix socketmap, with mail_listen
# lmtp_port: 8106              # B + 6  LMTP, with lmtp_listen
idle_timeout: 620s             # silence after which a kept HTTP connection ends: longer than a balancer keeps it; 1s to 1h
trusted_proxies: [127.0.0.0/8, "::1"]   # whose X-Forwarded-For names the client that limits hold for; none
proxy_protocol: none           # networks whose connections begin with a PROXY header, to HTTP and RESP; 10.0.0.0/24
# public_url: https://unsubscribe.example.com   # base of unsubscribe links; default: http://ADVERTISE:HTTP_PORT

# --- promises ---------------------------------------------------------------------------------
after_dark: serve              # after 10 minutes off: serve, or hold until `quell recover accept`
dark_after: 10m                # off for longer, others may have gone on; at least staleness_bound
# backup: /mnt/backups         # the node backs the cluster up by itself, into this directory
backup_every: 24h              # and so often; from 1m to a week
backup_increment_every: 1h     # what came since is added so often, and when a key is revoked
backup_keep: 14                # the newest stay, with their increments
# witness: /mnt/other/quell    # a file on another disk, which finds out disks that were put back
mass_bounces: 1000             # hard bounces of one domain in ten minutes that put it on probation; 0: never
staleness_bound: 60s           # S: the oldest proof of freshness that still allows; 5s to 10m
policy: available              # past the acknowledgment deadline of 2 s: available | strict
pull_rate: 8MiB                # a second, of pages of other nodes: for a node that joins or was away
repair_interval: 60s           # between background repairs, 0 for never

# --- machine ----------------------------------------------------------------------------------
# loops: 2                     # serving loops; default: cores
# busy_wait_us: 1000           # a thread stays awake so long for the next step of a write; default 0 with one core or a quota
functions: built-in            # until one is deployed; built-in: compiled into the node, wasm: NAME.wasm in a sandbox
# functions_dir: functions     # where unsubscribe.wasm, preferences.wasm and check.wasm are; default: beside the program
state_memory: 64MiB            # for what functions keep, such as counts for caps; used only while one does
log_level: info                # debug | info | notice | warning | error
