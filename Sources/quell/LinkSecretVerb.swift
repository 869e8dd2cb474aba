// `quell link-secret`: what the keys of all tenants' links are derived from.

import ArgumentParser
import Client

struct LinkSecretVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "link-secret",
        abstract: "Change what the keys of links are derived from.",
        discussion: """
            Whoever had the cluster key, or a backup with its recovery key, can work out every \
            key of links, also those to come. A new secret ends that. It is used once `quell \
            backup` has it, so that no restore loses a link.

            EXAMPLE
              quell link-secret add
              quell backup --to /mnt/backups
              quell link-secret rm 0000000000000000
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a secret; it waits for `quell backup`."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in try client.addLinkSecret() }
            options.say(done, "secret \(done.id) is used once `quell backup` has it")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List secrets, the oldest first.")
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.linkSecrets() }
            options.list(states: rows)
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Give every tenant a new key; those of this secret only open links."
        )
        @Argument(help: "The secret, as `list` shows it.") var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.retireLinkSecret(id: id)
            }
            options.say(done, "keys of secret \(id) open links, and nothing else")
        }
    }
}
