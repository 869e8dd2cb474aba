// A cache node passes each opt-out to an upstream node, and keeps it until it is durable.
//
// If the write is not durable after 1 s and its policy permits, the cache node stores it on its own
// disk and asks another node to store a copy. Once both disks have it, the cache node acknowledges
// the write with the durability `local`, and keeps resending it upstream. Otherwise it answers 503
// after 2 s.
//
// One disk is not enough for `local`, because an autoscaler may remove a node that is cut off,
// together with its disk. For the same reason, the other node eventually applies its copy of the
// write without waiting for the cache node.
//
// The runtime (CacheUpstream.swift) gives every write the policy `strict`, which does not permit
// these copies on disk.

public import Suppression

/// A write that a cache node acknowledges; all worker threads learn of it before the client does.
public enum CachePromise: Equatable, Sendable {
    /// The write is on two disks, but not yet durable.
    case owed(HandedWrite)
    /// The write is durable or was refused, so the cache node stops resending it upstream.
    case settled(HandedWrite)
    /// An upstream node has stored the write under these IDs, and returned these records.
    case written(HandedWrite, DotRange, [KeyedMark])
}

/// A write that this cache node has accepted from a client, and must resend to upstream nodes until
/// it is durable.
struct OwedWrite: Sendable {
    let write: HandedWrite
    /// The client requests that wait for this write's outcome; empty once they have been answered.
    var tickets: [Ticket]
    let sinceNanos: UInt64
    /// The deadline after which the waiting requests are refused.
    var dueNanos: UInt64
    /// When the write was last sent to the upstream node, which recognizes a repeat and reuses its
    /// write ID.
    var triedNanos: UInt64 = 0
    var holder: NodeID?
    /// Whether the write went to a second upstream node because the first stopped responding.
    var hasMoved = false
    /// The upstream node that last refused the write.
    var refuser: NodeID?
    /// Whether this write may already have been sent to an upstream node.
    var isAgain = false
    /// Whether this node has started to store the write on its own disk; `isStored` is set when
    /// that has finished.
    var isKeeping = false
    var isStored = false
    /// Whether another node has stored the write on its disk.
    var isCopied = false
    var copyAskedNanos: UInt64 = 0
    /// Whether the write was acknowledged to the client before it was durable (as `local`), so that
    /// this node's checks must deny mail to its recipients.
    var isPromised = false
    var dots: DotRange?
}

/// The opt-outs that a cache node has recently acknowledged, so that its checks deny them.
///
/// Cache entries cannot guarantee that: they can be evicted, and a new lookup may reach an upstream
/// node that lacks the opt-out. Once the staleness bound has passed, every valid upstream answer
/// includes the opt-out.
struct Promises: Sendable {
    private struct Promise {
        var marks = PersonMarks()
        var owedCount = 0
        var untilNanos: UInt64 = 0
    }

    private var people: PersonTable<Promise> = PersonTable(vacant: Promise())
    private var ends: [(person: Person, nanos: UInt64)] = []

    var isEmpty: Bool { people.isEmpty }

    /// Whether this node has acknowledged an opt-out of the recipient lately.
    @inline(__always)
    func has(_ person: Person) -> Bool { people.position(of: person) != nil }

    /// Returns a denial if an opt-out that this node acknowledged, and that is not yet durable,
    /// blocks the mail.
    ///
    /// No consent can have removed such an opt-out yet.
    func owedDenial(_ query: Query) -> Verdict? {
        guard !people.isEmpty, let promise = people[query.person], promise.owedCount > 0 else {
            return nil
        }
        var judgement = Judgement(query, nowSeconds: 0)
        for key in promise.marks.damaged { judgement.consider(key, nil) }
        return judgement.denial
    }

    /// Merges the opt-outs that this node has acknowledged into the upstream nodes' records.
    func joined(_ marks: PersonMarks, of person: Person) -> PersonMarks {
        guard !people.isEmpty, let promise = people[person] else { return marks }
        var joined = marks
        for (key, mark) in promise.marks.marks { joined.merge(key, mark) }
        return joined
    }

    /// Records a write that is acknowledged although it is not yet durable.
    mutating func owe(_ write: HandedWrite) {
        for key in write.keys {
            if !has(key.person) { people[key.person] = Promise() }
            people[key.person]?.marks.damaged.append(key)
            people[key.person]?.owedCount += 1
        }
    }

    /// Stops tracking a write that `owe` recorded as acknowledged but not yet durable.
    mutating func settle(_ write: HandedWrite) {
        for key in write.keys {
            guard let at = people[key.person]?.marks.damaged.firstIndex(of: key) else { continue }
            people[key.person]?.marks.damaged.remove(at: at)
            people[key.person]?.owedCount -= 1
        }
    }

    /// Records a write that an upstream node has stored, with the records that it returned.
    mutating func keep(
        _ write: HandedWrite,
        _ dots: DotRange,
        _ marks: [KeyedMark],
        untilNanos: UInt64
    ) {
        func promise(_ key: MarkKey, _ mark: Mark) {
            if !has(key.person) { people[key.person] = Promise() }
            people[key.person]?.marks.merge(key, mark)
            people[key.person]?.untilNanos = untilNanos
            ends.append((key.person, untilNanos))
        }
        // Remember only the records' suppressions, not their consents, because a consent that is
        // not durable may still be lost. Checks get consents from the ordinary cache entries.
        for item in marks { item.mark.map { promise(item.key, $0.withoutConsents) } }
        // Also remember the suppressions in the write itself, because the upstream node's answer
        // may omit their records, as it does for an import.
        for (n, draft) in write.drafts.enumerated() where n < dots.count {
            let source: Source
            switch draft {
            // Skip a hard bounce that the upstream node stored as a soft bounce, because the domain
            // has had unusually many bounces (probation).
            case .suppress(let key, _, _)
            where key.reason == .hardBounce
                && marks.contains(where: {
                    $0.key == key.probation && $0.mark?.hasSeen(dots.dot(n)) == true
                }):
                continue
            case .suppress(_, let known, _): source = known
            case .list(let list): source = list.source
            case .consent, .register, .refs, .repeats: continue
            }
            let suppression = SuppressingDot(
                dot: dots.dot(n),
                time: HybridTime(raw: 0),
                source: source
            )
            for key in draft.suppressed { promise(key, Mark(suppression)) }
        }
    }

    /// Forgets acknowledged opt-outs once they are old enough that every fresh upstream answer
    /// includes them.
    ///
    /// If too many remain, the oldest are forgotten early. They have most likely replicated, and
    /// the staleness bound does not depend on them.
    mutating func expire(_ now: UInt64) {
        let tooMany = max(ends.count - Limits.promisesCount, 0)
        let over = ends.prefix(max(ends.prefix { $0.nanos < now }.count, tooMany))
        guard !over.isEmpty else { return }
        for (person, nanos) in over {
            guard let promise = people[person], promise.untilNanos <= nanos, promise.owedCount == 0
            else { continue }
            people[person] = nil
        }
        ends.removeFirst(over.count)
    }
}

extension Cache {
    /// The number of accepted writes that are not yet known to be on a majority of the voters.
    public var owedCount: Int { owed.count }

    private func place(_ id: Recipient) -> Int? { owed.firstIndex { $0.write.id == id } }

    mutating func requested(
        _ ticket: Ticket,
        _ write: HandedWrite,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        if let at = place(write.id) {
            guard owed[at].write.stamp == write.stamp else {
                return effects.append(.refuse(ticket, .otherBody))
            }
            owed[at].tickets.append(ticket)
            return answerLocal(at, now, &effects)
        }
        guard owed.count < Limits.owedWritesCount else {
            return effects.append(.refuse(ticket, .busy))
        }
        let dueNanos = now + 2 * bounds.handoverNanos
        owed.append(
            OwedWrite(write: write, tickets: [ticket], sinceNanos: now, dueNanos: dueNanos)
        )
        hand(owed.count - 1, now, &effects)
    }

    /// Updates this cache's list of acknowledged writes, so that checks respect them; every worker
    /// thread calls this on its own cache.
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

    /// Resumes sending upstream a write that was found on disk at startup, and that this node may
    /// have acknowledged before it restarted.
    mutating func found(_ write: HandedWrite, _ now: UInt64, _ effects: inout [CacheEffect]) {
        var known = OwedWrite(write: write, tickets: [], sinceNanos: now, dueNanos: now)
        (known.isAgain, known.isKeeping, known.isStored) = (true, true, true)
        known.isPromised = true
        owed.append(known)
        promise(.owed(write), now, &effects)
    }

    /// Chooses an upstream node for a write from its request ID, so that a retry reaches the node
    /// that has already seen the request.
    private func keeper(of write: OwedWrite, _ now: UInt64) -> Link? {
        let id = write.write.id
        let willing = links.filter { $0.isFed && $0.node != write.refuser }
        let fed = willing.isEmpty ? links.filter(\.isFed) : willing
        let fresh = fed.filter { !rests($0, now) }
        return (fresh.isEmpty ? fed : fresh).min { $0.node.raw ^ id.low < $1.node.raw ^ id.low }
    }

    /// Whether a request waits for an unresponsive upstream node while another one is available.
    private func isStuck(_ write: OwedWrite, _ now: UInt64) -> Bool {
        guard !write.tickets.isEmpty, let holder = write.holder else { return false }
        let isHeard = links.contains { $0.isFed && $0.node == holder && !isSilent($0, now) }
        return !isHeard
            && links.contains { link in
                link.isFed && link.node != holder && link.node != write.refuser
                    && !rests(link, now)
            }
    }

    /// Chooses the upstream node for a write's next attempt: the same node as before, unless it has
    /// stopped responding.
    private func taker(of write: OwedWrite, isStuck: Bool, _ now: UInt64) -> Link? {
        let same = links.first { $0.isFed && $0.node == write.holder && !isStuck }
        return same ?? keeper(of: write, now)
    }

    private mutating func hand(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        owed[at].triedNanos = now
        let isStuck = isStuck(owed[at], now)
        guard let link = taker(of: owed[at], isStuck: isStuck, now) else { return }
        // Restart the write's deadline the first time that it moves to another upstream node, and
        // only then.
        if isStuck, !owed[at].hasMoved {
            owed[at].hasMoved = true
            owed[at].dueNanos = now + 2 * bounds.handoverNanos
        }
        owed[at].holder = link.node
        effects.append(.send(link.link, .write(owed[at].write, isAgain: owed[at].isAgain)))
        owed[at].isAgain = true
    }

    // MARK: answers

    mutating func written(
        _ id: Recipient,
        _ outcome: HandedOutcome,
        _ marks: [KeyedMark],
        _ link: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard let at = place(id) else { return }
        let write = owed[at].write
        let isLeft = owed[at].tickets.isEmpty
        defer { if isLeft { handLeft(over: links[link], now, &effects) } }
        switch outcome {
        case .quorum(let dots, let undoable):
            // Checks must see the write before the client gets its acknowledgment.
            promise(.written(write, dots, marks), now, &effects)
            for ticket in owed[at].tickets {
                effects.append(.acknowledge(ticket, .quorum, dots, undoable: undoable))
            }
            forget(at, now, &effects)
        case .local(let dots):
            promise(.written(write, dots, marks), now, &effects)
            // The write is only on the upstream node's disk, which could still be lost.
            owed[at].isCopied = true
            owed[at].dots = dots
            // A write that a cache node must not store and resend later, such as a consent, is
            // acknowledged although only the upstream node has it. Losing a consent causes no
            // unwanted mail.
            if !write.mayBeKept || bugs.has(.forgottenAtLocal) {
                for ticket in owed[at].tickets {
                    effects.append(.acknowledge(ticket, .local, dots))
                }
                return forget(at, now, &effects)
            }
            keep(at, &effects)
            answerLocal(at, now, &effects)
        case .refused(let refusal):
            for item in marks { heard(item) }
            // Ignore the refusal if the write has since gone to another upstream node.
            guard owed[at].holder == links[link].node else { return }
            switch refusal {
            case .busy, .full, .failed, .evicted:
                // The refusing node wrote nothing, so try another upstream node.
                let isFirst = owed[at].refuser == nil
                owed[at].holder = nil
                owed[at].refuser = links[link].node
                if isFirst, links.contains(where: { $0.isFed && $0.node != links[link].node }) {
                    hand(at, now, &effects)
                } else if !write.mayBeKept, !owed[at].tickets.isEmpty {
                    refuse(at, refusal, now, &effects)
                }
            case .notDurable, .otherBody, .unobserved, .superseded, .notChosen, .unready:
                // If no client waits, the write has already been acknowledged, so keep it and
                // resend it later despite this refusal.
                guard !owed[at].tickets.isEmpty else { return }
                refuse(at, refusal, now, &effects)
            }
        }
    }

    mutating func stored(_ id: Recipient, _ now: UInt64, _ effects: inout [CacheEffect]) {
        // If the write became durable or was refused before its copy reached the disk, delete the
        // copy.
        guard let at = place(id) else { return effects.append(.forget(id)) }
        owed[at].isStored = true
        answerLocal(at, now, &effects)
    }

    mutating func copied(_ id: Recipient, _ now: UInt64, _ effects: inout [CacheEffect]) {
        guard let at = place(id) else { return }
        owed[at].isCopied = true
        answerLocal(at, now, &effects)
    }

    private mutating func keep(_ at: Int, _ effects: inout [CacheEffect]) {
        guard !owed[at].isKeeping, owed[at].write.mayBeKept else { return }
        owed[at].isKeeping = true
        effects.append(.keep(owed[at].write))
    }

    /// Acknowledges the write as `local` once this node and one other have it on disk.
    private mutating func answerLocal(
        _ at: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        guard owed[at].isStored, owed[at].isCopied || bugs.has(.localFromOneDisk),
            !owed[at].tickets.isEmpty
        else { return }
        if !owed[at].isPromised { promise(.owed(owed[at].write), now, &effects) }
        owed[at].isPromised = true
        for ticket in owed[at].tickets {
            effects.append(.acknowledge(ticket, .local, owed[at].dots))
        }
        owed[at].tickets = []
    }

    private mutating func refuse(
        _ at: Int,
        _ refusal: Refusal,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        for ticket in owed[at].tickets { effects.append(.refuse(ticket, refusal)) }
        forget(at, now, &effects)
    }

    private mutating func forget(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        if owed[at].isPromised { promise(.settled(owed[at].write), now, &effects) }
        if owed[at].isKeeping { effects.append(.forget(owed[at].write.id)) }
        owed.remove(at: at)
    }

    // MARK: time

    mutating func handOver(_ now: UInt64, _ effects: inout [CacheEffect]) {
        for at in owed.indices.reversed() {
            let write = owed[at]
            let isLate = now > write.sinceNanos + bounds.handoverNanos
            if !write.tickets.isEmpty, now > write.dueNanos {
                refuse(at, .notDurable, now, &effects)
                continue
            }
            if isLate, !write.tickets.isEmpty, write.write.mayBeKept, !write.isCopied,
                now > write.copyAskedNanos + bounds.handoverNanos / 4
            {
                keep(at, &effects)
                owed[at].copyAskedNanos = now
                let asked = links.first { $0.node == write.holder }
                if let other = best(except: asked?.link, now) ?? best(now) {
                    effects.append(.send(other.link, .keep(write.write)))
                }
            }
            if !write.tickets.isEmpty, now > write.triedNanos + bounds.handoverNanos / 4,
                let link = links.firstIndex(where: { $0.node == write.holder })
            {
                askForProof(link, isDoubted: true, now, &effects)
            }
            guard !write.tickets.isEmpty else { continue }
            if now > write.triedNanos + bounds.handoverNanos || isStuck(write, now) {
                hand(at, now, &effects)
            }
        }
        for link in links where link.isFed { handLeft(over: link, now, &effects) }
    }

    /// Resends to this upstream node the writes that are acknowledged but not yet durable, starting
    /// with the least recently tried.
    ///
    /// A connection drops messages when its buffer is full, so sending all writes at once would
    /// deliver the same few each time. The number in flight is therefore limited, and each answer
    /// lets the next write be sent.
    private mutating func handLeft(
        over link: Link,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        while true {
            var handedCount = 0
            var next: Int?
            for at in owed.indices where owed[at].tickets.isEmpty {
                if now <= owed[at].triedNanos + bounds.handoverNanos {
                    if owed[at].holder == link.node { handedCount += 1 }
                } else if next.map({ owed[at].triedNanos < owed[$0].triedNanos }) ?? true,
                    taker(of: owed[at], isStuck: false, now)?.link == link.link
                {
                    next = at
                }
            }
            guard handedCount < bounds.handedCount, let next else { return }
            hand(next, now, &effects)
        }
    }
}
