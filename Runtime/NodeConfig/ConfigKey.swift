// Every key of the configuration, once: the YAML key, and from it the flag and the environment
// variable.
//
//     base_port: 8200        QUELL_BASE_PORT=8200        --base-port 8200
//
// Flags beat the environment, the environment beats the file. `quell.example.yaml` explains each
// key, and a house rule checks that it explains all of them.

/// A key of the configuration.
public enum ConfigKey: String, CaseIterable, Sendable {
    /// The operator's word for the node.
    case name = "name"
    /// The data directory.
    case dataDirectory = "data"
    /// B: every port that is not set by itself counts from here.
    case basePort = "base_port"
    /// The address that listeners bind.
    case listen = "listen"
    /// The address of the public HTTP listener.
    case httpListen = "http_listen"
    /// The address of the RESP listener.
    case respListen = "resp_listen"
    /// The address of the peer listener.
    case peerListen = "peer_listen"
    /// The address of the listener for sites.
    case siteListen = "site_listen"
    /// The address of the listener for metrics and health checks.
    case metricsListen = "metrics_listen"
    /// Whether `/metrics` on the admin listener requires an admin key.
    case adminMetricsAuth = "admin_metrics_auth"
    /// The address of the plain listener for ACME challenges.
    case acmeListen = "acme_listen"
    /// The web root with those challenges.
    case acmeFolder = "acme_dir"
    /// The files with certificate chains.
    case tlsCert = "tls_cert"
    /// The files with their keys.
    case tlsKey = "tls_key"
    /// The listeners that use TLS.
    case tlsListeners = "tls_listeners"
    /// The file with the authorities of client certificates.
    case tlsClientCA = "tls_client_ca"
    /// The listeners that require a client certificate.
    case tlsClientAuth = "tls_client_auth"
    /// The oldest version of TLS that is accepted.
    case tlsMinVersion = "tls_min_version"
    /// The address that the admin listener binds.
    case adminListen = "admin_listen"
    /// The address that the doors for mail servers bind.
    case mailListen = "postfix_listen"
    /// The address that the door for mails binds.
    case lmtpListen = "lmtp_listen"
    /// The address of the milter.
    case milterListen = "milter_listen"
    /// How the milter chooses the stream and topic of a message.
    case milterRules = "milter_rules"
    /// The domain whose mail reaches that door.
    case mailDomain = "mail_domain"
    /// The mail server whose Authentication-Results are believed.
    case authservID = "authserv_id"
    /// Where replies that a person must read are stored.
    case mailReviewFolder = "mail_review_dir"
    /// The host under which others reach this node.
    case advertise = "advertise"
    /// Allows listeners beyond loopback without TLS.
    case insecureListen = "insecure_listen"
    /// The failure domain.
    case zone = "zone"
    /// The larger failure domain.
    case region = "region"
    /// Peers to join, host:port each.
    case join = "join"
    /// Mints a new cluster, once.
    case bootstrap = "bootstrap"
    /// The voters' names at bootstrap.
    case voters = "voters"
    /// The file with the cluster key.
    case clusterKey = "cluster_key"
    /// The file with a site key, which a cache node uses in place of the cluster key.
    case siteKey = "site_key"
    /// The file with the admin key, needed at bootstrap only.
    case adminKeyFile = "admin_key_file"
    /// A full copy, or verdicts only.
    case holds = "storage_mode"
    /// What a cache may keep in memory.
    case cacheMemory = "cache_memory"
    /// Whether a cache node's data directory outlives its machine.
    case cacheDisk = "cache_disk"
    /// Memory for the reasons of denials.
    case denialMemory = "denial_memory"
    /// Serving loops.
    case loops = "worker_threads"
    /// Microseconds that a thread stays awake for the next step of a write.
    case busyWait = "busy_wait_us"
    /// How long a kept connection may be silent.
    case idleTimeout = "idle_timeout"
    /// Whose X-Forwarded-For is believed.
    case trustedProxies = "trusted_proxies"
    /// Whose connections begin with a PROXY header.
    case proxyProtocol = "proxy_protocol"
    /// S of DESIGN 6.
    case stalenessBound = "staleness_bound"
    /// Whether a node that was off for long serves, or waits for an operator.
    case afterDark = "max_offline_action"
    /// How long is long.
    case darkAfter = "max_offline"
    /// Whether a node that cannot open its damaged data exits, or waits for an operator.
    case damagedDataAction = "damaged_data_action"
    /// Where the node puts backups of its own.
    case backup = "backup"
    /// How often.
    case backupEvery = "backup_every"
    /// How often an increment is added to the last one.
    case backupIncrementEvery = "backup_increment_every"
    /// A file on another disk that remembers what was durable.
    case witness = "witness"
    /// Whether a starting node waits for that file without a time limit.
    case witnessRequired = "witness_required"
    /// How many backups stay.
    case backupKeep = "backup_keep"
    /// The shell command that copies a backup file off-site.
    case backupUploadCommand = "backup_upload_command"
    /// How long that command may take for a small file.
    case backupUploadTimeout = "backup_upload_timeout"
    /// People of one domain who bounce within ten minutes before it is on probation.
    case massBounces = "mass_bounces"
    /// How often the background repair runs.
    case repairInterval = "repair_interval"
    /// Records that are verified each second.
    case verifyRate = "verify_rate"
    /// How fast pages of others are taken in.
    case pullRate = "pull_rate"
    /// What to answer past the acknowledgment deadline.
    case policy = "write_policy"
    /// The base of unsubscribe links.
    case publicURL = "public_url"
    /// Public HTTP, B.
    case httpPort = "http_port"
    /// Admin HTTP, B + 1.
    case adminPort = "admin_port"
    /// RESP, B + 2.
    case respPort = "resp_port"
    /// Peers, B + 3.
    case peerPort = "peer_port"
    /// Postfix policy, B + 4.
    case policyPort = "policy_port"
    /// Postfix socketmap, B + 5.
    case socketmapPort = "socketmap_port"
    /// LMTP, B + 6.
    case lmtpPort = "lmtp_port"
    /// Metrics, B + 7.
    case metricsPort = "metrics_port"
    /// The milter, B + 8.
    case milterPort = "milter_port"
    /// Sites, B + 9.
    case sitePort = "site_port"
    /// ACME challenges, 80.
    case acmePort = "acme_port"
    /// Whether functions run as wasm.
    case functions = "functions"
    /// Where their modules are.
    case functionsFolder = "functions_dir"
    /// The memory that large batches must leave the process within.
    case memoryLimit = "memory_limit"
    /// How much functions may keep.
    case stateMemory = "state_memory"
    /// Least severe level that is logged.
    case logLevel = "log_level"
    /// Text or JSON.
    case logFormat = "log_format"
    /// Where each HTTP request is logged.
    case accessLog = "access_log"
    /// Where the decisions of rules and caps, and `unknown`, are logged.
    case decisionLog = "decision_log"
    /// What is copied from the functions' logs.
    case functionLog = "function_log"

    /// The flag, without value.
    public var flag: String { ConfigKey.flag(named: rawValue) }

    /// The environment variable.
    public var variable: String { ConfigKey.variable(named: rawValue) }

    /// Names that are refused, each with the key that an error recommends instead.
    static let renamed: [String: ConfigKey] = [
        "mail_listen": .mailListen, "holds": .holds, "loops": .loops, "after_dark": .afterDark,
        "dark_after": .darkAfter, "policy": .policy,
    ]

    /// The flags of those names, each with the current flag.
    public static var renamedFlags: [(old: String, new: String)] {
        renamed.map { (flag(named: $0.key), $0.value.flag) }
    }

    /// The variables of those names, each with the current variable.
    static var renamedVariables: [(old: String, new: String)] {
        renamed.map { (variable(named: $0.key), $0.value.variable) }.sorted { $0.0 < $1.0 }
    }

    private static func flag(named name: String) -> String {
        "--" + name.map { $0 == "_" ? "-" : String($0) }.joined()
    }

    private static func variable(named name: String) -> String { "QUELL_" + name.uppercased() }

    /// Whether Kubernetes has put this text into the variable, and no operator.
    ///
    /// In a pod beside a service called `quell-http` it sets QUELL_HTTP_PORT=tcp://10.96.0.7:8100.
    func isOfKubernetes(_ text: String) -> Bool {
        rawValue.hasSuffix("_port") && (text.hasPrefix("tcp://") || text.hasPrefix("udp://"))
    }
}
