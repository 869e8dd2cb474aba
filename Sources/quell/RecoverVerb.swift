// `quell recover`: what a restored cluster may lack, and the word that lets it go on.

import ArgumentParser
import Client
import Foundation
import Node
import Token

struct Recover: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show what a cluster may lack after the worst day, and let it go on.",
        discussion: """
            After `quell restore` everybody without a mark is unknown, and opt-outs are taken. \
            Before accepting, import what still knows more: lists of your mail provider, an export.
            With a majority of the voters gone for good, one that is left goes on without them.

            EXAMPLE
              quell recover
              quell recover --from n1
              quell recover accept
            """,
        subcommands: [Show.self, Accept.self, Hold.self, Lock.self],
        defaultSubcommand: Show.self
    )

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show from when on opt-outs may be missing, and which keys sleep.",
            discussion:
                "Exit code 0: nothing waits for you. 1: nobody is allowed before you accept."
        )
        @Option(name: .long, help: "Go on from this voter: a majority is gone for good.")
        var from: String?
        @Option(name: .long, help: "Who is gone, by commas, for scripts. (default: asks)")
        var lost: String?
        @OptionGroup var options: RegisterOptions

        func validate() throws {
            guard lost == nil || from != nil else { throw ValidationError("--lost needs --from.") }
        }

        func run() throws {
            if let from { return try GoingOn(name: from, lost: lost, options: options).run() }
            let state = try options.call { client throws(ClientError) in try client.recovery() }
            if options.json { print(state.json) } else { state.say() }
            if state.isClosed || state.isStuck || state.lost != nil { finish(.no) }
        }
    }

    struct Accept: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let nodes allow again, whatever the backup lacked.",
            discussion: """
                Whoever opted out after the backup, and is in no list that you have imported \
                since, gets mail again. API keys and admin keys of the backup count again: revoke \
                first what was revoked after it.

                EXAMPLE
                  quell recover accept
                """
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let state = try options.call { client throws(ClientError) in try client.recovery() }
            let done = try options.call { client throws(ClientError) in
                try client.acceptRestore()
            }
            if options.json { return print(done.json) }
            print("accepted: nodes allow again; opt-outs from \(state.moment) on may be missing")
            state.sayKeys(awake: true)
        }
    }

    struct Hold: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Allow nobody: the disks of all nodes were put back from snapshots.",
            discussion: """
                A snapshot does not know who opted out after it, and nothing tells it from a disk \
                that was off. As after a restore, everybody without a mark is unknown until you \
                accept what may be missing.

                EXAMPLE
                  quell recover hold
                """
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let done = try options.call { client throws(ClientError) in
                try client.holdAfterSnapshots()
            }
            let names = done.older.joined(separator: ", ")
            options.say(
                done.change,
                names.isEmpty
                    ? "held: nobody is allowed until `quell recover accept`"
                    : "stop these first: \(names); their older release knows of no hold and goes "
                        + "on to allow\nheld: the others allow nobody until `quell recover accept`"
            )
        }
    }

    struct Lock: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Name the recovery key of a cluster that has none.",
            discussion: """
                Clusters of earlier releases have none, and cannot be backed up without.

                EXAMPLE
                  quell init --recovery keys
                  quell recover lock keys/recovery.pub
                """
        )
        @Argument(help: "The file recovery.pub.") var file: String
        @OptionGroup var options: RegisterOptions

        func run() throws {
            guard let lock = RecoveryLock(hex: try Given.keyFile(file, in: "FILE")) else {
                throw Failure(.configuration, "FILE: no public recovery key; name recovery.pub")
            }
            let done = try options.call { client throws(ClientError) in
                try client.lockBackups(publicKey: lock.hex)
            }
            options.say(done, "backups are sealed for this key")
        }
    }
}

extension RecoveryState {
    /// For a sentence.
    fileprivate var moment: String { wholeUntil ?? "an unknown moment" }

    fileprivate func say() {
        if let lost {
            let names = lost.names.joined(separator: ", ")
            print("NO MAJORITY: \(names) missing; nobody is allowed")
            return print("start them again; if they are gone for good: quell recover --from NAME")
        }
        if isStuck, !isClosed {
            print(
                "STUCK: voters were off for long, put back from a copy, or lack writes that a "
                    + "witness knows of; nobody is allowed"
            )
            print("opt-outs from \(moment) on may be missing")
            print("start all voters; to import what still knows more, first: quell recover hold")
            return print("to go on with those that run, and without it: quell recover accept")
        }
        guard isClosed else { return print("nothing waits to be accepted") }
        print("CLOSED: opt-outs from \(moment) on may be missing; nobody is allowed")
        sayKeys(awake: false)
        print(
            "import what still knows more, revoke what was revoked since, then: "
                + "quell recover accept"
        )
    }

    /// Keys of the backup that could do more.
    fileprivate func sayKeys(awake: Bool) {
        let word = awake ? "may again" : "sleeps:"
        for key in keys {
            print("key \(key.name) of \(key.tenant)\t\(word) \(key.scopes.joined(separator: ","))")
        }
        for key in adminKeys {
            print("admin key \(key.id) \(key.name)\t" + (awake ? "counts again" : "sleeps"))
        }
    }
}
