// Which node a verb talks to, and as whom.
//
//     --cluster FILE, --context NAME
//         ►  QUELL_URL + QUELL_API_KEY (QUELL_ADMIN_URL + QUELL_ADMIN_KEY)
//         ►  .quell/dev/cluster.json  ►  the current context
//         ►  the node of this machine (admin commands), QUELL_NODES + QUELL_KEY (the others)
//
// Without one of the two flags, a command that could have meant another cluster names the one it
// uses on standard error. It refuses .quell/dev/cluster.json if the current context or QUELL_NODES
// names another cluster.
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
    private static let installed: String = "the node of this machine"
    private static let libraryNodes: String = "QUELL_NODES"
    private static let libraryKey: String = "QUELL_KEY"

    /// The file that is looked into when no variable names a node.
    private var clusterPath: String { cluster ?? Target.localPath }

    /// The directory in which a command looks for a key that no flag or variable names.
    var keysFolder: String {
        let isInstalled: Bool = (try? selected(isAdmin: true))?.source == Target.installed
        let beside: String = isInstalled ? InstalledNode.configuration : clusterPath
        return URL(filePath: beside).deletingLastPathComponent().appending(path: "keys")
            .path(percentEncoded: false)
    }

    /// The cluster of `quell dev`, if admin commands go to it.
    var devCluster: ClusterFile? {
        guard (try? selected(isAdmin: true))?.source == clusterPath else { return nil }
        return try? ClusterFile.read(clusterPath)
    }

    /// The tenant of the context that admin commands use.
    var contextTenant: String? {
        guard let file = try? ContextFile.read(), let name = context ?? file.current,
            (try? selected(isAdmin: true))?.source == "the context \(name)"
        else { return nil }
        return file.contexts[name]?.tenant
    }

    /// Selects the cluster of `quell dev` unless a flag names one; returns whether it did.
    mutating func selectLocalCluster() throws(Failure) -> Bool {
        guard cluster == nil, context == nil else { return false }
        guard FileManager.default.fileExists(atPath: Target.localPath) else {
            throw Failure(
                .configuration,
                "this directory has no local cluster; start one with `quell dev --detach`, or "
                    + "name a cluster with --cluster FILE or --context NAME"
            )
        }
        cluster = Target.localPath
        return true
    }

    /// The public listeners.
    func publicDoors() throws(Failure) -> Endpoints {
        let nodes: Endpoints = try announced(isAdmin: false)
        try nodes.requireOneCluster()
        return nodes
    }

    /// The public listeners, for a command that also works without a cluster.
    ///
    /// Such a command never called the nodes of `QUELL_NODES`, and must keep its results.
    var optionalPublicNodes: Endpoints? {
        guard (try? selected(isAdmin: false))?.source != Target.libraryNodes else { return nil }
        return try? publicDoors()
    }

    /// The admin listeners.
    func adminDoors() throws(Failure) -> Endpoints {
        let nodes: Endpoints = try listedAdminNodes()
        try nodes.requireOneCluster()
        return nodes
    }

    /// The admin listeners, which may belong to different clusters.
    func listedAdminNodes() throws(Failure) -> Endpoints { try announced(isAdmin: true) }

    /// Where the cluster was named, and its addresses.
    func description(isAdmin: Bool) throws(Failure) -> String {
        let (nodes, source) = try selected(isAdmin: isAdmin)
        return "\(source) (\(nodes.addresses.joined(separator: ", ")))"
    }

    /// Warns if commands will ignore the current context.
    static func noteOverride(of file: ContextFile) {
        guard let current = file.current else { return }
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let sources: [String] = ["QUELL_URL", "QUELL_ADMIN_URL"].filter { environment[$0] != nil }
        guard !sources.isEmpty else { return }
        note(
            "note: in this shell, \(sources.joined(separator: " or ")) overrides the "
                + "context \(current); pass --context \(current) to use the context"
        )
    }

    private func announced(isAdmin: Bool) throws(Failure) -> Endpoints {
        let (nodes, source) = try selected(isAdmin: isAdmin)
        guard cluster == nil, context == nil else { return nodes }
        let key: String = isAdmin ? "QUELL_ADMIN_KEY" : "QUELL_API_KEY"
        let keySource: String = source == Target.libraryNodes ? Target.libraryKey : source
        if [Target.localPath, Target.libraryNodes].contains(source),
            ProcessInfo.processInfo.environment[key] != nil
        {
            Terminal.noteOnce(
                "note: using the key in \(keySource), not \(key); to use \(key), also set "
                    + (isAdmin ? "QUELL_ADMIN_URL" : "QUELL_URL")
            )
        }
        // A damaged file of contexts must not stop a command that does not use it.
        let file: ContextFile = (try? ContextFile.read()) ?? ContextFile()
        var sources: [String] = file.contexts.keys.sorted().map { "the context \($0)" }
        if FileManager.default.fileExists(atPath: Target.localPath) {
            sources.append(Target.localPath)
        }
        if isAdmin, (try? InstalledNode.admin()) != nil { sources.append(Target.installed) }
        var ignored: [String] = file.current.map { ["the context \($0)"] } ?? []
        if source == Target.localPath { ignored = [] }
        // QUELL_NODES lists public listeners, so an admin command compares its cluster's.
        var own: [String]? = isAdmin ? nil : nodes.addresses
        if ignored == [source] { own = file.current.flatMap { file.contexts[$0]?.nodes } }
        if let own, Target.librariesUseOtherNodes(than: own) {
            ignored.append(Target.libraryNodes)
        }
        ignored.removeAll { $0 == source }
        guard (sources + ignored).contains(where: { $0 != source }) else { return nodes }
        let others: String = ignored.isEmpty ? "" : ", not " + ignored.joined(separator: " or ")
        Terminal.noteOnce("note: using \(source)\(others)")
        return nodes
    }

    /// Throws if the folder's cluster would override the current context or `QUELL_NODES`.
    private static func requireNoOtherCluster() throws(Failure) {
        let local: ClusterFile = try ClusterFile.read(localPath)
        let own: [String] = local.urls(\.http) + local.urls(\.admin)
        let choice: String = "nothing was done; pass --cluster \(localPath) for the local cluster"
        if let file = try? ContextFile.read(), let name = file.current,
            let current = file.contexts[name], areOthers(current.nodes + current.adminNodes, own)
        {
            throw Failure(
                .configuration,
                "this directory has a local cluster, and the current context \(name) is another "
                    + "cluster; \(choice), or --context \(name)"
            )
        }
        guard librariesUseOtherNodes(than: own) else { return }
        throw Failure(
            .configuration,
            "this directory has a local cluster, and \(libraryNodes) names another cluster; "
                + "\(choice), or run the command in another directory"
        )
    }

    /// Whether `QUELL_NODES` is set, and lists none of these nodes.
    private static func librariesUseOtherNodes(than nodes: [String]) -> Bool {
        areOthers(addresses(ProcessInfo.processInfo.environment[libraryNodes]), nodes)
    }

    /// Whether `listed` has addresses, and none of them is among `nodes`.
    private static func areOthers(_ listed: [String], _ nodes: [String]) -> Bool {
        func hosts(_ urls: [String]) -> Set<Substring> {
            let plain: [String] = urls.map { $0.replacing("localhost:", with: "127.0.0.1:") }
            return Set(plain.compactMap { $0.split(separator: "/").first { !$0.hasSuffix(":") } })
        }
        return !listed.isEmpty && hosts(listed).isDisjoint(with: hosts(nodes))
    }

    /// `n1:8100,n2:8100`, by commas or blanks.
    static func addresses(_ text: String?) -> [String] {
        (text ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    /// The nodes, and where they were named.
    private func selected(isAdmin: Bool) throws(Failure) -> (Endpoints, source: String) {
        let url: String = isAdmin ? "QUELL_ADMIN_URL" : "QUELL_URL"
        let key: String = isAdmin ? "QUELL_ADMIN_KEY" : "QUELL_API_KEY"
        func listed(in path: String) throws(Failure) -> (Endpoints, String) {
            let file = try ClusterFile.read(path)
            let nodes: Endpoints = Endpoints(
                addresses: file.urls { isAdmin ? $0.admin : $0.http },
                key: isAdmin ? file.adminKey : file.apiKey,
                tenant: file.tenant
            )
            return (try tls.apply(to: nodes, saved: ClientTLS(caFile: file.caFile)), path)
        }
        if let cluster { return try listed(in: cluster) }
        if let context {
            let nodes: Endpoints = try doors(of: context, try ContextFile.read(), isAdmin: isAdmin)
            return (nodes, "the context \(context)")
        }
        let environment = ProcessInfo.processInfo.environment
        if let text = environment[url] {
            guard let secret = environment[key] else {
                let hint: String = Target.libraryHint(isAdmin: isAdmin)
                throw Failure(.configuration, "\(url) is set but \(key) is not; set both\(hint)")
            }
            let addresses = Target.addresses(text)
            guard !addresses.isEmpty else {
                throw Failure(.configuration, "\(url) lists no node; write n1:8100,n2:8100")
            }
            let own: String = try Given.key(secret, in: key)
            return (try tls.apply(to: Endpoints(addresses: addresses, key: own, tenant: nil)), url)
        }
        if FileManager.default.fileExists(atPath: Target.localPath) {
            try Target.requireNoOtherCluster()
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
            let source: String = "the context \(current)"
            guard let secret = environment[key] else { return (found, source) }
            let own = try Given.key(secret, in: key)
            return (Endpoints(addresses: found.addresses, key: own, tenant: nil), source)
        }
        if isAdmin, let own = try InstalledNode.admin() {
            return (try tls.apply(to: own.nodes, saved: own.tls), Target.installed)
        }
        if !isAdmin, let nodes = try Target.libraryEndpoints() {
            return (try tls.apply(to: nodes), Target.libraryNodes)
        }
        throw Failure(
            .configuration,
            "no cluster named; pass --cluster FILE, set \(url) and \(key), add one with "
                + "`quell context add`, or run `quell dev`\(Target.libraryHint(isAdmin: isAdmin))"
        )
    }

    /// The nodes and the key of the client libraries, which are used only as a pair.
    ///
    /// As in the libraries, an empty variable is unset and the key is never a path.
    private static func libraryEndpoints() throws(Failure) -> Endpoints? {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        let nodes: [String] = addresses(environment[libraryNodes])
        guard !nodes.isEmpty else { return nil }
        let key: String =
            environment[libraryKey]?.trimmingCharacters(in: .whitespacesAndNewlines) ?? ""
        guard !key.isEmpty else {
            throw Failure(
                .configuration,
                "\(libraryNodes) is set but \(libraryKey) is not; set both, or set QUELL_URL and "
                    + "QUELL_API_KEY"
            )
        }
        return Endpoints(addresses: nodes, key: key, tenant: nil)
    }

    /// The end of an error message, which explains why `QUELL_KEY` was not used.
    private static func libraryHint(isAdmin: Bool) -> String {
        guard ProcessInfo.processInfo.environment[libraryKey]?.isEmpty == false else { return "" }
        return isAdmin
            ? " (admin commands do not use \(libraryNodes) and \(libraryKey))"
            : " (\(libraryKey) is sent only to the nodes of \(libraryNodes))"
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
