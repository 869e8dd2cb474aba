// `quell topic` and `quell key`: the registers inside a tenant that change most.

import ArgumentParser
import Client
import Foundation

struct TopicVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "topic",
        abstract: "Add, list or delete the topics of a stream.",
        subcommands: [Add.self, List.self, SetTopic.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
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
        static let configuration = CommandConfiguration(abstract: "List topics.")
        @Option(name: .long, help: "List only the topics of this stream.")
        var stream: String?
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.topics(tenant: tenant)
            }
            if options.register.json { return print(rows.json) }
            for row in rows.rows where stream == nil || row.stream == stream {
                print("\(row.stream)\t\(row.name)\t\(row.id)\(row.isDeleted ? "\tdeleted" : "")")
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Delete a topic; its suppressions and links remain."
        )
        @Argument(help: "Name of the topic.")
        var name: String
        @Option(name: .long, help: "Stream that the topic belongs to.")
        var stream: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            let tenant = try options.name()
            try confirmation.require(
                try options.register.deletion(of: "the topic \(tenant)/\(stream)/\(name)"),
                on: options.register.target,
                typing: name
            )
            let done = try options.register.call { client throws(ClientError) in
                try client.removeTopic(tenant: tenant, stream: stream, name: name)
            }
            options.register.say(done, "topic \(name) is ended; nothing was lifted")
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
            abstract: "Create an API key and print it once.",
            discussion: """
                EXAMPLE
                  quell key add worker --scopes check,link
                  quell key add partner --scopes check --expires 90d --rate-limit 100/s
                  quell key add ci --scopes deploy --functions greet
                """
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(
            name: .long,
            help: """
                What the key may do, separated by commas: check, suppress, webhook, consent, \
                resubscribe, import, export, link, changes, view, support, addresses, history. \
                For a key that deploys functions: deploy.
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
            help: "With the scope deploy: allow changing rules and pages that serve all tenants."
        )
        var allTenants: Bool = false
        @OptionGroup var limits: KeyLimitOptions
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let words = scopes.split(separator: ",").map(String.init)
            let made = try options.register.call { client throws(ClientError) in
                try client.addKey(
                    tenant: tenant,
                    name: name,
                    scopes: words,
                    functions: functions?.split(separator: ",").map(String.init) ?? [],
                    allTenants: allTenants,
                    expires: limits.time,
                    rateLimit: limits.rate
                )
            }
            print(options.register.json ? made.json : made.key)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List API keys with their scopes, last use and limits."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.keys(tenant: tenant)
            }
            options.register.list(rows, \.line)
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke an API key permanently."
        )
        @Argument(help: "Name of the key.")
        var name: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            let tenant = try options.name()
            try confirmation.require(
                "This will permanently revoke the key \(name) of \(tenant).",
                on: options.register.target
            )
            let done = try options.register.call { client throws(ClientError) in
                try client.removeKey(tenant: tenant, name: name)
            }
            options.register.say(done, "key \(name) is revoked")
        }
    }
}
