// `quell topic` and `quell key`: the registers inside a tenant that change most.

import ArgumentParser
import Client
import CommandSupport
import Foundation

struct TopicVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "topic",
        abstract: "Add, list or delete the topics of a stream.",
        subcommands: [Add.self, List.self, SetTopic.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a topic, or restore a deleted one.",
            discussion: "EXAMPLE\n  quell topic add events --stream marketing"
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(name: .long, help: "Stream that the topic belongs to.")
        var stream: String
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.addTopic(tenant: tenant, stream: stream, name: name)
            }
            options.register.say(done, "topic \(name) of \(stream) is \(done.outcomeOfAdding)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List topics."
        )
        @Option(name: .long, help: "List only the topics of this stream.")
        var stream: String?
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.topics(tenant: tenant)
            }
            if let stream { try options.require(stream: stream) }
            let headers: [String] = ["Stream", "Topic", "ID", "State"]
            let empty: String = "\(stream ?? tenant) has no topics."
            options.register.list(rows, headers, empty: empty) { row, table in
                guard stream == nil || row.stream == stream else { return }
                table.add([row.stream, row.name, row.id], ended: "deleted", if: row.isDeleted)
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Delete a topic; its suppressions and links remain.",
            discussion: "EXAMPLE\n  quell topic rm events --stream marketing"
        )
        @Argument(help: "Name of the topic.")
        var name: String
        @Option(name: .long, help: "Stream that the topic belongs to.")
        var stream: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation
        @OptionGroup var dryRun: DryRun

        func run() throws {
            let tenant = try options.name()
            let effect: String =
                options.register.deletion(of: "the topic \(tenant)/\(stream)/\(name)")
            if dryRun.isOn {
                try options.require(stream: stream, orDeleted: false)
                let rows = try options.register.rows("topics", at: "/v1/topics", tenant: tenant)
                    .rows
                guard rows.contains(where: { $0["name"] == name && $0["stream"] == stream }) else {
                    throw Failure.unknown("topic", named: name)
                }
                return DryRun.report(effect, isJSON: options.register.json)
            }
            try confirmation.require(effect, on: options.register.target, typing: name)
            let done = try options.register.call { client throws(ClientError) in
                try client.removeTopic(tenant: tenant, stream: stream, name: name)
            }
            options.register.say(
                done,
                "deleted the topic \(name); its suppression records are kept"
            )
        }
    }
}

struct KeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "Add, list, limit or revoke API keys.",
        subcommands: [Add.self, List.self, SetLimits.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create an API key and print it once.",
            discussion: """
                EXAMPLE
                  quell key add worker --scopes check,link
                  quell key add partner --scopes check --expires 90d --rate-limit 100/s
                  quell key add ci --scopes deploy --functions greet
                  quell key add grace --scopes support
                  quell key add onboarding --scopes signup
                """
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(
            name: .long,
            help: """
                What the key may do, separated by commas: check, suppress, webhook, consent, \
                resubscribe, import, export, link, changes, view, support, addresses, history. \
                For a key that deploys functions: deploy. For a key that belongs to no tenant: \
                signup or feed; `--tenant '*'` then lists, limits and revokes it.
                """
        )
        var scopes: String
        @Option(
            name: .long,
            help: """
                With the scope deploy: the functions that the key may deploy, separated by commas.
                """
        )
        var functions: String?
        @Flag(
            name: .long,
            help: "With the scope deploy: allow changing functions that serve all tenants."
        )
        var allTenants: Bool = false
        @Option(
            name: .long,
            help: "With the scope signup: an earlier key, whose tenants this key may brand too."
        )
        var replaces: String?
        @Flag(
            name: .long,
            inversion: .prefixedNo,
            help: """
                With the scope view or support: hide the cluster's nodes, health and backups. \
                (default: --tenant-only)
                """
        )
        var tenantOnly: Bool?
        @OptionGroup var limits: KeyLimitOptions
        @OptionGroup var options: TenantOptions

        func run() throws {
            let words = scopes.split(separator: ",").map(String.init)
            let isPlatformKey: Bool = words.contains("signup") || words.contains("feed")
            let tenant: String = try isPlatformKey ? options.tenant ?? "*" : options.name()
            guard replaces == nil || words == ["signup"] else {
                throw Failure(.usage, "--replaces needs --scopes signup")
            }
            if words == ["deploy"], functions == nil, !allTenants {
                throw Failure(
                    .usage,
                    "the scope deploy needs --functions, such as --functions greet"
                )
            }
            let made = try options.register.call { client throws(ClientError) in
                try client.addKey(
                    tenant: tenant,
                    name: name,
                    scopes: words,
                    functions: functions?.split(separator: ",").map(String.init) ?? [],
                    allTenants: allTenants,
                    expires: limits.time,
                    rateLimit: limits.rate,
                    replaces: replaces,
                    tenantOnly: tenantOnly
                )
            }
            print(options.register.json ? made.json : made.key)
            if Terminal.isInteractive {
                note("Store this API key now; Quell cannot show it again.")
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List API keys with their scopes, last use and limits."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.rows("keys", at: "/v1/keys", tenant: tenant)
            let headers: [String] = [
                "Key", "Scopes", "State", "Last used", "Expires", "Rate limit",
            ]
            options.register.list(rows, headers, empty: "\(tenant) has no API keys.") {
                row,
                table in
                table.add(apiKey: row)
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke an API key permanently.",
            discussion: "EXAMPLE\n  quell key rm worker"
        )
        @Argument(help: "Name of the key.")
        var name: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation
        @OptionGroup var dryRun: DryRun

        func run() throws {
            let tenant = try options.name()
            let effect: String = "This will permanently revoke the key \(name) of \(tenant)."
            if dryRun.isOn {
                let rows = try options.register.rows("keys", at: "/v1/keys", tenant: tenant).rows
                guard rows.contains(where: { $0["name"] == name }) else {
                    throw Failure.unknown("key", named: name)
                }
                return DryRun.report(effect, isJSON: options.register.json)
            }
            try confirmation.require(effect, on: options.register.target)
            let done = try options.register.call { client throws(ClientError) in
                try client.removeKey(tenant: tenant, name: name)
            }
            options.register.say(done, "key \(name) is revoked")
            options.register.noteUnreachedMembers(
                "Until it reconnects, the key can still read and add suppressions there.",
                warnsIfUnknown: true
            )
        }
    }
}
