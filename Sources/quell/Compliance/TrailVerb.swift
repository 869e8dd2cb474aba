// `quell trail`: what admins did, joined from every node that answers.

import ArgumentParser
import Client
import CommandSupport

struct TrailVerb: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trail",
        abstract: "Show the audit log of admin actions, resubscriptions and erasures.",
        discussion: "Exit code 2: a node was not reached, or is behind.\n\nEXAMPLE\n  quell trail"
    )

    @OptionGroup var options: RegisterOptions

    func run() throws {
        let nodes = try EveryNode(try options.target.adminDoors())
        var acts: [String: ActRow] = [:]
        var isComplete: Bool = true
        try nodes.each { client throws(ClientError) in
            let log: (rows: [ActRow], isComplete: Bool) = try client.auditLog()
            isComplete = isComplete && log.isComplete
            for act in log.rows where acts[act.id]?.at == nil { acts[act.id] = act }
        }
        // A restored or new node lacks the retired admins' settings, and cannot flag their repeats.
        var firstAuthors: [String: String] = [:]
        var table: Table = Table(
            ["Time", "By", "Action", "Subject", "Details"],
            empty: "The audit log is empty."
        )
        for var act in acts.values.sorted(by: { ($0.at ?? "", $0.id) < ($1.at ?? "", $1.id) }) {
            if act.at != nil, !act.isSignedAgain, let author = act.author {
                act.isSignedAgain = firstAuthors[act.content, default: author] != author
                if !act.isSignedAgain { firstAuthors[act.content] = author }
            }
            if options.json {
                print(act.json)
                continue
            }
            table.add(TrailVerb.cells(of: act), piped: act.line)
        }
        if !options.json { table.write() }
        guard nodes.unreached.isEmpty else {
            note("not reached: \(nodes.unreached.joined(separator: ", ")); try again later")
            finish(.unknown)
        }
        guard isComplete else {
            note("a node has not stored its newest entries yet; try again, or run `quell doctor`")
            finish(.unknown)
        }
    }

    /// An entry for a terminal, without the hashes that identify its setting in a pipe.
    private static func cells(of act: ActRow) -> [String] {
        // The line has escaped any tab within a column.
        var cells: [String] = act.line.split(separator: "\t", omittingEmptySubsequences: false)
            .map(String.init)
        cells[0] = Table.time(act.at ?? "unknown")
        if cells[1] == "-" { cells[1] = "the cluster" }
        if cells[1].hasPrefix("admin ") { cells[1] = "admin key `\(cells[1].dropFirst(6))`" }
        if cells[2] == "ended" { cells[2] = "removed" }
        // Where no details name the item, its ID is all that identifies it.
        let path: [Substring] = cells[3].split(separator: "/").filter {
            cells[4].isEmpty || $0.wholeMatch(of: #/[0-9a-f]{8,}/#) == nil
        }
        cells[3] = path.joined(separator: " ")
        cells[4] = cells[4].replacing(#/[0-9a-f]{64,}/#) { $0.0.prefix(12) }
        switch cells[3] {
        case "backup": cells[2] = "created"
        case "action": (cells[2], cells[3]) = ("ran", "command")
        case "erase", "resubscribe", "undo": (cells[2], cells[3]) = (cells[3], "recipients")
        case "admin", "deployer", "recovery": cells[3] += " key"
        case "token-key": cells[3] = "link key"
        default: break
        }
        return cells
    }
}
