// The configuration of one node, checked as a whole before anything is opened.
//
// Three layers (file, environment, flags) become one table of texts with their places; only then
// are texts read as numbers, durations and addresses, so every complaint can name where the text
// stands.

public import Cluster
import EventLoop
import Foundation
package import Milter
public import Servers
package import Token

/// Everything that `quell serve` needs to know.
public struct Config: Sendable {
    /// The operator's word for the node.
    public var name: String
    /// Absolute path of the data directory.
    public var dataDirectory: String
    /// The default address of the HTTP, admin, RESP and peer listeners; nil means `off`.
    public var listenHost: String?
    /// The address that the public HTTP listener binds.
    public var httpHost: String?
    /// The address that the admin listener binds.
    public var adminHost: String?
    /// The address that the RESP listener binds.
    public var respHost: String?
    /// The address that the peer listener binds.
    public var peerHost: String?
    /// The address that the site listener binds.
    public var siteHost: String?
    /// The address that the metrics listener binds.
    public var metricsHost: String?
    /// Whether `/metrics` on the admin listener requires an admin key.
    public var adminMetricsNeedKey: Bool
    /// The address that the ACME listener binds.
    public var acmeHost: String?
    /// Absolute path of the web root with ACME challenges.
    public var acmeFolder: String?
    /// Nil if no listener uses TLS.
    public var tls: TLSConfig?
    /// The address that the doors for mail servers bind; nil: they stay closed.
    public var mailHost: String?
    /// The address that the door for mails binds; nil: it stays closed.
    public var lmtpHost: String?
    /// The address that the milter binds; nil if it is off.
    public var milterHost: String?
    /// How the milter chooses the stream and topic of a message.
    package var milterRules: MilterRules
    /// Whose Authentication-Results are believed, in lower case; nil: nobody's.
    public var authservID: String?
    /// The Maildir for replies that a person must read.
    public var mailReviewFolder: String
    /// The host under which others reach this node.
    public var advertiseHost: String
    /// The failure domain.
    public var zone: String
    /// The larger failure domain.
    public var region: String
    /// Mint a new cluster if the data directory is empty.
    public var bootstrap: Bool
    /// `bootstrap: once`: creating the cluster also needs the permit from `quell init`.
    public var needsPermit: Bool
    /// The voters' names at bootstrap.
    public var voters: [String]
    /// Peers to dial.
    public var join: [PeerAddress]
    /// Path of the cluster key, or on a site that of its site key.
    public var clusterKeyFile: String
    /// Whether this is a cache node with a site key.
    public var isSite: Bool
    /// Path of the admin key, read at bootstrap only.
    public var adminKeyFile: String
    /// Keeps no marks: a guest of those that do.
    public var isCache: Bool
    /// Bytes that the cache may take, all loops together.
    public var cacheMemoryBytes: UInt64
    /// Whether a cache node's data directory outlives its machine.
    public var isCacheDiskPersistent: Bool
    /// Memory for the reasons of denials; 0 for none.
    public var denialBytes: UInt64
    /// Serving loops, at least 1.
    public var loops: Int
    /// Milliseconds of silence after which a kept HTTP connection ends.
    public var idleMillis: UInt64
    /// Whose X-Forwarded-For is believed.
    public var trustedProxies: Networks
    /// Whose connections begin with a PROXY header.
    public var proxyProtocol: Networks
    /// S, in nanoseconds.
    public var stalenessBoundNanos: UInt64
    /// After a long absence allow nobody before an operator has accepted it.
    public var holdsAfterDark: Bool
    /// D: off for longer, others may have gone on without this node.
    public var darkAfterNanos: UInt64
    /// A node that cannot open its damaged data waits for an operator instead of exiting.
    public var waitsIfDamaged: Bool
    /// Where the node's own backups go; empty for none.
    public var backupFolder: String
    /// Nanoseconds between two of them.
    public var backupEveryNanos: UInt64
    /// How many stay.
    public var backupKeepCount: Int
    /// Between two increments.
    public var backupIncrementNanos: UInt64
    /// The shell command that uploads a backup file; empty for none.
    public var backupUploadCommand: String
    /// Nanoseconds that the command may take for a small file.
    public var backupUploadTimeoutNanos: UInt64
    /// Where the node notes what was durable; empty for nowhere.
    public var witnessFile: String
    /// Whether that is the file in the directory `founding`, because `witness` is not set.
    public var isWitnessDefault: Bool = false
    /// The file in which the data directory records that the node has written its witness file.
    package var witnessRecord: String { dataDirectory + "/witness-path" }
    /// Whether a starting node waits for its witness file without a time limit.
    public var isWitnessRequired: Bool
    /// People of one domain who bounce within ten minutes before it is on probation; 0 for never.
    public var massBouncesCount: Int
    /// How long a thread stays awake for the next step of a write; 0 for not at all.
    public var busyWaitMicros: Int
    /// Nanoseconds between background repairs; 0 for never.
    public var repairIntervalNanos: UInt64
    /// Records that are verified each second in the background; 0 for none.
    public var verifiedPerSecond: Int
    /// Bytes of pages that are taken in a second.
    public var pullBytesPerSecond: UInt64
    /// The formats of this process; not a key of the configuration.
    public var release: Release
    /// What public opt-outs get past the deadline.
    public var policy: Policy
    /// Makes unsubscribe links and their headers.
    package let listUnsubscribe: ListUnsubscribe
    /// What links begin with.
    public var linkBase: String { listUnsubscribe.url(of: []) }
    /// Public HTTP.
    public var httpPort: Int
    /// Admin HTTP.
    public var adminPort: Int
    /// RESP.
    public var respPort: Int
    /// Peers, TCP and UDP.
    public var peerPort: Int
    /// Postfix policy.
    public var policyPort: Int
    /// Postfix socketmap.
    public var socketmapPort: Int
    /// LMTP.
    public var lmtpPort: Int
    /// Metrics and health checks.
    public var metricsPort: Int
    /// The milter.
    public var milterPort: Int
    /// Sites.
    public var sitePort: Int
    /// ACME challenges.
    public var acmePort: Int
    /// Run functions as wasm modules; false: the built-ins.
    public var runsWasm: Bool
    /// Absolute path of the folder with `NAME.wasm`; nil: what ships beside the program.
    public var functionsFolder: String?
    /// Bytes that the process may use; 0 for no limit.
    public var memoryLimitBytes: UInt64
    /// Bytes that functions may keep.
    public var stateMemoryBytes: Int
    /// Least severe level that is logged.
    public var logLevel: String
    /// Whether log lines are JSON objects.
    public var logsJSON: Bool
    /// Where each HTTP request is logged.
    public var accessLog: LogTarget
    /// Where the decisions of rules and caps, and `unknown`, are logged.
    public var decisionLog: LogTarget
    /// What is copied from the functions' logs.
    public var functionLog: FunctionLogScope
    /// What a reload reads again and compares with.
    var source = ConfigSource(file: nil, environment: [:], flags: [:])

    /// Whether a configuration file was read that sets no key.
    package var hasEmptyFile: Bool { source.file != nil && source.written.isEmpty }

    /// The path of the configuration file, if there is one.
    package var file: String? { source.file }

    /// Whether this is the node that creates the cluster, if one is to be created.
    package var isFounder: Bool { bootstrap && voters.first == name }

    /// Joins the layers and checks the result.
    ///
    /// - Parameters:
    ///   - file: path of a YAML file, or nil.
    ///   - environment: the process environment; only `QUELL_*` of known keys is read.
    ///   - flags: what the command line set.
    public init(
        file: String?,
        environment: [String: String],
        flags: [ConfigKey: String]
    ) throws(ConfigError) {
        if let line = Variables.renamed(in: environment).first { throw ConfigError(line) }
        var values: [ConfigKey: ConfigValue] = [:]
        if let file { values = try ConfigFile.read(path: file) }
        let written: [ConfigKey: String] = values.mapValues(\.text)
        for key in ConfigKey.allCases {
            if let text = environment[key.variable], !key.isOfKubernetes(text) {
                values[key] = ConfigValue(text: text, place: key.variable)
            }
            if let text = flags[key] { values[key] = ConfigValue(text: text, place: key.flag) }
        }
        let reader: ConfigReader = ConfigReader(values: values)
        try self.init(reader, Release(environment: environment))
        try chooseDefaultWitness(reader, beside: file)
        source = ConfigSource(
            file: file,
            environment: environment,
            flags: flags,
            written: written,
            texts: values.mapValues(\.text)
        )
    }

    private init(_ reader: ConfigReader, _ release: Release) throws(ConfigError) {
        self.release = release
        name = try reader.word(.name, default: "n1")
        dataDirectory = absolute(reader.text(.dataDirectory, default: "quell-data"))
        let base = try reader.number(.basePort, default: 8_100, in: 1...65_529)
        listenHost = try reader.host(.listen, default: "127.0.0.1")
        httpHost = try reader.host(.httpListen, default: listenHost)
        adminHost = try reader.host(.adminListen, default: listenHost)
        respHost = try reader.host(.respListen, default: listenHost)
        peerHost = try reader.host(.peerListen, default: listenHost)
        siteHost = try reader.host(.siteListen, default: nil)
        metricsHost = try reader.host(.metricsListen, default: nil)
        adminMetricsNeedKey = try reader.flag(.adminMetricsAuth)
        acmeHost = try reader.host(.acmeListen, default: nil)
        mailHost = try reader.host(.mailListen, default: nil)
        lmtpHost = try reader.host(.lmtpListen, default: nil)
        milterHost = try reader.host(.milterListen, default: nil)
        do { milterRules = try MilterRules(reader.list(.milterRules, default: [])) } catch {
            throw ConfigError("\(reader.place(.milterRules)): \(error.text)")
        }
        acmeFolder = reader.path(.acmeFolder)
        tls = try reader.tls()
        let server = reader.text(.authservID, default: "").lowercased()
        authservID = server.isEmpty ? nil : server
        let review = reader.text(.mailReviewFolder, default: "")
        mailReviewFolder = review.isEmpty ? dataDirectory + "/review" : absolute(review)
        advertiseHost = reader.text(.advertise, default: peerHost ?? "127.0.0.1")
        zone = try reader.word(.zone, default: "z1")
        region = try reader.word(.region, default: "local")
        let mode: String = reader.text(.bootstrap, default: "false")
        guard ["true", "false", "once"].contains(mode.lowercased()) else {
            throw ConfigError(
                "\(reader.place(.bootstrap)): `\(mode)` is not one of: false, true, once"
            )
        }
        needsPermit = mode.lowercased() == "once"
        bootstrap = mode.lowercased() != "false"
        voters = reader.list(.voters, default: [name])
        join = try reader.addresses(.join)
        // The first node of a cluster that has grown may list the others.
        if needsPermit, voters.count == 1, !join.isEmpty { bootstrap = false }
        // The systemd unit and the container image set `cluster_key` on every node.
        isSite = reader.path(.siteKey) != nil
        clusterKeyFile = absolute(
            KeyFile.path(reader.text(isSite ? .siteKey : .clusterKey, default: "keys/cluster.key"))
        )
        let beside = (clusterKeyFile as NSString).deletingLastPathComponent
        adminKeyFile = absolute(
            KeyFile.path(reader.text(.adminKeyFile, default: beside + "/admin.key"))
        )
        isCache = try reader.choice(.holds, default: "all", ["all": false, "cache": true])
        cacheMemoryBytes = try reader.bytes(
            .cacheMemory,
            default: Limits.cacheMemoryBytes,
            in: Limits.cacheMemoryRange
        )
        isCacheDiskPersistent = try reader.choice(
            .cacheDisk,
            default: "ephemeral",
            ["ephemeral": false, "persistent": true]
        )
        denialBytes = try reader.bytes(.denialMemory, default: 0, in: Limits.denialMemoryRange)
        let cores: Int = min(Cores.usable, Limits.loopsCount)
        loops = try reader.number(.loops, default: cores, in: 1...Limits.loopsCount)
        busyWaitMicros = try reader.number(
            .busyWait,
            default: Cores.areSeveralOwn ? Limits.busyWaitMicros : 0,
            in: 0...Limits.busyWaitMostMicros
        )
        idleMillis =
            try reader.duration(.idleTimeout, default: "620s", in: Limits.idleNanos) / 1_000_000
        trustedProxies = try reader.networks(.trustedProxies, default: .loopback)
        proxyProtocol = try reader.networks(.proxyProtocol, default: Networks())
        stalenessBoundNanos = try reader.duration(
            .stalenessBound,
            default: "60s",
            in: Limits.stalenessNanos
        )
        waitsIfDamaged = try reader.choice(
            .damagedDataAction,
            default: "exit",
            ["exit": false, "wait": true]
        )
        holdsAfterDark = try reader.choice(
            .afterDark,
            default: "serve",
            ["serve": false, "hold": true]
        )
        darkAfterNanos = try reader.duration(
            .darkAfter,
            default: "10m",
            in: Limits.darkAfterNanos
        )
        let backups = reader.text(.backup, default: "")
        backupFolder = backups.isEmpty ? "" : absolute(backups)
        backupEveryNanos = try reader.duration(
            .backupEvery,
            default: "24h",
            in: Limits.backupEveryNanos
        )
        backupIncrementNanos = try reader.duration(
            .backupIncrementEvery,
            default: "1h",
            in: Limits.backupEveryNanos
        )
        backupUploadCommand = try reader.uploadCommand(hasFolder: !backups.isEmpty)
        backupUploadTimeoutNanos = try reader.duration(
            .backupUploadTimeout,
            default: "60s",
            in: Limits.uploadTimeoutNanos
        )
        let witness = reader.text(.witness, default: "")
        witnessFile = witness.isEmpty || reader.isOff(.witness) ? "" : absolute(witness)
        isWitnessRequired =
            reader.isSet(.witnessRequired) ? try reader.flag(.witnessRequired) : true
        massBouncesCount = try reader.number(
            .massBounces,
            default: 1_000,
            in: Limits.massBouncesCounts
        )
        backupKeepCount = try reader.number(
            .backupKeep,
            default: 14,
            in: Limits.backupKeepCounts
        )
        repairIntervalNanos = try reader.duration(
            .repairInterval,
            default: "60s",
            in: Limits.repairIntervalNanos
        )
        verifiedPerSecond = try reader.number(
            .verifyRate,
            default: Limits.verifiedPerSecondCount,
            in: Limits.verifyRates
        )
        pullBytesPerSecond = try reader.bytesPerSecond(
            .pullRate,
            default: Cluster.Limits.pullBytesPerSecond
        )
        policy = try reader.choice(
            .policy,
            default: "available",
            ["available": .available, "strict": .strict]
        )
        httpPort = try reader.port(.httpPort, base, 0)
        adminPort = try reader.port(.adminPort, base, 1)
        respPort = try reader.port(.respPort, base, 2)
        peerPort = try reader.port(.peerPort, base, 3)
        policyPort = try reader.port(.policyPort, base, 4)
        socketmapPort = try reader.port(.socketmapPort, base, 5)
        lmtpPort = try reader.port(.lmtpPort, base, 6)
        metricsPort = try reader.port(.metricsPort, base, 7)
        milterPort = try reader.port(.milterPort, base, 8)
        sitePort = try reader.port(.sitePort, base, 9)
        acmePort = try reader.port(.acmePort, 80, 0)
        listUnsubscribe = try reader.links(.publicURL)
        runsWasm = try reader.choice(
            .functions,
            default: "built-in",
            ["built-in": false, "wasm": true]
        )
        let folder = reader.text(.functionsFolder, default: "")
        functionsFolder = folder.isEmpty ? nil : absolute(folder)
        memoryLimitBytes = try reader.bytes(
            .memoryLimit,
            default: MemoryLimit.ofThisProcess,
            in: Limits.memoryLimitRange
        )
        let stateMemory = try reader.bytes(
            .stateMemory,
            default: UInt64(Cluster.Limits.stateMemoryBytes),
            in: Limits.stateMemoryRange
        )
        stateMemoryBytes = Int(stateMemory)
        let levels = ["debug", "info", "notice", "warning", "error"]
        logLevel = try reader.choice(
            .logLevel,
            default: "info",
            Dictionary(uniqueKeysWithValues: levels.map { ($0, $0) })
        )
        logsJSON = try reader.choice(.logFormat, default: "text", ["text": false, "json": true])
        functionLog = try reader.choice(
            .functionLog,
            default: "off",
            ["off": FunctionLogScope.off, "failures": .failures, "all": .all]
        )
        func logTarget(_ key: ConfigKey) throws(ConfigError) -> LogTarget {
            switch reader.text(key, default: "") {
            case let text where text.isEmpty || reader.isOff(key): .off
            case "stdout", "/dev/stdout": .standardOutput
            case "on", "true":
                throw ConfigError("\(reader.place(key)): write off, stdout or a file's path")
            case let path: .file(absolute(path))
            }
        }
        (accessLog, decisionLog) = (try logTarget(.accessLog), try logTarget(.decisionLog))
        try checkListeners(reader)
        try checkTogether(reader)
    }

    /// The directory for what a node stores beside the configuration file at `path`.
    package static func foundingFolder(beside path: String) -> String {
        URL(fileURLWithPath: path).deletingLastPathComponent().path + "/founding"
    }

    /// Puts the witness file into `founding`, unless the node has never had that directory.
    ///
    /// Only a directory from `quell init` or the package is known to outlast a restart.
    private mutating func chooseDefaultWitness(
        _ reader: ConfigReader,
        beside file: String?
    ) throws(ConfigError) {
        let isDemanded: Bool = reader.isSet(.witnessRequired) && isWitnessRequired
        if let file, !reader.isSet(.witness), !isCache {
            let folder: String = Config.foundingFolder(beside: file)
            isWitnessDefault = [folder, witnessRecord].contains {
                FileManager.default.fileExists(atPath: $0)
            }
            // A second configuration in the directory, as for a drill, is another node's.
            let name: String = URL(fileURLWithPath: file).lastPathComponent
            let suffix: String = name == "quell.yaml" ? "" : "-" + name
            if isWitnessDefault { witnessFile = folder + "/witness" + suffix }
        }
        if isDemanded, witnessFile.isEmpty {
            throw ConfigError("\(reader.place(.witnessRequired)): also set `witness` to a file")
        }
    }

    /// Bounds of cache nodes and of what holders do for them.
    package var cacheBounds: CacheBounds {
        var bounds = CacheBounds()
        bounds.stalenessNanos = stalenessBoundNanos
        bounds.entriesCount = Int(cacheMemoryBytes) / Cluster.Limits.entryBytes / loops
        bounds.scanWindowCount /= loops
        bounds.scanQueriesCount = min(bounds.scanQueriesCount, bounds.scanWindowCount)
        return bounds
    }

    /// Rules that concern more than one key.
    private func checkTogether(_ reader: ConfigReader) throws(ConfigError) {
        guard isNumericHost(advertiseHost) || isHostName(advertiseHost) else {
            throw ConfigError(
                "\(reader.place(.advertise)): `\(advertiseHost)` is neither an address nor a name "
                    + "of up to 58 characters"
            )
        }
        if !isCache, isWildcard(advertiseHost), voters.count > 1 || !join.isEmpty {
            throw ConfigError(
                "\(reader.place([.advertise, .peerListen].first(where: reader.isSet) ?? .listen)): "
                    + "other nodes cannot reach this node at \(advertiseHost); set advertise to "
                    + "its address or host name"
            )
        }
        if isSite, !isCache {
            throw ConfigError(
                "\(reader.place(.siteKey)): only a cache node can use a site key; set storage_mode "
                    + "to `cache`, or give this node the cluster key"
            )
        }
        if isSite, lmtpHost != nil {
            throw ConfigError(
                "\(reader.place(.lmtpListen)): a node with a site key cannot store bounces from "
                    + "mail; deliver that mail to a voter or replica"
            )
        }
        if isCache, bootstrap {
            throw ConfigError(
                "\(reader.place(.bootstrap)): a cache node cannot create a cluster; remove "
                    + "bootstrap or use storage mode `all`"
            )
        }
        if isCache, isCacheDiskPersistent, isDataInMemory {
            throw ConfigError(
                "\(reader.place(.cacheDisk)): \(dataDirectory) is in memory, so a reboot would "
                    + "lose acknowledged opt-outs; move `data` to a disk, or use `ephemeral`"
            )
        }
        if isCache, join.isEmpty {
            throw ConfigError(
                "\(reader.place(.holds)): a cache node needs upstream nodes; list two or "
                    + "more with --join"
            )
        }
        if ![1, 3, 5].contains(voters.count) || Set(voters).count != voters.count {
            throw ConfigError(
                "\(reader.place(.voters)): name 1, 3 or 5 different voters, not \(voters.count)"
            )
        }
        if bootstrap, voters == [name], !join.isEmpty {
            throw ConfigError(
                "\(reader.place(.join)): a new cluster with one voter has no peers to join; "
                    + "remove either --join or --bootstrap"
            )
        }
        if darkAfterNanos < stalenessBoundNanos {
            throw ConfigError(
                "\(reader.place(.darkAfter)): must be at least staleness_bound, or an "
                    + "offline node could miss opt-outs"
            )
        }
    }
}

extension ConfigReader {
    /// `backup_upload_command`; one that never sees a file would report false uploads.
    fileprivate func uploadCommand(hasFolder: Bool) throws(ConfigError) -> String {
        let command: String = text(.backupUploadCommand, default: "")
        guard !command.isEmpty else { return command }
        guard hasFolder else {
            throw ConfigError(
                "\(place(.backupUploadCommand)): also set `backup`, the directory for the files"
            )
        }
        guard command.replacingOccurrences(of: "%%", with: "").contains("%p") else {
            throw ConfigError(
                "\(place(.backupUploadCommand)): must contain %p, the path of the file to upload"
            )
        }
        return command
    }
}

/// Where a peer listens.
public struct PeerAddress: Hashable, Sendable {
    /// An IPv4 or IPv6 literal, or a name that is looked up at every dial.
    public let host: String
    /// Its peer port.
    public let port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }
}

func isLoopback(_ host: String) -> Bool {
    host == "::1" || host == "localhost" || host.hasPrefix("127.") && isNumericHost(host)
}

/// Every address of the machine, so none that others could dial.
func isWildcard(_ host: String) -> Bool {
    // `::` has many spellings, all of zeros and colons.
    host == "0.0.0.0" || host.contains(":") && host.allSatisfy { $0 == "0" || $0 == ":" }
}

func absolute(_ path: String) -> String {
    if path.hasPrefix("/") { return path }
    return FileManager.default.currentDirectoryPath + "/" + path
}
