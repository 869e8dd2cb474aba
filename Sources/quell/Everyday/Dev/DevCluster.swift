// What `quell dev` does, step by step:
//
//     keys (once) ─► spawn nodes ─► alive ─► demo tenant (once) ─► cluster.json ─► ready ─► greet
//
// Whatever fails on the way, nothing stays running and the exit code is not 0.

import Client
import CommandSupport
import Foundation
import Glibc
import Node
import NodeConfig

struct DevCluster {
    private let directory: String
    /// The first port of the cluster that lies there; its clients and links know it.
    static func basePort(of directory: String) -> Int? {
        let path = absolute(directory) + "/cluster.json"
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        do {
            return try ClusterFile.read(path).nodes.first?.http.split(separator: ":").last
                .flatMap { Int($0) }
        } catch { return nil }
    }

    private let basePort: Int
    private let nodesCount: Int
    private let cachesCount: Int
    private let hasSite: Bool
    private let forwarded: [(flag: String, value: String?)]
    private var file: ClusterFile
    private var pids: [Int32] = []

    private var clusterPath: String { directory + "/cluster.json" }

    init(
        directory: String,
        basePort: Int,
        nodesCount: Int,
        cachesCount: Int,
        hasSite: Bool,
        forwarded: [(flag: String, value: String?)]
    ) {
        self.nodesCount = nodesCount
        self.cachesCount = cachesCount
        self.hasSite = hasSite
        self.directory = DevCluster.absolute(directory)
        self.basePort = basePort
        self.forwarded = forwarded
        file = ClusterFile(tenant: "demo", apiKey: "", adminKey: "", nodes: [])
    }

    /// Starts everything and returns when all nodes are ready.
    mutating func start(usesTLS: Bool) throws {
        let isFirst = !FileManager.default.fileExists(atPath: clusterPath)
        try prepare(isFirst: isFirst, usesTLS: usesTLS)
        do {
            for i in file.nodes.indices {
                let node = file.nodes[i]
                let pid = try Spawn.start(node.command, logPath: logPath(node))
                pids.append(pid)
                file.nodes[i].pid = Int(pid)
            }
            try wait(for: "/livez", seconds: 30)
            if isFirst {
                file.apiKey = try populate()
                try waitForCatalog(seconds: 30)
            }
            try file.write(clusterPath)
            try wait(for: "/readyz", seconds: 30)
            if hasSite { try startSite() }
        } catch {
            stop()
            throw error
        }
    }

    private var siteKeyPath: String { directory + "/s1.key" }

    /// Starts the site, with the key of the last run unless that was revoked.
    private mutating func startSite() throws {
        let admin: QuellClient = try QuellClient(
            address: file.url(file.nodes[0].admin),
            key: file.adminKey
        )
        let known: [ResponseRow] = try admin.rows("site_keys", at: "/v1/site-keys").rows
            .filter { $0.text("name").hasPrefix("demo") }
        if known.allSatisfy({ $0.flag("revoked") })
            || !FileManager.default.fileExists(atPath: siteKeyPath)
        {
            let name: String = known.isEmpty ? "demo" : "demo\(known.count + 1)"
            var key: String = ""
            try insist { key = try admin.addSiteKey(name, tenants: []).key }
            try Files.replace(siteKeyPath, Array((key + "\n").utf8), mode: 0o600)
        }
        var site: ClusterFile.Node = try node(index: nodesCount + cachesCount)
        pids.append(try Spawn.start(site.command, logPath: logPath(site)))
        site.pid = Int(pids[pids.count - 1])
        file.site = site
        ClientTLS(caFile: file.caFile).register(for: [file.url(site.admin)])
        try file.write(clusterPath)
        try wait(for: "/readyz", seconds: 30)
    }

    private mutating func prepare(isFirst: Bool, usesTLS: Bool) throws {
        if !isFirst {
            let old = try ClusterFile.read(clusterPath)
            for node in old.processes {
                if let pid = Spawn.owner(of: node.directory) {
                    throw Failure(
                        .configuration,
                        "\(node.name) is already running as pid \(pid); "
                            + "use it, or `quell dev stop --dir \(shellWord(directory))` "
                            + "first"
                    )
                }
            }
            // Cache nodes come and go.
            let oldCount = old.nodes.count { $0.holds != "cache" }
            guard oldCount == nodesCount else {
                throw Failure(
                    .configuration,
                    "\(directory) contains a cluster of \(Terminal.count(oldCount, "node")), not "
                        + "\(nodesCount); pass --nodes \(oldCount), or another --dir"
                )
            }
            file = old
            file.site = nil
        } else {
            try makeDirectory(directory)
            let keys = directory + "/keys"
            if !FileManager.default.fileExists(atPath: keys + "/cluster.key") {
                try KeyFiles.create(in: keys)
            }
            FoundingFiles.noteUnusedKeys(in: keys)
            let text = try Files.read(keys + "/admin.key", limitBytes: 1_024)
            file.adminKey = String(decoding: text.filter { $0 > 0x20 }, as: UTF8.self)
        }
        file.caFile = usesTLS ? try prepareCertificates() : nil
        file.nodes = try (0..<nodesCount + cachesCount).map { try node(index: $0) }
        ClientTLS(caFile: file.caFile).register(for: file.urls(\.http) + file.urls(\.admin))
    }

    private var certificatePath: String { directory + "/tls/cert.pem" }
    private var keyPath: String { directory + "/tls/key.pem" }

    /// Creates the certificates unless valid ones exist, and returns the authority's file.
    private func prepareCertificates() throws(Failure) -> String {
        let authority: String = directory + "/tls/ca.pem"
        let isKept: Bool =
            FileManager.default.fileExists(atPath: authority)
            && LocalCertificates.areValid(chain: certificatePath, key: keyPath)
        if isKept { return authority }
        guard let made = LocalCertificates.create() else {
            throw Failure(.internal, "OpenSSL cannot create a certificate; check openssl.cnf")
        }
        try makeDirectory(directory + "/tls")
        try Files.replace(keyPath, made.key, mode: 0o600)
        try Files.replace(authority, made.authority, mode: 0o644)
        try Files.replace(certificatePath, made.chain, mode: 0o644)
        return authority
    }

    /// The first 1, 3 or 5 of the nodes vote.
    private var voters: [String] {
        let count = nodesCount >= 5 ? 5 : nodesCount >= 3 ? 3 : 1
        return (1...count).map { "n\($0)" }
    }

    private func node(index: Int) throws -> ClusterFile.Node {
        let isCache = index >= nodesCount
        let isSite: Bool = index == nodesCount + cachesCount
        let name = isSite ? "s1" : isCache ? "c\(index - nodesCount + 1)" : "n\(index + 1)"
        let base = basePort + 10 * index
        let home = "\(directory)/\(name)"
        var command = [
            try executable(), "serve", "--name", name, "--data", home, "--base-port", "\(base)",
            "--zone", "z\(isCache ? (index - nodesCount) % nodesCount + 1 : index + 1)",
        ]
        command +=
            isSite
            ? ["--site-key", siteKeyPath] : ["--cluster-key", directory + "/keys/cluster.key"]
        command += ["--postfix-listen", "127.0.0.1"]
        if !isSite { command += ["--lmtp-listen", "127.0.0.1"] }
        if hasSite, !isCache { command += ["--site-listen", "127.0.0.1"] }
        if file.caFile != nil { command += ["--tls-cert", certificatePath, "--tls-key", keyPath] }
        if voters.contains(name) {
            command += ["--bootstrap", "--voters", voters.joined(separator: ",")]
        }
        // A cache node asks the first two: each begins with another one.
        let others =
            isCache
            ? (0..<nodesCount).map { ($0 + index - nodesCount) % nodesCount }
            : (0..<nodesCount).filter { $0 != index }
        let isAlone = voters == [name]
        if isCache { command += ["--storage-mode", "cache"] }
        if !others.isEmpty, !isAlone {
            let peers = others.map { "127.0.0.1:\(basePort + 10 * $0 + (isSite ? 9 : 3))" }
            command += ["--join", peers.joined(separator: ",")]
        }
        for (flag, value) in forwarded {
            if let value, !(isCache && flag == "--storage-mode") { command += [flag, value] }
        }
        func port(_ offset: Int) -> String { "127.0.0.1:\(base + offset)" }
        if !command.contains("--public-url") {
            command += ["--public-url", (file.caFile == nil ? "http://" : "https://") + port(0)]
        }
        return ClusterFile.Node(
            name: name,
            pid: 0,
            http: port(0),
            admin: port(1),
            resp: port(2),
            peer: port(3),
            policy: port(4),
            socketmap: port(5),
            lmtp: isSite ? nil : port(6),
            directory: home,
            holds: isCache ? "cache" : "all",
            command: command
        )
    }

    /// The path as it was typed, made absolute; found in PATH, it is what the kernel runs.
    private func executable() throws(Failure) -> String {
        let typed = CommandLine.arguments.first ?? ""
        if typed.contains("/") { return DevCluster.absolute(typed) }
        do {
            return try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        } catch {
            throw Failure(.internal, "/proc/self/exe cannot be read; mount /proc")
        }
    }

    /// Waits until every node answers 200, or one has ended.
    private func wait(for path: String, seconds: Int) throws {
        var against: [String] = []
        for _ in Polling(pausingFor: .seconds(seconds), every: .milliseconds(50)) {
            against = []
            for (node, pid) in zip(file.processes, pids) {
                if let code = Spawn.ended(pid) { throw died(node, code) }
                if let why = complaint(node, path) { against.append("\(node.name): \(why)") }
            }
            if against.isEmpty { return }
        }
        throw Failure(
            .internal,
            "all nodes were stopped, because not all responded to \(path) within \(seconds) "
                + "s (\(against.joined(separator: "; "))); see \(directory)/*.log"
        )
    }

    private func complaint(_ node: ClusterFile.Node, _ path: String) -> String? {
        do throws(ClientError) {
            let client = try QuellClient(address: file.url(node.admin), key: "")
            return try client.complaint(path)
        } catch { return error.description }
    }

    /// The node's last words are the reason.
    private func died(_ node: ClusterFile.Node, _ code: Int32) -> Failure {
        let log = FileManager.default.contents(atPath: logPath(node)) ?? Data()
        let lines = String(decoding: log, as: UTF8.self).split(separator: "\n")
        let reason = lines.last { $0.hasPrefix("quell: ") }?.dropFirst(7) ?? "see \(logPath(node))"
        return Failure(
            FailureCode(rawValue: code) ?? .internal,
            "\(node.name) exited with \(code): \(reason)"
        )
    }

    /// Creates the demo tenant and its API key.
    private func populate() throws -> String {
        guard let node = file.nodes.first else { return "" }
        let admin = try QuellClient(address: file.url(node.admin), key: file.adminKey)
        try insist { _ = try admin.addTenant("demo") }
        for name in ["marketing", "transactional"] {
            try insist {
                _ = try admin.addStream(
                    tenant: "demo",
                    name: name,
                    streamClass: name,
                    isEssential: false
                )
            }
        }
        for (stream, topic) in DevCluster.topics {
            try insist { _ = try admin.addTopic(tenant: "demo", stream: stream, name: topic) }
        }
        let scopes = ["check", "suppress", "consent", "import", "export", "link", "changes"]
        // A crash between this call and writing cluster.json loses the key text; a fresh name
        // works.
        let name = "dev-\(UInt32.random(in: 0...UInt32.max))"
        var key = ""
        try insist { key = try admin.addKey(tenant: "demo", name: name, scopes: scopes).key }
        return key
    }

    /// Writes a register, for 20 s: the first ones are the node's own, right after it starts to
    /// listen, and on a busy machine a write may take longer than its caller waits.
    private func insist(_ write: () throws -> Void) throws {
        for round in Polling(pausingFor: .seconds(20), every: .milliseconds(50)) {
            if round.isLate { break }
            do { return try write() } catch { continue }
        }
        try write()
    }

    /// Waits until every node knows the demo tenant with all its streams and topics.
    private func waitForCatalog(seconds: Int) throws {
        for node in file.nodes {
            var isKnown = false
            for _ in Polling(pausingFor: .seconds(seconds), every: .milliseconds(50)) {
                isKnown = knowsAll(node)
                if isKnown { break }
            }
            guard isKnown else {
                throw Failure(
                    .internal,
                    "\(node.name) did not receive the demo tenant within \(seconds) s; see "
                        + "\(logPath(node))"
                )
            }
        }
    }

    private func knowsAll(_ node: ClusterFile.Node) -> Bool {
        do {
            let client = try QuellClient(address: file.url(node.http), key: file.apiKey)
            for (stream, topic) in DevCluster.topics {
                _ = try client.links(stream: stream, topic: topic, addresses: ["ada@example.com"])
            }
            return true
        } catch { return false }
    }

    private static let topics = [
        ("marketing", "news"), ("marketing", "offers"), ("transactional", "receipts"),
    ]

    /// Says what runs and what to try first, with the real path.
    func greet(isMailReady: Bool) {
        guard let node = file.nodes.first, let quell = node.command.first else { return }
        let are: String
        if cachesCount > 0 {
            let all: String =
                Terminal.count(nodesCount, "voter") + " and "
                + Terminal.count(cachesCount, "cache node")
            are = "\(all) are ready; their"
        } else {
            are = nodesCount == 1 ? "1 node is ready; its" : "\(nodesCount) nodes are ready; their"
        }
        print("\(are) files are in \(directory)\n")
        do {
            let client = try QuellClient(address: file.url(node.http), key: file.apiKey)
            let links = try client.links(
                stream: "marketing",
                topic: "news",
                addresses: ["ada@example.com"]
            )
            if let link = links.rows.first {
                print(
                    "An unsubscribe link for the test recipient ada@example.com:\n  \(link.url)\n"
                )
            }
        } catch {
            print("(no link could be made: \(error))\n")
        }
        let cluster: String = shellWord(clusterPath)
        let options = "--stream marketing --topic news --cluster \(cluster)"
        print("Check her address before and after she unsubscribes:")
        print("  \(shellWord(quell)) check ada@example.com \(options)\n")
        if let site: ClusterFile.Node = file.site {
            print("The site node s1 serves at \(file.url(site.http)) with only \(siteKeyPath):")
            print("  \(shellWord(quell)) site-key list --cluster \(cluster)\n")
        }
        if let authority = file.caFile {
            print("Other clients must trust \(authority):")
            let word: String = shellWord(authority)
            print("  curl --cacert \(word) \(file.url(node.http))/readyz\n")
        }
        if !isMailReady, file.caFile == nil {
            print(
                "Links in real mail need https: pass --public-url https://unsubscribe.example.com"
            )
        }
        fflush(nil)
        let console: String = file.url(node.admin)
        note("\nOpen the web console at \(console.contains("://") ? "" : "http://")\(console)/")
        note("Log in with the admin key from \(directory)/keys/admin.key")
    }

    /// Stays in the foreground until Ctrl-C, then ends the nodes.
    mutating func watch() throws {
        print("Press Ctrl-C to stop.")
        fflush(nil)
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        unsafe sigaddset(&signals, SIGINT)
        unsafe sigaddset(&signals, SIGTERM)
        unsafe pthread_sigmask(SIG_BLOCK, &signals, nil)
        var reported: Set<Int32> = []
        var lastCode: Int32 = 0
        while true {
            var second = timespec(tv_sec: 1, tv_nsec: 0)
            if unsafe sigtimedwait(&signals, nil, &second) > 0 { break }
            for (node, pid) in zip(file.processes, pids) where !reported.contains(pid) {
                guard let code = Spawn.ended(pid) else { continue }
                reported.insert(pid)
                lastCode = code
                print("\(node.name) (pid \(pid)) ended with \(code); its log is \(logPath(node))")
                fflush(nil)
            }
            if reported.count == pids.count {
                // Told to end by `quell dev stop`, it did as it was told.
                guard lastCode != 0 else { return print("all nodes have ended") }
                throw Failure(.internal, "all nodes have exited; see \(directory)/*.log")
            }
        }
        stop()
    }

    private func stop() {
        for node in file.processes {
            guard let pid = Spawn.owner(of: node.directory) else { continue }
            _ = Spawn.stop(owner: pid, of: node.directory)
        }
        for pid in pids where Spawn.ended(pid) == nil { kill(pid, SIGKILL) }
    }

    private func logPath(_ node: ClusterFile.Node) -> String { "\(directory)/\(node.name).log" }

    private func makeDirectory(_ path: String) throws(Failure) {
        do {
            try FileManager.default.createDirectory(
                atPath: path,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
        } catch {
            throw Failure(.configuration, "\(path): cannot be created; choose another --dir")
        }
    }

    static func absolute(_ path: String) -> String {
        let full =
            path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
        return (full as NSString).standardizingPath
    }
}
