// `quell recover`: what a restored cluster may lack, and the word that lets it go on.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Node
import NodeCatalog
import Token
import Wire

struct Recover: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Resume sending after a restore or the loss of a majority of voters.",
        discussion: """
            After `quell restore`, the cluster accepts opt-outs but fails closed: a check returns \
            `unknown` for every recipient who is not suppressed. Import newer opt-outs from other \
            sources, such as your email provider or an export, then run `quell recover accept`.

            If a majority of voters is permanently lost, use --from to continue with one surviving \
            voter.

            EXAMPLE
              quell recover
              quell recover --from n1
              quell recover accept
            """,
        subcommands: [Show.self, Accept.self, Hold.self, Lock.self, SetAside.self],
        defaultSubcommand: Show.self
    )

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show which opt-outs may be missing and which keys are suspended.",
            discussion: """
                Exit code 0: no action is needed. 1: the cluster fails closed until you act.
                """
        )
        @Option(
            name: .long,
            help: """
                Continue with only this voter, because a majority of voters is permanently lost.
                """
        )
        var from: String?
        @Option(
            name: .long,
            help: "With --from: names of the lost voters, separated by commas. (default: prompt)"
        )
        var lost: String?
        @OptionGroup var options: RegisterOptions

        func validate() throws {
            guard lost == nil || from != nil else { throw ValidationError("--lost needs --from.") }
        }

        func run() throws {
            if let from {
                return try ForcedRecovery(name: from, lost: lost, options: options).run()
            }
            let state = try options.call { client throws(ClientError) in try client.recovery() }
            if options.json { print(state.json) } else { state.say() }
            let needsAction = state.isClosed || state.isStuck || state.isDamaged
            if needsAction || state.lost != nil { finish(.no) }
        }
    }

    struct Accept: ParsableCommand {
        private static let catchUpWait: Duration = .seconds(30)
        private static let leaseWait: Duration = .seconds(5)

        static let configuration = CommandConfiguration(
            commandName: "accept",
            abstract: "Accept that opt-outs may be missing and allow sending again.",
            discussion: """
                Recipients who opted out after the backup will receive mail again unless you have \
                imported their opt-outs. The API keys and admin keys in the backup become valid \
                again, so first revoke any key that was revoked after the backup.

                If every node has damaged records, this command accepts that the corrupt records \
                are lost.

                The command waits for up to 30 seconds while a connected voter lacks writes that \
                the queried node has.

                EXAMPLE
                  quell recover accept
                """
        )
        @OptionGroup var options: RegisterOptions

        /// Repeats the request while another voter is behind, which is usual right after an import.
        private func acceptWhenCaughtUp(_ client: QuellClient) throws(ClientError) -> Changed {
            for round in Polling(for: Accept.catchUpWait, every: .milliseconds(100)) {
                if round.isLate { break }
                do throws(ClientError) { return try client.acceptRestore() } catch {
                    guard client.code(of: error) == .voterBehind else { throw error }
                }
                if Terminal.isInteractive { Terminal.noteOnce("waiting for a voter to catch up") }
            }
            return try client.acceptRestore()
        }

        func run() throws {
            let state = try options.call { client throws(ClientError) in try client.recovery() }
            let done = try options.call { client throws(ClientError) in
                let done = try acceptWhenCaughtUp(client)
                // Checks return `unknown` until the node has a lease, which takes a moment.
                for _ in Polling(for: Accept.leaseWait, every: .milliseconds(50)) {
                    guard (try? client.status())?.isLeaseValid == false else { break }
                }
                return done
            }
            if options.json { return print(done.json) }
            print("Sending is allowed again. Opt-outs since \(state.moment) may be missing.")
            state.sayKeys(awake: true)
        }
    }

    struct Hold: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "hold",
            abstract: "Make the cluster fail closed after restoring all disks from snapshots.",
            discussion: """
                A snapshot lacks later opt-outs, and a node cannot distinguish it from a disk that \
                was merely offline. After this command, a check returns `unknown` for every \
                recipient who is not suppressed, until you run `quell recover accept`.

                EXAMPLE
                  quell recover hold
                """
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.holdAfterSnapshots()
            }
            options.say(
                done,
                "Sending is paused: no check returns allow until `quell recover accept`."
            )
        }
    }

    struct Lock: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "lock",
            abstract: "Set the recovery key of a cluster that has none.",
            discussion: """
                A cluster needs a recovery key for backups.

                EXAMPLE
                  quell init --recovery keys
                  quell recover lock keys/recovery.pub
                """
        )
        @Argument(help: "Path of the public recovery key, recovery.pub.")
        var file: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            guard let lock = RecoveryLock(hex: try Given.keyFile(file, in: "FILE")) else {
                throw Failure(
                    .configuration,
                    "FILE: not a public recovery key; pass the path of recovery.pub"
                )
            }
            let done = try options.call { client throws(ClientError) in
                try client.lockBackups(publicKey: lock.hex)
            }
            options.say(done, "backups are now encrypted for this recovery key")
        }
    }
}

extension RecoveryState {
    /// For a sentence.
    fileprivate var moment: String { wholeUntil ?? "an unknown moment" }

    fileprivate func say() {
        if let lost {
            let names = lost.names.joined(separator: ", ")
            print("NO MAJORITY: these voters are missing, so no check returns allow: \(names)")
            // A voter with a new disk is missing, although its node is running.
            if let distrust, !lost.names.allSatisfy(distrust.absent.contains) {
                return print("Next: \(distrust.next).")
            }
            print(
                "Start them again. If they are permanently lost, run `quell recover --from "
                    + "NAME` with the name of a surviving voter."
            )
            guard let distrust, NodeTexts.suggestsRestore(distrust.next) else { return }
            return note("\(distrust.problem): \(distrust.next)")
        }
        if isDamaged {
            print("DAMAGED: corrupt records were deleted, and no healthy node has a copy")
            print(
                "to get them back from a backup: quell restore BACKUP DAMAGED_DIRECTORY --data "
                    + "NEW_DIRECTORY --keys NEW_KEYS --recovery-key FILE --old-cluster-key FILE"
            )
            return print("to go on without them: quell recover accept")
        }
        if isStuck, !isClosed {
            print(
                "STUCK: too few voters are trusted, because they were offline for a long "
                    + "time, were restored from disk copies, have lost writes, or cannot read "
                    + "their witness files. `quell doctor` names the cause."
            )
            print("opt-outs from \(moment) on may be missing")
            note(
                "If `quell doctor` reports a witness file that cannot be read, restore that file "
                    + "first; the cluster may then continue by itself."
            )
            let next: String = distrust?.next ?? "run `quell recover accept`"
            return print("Next: \(next).")
        }
        guard isClosed else {
            guard let distrust else { return print("The cluster needs no recovery.") }
            print("No recovery is waiting to be accepted.")
            return note("\(distrust.problem): \(distrust.next)")
        }
        print("PAUSED: no check returns allow, because opt-outs since \(moment) may be missing.")
        sayKeys(awake: false)
        if keys.contains(where: { $0.scopes.contains("import") }) {
            note(
                "To import now, create a key: `quell key add NAME --tenant TENANT --scopes import`."
            )
        }
        print(
            "Next: import the missing opt-outs from your email provider, revoke again "
                + "any key that was revoked since then, and run `quell recover accept`."
        )
    }

    /// Keys of the backup that could do more.
    fileprivate func sayKeys(awake: Bool) {
        let word = awake ? "may again" : "sleeps:"
        let state: String = awake ? "enabled again" : "suspended until you accept"
        for key in keys {
            let scopes: String = key.scopes.joined(separator: ", ")
            print(
                "API key `\(key.name)` of \(key.tenant): these scopes are \(state): \(scopes)",
                piped:
                    "key \(key.name) of \(key.tenant)\t\(word) \(key.scopes.joined(separator: ","))"
            )
        }
        for name in siteKeys {
            print(
                "Site key `\(name)` is valid. If you had revoked it, revoke it again.",
                piped: "site key \(name)\tvalid"
            )
        }
        for key in adminKeys {
            print(
                "Admin key `\(key.name)` (\(key.id)) is \(state).",
                piped: "admin key \(key.id) \(key.name)\t" + (awake ? "counts again" : "sleeps")
            )
        }
    }
}
