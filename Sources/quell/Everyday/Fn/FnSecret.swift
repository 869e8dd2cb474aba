// `quell fn secret`: what functions may use and nobody reads. A value never stands on a command
// line, which the process list shows and the shell remembers, and no answer or error repeats it.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Glibc
import TextFiles

struct FnSecret: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret",
        abstract: "Set, list or delete the secrets that functions use.",
        subcommands: [Set.self, List.self, Remove.self]
    )

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set",
            abstract: "Create or replace a secret.",
            discussion: """
                The value is read from standard input, a file or an environment variable. Blank \
                space around it is removed; of a variable, only one trailing newline. No command \
                prints the value again.

                EXAMPLE
                  quell fn secret set MAILGUN_SIGNING_KEY
                  quell fn secret set SNS_CERTIFICATE @certificate.pem
                  quell fn secret set SHOP_KEY --env SHOP_KEY
                """
        )
        @Argument(
            help: "Name of the secret: 1 to 64 characters of A-Z 0-9 _, starting with a letter."
        )
        var name: String
        @Argument(help: "Where to read the value: @FILE, or - for standard input.")
        var source = "-"
        @Option(name: .long, help: "Read the value from this environment variable.")
        var env: String?
        @OptionGroup var options: TenantOptions

        func run() throws {
            let value = try value()
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.setSecret(tenant: tenant, name: name, value: value)
            }
            options.register.say(done, "\(name) is set")
            if let warning = done.warning { note("warning: \(warning)") }
            guard tenant != "*" else { return }
            note(
                "note: functions see this secret only in requests that are authenticated for "
                    + "the tenant \(tenant); for other requests, set it with --tenant '*'"
            )
        }

        private func value() throws(Failure) -> String {
            var value: String
            if let env {
                guard let text = ProcessInfo.processInfo.environment[env] else {
                    throw Failure(.usage, "\(env) is not set")
                }
                value = text
                if value.last?.isNewline == true { value.removeLast() }
            } else if source == "-", isatty(STDIN_FILENO) == 1 {
                value = Set.typed(name)
            } else if source == "-" || source.hasPrefix("@") {
                let path: String = String(source.trimmingPrefix("@"))
                do { value = try TextFile.secret(path, limitBytes: .max) } catch {
                    let place: String = path == "-" ? "standard input" : path
                    throw Failure(.configuration, "\(place): \(error)")
                }
            } else {
                throw Failure(
                    .usage,
                    "do not put a secret on the command line; pass @FILE, or pipe it in"
                )
            }
            guard !value.isEmpty else { throw Failure(.usage, "the value is empty") }
            return value
        }

        /// One line from the terminal, which is not shown.
        private static func typed(_ name: String) -> String {
            guard let line = unsafe getpass("\(name): ") else { return "" }
            return unsafe String(cString: line).trimmingCharacters(in: .whitespacesAndNewlines)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the names of secrets."
        )
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.rows("secrets", at: "/v1/secrets", tenant: tenant)
            options.register.list(rows, ["Secret"], empty: "\(tenant) has no secrets.") {
                row,
                table in
                table.add([row.text("name")])
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Delete a secret; its name can be used again.",
            discussion: """
                The command refuses while an active version uses the secret.

                EXAMPLE
                  quell fn secret rm SHOP_KEY
                """
        )
        @Argument(help: "Name of the secret.")
        var name: String
        @Flag(name: .long, help: "Delete a leaked secret although an active version uses it.")
        var force: Bool = false
        @OptionGroup var options: TenantOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            let tenant = try options.name()
            try confirmation.require(
                "This will delete the secret \(name) of \(tenant)."
                    + (force ? " Calls that need it will fail." : ""),
                on: options.register.target
            )
            let done = try options.register.call { client throws(ClientError) in
                try client.removeSecret(tenant: tenant, name: name, isForced: force)
            }
            options.register.say(done, "deleted the secret \(name)")
        }
    }
}
