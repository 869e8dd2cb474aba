// Testimony: a witness's record of durable writes, kept outside the voters' disks.
//
//     a node with a lease ──► cache nodes, backup headers, feed cursors, the witness file
//     any of them, later  ──► reported ──► a newer lease ──► all writes are visible: dismissed
//                                                        └─► a write is missing: upheld
//
// A lease proves that the node has every write that was durable before it (Lease.swift). If a write
// was durable and is missing under a later lease, a majority has lost it: their disks were rolled
// back. Only that upholds a report. A lagging node, a single restored voter that has caught up, and
// a snapshot with no later writes do not (Docs/decisions/0028-testimony.md).
//
// Reports from an earlier era are ignored, because the operator who opened the new era has dealt
// with the loss.

public import Suppression

/// The latest writes that a witness knows to have been on a majority of the voters.
public struct Testimony: Equatable, Sendable {
    /// The latest era that was known when the testimony was made.
    public let era: Era
    /// When it was made, in milliseconds since 1970; never used to decide that writes are lost.
    public let millis: UInt64
    /// The last writes of each node's latest epoch, which a rolled-back disk loses first.
    public let durable: HeldSet

    /// Keeps only as much of `all` as fits into a message of bounded size.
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

    /// Combines two testimonies; if their eras differ, returns the one from the later era.
    public func joined(_ other: Testimony) -> Testimony {
        guard era == other.era else { return era < other.era ? other : self }
        var both = durable
        both.formUnion(other.durable)
        return Testimony(era: era, millis: max(millis, other.millis), durable: both)
    }

    /// Returns a testimony of a single write, preferably one that `before` does not name.
    ///
    /// It is for places that have no room for more, such as a feed cursor.
    public func news(since before: Testimony?) -> Testimony {
        let added = durable.subtracting(before?.durable ?? HeldSet())
        var one = HeldSet()
        if let entry = added.entries.last ?? durable.entries.last {
            one.insert(Dot(origin: entry.origin, sequence: durable.highest(of: entry.origin)))
        }
        return Testimony(era: era, millis: millis, durable: one)
    }

    /// Appends the era (u32), the time (u64) and the writes as a held set.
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

/// Reports of writes that this node lacks, which wait until a newer lease decides them.
public struct Hearing: Sendable {
    /// The kind of witness that made a report.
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

    /// A report that is undecided or was upheld.
    public struct Accusation: Equatable, Sendable {
        /// The writes that the witness reports as durable.
        public let testimony: Testimony
        /// The witness.
        public let source: Source
        let heardNanos: UInt64
    }

    private var waiting: [Accusation] = []
    private var upheldIn = Era(number: 0)
    /// A report of writes that a majority has lost; it stays until a new era is opened.
    public private(set) var upheld: Accusation?

    /// Creates a value without reports.
    public init() {}

    /// Whether no report is undecided or upheld.
    public var isQuiet: Bool { waiting.isEmpty && upheld == nil }

    /// Whether checks must not use the lease, because a report is upheld or still undecided.
    ///
    /// An undecided report counts only if it predates this node's start. A newer one may simply
    /// name writes that are still on their way here.
    public func withholds(beganMillis: UInt64) -> Bool {
        upheld != nil || waiting.contains { $0.testimony.millis < beganMillis }
    }

    /// Adds a witness's report; `nowNanos` is the boot clock's time.
    public mutating func hear(_ testimony: Testimony, from source: Source, nowNanos: UInt64) {
        guard upheld == nil, waiting.count < Limits.accusationsCount,
            !waiting.contains(where: { $0.testimony == testimony })
        else { return }
        waiting.append(Accusation(testimony: testimony, source: source, heardNanos: nowNanos))
    }

    /// Dismisses or upholds the reports that can be decided; `era` is the latest known one.
    public mutating func judge(by core: Core, in era: Era) {
        if upheldIn < era { upheld = nil }
        waiting.removeAll {
            $0.testimony.era < era || core.visible.isSuperset(of: $0.testimony.durable)
        }
        guard let asOf = core.lease.asOfNanos,
            let proved = waiting.first(where: { $0.heardNanos <= asOf })
        else { return }
        upheld = proved
        upheldIn = era
        waiting = []
    }
}

extension Core {
    /// The writes that this node holds and knows to be on a majority of the current voters.
    ///
    /// During a change of voters, a write needs a majority of both the old and the new ones.
    public var durable: HeldSet {
        var all = gate.held
        for party in voters.parties {
            let majority = VoterSet.majority(of: party)
            // `levels[n]` holds the writes that at least n + 1 of the slots so far have.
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

    /// Doubts all voters after a report was upheld, because any of their disks may be rolled back.
    ///
    /// No majority then remains that could bind the voters again, so only an operator can
    /// (Charter.swift).
    public mutating func accuseVoters(into effects: inout [Effect]) {
        for peer in spread.peers where isOnFormerDisk(peer.origin) {
            doubt(peer.origin, into: &effects)
        }
        if ownSlot != nil { becomeDoubted(into: &effects) }
    }

    /// Doubts a restarted voter if its first held set lacks writes that it held before.
    ///
    /// The voter sends that set before it pulls anything on the connection. Waiting for its first
    /// confirmation would be too late: by then it may have pulled the lost writes back.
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

    /// Whether the voter was bound in an earlier epoch, and so must still have that epoch's data.
    private func isOnFormerDisk(_ life: Origin) -> Bool {
        voters.slot(of: life).map { voters.slots[$0].lowestEpoch != life.epoch } ?? false
    }
}
