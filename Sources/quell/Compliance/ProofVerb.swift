// `quell proof`: the public keys that verify statements, and the rotation of the signing key.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import Wire

struct ProofVerb: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "proof",
        abstract: "Print the public keys that verify signed statements, or rotate the signing key.",
        discussion: """
            EXAMPLE
              quell proof
              quell proof --head > head.txt
              quell proof rotate
              quell proof retire 5d2f01c4aa90be17
            """,
        subcommands: [Show.self, Rotate.self, Keys.self, Retire.self],
        defaultSubcommand: Show.self
    )

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "show",
            abstract: "Print the public key in use, then earlier ones, separated by commas.",
            discussion: """
                With --json, the result has key and statement.
                """
        )
        @Flag(
            name: .long,
            help: "Print a signed statement of the latest ledger checkpoint instead."
        )
        var head: Bool = false
        @OptionGroup var target: Target
        @Flag(name: .long, help: "Print the result as JSON.")
        var json: Bool = false

        func run() throws {
            let (proof, keys) = try target.publicDoors().call { client throws(ClientError) in
                (try client.proof(), try client.proofKeys())
            }
            guard json else {
                print(head ? proof.statement : keys.joined(separator: ","))
                guard Terminal.isInteractive else { return }
                return note(
                    head
                        ? "This signed statement names the newest ledger checkpoint; check it "
                            + "with `quell verify`."
                        : "This is the cluster's public key. Pass it to `quell verify FILE --key` "
                            + "to verify signed receipts and reports."
                )
            }
            let members: [(String, JSONValue)] = [
                ("key", .string(proof.key)), ("keys", .texts(keys)),
                ("statement", .string(proof.statement)),
            ]
            print(JSONValue(members: members).text)
        }
    }

    struct Rotate: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "rotate",
            abstract: "Create a key that signs all new statements; earlier ones still verify."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done: KeyChange = try options.call { client throws(ClientError) in
                try client.addReceiptKey()
            }
            options.say(
                done,
                "key \(done.id) now signs receipts and statements; give your auditors the "
                    + "output of `quell proof`"
            )
        }
    }

    struct Keys: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "keys",
            abstract: "List all signing keys, oldest first."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.rows("receipt_keys", at: "/v1/receipt-keys")
            let headers: [String] = ["ID", "State", "Public key", "Created"]
            options.list(rows, headers, empty: "No signing keys.") { row, table in
                let created: String = Terminal.words(
                    Table.time(row["created"] ?? "with the cluster"),
                    piped: row["created"] ?? "first"
                )
                let state: String =
                    row["state"] == "verifying"
                    ? Terminal.words("verifies earlier statements", piped: "verifying")
                    : row.text("state")
                table.add([row.text("id"), state, row.text("public_key"), created])
            }
        }
    }

    struct Retire: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "retire",
            abstract: "Permanently remove a leaked key from the output of `quell proof`."
        )
        @Argument(help: "ID of the key, from `quell proof keys`.")
        var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done: KeyChange = try options.call { client throws(ClientError) in
                try client.retireReceiptKey(id: id)
            }
            options.say(done, "key \(id) is retired; `quell proof` no longer prints it")
        }
    }
}
