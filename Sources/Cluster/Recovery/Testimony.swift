// Testimony: writes that were durable once, as somebody remembers who is no voter's disk.
//
//     a node with a lease ──► cache nodes, heads of backups, cursors of the feed, the witness file
//     any of them, later  ──► heard ──a lease younger than that──► all of it is shown: dismissed
//                                                              └─► some is not: upheld
//
// A lease proves that everything is shown that was durable before it (Lease.swift). So a write that
// was durable, and is missing under a later lease, was forgotten by a majority: their disks went
// back. Nothing else is a reason. A node that lags, a voter that was put back alone and has caught
// up, and snapshots behind which nobody wrote accuse nobody (Docs/decisions/0028-testimony.md).
//
// An operator who opens an era has looked: what was said in an earlier one counts no more.

public import Suppression

/// The latest writes that somebody knows to have been on a majority of the voters.
public struct Testimony: Equatable, Sendable {
    /// The latest era that was known then.
    public let era: Era
    /// When it was said, in milliseconds since 1970; never a reason to uphold it.
    public let millis: UInt64
    /// Of each node the writes of its latest life: disks that go back lose those first.
    public let durable: HeldSet

    /// Keeps what a bounded message has room for.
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

    /// What somebody knows who has heard both; of two eras the later one.
    public func joined(_ other: Testimony) -> Testimony {
        guard era == other.era else { return era < other.era ? other : self }
        var both = durable
        both.formUnion(other.durable)
        return Testimony(era: era, millis: max(millis, other.millis), durable: both)
    }

    /// One write that an earlier one did not name, for where there is room for no more.
    public func news(since before: Testimony?) -> Testimony {
        let added = durable.subtracting(before?.durable ?? HeldSet())
        var one = HeldSet()
        if let entry = added.entries.last ?? durable.entries.last {
            one.insert(Dot(origin: entry.origin, sequence: durable.highest(of: entry.origin)))
        }
        return Testimony(era: era, millis: millis, durable: one)
    }

    /// Appends era u32, moment u64 and the writes as a held set.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: era.number)
        out.append(bigEndian: millis)
        durable.encode(into: &out)
    }

    /// Reads what `encode` wrote, and nothing that it could not have.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let era = Era(number: try cursor.u32(bytes))
        let millis = try cursor.u64(bytes)
        let set = try HeldSet(bytes, at: &cursor)
        self.init(era: era, millis: millis, durable: set)
        guard durable == set else { throw .malformed }
    }
}

/// Testimony that names more than a node shows, until a lease decides; a plain value.
public struct Hearing: Sendable {
    /// Who has brought it.
    public enum Source: String, Sendable {
        /// A node that keeps no marks.
        case cache = "a cache node"
        /// The head of a backup.
        case backup = "a backup"
        /// A reader of the feed.
        case cursor = "a cursor of the feed"
        /// The file of the configuration.
        case file = "the witness file"
    }

    /// One that waits, or was upheld.
    public struct Accusation: Equatable, Sendable {
        /// What is said.
        public let testimony: Testimony
        /// By whom.
        public let source: Source
        let heardNanos: UInt64
    }

    private var waiting: [Accusation] = []
    private var upheldIn = Era(number: 0)
    /// A majority has forgotten what this one names; it stands until an era is opened.
    public private(set) var upheld: Accusation?

    /// Has heard nothing.
    public init() {}

    /// Whether nothing waits and nothing stands.
    public var isQuiet: Bool { waiting.isEmpty && upheld == nil }

    /// Whether checks must do without a lease.
    ///
    /// What was said during this life may be a moment ahead of it, and voids nothing by itself.
    public func withholds(beganMillis: UInt64) -> Bool {
        upheld != nil || waiting.contains { $0.testimony.millis < beganMillis }
    }

    /// Somebody says so, by the boot clock at this moment.
    public mutating func hear(_ testimony: Testimony, from source: Source, nowNanos: UInt64) {
        guard upheld == nil, waiting.count < Limits.accusationsCount,
            !waiting.contains(where: { $0.testimony == testimony })
        else { return }
        waiting.append(Accusation(testimony: testimony, source: source, heardNanos: nowNanos))
    }

    /// Decides what can be decided, under the latest era that the node knows.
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
    /// Writes that are held here, and by a majority of each party under the generation in force.
    public var durable: HeldSet {
        var all = gate.held
        for party in voters.parties {
            let majority = VoterSet.majority(of: party)
            // What at least 1, 2, ... of the slots so far hold.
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

    /// An accusation was upheld: which of the disks went back nobody knows, so all are doubted.
    ///
    /// The lease that upheld it came from a majority, so none is left that could bind the others
    /// anew: only an operator can (Charter.swift).
    public mutating func accuseVoters(into effects: inout [Effect]) {
        for peer in spread.peers where isOnFormerDisk(peer.origin) {
            doubt(peer.origin, into: &effects)
        }
        if ownSlot != nil { becomeDoubted(into: &effects) }
    }

    /// A voter says what it holds, first of all on a link and before it has pulled anything there.
    ///
    /// By its first confirmation it may have got back from this node what its disk had lost.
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

    /// Whether a voter's word rests on what its lives before this one have written.
    private func isOnFormerDisk(_ life: Origin) -> Bool {
        voters.slot(of: life).map { voters.slots[$0].lowestEpoch != life.epoch } ?? false
    }
}
