// Opt-outs taken by a cache node: handed to a holder, and kept until a majority has them.
//
//     requested ──► handed over ──► on a majority: 200
//                        │ 1 s
//                        ▼
//                   own disk, and a copy at another node ──► both: 200, `local`
//                        │                                    │
//                        ▼ 2 s without both: 503              ▼
//                                         handed over again and again ──► on a majority: forgotten
//
// One disk is not enough for `local`: an autoscaler removes exactly the node that is cut off, with
// its disk. The copy does not wait for its owner for the same reason (Holder writes it by itself).

public import Suppression

/// What a cache node has said yes to: all its loops know it before the caller does.
public enum CachePromise: Equatable, Sendable {
    /// It lies on two disks, and no majority has it.
    case owed(HandedWrite)
    /// It is owed no longer.
    case settled(HandedWrite)
    /// A holder has written it under these dots, and shows these marks of its people.
    case written(HandedWrite, DotRange, [KeyedMark])
}

/// A write that this node has taken.
struct OwedWrite: Sendable {
    let write: HandedWrite
    /// Who waits for an answer; nobody once it was given.
    var tickets: [Ticket]
    let sinceNanos: UInt64
    /// When whoever waits is told no.
    var dueNanos: UInt64
    /// When it was handed over last, and to whom: the same holder knows it and makes no second dot.
    var triedNanos: UInt64 = 0
    var holder: NodeID?
    /// Its first holder fell silent, and another one has it.
    var hasMoved = false
    /// Who has said that it cannot write it now.
    var refuser: NodeID?
    /// It may have been handed over before.
    var isAgain = false
    /// The own disk was asked to keep it, and does.
    var isKeeping = false
    var isStored = false
    /// Another node's disk has it.
    var isCopied = false
    var copyAskedNanos: UInt64 = 0
    /// Somebody was told yes, and checks deny accordingly.
    var isPromised = false
    var dots: DotRange?
}

/// What a cache node has said yes to, so that it allows none of it afterwards.
///
/// Entries may go at any time, and the other holder may learn of an opt-out later. After S every
/// answer that counts has it.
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

    /// The deny of a write that no majority has: no consent can have named it.
    func owedDenial(_ query: Query) -> Verdict? {
        guard !people.isEmpty, let promise = people[query.person], promise.owedCount > 0 else {
            return nil
        }
        var judgement = Judgement(query, nowSeconds: 0)
        for key in promise.marks.damaged { judgement.consider(key, nil) }
        return judgement.denial
    }

    /// What holders said, and what was promised here.
    func joined(_ marks: PersonMarks, of person: Person) -> PersonMarks {
        guard !people.isEmpty, let promise = people[person] else { return marks }
        var joined = marks
        for (key, mark) in promise.marks.marks { joined.merge(key, mark) }
        return joined
    }

    /// A yes is given though no majority has the write.
    mutating func owe(_ write: HandedWrite) {
        for key in write.keys {
            if !has(key.person) { people[key.person] = Promise() }
            people[key.person]?.marks.damaged.append(key)
            people[key.person]?.owedCount += 1
        }
    }

    /// It is owed no longer.
    mutating func settle(_ write: HandedWrite) {
        for key in write.keys {
            guard let at = people[key.person]?.marks.damaged.firstIndex(of: key) else { continue }
            people[key.person]?.marks.damaged.remove(at: at)
            people[key.person]?.owedCount -= 1
        }
    }

    /// A holder has written it, and shows these marks.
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
        // What lifts belongs to the entries: a consent that one disk has may still be lost.
        for item in marks { item.mark.map { promise(item.key, $0.withoutConsents) } }
        // Also where the marks of a long list found no room in the answer.
        for (n, draft) in write.drafts.enumerated() where n < dots.count {
            let source: Source
            switch draft {
            // The holder has put it on probation, under another key.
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

    /// Forgets what every answer has by now, and the oldest where there are too many: holders have
    /// told each other of them long ago, and no answer is older than S in any case.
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
    /// Writes that no majority is known to have.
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

    /// Remembers a promise; the same on every loop.
    mutating func take(_ promise: CachePromise, _ now: UInt64) {
        switch promise {
        case .owed(let write): promises.owe(write)
        case .settled(let write): promises.settle(write)
        case .written(let write, let dots, let marks):
            for item in marks { heard(item) }
            // Somewhat more than S, for the two clocks.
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

    /// What was owed by the life before: it has said yes to it, or may have.
    mutating func found(_ write: HandedWrite, _ now: UInt64, _ effects: inout [CacheEffect]) {
        var known = OwedWrite(write: write, tickets: [], sinceNanos: now, dueNanos: now)
        (known.isAgain, known.isKeeping, known.isStored) = (true, true, true)
        known.isPromised = true
        owed.append(known)
        promise(.owed(write), now, &effects)
    }

    /// Whom a write is handed to: a click that is repeated comes to the same one, which knows it.
    private func keeper(of write: OwedWrite, _ now: UInt64) -> Link? {
        let id = write.write.id
        let willing = links.filter { $0.isFed && $0.node != write.refuser }
        let fed = willing.isEmpty ? links.filter(\.isFed) : willing
        let fresh = fed.filter { !rests($0, now) }
        return (fresh.isEmpty ? fed : fresh).min { $0.node.raw ^ id.low < $1.node.raw ^ id.low }
    }

    /// Whether somebody waits for a holder that is gone or says nothing, while another one would
    /// take the write.
    private func isStuck(_ write: OwedWrite, _ now: UInt64) -> Bool {
        guard !write.tickets.isEmpty, let holder = write.holder else { return false }
        let isHeard = links.contains { $0.isFed && $0.node == holder && !isSilent($0, now) }
        return !isHeard
            && links.contains { link in
                link.isFed && link.node != holder && link.node != write.refuser
                    && !rests(link, now)
            }
    }

    /// Who gets a write next: the one that has it, and otherwise its keeper.
    private func taker(of write: OwedWrite, isStuck: Bool, _ now: UInt64) -> Link? {
        let same = links.first { $0.isFed && $0.node == write.holder && !isStuck }
        return same ?? keeper(of: write, now)
    }

    private mutating func hand(_ at: Int, _ now: UInt64, _ effects: inout [CacheEffect]) {
        owed[at].triedNanos = now
        let isStuck = isStuck(owed[at], now)
        guard let link = taker(of: owed[at], isStuck: isStuck, now) else { return }
        // The second holder has as long as the first one had, and no later one.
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
            // Shown first, then acknowledged.
            promise(.written(write, dots, marks), now, &effects)
            for ticket in owed[at].tickets {
                effects.append(.acknowledge(ticket, .quorum, dots, undoable: undoable))
            }
            forget(at, now, &effects)
        case .local(let dots):
            promise(.written(write, dots, marks), now, &effects)
            // It is on one disk, and that one may burn before anybody else has it.
            owed[at].isCopied = true
            owed[at].dots = dots
            // Nor may a consent lie here, and if it is lost nobody is mailed for that.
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
            // Another one has it by now, and its answer is the one that counts.
            guard owed[at].holder == links[link].node else { return }
            switch refusal {
            case .busy, .full, .failed, .evicted:
                // Nothing was written there: another holder may have room.
                let isFirst = owed[at].refuser == nil
                owed[at].holder = nil
                owed[at].refuser = links[link].node
                if isFirst, links.contains(where: { $0.isFed && $0.node != links[link].node }) {
                    hand(at, now, &effects)
                } else if !write.mayBeKept, !owed[at].tickets.isEmpty {
                    refuse(at, refusal, now, &effects)
                }
            case .notDurable, .otherBody, .unobserved, .superseded, .notChosen, .unready:
                // Who was told yes stays owed, whatever a holder thinks of it.
                guard !owed[at].tickets.isEmpty else { return }
                refuse(at, refusal, now, &effects)
            }
        }
    }

    mutating func stored(_ id: Recipient, _ now: UInt64, _ effects: inout [CacheEffect]) {
        // A majority was faster than the disk.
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

    /// Says yes once two disks have it: here, and at any other node.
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

    /// Hands over what nobody waits for any more, first what was tried longest ago.
    ///
    /// Only so many at once: what finds no room on the link is lost until its next turn, and with
    /// all of them in one tick the same few would pass each time. An answer lets the next one go.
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
