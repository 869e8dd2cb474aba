// The node loop's part of the change feed: it passes committed changes to the worker threads that
// have feed readers.
//
// A change waits here until the log has committed it, and then goes to the worker threads in a
// `FeedNews` update.
//
// Readers must not see a consent (a resubscription) that could still be lost. A consent is
// therefore hidden from them ("late") until it is durable and the node has logged its record a
// second time, which publishes it in the feed. Until then, worker threads report the record without
// that consent.

package import Cluster
import EventLoop
package import Storage
package import Suppression

/// A change, with its sequence number in this node's log.
package struct FeedChange: Sendable {
    package let sequence: UInt64
    package let change: Change
}

/// What feed readers see of a record while some of its consents are hidden because they are not yet
/// durable.
package struct LateMark: Sendable {
    /// The record without the hidden consents; nil if it is unknown, as after a restart.
    package var before: Mark?
    /// The number of this record's consents that are still hidden from feed readers.
    package var count = 1
}

/// An update from the node loop to a worker thread that has feed readers.
package struct FeedNews: Sendable {
    /// This node's ID and current epoch.
    package let own: Origin
    /// The log sequence number just before the first entry of `changes`.
    package let after: UInt64
    /// The newly committed changes, in log order.
    package let changes: [FeedChange]
    /// The log sequence number of the last write that stored external IDs (senders' own IDs for
    /// recipients), but at most `after`; 0 if there is no such write.
    let refsBefore: UInt64
    /// The sequence number of the last committed entry in this node's log.
    package let through: UInt64
    package let late: [MarkKey: LateMark]
    let cuts: FeedCuts
    /// The position to put into the cursor of a reader that has received every change, so that the
    /// reader can resume from there on another node.
    let newestCut: FeedCut?
    /// The feed has every write that was durable before this time; nil if that is unknown.
    package let asOfNanos: UInt64?
    /// The ID of a durable write, authenticated and appended to the last cursor of a response.
    ///
    /// A node that later receives the cursor can detect that the cluster has lost this write, for
    /// example through rolled-back disks (Witnesses.swift).
    package var seal = ""
}

/// The node loop's state of the change feed.
package struct FeedCoordinator {
    private struct Late {
        let key: MarkKey
        /// The sequence number of the log entry that contains the consent.
        let sequence: UInt64
        var isRepeated = false
    }

    private let own: Origin
    private(set) var cutter: FeedCutter
    private var late: [Dot: Late] = [:]
    /// Uncommitted log entries that will publish a consent in the feed, in log order.
    ///
    /// Once a consent is durable, the node logs its record a second time; when that entry commits,
    /// feed readers can see the consent.
    private var repetitions: [(place: UInt64, consent: Dot)] = []
    private var newestCut: FeedCut?
    private var marks: [MarkKey: LateMark] = [:]
    private var waiting: [FeedChange] = []
    private var committed: [FeedChange] = []
    private var told: UInt64
    package private(set) var through: UInt64
    /// The log sequence number of the last write that stored external IDs.
    private var refsThrough: UInt64 = 0
    /// The worker threads that have readers.
    package private(set) var followed: Set<Int> = []
    private var isNews = false
    /// When the voters confirmed that this node was up to date, and the log position at that point.
    ///
    /// Once the feed reaches that position, it reports the time as its freshness (`asOfNanos`).
    private var proof: (asOfNanos: UInt64, through: UInt64)?
    private var asOfNanos: UInt64?
    private var keptNanos: UInt64 = 0
    private var isKept = true
    /// The log sequence number after which the feed begins; earlier changes are not in the feed.
    private var start: UInt64
    /// The text appended to readers' cursors so that nodes can detect rolled-back disks; see
    /// `FeedNews.seal`.
    package var seal = "" { didSet { isNews = true } }

    /// Creates the feed's state at startup; the feed on disk covers the log after `start`, up to
    /// `last`.
    package init(
        own: Origin,
        cuts: FeedCuts,
        late consents: [LateConsent],
        start: UInt64,
        last: UInt64
    ) {
        self.own = own
        self.start = start
        cutter = FeedCutter(own: own, cuts: cuts)
        told = last
        through = last
        for consent in consents {
            late[consent.dot] = Late(key: consent.key, sequence: last)
            marks[consent.key, default: LateMark(before: nil, count: 0)].count += 1
        }
    }

    package init(_ opened: Opened) {
        let (start, last) = (opened.feedStart, opened.nextLocalSequence - 1)
        self.init(
            own: Origin(node: opened.nodeID, epoch: opened.epoch),
            cuts: FeedCuts(decoding: opened.feedCuts ?? [], from: start, through: last),
            late: opened.lateConsents,
            start: start,
            last: last
        )
    }

    /// Queues a change that is being written to the log, so that feed readers get it after its
    /// commit.
    ///
    /// A joining node has no readers, so it ignores records fetched from peers. `before` returns
    /// the current state of the record that a consent is about to change.
    package mutating func persist(
        _ sequence: UInt64,
        _ change: Change,
        isJoining: Bool,
        among voters: () -> VoterSet,
        before: (MarkKey) -> Mark?
    ) {
        switch change.body {
        case .consent(let key, _, _):
            postpone(LateConsent(dot: change.dot, key: key), at: sequence, before)
        case .merged(let merged):
            guard !isJoining else { break }
            cutter.brought(merged.dots)
            postpone(merged, at: sequence, among: voters, before)
        case .refs: refsThrough = sequence
        case .suppress, .list, .register, .holds, .own, .opaque: break
        }
        guard change.markCount > 0 || change.refs != nil else { return }
        waiting.append(FeedChange(sequence: sequence, change: change))
    }

    private mutating func postpone(
        _ consent: LateConsent,
        at sequence: UInt64,
        _ before: (MarkKey) -> Mark?
    ) {
        let isKnown =
            late.updateValue(
                Late(key: consent.key, sequence: sequence),
                forKey: consent.dot
            ) != nil
        var mark = before(consent.key)
        let known = marks[consent.key]
        if let known {
            // Readers keep seeing the record as it was before its first hidden consent, plus any
            // suppressions since then.
            let standing = mark?.withoutConsents
            mark = known.before
            if let standing { mark?.merge(standing) } else { mark = nil }
        }
        marks[consent.key] = LateMark(before: mark, count: (known?.count ?? 0) + (isKnown ? 0 : 1))
        isNews = true
    }

    /// Hides from feed readers the consents in a record fetched from a peer, because that peer may
    /// be the only node that has stored them.
    ///
    /// A record does not store the IDs of its consents. Any write ID that arrives with the record
    /// but does not appear in it is therefore treated as a consent.
    private mutating func postpone(
        _ merged: Merged,
        at sequence: UInt64,
        among voters: () -> VoterSet,
        _ before: (MarkKey) -> Mark?
    ) {
        guard let (key, mark) = merged.mark, !mark.covered.isEmpty else { return }
        let named = mark.suppressions.map(\.dot) + mark.covered
        for dot in merged.dots where !named.contains(dot) {
            // Skip writes that are already hidden from readers, or are durable.
            guard late[dot] == nil, !cutter.isSafe(dot, held: HeldSet(), among: voters())
            else { continue }
            postpone(LateConsent(dot: dot, key: key), at: sequence, before)
        }
    }

    /// Stops hiding a consent from feed readers, because the feed now includes it or because
    /// writing it to the log has failed.
    private mutating func forget(_ consent: Dot) {
        guard let key = late.removeValue(forKey: consent)?.key else { return }
        marks[key]?.count -= 1
        if marks[key]?.count == 0 { marks[key] = nil }
    }

    package mutating func commit(through sequence: UInt64) {
        through = max(through, sequence)
        let count = waiting.prefix { $0.sequence <= sequence }.count
        if !followed.isEmpty { committed.append(contentsOf: waiting[..<count]) }
        waiting.removeFirst(count)
        let done = repetitions.prefix { $0.place <= sequence }
        repetitions.removeFirst(done.count)
        for one in done { forget(one.consent) }
        isNews = true
    }

    /// Drops the queued changes with these sequence numbers, which could not be written to the log.
    package mutating func refuse(_ sequences: ClosedRange<UInt64>) {
        waiting.removeAll { sequences.contains($0.sequence) }
        for one in repetitions where sequences.contains(one.place) {
            late[one.consent]?.isRepeated = false
        }
        repetitions.removeAll { sequences.contains($0.place) }
        for (dot, one) in late where sequences.contains(one.sequence) { forget(dot) }
    }

    package mutating func heard(_ answer: Confirmation, by origin: Origin) {
        cutter.heard(answer, by: origin)
    }

    /// Notes when the voters last confirmed this node's data, and the log position that the feed
    /// must reach to be equally fresh.
    package mutating func prove(_ lease: Lease, through sequence: UInt64) {
        guard let asOf = lease.asOfNanos else {
            proof = nil
            asOfNanos = nil
            return
        }
        if proof == nil { proof = (asOf, sequence) }
    }

    /// Returns a batch of hidden consents that have become durable; the caller logs their records
    /// again to publish them in the feed.
    package func due(held: HeldSet, among voters: VoterSet) -> [LateConsent] {
        var due: [LateConsent] = []
        for (dot, one) in late where !one.isRepeated && held.contains(dot) {
            guard cutter.isSafe(dot, held: held, among: voters) else { continue }
            due.append(LateConsent(dot: dot, key: one.key))
            if due.count == Limits.feedRepeatsCount { break }
        }
        return due
    }

    package mutating func repeated(_ consent: LateConsent, at sequence: UInt64) {
        late[consent.dot]?.isRepeated = true
        repetitions.append((sequence, consent.dot))
    }

    /// Updates the readers' resume points and the feed's freshness, on each tick and after each
    /// voter's confirmation.
    package mutating func settle(held: HeldSet, among voters: VoterSet, now: Instant) {
        let isOther = cutter.settle(
            held: held,
            through: through,
            late: Array(late.keys),
            among: voters,
            nowMillis: now.wallMillis
        )
        if isOther {
            isNews = true
            isKept = false
        }
        newestCut = cutter.cuts.known(through: through, nowMillis: now.wallMillis)
        if let (asOf, sequence) = proof, through >= sequence,
            !late.values.contains(where: { $0.sequence <= sequence })
        {
            asOfNanos = asOf
            proof = nil
            isNews = true
        }
    }

    /// Returns the readers' resume points, encoded, if they have changed and are due to be stored;
    /// otherwise nil.
    package mutating func cutsToKeep(nowNanos: UInt64, isLast: Bool = false) -> [UInt8]? {
        guard !isKept, isLast || nowNanos >= keptNanos + Limits.noteNanos else { return nil }
        keptNanos = nowNanos
        isKept = true
        var bytes: [UInt8] = []
        cutter.cuts.encode(into: &bytes)
        return bytes
    }

    /// Returns the log sequence number up to which old feed entries can be deleted; nil if none
    /// should be deleted yet.
    ///
    /// Once the feed has more entries than there are records, a reader that is far behind gets the
    /// current records instead. That reader then continues from the newest resume point, so the
    /// entries after that point are kept.
    package mutating func trimmed(marksCount: Int, nowMillis: UInt64) -> UInt64? {
        let most = max(UInt64(marksCount), Limits.feedKeptCount)
        guard through > start, through - start > most,
            let cut = cutter.cuts.known(through: through, nowMillis: nowMillis)
        else { return nil }
        let last = min(cut.low, through - most / 2)
        guard last > start else { return nil }
        start = last
        return last
    }

    /// Records whether a worker thread has readers.
    package mutating func follow(_ loop: Int, _ hasReaders: Bool) {
        guard hasReaders else {
            followed.remove(loop)
            return
        }
        // Send only future changes to the worker thread; it reads earlier ones from the database.
        if followed.isEmpty { told = through }
        followed.insert(loop)
        isNews = true
    }

    /// Returns the next update for the worker threads with readers; nil if there is none.
    package mutating func news() -> FeedNews? {
        guard isNews else { return nil }
        isNews = false
        defer {
            committed = []
            told = through
        }
        guard !followed.isEmpty else { return nil }
        return FeedNews(
            own: own,
            after: told,
            changes: committed,
            refsBefore: min(refsThrough, told),
            through: through,
            late: marks,
            cuts: cutter.cuts,
            newestCut: newestCut,
            asOfNanos: asOfNanos,
            seal: seal
        )
    }
}
