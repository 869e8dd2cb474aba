// One conversation, from either end.
//
//     freezing ──► opening ──► comparing ──► ended
//
// Who has fewer marks gives cells, the other side peels: most often the one that has more knows
// then what to push, and needs no ids on the wire. What goes out in bulk waits in an outbox until
// the window has room and its marks are looked up; what comes in is answered with `took` when the
// judge has room for more, so a slow disk slows the sender and fills no memory.

import Suppression

/// What waits to be sent, made only when there is room.
enum RepairItem: Equatable, Sendable {
    case cells(RepairScope, first: Int, count: Int)
    /// Marks for these ids; `isAnswer` when the peer asked for them.
    case rows([UInt64], isAnswer: Bool, isLast: Bool)
    /// All marks that share a prefix with these ids, which lead to no mark on either side.
    case near([UInt64])
    case shared([UInt64])
    case ids(partition: UInt16)
    case want([UInt64])
}

/// A conversation with one peer.
struct RepairSession: Sendable {
    enum Phase: Equatable { case freezing, opening, comparing, ended }

    let id: RepairID
    let isInitiator: Bool
    let isDry: Bool
    /// `RepairContext.ordersHash` when the conversation began.
    var ordersHash: UInt64? = 0
    var phase = Phase.freezing
    /// The freeze under way was ordered after this conversation began.
    var isFreezeOrdered = false
    /// Damage was found here after it began, so its result proves nothing.
    var isOutdated = false
    var heardAt: RunningTime
    var ours: Sketch?
    var mine = RepairState(digest: MarkDigest(), marksCount: 0, isDamaged: false, isDry: false)
    var theirs: RepairState?
    var peeling: RepairPeeling?
    var judge: RepairJudge
    var tally = RepairTally()
    var counts: RepairCounts?
    var failure: RepairFailure?
    var bytesSent: UInt64 = 0
    var bytesReceived: UInt64 = 0
    private let bugs: SeededBugs
    private var outbox: [RepairItem] = []
    private var outboxStart = 0
    private var inFlight = 0
    private(set) var reading: RepairItem?
    private var storing = 0
    private var hasPushed = false
    /// Messages of rows that the judge had no room behind; the peer waits for their `took`.
    private var untaken = 0
    /// How many answers led to the present one, and to those that are asked for, in their order.
    private var depth: UInt16 = 0
    private var askedDepths: [UInt16] = []
    private var deepest: UInt16 = 0

    init(_ id: RepairID, isInitiator: Bool, isDry: Bool, now: RunningTime, bugs: SeededBugs) {
        judge = RepairJudge(bugs: bugs)
        self.id = id
        self.bugs = bugs
        self.isInitiator = isInitiator
        self.isDry = isDry
        heardAt = now
    }

    /// Whether both sides have the same marks, writes in flight aside.
    var isEqual: Bool {
        if theirs?.digest == mine.digest { return true }
        guard let counts else { return false }
        return counts.differences == 0 && counts.gaps == RepairGaps()
    }

    /// Whether each side has merged every suppression of the other.
    var hasExchangedAll: Bool {
        guard failure == nil, !isOutdated else { return false }
        guard !isEqual else { return true }
        guard !isDry, let gaps = counts?.gaps else { return false }
        return !gaps.isCapped && !gaps.hasDamage
    }

    /// Opening; each answer that had to be waited for; and the push that is taken, or, when the
    /// peer opened, what it got for the cells that it gave.
    var roundTrips: UInt16 { 1 + deepest + (hasPushed || !isInitiator ? 1 : 0) }

    /// Whether nothing of ours is under way any more.
    var isQuiet: Bool {
        outboxStart == outbox.count && inFlight == 0 && reading == nil && storing == 0
    }

    // MARK: out

    mutating func send(_ message: RepairMessage, _ effects: inout [RepairEffect]) {
        bytesSent += UInt64(message.encodedBytes)
        if message.isBulk { inFlight += 1 }
        if message.isQuestion {
            askedDepths.append(depth + 1)
            deepest = max(deepest, depth + 1)
        }
        effects.append(.send(id, message))
    }

    mutating func queue(_ item: RepairItem) { outbox.append(item) }

    /// Sends what there is room for.
    mutating func pump(_ budget: inout Int, _ effects: inout [RepairEffect]) {
        while phase == .comparing, inFlight < Limits.repairWindowCount, budget > 0, reading == nil,
            outboxStart < outbox.count
        {
            let item = outbox[outboxStart]
            outboxStart += 1
            if outboxStart > 1_024 {
                outbox.removeFirst(outboxStart)
                outboxStart = 0
            }
            budget -= 1
            switch item {
            case .cells(let scope, let first, let count):
                guard let cells = ours?.cells(scope, first..<first + count) else { continue }
                send(.cells(scope, first: UInt16(first), cells), &effects)
            case .rows(let ids, let isAnswer, _):
                reading = item
                // What the peer wants may have been merged with what it pushed just before.
                effects.append(.lookUp(id, ids, orChanged: isAnswer))
            case .near(let ids):
                reading = item
                effects.append(.lookUp(id, ids, orChanged: true))
            case .shared(let keys): send(.shared(keys), &effects)
            case .ids(let partition):
                reading = item
                effects.append(.list(id, partition: Int(partition)))
            case .want(let ids): send(.want(ids), &effects)
            }
        }
        if peeling == nil { tellVerdict(&effects) } else { finishIfSettled(&effects) }
    }

    /// Lets the judge go on, and takes more rows when it has room again.
    mutating func judgeOn(
        _ context: RepairContext,
        cuts: inout RepairCuts,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard phase == .comparing else { return }
        judge.advance(id, context, cuts: &cuts, now: now, &effects)
        while untaken > 0, judge.hasRoom {
            untaken -= 1
            send(.took, &effects)
        }
        if storing < Limits.repairWindowCount, let keys = judge.nextKeys() {
            effects.append(.read(id, keys))
        }
    }

    // MARK: in

    mutating func opened(with theirs: RepairState, _ effects: inout [RepairEffect]) {
        self.theirs = theirs
        guard theirs.digest != mine.digest else {
            phase = .ended
            return
        }
        phase = .comparing
        // The side with fewer marks gives cells; at a tie the one that was asked.
        let isGiving =
            mine.marksCount == theirs.marksCount
            ? !isInitiator : mine.marksCount < theirs.marksCount
        if !isGiving { peeling = RepairPeeling() }
    }

    /// By how much the numbers of marks differ: exact when one side has all that the other has.
    private var distance: Int {
        guard let theirs else { return 0 }
        let (less, more) = (
            min(mine.marksCount, theirs.marksCount), max(mine.marksCount, theirs.marksCount)
        )
        return Int(clamping: more - less)
    }

    /// The side that gives begins, without being asked.
    mutating func giveFirst(estimate: Int) {
        // The estimate is out by half now and then; the distance is exact if one side has it all.
        let guess = estimate > 2 * distance ? estimate : distance
        var count = chunk(for: guess)
        if guess > Limits.repairGlobalDifferencesCount {
            let each = RepairPeeling.partitionChunk(for: guess)
            for some in RepairPeeling.portions {
                queue(.cells(.partitions(some), first: 0, count: each))
            }
            count = Suppression.Limits.sketchCellsCount
        }
        queue(.cells(.global, first: 0, count: count))
    }

    private func chunk(for guess: Int) -> Int {
        min(
            Suppression.Limits.sketchCellsCount,
            max(Limits.repairSmallestChunkCount, RepairPeeling.globalChunk(for: guess))
        )
    }

    /// Counts a message. The peer answers questions in their order.
    mutating func heard(_ message: RepairMessage, now: RunningTime) {
        heardAt = now
        bytesReceived += UInt64(message.encodedBytes)
        if message == .took { inFlight = max(0, inFlight - 1) }
        if message.isLastAnswer, !askedDepths.isEmpty { depth = askedDepths.removeFirst() }
    }

    /// Takes a message of the comparison.
    mutating func take(_ message: RepairMessage, _ effects: inout [RepairEffect]) {
        switch message {
        case .cells(let scope, let first, let cells):
            send(.took, &effects)
            guard peeling != nil, let ours else { return end(.confused, &effects) }
            peeling?.take(cells, of: scope, first: Int(first), ours)
            peel(&effects)
        case .more(let scope, let first, let count):
            guard peeling == nil else { return end(.confused, &effects) }
            queue(.cells(scope, first: Int(first), count: Int(count)))
        case .want(let ids):
            send(.took, &effects)
            queueRows(ids, isAnswer: true)
        case .marks(let rows, let isLast): take(rows, isLast: isLast, &effects)
        case .list(let partition): queue(.ids(partition: partition))
        case .ids(let partition, let ids, let isLast):
            send(.took, &effects)
            guard let step = peeling?.listed(theirs: ids, partition, isLast: isLast) else { return }
            carryOut(step, &effects)
        case .done:
            guard peeling == nil else { return end(.confused, &effects) }
            tally.isClosing = true
        case .unresolved(let ids):
            guard peeling != nil, ids.count <= Limits.repairLookUpsCount else {
                return end(.confused, &effects)
            }
            if !bugs.has(.changedRecordsSkipped) { queue(.near(ids)) }
        case .shared(let keys):
            send(.took, &effects)
            guard tally.sharedKeys.count < Limits.repairDifferencesCount else { return }
            tally.sharedKeys.formUnion(keys)
        case .verdict(let counts): take(verdict: counts, &effects)
        case .refused(let cause):
            failure =
                switch cause {
                case .notReady: .notReady
                case .busy: .busy
                case .confused: .confused
                }
            phase = .ended
        case .open, .opened: end(.confused, &effects)
        case .took, .askHeld, .held, .unconfirmed, .verify, .verified: break
        }
    }

    /// Ends the conversation so that its initiator tries again, and tells a peer that waits.
    mutating func postpone(_ effects: inout [RepairEffect]) {
        if !isInitiator || phase != .freezing { send(.refused(.notReady), &effects) }
        failure = .notReady
        phase = .ended
    }

    mutating func end(_ cause: RepairRefusal, _ effects: inout [RepairEffect]) {
        failure = .confused
        phase = .ended
        send(.refused(cause), &effects)
    }

    private mutating func take(
        _ rows: [RepairRow],
        isLast: Bool,
        _ effects: inout [RepairEffect]
    ) {
        if peeling != nil { peeling?.got(rows, isLast: isLast) }
        guard untaken < Limits.repairUntakenCount else { return end(.confused, &effects) }
        let ignoresConsents = bugs.has(.falseConsentKept) && theirs?.isDamaged == true
        judge.add(ignoresConsents ? rows.compactMap(\.suppressing) : rows)
        untaken += 1
    }

    private mutating func merge(_ rows: [RepairRow], _ effects: inout [RepairEffect]) {
        // Whose marks are in doubt may add a reason not to write to somebody, and lift none.
        let isDoubted = theirs?.isDamaged ?? true
        let trusted = isDoubted ? rows.compactMap(\.suppressing) : rows
        guard !isDry, !trusted.isEmpty else { return }
        storing += 1
        effects.append(.merge(id, trusted))
    }

    /// This node's marks for the keys that the judge asked for were read.
    mutating func read(_ ours: [Mark?], now: RunningTime, _ effects: inout [RepairEffect]) {
        heardAt = now
        if !isDry, !isOutdated, !mine.isDamaged, theirs?.isDamaged == true {
            let consents: [UnconfirmedConsent] = judge.unconfirmed(by: ours, of: id.peer)
            if !consents.isEmpty { send(.unconfirmed(consents), &effects) }
        }
        merge(judge.judge(against: ours), &effects)
    }

    /// What was merged is committed.
    mutating func stored(now: RunningTime) {
        guard storing > 0 else { return }
        heardAt = now
        storing -= 1
    }

    // MARK: reads

    private mutating func queueRows(_ ids: [UInt64], isAnswer: Bool) {
        // Neighbouring IDs are found with one seek in each tenant.
        var rest = ids.sorted()[...]
        while !rest.isEmpty {
            let part = rest.prefix(Limits.repairLookUpsCount)
            rest = rest.dropFirst(part.count)
            queue(.rows(Array(part), isAnswer: isAnswer, isLast: rest.isEmpty))
        }
    }

    /// The look-up under way has ended.
    mutating func found(
        _ found: [RepairFound],
        _ gaps: RepairGaps,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        let rows = found.map(\.row)
        let here = Set(found.filter(\.isExact).map(\.id))
        switch reading {
        case .rows(let ids, true, let isLast):
            tally.sentKeys.formUnion(rows.map(\.key.digest))
            let unresolved = ids.filter { !here.contains($0) }
            if !unresolved.isEmpty { send(.unresolved(unresolved), &effects) }
            give(rows, isLast: isLast, &effects)
        case .rows(let ids, false, _):
            peeling?.missing.append(contentsOf: ids.filter { !here.contains($0) })
            push(rows, &effects)
        case .near: push(rows, &effects)
        default: return
        }
        reading = nil
        heardAt = now
        judge.gaps.formUnion(gaps)
    }

    private mutating func push(_ rows: [RepairRow], _ effects: inout [RepairEffect]) {
        peeling?.given(rows)
        // Only the peer can tell whether it lacks them, in a dry run too.
        if !rows.isEmpty {
            hasPushed = true
            give(rows, isLast: false, &effects)
        }
    }

    private mutating func give(
        _ rows: [RepairRow],
        isLast: Bool,
        _ effects: inout [RepairEffect]
    ) {
        var part: [RepairRow] = []
        var bytes = 0
        for row in rows {
            part.append(row)
            bytes += row.encodedBytes
            guard bytes >= Limits.repairMarksBytes else { continue }
            send(.marks(part, isLast: false), &effects)
            part = []
            bytes = 0
        }
        if isLast || !part.isEmpty { send(.marks(part, isLast: isLast), &effects) }
    }

    /// The ids of a partition were read.
    mutating func listed(_ ids: [UInt64], now: RunningTime, _ effects: inout [RepairEffect]) {
        guard case .ids(let partition)? = reading else { return }
        reading = nil
        heardAt = now
        if peeling != nil {
            guard let step = peeling?.listed(ours: ids, partition) else { return }
            return carryOut(step, &effects)
        }
        var rest = ids[...]
        repeat {
            let part = rest.prefix(Limits.repairIDsCount)
            rest = rest.dropFirst(part.count)
            send(.ids(partition: partition, Array(part), isLast: rest.isEmpty), &effects)
        } while !rest.isEmpty
    }

    // MARK: peeling

    /// A turn's share of it.
    mutating func peel(_ effects: inout [RepairEffect]) {
        guard phase == .comparing, peeling?.isPeeling == true else { return }
        let distance = distance
        if let step = peeling?.goOn(distance: distance) { return carryOut(step, &effects) }
        effects.append(.again)
    }

    private mutating func carryOut(_ step: RepairPeeling.Step, _ effects: inout [RepairEffect]) {
        var decoded = step.decoded
        if bugs.has(.repairSkipsLastPartition) {
            let last = Suppression.Limits.sketchPartitionsCount - 1
            decoded.removeAll { Sketch.partition(of: $0) == last }
        }
        queueRows(decoded, isAnswer: false)
        for (scope, first, count) in step.asks {
            send(.more(scope, first: UInt16(first), count: UInt16(count)), &effects)
        }
        for partition in step.lists {
            send(.list(partition: partition), &effects)
            queue(.ids(partition: partition))
        }
    }

    /// The peeling side asks for what it lacks, once it knows all of it, and says when all is done.
    private mutating func finishIfSettled(_ effects: inout [RepairEffect]) {
        guard phase == .comparing, var peeling, isQuiet, peeling.awaitedCount == 0,
            !peeling.isPeeling
        else { return }
        if !peeling.missing.isEmpty {
            let ids = peeling.takeMissing()
            self.peeling = peeling
            var rest = ids[...]
            while !rest.isEmpty {
                let part = rest.prefix(Limits.repairIDsCount)
                rest = rest.dropFirst(part.count)
                self.peeling?.wantsCount += 1
                queue(.want(Array(part)))
            }
            var budget = Limits.repairWindowCount
            return pump(&budget, &effects)
        }
        if peeling.wantsCount == 0 { close(peeling, &effects) }
    }
}

extension Sketch {
    /// The same cells of each sketch of a scope, one after another.
    func cells(_ scope: RepairScope, _ range: Range<Int>) -> SketchCells {
        switch scope {
        case .global: return cells(range)
        case .partitions(let partitions):
            var all = SketchCells()
            for partition in partitions {
                let part = cells(range, of: Int(partition))
                for cell in 0..<part.count {
                    all.append(sum: part.sums[cell], check: part.checks[cell])
                }
            }
            return all
        }
    }
}
