// Batches of checks at simulated cache nodes, which upstream nodes decide as scans.
//
// Beside S2, each scanned allow must be as fresh as its result says: no opt-out that was durable
// before that moment may stand against it. This finds a wrong age long before it exceeds the bound.

import Suppression

@testable import Cluster

extension World {
    /// A client sends a batch about recipients who are opting out these days.
    func sendBatch(_ number: Int, to cache: CacheShell) {
        var keys: [MarkKey] = (0...dice.below(10)).map { _ in
            somebody(daysAgo: dice.one(of: [0, 0, 0, 1, 1, 2, 3]))
        }
        if let told = ledger.lastTold(at: Ledger.firstCache + cache.index),
            told.person.tenant != Subscribers.tenant
        {
            keys.append(told)
        }
        keys.removeAll { !cache.knows($0.person.tenant) }
        // Nil is a malformed address.
        let queries: [Query?] = [nil] + keys.enumerated().map { question(number + $0, about: $1) }
        timeline.at(now, .cache(.scan(cache.index, queries, askedNanos: now)))
    }

    /// Judges a batch as a worker thread does: before its scan, and again with the result.
    func judge(
        _ queries: [Query?],
        at cache: CacheShell,
        _ askedNanos: UInt64,
        after scan: ScanResult? = nil
    ) {
        let nanos: UInt64 = cache.nanos(now)
        guard let found = cache.cache?.judge(queries, scan: scan, wantsReasons: true, now: nanos)
        else { return }
        if scan == nil, !found.missed.isEmpty {
            let ticket: Ticket = Ticket(raw: nextTicket)
            nextTicket += 1
            cache.scanning[ticket] = (queries, askedNanos)
            return step(cache, .scan(ticket, queries, positions: found.missed, wantsReasons: true))
        }
        for case (let at, let query?) in queries.enumerated() {
            let decision: Decision = found.verdicts[at].decision
            guard !found.missed.contains(at) else {
                reach(.scanLeftToLookup)
                timeline.at(now, .cache(.check(cache.index, query, askedNanos: askedNanos)))
                continue
            }
            answered(cache, decision, query, askedNanos)
            // An entry answers for a recipient whose opt-out this node has acknowledged.
            guard let scan, scan.positions.contains(at),
                cache.cache?.promises.has(query.person) == false
            else { continue }
            if decision == .deny { reach(.scanDenied) }
            if decision == .allow { checkAge(of: scan, query, cache) }
        }
    }

    /// An upstream node decides by all that it shows; its answer may take long to leave.
    ///
    /// It allows without looking at its lease, so that only the age in the answer protects.
    func decide(_ scan: Scan, _ number: UInt64, at shell: Shell) {
        var verdicts: VerdictList = VerdictList(scan.queries.map { _ in .unknown })
        for (at, query) in scan.queries.enumerated() where !shell.holderDice.thousandths(30) {
            var marks: PersonMarks = PersonMarks()
            for key in Self.keys(of: query.person) { marks.merge(key, shell.ownMark(key)) }
            let seconds: UInt64 = shell.instant(now).wallMillis / 1_000
            verdicts[at] = marks.denial(query, atSeconds: seconds) ?? .allow
        }
        let isSlow: Bool = shell.holderDice.thousandths(400)
        let micros: UInt64 = shell.holderDice.within(isSlow ? 5_000...250_000 : 10...300)
        let decided = CacheAction.decided(shell.index, life: shell.life, number, verdicts)
        timeline.at(now + micros * 1_000, .cache(decided))
    }

    private func checkAge(of scan: ScanResult, _ query: Query, _ cache: CacheShell) {
        reach(.scanAllowed)
        guard let asOf = scan.asOfNanos else {
            return ledger.fail("scan: \(cache.name) allows without a lease")
        }
        guard outcome.faults[.damage] == nil else { return }
        let own: UInt64 = cache.nanos(now)
        // Its clock may run one hundredth slow.
        let age: UInt64 = (own - min(own, asOf)) * 100 / 99 + unseenNanos + millisecond
        for optOut in ledger.optOuts(of: query.person) where !ledger.isNamed(optOut) {
            guard query.touches(optOut.key.scope), let durable = optOut.durableNanos,
                durable + age < now
            else { continue }
            let late: UInt64 = (now - age - durable) / millisecond
            ledger.fail("scan: \(cache.name) lacks \(optOut.dot), durable \(late) ms before")
        }
    }
}
