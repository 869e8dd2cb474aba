// `quell dev`: a local cluster of real processes, ready to try in one command.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Glibc
import Node

struct Dev: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Start or stop a local development cluster with a demo tenant.",
        discussion: """
            The nodes listen on loopback. The tenant `demo` has the streams `marketing` (topics \
            news and offers) and `transactional` (topic receipts). Running the command again with \
            the same directory restarts the same cluster.

            EXAMPLE
              quell dev --detach
              quell link ada@example.com --stream marketing --topic news
              quell dev stop
            """,
        subcommands: [DevStart.self, DevStop.self],
        defaultSubcommand: DevStart.self
    )
}

struct DevStart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start",
        abstract: "Start the local cluster."
    )

    @Option(name: .long, help: "Number of nodes, 1 to 9; the first 1, 3 or 5 are voters.")
    var nodes = 3
    @Option(name: .long, help: "Number of additional cache nodes, 0 to 9.")
    var caches = 0
    @Flag(name: .long, help: "Also start a cache node that has only a site key.")
    var site: Bool = false
    @Option(name: .long, help: "Directory for keys, data, logs and cluster.json.")
    var dir = ".quell/dev"
    @Option(
        name: .long,
        help: """
            First port; each node uses a block of ten ports. (default: as in the last run, else \
            8100)
            """
    )
    var basePort: Int?
    @Flag(name: .long, help: "Run in the background; return when all nodes are ready.")
    var detach = false
    @Flag(name: .long, help: "Use TLS; other clients must trust the new authority, DIR/tls/ca.pem.")
    var tls = false
    @Option(
        name: .long,
        help: """
            How long a node that is cut off from the voters may still allow mail before it returns \
            `unknown`. (default: 60s)
            """
    )
    var stalenessBound: String?
    @Option(
        name: .long,
        help: """
            Response to an unsubscribe that a majority of voters has not stored within 2 s: \
            `available` returns 200, `strict` returns 503. (default: available)
            """
    )
    var writePolicy: String?
    @Option(name: .long, help: "Base URL of unsubscribe links, such as https://u.example.com.")
    var publicURL: String?
    @Option(name: .long, help: "Number of threads that serve requests. (default: number of cores)")
    var workerThreads: String?
    @Option(name: .long, help: "Time between background repairs; 0 disables them. (default: 60s)")
    var repairInterval: String?
    @Option(name: .long, help: "Only `all` is accepted here; use --caches to add cache nodes.")
    var storageMode: String?
    @Option(name: .long, help: "Domain whose mail is delivered to the LMTP listener.")
    var mailDomain: String?
    @Option(name: .long, help: "IP address that the milter binds. (default: disabled)")
    var milterListen: String?
    @Option(name: .long, help: "Rules by which the milter chooses a stream, separated by commas.")
    var milterRules: String?
    @Option(
        name: .long,
        help: "Name of the mail server whose Authentication-Results headers are trusted."
    )
    var authservID: String?
    @Option(
        name: .long,
        help: """
            Number of recipients of one domain that must hard-bounce within ten minutes to put the \
            domain on probation; 0 disables this. (default: 1000)
            """
    )
    var massBounces: String?
    @Option(
        name: .long,
        help: """
            Microseconds that a thread busy-waits for the next step of a write; 0 disables this. \
            (default: 1000; 0 with one core or a CPU quota)
            """
    )
    var busyWaitUs: String?
    @Option(name: .long, help: "Memory that speeds up denials in compact checks. (default: 0MiB)")
    var denialMemory: String?
    @Option(
        name: .long,
        help: """
            How the shipped functions run: `built-in` as native code, or `wasm` in the sandbox. \
            (default: built-in)
            """
    )
    var functions: String?
    @Option(name: .long, help: "Directory with the .wasm modules of the shipped functions.")
    var functionsDir: String?

    func run() throws {
        guard (1...9).contains(nodes) else {
            throw Failure(.usage, "--nodes \(nodes): choose 1 to 9")
        }
        guard (0...9).contains(caches) else {
            throw Failure(.usage, "--caches \(caches): choose 0 to 9")
        }
        guard storageMode != "cache" else {
            throw Failure(
                .usage,
                "--storage-mode cache: use --caches N; some nodes must store all data"
            )
        }
        var cluster = DevCluster(
            directory: dir,
            basePort: basePort ?? DevCluster.basePort(of: dir) ?? 8_100,
            nodesCount: nodes,
            cachesCount: caches,
            hasSite: site,
            forwarded: forwarded
        )
        try cluster.start(usesTLS: tls)
        cluster.greet(isMailReady: publicURL?.hasPrefix("https://") == true)
        if !detach { try cluster.watch() }
    }

    private var forwarded: [(flag: String, value: String?)] {
        [
            ("--staleness-bound", stalenessBound), ("--write-policy", writePolicy),
            ("--public-url", publicURL), ("--worker-threads", workerThreads),
            ("--repair-interval", repairInterval), ("--storage-mode", storageMode),
            ("--mail-domain", mailDomain), ("--authserv-id", authservID),
            ("--milter-listen", milterListen), ("--milter-rules", milterRules),
            ("--mass-bounces", massBounces), ("--busy-wait-us", busyWaitUs),
            ("--denial-memory", denialMemory),
            ("--functions", functions), ("--functions-dir", functionsDir.map(DevCluster.absolute)),
        ]
    }
}

struct DevStop: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop",
        abstract: "Stop all nodes of the local cluster, including suspended ones."
    )

    @Option(name: .long, help: "Directory of the local cluster.")
    var dir = ".quell/dev"

    func run() throws {
        let path = DevCluster.absolute(dir) + "/cluster.json"
        let file = try ClusterFile.read(path)
        var running = 0
        for node in file.processes {
            guard let pid = Spawn.owner(of: node.directory) else { continue }
            running += 1
            let isClean = Spawn.stop(owner: pid, of: node.directory)
            print("\(node.name) (pid \(pid)) \(isClean ? "stopped" : "did not end and was killed")")
        }
        if running == 0 { print("nothing was running in \(dir)") }
    }
}
