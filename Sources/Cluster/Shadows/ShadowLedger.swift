// The latest counts of every process that has run a shadow, and which processes still report.
//
// A process's counts stay until the shadow ends, so that neither a crash nor a restart takes a
// difference back.

import Suppression

/// The reports about all running shadows, as one node knows them.
public struct ShadowLedger: Sendable {
    /// The raw value is the word in JSON.
    public enum State: String, Sendable {
        /// It is connected and sends counts.
        case reporting
        /// It is connected and does not run the shadow yet.
        case loading
        /// It runs the shadow, and no counts have arrived from it.
        case silent
        /// It may have seen differences that this node does not know.
        case lost
        /// It has stopped in order.
        case stopped
        /// It has neither a connection nor counts.
        case unreachable
    }

    /// One process, or one node without counts.
    public struct Row: Sendable {
        /// The node's name.
        public let name: String
        /// False for a member.
        public let isCache: Bool
        /// Whether it reports.
        public let state: State
        /// The latest report, and when it arrived.
        public fileprivate(set) var latest: (report: ShadowReport, heard: RunningTime)?
    }

    private var runs: [ShadowKey: [UInt64: (report: ShadowReport, heard: RunningTime)]] = [:]

    /// Knows no shadow.
    public init() {}

    /// Takes the running shadows, and forgets the reports about all others.
    public mutating func follow(_ shadows: [ShadowKey]) {
        runs = Dictionary(uniqueKeysWithValues: shadows.map { ($0, runs[$0] ?? [:]) })
    }

    /// Takes a report, unless it is a repeat or its shadow does not run.
    public mutating func received(_ report: ShadowReport, now: RunningTime) {
        if let known = runs[report.shadow]?[report.run]?.report {
            guard report.sequence > known.sequence else { return }
        } else if isFull(for: report) {
            // The node then counts as silent, which stops a promotion.
            return
        }
        runs[report.shadow]?[report.run] = (report, now)
    }

    /// One site key, whose holder can invent processes, gets only a part of the room.
    private func isFull(for report: ShadowReport) -> Bool {
        guard let known = runs[report.shadow] else { return false }
        let key: UInt32 = SiteKey.id(of: report.node)
        let ownCount: Int = known.values.count { SiteKey.id(of: $0.report.node) == key }
        return known.count >= 2 * Limits.reportingNodesCount
            || key != 0 && report.isCache && ownCount >= 2 * Limits.siteLinksCount
    }

    /// The state of each node, by name.
    ///
    /// - Parameters:
    ///   - activation: has the shadow.
    ///   - generation: the activation's.
    ///   - connected: the nodes to which a connection leads.
    ///   - absent: the other nodes that should run, and whether gossip says that they do.
    /// - Returns: a row for each process that has sent counts, and for each node without any.
    public func rows(
        of activation: Activation,
        generation: UInt64,
        connected: [NodeReport],
        absent: [(name: String, isCache: Bool, isAlive: Bool)]
    ) -> [Row] {
        let key: ShadowKey = ShadowKey(function: activation.name, generation: generation)
        let all: [(report: ShadowReport, heard: RunningTime)] =
            (runs[key] ?? [:]).values.sorted { $0.heard > $1.heard }
        var waiting: Set<NodeID> = Set(connected.map(\.node))
        var rows: [Row] = all.map { report, heard in
            // Only a node's newest process can be the connected one.
            let isConnected: Bool = !report.isStopping && waiting.remove(report.node) != nil
            let state: State = report.isStopping ? .stopped : isConnected ? .reporting : .lost
            return Row(
                name: report.name,
                isCache: report.isCache,
                state: state,
                latest: (report, heard)
            )
        }
        let names: Set<String> = Set(rows.map(\.name))
        for node in connected where waiting.contains(node.node) {
            // A node that has stopped in order may still be closing its connections.
            let hasCounts: Bool = all.contains { $0.report.node == node.node }
            let follows: Bool = !hasCounts && node.follows(activation, generation: generation)
            rows.append(
                Row(name: node.name, isCache: node.isCache, state: follows ? .silent : .loading)
            )
        }
        for (name, isCache, isAlive) in absent where !names.contains(name) {
            // A replica may not reach another replica, which runs the shadow all the same.
            rows.append(Row(name: name, isCache: isCache, state: isAlive ? .lost : .unreachable))
        }
        return rows.sorted { $0.name < $1.name }
    }
}
