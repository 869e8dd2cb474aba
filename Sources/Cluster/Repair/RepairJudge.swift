// Decides whether the records that a peer sent were lost here, or only on their way.
//
//     rows arrive ──► ask every node what it holds ──► wait until this node holds all of that
//                 ──► checkpoint ──► read the same records here ──► contained, or a fault
//
// Two sketches are frozen at different moments, so under traffic they always differ. But a row that
// a peer has read consists of writes that some node held at that time. The union of all held sets,
// taken after the row arrived, is the cut. A node that holds the cut and still lacks part of the
// row has lost it. The cut is a fixed target, so the write rate does not matter (DESIGN 7).
//
// A contained row proves itself. A fault is certain only if the whole cut was reached; otherwise
// the row is merged all the same, and the result names the nodes that were missing.

public import Suppression

/// What a comparison needs to know about the cluster at this moment.
public struct RepairContext: Sendable {
    /// The present run of this node.
    public let own: Origin
    /// The writes that this node has committed.
    public let held: HeldSet
    /// Every other member that stores records.
    public let others: [(node: NodeID, isLinked: Bool)]
    /// `PurgeProgress.comparisonHash`: 0 without purges, and nil while one is unfinished.
    public let ordersHash: UInt64?
    /// `Core.lines`.
    public let lines: Lines
    /// `Core.peersOnSlowLines`.
    public let peersOnSlowLines: [NodeID]

    /// Puts a context together.
    public init(
        own: Origin,
        held: HeldSet,
        others: [(node: NodeID, isLinked: Bool)],
        ordersHash: UInt64? = 0,
        lines: Lines = Lines(),
        peersOnSlowLines: [NodeID] = []
    ) {
        self.lines = lines
        self.peersOnSlowLines = peersOnSlowLines
        self.ordersHash = ordersHash
        self.own = own
        self.held = held
        self.others = others
    }

    /// Nil, which postpones a comparison, during a purge or while pulls need this peer's line.
    func ordersHashUnlessBusy(with peer: NodeID) -> UInt64? {
        peersOnSlowLines.contains(peer) ? nil : ordersHash
    }

    /// The nanoseconds by which the lines to these nodes extend a wait for a cut.
    fileprivate func lagNanos(of nodes: [NodeID]) -> UInt64 {
        min(nodes.map(lines.lagNanos(of:)).max() ?? 0, Limits.repairCutLagNanos)
    }
}

/// What keeps a comparison from being exact.
public struct RepairGaps: Equatable, Sendable {
    /// A size limit was reached, so some records were not compared.
    public var isCapped = false
    /// A record with a wrong checksum was met.
    public var hasDamage = false
    /// Nodes that did not report their writes, or whose writes did not arrive in time.
    public var missing: [NodeID] = []

    /// No gap.
    public init() {}

    /// Whether every record was compared, and every fault is certain.
    public var isExact: Bool { !isCapped && missing.isEmpty }

    /// Adds the gaps of another part of the comparison.
    public mutating func formUnion(_ other: RepairGaps) {
        isCapped = isCapped || other.isCapped
        hasDamage = hasDamage || other.hasDamage
        missing = Array(Set(missing + other.missing).sorted().prefix(Limits.repairMissingCount))
    }
}

/// What the judges of one node share.
struct RepairCuts: Sendable {
    /// The number of the last question for held sets.
    var nonce: UInt64 = 0
    /// The writes that the last failed cut lacked.
    ///
    /// A node that is joining holds writes that it gives to no other, and waiting for them again
    /// would delay every repair. They are replaced when another cut fails.
    var overdue = HeldSet()
}

/// The receiving side's judgment of the rows of one conversation.
struct RepairJudge: Sendable {
    enum Phase: Equatable { case idle, asking, catchingUp, needsCheckpoint, checkpointing, reading }

    private(set) var phase = Phase.idle
    /// Digests of the keys whose rows this node lacked.
    private(set) var faults: Set<UInt64> = []
    /// Bytes of those rows.
    private(set) var faultBytes: UInt64 = 0
    var gaps = RepairGaps()

    /// Rows that came after the present cut was asked for.
    private var arrived: [RepairRow] = []
    private var batch: ArraySlice<RepairRow> = []
    private var isReading = false
    private var nonce: UInt64 = 0
    private var unanswered: [NodeID] = []
    private var cut: [(node: NodeID, held: HeldSet)] = []
    private var askedAt: RunningTime = .distantPast
    private var deadline: Deadline = Deadline(after: 0, from: .distantPast)
    /// Writes of the cut that were still missing when they last became fewer, and when that was.
    private var progress: (count: UInt64, at: RunningTime) = (.max, .distantPast)
    /// Nodes that this conversation does not wait for again.
    private var missing: Set<NodeID> = []
    /// Nodes that were damaged when they reported their writes.
    private var damaged: Set<NodeID> = []
    private let bugs: SeededBugs

    init(bugs: SeededBugs) { self.bugs = bugs }

    /// Whether every row that came is judged.
    var isIdle: Bool { phase == .idle && arrived.isEmpty }

    /// Whether the peer may send more rows.
    var hasRoom: Bool { arrived.count < Limits.repairUnjudgedCount }

    mutating func add(_ rows: [RepairRow]) { arrived.append(contentsOf: rows) }

    /// A node has reported what it holds.
    mutating func told(_ held: HeldSet, by node: NodeID, isDamaged: Bool, nonce: UInt64) {
        guard phase == .asking, nonce == self.nonce, unanswered.contains(node) else { return }
        unanswered.removeAll { $0 == node }
        cut.append((node, held))
        if isDamaged { damaged.insert(node) } else { damaged.remove(node) }
        // The answer may have been cut short to fit a frame.
        if held.intervalCount >= Limits.heldMessageIntervalsCount { gaps.isCapped = true }
    }

    /// Goes as far as it can without an answer.
    mutating func advance(
        _ id: RepairID,
        _ context: RepairContext,
        cuts: inout RepairCuts,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        if phase == .idle, !arrived.isEmpty || bugs.has(.cutBeforeRows) && nonce == 0 {
            cuts.nonce += 1
            ask(id, context, nonce: cuts.nonce, now: now, &effects)
        }
        let cutNanos: UInt64 = Limits.repairCutNanos + context.lagNanos(of: unanswered)
        if phase == .asking, unanswered.isEmpty || now >= askedAt + cutNanos {
            missing.formUnion(unanswered)
            phase = .catchingUp
            deadline = Deadline(after: Limits.repairCatchUpNanos, from: now)
            progress = (.max, now)
        }
        if phase == .catchingUp {
            cut = cut.map { ($0.node, $0.held.subtracting(context.held)) }
            cut.removeAll { $0.held.isEmpty || bugs.has(.cutNotAwaited) }
            let count = cut.reduce(UInt64(0)) { $0 &+ $1.held.count }
            if count < progress.count { progress = (count, now) }
            let lagNanos: UInt64 = context.lagNanos(of: cut.map(\.node))
            // Counted from the question, so that lag extends the two waits only once.
            let extendedEnd: RunningTime = askedAt + (Limits.repairCatchUpNanos + lagNanos)
            let isStalled: Bool = now >= progress.at + (Limits.repairStallNanos + lagNanos)
            let isLate: Bool = isStalled || deadline.hasPassed(at: now) && now >= extendedEnd
            if !cut.allSatisfy({ cuts.overdue.isSuperset(of: $0.held) }) {
                guard isLate else { return }
                cuts.overdue = cut.reduce(into: HeldSet()) { $0.formUnion($1.held) }
            }
            missing.formUnion(cut.map(\.node))
            phase = .needsCheckpoint
        }
    }

    private mutating func ask(
        _ id: RepairID,
        _ context: RepairContext,
        nonce: UInt64,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        batch = arrived[...]
        arrived = []
        cut = []
        phase = .asking
        if bugs.has(.cutBeforeRows), self.nonce > 0 { return }
        self.nonce = nonce
        askedAt = now
        let asked = context.others.filter { !bugs.has(.cutOfTwo) || $0.node == id.peer }
        missing.formUnion(asked.filter { !$0.isLinked }.map(\.node))
        unanswered = asked.map(\.node).filter { !missing.contains($0) }
        for node in unanswered {
            effects.append(.send(RepairID(peer: node, number: id.number), .askHeld(nonce)))
        }
    }

    /// A checkpoint was ordered; only one that is ordered after the cut was reached includes it.
    mutating func checkpointOrdered() {
        if phase == .needsCheckpoint { phase = .checkpointing }
    }

    mutating func checkpointed() {
        if phase == .checkpointing { phase = .reading }
    }

    /// The keys to read next; nil while there are none, or some are being read.
    mutating func nextKeys() -> [MarkKey]? {
        guard phase == .reading, !isReading else { return nil }
        isReading = true
        return batch.prefix(Limits.repairLookUpsCount).map(\.key)
    }

    /// The consents in a damaged peer's rows that this node's records for those keys lack.
    ///
    /// None while a healthy node is missing from the cut, because it may have them. Damaged nodes
    /// may be missing: they give no record with a consent to a pull.
    func unconfirmed(by ours: [Mark?], of peer: NodeID) -> [UnconfirmedConsent] {
        guard isReading, !gaps.isCapped, missing.isSubset(of: damaged.union([peer])) else {
            return []
        }
        var found: [UnconfirmedConsent] = []
        var bytes = 0
        // What does not fit one message is left to the next conversation.
        for (row, mark) in zip(batch, ours) where bytes < Limits.repairMarksBytes {
            guard let mark else { continue }
            let lacked = row.mark.covered.filter { !mark.covers($0) }
            guard !lacked.isEmpty else { continue }
            let consent = UnconfirmedConsent(key: row.key, covered: lacked)
            found.append(consent)
            bytes += consent.encodedBytes
        }
        return found
    }

    /// Takes this node's records for those keys; nil stands for one with a wrong checksum.
    ///
    /// - Returns: the peer's rows that they do not contain.
    mutating func judge(against ours: [Mark?]) -> [RepairRow] {
        guard isReading else { return [] }
        isReading = false
        var lacking: [RepairRow] = []
        for (row, mark) in zip(batch, ours) {
            var merged = mark
            merged?.merge(row.mark)
            if let mark, merged == mark { continue }
            if bugs.has(.judgedByWriteIDs), let mark,
                row.mark.suppressions.allSatisfy({ mark.hasSeen($0.dot) })
            {
                continue
            }
            lacking.append(row)
            if faults.insert(row.key.digest).inserted { faultBytes += UInt64(row.encodedBytes) }
        }
        if !lacking.isEmpty, !missing.isEmpty {
            var uncertain = RepairGaps()
            uncertain.missing = Array(missing)
            gaps.formUnion(uncertain)
        }
        batch = batch.dropFirst(ours.count)
        if batch.isEmpty {
            batch = []
            phase = .idle
        }
        return lacking
    }
}
