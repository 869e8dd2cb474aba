// Answers that clients keep: what each has asked about, so that it hears when the answer may be
// another (`CLIENT TRACKING` of Redis).
//
//     GET allow:S:T:ADDRESS ──► noted by person ──► a change of a mark ──► invalidate that key
//     a suppression of that person expires                           ──► invalidate that key
//     the lease ends or comes back, a large import, a setting        ──► invalidate all keys
//     a deployed `check`, whose word depends on more than marks      ──► invalidate it at once
//
// What a loop shows to its own checks it tells here, in the same turn. So a client that is reached
// keeps an allow no longer than this node would say it. One that is not reached keeps it until its
// connection ends: that no server can help, and the manual says what to do about it.
//
// Addresses are not stored, so nobody can name the keys of a change to whoever has not asked for
// them: a broadcast says that all may have changed.

import Cluster
import NodeCatalog
import NodeShared
package import Servers
import Storage
package import Suppression
import Synchronization
import Wire

/// Who keeps answers on one loop.
struct Tracked {
    private struct Client {
        let tenant: TenantID
        let tracking: RESPTracking
    }

    private struct Key: Hashable {
        let seat: RESPSeat
        let text: [UInt8]
    }

    /// What besides marks decides about answers; another one, and none is what it was.
    struct Ground: Equatable {
        var isVouched = false
        var memory: UInt64 = 0
        var missed: UInt64 = 0
    }

    private var clients: [RESPSeat: Client] = [:]
    private var keys: [Person: Set<Key>] = [:]
    private var keysCount = 0
    /// When the next suppression of a person expires, in seconds since 1970, with its slack.
    private var expiries: [Person: UInt64] = [:]
    private var nextExpiry: UInt64 = .max
    /// Tenants with a change in this turn, for those who hear of all.
    private var changed: Set<TenantID> = []
    var ground = Ground()
    var capacity: Int = Limits.trackedKeysCount

    var isEmpty: Bool { clients.isEmpty }

    mutating func begin(_ tracking: RESPTracking, _ seat: RESPSeat, of tenant: TenantID) {
        clients[seat] = Client(tenant: tenant, tracking: tracking)
    }

    mutating func end(_ seat: RESPSeat) {
        clients[seat] = nil
        if clients.isEmpty { forget() }
    }

    /// Notes that a client keeps an answer about somebody; false where there is no room.
    mutating func note(_ person: Person, _ text: [UInt8], _ seat: RESPSeat) -> Bool {
        guard let client = clients[seat], !client.tracking.isBroadcast else { return true }
        guard keysCount < capacity else { return false }
        if keys[person, default: []].insert(Key(seat: seat, text: text)).inserted { keysCount += 1 }
        return true
    }

    /// The same for a check, which also depends on the rules for its domain.
    mutating func note(_ query: Query, _ text: [UInt8], _ seat: RESPSeat) -> Bool {
        note(query.person, text, seat) && query.ofDomain.map { note($0.person, text, seat) } ?? true
    }

    /// Notes when an answer about somebody changes by itself; false where there is no room.
    mutating func note(_ person: Person, expiresAt seconds: UInt64) -> Bool {
        guard expiries.count < capacity else { return false }
        expiries[person] = min(expiries[person] ?? .max, seconds)
        nextExpiry = min(nextExpiry, seconds)
        return true
    }

    /// The people with a suppression that has expired since they were noted.
    mutating func takeExpired(atSeconds now: UInt64) -> [Person] {
        guard now >= nextExpiry else { return [] }
        let due: [Person] = expiries.filter { $0.value <= now }.map(\.key)
        for person in due { expiries[person] = nil }
        nextExpiry = expiries.values.min() ?? .max
        return due
    }

    /// Marks of these people have changed; says who keeps which answers about them.
    mutating func take(_ people: some Sequence<Person>) -> [RESPSeat: [[UInt8]]] {
        var found: [RESPSeat: [[UInt8]]] = [:]
        for person in people {
            changed.insert(person.tenant)
            guard let known = keys.removeValue(forKey: person) else { continue }
            keysCount -= known.count
            for key in known where clients[key.seat] != nil {
                found[key.seat, default: []].append(key.text)
            }
        }
        return found
    }

    /// Who hears of all changes, and there was one.
    mutating func takeBroadcasts() -> [RESPSeat] {
        guard !changed.isEmpty else { return [] }
        defer { changed.removeAll(keepingCapacity: true) }
        return clients.filter { _, client in
            client.tracking.isBroadcast && client.tracking.touchesAnswers
                && changed.contains(client.tenant)
        }.map(\.key)
    }

    /// Forgets what everybody keeps, and says who they are.
    mutating func takeAll() -> [RESPSeat] {
        forget()
        return Array(clients.keys)
    }

    /// Forgets the tenants that keep most until half is free, and returns their clients.
    mutating func takeLargest() -> [RESPSeat] {
        var counts: [TenantID: Int] = [:]
        for (person, known) in keys { counts[person.tenant, default: 0] += known.count }
        for person in expiries.keys { counts[person.tenant, default: 0] += 1 }
        var left: Int = keysCount + expiries.count
        var dropped: Set<TenantID> = []
        for (tenant, count) in counts.sorted(by: { $0.value > $1.value }) where left > capacity / 2
        {
            dropped.insert(tenant)
            left -= count
        }
        keys = keys.filter { !dropped.contains($0.key.tenant) }
        expiries = expiries.filter { !dropped.contains($0.key.tenant) }
        keysCount = left - expiries.count
        return clients.filter { dropped.contains($0.value.tenant) }.map(\.key)
    }

    private mutating func forget() {
        keys.removeAll()
        keysCount = 0
        expiries.removeAll()
        nextExpiry = .max
        changed.removeAll()
    }
}

extension RESPTracking {
    /// Whether a key of an answer can begin as the client wants it.
    fileprivate var touchesAnswers: Bool {
        prefixes.isEmpty
            || prefixes.contains { prefix in
                ["allow:", "after:"].contains { name in
                    zip(prefix, name.utf8).allSatisfy { $0 == $1 }
                }
            }
    }
}

extension RESPCommands {
    package func track(_ tracking: RESPTracking?, _ exchange: Exchange, _ session: RESPSession)
        -> Bool
    {
        let seat = RESPSeat(exchange)
        guard let tracking else {
            tracked.end(seat)
            return true
        }
        guard worker.cache == nil, let principal = session.principal,
            let key = worker.catalog.key(principal: principal)
        else { return false }
        if tracked.isEmpty { tracked.ground = ground }
        tracked.begin(tracking, seat, of: key.tenant)
        return true
    }

    /// Notes what a run has asked, before its replies; nothing else happens in between.
    func note(
        _ run: borrowing PreparedChecks,
        _ batch: borrowing RESPBatch,
        _ bytes: Span<UInt8>,
        _ exchange: Exchange
    ) {
        let seat = RESPSeat(exchange)
        /// What a client must not keep at all.
        var passing: [[UInt8]] = []
        run.eachKey(batch) { word, query in
            let text = word.range.map { bytes[$0] }
            guard let query, worker.functions.of(query.person.tenant).rules.isEmpty,
                text.count <= Limits.trackedKeyBytes
            else {
                return passing.append(text)
            }
            if !note(query, text, seat) {
                invalidateAll(of: tracked.takeLargest())
                _ = note(query, text, seat)
            }
        }
        if !passing.isEmpty { worker.resp?.invalidate(passing, of: seat) }
    }

    /// Notes one answer, and when a pause or a soft bounce behind it ends; false without room.
    private func note(_ query: Query, _ text: [UInt8], _ seat: RESPSeat) -> Bool {
        guard tracked.note(query, text, seat) else { return false }
        // Domain rules do not expire.
        guard worker.view.memory().filter.probe(query.ofRecipient) == .ask,
            let known = try? worker.view.records(of: query.person, now: worker.now())
        else { return true }
        guard let end = known.ruling(on: query).untilSeconds else { return true }
        return tracked.note(query.person, expiresAt: end + Suppression.Limits.expirySlackSeconds)
    }

    /// A change is shown to checks.
    package func invalidate(_ change: Change) {
        guard !tracked.isEmpty else { return }
        invalidate(people: (0..<change.markCount).lazy.map { change.markKey($0).person })
    }

    private func invalidate(people: some Sequence<Person>) {
        for (seat, keys) in tracked.take(people) {
            if worker.resp?.invalidate(keys, of: seat) != true { tracked.end(seat) }
        }
    }

    /// Once a turn: those who hear of all changes, and whether the next change must wake this loop.
    package func broadcastChanges() {
        if door.isTracked.load(ordering: .relaxed) == tracked.isEmpty {
            door.isTracked.store(!tracked.isEmpty, ordering: .relaxed)
        }
        for seat in tracked.takeBroadcasts() where worker.resp?.invalidate(nil, of: seat) != true {
            tracked.end(seat)
        }
    }

    /// Every answer may be another now.
    package func invalidateAll() { invalidateAll(of: tracked.takeAll()) }

    private func invalidateAll(of seats: [RESPSeat]) {
        for seat in seats where worker.resp?.invalidate(nil, of: seat) != true {
            tracked.end(seat)
        }
    }

    /// Looks whether answers still rest on what they did; with each lease, and by the timer.
    package func reviewTracked() {
        guard !tracked.isEmpty else { return }
        invalidate(people: tracked.takeExpired(atSeconds: worker.now().wallMillis / 1_000))
        let ground = ground
        guard ground != tracked.ground || worker.view.memory().isBehindImports else { return }
        tracked.ground = ground
        invalidateAll()
    }

    private var ground: Tracked.Ground {
        Tracked.Ground(
            isVouched: worker.view.mayAllow(worker.now()),
            memory: worker.view.memory().number,
            missed: worker.view.missedThrough
        )
    }
}
