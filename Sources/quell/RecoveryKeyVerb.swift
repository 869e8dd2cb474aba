// `quell recovery-key`: the key that opens backups and says which admin keys sign.

import ArgumentParser
import Client
import Foundation
import Node
import Token

struct RecoveryKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recovery-key",
        abstract: "Change the key that opens backups.",
        discussion: """
            The key in use signs the next one, so an admin key alone redirects no backup. Each \
            backup opens with the key that was in use when it was made, for as long as it exists.

            EXAMPLE
              quell recovery-key add next --recovery-key recovery.key
              quell recovery-key list
              quell recovery-key rm 5d2f01c4aa90be17 --recovery-key next/recovery.key
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a key, and seal backups for it from now on."
        )
        @Argument(help: "Folder for the new key; one that is there already is taken.")
        var directory: String
        @Option(name: .long, help: "File of the key in use, if the cluster has one.")
        var recoveryKey: String?
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let old = try recoveryKey.map { try RecoveryKey(file: $0, in: "--recovery-key") }
            let path = directory + "/recovery.key"
            // Before any node hears of it; and after a failure the same one is named again.
            if !FileManager.default.fileExists(atPath: path) {
                try KeyFiles.create(KeyFiles.recovery(), in: directory)
            }
            let next = try RecoveryKey(file: path, in: "DIRECTORY").lock
            guard next != old?.lock else {
                throw Failure(.usage, "\(directory): has the old key; name an empty folder")
            }
            let signature = old.map { RecoveryWord.signature(naming: next, by: $0) }
            let done = try options.call { client throws(ClientError) in
                try client.addRecoveryKey(publicKey: next.hex, signature: signature)
            }
            options.say(done, "backups are sealed for \(next.id): keep \(path) away from all nodes")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List keys, the oldest first.",
            discussion: "Exit code 1: the nodes that are named go by different keys."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let rows = try options.call { client throws(ClientError) in try client.recoveryKeys() }
            options.list(states: rows)
            try compareNodes()
        }

        /// One that lags has fewer keys; two that were each given another differ for ever.
        private func compareNodes() throws {
            let doors = try options.target.adminDoors()
            guard doors.addresses.count > 1 else { return }
            var limits = ClientLimits()
            limits.answerMillis = 2_000  // one that stands still must not hold up the command
            var chains: [(node: String, ids: [String])] = []
            for address in doors.addresses {
                do throws(ClientError) {
                    let client = try QuellClient(address: address, key: doors.key, limits: limits)
                    chains.append((address, try client.recoveryKeys().rows.map(\.id)))
                } catch { note("quell: not compared: \(Failure(error))") }
            }
            let longest = chains.map(\.ids).max { $0.count < $1.count } ?? []
            guard chains.contains(where: { !longest.starts(with: $0.ids) }) else { return }
            for (node, ids) in chains { note("quell: \(node) seals for \(ids.last ?? "none")") }
            throw Failure(
                .no,
                "nodes go by different recovery keys; keep them all, and see the playbook keys.md"
            )
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Let a key that was replaced, and all before it, sign nothing any more."
        )
        @Argument(help: "The key, as `list` shows it.") var id: String
        @OptionGroup var options: RosterOptions

        func run() throws {
            let signed = try options.sign { _ in }
            let done = try options.register.call { client throws(ClientError) in
                try client.retireRecoveryKey(
                    id: id,
                    generation: signed.generation,
                    signature: signed.signature
                )
            }
            options.register.say(done, "key \(id) signs no more; it opens the backups of its time")
            note(signed.words)
        }
    }
}

extension RecoveryKey {
    /// Reads recovery.key; `place` is where the command line names it.
    init(file: String, in place: String) throws(Failure) {
        guard let key = RecoveryKey(text: try Given.keyFile(file, in: place)) else {
            throw Failure(.configuration, "\(place): no recovery key; it begins with qr_")
        }
        self = key
    }
}
