// The latest report of every node, including the cache nodes of other members.
//
//     cache node ── own ──► upstream node ── relayed ──► the other members
//
// Every member is connected to every voter, so two hops reach each voter. A report travels only
// when it changes, so an idle fleet sends nothing. A cache node is lost when no connection leads to
// it any more, unless it has announced its stop or a new cache node has taken its name.

public import Suppression

/// A report, and how its sender knows the node.
public struct FleetUpdate: Equatable, Sendable {
    /// The raw value is the byte on the wire.
    public enum Presence: UInt8, Sendable {
        /// The sender is the node.
        case own
        /// The sender is an upstream node of this cache node.
        case relayed
        /// The sender is not connected to it, and knows of no loss.
        case elsewhere
        /// No member that the sender knows is connected to it.
        case lost
        /// The node has announced an orderly stop.
        case stopped
    }

    let presence: Presence
    let report: NodeReport
    /// For how long no connection has led to the node.
    let absentNanos: UInt64

    /// Creates an update.
    public init(_ presence: Presence, _ report: NodeReport, absentNanos: UInt64 = 0) {
        self.presence = presence
        self.report = report
        self.absentNanos = absentNanos
    }
}

/// The nodes as one node knows them.
///
/// Connections are numbers, and 0 stands for this node itself.
public struct Fleet: Sendable {
    /// What is known about one node.
    public struct Entry: Sendable {
        /// The newest report.
        public fileprivate(set) var report: NodeReport
        /// When that report arrived.
        public fileprivate(set) var heard: RunningTime
        /// The connections that lead to the node, each with whether it does so directly.
        fileprivate var routes: [UInt64: Bool] = [:]
        /// When the node appeared; nil once it has replaced a lost node.
        fileprivate var appeared: RunningTime?
        fileprivate var absence: (since: RunningTime, earlierNanos: UInt64)?
        fileprivate var isStopped: Bool = false
        fileprivate var isReplaced: Bool = false
        /// The fleet's revision when peers last had something to learn about the node.
        fileprivate var revision: UInt64 = 0

        /// The connection with the shortest way to the node; nil if the node is absent.
        public var route: UInt64? { routes.first { $0.value }?.key ?? routes.keys.min() }

        /// For how long the node has been absent; nil while a connection leads to it.
        public func absentNanos(now: RunningTime) -> UInt64? {
            absence.map { now.nanos(since: $0.since) + $0.earlierNanos }
        }

        fileprivate var presence: FleetUpdate.Presence {
            if isStopped { return .stopped }
            if routes[0] != nil { return .own }
            if !report.isCache || isReplaced { return .elsewhere }
            return routes.isEmpty ? .lost : routes.values.contains(true) ? .relayed : .elsewhere
        }
    }

    /// All nodes, including those that have recently stopped.
    public private(set) var entries: [NodeID: Entry] = [:]
    /// Rises whenever peers have something to learn.
    public private(set) var revision: UInt64 = 0
    private var links: Set<UInt64> = [0]
    private var absent: Set<NodeID> = []

    /// Knows no node.
    public init() {}

    /// The nodes that report, by name.
    public var connected: [Entry] { sorted { !$0.routes.isEmpty && !$0.isStopped } }

    /// The cache nodes that were recently lost, by name.
    public var lost: [Entry] { sorted { $0.presence == .lost } }

    private func sorted(where isListed: (Entry) -> Bool) -> [Entry] {
        entries.values.filter(isListed)
            .sorted { ($0.report.name, $0.report.node.raw) < ($1.report.name, $1.report.node.raw) }
    }

    /// Takes an update that came over a connection.
    public mutating func received(_ update: FleetUpdate, over link: UInt64, now: RunningTime) {
        let node: NodeID = update.report.node
        let isRoute: Bool = update.presence == .own || update.presence == .relayed
        var entry: Entry = entries[node] ?? Entry(report: update.report, heard: now, appeared: now)
        if entries[node] == nil {
            guard update.presence != .elsewhere, update.absentNanos < Limits.lostNodeNanos else {
                return
            }
            if update.report.isCache { makeRoom(atSiteOf: node) }
            if entries.count >= Limits.reportingNodesCount {
                guard isRoute, let other = absent.popFirst() else { return }
                entries[other] = nil
            }
            entry.absence = (now, update.absentNanos)
        }
        // A member keeps its ID when it restarts, and numbers its reports from the beginning.
        if update.report.sequence > entry.report.sequence || !update.report.isCache {
            (entry.report, entry.heard) = (update.report, now)
        }
        entry.routes[link] = isRoute ? update.presence == .own : nil
        if isRoute { entry.isReplaced = false }
        if update.presence == .stopped { entry.isStopped = true }
        links.insert(link)
        store(entry, now: now)
    }

    /// Bounds the absent nodes of one site key, whose holder can invent any number of node IDs.
    private mutating func makeRoom(atSiteOf node: NodeID) {
        let key: UInt32 = SiteKey.id(of: node)
        let others: Set<NodeID> = absent.filter { SiteKey.id(of: $0) == key }
        guard key != 0, others.count >= Limits.siteLinksCount, let other = others.first else {
            return
        }
        entries[other] = nil
        absent.remove(other)
    }

    /// Forgets closed connections and old losses, and recognizes restarted cache nodes.
    public mutating func ticked(links open: Set<UInt64>, now: RunningTime) {
        for link in links where link != 0 && !open.contains(link) {
            links.remove(link)
            for var entry in entries.values where entry.routes[link] != nil {
                entry.routes[link] = nil
                store(entry, now: now)
            }
        }
        for node in absent {
            guard var entry = entries[node], let nanos = entry.absentNanos(now: now) else {
                continue
            }
            if nanos >= Limits.lostNodeNanos {
                entries[node] = nil
                absent.remove(node)
            } else if entry.presence == .lost, let next = successor(of: entry) {
                entries[next]?.appeared = nil
                entry.isReplaced = true
                store(entry, now: now)
            }
        }
    }

    private func successor(of lost: Entry) -> NodeID? {
        guard let (since, earlierNanos) = lost.absence else { return nil }
        // A starting member hears of an earlier loss together with the nodes that ran beside it.
        let earliest: RunningTime = lost.heard + (earlierNanos > 0 ? Limits.restartOverlapNanos : 0)
        return entries.values.first { other in
            guard other.report.name == lost.report.name, let appeared = other.appeared else {
                return false
            }
            return other.report.region == lost.report.region && !other.routes.isEmpty
                && appeared > earliest && appeared + Limits.restartOverlapNanos >= since
        }?.report.node
    }

    private mutating func store(_ changed: Entry, now: RunningTime) {
        var entry: Entry = changed
        let node: NodeID = entry.report.node
        let before: Entry? = entries[node]
        entry.absence = entry.routes.isEmpty ? entry.absence ?? (now, 0) : nil
        if entry.routes.isEmpty { absent.insert(node) } else { absent.remove(node) }
        let isNewer: Bool = entry.report.sequence != before?.report.sequence
        if entry.presence != before?.presence ?? .elsewhere
            || isNewer && entry.presence != .elsewhere
        {
            revision += 1
            entry.revision = revision
        }
        entries[node] = entry
    }

    /// What a peer lacks that has received everything up to a revision, the oldest change first.
    public func updates(
        after known: UInt64,
        now: RunningTime
    ) -> [(revision: UInt64, update: FleetUpdate)] {
        entries.values.filter { $0.revision > known }.sorted { $0.revision < $1.revision }.map {
            let nanos: UInt64 = $0.absentNanos(now: now) ?? 0
            return ($0.revision, FleetUpdate($0.presence, $0.report, absentNanos: nanos))
        }
    }
}
