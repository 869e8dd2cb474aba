// `quell seal DIR`: holds the history of all nodes against a ledger, and seals what is new.

import ArgumentParser
import Client
import ClientProof
import CommandSupport
import Suppression
import Wire

struct SealVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "seal",
        abstract: "Check the history for tampering and add a ledger checkpoint.",
        discussion: """
            Compares the history on all nodes with a ledger that you keep outside the cluster, \
            then records new history in a checkpoint. Run it daily or hourly on a machine that is \
            not a node. It needs about 100 bytes in TMPDIR (default /var/tmp) for each record in \
            the ledger and on each node.

            Exit code 0: the history matches the ledger. 1: it does not, and no checkpoint was \
            added. 2: a node could not be read.

            With --json, the result has seal and head (the number and hash of the new checkpoint, \
            or null), facts, new, erased, expired, accepted_before, unread, findings_count and at \
            most 100 findings, each with kind, node, person and id. The field ledger_mismatch is a \
            message if the nodes and the ledger disagree on the latest checkpoint; it counts as a \
            finding.

            EXAMPLE
              quell seal /var/lib/quell-ledger
              quell seal /var/lib/quell-ledger --check
            """
    )

    @Argument(help: "Directory of the ledger; created with the first checkpoint.")
    var directory: String
    @Flag(name: .long, help: "Compare only; do not add a checkpoint.")
    var check: Bool = false
    @Flag(
        name: .long,
        help: "Add a checkpoint despite findings; the ledger records them permanently."
    )
    var accept: Bool = false
    @OptionGroup var target: Target
    @Flag(name: .long, help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        guard !check || !accept else { throw ValidationError("Pass --check or --accept.") }
    }

    func run() throws {
        let doors = try target.adminDoors()
        let nodes = try EveryNode(doors)
        var firsts: [FactsPage] = []
        try nodes.each { client throws(ClientError) in firsts.append(try client.facts(after: "")) }
        let told: SealHead? = firsts.compactMap(\.head).max { $0.sealed < $1.sealed }
        let folder = LedgerFolder(path: directory)
        if let told { try folder.complete(told) }
        let expected: Set<String> = Set(firsts.flatMap(\.nodes))
        var round = try SealRound(folder, nodes, expected: expected, seals: !check)
        // An erasure during a round takes rows after their person's marks were read: the next
        // round sees its mark.
        if round.needsSecondRound {
            round = try SealRound(folder, nodes, expected: expected, seals: !check)
        }
        let heads: [String] = round.chain.heads.map { hexText($0) }
        let unread: [String] = round.unread

        let isTold = told.map { $0.number == heads.count && heads.has($0) } ?? heads.isEmpty
        var mismatch: String?
        if !isTold {
            let theirs = told.map { "seal \($0.number) with the head \($0.hash)" } ?? "no seal"
            let cause: String =
                heads.isEmpty
                ? "\(directory) has no seal: check the path"
                : told?.number == heads.count
                    ? "seal \(heads.count) of \(directory) was changed, or is of another ledger"
                    : "\(directory) ends at seal \(heads.count)"
            mismatch = "the nodes know \(theirs); \(cause)"
        }
        if !json {
            if let mismatch {
                if Terminal.isInteractive {
                    print("The ledger's last checkpoint (seal) differs from the cluster's:")
                }
                print(mismatch)
            }
            write(round, isTold: isTold)
        }
        if !unread.isEmpty {
            note("not read: \(unread.joined(separator: ", "))")
            note("each full node must be running, and its admin address must be among those given")
        }
        let isRefused = (!isTold || round.findingsCount > 0) && !accept
        var added: (number: Int, head: String)?
        if let entries = round.entries, !isRefused {
            let millis: UInt64 = firsts.map(\.millis).min() ?? 0
            let opening: [UInt8] = round.chain.opening(atMillis: millis, isWhole: unread.isEmpty)
            let number: Int = heads.count + 1
            let head: String = try folder.add(opening, entries, as: number) {
                head throws(Failure) in
                try doors.call { client throws(ClientError) in
                    try client.tellHead(number: number, head: head)
                }
            }
            added = (number, head)
            if !json {
                print(
                    "Added checkpoint \(number) to the ledger. Later runs report any entry "
                        + "up to here that was altered or deleted.\n"
                        + "The checkpoint's hash, which the nodes also store: \(head)"
                )
            }
        }
        if json {
            let members: [(String, JSONValue)] = [
                ("seal", .count(added.map { Int64($0.number) })), ("head", .maybe(added?.head)),
                ("facts", .count(round.factsCount)), ("new", .count(round.freshCount)),
                ("erased", .count(round.erasedCount)), ("expired", .count(round.expiredCount)),
                ("accepted_before", .count(round.chain.acceptedCount)),
                ("findings_count", .count(round.findingsCount + (isTold ? 0 : 1))),
                ("findings", .array(round.findings.map(\.json))),
                ("ledger_mismatch", .maybe(mismatch)), ("unread", .texts(unread)),
            ]
            print(JSONValue(members: members).text)
        }
        if isRefused { finish(.no) }
        if !unread.isEmpty { finish(.unknown) }
    }

    private func write(_ round: SealRound, isTold: Bool) {
        let acceptedCount: Int = round.chain.acceptedCount
        var table: Table = Table(["Finding", "Node", "Recipient hash", "Write ID"])
        for finding in round.findings {
            let whom = finding.person.map { "person \($0)" } ?? "an act of an admin"
            let node = finding.node ?? "every node"
            table.add(
                [finding.kind.rawValue, node, finding.person ?? "(admin action)", finding.id],
                piped: "\(finding.kind.rawValue)\ton \(node)\t\(whom)\twrite \(finding.id)"
            )
        }
        table.write()
        let entries: String = Terminal.count(round.factsCount, "entry", "entries")
        let mismatches: Int = round.findingsCount + (isTold ? 0 : 1)
        let verdict: String =
            if mismatches > 0 {
                "Found \(Terminal.count(mismatches, "mismatch", "mismatches")) with the ledger."
            } else if !round.unread.isEmpty {
                "The check is incomplete. The following covers only the nodes that were read."
            } else if round.chain.heads.isEmpty {
                "The ledger `\(directory)` is new, so there is nothing to compare yet."
            } else if acceptedCount > 0 {
                "Found no new mismatch with the ledger `\(directory)`."
            } else {
                "No tampering found: the history matches the ledger `\(directory)`."
            }
        print(
            "\(verdict)\nThe history of suppressions, consents and admin actions has \(entries); "
                + "one change can have several.\nNot yet in the ledger: \(round.freshCount). "
                + "Deleted by GDPR erasures since the last checkpoint: \(round.erasedCount)."
        )
        if round.expiredCount > 0 {
            print("entries deleted by a retention rule: \(round.expiredCount)")
        }
        if acceptedCount > 0 { print("findings that were accepted before: \(acceptedCount)") }
    }
}

extension LedgerFinding {
    fileprivate var json: JSONValue {
        JSONValue(members: [
            ("kind", .string(kind.rawValue)), ("node", .maybe(node)), ("person", .maybe(person)),
            ("id", .string(id)),
        ])
    }
}

extension [String] {
    /// Whether these heads, the first seal's first, have one that nodes have named.
    func has(_ head: SealHead) -> Bool {
        indices.contains(head.number - 1) && self[head.number - 1] == head.hash
    }
}
