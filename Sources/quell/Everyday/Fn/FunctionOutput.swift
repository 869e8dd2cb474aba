// What `quell fn dev` prints between saves: a function's log lines, exceptions and failed calls.

import Client
import CommandSupport

/// Follows the logs of one function on all nodes, from the moment of its creation.
struct FunctionOutput {
    let name: String
    private let nodes: Endpoints
    /// Each node's last response.
    private var seen: [String: FnLogs.Log] = [:]
    /// Each node's first response, whose failures happened before this command.
    private var initial: [String: FnLogs.Log] = [:]
    private var reverted: String?

    init(_ name: String, _ nodes: Endpoints) {
        self.name = name
        self.nodes = nodes
        // The next deploy reports a cluster that cannot be reached.
        guard let round = try? FnLogs.poll(name, nodes, debugs: true) else { return }
        (initial, seen, reverted) = (round.logs, round.logs, round.reverted)
    }

    /// Prints what the nodes have recorded since the last call, on standard error.
    mutating func printNews() {
        guard let round = try? FnLogs.poll(name, nodes, debugs: true), !round.logs.isEmpty else {
            return
        }
        for (key, log) in round.logs.sorted(by: { $0.key < $1.key }) {
            let before: FnLogs.Log? = seen.updateValue(log, forKey: key)
            FunctionOutput.printLines(of: log, since: before)
            FunctionOutput.printFailures(of: log, since: before, initial: initial[key])
        }
        if let digest = round.reverted, digest != reverted {
            note("version \(digest.prefix(12)) was rolled back; an earlier save serves")
        }
        reverted = round.reverted
    }

    private static func printLines(of log: FnLogs.Log, since before: FnLogs.Log?) {
        func news(_ rows: KeyPath<FnLogs.Log, [LogRow]>) -> [LogRow] {
            let old: [LogRow] = before?[keyPath: rows] ?? []
            FnLogs.noteDropped(between: old, and: log[keyPath: rows], on: log.node)
            return log[keyPath: rows].filter { row in
                !old.contains { ($0.digest, $0.number, $0.at) == (row.digest, row.number, row.at) }
            }
        }
        // The sort is stable, so within a millisecond an exception follows the call's lines.
        for row in (news(\.rows) + news(\.debugRows)).sorted(by: { $0.at < $1.at }) {
            note("\(log.node) \(row.digest.prefix(12)): \(FnLogs.message(row.text))")
        }
    }

    private static func printFailures(
        of log: FnLogs.Log,
        since before: FnLogs.Log?,
        initial: FnLogs.Log?
    ) {
        for fault in log.faults {
            let known: FaultRow? = before?.entry(for: fault)
            guard known?.count != fault.count else { continue }
            let isException: Bool = fault.cause == "trap" && fault.detail != nil
            let hasMessage: Bool =
                isException && log.debugRows.contains { $0.digest == fault.digest }
            // Each repeat of such an exception has had a line of its own.
            if hasMessage, known != nil { continue }
            let words: String = describe(
                fault,
                earlierCount: initial?.entry(for: fault)?.count ?? 0
            )
            note("\(log.node): \(words)")
            FnLogs.explainTimeout(fault)
            guard isException, !hasMessage else { continue }
            Terminal.noteOnce(
                "note: only the nodes of `quell dev` keep an exception's message, and never for a "
                    + "rule that sees addresses; to see it, add the request as a fixture"
            )
        }
    }

    /// Leaves out the calls that failed before this command, and with them the first request.
    private static func describe(_ fault: FaultRow, earlierCount: Int64) -> String {
        let count: Int64 = fault.count - earlierCount
        // A node that has restarted counts from 0 again.
        guard earlierCount > 0, count > 0 else { return FnLogs.wordings(of: fault).plain }
        let times: String = count == 1 ? "once" : "\(count) times"
        return "failed \(times) in version \(fault.digest.prefix(12)): \(FnLogs.cause(of: fault))"
    }
}

extension FnLogs.Log {
    /// This log's entry for the same version, cause and place.
    fileprivate func entry(for fault: FaultRow) -> FaultRow? {
        faults.first {
            ($0.digest, $0.cause, $0.places, $0.detail)
                == (fault.digest, fault.cause, fault.places, fault.detail)
        }
    }
}
