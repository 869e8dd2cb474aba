// The newest changes of the feed, in log order, which a worker thread keeps in memory while it has
// readers.
//
// The changes in memory, called the tail, cover the log after `after` and up to `through`. The
// table `feed` in state.mdb has the changes up to the last checkpoint.
//
// A reader is served from this tail if the tail reaches back to its position, and otherwise from
// the database. Changes that are in neither wait for the next checkpoint. That happens when an
// import overflows the tail, or when a full mailbox drops an update. Single opt-outs do not wait: a
// reader that is far behind gets the newest ones out of order.

package import Cluster
package import Suppression

/// One worker thread's copy of the end of the feed.
package struct LoopFeed {
    package private(set) var late: [MarkKey: LateMark] = [:]
    private(set) var cuts = FeedCuts()
    /// The position to put into the cursor of a reader that has received every change, so that the
    /// reader can resume from there on another node.
    private(set) var newestCut: FeedCut?
    /// The feed has every write that was durable before this time.
    package private(set) var asOfNanos: UInt64?
    /// The sequence number of the last committed log entry; nil until the node loop has sent this
    /// thread its first update.
    package private(set) var through: UInt64?
    /// This node's ID and current epoch.
    package private(set) var own: Origin?
    /// The text appended to readers' cursors so that nodes can detect rolled-back disks; see
    /// `FeedNews.seal`.
    package private(set) var seal = ""
    private var after: UInt64 = 0
    private var tail: [FeedChange] = []
    private var marksCount = 0
    /// The newest opt-outs that are not part of an import, kept so that readers that are far behind
    /// can get them early.
    private var newest: [FeedChange] = []
    /// The external IDs from the changes in memory, each with the log sequence number of its write.
    package private(set) var refs: [MarkKey: (ref: KeptRef, sequence: UInt64)] = [:]
    /// Once the database has applied the log up to this sequence number, it has every external ID
    /// that is missing from `refs`.
    private(set) var refsBefore: UInt64 = 0

    package init() {}

    package mutating func take(_ news: FeedNews) {
        if through != news.after {
            drop(through: news.after)
            refsBefore = news.refsBefore
        }
        tail.append(contentsOf: news.changes)
        for one in news.changes { keepRefs(of: one) }
        newest += news.changes.filter(\.isOptOut)
        if newest.count > 2 * Limits.feedHastenedCount {
            newest.removeFirst(newest.count - Limits.feedHastenedCount)
        }
        marksCount += news.changes.reduce(0) { $0 + $1.change.feedCount }
        through = news.through
        late = news.late
        cuts = news.cuts
        newestCut = news.newestCut
        asOfNanos = news.asOfNanos
        own = news.own
        seal = news.seal
        if marksCount > 2 * Limits.feedTailCount { dropAll() }
    }

    /// Whether enough changes are in memory that `trim` should drop some.
    package var isLong: Bool { marksCount > Limits.feedTailCount / 4 }

    /// Frees memory by dropping the changes that the database already has, or all changes if too
    /// many remain.
    package mutating func trim(through watermark: UInt64) {
        guard isLong else { return }
        let shown = tail.prefix { $0.sequence <= watermark }
        marksCount -= shown.reduce(0) { $0 + $1.change.feedCount }
        tail.removeFirst(shown.count)
        after = max(after, min(watermark, through ?? 0))
        if !refs.isEmpty {
            refs = [:]
            for one in tail { keepRefs(of: one) }
        }
        if marksCount > Limits.feedTailCount { dropAll() }
    }

    private mutating func dropAll() {
        if !refs.isEmpty { refsBefore = through ?? 0 }
        drop(through: through ?? 0)
    }

    private mutating func drop(through sequence: UInt64) {
        tail = []
        marksCount = 0
        refs = [:]
        after = sequence
    }

    private mutating func keepRefs(of one: FeedChange) {
        guard let list = one.change.refs else { return }
        for entry in list.entries {
            let ref = KeptRef(time: one.change.time, sealed: entry.sealed)
            if let known = refs[entry.key], !ref.wins(over: known.ref) { continue }
            refs[entry.key] = (ref, one.sequence)
        }
    }

    /// Returns the changes from a feed position on; nil if some of them are no longer in memory.
    ///
    /// The result is also nil if the position lies among the records of the last write that was
    /// dropped from memory.
    package func changes(from line: FeedLine) -> ArraySlice<FeedChange>? {
        guard through != nil, line >= FeedLine(through: after) else { return nil }
        return LoopFeed.part(of: tail, from: line.sequence)
    }

    /// Returns the recent opt-outs, excluding imports, that follow the given log sequence number.
    func optOuts(after sequence: UInt64) -> ArraySlice<FeedChange> {
        LoopFeed.part(of: newest, from: sequence + 1)
    }

    /// Returns the age of a reader's data; nil if the reader has not received every change.
    package func stalenessNanos(after progress: FeedReader.Progress, now: Instant) -> UInt64? {
        guard case .end = progress, let asOfNanos else { return nil }
        return now.bootNanos - min(asOfNanos, now.bootNanos)
    }

    /// Whether a reader at this node may lack a change that is older than `boundNanos`.
    ///
    /// A valid lease does not rule that out: a large import reaches readers only through the
    /// database, and the feed's freshness stops at a consent that is not yet durable.
    package func isBehind(
        after progress: FeedReader.Progress,
        _ view: inout View,
        boundNanos: UInt64,
        now: Instant
    ) throws -> Bool {
        if let asOfNanos, asOfNanos + boundNanos < now.bootNanos { return true }
        if case .end = progress { return false }
        let watermark: UInt64 = try view.watermark()
        return cuts.rows.contains {
            $0.high > watermark && $0.millis + boundNanos / 1_000_000 < now.wallMillis
        }
    }

    private static func part(
        of changes: [FeedChange],
        from sequence: UInt64
    ) -> ArraySlice<FeedChange> {
        var (low, high) = (0, changes.count)
        while low < high {
            let middle = (low + high) / 2
            if changes[middle].sequence < sequence { low = middle + 1 } else { high = middle }
        }
        return changes[low...]
    }
}

extension Change {
    /// The number of records or external IDs in this change, which counts toward the feed's memory
    /// limit.
    fileprivate var feedCount: Int { refs?.entries.count ?? markCount }
}

extension FeedChange {
    /// Whether this is a single suppression, as opposed to an import or another kind of write.
    fileprivate var isOptOut: Bool { if case .suppress = change.body { true } else { false } }
}
