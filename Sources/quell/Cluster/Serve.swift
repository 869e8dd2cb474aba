// `quell serve`: one node, in the foreground, until a signal ends it.

import ArgumentParser
import CommandSupport
import Foundation
import Node
import NodeConfig

struct Serve: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a node in the foreground.",
        discussion: """
            Every option except --config is also a key in the YAML file and an environment \
            variable: --base-port is base_port and QUELL_BASE_PORT. A flag overrides a variable, \
            and a variable overrides the file. Some keys, such as individual ports and scheduled \
            backups, have no flags; see quell.example.yaml.

            On SIGHUP, the node reloads its certificates, log settings and limits, and logs the \
            changed keys that need a restart.

            On SIGTERM, the node finishes its current requests, runs its queued function calls for \
            up to two minutes, writes a checkpoint and exits with code 0. Exit code 75 means a \
            temporary failure, such as a port in use or a full disk. Exit code 78 means an invalid \
            configuration.

            EXAMPLE: the first node of a new cluster
              quell init keys
              quell serve --bootstrap --name n1 --data /var/lib/quell \\
                --cluster-key keys/cluster.key --public-url https://u.example.com
            """
    )

    @Option(name: .long, help: "YAML configuration file; quell.example.yaml describes every key.")
    var config: String?
    @Option(name: .long, help: "Name of this node, unique in the cluster. (default: n1)")
    var name: String?
    @Option(name: .customLong("data"), help: "Data directory. (default: quell-data)")
    var directory: String?
    @Option(
        name: .long,
        help: "Public HTTP port; the other listeners use the next nine ports. (default: 8100)"
    )
    var basePort: String?
    @Option(name: .long, help: "IP address that the listeners bind. (default: 127.0.0.1)")
    var listen: String?
    @Option(
        name: .long,
        help: "IP address of the admin listener, or off. (default: same as --listen)"
    )
    var adminListen: String?
    @Option(
        name: .long,
        help: "IP address of the public HTTP listener, or off. (default: same as --listen)"
    )
    var httpListen: String?
    @Option(
        name: .long,
        help: "IP address of the RESP listener, or off. (default: same as --listen)"
    )
    var respListen: String?
    @Option(
        name: .long,
        help: "IP address of the peer listener, or off. (default: same as --listen)"
    )
    var peerListen: String?
    @Option(
        name: .long,
        help: "IP address of the listener for cache nodes with a site key. (default: off)"
    )
    var siteListen: String?
    @Option(
        name: .long,
        help: "IP address of a listener for metrics and health checks. (default: off)"
    )
    var metricsListen: String?
    @Option(
        name: .long,
        help: "Require an admin key for /metrics from loopback too: true or false. (default: false)"
    )
    var adminMetricsAuth: String?
    @Option(name: .long, help: "IP address of a plain listener for ACME challenges. (default: off)")
    var acmeListen: String?
    @Option(name: .long, help: "Web root from which ACME HTTP challenges are served.")
    var acmeDir: String?
    @Option(
        name: .long,
        help: "PEM files with certificate chains, separated by commas; turns on TLS."
    )
    var tlsCert: String?
    @Option(name: .long, help: "PEM files with their keys, in the same order.")
    var tlsKey: String?
    @Option(name: .long, help: "Listeners that use TLS. (default: http,admin,resp,metrics)")
    var tlsListeners: String?
    @Option(name: .long, help: "PEM file with the authorities of client certificates.")
    var tlsClientCA: String?
    @Option(name: .long, help: "Listeners that require a client certificate, such as admin,resp.")
    var tlsClientAuth: String?
    @Option(name: .long, help: "Oldest TLS version to accept: 1.2 or 1.3. (default: 1.2)")
    var tlsMinVersion: String?
    @Option(
        name: .long,
        help: """
            IP address that the Postfix policy and socketmap listeners bind. (default: disabled)
            """
    )
    var postfixListen: String?
    @Option(
        name: .long,
        help: "IP address that the LMTP listener for inbound mail binds. (default: disabled)"
    )
    var lmtpListen: String?
    @Option(name: .long, help: "IP address that the milter binds. (default: disabled)")
    var milterListen: String?
    @Option(name: .long, help: "Rules by which the milter chooses a stream, separated by commas.")
    var milterRules: String?
    @Option(name: .long, help: "Domain whose mail is delivered to the LMTP listener.")
    var mailDomain: String?
    @Option(
        name: .long,
        help: "Name of the mail server whose Authentication-Results headers are trusted."
    )
    var authservID: String?
    @Option(
        name: .long,
        help: "Maildir for replies that Quell does not understand. (default: DATA/review)"
    )
    var mailReviewDir: String?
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
    @Option(
        name: .long,
        help: """
            Address or host name at which other nodes reach this node. (default: same as --listen)
            """
    )
    var advertise: String?
    @Flag(
        name: .long,
        help: "Allow listeners without TLS on addresses other than loopback."
    )
    var insecureListen = false
    @Option(
        name: .long,
        help: "Failure domain of this node, such as an availability zone. (default: z1)"
    )
    var zone: String?
    @Option(
        name: .long,
        help: """
            Region of this node. A cache node prefers upstream nodes in its own region. (default: \
            local)
            """
    )
    var region: String?
    @Option(name: .long, help: "Peer addresses of other nodes, as host:port separated by commas.")
    var join: String?
    @Flag(name: .long, help: "Create a new cluster, unless this node has belonged to one.")
    var bootstrap = false
    @Option(name: .long, help: "With --bootstrap: names of the 1, 3 or 5 voters, such as n1,n2,n3.")
    var voters: String?
    @Option(
        name: .long,
        help: "File with the cluster key from `quell init`. (default: keys/cluster.key)"
    )
    var clusterKey: String?
    @Option(
        name: .long,
        help: "File from `quell site-key add`, which a cache node uses in place of the cluster key."
    )
    var siteKey: String?
    @Option(
        name: .long,
        help: """
            File with the first admin key, read only at bootstrap. (default: admin.key next to the \
            cluster key)
            """
    )
    var adminKeyFile: String?
    @Option(
        name: .long,
        help: "`all` stores a full copy of the data; `cache` runs a cache node. (default: all)"
    )
    var storageMode: String?
    @Option(name: .long, help: "Memory limit for the cache of a cache node. (default: 64MiB)")
    var cacheMemory: String?
    @Option(name: .long, help: "Memory that speeds up denials in compact checks. (default: 0MiB)")
    var denialMemory: String?
    @Option(name: .long, help: "Number of threads that serve requests. (default: number of cores)")
    var workerThreads: String?
    @Option(name: .long, help: "How long an idle HTTP connection stays open. (default: 620s)")
    var idleTimeout: String?
    @Option(
        name: .long,
        help: "Networks whose X-Forwarded-For headers are trusted. (default: loopback)"
    )
    var trustedProxies: String?
    @Option(
        name: .long,
        help: "Networks whose connections start with a PROXY protocol header. (default: none)"
    )
    var proxyProtocol: String?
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
            What a node does when it starts after more than --max-offline: `serve`, or `hold` to \
            fail closed until `quell recover accept`. (default: serve)
            """
    )
    var maxOfflineAction: String?
    @Option(
        name: .long,
        help: """
            How long a voter may be offline before it must hear from the others to vote again. \
            (default: 10m)
            """
    )
    var maxOffline: String?
    @Option(name: .long, help: "Time between background repairs; 0 disables them. (default: 60s)")
    var repairInterval: String?
    @Option(
        name: .long,
        help: "Records per second to verify in the background; 0 disables that. (default: 25000)"
    )
    var verifyRate: String?
    @Option(
        name: .long,
        help: "Bytes per second that a node downloads from peers to catch up. (default: 8MiB)"
    )
    var pullRate: String?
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
    @Option(
        name: .long,
        help: "Memory limit for function state, such as frequency cap counters. (default: 64MiB)"
    )
    var stateMemory: String?
    @Option(name: .long, help: "Log level: debug, info, notice, warning or error. (default: info)")
    var logLevel: String?
    @Option(name: .long, help: "Log format: text or json. (default: text)")
    var logFormat: String?
    @Option(
        name: .long,
        help: "Where to log each HTTP request: off, stdout or a file. (default: off)"
    )
    var accessLog: String?
    @Option(
        name: .long,
        help: "Where to log why rules stopped mail: off, stdout or a file. (default: off)"
    )
    var decisionLog: String?
    @Option(
        name: .long,
        help: "What to copy from functions' logs: off, failures or all. (default: off)"
    )
    var functionLog: String?

    func run() throws {
        let config: Config
        do {
            config = try Config(
                file: self.config,
                environment: ProcessInfo.processInfo.environment,
                flags: flags
            )
        } catch { throw Failure(.configuration, error.description) }
        do {
            try Node.run(config)
        } catch {
            let failure: Failure =
                switch error {
                case .configuration(let line): Failure(.configuration, line)
                case .passing(let line): Failure(.passing, line)
                case .broken(let line): Failure(.internal, line)
                }
            Crash.exitSoon(code: failure.code.rawValue)
            throw failure
        }
    }

    private var flags: [ConfigKey: String] {
        let given: [(ConfigKey, String?)] = [
            (.name, name), (.dataDirectory, directory), (.basePort, basePort), (.listen, listen),
            (.adminListen, adminListen), (.mailListen, postfixListen),
            (.lmtpListen, lmtpListen), (.mailDomain, mailDomain), (.authservID, authservID),
            (.mailReviewFolder, mailReviewDir),
            (.milterListen, milterListen), (.milterRules, milterRules),
            (.advertise, advertise), (.massBounces, massBounces), (.busyWait, busyWaitUs),
            (.insecureListen, insecureListen ? "true" : nil),
            (.zone, zone), (.region, region), (.join, join),
            (.bootstrap, bootstrap ? "true" : nil), (.voters, voters), (.clusterKey, clusterKey),
            (.adminKeyFile, adminKeyFile), (.holds, storageMode),
            (.cacheMemory, cacheMemory), (.denialMemory, denialMemory), (.loops, workerThreads),
            (.idleTimeout, idleTimeout), (.trustedProxies, trustedProxies),
            (.proxyProtocol, proxyProtocol),
            (.stalenessBound, stalenessBound), (.afterDark, maxOfflineAction),
            (.darkAfter, maxOffline),
            (.repairInterval, repairInterval), (.verifyRate, verifyRate),
            (.pullRate, pullRate), (.policy, writePolicy), (.publicURL, publicURL),
            (.functions, functions),
            (.functionsFolder, functionsDir), (.stateMemory, stateMemory), (.logLevel, logLevel),
            (.functionLog, functionLog), (.decisionLog, decisionLog),
            (.logFormat, logFormat), (.accessLog, accessLog), (.httpListen, httpListen),
            (.respListen, respListen), (.peerListen, peerListen), (.metricsListen, metricsListen),
            (.acmeListen, acmeListen), (.acmeFolder, acmeDir), (.tlsCert, tlsCert),
            (.tlsKey, tlsKey), (.tlsListeners, tlsListeners), (.tlsClientCA, tlsClientCA),
            (.tlsClientAuth, tlsClientAuth), (.tlsMinVersion, tlsMinVersion),
            (.adminMetricsAuth, adminMetricsAuth), (.siteListen, siteListen), (.siteKey, siteKey),
        ]
        return Dictionary(
            uniqueKeysWithValues: given.compactMap { key, value in value.map { (key, $0) } }
        )
    }
}
