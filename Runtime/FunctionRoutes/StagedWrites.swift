// What a function at /f/NAME/ staged, on its way to the marks: one write a person, and the answer
// when all of them are acknowledged.
//
//     effects ─► who is meant ─► old news? ─► stamped drafts ─► writes ─► answer
//
// Services repeat themselves: a batch whose answer was lost comes again, single events come in
// other batches, for a day and longer. So that none of it changes anything,
//
//     an event that comes again     has the stamp of the first time, and so its write: no node
//                                   mints another for 24 hours (RequestStamps.swift), and where a
//                                   consent has lifted the first one since, it stays lifted
//     one that has ended since      is left out: the mailbox was full a month ago
//
// Both need the event's own time, which the function tells; without it an event is from now. What
// no node has seen is written, however old it is: a consent lifts what it names and nothing else.

import Address
import Cluster
import FunctionHost
import FunctionKit
import Lists
import NodeAPI
import NodeCatalog
import NodeConfig
package import NodeShared
import Records
import Servers
import Storage
import Suppression
import Wire
package import WorkerCore

/// What one request has staged.
struct StagedWrites {
    let name: [UInt8]
    let batch: StagedBatch
    let rule: RetryRule
    /// The caller's tenant, whose places the writes take.
    fileprivate let payer: TenantID
    fileprivate let drafts:
        [(write: [Draft], stamp: RequestStamp?, domain: NamedDomain?, label: CountLabel)]
    fileprivate var next = 0
    fileprivate var waiting = 0
    /// The records of the soft bounces that may still be on their way.
    fileprivate var bouncing: Set<MarkKey> = []
    /// The weakest of all acknowledgments.
    fileprivate var durability = Durability.quorum
}

/// One record that a request asks for, with the time of its latest event.
private struct MeantRecord {
    let person: Person
    let record: Resolved
    var atMillis: UInt64
    var status: BounceStatus?
    /// True if all of its events have `unlessKnown`.
    var unlessKnown: Bool
    let effect: AddressEffect
    let tenant: KnownTenant

    var key: MarkKey { record.key(of: person) }
}

extension FunctionService {
    /// False for an opt-out of a redirect that would stop transactional mail; logs and counts it.
    func isPermitted(
        _ effect: AddressEffect,
        by reply: DirectReply,
        of name: [UInt8],
        _ tenant: KnownTenant
    ) -> Bool {
        guard !reply.mayStopTransactional,
            EffectRecords(effect, tenant).all.contains(where: { $0.reason.blocks(.transactional) })
        else { return true }
        functions.count(name, 1, as: .discarded)
        functions.note(
            name,
            "discarded an opt-out of the transactional stream `\(shown(effect.stream))` "
                + "because the status is \(reply.response.status); respond with 2xx or set "
                + "`keepSuppressions` (Swift: `keepsStaged`)"
        )
        return false
    }

    /// Writes what a function staged for a caller of `tenant`; its answer waits for that.
    func stage(
        _ replies: StagedBatch,
        of name: [UInt8],
        _ tenant: KnownTenant,
        _ call: Call,
        _ rule: RetryRule,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        let bytes: Int = replies.effects.count * Limits.stagedWriteBytes
        guard worker.http?.reserve(bytes, for: exchange, of: tenant.id.raw) != false else {
            let detail: String = "This node is near its memory limit. Send the events again."
            noteRefusal(name, detail)
            answer.fail(.unavailable, detail, rule)
            return .answered
        }
        let doubtful: [TenantEffect] = replies.effects.filter(\.effect.unlessKnown)
        let echoes: [TenantID: EchoFilter] =
            EchoFilter.byTenant(doubtful.map(\.tenant), call, worker)
        func needsCurrentRecords(_ one: TenantEffect) -> Bool {
            guard let filter = echoes[one.tenant.id], filter.needsCurrentRecords else {
                return false
            }
            return people(one.effect.address, one.tenant).contains { filter.echo(about: $0) == nil }
        }
        if worker.cache == nil, doubtful.contains(where: needsCurrentRecords),
            jobs.hasRoom(for: tenant.id)
        {
            let wait: EchoWait = EchoWait(exchange, of: tenant.id)
            wait.resume = { [self] (isCurrent: Bool) in
                var batch: StagedBatch = replies
                batch.isNodeCurrent = isCurrent
                if beginWrites(&batch, of: name, tenant.id, echoes, rule, exchange) { return }
                worker.completeHTTP(exchange) { batch.respond(nil, rule, into: &$0) }
            }
            jobs[exchange] = wait
            return .later
        }
        var batch: StagedBatch = replies
        if beginWrites(&batch, of: name, tenant.id, echoes, rule, exchange) { return .later }
        batch.respond(nil, rule, into: &answer)
        return .answered
    }

    /// False if the batch has nothing to write; the caller then responds.
    private func beginWrites(
        _ batch: inout StagedBatch,
        of name: [UInt8],
        _ payer: TenantID,
        _ echoes: [TenantID: EchoFilter],
        _ rule: RetryRule,
        _ exchange: Exchange
    ) -> Bool {
        let keys = meant(&batch, of: name, echoes)
        if let refusal = batch.refusal { noteRefusal(name, refusal.detail) }
        let drafts = keys.compactMap { (meant: MeantRecord) in
            stamped(meant, meant.tenant).map { draft, stamp in
                let tenant: KnownTenant = meant.tenant
                let (key, effect): (MarkKey, AddressEffect) = (meant.key, meant.effect)
                let domain = worker.domain(of: key, among: effect.readings, tenant)
                let stored: [Draft] = worker.drafts(storing: effect.readings, with: key, tenant)
                let status: [Draft] =
                    worker.drafts(bounceStatus: meant.status?.raw ?? 0, of: key, tenant)
                let write: [Draft] = stored + status + [draft]
                return (write, stamp, domain, label(of: key, effect, tenant))
            }
        }
        functions.count(name, drafts.count, as: .staged)
        functions.count(name, keys.count - drafts.count, as: .ignored)
        guard !drafts.isEmpty else { return false }
        staged[exchange] =
            StagedWrites(name: name, batch: batch, rule: rule, payer: payer, drafts: drafts)
        goOnStaging(exchange)
        return true
    }

    private func label(
        of key: MarkKey,
        _ effect: AddressEffect,
        _ tenant: KnownTenant
    ) -> CountLabel {
        let address: [UInt8] = effect.address
        let tag: TagHash = worker.accept(reportedTag: effect.tag, of: tenant)
        func isOwn(_ text: [UInt8]) -> Bool {
            worker.recipient(text.span, tenant) == key.person.recipient
        }
        let isFound = isOwn(address) || ListAddress.readings(address.span).contains(where: isOwn)
        return isFound ? worker.labelOfLastAddress(tag) : CountLabel(tag: tag)
    }

    /// Queues the writes, up to a soft bounce that must wait for an earlier one.
    private func goOnStaging(_ exchange: Exchange) {
        guard var writes = staged[exchange] else { return }
        while writes.next < writes.drafts.count {
            let (write, stamp, domain, label) = writes.drafts[writes.next]
            if case .suppress(let key, _, _, _)? = write.last, key.reason == .softBounce {
                // The tenant's rule counts only the days that are stored already.
                if writes.waiting == 0 { writes.bouncing = [] }
                guard writes.bouncing.insert(key).inserted else { break }
            }
            self.writes.send(
                write,
                policy: worker.config.policy,
                stamp: stamp,
                caller: Caller(door: .staged, exchange: exchange, part: UInt32(writes.next)),
                about: domain,
                label: label,
                payer: writes.payer,
                pending: .staged
            )
            writes.next += 1
            writes.waiting += 1
        }
        staged[exchange] = writes
    }

    /// One person's write has ended.
    ///
    /// The first refusal is the answer: the service sends all again, and what was written by then
    /// is known.
    package func stagedAnswered(_ caller: Caller, _ outcome: WriteOutcome) {
        let exchange = caller.exchange
        guard var writes = staged[exchange] else { return }
        switch outcome {
        case .refused(let refusal):
            staged[exchange] = nil
            noteRefusal(writes.name, refusal.detail)
            // A caller that reads this refusal sends everything again. A cache node goes on, so
            // that its outbox keeps the opt-outs.
            let isRetried: Bool = [.busy, .notDurable, .full, .failed].contains(refusal)
            if isRetried, worker.cache == nil, worker.http?.hasCaller(exchange) == true {
                self.writes.cancelWaiting(of: caller, payer: writes.payer)
            }
            worker.completeHTTP(exchange) {
                if writes.rule == .anyFailure { return refusal.write(into: &$0) }
                $0.fail(.unavailable, refusal.detail, writes.rule)
            }
        case .durable(let durability, _, _):
            writes.waiting -= 1
            if durability == .local { writes.durability = .local }
            staged[exchange] = writes
            if writes.next < writes.drafts.count { return goOnStaging(exchange) }
            guard writes.waiting == 0 else { return }
            staged[exchange] = nil
            worker.completeHTTP(exchange) {
                writes.batch.respond(writes.durability, writes.rule, into: &$0)
            }
        }
    }

    /// What a batch would store if none of its events were an echo, for comparing a shadow.
    func suppressions(
        _ batch: inout StagedBatch,
        of name: [UInt8],
        atMillis now: UInt64
    ) -> [SuppressionOutcome: Reason] {
        var all: [SuppressionOutcome: Reason] = [:]
        for one in meant(&batch, of: name, [:]) {
            let outcome: SuppressionOutcome = SuppressionOutcome(
                one.key,
                unlessKnown: one.unlessKnown,
                atMillis: one.atMillis,
                nowMillis: now
            )
            all[outcome] = one.effect.reason
        }
        return all
    }

    /// The marks that effects on addresses stand for, each once; logs and counts the others.
    ///
    /// What is no address is nobody's, and no check allows it: where others are named as well, a
    /// service would send all of them again for ever.
    private func meant(
        _ batch: inout StagedBatch,
        of name: [UInt8],
        _ filters: [TenantID: EchoFilter]
    ) -> [MeantRecord] {
        var keys: [MeantRecord] = []
        var places: [MarkKey: [UInt64: Int]] = [:]
        var strayCount = 0
        for assigned in batch.effects {
            let (effect, tenant): (AddressEffect, KnownTenant) = (assigned.effect, assigned.tenant)
            var people = people(effect.address, tenant)
            guard !people.isEmpty else {
                strayCount += 1
                continue
            }
            if effect.unlessKnown, let echoes = filters[tenant.id] {
                people.removeAll { subject in
                    guard let echo = echoes.echo(about: subject) else { return false }
                    functions.note(name, echo.logLine)
                    let isHarmless: Bool = echo == .active || echo == .repaired
                    functions.count(name, 1, as: isHarmless ? .echo : .skipped)
                    return true
                }
                if people.isEmpty { batch.echoCount += 1 }
                if !people.isEmpty, echoes.needsCurrentRecords, !batch.isNodeCurrent {
                    batch.failure = Refused(
                        .unavailable,
                        "This node lacks current records, so it cannot tell a stop from an entry "
                            + "that Quell forwarded. The other events were stored. Try a voter."
                    )
                    continue
                }
            }
            guard !people.isEmpty else { continue }
            let wanted: [MeantRecord] = records(for: effect, name, tenant, &batch).flatMap {
                record in
                people.map {
                    MeantRecord(
                        person: $0.person,
                        record: record,
                        atMillis: effect.atMillis,
                        status: effect.bounceStatus,
                        unlessKnown: effect.unlessKnown,
                        effect: effect,
                        tenant: tenant
                    )
                }
            }
            for one in wanted {
                let key: MarkKey = one.key
                // Soft bounces of different days stay apart, because a tenant's rule counts days.
                let day: UInt64 = key.reason == .softBounce ? effect.atMillis / 86_400_000 : 0
                if let place = places[key]?[day] {
                    if !one.unlessKnown { keys[place].unlessKnown = false }
                    // Of two events the later counts; one without a time is from now.
                    let before = keys[place].atMillis
                    keys[place].atMillis =
                        min(before, effect.atMillis) == 0 ? 0 : max(before, effect.atMillis)
                    if keys[place].atMillis == effect.atMillis || keys[place].status == nil {
                        keys[place].status = one.status ?? keys[place].status
                    }
                } else {
                    places[key, default: [:]][day] = keys.count
                    keys.append(one)
                }
            }
        }
        functions.count(name, strayCount, as: .unread)
        if strayCount + batch.unreadCount > 0 {
            functions.note(name, "skipped an event that is unrecognized or has no valid address")
        }
        if strayCount > 0, strayCount == batch.effects.count {
            batch.failure = Refused(
                .unprocessable,
                "The request contains no valid e-mail address. Nothing was suppressed."
            )
        }
        return keys
    }

    /// The records to store; logs and counts what Quell had to guess.
    ///
    /// - Returns: none if a name may be unknown only because this node lacks settings.
    private func records(
        for effect: AddressEffect,
        _ name: [UInt8],
        _ tenant: KnownTenant,
        _ batch: inout StagedBatch
    ) -> [Resolved] {
        let found: EffectRecords = EffectRecords(effect, tenant)
        if let unknown: UnknownPlace = found.unknown {
            guard worker.missingSettings == nil, worker.isInContact else {
                batch.failure = Refused(.unavailable, "This node lacks some settings. Try another.")
                return []
            }
            functions.count(name, 1, as: .widened)
            if unknown == .stream {
                // The stream that was meant may be transactional, so the provider must keep the
                // event.
                batch.failure = Refused(
                    .notFound,
                    "Unknown stream `\(shown(effect.stream))`; `quell stream list` shows them. Its "
                        + "opt-outs were stored for all marketing mail, and the other events as "
                        + "usual."
                )
            } else {
                let stopped: String = found.sparesStream ? "marketing mail" : "the whole stream"
                functions.note(name, "unknown topic `\(shown(effect.topic))`: stopped \(stopped)")
            }
        } else if !effect.stream.isEmpty,
            !tenant.hasMail(stream: effect.stream, topic: effect.topic)
        {
            functions.note(name, "stored an opt-out for a deleted stream or topic only")
        }
        if found.sparesStream {
            let stream: String = shown(effect.stream)
            functions.count(name, 1, as: .inferred)
            functions.note(
                name,
                "stopped marketing mail instead of the transactional stream `\(stream)`; name a "
                    + "topic, in a webhook URL with ?group.NAME=\(stream)/TOPIC"
            )
        }
        return found.all
    }

    /// A name for the log, which must never contain an address.
    func shown(_ name: [UInt8]) -> String {
        name.contains(UInt8(ascii: "@")) ? "?" : String(decoding: name, as: UTF8.self)
    }

    /// Whom an address means.
    ///
    /// Services write `Ada <ada@example.com>`, as lists do. Nobody where it is a whole list: a
    /// write has room for some spellings of each person and no more.
    private func people(_ address: [UInt8], _ tenant: KnownTenant) -> [RecordSubject] {
        if let subject = try? worker.subject(address: address, tenant) { return [subject] }
        let readings = ListAddress.readings(address.span)
        guard readings.count <= Limits.spellingsCount else { return [] }
        return readings.compactMap { try? worker.subject(address: $0, tenant) }
    }

    /// The write for an event, known by whom it is about, why and when; nil for old news.
    private func stamped(
        _ meant: MeantRecord,
        _ tenant: KnownTenant
    ) -> (draft: Draft, stamp: RequestStamp?)? {
        let (key, atMillis): (MarkKey, UInt64) = (meant.key, meant.atMillis)
        let nowMillis = worker.now().wallMillis
        // A clock that is ahead must not make a mark that outlives its reason.
        let at = atMillis == 0 ? nowMillis : min(atMillis, nowMillis)
        let end = key.reason.end(nowSeconds: at / 1_000)
        if end > 0, end <= nowMillis / 1_000 { return nil }
        let draft: Draft = worker.draft(meant.record, of: meant.person, .function, until: end)
        guard atMillis > 0 else { return (draft, nil) }
        var event: [UInt8] = []
        key.encode(into: &event)
        event.append(bigEndian: atMillis)
        let id = tenant.digester.requestID(apiKey: StagedWrites.door.span, header: event.span)
        return (
            draft,
            RequestStamp(id: id, body: SipHash.checksum.hash(event.span))
        )
    }
}

extension AddressEffect {
    /// The address as it came, and those that it may contain.
    fileprivate var readings: [[UInt8]] { [address] + ListAddress.readings(address.span) }
}

extension StagedWrites {
    /// Stands where a request of the API has the hash of its key.
    fileprivate static let door = Array("quell-events-of-functions-000001".utf8)
}
