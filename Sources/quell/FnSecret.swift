// `quell fn secret`: what functions may use and nobody reads. A value never stands on a command
// line, which the process list shows and the shell remembers, and no answer or error repeats it.

import ArgumentParser
import Client
import Foundation
import Glibc

struct FnSecret: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret",
        abstract: "Set, list or delete what functions may use and nobody reads.",
        subcommands: [Set.self, List.self, Remove.self]
    )

    struct Set: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Set a secret, or replace it.",
            discussion: """
                The value comes from standard input, from a file or from a variable. A last line \
                end does not count.

                EXAMPLE
                  quell fn secret set MAILGUN_SIGNING_KEY
                  quell fn secret set SNS_CERTIFICATE @certificate.pem
                  quell fn secret set SHOP_KEY --env SHOP_KEY
                """
        )
        @Argument(help: "1 to 64 of A-Z 0-9 _, a letter first.") var name: String
        @Argument(help: "@FILE; - for standard input.") var source = "-"
        @Option(name: .long, help: "The variable that holds the value.") var env: String?
        @OptionGroup var options: TenantOptions

        func run() throws {
            let value = try value()
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.setSecret(tenant: tenant, name: name, value: value)
            }
            options.register.say(done, "\(name) is set")
            guard tenant != "*" else { return }
            note("note: for callers of \(tenant); pages without a key see those of --tenant '*'")
        }

        private func value() throws(Failure) -> String {
            let text: String?
            if let env {
                text = ProcessInfo.processInfo.environment[env]
                guard text != nil else { throw Failure(.usage, "\(env) is not set") }
            } else if source == "-" {
                text = Set.typed(name)
            } else if source.hasPrefix("@") {
                let path = String(source.dropFirst())
                guard let bytes = FileManager.default.contents(atPath: path) else {
                    throw Failure(.configuration, "\(path): cannot be read")
                }
                text = String(data: bytes, encoding: .utf8)
            } else {
                throw Failure(
                    .usage,
                    "a value has no place on the command line; write @FILE, or pipe it in"
                )
            }
            guard var value = text, !value.isEmpty else {
                throw Failure(.usage, "the value is empty, or no text")
            }
            if value.last?.isNewline == true { value.removeLast() }
            return value
        }

        /// Standard input; from a terminal one line, which is not shown.
        private static func typed(_ name: String) -> String? {
            guard isatty(STDIN_FILENO) == 1 else {
                return String(
                    data: FileHandle.standardInput.readDataToEndOfFile(),
                    encoding: .utf8
                )
            }
            guard let line = unsafe getpass("\(name): ") else { return nil }
            return unsafe String(cString: line)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List secrets, not their values.")
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let rows = try options.register.call { client throws(ClientError) in
                try client.secrets(tenant: tenant)
            }
            options.register.list(rows) { $0.name }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Forget a secret; its name may be set again."
        )
        @Argument(help: "The secret.") var name: String
        @OptionGroup var options: TenantOptions

        func run() throws {
            let tenant = try options.name()
            let done = try options.register.call { client throws(ClientError) in
                try client.removeSecret(tenant: tenant, name: name)
            }
            options.register.say(done, "\(name) is forgotten")
        }
    }
}
