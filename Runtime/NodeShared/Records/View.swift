// How a serving loop answers "may I write to this person?".
//
// Four things go into a verdict, taken in this order in every turn (DESIGN 3): the mailbox is
// drained, which brings marks and then the lease that vouches for them; lease and overlay are
// taken, and the memory that all loops share; then the read transaction is renewed. An overlay
// entry goes only when this loop's own snapshot is at or past it. Any other order lets some loop
// allow an opt-out that was already acknowledged.
//
// Most checks need the memory and the lease alone: the filter has every mark that was ever shown.
// One about any mail of a stream or of the tenant looks at the person's marks. Marks that allow
// are compared with the filter first, because a corrupt one may be out of a lookup's reach.

package import Cluster
package import EventLoop
import NodeAPI
package import NodeCatalog
package import Storage
package import Suppression
import Synchronization

/// What one serving loop knows of the marks.
package struct View: ~Copyable {
    private var transaction: ReadTransaction?
    private var overlay = Overlay()
    package private(set) var lease = Lease.void
    private var isRenewed = false
    /// Recipients who have no evidence, external ID or history in this snapshot.
    private var withoutRows: [Person] = []
    private var missed: UInt64 = 0
    private let door: LoopDoor?
    private let shared: Published<MarkMemory>.Reader
    private var taken: MarkMemory?
    private let boundNanos: UInt64
    private var crossCheck = FilterCrossCheck()
    private var purged: PurgeOrders = PurgeOrders()
    /// The last tenant that was found not to be purged; 0 is no tenant's ID.
    private var unpurged: TenantID = TenantID(raw: 0)
    /// The keys that a lookup found; kept for its capacity.
    private var foundKeys: [MarkKey] = []

    /// Used only after `renew`, which throws if there is none.
    private var reader: ReadTransaction {
        _read { yield transaction! }
        _modify { yield &transaction! }
    }

    /// - Parameters:
    ///   - reader: nil for a view without a store, where every lookup fails as on a broken disk.
    ///   - shared: this thread's right to read the memory of all loops.
    ///   - door: of a serving loop; nil on the node loop, which misses nothing.
    package init(
        reader: consuming ReadTransaction?,
        shared: Published<MarkMemory>.Reader,
        door: LoopDoor?,
        boundNanos: UInt64
    ) {
        transaction = reader
        self.shared = shared
        self.door = door
        self.boundNanos = boundNanos
    }

    /// A change that is committed and that the state may not have yet.
    ///
    /// One that does not fit is a change this loop cannot see: it allows nothing until its snapshot
    /// has it.
    package mutating func show(_ sequence: UInt64, _ change: Change) {
        if !overlay.insert(sequence, change) { missed = max(missed, sequence) }
    }

    /// Imported changes go into the shared memory alone from here on.
    package var isForImports: Bool { overlay.count < Limits.overlayImportCount }

    /// Bulk undos wait from here on.
    package var isFullForUndos: Bool { overlay.count >= Limits.overlayUndoCount }

    /// Imports and the API stop here.
    package var isHalfFull: Bool { overlay.isHalfFull }

    /// Public opt-outs stop here.
    package var isFull: Bool { overlay.isFull }

    /// The streams and topics that there are.
    package mutating func adopt(_ catalog: Catalog) {
        crossCheck.catalog = catalog
        (purged, unpurged) = (catalog.purged, TenantID(raw: 0))
        door?.purgedCount.store(catalog.purgedTenants.count, ordering: .releasing)
    }

    /// Whether a recipient's records may have been deleted with their tenant.
    ///
    /// A request that found its tenant before the purge may still be running, and must not allow.
    @inline(__always)
    private mutating func isPurged(_ person: Person) -> Bool {
        if person.tenant == unpurged { return false }
        if purged.contains(person.tenant) { return true }
        unpurged = person.tenant
        return false
    }

    /// The newest proof of freshness.
    package mutating func vouch(_ lease: Lease) { self.lease = lease }

    /// Renews the snapshot, once a turn and after the mailbox was drained.
    package mutating func renew() throws(StorageError) {
        guard !isRenewed else { return }
        guard transaction != nil else { throw .other(call: "renew", code: 0) }
        _ = memory()  // before the snapshot: what it drops, the snapshot has
        try reader.renew()
        overlay.drop(through: reader.watermark)
        if !withoutRows.isEmpty { withoutRows = [] }
        isRenewed = true
    }

    /// The memory of all loops, the same for the whole turn.
    package mutating func memory() -> MarkMemory {
        if let taken { return taken }
        let memory = shared.value()
        taken = memory
        return memory
    }

    /// Gives the snapshot back, so that its pages can be reused while the loop sleeps.
    package mutating func endTurn() {
        if taken != nil {
            taken = nil
            shared.passed()
        }
        guard isRenewed else { return }
        reader.reset()
        isRenewed = false
        crossCheck.endTurn()
        door?.metrics.overlay.set(overlay.count)
    }

    /// The loop ends: its snapshot must not outlive the environment.
    package mutating func close() {
        transaction?.reset()
        isRenewed = false
        taken = nil
        shared.close()
    }

    /// Walks every mark of a person, state and overlay merged.
    package mutating func forEachMark(
        of person: Person,
        _ body: (MarkKey, Mark?) -> Void
    ) throws(StorageError) {
        try renew()
        try reader.forEachMark(of: person, under: overlay, body)
    }

    /// Every record under one hash, state and overlay merged.
    package mutating func records(
        of person: Person,
        now: Instant
    ) throws(StorageError) -> RecipientRecords {
        try records(of: person, atSeconds: now.wallMillis / 1_000)
    }

    private mutating func records(
        of person: Person,
        atSeconds now: UInt64
    ) throws(StorageError) -> RecipientRecords {
        var all: [KeyedMark] = []
        try forEachMark(of: person) { all.append(KeyedMark(key: $0, mark: $1)) }
        return RecipientRecords(all, of: person, nowSeconds: now)
    }

    /// A record in which the write IDs that its exceptions cover count as removed.
    package mutating func markWithExceptions(_ key: MarkKey) throws(StorageError) -> Mark {
        guard key.scope.topic == .any else { return try mark(key) ?? Mark() }
        return try records(of: key.person, atSeconds: 0).markWithExceptions(key)
    }

    /// Whether a record is an exception that overrides its wider record now.
    package mutating func isActiveException(
        _ key: MarkKey,
        _ exception: Mark?,
        atSeconds now: UInt64
    ) throws(StorageError) -> Bool {
        guard let wide = key.overridden, exception != nil, !memory().hasSeenRecently(wide)
        else { return false }
        return try records(of: key.person, atSeconds: now).isInEffect(key)
    }

    /// Walks some marks of a tenant behind a key, as the state has them.
    package mutating func forEachMark(
        of tenant: TenantID?,
        after last: MarkKey?,
        limit: Int,
        _ body: (MarkKey, Mark?) -> Void
    ) throws(StorageError) {
        try renew()
        try reader.forEachMark(of: tenant, after: last, limit: limit, body)
    }

    /// A page for a peer that lacks writes, from one snapshot of the state.
    package mutating func page(
        for request: PageRequest,
        isDamaged: Bool = false
    ) throws(StorageError) -> Page {
        try renew()
        try reader.prefetch(
            request.wanted,
            after: request.after,
            count: request.dotsCount,
            bytes: request.bytes
        )
        let held = try reader.heldSet()
        var assembly = PageAssembly(request, held: held, isDamaged: isDamaged, purged: purged)
        var lostBudget = Limits.lostPerPageCount
        var hasIntactSettings: Bool? = isDamaged ? false : nil
        while let dot = assembly.next {
            switch try reader.target(of: dot) {
            case .mark(let key):
                if assembly.takesOrder(of: key.person.tenant) { continue }
                if key.reason.holdsOnlyConsents, !isDamaged, let whole = try consent(dot, of: key) {
                    assembly.take(whole)
                    continue
                }
                if assembly.joins(key) { continue }
                let stored = try reader.mark(key)
                if case .present(let mark) = stored {
                    assembly.take(.mark(key, mark))
                } else if stored == .absent, !isDamaged, try isLost(key, budget: &lostBudget) {
                    assembly.passLost()
                } else {
                    assembly.skipDamaged()
                }
            case .register(let name):
                if assembly.takesOrder(of: purged.purgedOwner(ofSetting: name)) { continue }
                if let register = try reader.register(name) {
                    assembly.take(.register(register))
                } else {
                    // In an intact table, repair has renamed the row or its loss was accepted.
                    if hasIntactSettings == nil {
                        hasIntactSettings = try reader.hasIntactSettings()
                    }
                    if hasIntactSettings == true {
                        assembly.passLost()
                    } else {
                        assembly.skipDamaged()
                    }
                }
            case .whole(let bytes):
                do {
                    assembly.take(try Change(decoding: bytes.span))
                } catch { assembly.skipDamaged() }
            case .damaged, nil: assembly.skipDamaged()
            }
        }
        return assembly.page
    }

    /// A first consent or an exception with its evidence, which the record alone would not carry.
    ///
    /// It covers all that the record does; that includes what the original write covered.
    private func consent(_ dot: Dot, of key: MarkKey) throws(StorageError) -> Change? {
        guard case .present(let mark) = try reader.mark(key), mark.suppressions.isEmpty,
            let proof = try reader.proofs(of: key.person).first(where: { $0.dot == dot }),
            proof.key == key, proof.millis > 0
        else { return nil }
        let body = Change.Body.consent(key, covers: mark.covered, evidence: proof.evidence)
        return Change(dot: dot, time: HybridTime(raw: proof.millis << 16), body: body)
    }

    /// Whether a mark that a lookup did not find is missing from an intact partition.
    private func isLost(_ key: MarkKey, budget: inout Int) throws(StorageError) -> Bool {
        guard budget > 0 else { return false }
        budget -= 1
        var others: [MarkKey] = []
        try reader.forEachMark(of: key.person) { other, _ in
            if other != key { others.append(other) }
        }
        let isIntact = try reader.isPartitionIntact(of: key.person, found: others)
        if isIntact == false { reader.reportCorruption() }
        return isIntact == true
    }

    /// The marks that a search's ids lead to, as the state has them; nil if it needs another step.
    package mutating func step(
        _ search: inout MarkSearch
    ) throws(StorageError) -> (found: [RepairFound], gaps: RepairGaps)? {
        try renew()
        guard let read = try search.step(in: reader) else { return nil }
        let (ids, orChanged) = (search.ids, search.orChanged)
        var gaps = RepairGaps()
        gaps.isCapped = read.isCapped
        gaps.hasDamage = read.hasDamage
        if orChanged, !gaps.hasDamage { gaps.hasDamage = try hasLost(any: ids, read.marks) }
        if gaps.hasDamage { reader.reportCorruption() }
        let found = read.marks.map {
            RepairFound(id: $0.id, row: RepairRow(key: $0.key, mark: $0.mark), isExact: $0.isExact)
        }
        return (found, gaps)
    }

    /// Whether an id leads to no mark because the mark is corrupt, and not because it has changed.
    private func hasLost(any ids: [UInt64], _ found: [SketchedMark]) throws(StorageError) -> Bool {
        let exact = Set(found.filter(\.isExact).map(\.id))
        let near = Set(found.map(\.id))
        let unresolved = ids.filter { !exact.contains($0) }
        // A changed mark is still under its prefix, so ids without any mark there come first.
        let suspects = unresolved.filter { !near.contains($0) } + unresolved.filter(near.contains)
        for id in suspects.prefix(Limits.partitionsPerTurnCount) {
            if try reader.isIntact(Sketch.partition(of: id)) == false { return true }
        }
        return false
    }

    /// The mark of one key as the state has it; empty when there is none, nil when it is damaged.
    package mutating func storedMark(_ key: MarkKey) throws(StorageError) -> Mark? {
        try renew()
        return switch try reader.mark(key) {
        case .absent: Mark()
        case .present(let mark): mark
        case .damaged: nil
        }
    }

    /// The ids of all marks of a partition, as the state has them.
    package mutating func ids(
        ofPartition partition: Int,
        under key: SketchKey
    ) throws(StorageError) -> [UInt64] {
        try renew()
        return try reader.ids(ofPartition: partition, under: key)
    }

    /// Whether the snapshot has everything up to here.
    package mutating func shows(_ sequence: UInt64) throws(StorageError) -> Bool {
        try renew()
        return reader.watermark >= sequence
    }

    /// Decides a run, from memory where that is enough.
    ///
    /// - Returns: how many queries are decided; with `mayStop`, a slow disk can make that fewer
    ///   than all, but not none. The other decisions are then not to be used.
    @discardableResult
    package mutating func decide(
        _ queries: [Query?],
        now: Instant,
        mayStop: Bool = false,
        into decisions: inout [Decision]
    ) -> Int {
        decisions.removeAll(keepingCapacity: true)
        let memory = memory()
        let known: Decision = mayAllow(now) ? .allow : .unknown
        var pending: [Int] = []
        for query in queries {
            guard let query else {
                decisions.append(.deny)
                continue
            }
            if isPurged(query.person) {
                decisions.append(.unknown)
                continue
            }
            // One branch, which is seldom taken: who is denied cannot be guessed.
            let answer = memory.filter.probe(query)
            var decision = answer == .absent ? known : .deny
            // A stranger's fingerprint may cost a newsletter, but not a receipt.
            if answer == .ask || query.streamClass != .marketing && answer == .denied {
                pending.append(decisions.count)
                decisions.append(.unknown)
                continue
            }
            if query.hasDomain, let domain = query.ofDomain, memory.filter.probe(domain) != .absent,
                decision != .deny
            {
                let other: Verdict = verdict(ofOneHash: domain, now: now)
                decision =
                    DomainRules.verdict(own: Verdict(decision: decision), domain: other)
                    .decision
            }
            decisions.append(decision)
        }
        return lookUp(queries, at: pending, now: now, mayStop: mayStop) {
            decisions[$0] = $1.decision
        }
    }

    /// Calls `body` with the position and the verdict of each query that needs its records.
    ///
    /// - Returns: the position before which all are done.
    private mutating func lookUp(
        _ queries: [Query?],
        at positions: [Int],
        now: Instant,
        mayStop: Bool,
        _ body: (Int, Verdict) -> Void
    ) -> Int {
        var rest: ArraySlice<Int> = positions[...]
        // The groups begin small, because the first reads show whether the records are in memory.
        var count: Int = mayStop ? Limits.batchedLookupsCount : .max
        while !rest.isEmpty {
            lookUp(queries, at: rest.prefix(count), now: now, body)
            rest = rest.dropFirst(min(count, rest.count))
            guard let next = rest.first else { break }
            if isOutOfTime(since: now) { return next }
            count = min(2 * count, Limits.lookupsPerGroupCount)
        }
        return queries.count
    }

    /// Whether the disk has made a piece of a batch take too long.
    private func isOutOfTime(since began: Instant) -> Bool {
        Clock.bootNanoseconds() > began.bootNanos + Limits.coldPieceNanos && DiskReads.areRecent
    }

    private mutating func lookUp(
        _ queries: [Query?],
        at positions: ArraySlice<Int>,
        now: Instant,
        _ body: (Int, Verdict) -> Void
    ) {
        var denials: [Verdict?] = []
        // If the snapshot cannot be renewed, each lookup fails closed by itself.
        if positions.count >= Limits.batchedLookupsCount, (try? renew()) != nil {
            let sought: [Query] = positions.compactMap { queries[$0] }
            let seconds: UInt64 = now.wallMillis / 1_000
            denials = reader.simpleDenials(of: sought, under: overlay, nowSeconds: seconds)
        }
        for (nth, at) in positions.enumerated() {
            guard let query = queries[at] else { preconditionFailure("a lookup has a query") }
            if nth < denials.count, let own = denials[nth] {
                body(at, withDomainRules(own, query, now: now))
            } else {
                body(at, verdict(query, now: now))
            }
        }
    }

    /// The decision with reason and time, fail-closed: `allow` needs a lease within the bound and a
    /// complete view.
    ///
    /// A denial from memory stands even if the marks do not say why, unless they are known to be
    /// complete: then it was a stranger's fingerprint.
    package mutating func verdict(_ query: Query, now: Instant) -> Verdict {
        let own: Verdict = verdict(ofOneHash: query, now: now)
        return withDomainRules(own, query, now: now)
    }

    @inline(__always)
    private mutating func withDomainRules(_ own: Verdict, _ query: Query, now: Instant) -> Verdict {
        guard let domain = query.ofDomain else { return own }
        return DomainRules.verdict(own: own, domain: verdict(ofOneHash: domain, now: now))
    }

    @inline(__always)
    private mutating func verdict(ofOneHash query: Query, now: Instant) -> Verdict {
        if isPurged(query.person) { return .unknown }
        let memory = memory()
        let answer = memory.filter.probe(query)
        guard answer == .absent else { return asked(query, memory, answer, now: now) }
        return mayAllow(now) ? .allow : .unknown
    }

    /// Appends what `verdict` gives for each query, faster; nil stands for a malformed address.
    ///
    /// Without `needsTimes`, a denial may come from `denial_memory` and then lacks `since`.
    /// `mayStop` and the result are as for `decide`.
    @discardableResult
    package mutating func appendVerdicts(
        of queries: [Query?],
        now: Instant,
        needsTimes: Bool,
        mayStop: Bool = false,
        to verdicts: inout [(Verdict, isValid: Bool)]
    ) -> Int {
        let filter: RecipientFilter = memory().filter
        let denials: DenialTable? = needsTimes ? nil : filter.denials
        let unmarked: Verdict = mayAllow(now) ? .allow : .unknown
        let first: Int = verdicts.count
        var pending: [Int] = []
        var denied: [Int] = []
        for case let query? in queries { filter.prefetch(query.person.recipient) }
        for query in queries {
            guard let query else {
                verdicts.append((Verdict(decision: .deny), false))
                continue
            }
            if isPurged(query.person) {
                verdicts.append((Verdict.unknown, true))
                continue
            }
            var answer: FilterAnswer = filter.probe(query)
            if let domain = query.ofDomain, filter.probe(domain) != .absent { answer = .ask }
            if answer == .denied, let denials {
                denials.prefetch(query.person.recipient)
                denied.append(verdicts.count - first)
            } else if answer != .absent {
                pending.append(verdicts.count - first)
            }
            verdicts.append((answer == .absent ? unmarked : Verdict.unknown, true))
        }
        var hitsCount: UInt64 = 0
        for at in denied {
            if let query = queries[at], let reason = denials?.reason(against: query) {
                verdicts[first + at].0 = Verdict(decision: .deny, reason: reason)
                hitsCount += 1
            } else {
                pending.append(at)
            }
        }
        if hitsCount > 0 { door?.metrics.deniedFromMemory.add(hitsCount) }
        if !denied.isEmpty { pending.sort() }
        return lookUp(queries, at: pending, now: now, mayStop: mayStop) {
            verdicts[first + $0].0 = $1
        }
    }

    /// Asks again about what was allowed a while ago: somebody may have said stop meanwhile, and
    /// the lease of then proves nothing now.
    package mutating func confirm(
        _ queries: [Query?],
        now: Instant,
        _ verdicts: inout ArraySlice<(Verdict, isValid: Bool)>
    ) {
        for (query, place) in zip(queries, verdicts.indices) {
            guard let query, verdicts[place].0.decision == .allow else { continue }
            verdicts[place].0 = verdict(query, now: now)
        }
    }

    /// The same for decisions.
    package mutating func confirm(_ queries: [Query?], now: Instant, _ decisions: inout [Decision])
    {
        for (query, place) in zip(queries, decisions.indices) {
            guard let query, decisions[place] == .allow else { continue }
            decisions[place] = verdict(query, now: now).decision
        }
    }

    private mutating func asked(
        _ query: Query,
        _ memory: MarkMemory,
        _ answer: FilterAnswer,
        now: Instant
    ) -> Verdict {
        let inDoubt: Verdict = answer == .denied ? Verdict(decision: .deny) : .unknown
        var judgement = Judgement(query, nowSeconds: now.wallMillis / 1_000)
        var damaged: UInt64 = 0
        var keys: [MarkKey] = []
        swap(&keys, &foundKeys)
        defer { swap(&keys, &foundKeys) }
        keys.removeAll(keepingCapacity: true)
        do {
            try forEachMark(of: query.person) { key, mark in
                if mark == nil { damaged += 1 }
                keys.append(key)
                judgement.consider(key, mark)
            }
        } catch { return inDoubt }
        if damaged > 0 {
            door?.metrics.damaged.add(damaged)
            reader.reportCorruption()
        }
        if let denial = judgement.denial {
            guard keys.contains(where: { $0.reason.isException }) else { return denial }
            do {
                let known: RecipientRecords = try records(of: query.person, now: now)
                if let left = known.ruling(on: query).denial { return left }
            } catch { return denial }
        }
        if memory.deniesRecently(query) { return Verdict(decision: .deny) }
        guard mayAllow(now) else { return inDoubt }
        switch state(of: query, keys: keys, hasCorruptRecord: damaged > 0, now: now) {
        case .complete: return .allow
        case .corrupt: return inDoubt
        case .undecided: return query.streamClass == .marketing ? inDoubt : .unknown
        }
    }

    /// Whether a lookup that found these keys has found every mark that could deny this mail.
    package mutating func state(
        of query: Query,
        keys: [MarkKey],
        hasCorruptRecord: Bool,
        now: Instant
    ) -> RecordsState {
        if isPurged(query.person) { return .undecided }
        let filter = memory().filter
        let entries = crossCheck.entries(for: query, in: filter)
        return crossCheck.judge(
            keys,
            of: query.person,
            hasCorruptRecord: hasCorruptRecord,
            against: entries,
            transaction!,
            nowNanos: now.bootNanos
        )
    }

    /// Whether a person without a mark would be allowed now.
    package mutating func mayAllow(_ now: Instant) -> Bool {
        isComplete && lease.permitsAllow(now: now.bootNanos, boundNanos: boundNanos)
    }

    /// The age of the lease.
    package func stalenessNanos(now: Instant) -> UInt64? {
        lease.stalenessNanos(now: now.bootNanos)
    }

    /// The last change that this loop was not shown; 0 for none.
    package var missedThrough: UInt64 {
        max(missed, door?.missedThrough.load(ordering: .acquiring) ?? 0)
    }

    /// The log position at which the node's feed ends, even if this thread does not follow it.
    package var feedEnd: UInt64 { door?.feedEnd.load(ordering: .acquiring) ?? 0 }

    /// Whether nothing that the node loop showed is missing here.
    var isComplete: Bool {
        mutating get {
            let missed = missedThrough
            guard missed > 0 else { return true }
            do { try renew() } catch { return false }
            return reader.watermark >= missed
        }
    }

    /// The state has everything up to this local sequence.
    package mutating func watermark() throws(StorageError) -> UInt64 {
        try renew()
        return reader.watermark
    }

    /// The feed of a tenant, or with nil of all tenants, has every change after this sequence.
    mutating func feedStart(of tenant: TenantID?) throws(StorageError) -> UInt64 {
        try renew()
        if tenant == nil { return try reader.feedIndexStart() }
        return try reader.feedStart()
    }

    /// Walks a tenant's part of the feed, or with nil all of it, as far as the state has it.
    mutating func forEachFeedEntry(
        of tenant: TenantID?,
        from start: UInt64,
        _ body: (UInt64, FeedEntry) -> Bool
    ) throws(StorageError) -> Bool {
        try renew()
        guard let tenant else { return try reader.forEachFeedEntry(from: start, body) }
        return try reader.forEachFeedEntry(of: tenant, from: start, body)
    }

    /// Where a write went, as the state has it.
    package mutating func target(of dot: Dot) throws(StorageError) -> DotTarget? {
        try renew()
        return try reader.target(of: dot)
    }

    /// The mark of one key, merged; empty when nobody wrote it, nil when its bytes are damaged.
    package mutating func mark(_ key: MarkKey) throws(StorageError) -> Mark? {
        try renew()
        return switch try reader.mark(key, under: overlay) {
        case .absent: Mark()
        case .present(let mark): mark
        case .damaged: nil
        }
    }

    /// How a person agreed to get mail again, as the state has it.
    package mutating func proofs(of person: Person) throws(StorageError) -> [Proof] {
        try renew()
        if withoutRows.contains(person) { return [] }
        return isErasing(person) ? [] : try reader.proofs(of: person)
    }

    /// What the sender calls the person of a mark, as the state has it.
    package mutating func ref(of key: MarkKey) throws(StorageError) -> KeptRef? {
        try renew()
        if withoutRows.contains(key.person) { return nil }
        return isErasing(key.person) ? nil : try reader.ref(of: key)
    }

    /// Speeds up this turn's reads of some neighbouring recipients, which must be sorted.
    package mutating func survey(_ people: [Person]) throws(StorageError) {
        try renew()
        withoutRows = try reader.withoutRows(among: people)
    }

    /// The latest feedback on a record, or a bounce's status code, also before the next checkpoint.
    ///
    /// - Parameter newer: feedback that the caller knows of and the state does not have yet.
    package mutating func feedback(
        of key: MarkKey,
        newer: KeptRef? = nil
    ) throws(StorageError) -> KeptRef? {
        let stored: KeptRef? = try ref(of: key.feedbackKey)
        let all: [KeptRef] = [stored, overlay.feedback(of: key), newer].compactMap { $0 }
        guard !all.isEmpty, try mark(key.person.erasure)?.suppressions.isEmpty ?? true else {
            return nil
        }
        return all.max { $1.wins(over: $0) }
    }

    /// Whether an erasure is committed that the next checkpoint will carry out.
    private func isErasing(_ person: Person) -> Bool {
        overlay.mark(person.erasure)?.suppressions.isEmpty == false
    }

    /// What the marks of a person name no more, and since when this node has seen every change by
    /// itself; as the state has it.
    package mutating func past(
        of person: Person
    ) throws(StorageError) -> (suppressions: [PastSuppression], fromMillis: UInt64?) {
        try renew()
        let past: [PastSuppression] =
            withoutRows.contains(person) ? [] : try reader.past(of: person)
        return (past, try reader.historyFromMillis())
    }

    /// What the state will have of that, and of proofs, after the next checkpoint.
    package mutating func coming(
        of person: Person
    ) throws(StorageError) -> (past: [PastSuppression], proofs: [Proof], isCut: Bool) {
        try renew()
        return try reader.coming(of: person, under: overlay)
    }

    /// Whether the state has an erasure of the person, and nothing else of them but marks.
    package mutating func isErased(_ person: Person) throws(StorageError) -> Bool {
        try renew()
        return try reader.isErased(person)
    }

    /// Whether the state has evidence, external IDs or history of any of a tenant's recipients.
    package mutating func hasPersonalRows(of tenant: TenantID) throws(StorageError) -> Bool {
        try renew()
        return try reader.hasPersonalRows(of: tenant)
    }

    /// A page of the history as facts.
    package mutating func facts(
        after place: [UInt8],
        limit: Int
    ) throws(StorageError) -> (facts: [Fact], next: [UInt8]?) {
        try renew()
        return try reader.facts(after: place, limit: limit)
    }

    /// The entry of the audit log for a resubscription or an erasure, as the state has it.
    package mutating func recipientAct(of dot: Dot) throws(StorageError) -> RecipientAct? {
        try renew()
        return try reader.recipientAct(of: dot)
    }

    /// Reads this turn's snapshot of the state, without the overlay.
    package mutating func read<Result>(
        _ body: (borrowing ReadTransaction) throws -> Result
    ) throws -> Result {
        try renew()
        return try body(reader)
    }

    /// A page of the trail.
    package mutating func acts(
        after place: [UInt8],
        limit: Int
    ) throws(StorageError) -> (acts: [Act], next: [UInt8]?) {
        try renew()
        return try reader.acts(after: place, limit: limit)
    }

    /// What the state on disk remembers of an idempotency key, within its 24 hours.
    package mutating func request(
        _ id: Recipient,
        now: Instant
    ) throws(StorageError) -> Cluster.RememberedRequest? {
        try renew()
        guard let known = try reader.request(id),
            known.millis + Suppression.Limits.requestMemoryMillis > now.wallMillis
        else { return nil }
        let interval = SequenceInterval(first: known.dot.sequence, last: known.dot.sequence)
        return Cluster.RememberedRequest(
            body: known.body,
            dots: DotRange(origin: known.dot.origin, interval: interval)
        )
    }
}
