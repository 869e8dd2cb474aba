// The RESP listener (DESIGN 10.3): check and suppress for any Redis client.
//
//     AUTH tenant key                      or the key alone, which knows its tenant
//     GET allow:marketing:news:a@b.c     1 only when sending is allowed, else nil; the form to use
//     SISMEMBER marketing:news a@b.c       1 suppressed, 0 may be sent, -STALE unknown
//     SADD marketing:news a@b.c            reason manual; answers after the gate
//
// `marketing:*` asks about any mail of the stream, `*:*` about any mail of the tenant.
//
// The positive form is safe against the wrong server: an empty Redis says nil as well, and nil
// means do not send. In the compatibility form 0 would mean send, so whatever is not known is an
// error there.

import Cluster
import NodeAPI
package import NodeCatalog
package import NodeShared
package import Servers
import Suppression
import Token
package import Wire

/// What one command of a waiting run will answer.
package enum RESPOwed {
    /// So many were not suppressed before.
    case added(Int)
    /// Some members are not addresses; the others are written.
    case addedInPart
    /// Nothing was written for this command.
    case denied(RESPDenied)
}

/// Serves XREAD and XRANGE.
package protocol RESPFeed: AnyObject {
    func followRESP(
        _ batch: borrowing RESPBatch,
        _ bytes: Span<UInt8>,
        _ tenant: KnownTenant,
        _ key: KnownKey,
        _ exchange: Exchange,
        into replies: inout RESPReplies
    ) -> Disposition
}

/// Serves the commands of the RESP listener on one worker thread.
package final class RESPCommands: RESPService {
    let worker: WorkerContext
    private let writes: WriteQueue
    private let checks: CheckService
    private let feed: any RESPFeed
    let door: LoopDoor
    /// Reused for each run of checks.
    private var prepared = PreparedChecks()
    /// Clients that cache responses.
    var tracked = Tracked()

    package init(
        worker: WorkerContext,
        writes: WriteQueue,
        checks: CheckService,
        feed: any RESPFeed,
        door: LoopDoor
    ) {
        self.worker = worker
        self.writes = writes
        self.checks = checks
        self.feed = feed
        self.door = door
    }

    package func authenticate(user: Span<UInt8>, key: Span<UInt8>) -> UInt64? {
        guard let presented = ApiKey(text: key),
            let known = worker.catalog.key(hash: presented.hash),
            let tenant = worker.catalog.tenant(known.tenant), !tenant.isDeleted,
            isNamed(tenant, user) || isNobody(user), known.expiry(at: worker.now()) == nil
        else { return nil }
        known.meter.noteUse(at: worker.now())
        return CatalogBuilder.prefix(known.hash)
    }

    package func mayLack(key: Span<UInt8>) -> Bool {
        if worker.missingSettings != nil { return true }
        return worker.catalog.isUnknownKey(key)
            ? !worker.isInContact : worker.catalog.siteMayLack(key: key)
    }

    package func tenant(of principal: UInt64) -> UInt64 {
        worker.catalog.key(principal: principal)?.tenant.raw ?? principal
    }

    package func showsCounts(to principal: UInt64) -> Bool {
        worker.catalog.key(principal: principal)?.isTenantOnly == false
    }

    private func isNamed(_ tenant: KnownTenant, _ user: Span<UInt8>) -> Bool {
        guard tenant.name.count == user.count else { return false }
        for i in user.indices where tenant.name[i] != user[i] { return false }
        return true
    }

    /// Whether the client was given a password and no user: it sends none, or `default`, or `redis`
    /// where it keeps answers. A tenant of that name is meant by it, and no other key opens it.
    private func isNobody(_ user: Span<UInt8>) -> Bool {
        if user.isEmpty { return true }
        guard user.equals("default") || user.equals("redis") else { return false }
        let name: String = user.equals("default") ? "default" : "redis"
        return worker.catalog.tenant(named: Array(name.utf8))?.isDeleted ?? true
    }

    package func serve(
        batch: borrowing RESPBatch,
        bytes: Span<UInt8>,
        exchange: Exchange,
        session: inout RESPSession,
        into replies: inout RESPReplies
    ) -> Disposition {
        guard let principal = session.principal, let key = worker.catalog.key(principal: principal),
            let tenant = worker.catalog.tenant(key.tenant), !tenant.isDeleted
        else {
            session.principal = nil
            for _ in batch.commands { replies.error(RESPDenied.revoked.text) }
            return .answered
        }
        if let recorder = worker.resp?.recorder {
            recorder.attribute(to: tenant.id.raw, name: tenant.name)
            recorder.count(commands: batch.commands.count)
        }
        // Read after the requests' last byte: the `now` that the lease is held against.
        let asked = worker.now()
        if let refusal = key.refusal(of: batch.commands.count, at: asked) {
            let denied: RESPDenied = if case .expired = refusal { .expired } else { .limited }
            for _ in batch.commands { replies.error(denied.text) }
            return .answered
        }
        if batch.isFeed {
            return feed.followRESP(batch, bytes, tenant, key, exchange, into: &replies)
        }
        if batch.isWrite {
            return write(batch, bytes, tenant, key, exchange, into: &replies)
        }
        guard key.scopes.contains(.check) else {
            for _ in batch.commands { replies.error(RESPDenied.mayNotCheck.text) }
            return .answered
        }
        // Moved out and back: fields of this object would be checked for exclusive access at every
        // address, 10 % of the time of a check.
        var run = PreparedChecks()
        swap(&run, &prepared)
        // A rule that sees addresses can be deployed between two pieces of the run.
        let keepsAddresses: Bool = !worker.functions.of(tenant.id).rules.isEmpty
        run.prepare(
            batch,
            bytes,
            tenant,
            worker.view.memory(),
            keepsAddresses: keepsAddresses,
            isInContact: worker.isInContact
        )
        if session.isTracking { note(run, batch, bytes, exchange) }
        let caller = Caller(door: .resp, exchange: exchange)
        guard checks.lookUp(&run, for: caller, now: asked, mayStop: true) else {
            let queries: [Query?] = run.checks
            let waiting = WaitingRun(run, caller, principal: principal)
            if let cache = worker.cache {
                cache.wait(waiting)
            } else {
                checks.pausedRuns[exchange] =
                    ColdRun(waiting, of: tenant.id, queries: queries, checks: checks)
            }
            swap(&prepared, &checks.spareRun)
            return .later
        }
        if checks.pauses(&run, exchange, by: key, now: asked) {
            swap(&run, &prepared)
            return .later
        }
        checks.tighten(&run, by: key, now: asked)
        if checks.waitsForCaps(&run, of: tenant, exchange) { return .later }
        checks.answer(&run, asked, into: &replies)
        swap(&run, &prepared)
        return .answered
    }
}

// MARK: writing

extension RESPCommands {
    /// A run of SADD and SREM: all suppressions of the run share one ticket.
    private func write(
        _ batch: borrowing RESPBatch,
        _ bytes: Span<UInt8>,
        _ tenant: KnownTenant,
        _ key: KnownKey,
        _ exchange: Exchange,
        into replies: inout RESPReplies
    ) -> Disposition {
        var drafts: [Draft] = []
        var repeats: [Draft] = []
        var staged = 0
        var addresses: [MarkKey: [UInt8]] = [:]
        var fresh: Set<MarkKey> = []
        var owed: [RESPOwed] = []
        for command in batch.commands {
            let words = Array(batch.words[command.words])
            guard command.name == .sadd else {
                owed.append(.denied(.mayNotLift))
                continue
            }
            do throws(RESPDenied) {
                guard key.scopes.contains(.suppress) else { throw .mayNotSuppress }
                let (record, keys, spellings) = try marks(words, bytes, tenant)
                guard staged + keys.count <= Cluster.Limits.changesPerWriteCount else {
                    throw .members
                }
                let count: Int = try added(keys, &fresh)
                owed.append(keys.count == words.count - 1 ? .added(count) : .addedInPart)
                staged += keys.count
                // Only a write of its own keeps the date of an earlier block, and a cache node
                // cannot tell who has one.
                var new: [Person] = []
                for member in keys {
                    if worker.cache == nil, fresh.contains(member) {
                        new.append(member.person)
                    } else {
                        repeats.append(draft(record, [member.person]))
                    }
                }
                if !new.isEmpty { drafts.append(draft(record, new)) }
                addresses.merge(spellings) { _, later in later }
            } catch { owed.append(.denied(error)) }
        }
        let waiting = PendingWrite.Answer.resp(owed)
        guard staged > 0 else {
            WriteOutcome.refused(.busy).write(waiting, into: &replies)
            return .answered
        }
        let caller = Caller(door: .resp, exchange: exchange)
        let named = worker.drafts(naming: addresses.map { (key: $0.key, ref: $0.value) }, tenant)
        send(named + drafts + repeats, for: caller, waiting)
        return .later
    }

    /// With their addresses, the members can exceed one request; the rest then follows in another.
    private func send(_ drafts: [Draft], for caller: Caller, _ waiting: PendingWrite.Answer) {
        let first: [Draft] = Array(drafts.prefix(Cluster.Limits.changesPerWriteCount))
        let rest: [Draft] = Array(drafts.dropFirst(first.count))
        let next: PendingWrite.Answer = .step(undoing: []) { [unowned self] outcome in
            if case .durable = outcome { return self.send(rest, for: caller, waiting) }
            _ = self.worker.resp?.complete(caller.exchange) { outcome.write(waiting, into: &$0) }
        }
        writes.send(first, policy: .strict, caller: caller, pending: rest.isEmpty ? waiting : next)
    }

    /// One write for all members; a list where that is smaller.
    private func draft(_ record: Resolved, _ people: [Person]) -> Draft {
        if people.count == 1 { return .suppression(of: people[0], record, source: .resp) }
        let recipients: [Recipient] = people.map(\.recipient)
        return .suppressions(of: recipients, tenant: people[0].tenant, record, source: .resp)
    }

    /// The keys that one SADD names, without the members that are not addresses.
    private func marks(
        _ words: [RESPWord],
        _ bytes: Span<UInt8>,
        _ tenant: KnownTenant
    ) throws(RESPDenied) -> (record: Resolved, keys: [MarkKey], addresses: [MarkKey: [UInt8]]) {
        guard let set = words.first, let name = RESPSetName(set, in: bytes) else { throw .setName }
        let place: KnownTenant.Place
        do {
            place = try tenant.recordPlace(
                stream: bytes.extracting(name.stream.range),
                topic: bytes.extracting(name.topic.range)
            )
        } catch { throw worker.isInContact ? RESPDenied(error) : .outOfContact }
        let record: Resolved = tenant.resolve(.staffBlock, in: place.scope)
        var keys: [MarkKey] = []
        var addresses: [MarkKey: [UInt8]] = [:]
        for word in words.dropFirst() {
            guard let recipient = worker.recipient(bytes.extracting(word.range), tenant) else {
                continue
            }
            let person = Person(tenant: tenant.id, recipient: recipient)
            let key: MarkKey = record.key(of: person)
            keys.append(key)
            let own: [UInt8] = worker.address(bytes.extracting(word.range), storedWith: key, tenant)
            if !own.isEmpty { addresses[person.addressKey] = own }
        }
        guard !keys.isEmpty else { throw .member }
        return (record, keys, addresses)
    }

    /// How many of these were not suppressed before, each key once in a run.
    private func added(
        _ keys: [MarkKey],
        _ fresh: inout Set<MarkKey>
    ) throws(RESPDenied) -> Int {
        let seconds = worker.now().wallMillis / 1_000
        var count = 0
        for key in keys where !fresh.contains(key) {
            let mark: Mark?
            do { mark = try worker.known(key) } catch { throw .state }
            guard mark?.isSuppressed(atSeconds: seconds) == false else { continue }
            fresh.insert(key)
            count += 1
        }
        return count
    }
}
