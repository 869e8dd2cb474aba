// Repair: two nodes find out by what their marks differ, and mend it, in close to the fewest bytes.
//
//     asked ──► run with one peer: conversation, mended? ──► conversation that proves it ──► report
//     open from a peer ──► its guest, answered from a frozen copy of our own sketch
//
// A pure value beside the Core: it decides what is compared and what is sent; the Core's log takes
// what comes (CoreRepair.swift), so a mark that repair brings is committed, shown and checkpointed
// as any other. Layer 1, held sets and pulls, never stops and is not part of this: a run begins
// from a sketch that shows all that was committed, and compares once more after each mending.
// RepairJudge.swift tells lost records from writes in flight (DESIGN 7).
//
// Two nodes compare only while they have the same purge orders and have finished deleting.
// Otherwise each purged record would count as lost, and be copied back. A comparison also waits
// while this node catches up over the same slow line (SlowDonors.swift).
//
// Both sides freeze a copy first, because live cells do not decode. Everything is bounded: guests,
// windows, bulk messages a tick, differences a conversation, rounds a run, and how long anybody is
// waited for.

public import Suppression

/// All comparisons of one node.
public struct Repair: Sendable {
    private struct Run {
        var report: RepairReport
        let isDry: Bool
        let roundsMost: Int
        let beganAt: RunningTime
        var roundsCount = 0
        var nextAt: RunningTime
        var id: RepairID?
        /// The sketch is still being read: tried again until then.
        var patience: Deadline
    }

    private let own: NodeID
    private var isDamaged: Bool
    private var isJoining = false
    private var run: Run?
    private var sessions: [RepairSession] = []
    private var isFreezing = false
    private var nextNumber: UInt32 = 0
    private var cuts = RepairCuts()
    private var budget = Limits.repairMessagesPerTickCount
    private let bugs: SeededBugs

    /// - Parameters:
    ///   - own: this node.
    ///   - isDamaged: its marks are not those that it wrote.
    ///   - bugs: rules left out on purpose, in a debug build only.
    public init(own: NodeID, isDamaged: Bool, bugs: SeededBugs = SeededBugs()) {
        self.own = own
        self.bugs = bugs
        self.isDamaged = isDamaged
    }

    /// Whether a run is under way; the next must wait.
    public var isBusy: Bool { run != nil }

    /// Conversations, for tests and for whoever asks why memory is in use.
    public var conversationsCount: Int { sessions.count }

    /// Differences that the present conversation of the run has found, and those that are settled;
    /// the side that gives cells learns of them only at the end.
    public var progress: (found: Int, settled: Int) {
        guard let id = run?.id, let session = sessions.first(where: { $0.id == id }),
            let peeling = session.peeling
        else { return (0, 0) }
        return peeling.progress
    }

    /// Whether a conversation waits for the own log to commit the writes of a cut.
    public var isCatchingUp: Bool { sessions.contains { $0.judge.phase == .catchingUp } }

    /// Takes one event and appends what must be done.
    public mutating func step(
        _ event: RepairEvent,
        in context: RepairContext,
        now: RunningTime,
        into effects: inout [RepairEffect]
    ) {
        if !bugs.has(.comparisonOutlivesOrder) { endOutdated(context, now, &effects) }
        switch event {
        case .asked(let peer, let isDry, let rounds): begin(peer, isDry, rounds, now: now)
        case .frozen(let sketch, let marksCount):
            isFreezing = false
            for at in sessions.indices {
                let isJudging = sessions[at].judge.phase == .checkpointing
                let isAwaited = sessions[at].phase == .freezing && sessions[at].isFreezeOrdered
                if isAwaited || isJudging && sketch == nil {
                    frozen(at, sketch, marksCount, now: now, &effects)
                }
                sessions[at].judge.checkpointed()
            }
        case .received(let id, .askHeld(let nonce)):
            // Of a damaged state, only the writes of this run are known to be whole.
            let held = isDamaged ? context.held.only(context.own) : context.held
            let told = held.prefix(intervals: Limits.heldMessageIntervalsCount)
            effects.append(.send(id, .held(nonce, told, isDamaged: isDamaged)))
            with(id) { $0.heardAt = now }
        case .received(let id, .held(let nonce, let held, let isDamaged)):
            for at in sessions.indices {
                sessions[at].judge.told(held, by: id.peer, isDamaged: isDamaged, nonce: nonce)
            }
        case .received(let id, .unconfirmed(let consents)): drop(consents, of: id, &effects)
        case .received(let id, .open(let state)):
            let hash: UInt64? = context.ordersHashUnlessBusy(with: id.peer)
            opened(id, state, ordersHash: hash, now: now, &effects)
        case .received(let id, let message): received(id, message, now: now, &effects)
        case .found(let id, let found, let gaps):
            with(id) { $0.found(found, gaps, now: now, &effects) }
        case .read(let id, let ours):
            with(id) { $0.read(ours, now: now, &effects) }
        case .listed(let id, let ids):
            with(id) { $0.listed(ids, now: now, &effects) }
        case .stored(let id):
            with(id) { $0.stored(now: now) }
        case .unlinked(let node):
            for at in sessions.indices where sessions[at].id.peer == node {
                sessions[at].failure = .unreachable
                sessions[at].phase = .ended
            }
            if run?.id == nil, run?.report.peer == node { finish(.unreachable, now, &effects) }
        case .damaged(let isDamaged):
            self.isDamaged = isDamaged
            for at in sessions.indices where isDamaged { sessions[at].isOutdated = true }
        case .turned: for at in sessions.indices { sessions[at].peel(&effects) }
        case .joining(let isJoining): self.isJoining = isJoining
        case .ticked:
            budget = Limits.repairMessagesPerTickCount
            giveUpSilent(context.lines, now)
        }
        for at in sessions.indices {
            sessions[at].judgeOn(context, cuts: &cuts, now: now, &effects)
            sessions[at].pump(&budget, &effects)
        }
        settleEnded(now, &effects)
        goOn(context, now, &effects)
        freezeIfNeeded(&effects)
    }

    private mutating func with(_ id: RepairID, _ body: (inout RepairSession) -> Void) {
        guard let at = sessions.firstIndex(where: { $0.id == id }) else { return }
        body(&sessions[at])
    }

    /// A healthy peer lacks consents that this damaged node has, so they may be corruption.
    ///
    /// A false consent swallows every opt-out that it covers, also one that arrived after the
    /// damage was found. So no comparison that began before the removal proves anything.
    private mutating func drop(
        _ consents: [UnconfirmedConsent],
        of id: RepairID,
        _ effects: inout [RepairEffect]
    ) {
        guard isDamaged, let session = sessions.first(where: { $0.id == id }), !session.isDry,
            session.mine.isDamaged, session.theirs?.isDamaged == false
        else { return }
        for at in sessions.indices { sessions[at].isOutdated = true }
        effects.append(.drop(consents))
    }

    // MARK: the run

    private mutating func begin(_ peer: NodeID, _ isDry: Bool, _ rounds: Int, now: RunningTime) {
        precondition(run == nil, "one run at a time")
        run = Run(
            report: RepairReport(peer: peer),
            isDry: isDry,
            roundsMost: rounds,
            beganAt: now,
            nextAt: now,
            patience: Deadline(after: Limits.repairSilenceNanos, from: now)
        )
    }

    /// The next conversation of the run, when it is time.
    private mutating func goOn(
        _ context: RepairContext,
        _ now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard let current = run, current.id == nil, now >= current.nextAt else { return }
        nextNumber += 1
        let peer = current.report.peer
        let id = RepairID(peer: peer, number: nextNumber * 2 + (own < peer ? 0 : 1))
        var session: RepairSession = RepairSession(
            id,
            isInitiator: true,
            isDry: current.isDry,
            now: now,
            bugs: bugs
        )
        session.ordersHash = context.ordersHashUnlessBusy(with: peer)
        if session.ordersHash == nil { session.postpone(&effects) }
        sessions.append(session)
        run?.id = id
        run?.roundsCount += 1
    }

    private mutating func freezeIfNeeded(_ effects: inout [RepairEffect]) {
        let isNeeded = sessions.contains {
            $0.phase == .freezing || $0.judge.phase == .needsCheckpoint
        }
        guard !isFreezing, isNeeded else { return }
        isFreezing = true
        for at in sessions.indices {
            sessions[at].isFreezeOrdered = true
            sessions[at].judge.checkpointOrdered()
        }
        effects.append(.freeze)
    }

    private mutating func frozen(
        _ at: Int,
        _ sketch: Sketch?,
        _ marksCount: UInt64,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard let sketch else { return sessions[at].postpone(&effects) }
        sessions[at].heardAt = now
        sessions[at].ours = sketch
        sessions[at].mine = RepairState(
            digest: sketch.digest,
            marksCount: marksCount,
            isDamaged: isDamaged || isJoining,
            isDry: sessions[at].isDry,
            ordersHash: sessions[at].ordersHash ?? 0
        )
        if sessions[at].isInitiator {
            sessions[at].phase = .opening
            sessions[at].send(.open(sessions[at].mine), &effects)
        } else if let theirs = sessions[at].theirs {
            answer(at, sketch, theirs, &effects)
        }
    }

    // MARK: guests

    private mutating func received(
        _ id: RepairID,
        _ message: RepairMessage,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard let at = sessions.firstIndex(where: { $0.id == id }) else {
            // Of a conversation that has ended here; only an answer to an answer could go on.
            return
        }
        sessions[at].heard(message, now: now)
        switch (sessions[at].phase, message) {
        case (.opening, .opened(let theirs, let samples)):
            sessions[at].opened(with: theirs, &effects)
            guard sessions[at].phase == .comparing, let ours = sessions[at].ours else { return }
            if sessions[at].peeling != nil {
                sessions[at].peeling?.observe(samples, ours)
            } else {
                var estimate = DifferenceEstimate()
                for (cell, check) in zip(SketchSamples.cells, samples) {
                    let mine = ours.cells(cell..<cell + 1).checks[0]
                    estimate.observe(cell: cell, isEmpty: mine == check)
                }
                sessions[at].giveFirst(estimate: estimate.count)
            }
        case (.opening, .refused), (.comparing, _): sessions[at].take(message, &effects)
        case (.freezing, _), (.opening, _), (.ended, _): break
        }
    }

    private mutating func opened(
        _ id: RepairID,
        _ state: RepairState,
        ordersHash: UInt64?,
        now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        // A guest that begins anew has given up what it began before.
        sessions.removeAll { !$0.isInitiator && $0.id.peer == id.peer }
        let isTheirs = (id.number % 2 == 0) == (id.peer < own)
        var guest = RepairSession(id, isInitiator: false, isDry: state.isDry, now: now, bugs: bugs)
        guest.heard(.open(state), now: now)
        // All that is not here yet would count as a difference, and be pushed a second time.
        guard !isJoining || !isTheirs else { return guest.send(.refused(.busy), &effects) }
        guard isTheirs, sessions.count(where: { !$0.isInitiator }) < Limits.repairGuestsCount
        else { return guest.send(.refused(isTheirs ? .busy : .confused), &effects) }
        guard state.usesCuts else { return guest.postpone(&effects) }
        guard let ordersHash, ordersHash == state.ordersHash || bugs.has(.comparesAcrossOrders)
        else { return guest.postpone(&effects) }
        guest.ordersHash = ordersHash
        guest.theirs = state
        sessions.append(guest)
    }

    private mutating func answer(
        _ at: Int,
        _ sketch: Sketch,
        _ theirs: RepairState,
        _ effects: inout [RepairEffect]
    ) {
        sessions[at].opened(with: theirs, &effects)
        var samples: [UInt16] = []
        if sessions[at].phase == .comparing {
            samples = SketchSamples.cells.map { sketch.cells($0..<$0 + 1).checks[0] }
        }
        sessions[at].send(.opened(sessions[at].mine, samples: samples), &effects)
        if sessions[at].phase == .comparing, sessions[at].peeling == nil {
            sessions[at].giveFirst(estimate: 0)
        }
    }

    // MARK: ends

    /// Ends the conversations that began before a purge order or a slow pull, before they take
    /// another event.
    private mutating func endOutdated(
        _ context: RepairContext,
        _ now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        for at in sessions.indices where sessions[at].phase != .ended {
            let hash: UInt64? = context.ordersHashUnlessBusy(with: sessions[at].id.peer)
            if sessions[at].ordersHash != hash { sessions[at].postpone(&effects) }
        }
        settleEnded(now, &effects)
    }

    private mutating func giveUpSilent(_ lines: Lines, _ now: RunningTime) {
        for at in sessions.indices {
            let nanos: UInt64 = Limits.repairSilenceNanos + lines.lagNanos(of: sessions[at].id.peer)
            guard now >= sessions[at].heardAt + nanos else { continue }
            sessions[at].failure = .silent
            sessions[at].phase = .ended
        }
    }

    private mutating func settleEnded(_ now: RunningTime, _ effects: inout [RepairEffect]) {
        let ended = sessions.filter { $0.phase == .ended }
        guard !ended.isEmpty else { return }
        sessions.removeAll { $0.phase == .ended }
        for session in ended {
            let isSound = session.theirs?.isDamaged == false && !session.isOutdated
            if session.failure == nil, session.isEqual, isSound {
                effects.append(.proved(session.id.peer, isAsked: session.isInitiator))
            }
            if isDamaged, session.theirs?.isDamaged == true, session.hasExchangedAll {
                effects.append(.exchanged(session.id.peer))
            }
            if session.id == run?.id { settle(session, now, &effects) }
        }
    }

    /// A conversation of the run has ended: was that all?
    private mutating func settle(
        _ session: RepairSession,
        _ now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard var current = run else { return }
        current.id = nil
        if session.failure == .notReady, !current.patience.hasPassed(at: now) {
            current.nextAt = now + Limits.repairPauseNanos
            current.roundsCount -= 1
            run = current
            return
        }
        let gaps = session.counts?.gaps ?? RepairGaps()
        // A dry run changes nothing, so its next round counts the same differences again.
        if current.isDry { current.report = RepairReport(peer: current.report.peer) }
        let isProof = session.isEqual && current.roundsCount > 1 && !current.isDry
        if !isProof { current.report.add(session) }
        current.report.missing = gaps.missing
        current.report.isEqual = session.isEqual && session.failure == nil
        current.report.isDoubted = session.theirs?.isDamaged ?? false
        current.nextAt = now + (current.roundsCount > 1 ? Limits.repairPauseNanos : 0)
        run = current
        let mayFindMore = gaps.isCapped && current.report.differences == 0
        let isOver =
            session.failure != nil || session.isEqual || current.isDry && !mayFindMore
            || current.roundsCount >= current.roundsMost
        if isOver { finish(session.failure ?? (gaps.isExact ? nil : .incomplete), now, &effects) }
    }

    private mutating func finish(
        _ failure: RepairFailure?,
        _ now: RunningTime,
        _ effects: inout [RepairEffect]
    ) {
        guard var report = run?.report, let began = run?.beganAt else { return }
        report.failure = failure
        report.nanoseconds = now.nanos(since: began)
        run = nil
        effects.append(.report(report))
    }
}

extension RepairReport {
    fileprivate mutating func add(_ session: RepairSession) {
        bytesSent += session.bytesSent
        bytesReceived += session.bytesReceived
        inFlight = (inFlight ?? 0) + (session.counts?.inFlight ?? 0)
        guard let counts = session.counts else {
            // Equal: one question, one answer.
            if session.isEqual { roundTrips += 1 }
            return
        }
        roundTrips += UInt64(counts.roundTrips)
        differences += counts.differences
        floorBytes += counts.floorBytes
        guard !session.isDry else { return }
        let isPeeling = session.peeling != nil
        pushed += isPeeling ? counts.given : counts.got
        pulled += isPeeling ? counts.got : counts.given
    }
}
