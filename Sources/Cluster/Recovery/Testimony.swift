// Testimony: a witness's record of durable writes, kept outside the voters' disks.
//
// A node with a lease gives such a record to witnesses: cache nodes, backup headers, feed cursors
// and the witness file. When a witness later presents its record to a node, that is called a
// report. The node discards the report if it has all the writes listed. If one is still missing
// after the node's next lease, the node upholds the report: it concludes that the cluster has lost
// writes.
//
// A lease proves that the node has every write that was durable before it (Lease.swift). If a write
// was durable and is missing under a later lease, a majority has lost it: their disks were rolled
// back. A lagging node, a single restored voter that has caught up, and a snapshot with no later
// writes raise no alarm (Docs/decisions/0028).
//
// Reports from before the latest restore are ignored, because the operator has already dealt with
// that loss.

public import Suppression

/// A list of recent writes that have reached a majority of the voters, kept outside the voters'
/// disks to detect a rollback of those disks.
public struct Testimony: Equatable, Sendable {
    /// Identifies the cluster's most recent restore at the time this list of writes was made.
    public let era: Era
    /// When this list of writes was made, in milliseconds since 1970; never used to decide that
    /// writes are lost.
    public let millis: UInt64
    /// The IDs of each node's most recent durable writes, which a rolled-back disk loses first.
    public let durable: HeldSet

    /// Keeps only each node's most recent range of writes from `all`, so that the list fits into a
    /// small message.
    public init(era: Era, millis: UInt64, durable all: HeldSet) {
        self.era = era
        self.millis = millis
        var latest = HeldSet()
        for (at, entry) in all.entries.enumerated() {
            let next = at + 1 < all.entries.count ? all.entries[at + 1].origin.node : nil
            guard next != entry.origin.node, let last = entry.intervals.last else { continue }
            latest.insert(last, of: entry.origin)
        }
        durable = latest.prefix(intervals: Limits.testimonyNodesCount)
    }

    /// Merges two lists of durable writes; if the cluster was restored between them, returns only
    /// the later list.
    public func joined(_ other: Testimony) -> Testimony {
        guard era == other.era else { return era < other.era ? other : self }
        var both = durable
        both.formUnion(other.durable)
        return Testimony(era: era, millis: max(millis, other.millis), durable: both)
    }

    /// Shortens the list to one write, preferably a write that is new since `before`.
    ///
    /// A feed cursor, for example, has room for only one write ID.
    public func news(since before: Testimony?) -> Testimony {
        let added = durable.subtracting(before?.durable ?? HeldSet())
        var one = HeldSet()
        if let entry = added.entries.last ?? durable.entries.last {
            one.insert(Dot(origin: entry.origin, sequence: durable.highest(of: entry.origin)))
        }
        return Testimony(era: era, millis: millis, durable: one)
    }

    /// Appends the restore generation (u32), the time (u64) and the set of write IDs.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: era.number)
        out.append(bigEndian: millis)
        durable.encode(into: &out)
    }

    /// Decodes a testimony, and rejects bytes that `encode` could not have written.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let era = Era(number: try cursor.u32(bytes))
        let millis = try cursor.u64(bytes)
        let set = try HeldSet(bytes, at: &cursor)
        self.init(era: era, millis: millis, durable: set)
        guard durable == set else { throw .malformed }
    }
}

/// Detects lost writes, by comparing this node's data with lists of durable writes that were kept
/// elsewhere, such as in backups.
///
/// A list (a report) that names writes which this node lacks is kept until the node's next lease
/// shows whether those writes were delayed or lost.
public struct Hearing: Sendable {
    /// Where a report of durable writes came from.
    public enum Source: String, Sendable {
        /// A cache node.
        case cache = "a cache node"
        /// The header of a backup.
        case backup = "a backup"
        /// The cursor of a change feed reader.
        case cursor = "a cursor of the feed"
        /// The file that the configuration key `witness` names.
        case file = "the witness file"
    }

    /// A report of durable writes that the cluster may have lost, or is proven to have lost.
    public struct Accusation: Equatable, Sendable {
        /// The writes that `source` claims were stored on a majority of the voters.
        public let testimony: Testimony
        /// Where the list of durable writes came from, such as a backup or a cache node.
        public let source: Source
        let heardNanos: UInt64
    }

    private var waiting: [Accusation] = []
    private var upheldIn = Era(number: 0)
    /// The list of durable writes that proved that a majority of the voters has lost data; nil if
    /// no loss is proven.
    ///
    /// It stays set until an operator starts a recovery.
    public private(set) var upheld: Accusation?

    /// Creates the initial state, in which no loss of writes is suspected.
    public init() {}

    /// Whether no loss of writes is suspected or proven.
    public var isQuiet: Bool { waiting.isEmpty && upheld == nil }

    /// Whether checks must not return `allow`, because a loss of durable writes is proven or
    /// suspected.
    ///
    /// A list of durable writes that this node lacks counts as a suspicion only if the list was
    /// made before this node started, at `beganMillis`. A newer list may simply name writes that
    /// are still on their way here.
    public func withholds(beganMillis: UInt64) -> Bool {
        upheld != nil || waiting.contains { $0.testimony.millis < beganMillis }
    }

    /// Queues a list of durable writes from `source`, for `judge` to compare with this node's data;
    /// `nowNanos` is the boot clock's time.
    public mutating func hear(_ testimony: Testimony, from source: Source, nowNanos: UInt64) {
        guard upheld == nil, waiting.count < Limits.accusationsCount,
            !waiting.contains(where: { $0.testimony == testimony })
        else { return }
        waiting.append(Accusation(testimony: testimony, source: source, heardNanos: nowNanos))
    }

    /// Drops each queued list of durable writes once this node has all of them, and declares a loss
    /// if a write is still missing under a lease that is newer than its list's arrival.
    ///
    /// `era` identifies the latest known restore.
    public mutating func judge(by core: Core, in era: Era) {
        if upheldIn < era { upheld = nil }
        waiting.removeAll {
            $0.testimony.era < era || core.visible.isSuperset(of: $0.testimony.durable)
        }
        guard let asOf = core.completeAsOfNanos,
            let proved = waiting.first(where: { $0.heardNanos <= asOf })
        else { return }
        upheld = proved
        upheldIn = era
        waiting = []
    }
}

extension Core {
    /// A write that was durable before this time, and that this node does not show, is lost.
    ///
    /// Voters that wait for their witnesses grant no lease, so the answers of all voters count too.
    fileprivate var completeAsOfNanos: UInt64? {
        guard awaitsWitness, !isDamaged, !isJoining else { return lease.asOfNanos }
        let everyVoter: UInt64? = freshness.everyVoterNanos(ownSlot: ownSlot)
        return [lease.asOfNanos, everyVoter].compactMap { $0 }.max()
    }

    /// The writes that this node holds and knows to be on a majority of the current voters.
    ///
    /// During a change of voters, a write needs a majority of both the old and the new ones.
    public var durable: HeldSet {
        var all = gate.held
        for party in voters.parties {
            let majority = VoterSet.majority(of: party)
            // `levels[n]` holds the writes that are on at least n + 1 of the voters counted so far.
            var levels = [HeldSet](repeating: HeldSet(), count: majority)
            for slot in voters.slots.indices where party.contains(slot) {
                let held = gate.heldBySlot[slot]
                for at in (1..<majority).reversed() {
                    let more = levels[at - 1].intersection(held)
                    levels[at].formUnion(more)
                }
                levels[0].formUnion(held)
            }
            all = all.intersection(levels[majority - 1])
        }
        return all
    }

    /// Stops trusting all voters after a proven loss of writes, because any of their disks may have
    /// been rolled back.
    ///
    /// Only a majority of trusted voters can restore trust in a voter, and no such majority
    /// remains, so an operator must start a recovery (Charter.swift).
    public mutating func accuseVoters(into effects: inout [Effect]) {
        for peer in spread.peers where isOnFormerDisk(peer.origin) {
            doubt(peer.origin, into: &effects)
        }
        if ownSlot != nil { becomeDoubted(into: &effects) }
    }

    /// Stops trusting a restarted voter if the first list of writes that it sends lacks writes that
    /// it had reported before the restart.
    ///
    /// The voter sends that list before it fetches anything on the connection. Its first lease
    /// confirmation would be too late to reveal the loss, because it may have fetched the lost
    /// writes again by then.
    mutating func compareLives(
        _ set: HeldSet,
        of life: Origin,
        generation: UInt64,
        into effects: inout [Effect]
    ) {
        guard generation == 0 || generation == voters.generation, isOnFormerDisk(life),
            set.intervalCount < Limits.heldMessageIntervalsCount, !lives.isDoubted(life),
            !bugs.has(.votersByName), !lives.told(set, by: life)
        else { return }
        doubt(life, into: &effects)
    }

    /// Whether the voter has restarted since it was admitted, so that the cluster relies on its
    /// disk having kept the earlier writes.
    func isOnFormerDisk(_ life: Origin) -> Bool {
        voters.slot(of: life).map { voters.slots[$0].lowestEpoch != life.epoch } ?? false
    }
}
