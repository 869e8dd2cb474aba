// `quell tenant|stream|topic|key add|list|rm`: the registers, as an operator keeps them.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import SettingsFile

/// Options of every register verb.
struct RegisterOptions: ParsableArguments {
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    /// Runs a call on an admin listener.
    func call<R>(_ body: (QuellClient) throws(ClientError) -> R) throws(Failure) -> R {
        try target.adminDoors().call(body)
    }

    /// The effect of deleting a tenant, stream or topic.
    func deletion(of subject: String, until undo: String = "add it again") -> String {
        "This will delete \(subject). Checks that name it will fail until you \(undo)."
    }

    /// Says what was done.
    func say(_ changed: Changed, _ line: String) {
        print(json ? changed.json : line)
    }

    /// Names the members that cannot have the setting that was just written; never waits for them.
    func noteUnreachedMembers(_ consequence: String, warnsIfUnknown: Bool = false) {
        let status: NodeStatus? = try? call { client throws(ClientError) in try client.status() }
        if status == nil, warnsIfUnknown {
            note("note: a disconnected node, if there is one, lacks this change. \(consequence)")
        }
        let names: [String] = (status?.presentPeers ?? [])
            .filter { ["suspect", "unreachable"].contains($0.state) }.map(\.name)
        guard !names.isEmpty else { return }
        note("note: not reached: \(Terminal.column(names.joined(separator: ", "))). \(consequence)")
    }

    /// Reads a list from an admin listener.
    func rows(_ member: StaticString, at path: String, tenant: String? = nil) throws(Failure)
        -> Listing<ResponseRow>
    {
        try call { client throws(ClientError) in try client.rows(member, at: path, tenant: tenant) }
    }

    /// Prints a table, or the node's JSON.
    func list<Row>(
        _ listing: Listing<Row>,
        _ headers: [String],
        empty: String,
        _ add: (Row, inout Table) -> Void
    ) {
        if json { return print(listing.json) }
        var table: Table = Table(headers, empty: empty)
        for row in listing.rows { add(row, &table) }
        table.write()
    }
}

extension Table {
    /// Adds a row with a last column for its state, which a pipe gets only once the item has ended.
    mutating func add(
        _ cells: [String],
        ended word: String,
        if hasEnded: Bool,
        otherwise state: String = "active"
    ) {
        let piped: [String] = (cells + (hasEnded ? [word] : [])).map(Terminal.column)
        add(
            cells.map { Table.time($0) } + [hasEnded ? word : state],
            piped: piped.joined(separator: "\t")
        )
    }
}

/// Options of register verbs inside a tenant.
struct TenantOptions: ParsableArguments {
    @Option(
        name: .long,
        help: "Name of the tenant. (default: the tenant in cluster.json or in the context)"
    )
    var tenant: String?
    @OptionGroup var register: RegisterOptions

    func name() throws(Failure) -> String {
        if let tenant { return tenant }
        if let tenant = try register.target.adminDoors().tenant { return tenant }
        throw Failure(.usage, "no tenant named; pass --tenant NAME")
    }

    /// Throws unless the tenant has this stream.
    func require(stream: String, orDeleted: Bool = true) throws(Failure) {
        let rows: [ResponseRow] = try register.rows(
            "streams",
            at: "/v1/streams",
            tenant: try name()
        ).rows
        guard let row = rows.first(where: { $0["name"] == stream }),
            orDeleted || !row.flag("deleted")
        else {
            throw Failure.unknown("stream", named: stream)
        }
    }

    /// Warns if a stream is essential and has topics; never fails, as the change is already made.
    func warnOfTopics(ifEssential stream: String, of tenant: String) {
        func rows(_ member: StaticString) -> [ResponseRow] {
            (try? register.rows(member, at: "/v1/\(member)", tenant: tenant))?.rows ?? []
        }
        guard rows("streams").contains(where: { $0["name"] == stream && $0.flag("essential") }),
            rows("topics").contains(where: { $0["stream"] == stream && !$0.flag("deleted") })
        else { return }
        let finding: Finding = ExposureCheck.essentialWithTopics("stream \(stream)")
        note("warning: \(finding.problem); \(finding.next ?? "")")
    }
}

extension Changed {
    /// What has become of a stream or topic that was added.
    var outcomeOfAdding: String {
        isRestored ? "restored with its records and links" : Changed.ready
    }

    /// Also true of an item that existed before.
    static let ready: String = "ready to use"
}

struct TenantVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tenant",
        abstract: "Add, list, configure, export, delete, restore or purge tenants.",
        subcommands: [
            Add.self, List.self, Domains.self, Remove.self, Restore.self, DomainRulesVerb.self,
            SoftBouncesVerb.self, ForwardersVerb.self, TenantExportVerb.self,
            TenantPurgeVerb.self,
        ]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a tenant: a sender with its own streams, keys and records.",
            discussion: "EXAMPLE\n  quell tenant add acme --starter >app.key"
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Flag(
            name: .long,
            help: """
                Also add the stream `marketing`, the essential stream `transactional` and the API \
                key `app` with the scopes check and link. Prints the key once.
                """
        )
        var starter: Bool = false
        @OptionGroup var options: RegisterOptions

        func run() throws {
            if starter {
                try addStarter()
            } else {
                let done = try options.call { client throws(ClientError) in
                    try client.addTenant(name)
                }
                TenantVerb.report(done, name, options)
            }
            options.noteUnreachedMembers("This tenant's links get 503 there until it reconnects.")
        }

        /// Prints only the key on standard output, as `quell key add` does.
        private func addStarter() throws(Failure) {
            let made: MintedKey = try options.call { client throws(ClientError) in
                try client.addStarterTenant(name)
            }
            print(options.json ? made.json : made.key)
            note(
                "tenant \(name) has the stream marketing, the essential stream transactional and "
                    + "the API key app. Store the key now; Quell cannot show it again."
            )
        }
    }

    struct Restore: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "restore",
            abstract: "Restore a deleted tenant; its API keys and secrets work again.",
            discussion: "EXAMPLE\n  quell tenant restore acme"
        )
        @Argument(help: "Name of the deleted tenant.")
        var name: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done: Changed = try options.call { client throws(ClientError) in
                try client.restoreTenant(name)
            }
            TenantVerb.report(done, name, options)
        }
    }

    private static func report(_ done: Changed, _ name: String, _ options: RegisterOptions) {
        let restored: String = "restored with its records, links, API keys and secrets"
        options.say(done, "tenant \(name) is \(done.isRestored ? restored : Changed.ready)")
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List tenants."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.tenants() }
            options.list(rows, ["Tenant", "ID", "State"], empty: "No tenants.") { row, table in
                let erased: String = Terminal.words("erased", piped: "deleted\terased")
                let state: String = row.isErased ? erased : row.isDeleted ? "deleted" : "active"
                table.add(
                    [row.name, row.id, state],
                    piped: "\(row.name)\t\(row.id)" + (row.isDeleted ? "\t\(state)" : "")
                )
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Delete a tenant; its suppressions and links remain.",
            discussion: "EXAMPLE\n  quell tenant rm acme --dry-run"
        )
        @Argument(help: "Name of the tenant.")
        var name: String
        @Flag(
            name: .long,
            help: """
                Also erase its recipients' consent evidence, external IDs and history, and delete \
                its branding and functions. Works for a tenant that is already deleted. The tenant \
                can then never be restored.
                """
        )
        var erase: Bool = false
        @OptionGroup var options: RegisterOptions
        @OptionGroup var confirmation: Confirmation
        @OptionGroup var dryRun: DryRun

        func run() throws {
            let erasure: String =
                "This will permanently delete the tenant \(name), and erase its recipients' "
                + "consent evidence, external IDs and history. Its branding and functions are "
                + "deleted too."
            let effect: String =
                erase ? erasure : options.deletion(of: "the tenant \(name)", until: "restore it")
            if dryRun.isOn {
                let rows: [ResponseRow] = try options.rows("tenants", at: "/v1/tenants").rows
                guard rows.contains(where: { $0["name"] == name }) else {
                    throw Failure.unknown("tenant", named: name)
                }
                return DryRun.report(effect, isJSON: options.json)
            }
            try confirmation.require(effect, on: options.target, typing: name)
            let done = try options.call { client throws(ClientError) in
                try erase ? client.eraseTenant(name) : client.removeTenant(name)
            }
            let erasing: String =
                "tenant \(name) is deleted and the nodes are erasing its data; "
                + "`quell tenant list` shows `erased` when a node has finished"
            if let warning = done.warning { note("warning: \(Terminal.column(warning))") }
            if erase { return options.say(done, erasing) }
            options.say(done, "deleted the tenant \(name); its suppression records are kept")
        }
    }
}

struct StreamVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stream",
        abstract: "Add, list or delete streams (kinds of mail, such as marketing).",
        subcommands: [Add.self, List.self, SetStream.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a stream, or restore a deleted one.",
            discussion: """
                A new transactional stream needs --essential or --no-essential.

                EXAMPLE
                  quell stream add account --class transactional --essential
                """
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(
            name: .customLong("class"),
            help: ArgumentHelp(
                "Class of the stream: marketing or transactional. (default: marketing)",
                valueName: "class"
            )
        )
        var givenClass: String?
        @Flag(inversion: .prefixedNo, help: SetStream.essentialHelp)
        var essential: Bool?
        @OptionGroup var options: TenantOptions

        func validate() throws {
            guard essential == true, givenClass != "transactional" else { return }
            throw ValidationError("--essential needs --class transactional.")
        }

        func run() throws {
            let tenant = try options.name()
            let streamClass: String = givenClass ?? "marketing"
            let done: Changed = try options.register.call { client throws(ClientError) in
                try client.addStream(
                    tenant: tenant,
                    name: name,
                    streamClass: givenClass,
                    isEssential: essential
                )
            }
            guard done.warning == nil else {
                throw Failure(
                    .usage,
                    "stream \(name) exists and is essential; `quell stream set` can change that"
                )
            }
            let kind: String = essential == true ? "\(streamClass), essential" : streamClass
            let subject: String = "stream \(name) (\(kind)) of \(tenant)"
            options.register.say(done, "\(subject) is \(done.outcomeOfAdding)")
            if essential == true { options.warnOfTopics(ifEssential: name, of: tenant) }
            guard givenClass == nil, !done.isRestored else { return }
            note(
                "note: a stream's class cannot be changed; for mail such as password resets, add "
                    + "a stream with --class transactional --essential"
            )
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List streams."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.streams(tenant: tenant)
            }
            let headers: [String] = ["Stream", "Class", "ID", "State"]
            options.register.list(rows, headers, empty: "\(tenant) has no streams.") { row, table in
                table.add([row.name, row.streamClass, row.id], ended: "deleted", if: row.isDeleted)
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Delete a stream; its suppressions and links remain.",
            discussion: "EXAMPLE\n  quell stream rm surveys --dry-run"
        )
        @Argument(help: "Name of the stream.")
        var name: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation
        @OptionGroup var dryRun: DryRun

        func run() throws {
            let tenant = try options.name()
            let effect: String =
                options.register.deletion(of: "the stream \(tenant)/\(name)")
            if dryRun.isOn {
                try options.require(stream: name)
                return DryRun.report(effect, isJSON: options.register.json)
            }
            try confirmation.require(effect, on: options.register.target, typing: name)
            let done = try options.register.call { client throws(ClientError) in
                try client.removeStream(tenant: tenant, name: name)
            }
            options.register.say(
                done,
                "deleted the stream \(name); its suppression records are kept"
            )
        }
    }
}
