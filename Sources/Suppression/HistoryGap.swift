// What a node's history may lack after it has received a merged record instead of single writes.
//
// Such a record moves `history_from` to the present. Since format 7 the node also lists each gap
// that the record leaves, so that repair can restore the earlier time once the gaps are closed
// (Docs/decisions/0019).

/// A write, or the removal of a suppression, for which a node may have no history row.
public struct HistoryGap: Hashable, Sendable {
    /// The record.
    public let key: MarkKey
    /// The write, or the suppression that was removed.
    public let dot: Dot
    /// Whether the consent that covers `dot` is in question too.
    public let isRemoval: Bool
    /// When the node found the gap, in milliseconds since 1970; the change is no later.
    public let foundMillis: UInt64

    /// Creates a gap.
    public init(key: MarkKey, dot: Dot, isRemoval: Bool, foundMillis: UInt64) {
        self.key = key
        self.dot = dot
        self.isRemoval = isRemoval
        self.foundMillis = foundMillis
    }

    /// The gaps that a merged record leaves, possibly with duplicates.
    ///
    /// - Parameters:
    ///   - merged: a peer's record, with the writes for which it was requested.
    ///   - before: this node's record without it.
    ///   - held: the writes that this node has stored.
    ///   - direct: further writes of the record that arrived singly.
    ///   - nowMillis: the time of day.
    /// - Returns: nil if the node has lost its record, and so cannot tell what it lacks.
    public static func all(
        leftBy merged: Merged,
        in before: Mark,
        held: HeldSet,
        direct: Set<Dot> = [],
        nowMillis: UInt64
    ) -> [HistoryGap]? {
        guard let (key, mark) = merged.mark else { return [] }
        var gaps: [HistoryGap] = []
        func add(_ dot: Dot) {
            let isRemoval: Bool = mark.covered.contains(dot)
            gaps.append(
                HistoryGap(key: key, dot: dot, isRemoval: isRemoval, foundMillis: nowMillis)
            )
        }
        // A record can be ahead of the writes that it comes with, and those may never arrive.
        for one in mark.suppressions where !before.hasSeen(one.dot) {
            if held.contains(one.dot) { return nil }
            if one.repeatsSinceMillis > 0, one.source != .imported { add(one.dot) }
        }
        for dot in mark.covered where !before.covers(dot) { add(dot) }
        for one in before.suppressions where mark.covers(one.dot) { add(one.dot) }
        for dot in merged.dots where !held.contains(dot) && !direct.contains(dot) {
            // An active suppression is its own history.
            if before.covers(dot) || !mark.suppressions.contains(where: { $0.dot == dot }) {
                add(dot)
            }
        }
        return gaps
    }
}

/// How far back `history_from` may return.
public struct HistoryFloor: Equatable, Sendable {
    /// From this time, the history lacks nothing but the listed gaps.
    public private(set) var floorMillis: UInt64
    /// The value of `history_from` for which that is true.
    public var fromMillis: UInt64

    /// Both times are in milliseconds since 1970.
    public init(floorMillis: UInt64, fromMillis: UInt64) {
        self.floorMillis = floorMillis
        self.fromMillis = fromMillis
    }

    /// Records that changes up to this time may be missing without being listed.
    public mutating func raise(to millis: UInt64) { floorMillis = max(floorMillis, millis) }

    /// Moves `fromMillis` back as far as the gaps that are still open permit.
    public mutating func restore(open gaps: [HistoryGap]) {
        fromMillis = min(fromMillis, gaps.reduce(floorMillis) { max($0, $1.foundMillis) })
    }
}
