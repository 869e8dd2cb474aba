// Which node a verb talks to, and as whom.
//
//     --cluster FILE, --context NAME
//         ►  QUELL_URL + QUELL_API_KEY (QUELL_ADMIN_URL + QUELL_ADMIN_KEY)
//         ►  .quell/dev/cluster.json  ►  the current context  ►  the node of this machine
//
// A variable holds the key, or says where it is: `@FILE`, `-` for standard input (Given.swift).
// Of several nodes the first that is ready is asked, and the next one when it cannot be reached. So
// none speaks for the others that was evicted, or is cut off from them.

import ArgumentParser
import Client
import CommandSupport
import Foundation

/// The option that every client verb has.
struct Target: ParsableArguments {
    @Option(
        name: .long,
        help: """
            The cluster.json file that lists the nodes. (default: QUELL_URL or QUELL_ADMIN_URL, \
            else .quell/dev/cluster.json)
            """
    )
    var cluster: String?
    @Option(
        name: .long,
        help: "Name of a cluster saved with `quell context`. (default: the current context)"
    )
    var context: String?
    @OptionGroup var tls: TLSOptions

    private static let localPath = ".quell/dev/cluster.json"

    /// The file that is looked into when no variable names a node.
    var clusterPath: String { cluster ?? Target.localPath }

    /// The public listeners.
    func publicDoors() throws(Failure) -> Endpoints {
        let nodes: Endpoints = try doors(url: "QUELL_URL", key: "QUELL_API_KEY") { file in
            Endpoints(addresses: file.urls(\.http), key: file.apiKey, tenant: file.tenant)
        }
        try nodes.requireOneCluster()
        return nodes
    }

    /// The admin listeners.
    func adminDoors() throws(Failure) -> Endpoints {
        let nodes: Endpoints = try listedAdminNodes()
        try nodes.requireOneCluster()
        return nodes
    }

    /// The admin listeners, which may belong to different clusters.
    func listedAdminNodes() throws(Failure) -> Endpoints {
        try doors(url: "QUELL_ADMIN_URL", key: "QUELL_ADMIN_KEY") { file in
            Endpoints(addresses: file.urls(\.admin), key: file.adminKey, tenant: file.tenant)
        }
    }

    /// `n1:8100,n2:8100`, by commas or blanks.
    static func addresses(_ text: String?) -> [String] {
        (text ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    private func doors(
        url: String,
        key: String,
        _ from: (ClusterFile) -> Endpoints
    ) throws(Failure) -> Endpoints {
        func listed(in path: String) throws(Failure) -> Endpoints {
            let file = try ClusterFile.read(path)
            return try tls.apply(to: from(file), saved: ClientTLS(caFile: file.caFile))
        }
        if let cluster { return try listed(in: cluster) }
        let isAdmin = url == "QUELL_ADMIN_URL"
        if let context { return try doors(of: context, try ContextFile.read(), isAdmin: isAdmin) }
        let environment = ProcessInfo.processInfo.environment
        if let text = environment[url] {
            guard let secret = environment[key] else {
                throw Failure(.configuration, "\(url) is set but \(key) is not; set both")
            }
            let addresses = Target.addresses(text)
            guard !addresses.isEmpty else {
                throw Failure(.configuration, "\(url) lists no node; write n1:8100,n2:8100")
            }
            let own: String = try Given.key(secret, in: key)
            return try tls.apply(to: Endpoints(addresses: addresses, key: own, tenant: nil))
        }
        if FileManager.default.fileExists(atPath: Target.localPath) {
            return try listed(in: Target.localPath)
        }
        let file = try ContextFile.read()
        if let current = file.current {
            let other = isAdmin ? "QUELL_URL" : "QUELL_ADMIN_URL"
            guard environment[other] == nil else {
                throw Failure(
                    .configuration,
                    "\(other) is set but \(url) is not, and the context `\(current)` may be "
                        + "another cluster; set \(url) and \(key) too, or pass --context"
                )
            }
            let found = try doors(of: current, file, isAdmin: isAdmin)
            guard let secret = environment[key] else { return found }
            let own = try Given.key(secret, in: key)
            return Endpoints(addresses: found.addresses, key: own, tenant: nil)
        }
        if isAdmin, let own = try InstalledNode.admin() {
            return try tls.apply(to: own.nodes, saved: own.tls)
        }
        throw Failure(
            .configuration,
            "no cluster named; pass --cluster FILE, set \(url) and \(key), add one with "
                + "`quell context add`, or run `quell dev`"
        )
    }

    private func doors(
        of name: String,
        _ file: ContextFile,
        isAdmin: Bool
    ) throws(Failure) -> Endpoints {
        let context = try file.named(name)
        let addresses = isAdmin ? context.adminNodes : context.nodes
        guard !addresses.isEmpty, let key = isAdmin ? context.adminKey : context.key else {
            throw Failure(
                .configuration,
                "context `\(name)` names no \(isAdmin ? "admin" : "public") listener; add it again "
                    + "with \(isAdmin ? "--admin-url and --admin-key" : "--url and --key")"
            )
        }
        let nodes = Endpoints(
            addresses: addresses,
            key: try Given.key(key, in: "context \(name)"),
            tenant: context.tenant
        )
        return try tls.apply(to: nodes, saved: context.tls)
    }
}

/// The scope options of most verbs.
struct ScopeOptions: ParsableArguments {
    @Option(name: .long, help: "Stream of the message; * means every stream.")
    var stream: String

    @Option(name: .long, help: "Topic within the stream; * means every topic.")
    var topic = "*"
}

/// The scope options of the verbs that also take --domain, for which the stream is optional.
struct RecordScopeOptions: ParsableArguments {
    @Option(
        name: .customLong("stream"),
        help: ArgumentHelp(
            "Stream of the message; * means every stream. Required, except with --domain, where "
                + "the default is *.",
            valueName: "stream"
        )
    )
    var givenStream: String?

    @Option(name: .long, help: "Topic within the stream; * means every topic.")
    var topic: String = "*"

    var stream: String { givenStream ?? "*" }

    func requireStream(for subject: SubjectArgument) throws {
        guard givenStream == nil, subject.domain == nil else { return }
        throw ValidationError("Missing expected argument '--stream <stream>'")
    }
}
