// The clients: they opt out, consent to what they were shown, set registers, repeat themselves, and
// ask whether they may send.

import Suppression

@testable import Cluster

extension World {
    /// The topics of this world, all of one stream.
    static let topics = (1...3 as ClosedRange<UInt32>).map {
        Scope(stream: StreamID(raw: 1), topic: TopicID(raw: $0))
    }

    /// One of the people that this world is about: in the first partition or the last, and each
    /// with a prefix of its own, as with real people. A changed mark leads to all of its prefix.
    ///
    /// Most stop one topic; a list stops that of its first person for all of them.
    func key(_ n: Int) -> MarkKey {
        let prefix = (n & 2 == 0 ? 0 : UInt64.max << 52) | UInt64(n & 0xfff) << 40
        let person = Person(
            tenant: tenant(n),
            recipient: Recipient(high: prefix | 1, low: UInt64(n))
        )
        let topic = Self.topics[n % Self.topics.count]
        return MarkKey(person: person, scope: topic, reason: .unsubscribe)
    }

    /// Asks about one topic, about any mail of the stream or about any at all, in turn.
    func question(_ number: Int, about key: MarkKey) -> Query {
        Query(
            person: key.person,
            stream: number % 3 == 2 ? .any : key.scope.stream,
            topic: number % 3 == 0 ? key.scope.topic : .any,
            streamClass: .marketing
        )
    }

    /// A node of the seed's cluster; nil for one that was left out.
    func someNode() -> Shell? {
        let index = dice.below(dealtNodesCount)
        return index < shells.count ? shells[index] : nil
    }

    /// A person of these days: most are opted out for the first time, long enough before the end of
    /// the run to be allowed by mistake.
    func somebody(daysAgo: Int = 0) -> MarkKey {
        let today = Int(now / (swarm.boundMillis * millisecond / 2))
        return key(max(0, today - daysAgo) * swarm.keysCount + dice.below(swarm.keysCount))
    }

    /// A write at some node, and the next one scheduled.
    func write() {
        guard !isHealing else { return }
        let number = nextWrite
        nextWrite += 1
        dice = Dice(seed: seed, .write, number)
        timeline.at(now + dice.within(1...(2 * swarm.writeMillis)) * millisecond, .write)
        guard let shell = someNode(), trim.hasWrite(number), shell.isUp, now >= shell.pausedUntil
        else { return }
        guard stopping != shell.index else { return }
        outcome.writes.append(number)
        let key = somebody()
        switch dice.below(20) {
        case 0...2: consent(shell, key)
        case 3: register(shell)
        case 19 where closesGates: closeOrOpenGate(at: shell)
        case 4, 5: repeated(shell, key)
        case 6:
            let people = (0...dice.below(8)).map { _ in self.somebody() }
            let list = SuppressionList(
                tenant: key.person.tenant,
                scope: key.scope,
                reason: key.reason,
                source: .imported,
                recipients: people.map(\.person.recipient)
            )
            request(shell, [.list(list, Resolution())], .strict)
        case 7...13 where swarm.undoes: click(shell, key, number)
        default: request(shell, [optOut(key)], dice.one(of: [.available, .strict]))
        }
    }

    private func optOut(_ key: MarkKey) -> Draft {
        .stated(key, source: .oneClick)
    }

    func request(
        _ shell: Shell,
        _ drafts: [Draft],
        _ policy: Policy,
        stamp: RequestStamp? = nil,
        remembered: Cluster.RememberedRequest? = nil,
        isUndone: Bool = false,
        standing: [Standing] = []
    ) {
        let ticket = Ticket(raw: nextTicket)
        nextTicket += 1
        ledger.asked(ticket)
        shell.openTickets.append(ticket)
        // A cache node's click may have two: CacheWriting says when not.
        if let stamp, shell.handed[ticket] == nil {
            shell.stampsByTicket[ticket] = stampName(shell, stamp)
        }
        step(
            shell,
            .requested(
                WriteRequest(
                    ticket: ticket,
                    drafts: drafts,
                    policy: policy,
                    stamp: stamp,
                    remembered: remembered,
                    isUndone: isUndone,
                    standing: standing
                )
            )
        )
    }

    /// Simulated nodes are never cloned, and their overlays have no bound.
    var admission: WriteAdmission { WriteAdmission(bugs: SeededBugs(swarm.bugs)) }

    func stampName(_ shell: Shell, _ stamp: RequestStamp) -> String {
        "\(shell.name)/\(shell.disk.node.raw)/request \(stamp.id.low)"
    }

    /// A caller that names its request, and now and then repeats one.
    private func repeated(_ shell: Shell, _ key: MarkKey) {
        if dice.thousandths(500) { nextStamp += 1 }
        let id = Recipient(high: UInt64(shell.index), low: nextStamp)
        // The body says which person: the same id always names the same one.
        let person = self.key(Int(nextStamp) % swarm.keysCount)
        let stamp = RequestStamp(id: id, body: nextStamp)
        // A purge drops a request's ID with its content.
        if person.person.tenant != Self.keptTenant { ledger.excuse(stampName(shell, stamp)) }
        let fresh = shell.core?.request(id)
        let known = fresh ?? shell.disk.state.requests[id]
        var planner: WritePlanner = shell.planner(reading: [person])
        var isUndone = false
        if let known {
            reach(.requestRepeated)
            let (mark, dot) = (shell.ownMark(person), known.dots.dot(0))
            isUndone = admission.needsRewrite(
                [optOut(person)],
                firstWrittenAs: known.dots,
                isCommitted: fresh == nil
            ) { (try? planner.markWithExceptions($0)) ?? Mark() }
            if mark.covers(dot) { coveredRepeats[Ticket(raw: nextTicket)] = known.dots }
            // Lost with its mark, it is done under a dot of its own.
            if isUndone, !mark.covers(dot) { ledger.excuse(stampName(shell, stamp)) }
        }
        request(
            shell,
            [optOut(person)],
            .available,
            stamp: stamp,
            remembered: known,
            isUndone: isUndone,
            standing: planner.standing(of: [optOut(person)])
        )
    }

    /// A person is shown what stands against them, and lifts exactly that, sometimes elsewhere.
    private func consent(_ shell: Shell, _ key: MarkKey) {
        let seen = shell.mark(key).suppressions.map(\.dot)
        guard !seen.isEmpty else { return }
        reach(.consented)
        ledger.consents(key, seen)
        let other = dice.thousandths(300) ? someNode() : shell
        guard let other, other.isUp, now >= other.pausedUntil else { return }
        admit(.consent(key, covers: seen, evidence: [1]), at: other)
    }

    private func register(_ shell: Shell) {
        registerGeneration += UInt64(dice.below(2))
        let n: Int = dice.below(swarm.purges ? 6 : 2)
        let register = Register(
            name: swarm.purges ? Array("undo/\(hexText(tenant(n).raw))".utf8) : [114, UInt8(n)],
            generation: 1 + registerGeneration,
            final: false,
            value: [UInt8(dice.below(200))],
            author: [1],
            signature: [2]
        )
        request(shell, [.register(register)], .strict)
    }

    /// A check at some node, running or stopped, and the next one scheduled.
    func ask() {
        guard !isHealing else { return }
        let number = nextCheck
        nextCheck += 1
        dice = Dice(seed: seed, .check, number)
        timeline.at(now + dice.within(1...(2 * swarm.checkMillis)) * millisecond, .ask)
        guard let shell = someNode(), trim.hasCheck(number), shell.isUp else { return }
        outcome.checks.append(number)
        // Some ask about what this node has just said yes to.
        let told = ledger.lastTold(at: shell.index).flatMap {
            $0.person.tenant == Subscribers.tenant ? nil : $0
        }
        let key = dice.thousandths(300) ? told ?? somebody() : somebody(daysAgo: dice.below(7))
        let loop = dice.below(shell.loops.count)
        let check = Action.check(
            shell.index,
            life: shell.life,
            loop: loop,
            question(number, about: key),
            askedNanos: now
        )
        timeline.at(now + 1_000, check)
    }
}
