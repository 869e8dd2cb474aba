// A cache node passes each write to an upstream node, and responds when the write is durable.
//
// A recipient's opt-out that is refused, or is not durable after 1 s, enters the outbox
// (Outbox.swift). The response waits until the outbox is on disk. It is 503 after 2 s, or `local`
// at once if the node's disk is configured as persistent. In both cases the node denies that mail
// and resends the write until it is durable.

import Suppression

/// Where and when a write was last sent.
struct WriteAttempt: Sendable {
    /// Nil before the first attempt and after a refusal.
    private(set) var holder: NodeID?
    /// The upstream node that last refused the write.
    private(set) var refuser: NodeID?
    private(set) var triedNanos: UInt64 = 0

    mutating func send(to node: NodeID?, now: UInt64) {
        holder = node ?? holder
        triedNanos = now
    }

    mutating func refuse() { refuser = holder.take() }
}

/// A write whose client waits for the response.
struct OwedWrite: Sendable {
    /// How far the write has come on its way to this node's disk.
    enum Keeping { case notYet, committing, committed, inMemory, refused }

    let write: HandedWrite
    var tickets: [Ticket]
    /// When the request arrived: on the lease clock, which orders the outbox, and in running time.
    let sinceNanos: UInt64
    let since: RunningTime
    /// The time after which the waiting requests are refused.
    var dueAt: RunningTime
    var attempt: WriteAttempt = WriteAttempt()
    /// Whether the write went to a second upstream node because the first one made no progress.
    var hasMoved: Bool = false
    var keeping: Keeping = .notYet
    /// The response, if it only waits for the outbox's commit.
    var refusal: Refusal?
}

extension Cache {
    /// The number of writes that wait for their response or are in the outbox.
    public var owedCount: Int { outbox.count + owed.count { outbox[$0.write.id] == nil } }

    private func place(_ id: Recipient) -> Int? { owed.firstIndex { $0.write.id == id } }

    mutating func requested(
        _ ticket: Ticket,
        _ write: HandedWrite,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        if !write.hasNodeMadeID, let at = place(write.id) {
            guard owed[at].write.stamp == write.stamp else {
                return effects.append(.refuse(ticket, .otherBody))
            }
            return owed[at].tickets.append(ticket)
        }
        let dueAt: RunningTime = runningTime + 2 * bounds.handoverNanos
        owed.append(
            OwedWrite(
                write: write,
                tickets: [ticket],
                sinceNanos: now,
                since: runningTime,
                dueAt: dueAt
            )
        )
        let at: Int = owed.count - 1
        guard at < Limits.owedWritesCount else {
            keep(at, now, &effects)
            return refuse(at, .busy, now, &effects)
        }
        // A repeated click replaces its entry at once, so that it is sent with that entry's time.
        if outbox.id(covering: write) != nil { keep(at, now, &effects) }
        hand(at, now, &effects)
        if owed[at].attempt.holder == nil { keep(at, now, &effects) }
    }

    /// Updates this cache's list of the node's own opt-outs, so that checks respect them; every
    /// worker thread calls this on its own cache.
    mutating func take(_ promise: CachePromise, _ now: UInt64) {
        switch promise {
        case .owed(let write): promises.owe(write)
        case .settled(let write): promises.settle(write)
        case .written(let write, let dots, let marks):
            for item in marks { heard(item) }
            // Add a margin to the staleness bound, because two clocks can run at different rates.
            let untilNanos = now + bounds.stalenessNanos + bounds.stalenessNanos / 32
            promises.keep(write, dots, marks, untilNanos: untilNanos)
        }
    }

    private mutating func promise(
        _ promise: CachePromise,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        take(promise, now)
        effects.append(.promise(promise))
    }

    // MARK: upstream nodes

    /// Whether an unanswered write should go to the other upstream node.
    ///
    /// That is so if its own node is silent, or if only the other one has renewed its lease in the
    /// second since the write was sent.
    private func isStuck(_ attempt: WriteAttempt, _ now: UInt64) -> Bool {
        guard let holder = attempt.holder, !bugs.has(.noFailover) else { return false }
        let others: [Link] = links.filter {
            $0.isFed && $0.node != holder && $0.node != attempt.refuser && !rests($0, now)
        }
        guard let own = links.first(where: { $0.isFed && $0.node == holder }), !isSilent(own, now)
        else { return !others.isEmpty }
        func hasRenewed(_ link: Link) -> Bool { link.asOfNanos ?? 0 > attempt.triedNanos }
        return now > attempt.triedNanos + bounds.handoverNanos && !hasRenewed(own)
            && others.contains(where: hasRenewed)
    }

    /// Chooses the upstream node for a write's next attempt.
    ///
    /// The choice follows from the request ID, and stays the same until that node refuses or is
    /// stuck, because only a node that has seen the request recognizes a repeat.
    private func upstream(for id: Recipient, _ attempt: WriteAttempt, _ now: UInt64) -> Link? {
        let fed: [Link] = links.filter(\.isFed)
        let avoided: NodeID? = isStuck(attempt, now) ? attempt.holder : attempt.refuser
        if let same = fed.first(where: { $0.node == attempt.holder && $0.node != avoided }) {
            return same
        }
        let willing: [Link] = fed.filter { $0.node != avoided }
        let candidates: [Link] = willing.isEmpty ? fed : willing
        let fresh: [Link] = candidates.filter { !rests($0, now) }
        return (fresh.isEmpty ? candidates : fresh).min {
            $0.node.raw ^ id.low < $1.node.raw ^ id.low
        }
    }

    /// A node-made ID is always marked as a repeat, because its first copy can arrive last.
    ///
    /// Under a client's own ID, a repeat may be a new opt-out after a consent.
    private func message(_ write: HandedWrite) -> CacheMessage {
        .write(write, isAgain: write.hasNodeMadeID)
    }

    private mutating func hand(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        // Restart the write's deadline the first time that it moves, and only then.
        if !owed[at].hasMoved, isStuck(owed[at].attempt, now) {
            owed[at].hasMoved = true
            owed[at].dueAt = runningTime + 2 * bounds.handoverNanos
        }
        let link: Link? = upstream(for: owed[at].write.id, owed[at].attempt, now)
        owed[at].attempt.send(to: link?.node, now: now)
        guard let link else { return }
        let write: HandedWrite = outbox[owed[at].write.id] ?? firstCopy(of: owed[at], for: link)
        effects.append(.send(link.link, message(write)))
    }

    /// A write that is not in the outbox yet, with its time if it is a recipient's opt-out.
    ///
    /// This copy can wait in a frozen node's socket, and arrive before the outbox's copy. Its time
    /// is the later of the two nodes' clocks, so that one slow clock backdates no click.
    private func firstCopy(of owed: OwedWrite, for link: Link) -> HandedWrite {
        var write: HandedWrite = owed.write
        let latest: UInt64? = link.clock.latestWallMillis(at: owed.sinceNanos)
        let isDated: Bool = write.mayBeKept && write.requestedMillis > 0
        write.requestedMillis = isDated ? latest.map { max($0, write.requestedMillis) } ?? 0 : 0
        return write
    }

    mutating func written(
        _ id: Recipient,
        _ outcome: HandedOutcome,
        _ marks: [KeyedMark],
        _ link: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        defer { resend(now, &effects) }
        let at: Int? = place(id)
        guard let write = outbox[id] ?? at.map({ owed[$0].write }) else { return }
        switch outcome {
        case .quorum(let dots, let undoable):
            // Checks must see the write before the client gets its acknowledgment.
            promise(.written(write, dots, marks), now, &effects)
            let entry: Recipient? = bugs.has(.deletedByRecordKey) ? outbox.id(covering: write) : id
            if let entry { forget(entry, now, &effects) }
            guard let at else { return }
            // An undo would not remove the copy that another upstream node may have stored.
            let offered: [Int] = owed[at].keeping == .notYet ? undoable : []
            for ticket in owed.remove(at: at).tickets {
                effects.append(.acknowledge(ticket, .quorum, dots, undoable: offered))
            }
        case .refused(let refusal):
            for item in marks { heard(item) }
            guard let at else {
                if bugs.has(.deletedOnRefusal) { forget(id, now, &effects) }
                return outbox.refused(id, by: links[link].node)
            }
            // Ignore the refusal if the write has since gone to another upstream node.
            if owed[at].attempt.holder == links[link].node { refused(at, refusal, now, &effects) }
        }
    }

    private mutating func refused(
        _ at: Int,
        _ refusal: Refusal,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        let isFirst: Bool = owed[at].attempt.refuser == nil
        owed[at].attempt.refuse()
        let refuser: NodeID? = owed[at].attempt.refuser
        let wroteNothing: Bool = [.busy, .full, .failed, .evicted, .outOfContact].contains(refusal)
        if wroteNothing, isFirst, links.contains(where: { $0.isFed && $0.node != refuser }) {
            return hand(at, now, &effects)
        }
        keep(at, now, &effects)
        owed[at].refusal = refusal
        respond(at, now, &effects)
    }

    // MARK: the outbox

    /// Adds a waiting write to the outbox, if it is a recipient's opt-out.
    private mutating func keep(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        guard owed[at].keeping == .notYet, owed[at].write.mayBeKept else { return }
        let isKept: Bool = admit(owed[at].write, sinceNanos: owed[at].sinceNanos, now, &effects)
        owed[at].keeping = isKept ? .committing : .refused
    }

    private mutating func admit(
        _ write: HandedWrite,
        sinceNanos: UInt64,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) -> Bool {
        let isFound: Bool = sinceNanos == 0
        switch outbox.add(write, sinceNanos: sinceNanos) {
        case .full: return false
        case .added:
            if !isFound || !bugs.has(.noDenialAfterRestart) { promise(.owed(write), now, &effects) }
            if !isFound { effects.append(.keep(write)) }
        case .merged(let merged, let dropped):
            effects.append(.keep(merged))
            if dropped != merged.id { effects.append(.forget(dropped)) }
        }
        return true
    }

    private mutating func forget(_ id: Recipient, _ now: UInt64, _ effects: inout [CacheEffect]) {
        guard let write = outbox.remove(id) else { return }
        promise(.settled(write), now, &effects)
        effects.append(.forget(id))
    }

    /// Takes an entry that was on the disk at startup.
    mutating func found(_ write: HandedWrite, _ now: UInt64, _ effects: inout [CacheEffect]) {
        _ = admit(write, sinceNanos: 0, now, &effects)
        outbox.resume(write.id, after: WriteAttempt())
    }

    /// Responds to the writes that waited for these entries to reach the disk.
    mutating func stored(
        _ ids: Set<Recipient>,
        isCommitted: Bool,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        for at in owed.indices.reversed() where owed[at].keeping == .committing {
            guard outbox.id(covering: owed[at].write).map(ids.contains) == true else { continue }
            owed[at].keeping = isCommitted ? .committed : .inMemory
            respond(at, now, &effects)
        }
    }

    /// Responds to a write that is not durable, unless there is a reason to wait.
    private mutating func respond(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        let keeping: OwedWrite.Keeping = owed[at].keeping
        let isOnDisk: Bool =
            keeping == .committed || keeping == .committing && bugs.has(.respondsBeforeCommit)
        if isOnDisk, acknowledgesLocally || bugs.has(.localOnAnyDisk) {
            for ticket in owed[at].tickets { effects.append(.acknowledge(ticket, .local, nil)) }
            return release(at)
        }
        // A disk that hangs gets as long as one more attempt would take.
        let patience: UInt64 = keeping == .committing ? bounds.handoverNanos : 0
        guard runningTime > owed[at].dueAt + patience || owed[at].refusal != nil && patience == 0
        else {
            return
        }
        refuse(at, keeping == .refused ? .busy : owed[at].refusal ?? .notDurable, now, &effects)
    }

    private mutating func refuse(
        _ at: Int,
        _ refusal: Refusal,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        for ticket in owed[at].tickets { effects.append(.refuse(ticket, refusal)) }
        if bugs.has(.droppedAfterRefusal) { forget(owed[at].write.id, now, &effects) }
        release(at)
    }

    /// Leaves the further attempts of an answered write to the outbox.
    private mutating func release(_ at: Int) {
        let done: OwedWrite = owed.remove(at: at)
        outbox.resume(done.write.id, after: done.attempt)
    }

    // MARK: time

    mutating func handOver(_ now: UInt64, _ effects: inout [CacheEffect]) {
        for at in owed.indices.reversed() {
            let attempt: WriteAttempt = owed[at].attempt
            if runningTime > owed[at].since + bounds.handoverNanos { keep(at, now, &effects) }
            if runningTime <= owed[at].dueAt, owed[at].refusal == nil {
                if now > attempt.triedNanos + bounds.handoverNanos / 4,
                    let link = links.firstIndex(where: { $0.node == attempt.holder })
                {
                    askForProof(link, isDoubted: true, now, &effects)
                }
                if now > attempt.triedNanos + bounds.handoverNanos || isStuck(attempt, now) {
                    hand(at, now, &effects)
                }
            }
            respond(at, now, &effects)
        }
        // An upstream node answers within twice `handoverNanos`.
        outbox.expireAttempts(before: now - min(now, 3 * bounds.handoverNanos))
        resend(now, &effects)
    }

    /// Resends entries of the outbox, each at most once a second.
    ///
    /// A connection drops messages when its buffer is full, so the number in flight is limited, and
    /// each answer lets the next entry be sent.
    private mutating func resend(_ now: UInt64, _ effects: inout [CacheEffect]) {
        let triedBy: UInt64 = now - min(now, bounds.handoverNanos)
        while var entry = outbox.next(window: bounds.handedCount, triedBy: triedBy),
            let link = upstream(for: entry.write.id, entry.attempt, now)
        {
            entry.attempt.send(to: link.node, now: now)
            outbox.markSent(entry.attempt)
            effects.append(.send(link.link, message(entry.write)))
            if bugs.has(.deletedOnceSent) { forget(entry.write.id, now, &effects) }
        }
    }
}
