// `quell admin-key`: the keys of operators.

import ArgumentParser
import Client
import Node
import Token

struct AdminKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "admin-key",
        abstract: "Add, list or retire keys of operators.",
        discussion: """
            Each operator has one, and a leaked one is replaced while the cluster serves: add \
            another, use it, and retire the old one with it. Both take the recovery key as well, \
            which signs here and goes to no node: so a thief adds and retires nobody.

            EXAMPLE
              quell admin-key add grace --recovery-key recovery.key > grace.key
              quell admin-key list
              quell admin-key rm 5d2f01c4aa90be17 --recovery-key recovery.key
            """,
        subcommands: [Add.self, List.self, Show.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a key; its text is shown once."
        )
        @Argument(help: "1 to 64 of a-z 0-9 . _ -") var name: String
        @OptionGroup var options: RosterOptions

        func run() throws {
            let made = AdminKey.random()
            let signed = try options.sign { $0.add(made) }
            let done = try options.register.call { client throws(ClientError) in
                try client.addAdminKey(
                    name: name,
                    publicKey: hexText(made.publicKey),
                    hash: hexText(made.hash),
                    generation: signed.generation,
                    signature: signed.signature
                )
            }
            let json = done.json.dropLast() + ",\"key\":\"\(made.text)\"}"
            print(options.register.json ? String(json) : made.text)
            note(signed.words)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List keys, not their texts.")
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let keys = try options.call { client throws(ClientError) in try client.adminKeys() }
            options.list(keys.listing) { "\($0.id)\t\($0.name)\($0.isRetired ? "\tretired" : "")" }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the settings that stand by one key's signature."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let keys = try options.call { client throws(ClientError) in
                try client.adminKeys(id: id)
            }
            for line in options.json ? [keys.listing.json] : keys.signed { print(line) }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Let a key count no more, for ever; the one that asks signs what stands."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @OptionGroup var options: RosterOptions

        func run() throws {
            let signed = try options.sign { $0.retire(id: id) }
            let done = try options.register.call { client throws(ClientError) in
                try client.retireAdminKey(
                    id: id,
                    generation: signed.generation,
                    signature: signed.signature
                )
            }
            options.register.say(
                done,
                "key \(id) counts no more; \(done.signedCount) settings were signed again"
            )
            note(signed.words)
        }
    }
}

/// Options of verbs that change who signs.
struct RosterOptions: ParsableArguments {
    @Option(name: .long, help: "File of the recovery key in use; - for standard input.")
    var recoveryKey: String
    @OptionGroup var register: RegisterOptions

    /// Signs the cluster's roster after a change.
    func sign(
        _ change: (inout RecoveryWord) -> Void
    ) throws(Failure) -> (generation: UInt64, signature: String, words: String) {
        let key = try RecoveryKey(file: recoveryKey, in: "--recovery-key")
        let keys = try register.call { client throws(ClientError) in try client.adminKeys() }
        guard var word = RecoveryWord(roster: keys.roster, generation: keys.generation) else {
            throw Failure(.unreachable, "the node does not know yet who signs; ask another one")
        }
        change(&word)
        let words = "admin keys that sign now: " + word.ids.joined(separator: " ")
        return (keys.generation, word.signature(by: key), words)
    }
}

extension RegisterOptions {
    /// Says what became of a key.
    func say(_ changed: KeyChange, _ line: String) { print(json ? changed.json : line) }

    /// Prints keys with their states, or the node's JSON.
    func list(states listing: Listing<KeyStateRow>) {
        list(listing) { row in
            let lacking = row.lacking.joined(separator: ", ")
            return "\(row.id)\t\(row.state)" + (lacking.isEmpty ? "" : "\tlacking: \(lacking)")
        }
    }
}
