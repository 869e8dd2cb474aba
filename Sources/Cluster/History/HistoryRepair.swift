// Repair of history and evidence: the comparison that this node runs, and its answers to peers.
//
// It follows each comparison of suppression records. It reads the tables themselves, not a digest
// in memory, so it also finds rows that were lost or corrupted on disk. Events only record what
// happened; all reading is done in `work`, a bounded amount for each turn of the node loop.

public import Suppression

/// All history repair of one node.
public struct HistoryRepair: Sendable {
    private var run: HistoryRun?
    /// At most one for each peer: a new request replaces the previous one.
    private var requests: [PeerRequest] = []
    /// Where the next partial comparison with a peer continues.
    private var resume: [NodeID: [UInt8]] = [:]
    private var lastNumber: UInt32 = 0
    private var lastTicket: UInt64 = 0
    private let whole: HistoryRange

    /// Prepares comparisons of this range.
    public init(over range: HistoryRange = .all) { whole = range }

    /// Whether `work` has nothing to do.
    public var isIdle: Bool { run == nil && requests.isEmpty }

    /// Starts a comparison, after the previous one has reported.
    ///
    /// With `rowsCount`, it compares about that many rows, and continues where the last partial
    /// comparison stopped.
    public mutating func begin(with peer: NodeID, isDry: Bool, rowsCount: Int? = nil) {
        precondition(run == nil, "one comparison at a time")
        let start: [UInt8]? = rowsCount == nil ? nil : resume.removeValue(forKey: peer)
        run = HistoryRun(
            peer: peer,
            isDry: isDry,
            over: whole,
            from: start ?? whole.start,
            rowsCount: rowsCount ?? .max,
            number: lastNumber
        )
    }

    /// Takes a request or an answer from a peer.
    public mutating func received(_ message: HistoryMessage, number: UInt32, from peer: NodeID) {
        switch message {
        case .open, .compare, .fetch, .offer:
            requests.removeAll { $0.peer == peer }
            requests.append(PeerRequest(peer: peer, number: number, message: message))
        case .opened, .differing, .rows, .merged, .failed:
            if run?.peer == peer { run?.received(message, number: number) }
        }
    }

    /// Takes the result of a `merge` effect; nil if the rows could not be written.
    public mutating func merged(ticket: UInt64, _ counts: HistoryCounts?) {
        run?.merged(ticket: ticket, counts)
        for at in requests.indices { requests[at].merged(ticket: ticket, counts) }
    }

    /// The connection to a peer was closed or replaced, so messages may be lost.
    public mutating func unlinked(_ peer: NodeID) {
        requests.removeAll { $0.peer == peer }
        if run?.peer == peer { run?.fail(.unreachable) }
    }

    /// Does one turn's share of the work, given the writes that the log has committed.
    ///
    /// Call it after every event, and at every tick.
    public mutating func work(
        _ tables: any HistoryTables,
        committed: HeldSet,
        lines: Lines = Lines(),
        now: RunningTime
    ) -> [HistoryEffect] {
        var step = HistoryStep(
            tables: tables,
            committed: committed,
            lines: lines,
            now: now,
            lastTicket: lastTicket
        )
        for at in requests.indices {
            do { try requests[at].work(&step) } catch { requests[at].answer = .failed }
            guard let answer = requests[at].answer else { continue }
            step.effects.append(.send(to: requests[at].peer, number: requests[at].number, answer))
        }
        requests.removeAll { $0.answer != nil }
        do { try run?.work(&step) } catch { run?.fail(.storage) }
        if let ended = run, ended.isOver {
            run = nil
            lastNumber = ended.number
            if let next = ended.resume { resume[ended.peer] = next }
            step.effects.append(.report(ended.report))
        }
        lastTicket = step.lastTicket
        return step.effects
    }
}

/// A peer's request, until it is answered.
private struct PeerRequest: Sendable {
    let peer: NodeID
    let number: UInt32
    let message: HistoryMessage
    var answer: HistoryMessage?
    private var wait: HistoryWait?
    private var ticket: UInt64?
    /// Whether the wait of an `open` includes the peer's writes.
    private var awaitsPeer: Bool = false
    private var comparedCount: Int = 0
    private var differing: [UInt16] = []

    init(peer: NodeID, number: UInt32, message: HistoryMessage) {
        self.peer = peer
        self.number = number
        self.message = message
    }

    mutating func merged(ticket: UInt64, _ counts: HistoryCounts?) {
        guard ticket == self.ticket else { return }
        let isExact: Bool = wait?.isExact ?? false
        answer = counts.map { .merged($0, isExact: isExact) } ?? .failed
    }

    mutating func work(_ step: inout HistoryStep) throws {
        switch message {
        case .open(let fromMillis, let held): try open(fromMillis, held, &step)
        case .compare(let summaries, let isDry): try compare(summaries, isDry: isDry, &step)
        case .fetch(let ranges, let isDry):
            let read = try step.rows(in: ranges, isDry: isDry)
            answer = .rows(read.rows, end: read.end, held: try step.shownWrites())
        case .offer(let rows, let held, let isDry):
            let end: RunningTime = step.now + Limits.repairCatchUpNanos
            if wait == nil { wait = HistoryWait(for: held, until: end) }
            guard ticket == nil, try wait?.isOver(&step) == true else { return }
            ticket = step.merge(rows, isDry: isDry)
        default: answer = .failed
        }
    }

    /// The peer may take over the time from which this node's history is complete, but only if
    /// that history covers every write that the peer has.
    private mutating func open(
        _ peerFromMillis: UInt64,
        _ held: HeldSet,
        _ step: inout HistoryStep
    ) throws {
        if wait == nil {
            awaitsPeer = try step.tables.historyFromMillis() ?? .max < peerFromMillis
            var writes: HeldSet = step.committed
            if awaitsPeer { writes.formUnion(held) }
            wait = HistoryWait(for: writes, until: step.now + Limits.repairCutNanos)
        }
        guard try wait?.isOver(&step) == true else { return }
        let isCovered: Bool = awaitsPeer && wait?.isExact == true
        answer = .opened(fromMillis: isCovered ? try step.tables.historyFromMillis() ?? 0 : 0)
    }

    private mutating func compare(
        _ summaries: [HistorySummary],
        isDry: Bool,
        _ step: inout HistoryStep
    ) throws {
        var left: Int = Limits.historyCoarseRowsCount
        while comparedCount < summaries.count {
            guard left > 0 else { return step.effects.append(.again) }
            let theirs: HistorySummary = summaries[comparedCount]
            // With more rows than the peer has, the summary ends early and differs.
            let ours = try step.summary(of: theirs.range, rowsCount: theirs.count, isDry: isDry)
            if ours != theirs { differing.append(UInt16(comparedCount)) }
            comparedCount += 1
            left -= max(theirs.count, Limits.historyFineRowsCount)
        }
        answer = .differing(differing)
    }
}
