// Opt-outs that people make at cache nodes, and what must become of them.
//
// A click that a cache node has committed to its outbox, or acknowledged as `local`, is durable in
// the end, unless that node's disk was lost. Meanwhile the node denies the mail. A click that is
// handed over again makes no second opt-out where the first is known.

import Suppression

@testable import Cluster

/// One click at a cache node.
struct Click {
    let key: MarkKey
    /// Minted for it, by any holder.
    var dots: [Dot] = []
    let cache: Int
    /// When the node's disk first had the click, or the node said so.
    var keptNanos: UInt64?
    /// The node's disk was lost after the click.
    var isExcused = false
}

extension World {
    /// A client writes at a cache node, and the next one is scheduled.
    func writeAtCache() {
        guard !isHealing else { return }
        let number = nextCacheWrite
        nextCacheWrite += 1
        dice = Dice(seed: seed, .cacheWrite, number)
        let next = now + dice.within(1...(3 * swarm.writeMillis)) * millisecond
        timeline.at(next, .cache(.write))
        let cache = caches[dice.below(caches.count)]
        guard trim.hasWrite(Self.firstCacheNumber + number), cache.cache != nil,
            now >= cache.pausedUntil
        else { return }
        outcome.writes.append(Self.firstCacheNumber + number)
        let key = somebody()
        let id = Recipient(high: 1 << 40, low: UInt64(Self.firstCacheNumber + number))
        let source: Source = dice.one(of: [.oneClick, .oneClick, .api])
        var write = HandedWrite(
            stamp: RequestStamp(id: id, body: HandedWrite.nodeMadeBody),
            drafts: [.stated(key, source: source)]
        )
        write.requestedMillis = id.low
        clicks[id] = Click(key: key, cache: cache.index)
        let ticket = Ticket(raw: nextTicket)
        nextTicket += 1
        cache.writing[ticket] = id
        step(cache, .requested(ticket, write))
    }

    // MARK: the cache node's side

    func carryOutWrite(_ effect: CacheEffect, _ cache: CacheShell) {
        switch effect {
        case .acknowledge(let ticket, let durability, let dots, _):
            guard let id = cache.writing.removeValue(forKey: ticket) else {
                return ledger.fail("two answers: a write at \(cache.name)")
            }
            if durability == .local {
                reach(.cacheLocal)
                kept(id)
                let isOnDisk = cache.disk.contains { $0.keys[0] == clicks[id]?.key }
                if !isOnDisk || !cache.isPersistent {
                    ledger.fail("click: \(id.low) was answered local, and no lasting disk has it")
                }
            }
            guard let dots else { return }
            ledger.told(dots, durability, at: Ledger.firstCache + cache.index, now: now)
        case .refuse(let ticket, let refusal):
            if refusal == .notDurable { reach(.answeredNotDurable) }
            if cache.writing.removeValue(forKey: ticket) == nil {
                ledger.fail("two answers: a write at \(cache.name)")
            }
        case .keep(let write): change(write.id, at: cache)
        case .forget(let id): change(id, at: cache)
        case .send, .end, .set, .answer, .scanned, .promise: break
        }
    }

    private func change(_ id: Recipient, at cache: CacheShell) {
        defer { cache.uncommitted.insert(id) }
        guard cache.uncommitted.isEmpty else { return }
        let stored = CacheAction.storedByCache(cache.index, life: cache.life)
        timeline.at(now + cache.dice.within(100...3_000) * 1_000, .cache(stored))
    }

    private func kept(_ id: Recipient) {
        if clicks[id]?.keptNanos == nil { clicks[id]?.keptNanos = now }
    }

    func commitOutbox(of cache: CacheShell) {
        let ids = cache.uncommitted
        cache.uncommitted = []
        cache.disk.removeAll { ids.contains($0.id) }
        let writes = ids.sorted().compactMap { cache.cache?.outbox[$0] }
        cache.disk += writes
        for write in writes { kept(write.id) }
        step(cache, .stored(ids, isCommitted: true))
    }

    /// A node allows no mail that an entry of its outbox stops.
    func checkOutbox(of cache: CacheShell, allows query: Query, _ askedNanos: UInt64) {
        for write in cache.disk where cache.cache?.outbox[write.id] != nil {
            guard let click = clicks[write.id], click.keptNanos ?? .max < askedNanos,
                click.key.person == query.person, query.touches(click.key.scope)
            else { continue }
            ledger.fail("click: \(cache.name) allows what \(write.id.low) in its outbox stops")
        }
    }

    /// The autoscaler takes the node away, and its disk with it.
    func loseDisk(of cache: CacheShell) {
        for (id, click) in clicks where click.cache == cache.index { clicks[id]?.isExcused = true }
        cache.disk = []
        ledger.replaced(Ledger.firstCache + cache.index)
    }

    // MARK: the holder's side

    /// A holder's node loop hands a write to its Core, with what is known of the click.
    func hand(_ shell: Shell, _ number: UInt64, _ write: HandedWrite, isAgain: Bool) {
        guard shell.holder != nil, case .suppress(let key, _, _, _)? = write.drafts.first
        else { return }
        let isLate: Bool = shell.purges.orders.contains(key.person.tenant)
        if isLate, swarm.purgeMistake == .lateWriteRefused {
            return hold(shell, .wrote(number, .refused(.failed)))
        }
        let fresh = shell.core?.request(write.id)
        let known = fresh ?? shell.disk.state.requests[write.id]
        let mark = shell.ownMark(key)
        // Every click that a cache node sends must also pass from a site.
        let site: SiteKey =
            SiteKey(name: "s", id: 1, tenants: SiteTenants([key.person.tenant]), sealed: [])
        let message: CacheMessage = .write(write, isAgain: isAgain)
        let functions = Rollout(own: shell.disk.node, voters: VoterSet(generation: 0, slots: []))
        if SiteRights(site, tenantID: { _ in nil }).judge(message, functions: functions)
            != .pass(message)
        {
            ledger.fail("click: a site may not send \(write.id.low)")
        }
        var planner: WritePlanner = shell.planner(reading: [key])
        if let core = shell.core,
            !planner.hasRoom(forSite: write.drafts, core: core, isKnown: { _, _ in false })
        {
            ledger.fail("click: a site has no room for \(write.id.low)")
        }
        let isUndone =
            known.map {
                admission.needsRewrite(
                    write.drafts,
                    firstWrittenAs: $0.dots,
                    isCommitted: fresh == nil,
                    isResent: isAgain
                ) { (try? planner.markWithExceptions($0)) ?? Mark() }
            } ?? false
        let isCovered = known.map { mark.covers($0.dots.dot(0)) } ?? false
        if isUndone, !isCovered { ledger.excuse(stampName(shell, write.stamp)) }
        shell.handed[Ticket(raw: nextTicket)] = number
        request(
            shell,
            write.drafts,
            .strict,
            stamp: write.stamp,
            remembered: known,
            isUndone: isUndone,
            standing: planner.standing(of: write.drafts)
        )
        // The life that minted it may have ended within that very step, before it was noted here.
        guard let dots = (shell.core?.request(write.id) ?? known)?.dots else { return }
        if isAgain, isCovered, let known, known.dots != dots {
            ledger.fail("click: \(dots.dot(0)) denies anew what \(known.dots.dot(0)) did")
        }
        if clicks[write.id]?.dots.contains(dots.dot(0)) == false {
            clicks[write.id]?.dots.append(dots.dot(0))
        }
    }

    /// Each click that a cache node has kept is stored, under its own ID or a later click's.
    func lostPromise() -> String? {
        // Marks that vanish from a disk by themselves are repair's to find.
        guard outcome.faults[.damage] == nil else { return nil }
        for (id, click) in clicks.sorted(by: { $0.key < $1.key })
        where click.keptNanos != nil && !click.isExcused {
            let dots = clicks.filter { $0.key >= id && $0.value.key == click.key }
                .flatMap(\.value.dots)
            let isThere = shells.contains { shell in
                dots.contains { shell.disk.accounts(for: $0, of: click.key) }
            }
            if !isThere { return "click \(id.low) was kept by a cache node, and nobody has it" }
        }
        return nil
    }
}

extension Effect {
    /// Whose write it answers.
    var ticket: Ticket? {
        switch self {
        case .acknowledge(let ticket, _, _), .refuse(let ticket, _): ticket
        default: nil
        }
    }

    /// What a holder's machine is told of that answer.
    var outcome: HandedOutcome {
        switch self {
        case .acknowledge(_, .quorum, let dots): .quorum(dots)
        case .refuse(_, let refusal): .refused(refusal)
        default: .refused(.failed)
        }
    }
}
