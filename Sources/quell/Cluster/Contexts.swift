// Clusters by name, for whoever works with them from elsewhere: `quell context`.
//
//     ~/.config/quell/contexts.json, mode 0600
//     {"current": "prod", "contexts": {"prod": {"nodes": ["n1:8100", "n2:8100"], "key": "@/..."}}}
//
// A key stands there as text, or as `@FILE`, which is read at each use: a key that is changed in
// its file is changed for every context.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Wire

/// One cluster, as somebody reaches it.
struct Context: Codable, Equatable, Sendable {
    var nodes: [String] = []
    var key: String?
    var adminNodes: [String] = []
    var adminKey: String?
    var tenant: String?
    var caFile: String?
    var clientCert: String?
    var clientKey: String?

    var tls: ClientTLS {
        ClientTLS(caFile: caFile, certificateFile: clientCert, keyFile: clientKey)
    }

    enum CodingKeys: String, CodingKey {
        case nodes, key, tenant
        case adminNodes = "admin_nodes"
        case adminKey = "admin_key"
        case caFile = "ca_file"
        case clientCert = "client_cert"
        case clientKey = "client_key"
    }
}

/// The file with all of them.
struct ContextFile: Codable, Equatable, Sendable {
    var current: String?
    var contexts: [String: Context] = [:]

    /// Where it is, by XDG's rule; nil for a user without a home.
    static var path: String? {
        let environment = ProcessInfo.processInfo.environment
        if let folder = environment["XDG_CONFIG_HOME"], folder.hasPrefix("/") {
            return folder + "/quell/contexts.json"
        }
        return environment["HOME"].map { $0 + "/.config/quell/contexts.json" }
    }

    /// Reads it; empty where there is none.
    static func read() throws(Failure) -> ContextFile {
        guard let path, FileManager.default.fileExists(atPath: path) else { return ContextFile() }
        let text: String = try Files.text(path, limitBytes: 1_048_576)
        do { return try JSONDecoder().decode(ContextFile.self, from: Data(text.utf8)) } catch {
            throw Failure(.configuration, "\(path): cannot be read as contexts; fix or remove it")
        }
    }

    func write() throws(Failure) {
        guard let path = ContextFile.path else {
            throw Failure(.configuration, "HOME is not set, so contexts cannot be saved")
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        let text: Data
        do {
            try FileManager.default.createDirectory(
                atPath: (path as NSString).deletingLastPathComponent,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
            text = try encoder.encode(self)
        } catch { throw Failure(.configuration, "\(path): cannot be written: \(error)") }
        try Files.replace(path, Array(text) + [0x0A], mode: 0o600)
    }

    /// What `--json` prints: every context, without its keys.
    var json: String {
        let rows: [JSONValue] = contexts.sorted { $0.key < $1.key }.map { name, context in
            JSONValue(members: [
                ("name", .string(name)), ("nodes", .texts(context.nodes)),
                ("admin_nodes", .texts(context.adminNodes)), ("tenant", .maybe(context.tenant)),
            ])
        }
        return JSONValue(members: [("current", .maybe(current)), ("contexts", .array(rows))]).text
    }

    /// A context by its name.
    func named(_ name: String) throws(Failure) -> Context {
        guard let context = contexts[name] else {
            let known = contexts.keys.sorted().joined(separator: ", ")
            let all = known.isEmpty ? "no contexts are defined" : "available contexts: \(known)"
            throw Failure(.configuration, "no context `\(name)`; \(all)")
        }
        return context
    }
}

struct ContextVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "context",
        abstract: "Save the addresses and keys of a cluster under a name.",
        discussion: """
            Commands use the current context when no flag, variable or local `quell dev` cluster \
            selects another cluster.

            Contexts are saved in ~/.config/quell/contexts.json, with the paths of their key \
            files. A key itself is stored only if you supply it on standard input.

            With --json, each subcommand prints current and contexts, each with name, nodes, \
            admin_nodes and tenant.

            EXAMPLE
              quell context add prod --url n1:8100,n2:8100 --key @worker.key
              quell check ada@example.com --stream marketing
            """,
        subcommands: [ContextAdd.self, ContextUse.self, ContextList.self, ContextRemove.self]
    )
}

struct ContextAdd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add or replace a context and make it the current one."
    )

    @Argument(help: "Name of the context.")
    var name: String
    @Option(name: .long, help: "Public listeners of the nodes, such as n1:8100,n2:8100.")
    var url: String?
    @Option(name: .long, help: "File with the API key, as @FILE; - reads standard input.")
    var key: String?
    @Option(name: .long, help: "Admin listeners of the nodes, such as 127.0.0.1:8101.")
    var adminURL: String?
    @Option(name: .long, help: "File with the admin key, as @FILE; - reads standard input.")
    var adminKey: String?
    @Option(name: .long, help: "Default tenant for commands that take --tenant.")
    var tenant: String?
    @OptionGroup var tls: TLSOptions
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let files: ClientTLS = try tls.checkedFlags()
        let context = Context(
            nodes: Target.addresses(url),
            key: try key.map { try kept($0, "--key") },
            adminNodes: Target.addresses(adminURL),
            adminKey: try adminKey.map { try kept($0, "--admin-key") },
            tenant: tenant,
            caFile: files.caFile,
            clientCert: files.certificateFile,
            clientKey: files.keyFile
        )
        guard !context.nodes.isEmpty || !context.adminNodes.isEmpty else {
            throw Failure(.usage, "name the nodes with --url, with --admin-url, or with both")
        }
        for (nodes, key, flags) in [
            (context.nodes, context.key, "--url and --key"),
            (context.adminNodes, context.adminKey, "--admin-url and --admin-key"),
        ] where nodes.isEmpty != (key == nil) {
            throw Failure(.usage, "\(flags) must be used together")
        }
        let isSecure = (context.nodes + context.adminNodes).contains { $0.hasPrefix("https://") }
        guard isSecure || files == ClientTLS() else {
            throw Failure(.usage, "TLS files need addresses that start with https://")
        }
        var file = try ContextFile.read()
        file.contexts[name] = context
        file.current = name
        try file.write()
        print(json ? file.json : "\(name) is the current context")
        Target.noteOverride(of: file)
    }

    /// The file's absolute path, or the key from standard input; never a key from the command line.
    private func kept(_ word: String, _ flag: String) throws(Failure) -> String {
        if word == "-" { return try Given.key(word, in: flag) }
        let path = word.hasPrefix("@") ? String(word.dropFirst()) : word
        let whole =
            path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
        _ = try Given.key("@" + whole, in: flag)
        return "@" + whole
    }
}

struct ContextUse: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "use",
        abstract: "Make a context the current one.",
        discussion: "EXAMPLE\n  quell context use prod"
    )

    @Argument(help: "Name of the context.")
    var name: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        var file = try ContextFile.read()
        _ = try file.named(name)
        file.current = name
        try file.write()
        print(json ? file.json : "\(name) is the current context")
        Target.noteOverride(of: file)
    }
}

struct ContextList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List all contexts; * marks the current one."
    )

    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        let file = try ContextFile.read()
        Target.noteOverride(of: file)
        if json { return print(file.json) }
        var table: Table = Table(
            ["Context", "Current", "Public listeners", "Admin listeners"],
            empty: "No contexts. Save a cluster as one with `quell context add`."
        )
        for (name, context) in file.contexts.sorted(by: { $0.key < $1.key }) {
            let nodes: String = (context.nodes + context.adminNodes).joined(separator: ",")
            let isCurrent: Bool = name == file.current
            table.add(
                [name, isCurrent ? "*" : ""]
                    + [context.nodes, context.adminNodes].map { $0.joined(separator: ",") },
                piped: "\(isCurrent ? "*" : " ") \(name)\t\(nodes)"
            )
        }
        table.write()
    }
}

struct ContextRemove: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm",
        abstract: "Delete a context; the cluster itself is not changed.",
        discussion: "EXAMPLE\n  quell context rm staging"
    )

    @Argument(help: "Name of the context.")
    var name: String
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func run() throws {
        var file = try ContextFile.read()
        _ = try file.named(name)
        file.contexts[name] = nil
        if file.current == name { file.current = nil }
        try file.write()
        if json { return print(file.json) }
        print("deleted the context \(name)")
    }
}
