// `quell link-key`: the keys that seal unsubscribe links.

import ArgumentParser
import Client
import CommandSupport

struct LinkKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link-key",
        abstract: "Rotate the keys that encrypt a tenant's unsubscribe links.",
        discussion: """
            Links in mail that you have already sent keep working after their key is retired. If a \
            key leaks, add a new one and retire the old one. A retired key can still be used to \
            unsubscribe, but not to resubscribe.

            EXAMPLE
              quell link-key add
              quell link-key list
              quell link-key rm 5d2f01c4
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create a link key and use it for all new links."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.addLinkKey(tenant: tenant)
            }
            options.register.say(
                done,
                "new unsubscribe links of \(tenant) use a new key; earlier links keep working"
            )
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List link keys; new links use the newest key that is not retired."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.rows("link_keys", at: "/v1/link-keys", tenant: tenant)
            let newest: String? = rows.rows.filter { !$0.flag("retired") }
                .map { $0.text("created") }.max()
            options.register.list(rows, ["ID", "Created", "State"], empty: "No link keys.") {
                row,
                table in
                table.add(
                    [row.text("id"), row.text("created")],
                    ended: "retired",
                    if: row.flag("retired"),
                    otherwise: row["created"] == newest
                        ? "used for new links" : "its earlier links still work"
                )
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Retire a link key permanently; its links can then only unsubscribe."
        )
        @Argument(help: "ID of the key, from `quell link-key list`.")
        var id: String
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            let tenant = try options.name()
            try confirmation.require(
                "This will permanently retire the link key \(id) of \(tenant). Its links can then "
                    + "only unsubscribe.",
                on: options.register.target
            )
            let done = try options.register.call { client throws(ClientError) in
                try client.retireLinkKey(tenant: tenant, id: id)
            }
            options.register.say(
                done,
                "retired the link key \(id); its links can now only unsubscribe"
            )
        }
    }
}
