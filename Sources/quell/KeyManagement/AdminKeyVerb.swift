// `quell admin-key`: the keys of operators.

import ArgumentParser
import Client
import CommandSupport
import Node
import NodeCatalog
import Suppression
import Token

struct AdminKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "admin-key",
        abstract: "Add, list or revoke the admin keys of operators.",
        discussion: """
            An admin key authenticates an operator to the admin listener. Give each operator a \
            separate key. To replace a leaked key without downtime, add a new key, then use it to \
            revoke the old one.

            Adding or revoking a key also requires the recovery key, so a stolen admin key cannot \
            do either. The recovery key signs the change locally and is never sent to a node.

            EXAMPLE
              quell admin-key add grace --recovery-key recovery.key > grace.key
              quell admin-key list
              quell admin-key show 5d2f01c4aa90be17
              quell admin-key rm 5d2f01c4aa90be17 --recovery-key recovery.key
            """,
        subcommands: [Add.self, List.self, Show.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create an admin key and print it once.",
            discussion: """
                EXAMPLE
                  quell admin-key add grace --recovery-key recovery.key > grace.key
                  quell admin-key add web --role platform --scopes check,link \\
                    --recovery-key recovery.key > web.key
                """
        )
        @Argument(help: "Name: 1 to 64 characters of a-z 0-9 . _ -")
        var name: String
        @Option(
            name: .long,
            help: """
                Restrict the key permanently. The role `platform` can add tenants, streams and \
                topics, set branding, and manage tenants' API keys. (default: all rights)
                """
        )
        var role: String?
        @Option(
            name: .long,
            help: """
                With --role: the scopes of the API keys that it may issue, limit and revoke, \
                separated by commas.
                """
        )
        var scopes: String?
        @OptionGroup var options: RosterOptions

        func validate() throws {
            guard (role == nil) != (scopes == nil) else { return }
            throw ValidationError("Pass both options, as in --role platform --scopes check,link.")
        }

        func run() throws {
            let words: [String] = scopes?.split(separator: ",").map(String.init) ?? []
            let made = AdminKey.random()
            let signed = try options.sign { $0.add(made) }
            let done = try options.register.call { client throws(ClientError) in
                try client.addAdminKey(
                    name: name,
                    publicKey: hexText(made.publicKey),
                    hash: hexText(made.hash),
                    generation: signed.generation,
                    signature: signed.signature,
                    role: role.map { ($0, words) }
                )
            }
            let json = done.json.dropLast() + ",\"key\":\"\(made.text)\"}"
            print(options.register.json ? String(json) : made.text)
            if Terminal.showsNotes {
                note("Store the admin key `\(name)` now; Quell cannot show it again.")
            }
            note(signed.words)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the IDs and names of admin keys."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let keys = try options.call { client throws(ClientError) in try client.adminKeys() }
            options.list(keys.listing, ["ID", "Name", "State"], empty: "No admin keys.") {
                row,
                table in
                let word: String = Terminal.words("revoked", piped: "retired")
                let scopes: String = row.texts("scopes").joined(separator: ",")
                let state: String = row["role"].map { "active, role \($0): \(scopes)" } ?? "active"
                table.add(
                    [row.text("id"), row.text("name")],
                    ended: word,
                    if: row.flag("retired"),
                    otherwise: state
                )
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "List the current settings that an admin key has signed."
        )
        @Argument(help: "ID or name of the key, from `quell admin-key list`.")
        var id: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let id: String = try options.adminKeyID(id)
            let keys = try options.call { client throws(ClientError) in
                try client.adminKeys(id: id)
            }
            if options.json { return print(keys.listing.json) }
            guard Terminal.isInteractive else {
                for line in keys.signed { print(line) }
                return
            }
            print("This key has signed \(Terminal.count(keys.signed.count, "current setting")):")
            // Each is compiled once, for tens of thousands of lines.
            let ids: Regex<Substring> = #/\/[0-9a-f]{16,}/#
            let linkKey: Regex<Substring> = #/^token-key\//#
            let ended: Regex<Substring> = #/, ended$/#
            for line in keys.signed {
                let plain: String = line.replacing(ids, with: "")
                    .replacing(linkKey, with: "link key ").replacing(ended, with: " (removed)")
                print("  " + plain)
            }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke an admin key permanently; your key re-signs its settings."
        )
        @Argument(help: "ID or name of the key, from `quell admin-key list`.")
        var id: String
        @OptionGroup var options: RosterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently revoke the admin key \(id).",
                on: options.register.target
            )
            let id: String = try options.register.adminKeyID(id)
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
                "revoked the admin key \(id); your key signed its "
                    + Terminal.count(done.signedCount, "setting")
            )
            note(signed.words)
        }
    }
}

/// Options of verbs that change who signs.
struct RosterOptions: ParsableArguments {
    @Option(name: .long, help: "File with the current recovery key; - reads standard input.")
    var recoveryKey: String
    @OptionGroup var register: RegisterOptions

    /// Signs the cluster's roster after a change.
    func sign(
        _ change: (inout RecoveryWord) -> Void
    ) throws(Failure) -> (generation: UInt64, signature: String, words: String) {
        let key = try RecoveryKey(file: recoveryKey, in: "--recovery-key")
        let keys = try register.call { client throws(ClientError) in try client.adminKeys() }
        guard var word = RecoveryWord(roster: keys.roster, generation: keys.generation) else {
            throw Failure(
                .unreachable,
                "the node does not have the list of admin keys yet; try another node"
            )
        }
        change(&word)
        let words = "IDs of the valid admin keys: " + word.ids.joined(separator: " ")
        return (keys.generation, word.signature(by: key), words)
    }
}

extension RegisterOptions {
    /// The ID of the only valid admin key with this name; an ID or other text is returned as it is.
    fileprivate func adminKeyID(_ text: String) throws(Failure) -> String {
        let rows: [ResponseRow] = try call { client throws(ClientError) in try client.adminKeys() }
            .listing.rows
        let named: [ResponseRow] = rows.filter { $0["name"] == text && !$0.flag("retired") }
        guard !rows.contains(where: { $0["id"] == text }), let first = named.first else {
            return text
        }
        guard named.count == 1 else {
            throw Failure(.usage, "several admin keys are named `\(text)`; pass an ID")
        }
        return first.text("id")
    }

    /// Says what became of a key.
    func say(_ changed: KeyChange, _ line: String) {
        print(json ? changed.json : line)
    }

    /// Prints keys with their states, or the node's JSON.
    func list(states listing: Listing<ResponseRow>) {
        let words: [String: String] = [
            "used": "in use", "unaccepted": "not yet accepted", "waiting": "waiting for a backup",
        ]
        list(listing, ["ID", "State", "May be missing on"], empty: "No keys.") { row, table in
            let (id, state) = (row.text("id"), row.text("state"))
            let lacking: String = row.texts("lacking").joined(separator: ", ")
            table.add(
                [id, words[state] ?? state, lacking],
                piped: "\(id)\t\(state)" + (lacking.isEmpty ? "" : "\tlacking: \(lacking)")
            )
        }
    }
}
