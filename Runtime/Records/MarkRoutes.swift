// /v1/suppressions and /v1/consents: write a mark, show what stands, lift by naming what was shown.

import Address
import Cluster
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Suppression
import Token
package import Wire
package import WorkerCore

/// The routes that read, write and remove the suppression records of a tenant.
package struct RecordRoutes {
    let worker: WorkerContext
    package let writes: WriteQueue
    let jobs: JobQueue

    package init(worker: WorkerContext, writes: WriteQueue, jobs: JobQueue) {
        self.worker = worker
        self.writes = writes
        self.jobs = jobs
    }

    /// Lists the records of a subject; `queue` has the jobs of the listener that got the request.
    package func suppressions(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        waitingIn queue: JobQueue,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let subject = try worker.subject(in: call, asker.tenant)
        let proves = asker.key.scopes.contains(.consent)
        let memory: MarkMemory = worker.view.memory()
        let people: [Person] = [subject.person, subject.addressDomain?.person].compactMap { $0 }
        guard people.contains(where: { memory.hasSeenRecently($0) }) else {
            try list(subject, asker.tenant, proves: proves, into: &answer)
            return .answered
        }
        let job = RecordListJob(exchange, subject, proves: proves, routes: self)
        job.door = call.door
        return queue.begin(job, into: &answer)
    }

    fileprivate func list(
        _ subject: RecordSubject,
        _ tenant: KnownTenant,
        proves: Bool,
        into answer: inout HTTPAnswer
    ) throws {
        let own = try show(subject.person, subject.rule, tenant, proves: proves)
        let rules = try subject.addressDomain.map { try show($0.person, $0, tenant, proves: false) }
        answer.json { json in
            json.beginObject()
            json.key("marks")
            own(&json)
            // Apart from `marks`, whose IDs a caller passes to a consent for the address.
            if let rules {
                json.key("domain_marks")
                rules(&json)
            }
            json.key("recipient")
            json.hex(high: subject.person.recipient.high, low: subject.person.recipient.low)
            json.endObject()
        }
    }

    package func suppress(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange
    ) throws -> Disposition {
        try call.refuseRepeated("address")
        let tenant = asker.tenant
        let body = try call.json()
        try body.refuseOtherCase(of: ["address", "stream", "topic", "reason", "until", "ref"])
        let (asked, subject) = try self.record(body, tenant, otherwise: .stopWithoutReason)
        var record: Resolved = asked
        var failure: Refused? = body.hasTwoSubjects ? Refused.domainNotBlocked : nil
        if let unknown = call.unknownTopic {
            failure = Refused(.badRequest, "\(unknown.detail) The opt-out was stored without it.")
        }
        if tenant.isWholeEssential(try scope(of: body, tenant)) {
            // In that stream itself, an unsubscribe would stop no mail at all.
            if record.reason == .unsubscribe { record = tenant.resolve(.left, in: .tenant) }
            let hasReason: Bool = try body.optional("reason") != nil
            if !hasReason, subject.rule != nil {
                throw Refused(
                    .unprocessable,
                    "A domain rule for an essential stream needs a `reason`. Nothing was stored."
                )
            }
            if !hasReason, failure == nil { failure = Refused.essentialStream }
        }
        let mark: MarkKey = record.key(of: subject.person)
        if subject.rule != nil, !DomainRules.reasons.contains(mark.reason) {
            throw Refused(.badRequest, "A domain rule's `reason` is manual, legal or unsubscribe.")
        }
        if mark.reason == .erasure { try worker.refuseAtSite("erase a recipient") }
        let until = try mark.reason.end(of: body, nowMillis: worker.now().wallMillis)
        let stamp = try stamp(call, body, tenant, asker.key)
        let ref = try worker.ref(body)
        guard subject.rule == nil || ref.isEmpty else {
            throw Refused(.badRequest, "A domain rule has no `ref`.")
        }
        let named = worker.drafts(naming: [(mark, subject.rule?.reference ?? ref)], tenant)
        let about: AskedReceipt.Subject =
            try subject.rule.map { .domain($0.text) } ?? .address(body.required("address"))
        let isWeak = tenant.isWeak(mark.reason, in: try scope(of: body, tenant))
        let tag: TagHash = try worker.accept(tagOf: body, of: tenant, beyondLimit: .other)
        let label = subject.rule == nil ? worker.labelOfLastAddress(tag) : CountLabel(tag: tag)
        let address: String = body["address"]?.string ?? ""
        let stored: [Draft] = worker.drafts(storing: [Array(address.utf8)], with: mark, tenant)
        let caller: Caller = writes.caller(of: call, exchange, about: about)
        var pending: PendingWrite.Answer = .suppression(tenant: tenant.id, mark, isWeak: isWeak)
        if let failure {
            pending = .step(undoing: []) { [worker] outcome in
                worker.respond(to: caller) { answer in
                    switch outcome {
                    case .durable: answer.refuse(failure)
                    case .refused(let refusal): refusal.write(into: &answer)
                    }
                }
            }
        }
        writes.send(
            stored + named + [worker.draft(record, of: subject.person, .api, until: until)],
            policy: .strict,
            stamp: stamp,
            caller: caller,
            by: asker.key,
            label: label,
            pending: pending
        )
        return .later
    }

    package func consent(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let tenant = asker.tenant
        let body = try call.json()
        guard !body.hasTwoSubjects else { throw Refused.twoSubjects }
        let (record, subject) = try self.record(body, tenant, otherwise: nil)
        let mark: MarkKey = record.key(of: subject.person)
        let isProtected: Bool = [.legal, .erasure].contains(mark.reason) || subject.rule != nil
        guard !isProtected || asker.key.scopes.contains(.consent) else {
            throw Refused(
                .forbidden,
                "Removing a legal block, an erasure or a domain rule needs the scope `consent`."
            )
        }
        let asked = try scope(of: body, tenant)
        let streamClass = tenant.streams.first { $0.id == asked.stream }?.streamClass ?? .marketing
        let place: KnownTenant.Place = (asked, streamClass)
        guard try worker.view.mark(mark)?.isOverfull != true else {
            throw Refused(
                .unprocessable,
                "More than \(Suppression.Limits.markOriginsCount) node runs have written this "
                    + "record, so it suppresses for good and no consent can remove it."
            )
        }
        guard let observed = body["observed"], !observed.isNull else {
            let ids = try standing(mark).map { worker.consentID(tenant: tenant.id, mark, $0) }
            answer.needsObserved(ids, stops: try worker.stops(of: subject, at: place, tenant))
            return .answered
        }
        let text: [UInt8] = try evidenceText(body)
        let dots = try observedDots(observed, mark, tenant)
        let evidence = try worker.sealed(evidence: text, of: mark, covering: dots, tenant)
        let left = try standing(mark).filter { !dots.contains($0) }
            .map { worker.consentID(tenant: tenant.id, mark, $0) }
        let before: Mark = try worker.view.mark(mark) ?? Mark()
        let already: Int = dots.count { before.covers($0) }
        let stored: [UInt8] = worker.catalog.attributed(evidence, to: asker.key, isBulk: false)
        let draft = Draft.consent(mark, covers: dots, evidence: stored)
        let stops = try worker.stops(of: subject, at: place, tenant, after: (mark, dots))
        writes.send(
            [draft],
            policy: .strict,
            stamp: try stamp(call, body, tenant, asker.key),
            caller: Caller(door: call.door, exchange: exchange),
            pending: .consent(covered: dots.count, already: already, left: left, stops: stops)
        )
        return .later
    }

    private func scope(of body: JSONValue, _ tenant: KnownTenant) throws -> Scope {
        try tenant.recordScope(
            stream: Array(try body.required("stream").utf8),
            topic: Array((try body.optional("topic") ?? "*").utf8)
        )
    }

    /// The record that a request names; `fallback` applies if it has no `reason`.
    private func record(
        _ body: JSONValue,
        _ tenant: KnownTenant,
        otherwise fallback: ReportedFact?
    ) throws -> (record: Resolved, subject: RecordSubject) {
        let subject = try worker.subject(in: body, tenant)
        let scope = try scope(of: body, tenant)
        let word = try body.optional("reason")
        let fact: ReportedFact? =
            word == nil ? fallback : Reason(named: word ?? "").map(ReportedFact.stated)
        guard let fact else {
            let known = Reason.known.compactMap(\.name).joined(separator: ", ")
            throw Refused(.badRequest, "`reason` must be one of: \(known).")
        }
        return (tenant.resolve(fact, in: scope), subject)
    }

    /// The dots that suppress this key now.
    private func standing(_ key: MarkKey) throws -> [Dot] {
        try worker.view.mark(key)?.suppressions.map(\.dot) ?? []
    }

    private func observedDots(
        _ observed: JSONValue,
        _ key: MarkKey,
        _ tenant: KnownTenant
    ) throws -> [Dot] {
        guard let items = observed.array,
            (1...Suppression.Limits.observedIDsCount).contains(items.count)
        else {
            throw Refused(
                .badRequest,
                "`observed` must be a list of write IDs from the record's `ids`, at most "
                    + "\(Suppression.Limits.observedIDsCount) in one request."
            )
        }
        return try items.map { item in
            guard let text = item.string.map({ Array($0.utf8) }) else {
                throw Refused(.badRequest, "`observed` contains an item that is not a string.")
            }
            do { return try tenant.ring.openConsent(text.span, of: key) } catch {
                throw Refused(
                    .badRequest,
                    "An ID in `observed` does not belong to this address, scope and reason; pass "
                        + "the stream, topic and reason of its suppression, or fetch the IDs again."
                )
            }
        }
    }

    /// Writes the list of the records under one hash.
    ///
    /// `proves` adds the evidence of consents, which is for whoever may write one.
    private func show(
        _ person: Person,
        _ rule: RuleDomain?,
        _ tenant: KnownTenant,
        proves: Bool
    ) throws -> (inout JSONWriter) -> Void {
        let seconds = worker.now().wallMillis / 1_000
        var shown: [(key: MarkKey, mark: Mark?)] = []
        try worker.view.forEachMark(of: person) { shown.append(($0, $1)) }
        let proofs = proves ? try worker.view.proofs(of: person) : []
        var refs: [MarkKey: [UInt8]] = [:]
        var active: Set<MarkKey> = []
        for (key, mark) in shown {
            refs[key] = tenant.text(of: try worker.view.ref(of: key), key)
            if try worker.view.isActiveException(key, mark, atSeconds: seconds) {
                active.insert(key)
            }
        }
        return { [shown, refs, active] json in
            json.beginArray()
            for (key, mark) in shown {
                json.beginObject()
                self.write(key, mark, tenant, seconds, into: &json)
                if let ref = rule?.reference ?? refs[key] { json.reference(ref) }
                if let wide = key.overridden {
                    json.overrides(stream: tenant.words(of: wide.scope)?.stream, wide.reason)
                    json.field("active", active.contains(key))
                }
                json.consents(of: key, in: proofs, tenant.ring)
                json.endObject()
            }
            json.endArray()
        }
    }

    private func write(
        _ key: MarkKey,
        _ mark: Mark?,
        _ tenant: KnownTenant,
        _ seconds: UInt64,
        into json: inout JSONWriter
    ) {
        let words = tenant.words(of: key.scope)
        json.field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
        json.field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
        json.field("reason", key.reason.word)
        json.field("suppressed", mark?.isSuppressed(atSeconds: seconds) ?? true)
        json.key("since")
        if let since = mark?.since(atSeconds: seconds) {
            json.time(millis: since.wallMillis)
        } else {
            json.null()
        }
        if let end = mark?.end(atSeconds: seconds) ?? mark?.ended(atSeconds: seconds) {
            json.key("until")
            json.time(millis: end * 1_000)
        }
        json.key("ids")
        json.beginArray()
        for suppression in mark?.suppressions ?? [] {
            json.string(worker.consentID(tenant: tenant.id, key, suppression.dot).span)
        }
        json.endArray()
        json.field("source", mark?.suppressions.last?.shownSource.name)
    }
}

/// A list of records that waits for a checkpoint, because a large import may have added one.
private final class RecordListJob: StateJob {
    private let subject: RecordSubject
    private let proves: Bool
    private let routes: RecordRoutes

    init(_ exchange: Exchange, _ subject: RecordSubject, proves: Bool, routes: RecordRoutes) {
        self.subject = subject
        self.proves = proves
        self.routes = routes
        super.init(exchange, subject.person.tenant)
    }

    override var takesPlace: Bool { false }

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        worker.respond(to: caller) { answer in
            do {
                try self.routes.list(self.subject, tenant, proves: self.proves, into: &answer)
            } catch { answer.unavailable("This node cannot read its records.") }
        }
        return true
    }
}

extension Mark {
    /// When it ended by itself; nil while it suppresses, and for what a consent has lifted.
    fileprivate func ended(atSeconds now: UInt64) -> UInt64? {
        isSuppressed(atSeconds: now) ? nil : suppressions.map(\.expiresSeconds).max()
    }
}

extension HTTPAnswer {
    /// 409: a consent must name what it lifts; these are the ids to name.
    mutating func needsObserved(_ ids: [[UInt8]], stops: JSONValue) {
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            json.field("type", "about:blank")
            json.field("title", "Conflict")
            json.field("status", 409)
            json.field("detail", "Pass the write IDs that this consent removes as `observed`.")
            json.key("ids")
            json.beginArray()
            for id in ids { json.string(id.span) }
            json.endArray()
            json.key("stopped_by")
            json.value(stops)
            json.endObject()
        }
        start(.conflict)
        send("application/problem+json", bytes.span)
    }
}

extension RecordRoutes {
    /// The idempotency key of a request, with what its body is known by.
    func stamp(
        _ call: Call,
        _ body: JSONValue,
        _ tenant: KnownTenant,
        _ key: KnownKey
    ) throws -> RequestStamp? {
        guard !call.idempotencyKey.isEmpty else { return nil }
        guard call.idempotencyKey.count <= NodeAPI.Limits.idempotencyKeyBytes else {
            throw Refused(.badRequest, "`Idempotency-Key` is longer than 256 bytes.")
        }
        return RequestStamp(
            id: tenant.digester.requestID(
                apiKey: key.hash.span,
                header: call.idempotencyKey.span
            ),
            body: SipHash.checksum.hash((call.path + call.body).span),
            meaning: SipHash.checksum.hash((call.path + Array(body.canonical.text.utf8)).span)
        )
    }
}
