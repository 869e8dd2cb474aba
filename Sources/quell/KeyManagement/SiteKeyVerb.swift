// `quell site-key`: the keys of cache nodes that must not have the cluster key.

import ArgumentParser
import Client
import CommandSupport

struct SiteKeyVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "site-key",
        abstract: "Add, list or revoke the keys of remote cache nodes.",
        discussion: """
            A cache node with a site key can check, make links, run functions and add \
            suppressions. It cannot list records, remove suppressions or change settings. Set \
            site_listen on the voters or replicas that it will connect to.

            EXAMPLE
              quell site-key add tokyo --tenant acme >tokyo.key
              quell site-key list
              quell site-key rm tokyo
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "add",
            abstract: "Create a site key and print it once.",
            discussion: """
                With --json, the result has name, key and tenants.
                """
        )
        @Argument(help: "Name of the site: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(
            name: .customLong("tenant"),
            help: "A tenant that the site serves; can be repeated. (default: all tenants)"
        )
        var tenants: [String] = []
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let made: (key: String, json: String) = try options.call { client throws(ClientError) in
                try client.addSiteKey(name, tenants: tenants)
            }
            print(options.json ? made.json : made.key)
            if Terminal.isInteractive {
                note("Store this site key in a file now; Quell cannot show it again.")
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "list",
            abstract: "List site keys with their tenants and connected nodes."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows: Listing<ResponseRow> = try options.rows("site_keys", at: "/v1/site-keys")
            let headers: [String] = ["Site", "State", "Tenants", "Connected nodes"]
            options.list(rows, headers, empty: "No site keys.") { row, table in
                let tenants: [String] = row["tenants"] == nil ? ["*"] : row.texts("tenants")
                table.add([
                    row.text("name"), row.flag("revoked") ? "revoked" : "active",
                    tenants.joined(separator: ","), row.texts("nodes").joined(separator: ","),
                ])
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke a site key permanently, and disconnect its nodes."
        )
        @Argument(help: "Name of the site.")
        var name: String
        @OptionGroup var options: RegisterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently revoke the site key \(name), and disconnect its nodes.",
                on: options.target
            )
            let done: Changed = try options.call { client throws(ClientError) in
                try client.removeSiteKey(name)
            }
            options.say(done, "site key \(name) is revoked")
            options.noteUnreachedMembers(
                "Until it reconnects, the site can still check and add suppressions there.",
                warnsIfUnknown: true
            )
        }
    }
}
