// `quell fn prefix`: below which paths functions may have their own.

import ArgumentParser
import Client

struct FnPrefix: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prefix",
        abstract: "Allow, list or end paths below which functions may have their own.",
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let functions have paths of their own below this one.",
            discussion: """
                A function's manifest names them: `routes: [{path: /pages/*}]`.

                EXAMPLE
                  quell fn prefix add /pages
                """
        )
        @Argument(help: "Such as /pages.") var prefix: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.addPrefix(prefix)
            }
            options.say(done, "functions may have paths below \(prefix)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List paths below which functions may have their own.",
            aliases: ["ls"]
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.prefixes() }
            options.list(rows) { $0.prefix }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "End all paths of functions below one: they answer 404 at once."
        )
        @Argument(help: "Such as /pages.") var prefix: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.removePrefix(prefix)
            }
            options.say(done, "functions have no paths below \(prefix) any more")
        }
    }
}
