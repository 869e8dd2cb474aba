// One comparison of history and evidence, on the node that started it.
//
//     open      both nodes checkpoint
//     compare   summaries of 1,024 rows each; where one differs, summaries of 32 rows
//     fetch     the peer's rows of the small ranges that still differ
//     merge     rows that only the peer has go to this node, and the others are offered to the peer
//
// Ranges are handled in ascending order, so memory does not grow with the tables.

import Suppression

/// The initiator's side of a comparison.
struct HistoryRun: Sendable {
    /// What to do next with a range.
    private enum Level: Sendable { case coarse, fine, fetch }

    private enum Phase: Sendable {
        case starting
        case working
        /// The request is sent.
        case asking(HistoryMessage)
        /// Its answer has come.
        case answered(HistoryMessage, HistoryMessage)
        /// The rows are merged here when the wait is over.
        case waiting(HistoryWait, [HistoryRow])
        case merging(ticket: UInt64)
    }

    let peer: NodeID
    private(set) var report: HistoryComparison
    private(set) var isOver: Bool = false
    /// The number of the last request.
    private(set) var number: UInt32
    /// Where the next comparison must continue; nil if this one reaches the end.
    private(set) var resume: [UInt8]?

    private var phase: Phase = .starting
    private var since: RunningTime = .distantPast
    private var pending: [(range: HistoryRange, level: Level)]
    private var rowsLeft: Int
    private let isFromStart: Bool
    /// The summaries of the next request, and their level.
    private var summaries: [HistorySummary] = []
    private var level: Level = .coarse
    private var toMergeHere: [HistoryRow] = []
    private var toOffer: [HistoryRow] = []
    /// What the tables must show before the next merge here, or before the first summary.
    private var awaited: HeldSet = HeldSet()
    /// False once a wait has failed; later merges then do not wait.
    private var isExact: Bool = true
    private var fromMillis: (own: UInt64, peer: UInt64) = (0, 0)

    init(
        peer: NodeID,
        isDry: Bool,
        over whole: HistoryRange,
        from start: [UInt8],
        rowsCount: Int,
        number: UInt32
    ) {
        self.peer = peer
        self.number = number
        report = HistoryComparison(isDry: isDry)
        pending = [(HistoryRange(start: start, end: whole.end), .coarse)]
        rowsLeft = rowsCount
        isFromStart = start == whole.start
    }

    mutating func received(_ answer: HistoryMessage, number: UInt32) {
        guard number == self.number, case .asking(let request) = phase else { return }
        phase = .answered(request, answer)
    }

    mutating func merged(ticket: UInt64, _ counts: HistoryCounts?) {
        guard case .merging(ticket) = phase else { return }
        guard let counts else { return fail(.storage) }
        report.here.add(counts)
        phase = .working
    }

    mutating func fail(_ failure: RepairFailure) {
        report.failure = failure
        isOver = true
    }

    /// Does one turn's share of the work.
    mutating func work(_ step: inout HistoryStep) throws {
        guard !isOver else { return }
        switch phase {
        case .starting:
            // The time is read first: every write that it accounts for is then in the held set.
            let isSmall: Bool = step.committed.intervalCount <= Limits.historyHeldIntervalsCount
            fromMillis.own = isSmall ? try step.tables.historyFromMillis() ?? 0 : 0
            step.effects.append(.checkpoint)
            awaited = step.committed
            let held: HeldSet = isSmall ? step.committed : HeldSet()
            ask(.open(fromMillis: fromMillis.own, held: held), &step)
        case .asking, .merging:
            let nanos: UInt64 = Limits.repairSilenceNanos + step.lines.lagNanos(of: peer)
            if step.now >= since + nanos { fail(.silent) }
        case .answered(let request, let answer):
            phase = .working
            try take(answer, to: request, &step)
            step.effects.append(.again)
        case .waiting(var wait, let rows):
            guard try wait.isOver(&step) else { return phase = .waiting(wait, rows) }
            isExact = isExact && wait.isExact
            since = step.now
            phase = .working
            if rows.isEmpty { return step.effects.append(.again) }
            phase = .merging(ticket: step.merge(rows, isDry: report.isDry))
        case .working: try advance(&step)
        }
    }

    private mutating func ask(_ request: HistoryMessage, _ step: inout HistoryStep) {
        number = (number + 1) % (1 << 31)  // `SettingsRepair` uses the highest bit
        since = step.now
        phase = .asking(request)
        step.effects.append(.send(to: peer, number: number, request))
    }

    private mutating func wait(toMerge rows: [HistoryRow], _ step: inout HistoryStep) {
        let end: RunningTime = step.now + Limits.repairCatchUpNanos
        let writes: HeldSet = isExact ? awaited : HeldSet()
        phase = .waiting(HistoryWait(for: writes, until: end), rows)
        step.effects.append(.again)
    }

    private mutating func advance(_ step: inout HistoryStep) throws {
        if let rows = toMergeHere.takeBatch(isLast: pending.isEmpty) {
            return wait(toMerge: rows, &step)
        }
        if let rows = toOffer.takeBatch(isLast: pending.isEmpty) {
            let held: HeldSet = isExact ? try step.shownWrites() : HeldSet()
            return ask(.offer(rows, held: held, isDry: report.isDry), &step)
        }
        guard let next = pending.first else { return finish(&step) }
        level = next.level
        guard level == .fetch else { return try summarize(&step) }
        let ranges: [HistoryRange] = pending.prefix(Limits.historyFetchRangesCount)
            .prefix { $0.level == .fetch }.map(\.range)
        pending.removeFirst(ranges.count)
        ask(.fetch(ranges, isDry: report.isDry), &step)
    }

    private mutating func summarize(_ step: inout HistoryStep) throws {
        let size: Int =
            level == .coarse ? Limits.historyCoarseRowsCount : Limits.historyFineRowsCount
        for _ in 0..<Limits.historyCoarseRowsCount / size {
            let range: HistoryRange = pending.removeFirst().range
            let summary = try step.summary(of: range, rowsCount: size, isDry: report.isDry)
            summaries.append(summary)
            if level == .coarse { rowsLeft -= summary.count }
            let rest = HistoryRange(start: summary.range.end, end: range.end)
            if rest.start != rest.end, level == .coarse, rowsLeft <= 0 {
                resume = rest.start
            } else if rest.start != rest.end {
                pending.insert((rest, level), at: 0)
            }
            if pending.first?.level != level || summaries.count == Limits.historySummariesCount {
                ask(.compare(summaries, isDry: report.isDry), &step)
                summaries = []
                return
            }
        }
        step.effects.append(.again)
    }

    private mutating func take(
        _ answer: HistoryMessage,
        to request: HistoryMessage,
        _ step: inout HistoryStep
    ) throws {
        switch (request, answer) {
        case (.open, .opened(let millis)):
            fromMillis.peer = millis
            wait(toMerge: [], &step)
        case (.compare(let sent, _), .differing(let indices)):
            let differing: Set<Int> = Set(indices.map { Int($0) })
            var found: [(range: HistoryRange, level: Level)] = []
            for (index, summary) in sent.enumerated() where differing.contains(index) {
                let isSmall: Bool = summary.count <= Limits.historyFineRowsCount
                found.append((summary.range, isSmall ? .fetch : .fine))
            }
            pending.insert(contentsOf: found, at: 0)
        case (.fetch(let ranges, _), .rows(let rows, let end, let held)):
            guard ranges[0].start.lexicographicallyPrecedes(end) else { return fail(.confused) }
            awaited = held
            try collect(rows, in: ranges, before: end, &step)
        case (.offer, .merged(let counts, let isCountExact)):
            report.there.add(counts)
            isExact = isExact && isCountExact
        case (_, .failed): fail(.storage)
        default: fail(.confused)
        }
    }

    /// Sets aside the rows that differ, as far as both nodes have read, and requeues the rest.
    private mutating func collect(
        _ rows: [HistoryRow],
        in ranges: [HistoryRange],
        before peerEnd: [UInt8],
        _ step: inout HistoryStep
    ) throws {
        let own = try step.rows(in: ranges, isDry: report.isDry)
        let end: [UInt8] = own.end.lexicographicallyPrecedes(peerEnd) ? own.end : peerEnd
        let ours: [HistoryRow] = own.rows.filter { $0.position.lexicographicallyPrecedes(end) }
        let theirs: [HistoryRow] = rows.filter { $0.position.lexicographicallyPrecedes(end) }
        toMergeHere += theirs.subtracting(ours)
        toOffer += ours.subtracting(theirs)
        var rest: [(range: HistoryRange, level: Level)] = []
        for range in ranges where end.lexicographicallyPrecedes(range.end) {
            let start: [UInt8] = range.start.lexicographicallyPrecedes(end) ? end : range.start
            rest.append((HistoryRange(start: start, end: range.end), .fetch))
        }
        pending.insert(contentsOf: rest, at: 0)
    }

    private mutating func finish(_ step: inout HistoryStep) {
        isOver = true
        if !isExact, report.here.missing + report.there.missing > 0 { report.failure = .incomplete }
        let hasAllRows: Bool = isFromStart && resume == nil && !report.isDry
        if hasAllRows, fromMillis.peer > 0, fromMillis.peer < fromMillis.own {
            step.effects.append(.extend(fromMillis: fromMillis.own, toMillis: fromMillis.peer))
        }
    }
}

extension [HistoryRow] {
    /// The rows that `others` does not have with the same value.
    fileprivate func subtracting(_ others: [HistoryRow]) -> [HistoryRow] {
        var values: [[UInt8]: [UInt8]] = [:]
        for row in others { values[row.position] = row.value }
        return filter { values[$0.position] != $0.value }
    }

    /// Removes the rows to merge now; nil while it is better to collect more.
    ///
    /// Retention judges the rows of a group together, so the last group waits for its other rows.
    fileprivate mutating func takeBatch(isLast: Bool) -> [HistoryRow]? {
        guard let group = last?.group,
            isLast || reduce(0, { $0 + $1.byteCount }) >= Limits.historyRowsBytes
        else { return nil }
        let before: Int? = isLast ? nil : lastIndex { $0.group != group }
        let batch: [HistoryRow] = Array(prefix(before.map { $0 + 1 } ?? count))
        removeFirst(batch.count)
        return batch
    }
}
