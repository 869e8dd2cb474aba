// `quell link-secret`: what the keys of all tenants' links are derived from.

import ArgumentParser
import Client

struct LinkSecretVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link-secret",
        abstract: "Rotate the secret from which all link keys are derived.",
        discussion: """
            An attacker with the cluster key, or with a backup and its recovery key, can derive \
            all current and future link keys. Rotate the link secret after such a leak. Nodes \
            start to use a new secret only after a backup contains it, so that links still work \
            after a restore.

            EXAMPLE
              quell link-secret add
              quell backup --to /mnt/backups
              quell link-secret rm 0000000000000000
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create a link secret; it takes effect after the next `quell backup`."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in try client.addLinkSecret() }
            options.say(
                done,
                "created the link secret \(done.id); it takes effect after the next backup "
                    + "(`quell backup --to DIR`)"
            )
            options.noteUnreachedMembers(
                "Links with this secret get 503 there until it reconnects."
            )
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List link secrets, oldest first."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            options.list(states: try options.rows("link_secrets", at: "/v1/link-secrets"))
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Retire a link secret and its keys, and give every tenant a new key."
        )
        @Argument(help: "ID of the secret, from `quell link-secret list`.")
        var id: String
        @OptionGroup var options: RegisterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently retire the link secret \(id) for every tenant. Its links "
                    + "can then only unsubscribe.",
                on: options.target
            )
            let done = try options.call { client throws(ClientError) in
                try client.retireLinkSecret(id: id)
            }
            options.say(done, "retired the link secret \(id); its links can now only unsubscribe")
        }
    }
}
