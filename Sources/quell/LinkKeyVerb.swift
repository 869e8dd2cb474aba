// `quell link-key`: the keys that seal unsubscribe links.

import ArgumentParser
import Client

struct LinkKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link-key",
        abstract: "Change the keys that seal unsubscribe links.",
        discussion: """
            Links that were sent go on working, whatever happens to their key. When one has \
            leaked, add another and retire it: its thief can stop mail, and lift nothing.

            EXAMPLE
              quell link-key add
              quell link-key list
              quell link-key rm 5d2f01c4
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Seal new links with a new key."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.addLinkKey(tenant: tenant)
            }
            options.register.say(done, "new links of \(tenant) have a new key")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the keys; the newest that is not retired seals."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.linkKeys(tenant: tenant)
            }
            options.register.list(rows) {
                "\($0.id)\t\($0.created)\($0.isRetired ? "\tretired" : "")"
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Retire a key: it opens links, and nothing else, for ever."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.retireLinkKey(tenant: tenant, id: id)
            }
            options.register.say(done, "key \(id) opens links, and nothing else")
        }
    }
}
