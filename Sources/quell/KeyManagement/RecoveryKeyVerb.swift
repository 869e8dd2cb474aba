// `quell recovery-key`: the key that opens backups and says which admin keys sign.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Node
import NodeCatalog
import Token

struct RecoveryKeyVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recovery-key",
        abstract: "Rotate the recovery key, which decrypts backups.",
        discussion: """
            The current recovery key must sign its successor, so an admin key alone cannot change \
            who can read backups. Each backup can be decrypted only with the key that was current \
            when it was made; keep old keys as long as their backups. If several keys are added at \
            the same time, only one command succeeds.

            EXAMPLE
              quell recovery-key add next --recovery-key recovery.key
              quell recovery-key list
              quell recovery-key rm 5d2f01c4aa90be17 --recovery-key next/recovery.key
            """,
        subcommands: [Add.self, List.self, Remove.self]
    )

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Create a recovery key and encrypt all new backups for it."
        )
        @Argument(
            help: """
                Directory for the new key. If it already contains a recovery.key, that key is \
                used.
                """
        )
        var directory: String
        @Option(name: .long, help: "File with the current recovery key, if the cluster has one.")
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
                throw Failure(
                    .usage,
                    "\(directory): contains the old key; choose an empty directory"
                )
            }
            let signature = old.map { RecoveryWord.signature(naming: next, by: $0) }
            let done = try options.call { client throws(ClientError) in
                try client.addRecoveryKey(publicKey: next.hex, signature: signature)
            }
            options.say(
                done,
                "new backups are encrypted for the key \(next.id); keep \(path) off the nodes"
            )
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List recovery keys, oldest first.",
            discussion: """
                Exit code 1: the nodes disagree about the recovery key.
                """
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
                    chains.append((address, try client.recoveryKeys().rows.map { $0.text("id") }))
                } catch { note("quell: not compared: \(Failure(error))") }
            }
            let longest = chains.map(\.ids).max { $0.count < $1.count } ?? []
            guard chains.contains(where: { !longest.starts(with: $0.ids) }) else { return }
            for (node, ids) in chains {
                note("quell: \(node) encrypts backups for \(ids.last ?? "none")")
            }
            throw Failure(
                .no,
                "nodes use different recovery keys; keep them all, and see key-rotation.md"
            )
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Revoke the signing rights of a replaced key and of all older keys."
        )
        @Argument(help: "ID of the key, from `quell recovery-key list`.")
        var id: String
        @OptionGroup var options: RosterOptions
        @OptionGroup var confirmation: Confirmation

        func run() throws {
            try confirmation.require(
                "This will permanently stop the recovery key \(id) and older ones from signing.",
                on: options.register.target
            )
            let signed = try options.sign { _ in }
            let done = try options.register.call { client throws(ClientError) in
                try client.retireRecoveryKey(
                    id: id,
                    generation: signed.generation,
                    signature: signed.signature
                )
            }
            options.register.say(
                done,
                "the recovery key \(id) can no longer sign; it still decrypts its own backups"
            )
            note(signed.words)
        }
    }
}

extension RecoveryKey {
    /// Reads recovery.key; `place` is where the command line names it.
    init(file: String, in place: String) throws(Failure) {
        guard let key = RecoveryKey(text: try Given.keyFile(file, in: place)) else {
            throw Failure(
                .configuration,
                "\(place): not a recovery key; a recovery key begins with qr_"
            )
        }
        self = key
    }
}
