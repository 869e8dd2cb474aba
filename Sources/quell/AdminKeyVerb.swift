// `quell admin-key`: the keys of operators.

import ArgumentParser
import Client

struct AdminKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "admin-key",
        abstract: "Add, list or retire keys of operators.",
        discussion: """
            Each operator has one, and a leaked one is replaced while the cluster serves: add \
            another, use it, and retire the old one with it.

            EXAMPLE
              quell admin-key add grace > grace.key
              quell admin-key list
              quell admin-key rm 5d2f01c4aa90be17
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a key; its text is shown once."
        )
        @Argument(help: "1 to 64 of a-z 0-9 . _ -") var name: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let made = try options.call { client throws(ClientError) in
                try client.addAdminKey(name: name)
            }
            print(options.json ? made.json : made.key)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List keys, not their texts.")
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.adminKeys() }
            options.list(rows) { "\($0.id)\t\($0.name)\($0.isRetired ? "\tretired" : "")" }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Let a key count no more, for ever; ask with another one."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.retireAdminKey(id: id)
            }
            options.say(done, "key \(id) counts no more")
        }
    }
}
