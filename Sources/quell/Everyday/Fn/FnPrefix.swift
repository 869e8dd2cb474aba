// `quell fn prefix`: below which paths functions may have their own.

import ArgumentParser
import Client
import CommandSupport

struct FnPrefix: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prefix",
        abstract: "Manage the URL prefixes under which functions may define routes.",
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Allow functions to define routes under a URL prefix.",
            discussion: """
                A function declares its routes in function.yaml: `routes: [{path: /pages/*}]`.

                EXAMPLE
                  quell fn prefix add /pages
                """
        )
        @Argument(help: "URL prefix, such as /pages.")
        var prefix: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.addPrefix(prefix)
            }
            options.say(done, "functions can now serve routes below \(prefix)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the allowed URL prefixes."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.rows("prefixes", at: "/v1/functions/prefixes")
            options.list(rows, ["Prefix"], empty: "No URL prefixes.") { row, table in
                table.add([row.text("prefix")])
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Remove a URL prefix that no active version uses.",
            discussion: "EXAMPLE\n  quell fn prefix rm /pages"
        )
        @Argument(help: "URL prefix, such as /pages.")
        var prefix: String
        @Flag(name: .long, help: "Remove it although it is in use; routes under it return 404.")
        var force: Bool = false
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.removePrefix(prefix, isForced: force)
            }
            options.say(done, "functions no longer serve routes below \(prefix)")
        }
    }
}
