// `quell voters list|replace|add|remove`: the fixed set whose disks count.

import ArgumentParser
import Client
import CommandSupport
import Foundation
import Wire

struct Voters: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "voters",
        abstract: "List or change the voters, whose disks make writes durable.",
        discussion: """
            Each voter occupies a named slot that is bound to one node ID. A node that loses its \
            disk restarts with a new ID and does not vote until `replace` binds it to a slot. It \
            then catches up from the other voters before it votes.

            EXAMPLE
              quell voters list
              quell voters replace n2
            """,
        subcommands: [List.self, Replace.self, Add.self, Remove.self]
    )

    /// A node that was just started meets its peers within this time.
    private static let connectionWait: Duration = .seconds(30)

    /// A change of voters usually takes about a second.
    private static let completionWait: Duration = .seconds(5)

    /// Waits until the change is complete and the queried node has a lease again.
    ///
    /// The change is already durable, so neither an error nor the time limit fails the command.
    /// Returns whether the change is complete.
    @discardableResult
    private static func awaitCompletion(of change: Changed, _ client: QuellClient) -> Bool {
        for _ in Polling(for: completionWait, every: .milliseconds(50)) {
            guard let voters = try? client.voters(), let node: NodeStatus = try? client.status()
            else { break }
            let isComplete: Bool = voters.generation >= change.generation ?? 0 && !voters.isJoint
            // The lease of the previous voters serves only reads.
            let hasLease: Bool = node.isLeaseValid && voters.isConfirmed
            // A node that waits for an operator, as after a restore, gets no lease by waiting.
            if node.needsRecovery || (isComplete && hasLease) { return isComplete }
        }
        note("the change is stored, but not all nodes are ready yet; see `quell status`")
        return false
    }

    /// Repeats a change while the named node, or the queried one, has yet to meet the cluster.
    private static func whenConnected(
        _ client: QuellClient,
        _ change: () throws(ClientError) -> Changed
    ) throws(ClientError) -> Changed {
        for round in Polling(pausingFor: connectionWait, every: .milliseconds(250)) {
            if round.isLate { break }
            let isReady: Bool = try client.complaint("/readyz") == nil
            do throws(ClientError) { return try change() } catch {
                switch (error, client.code(of: error)) {
                case (_, .nodeNotConnected?), (_, .notJoined?): break
                case (_, .unknownVoter?) where !isReady, (.notPermitted, _) where !isReady: break
                default: throw error
                }
            }
            if Terminal.isInteractive { Terminal.noteOnce("waiting for the nodes to connect") }
        }
        return try change()
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the voters and whether each has caught up."
        )
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let voters = try options.call { client throws(ClientError) in try client.voters() }
            if options.json { return print(voters.json) }
            var table: Table = Table(["Voter", "Zone", "State", "Change", "Node ID"])
            let head: String = "generation \(voters.generation)" + (voters.isJoint ? ", joint" : "")
            table.add(remark: nil, piped: head)
            for row in voters.rows {
                // A new voter cannot stand in for an old one until the change is complete.
                let votes: Bool = row.isSeated && row.isLinked && row.side != "joining"
                let word: String = votes ? "seated" : row.isLinked ? "learner" : "not reached"
                let state: String = votes ? "voting" : row.isLinked ? "catching up" : word
                let change: String = row.side == "staying" ? "" : row.side
                let side: String = change.isEmpty ? "" : "\t" + change
                table.add(
                    [row.name, row.zone, state, change, row.nodeID],
                    piped: "\(row.name)\t\(row.zone)\t\(word)\tid \(row.nodeID)\(side)"
                )
            }
            table.write()
            if voters.isJoint {
                note("The change is not complete. Keep all old and new voters running.")
            }
        }
    }

    struct Replace: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "replace",
            abstract: "Bind a voter slot to a replacement node.",
            discussion: """
                The new node catches up from the other voters, so enough of them must be \
                reachable: two in a cluster of three voters, or three in a cluster of five. \
                Checks can return `unknown`, usually for less than a second.

                EXAMPLE
                  quell voters replace n2
                  quell voters replace n2 --by n4
                """
        )
        @Argument(help: "Name of the voter slot.")
        var name: String
        @Option(
            name: .long,
            help: "Name of the replacement node. (default: the node with the slot's name)"
        )
        var by: String?
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let node = by ?? name
            let done = try options.call { client throws(ClientError) in
                let done = try Voters.whenConnected(client) { () throws(ClientError) in
                    try client.replaceVoter(name, by: node)
                }
                Voters.awaitCompletion(of: done, client)
                return done
            }
            let new: String = node == name ? "the new \(name)" : node
            let words: String = "\(new) replaces the voter \(name), and votes once it has caught up"
            options.say(done, words)
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Promote members to voters, for a total of 3 or 5.",
            discussion: "EXAMPLE\n  quell voters add n4 n5"
        )
        @Argument(help: "Names of nodes that have joined the cluster.")
        var names: [String]
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let (done, isComplete) = try options.call { client throws(ClientError) in
                let done = try Voters.whenConnected(client) { () throws(ClientError) in
                    try client.changeVoters("add", names)
                }
                return (done, Voters.awaitCompletion(of: done, client))
            }
            let result: String = isComplete ? "added to the voters" : "voters once they caught up"
            options.say(done, "\(names.joined(separator: ", ")): \(result)")
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Demote voters to non-voting replicas, leaving 3 or 1.",
            discussion: "EXAMPLE\n  quell voters remove n4 n5"
        )
        @Argument(help: "Names of the voter slots.")
        var names: [String]
        @OptionGroup var options: RegisterOptions

        func run() throws {
            let (done, isComplete) = try options.call { client throws(ClientError) in
                let done = try client.changeVoters("remove", names)
                return (done, Voters.awaitCompletion(of: done, client))
            }
            let result: String =
                isComplete ? "removed from the voters" : "no voters once the rest caught up"
            options.say(done, "\(names.joined(separator: ", ")): \(result)")
        }
    }
}
