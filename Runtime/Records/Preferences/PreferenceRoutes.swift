// /v1/preferences: one call reads a recipient's state for every topic, and one call changes it.
//
// `version` is the sealed list of the suppressions that a caller was shown, and a change removes
// only those. `PreferenceChange` in Cluster decides what is written.

import Cluster
import EventLoop
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import RecipientPages
package import Servers
import Suppression
import Token
package import Wire
package import WorkerCore

/// The routes with which a sender reads and changes preferences.
package struct PreferenceRoutes {
    let worker: WorkerContext
    let writes: WriteQueue
    let records: RecordRoutes

    package init(worker: WorkerContext, writes: WriteQueue, records: RecordRoutes) {
        self.worker = worker
        self.writes = writes
        self.records = records
    }

    package func read(_ call: Call, by asker: RecognisedKey, into answer: inout HTTPAnswer) throws {
        try call.refuseRepeated("address")
        try call.refuseRepeated("stream")
        guard let address = call.parameter("address"), let name = call.parameter("stream") else {
            throw Refused(.badRequest, "Pass ?address=ADDRESS&stream=NAME.")
        }
        let stream: KnownStream = try stream(named: name, asker.tenant)
        let subject: RecordSubject = try worker.subject(address: address, asker.tenant)
        try writeState(of: subject, in: stream, asker.tenant, call, into: &answer)
    }

    package func change(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let tenant: KnownTenant = asker.tenant
        let body: JSONValue = try call.json()
        let name: [UInt8] = Array(try body.required("stream").utf8)
        let stream = try stream(named: name, tenant, mayBeDeleted: true)
        let subject: RecordSubject = try worker.subject(in: body, tenant)
        let label: CountLabel = worker.labelOfLastAddress()
        var ref: [UInt8] = []
        var (change, failure) = try topics(in: body, stream, tenant.kind(of: stream))
        func drafts(_ known: RecipientRecords, evidence: [UInt8]) throws -> [[Draft]] {
            let steps: [[Draft]] = known.steps(for: change, from: .api)
            return try worker.prepared(
                steps,
                evidence: evidence,
                ref: ref,
                address: Array((body["address"]?.string ?? "").utf8),
                by: asker.key,
                tenant
            )
        }
        // Opt-outs need no knowledge of the present state.
        let nothing = RecipientRecords([], of: subject.person, nowSeconds: 0)
        var steps: [[Draft]] = []
        do {
            ref = try worker.ref(body)
            let unknown: Refused? = change.wanted.isEmpty ? call.unknownTopic : call.unknownName
            if let unknown { throw unknown }
            if let failure { throw failure }
            change = try completed(change, from: body, of: subject.person, tenant)
            if change.wanted.isEmpty {
                steps = try drafts(nothing, evidence: [])
            } else {
                let evidence: [UInt8] = try records.evidenceText(body)
                let known: RecipientRecords = try worker.completeRecords(of: subject.person)
                try worker.requireContact()
                try refuseConflicts(change, with: known)
                steps = try drafts(known, evidence: evidence)
            }
        } catch let refused as Refused where !change.unwanted.isEmpty {
            // Whatever is wrong with the rest of the request, its opt-outs are stored.
            let detail: String = refused.detail + " Only the request's valid opt-outs were stored."
            failure = worker.retryable(Refused(refused.status, detail, code: refused.code))
            change.wanted = []
            steps = try drafts(nothing, evidence: [])
        }
        if failure == nil, change.kind == .essential, change.unwanted.contains(.any) {
            failure = Refused.essentialStream
        }
        guard !steps.isEmpty else {
            try writeState(of: subject, in: stream, tenant, call, into: &answer)
            return .answered
        }
        let caller = Caller(door: call.door, exchange: exchange)
        writes.send(steps: steps[...], caller: caller, by: asker.key, label: label) { outcome in
            worker.respond(to: caller) { answer in
                if let failure, case .durable = outcome { return answer.refuse(failure) }
                finish(outcome, subject, stream, tenant, call, into: &answer)
            }
        }
        return .later
    }

    package func manageLink(_ call: Call, by asker: RecognisedKey, into answer: inout HTTPAnswer)
        throws
    {
        let body: JSONValue = try call.json()
        let stream = try stream(named: Array(try body.required("stream").utf8), asker.tenant)
        let person: Person = try worker.subject(in: body, asker.tenant).person
        let known: RecipientRecords = try worker.completeRecords(of: person)
        let seen: [SeenSuppression] = known.seen(in: stream.id, stream.streamClass)
            .filter { PreferenceCaller.manageLink.mayRemove($0.key.reason) }
        var claims = ManageClaims(
            person: person,
            stream: stream.id,
            expiresMillis: worker.now().wallMillis + Limits.manageLinkMillis,
            issuer: asker.key.principal,
            ref: try worker.ref(body),
            seen: seen.prefix(Limits.manageLinkSuppressionsCount).map(\.item)
        )
        let address: [UInt8] = Array(try body.required("address").utf8)
        claims.address = worker.spelling(address.span, of: person, asker.tenant)
        if seen.count > Limits.manageLinkSuppressionsCount {
            // The page lists a bounded number of topics, which bounds the link as well.
            let whole = Scope(stream: stream.id, topic: .any)
            let page = LinkPage(person, whole, asker.tenant, call, listsTopics: true)
            let listed: Set<TopicID> = Set(page.topics.map(\.id) + [.any])
            let keys: Set<MarkKey> = Set(seen.map(\.key).filter { listed.contains($0.scope.topic) })
            claims.seenRecords = known.writeHashes.filter { keys.contains($0.key) }
        }
        let token: [UInt8] = ManageRoute.prefix + (try asker.tenant.ring.sealManageLink(claims))
        let url: String = try worker.listUnsubscribe(of: asker.tenant).url(of: token)
        answer.json { json in
            json.beginObject()
            json.field("url", url)
            json.key("expires")
            json.time(millis: claims.expiresMillis)
            json.endObject()
        }
    }

    private func stream(
        named name: [UInt8],
        _ tenant: KnownTenant,
        mayBeDeleted: Bool = false
    ) throws -> KnownStream {
        try worker.needMarks()
        guard let found = tenant.streams.find(name.span), mayBeDeleted || !found.isDeleted else {
            throw UnknownPlace.stream.refused
        }
        return found
    }

    /// Reads the valid members of `topics`, and returns the error of the first that is invalid.
    private func topics(
        in body: JSONValue,
        _ stream: KnownStream,
        _ kind: StreamKind
    ) throws(Refused) -> (change: PreferenceChange, failure: Refused?) {
        var change = PreferenceChange(
            stream: stream.id,
            kind: kind,
            by: .key(lift: [])
        )
        guard let topics = body["topics"]?.members, !topics.isEmpty else {
            throw Refused(.badRequest, "`topics` must name topics, such as {\"news\":true}.")
        }
        var failure: Refused?
        for member in topics {
            let found: KnownTopic? = stream.topics.find(Array(member.name.utf8).span)
            let isDeleted: Bool = stream.isDeleted || found?.isDeleted == true
            guard let id = member.name == "*" ? TopicID.any : found?.id,
                !isDeleted || member.value.bool == false
            else {
                failure = failure ?? (stream.isDeleted ? UnknownPlace.stream : .topic).refused
                continue
            }
            if member.value.bool == nil || (change.wanted + change.unwanted).contains(id) {
                failure = failure ?? Refused(.badRequest, "Give each topic once, as true or false.")
            }
            if member.value.bool == true { change.wanted.append(id) }
            if member.value.bool == false, !change.unwanted.contains(id) {
                change.unwanted.append(id)
            }
        }
        if !change.wanted.isEmpty, change.unwanted.contains(.any) {
            failure = Refused(.badRequest, "`\"*\":false` stops every topic, so none can be true.")
        }
        return (change, failure)
    }

    /// Adds `lift` and `version` to the topics of a request.
    private func completed(
        _ topics: PreferenceChange,
        from body: JSONValue,
        of person: Person,
        _ tenant: KnownTenant
    ) throws -> PreferenceChange {
        var change = PreferenceChange(
            stream: topics.stream,
            kind: topics.kind,
            by: .key(lift: try listedReasons(body))
        )
        (change.wanted, change.unwanted) = (topics.wanted, topics.unwanted)
        guard let version = try body.optional("version").map({ Array($0.utf8) }) else {
            guard change.wanted.isEmpty else {
                throw Refused(.badRequest, "`version` is missing; GET /v1/preferences returns it.")
            }
            return change
        }
        do {
            change.seen = try tenant.ring.openVersion(version.span, of: person, in: change.stream)
                .map { SeenSuppression(key: $0.key, dot: $0.dot) }
        } catch {
            throw Refused(
                .badRequest,
                "`version` does not belong to this address and stream, or its link key was "
                    + "retired. Get the preferences again."
            )
        }
        return change
    }

    private func listedReasons(_ body: JSONValue) throws(Refused) -> [Reason] {
        guard let member = body["lift"], !member.isNull else { return [] }
        let reasons: [Reason] = (member.array ?? [])
            .compactMap { $0.string.flatMap(Reason.init(named:)) }
            .filter(PreferenceCaller.listedReasons.contains)
        guard reasons.count == member.array?.count else {
            throw Refused(
                .badRequest,
                "`lift` may list complaint and manual. POST /v1/consents removes other reasons."
            )
        }
        return reasons
    }

    private func refuseConflicts(
        _ change: PreferenceChange,
        with known: RecipientRecords
    ) throws(Refused) {
        guard !known.isErased else {
            throw Refused(
                .conflict,
                "This recipient was erased, so no consent can be stored."
            )
        }
        // A version that is full may lack older suppressions too; the answer shows what is left.
        let isFull: Bool = change.seen.count >= Limits.versionSuppressionsCount
        if !isFull, known.hasUnseenOptOut(for: change) {
            throw Refused(
                .conflict,
                "`version` is stale: the recipient has opted out since. Get the preferences again, "
                    + "and ask the recipient before you resubscribe.",
                code: .staleVersion
            )
        }
    }

    private func finish(
        _ outcome: WriteOutcome,
        _ subject: RecordSubject,
        _ stream: KnownStream,
        _ tenant: KnownTenant,
        _ call: Call,
        into answer: inout HTTPAnswer
    ) {
        switch outcome {
        case .refused(.unobserved):
            answer.unavailable("This node lacks an opt-out that `version` names; send it again.")
        case .refused(let refusal): refusal.write(into: &answer)
        case .durable:
            do { try writeState(of: subject, in: stream, tenant, call, into: &answer) } catch {
                answer.unavailable(
                    "The change is stored, but this node cannot confirm the resulting state. Send "
                        + "the request again."
                )
            }
        }
    }

    private func writeState(
        of subject: RecordSubject,
        in stream: KnownStream,
        _ tenant: KnownTenant,
        _ call: Call,
        into answer: inout HTTPAnswer
    ) throws {
        let own: RecipientRecords = try worker.completeRecords(of: subject.person)
        var all: RecipientRecords = own
        if let domain = subject.addressDomain {
            all = own.adding(domainRules: try worker.completeRecords(of: domain.person))
        }
        let seen = own.seen(in: stream.id, stream.streamClass)
            .prefix(Limits.versionSuppressionsCount).map(\.item)
        let version: [UInt8] = try tenant.ring.sealVersion(seen, of: own.person, in: stream.id)
        let languages: [String] = PageLanguage.ranges(call.acceptLanguage).flatMap { $0 }
        func state(of topic: TopicID, into json: inout JSONWriter) {
            let scope = Scope(stream: stream.id, topic: topic)
            let stops: [ActiveStop] = all.ruling(on: scope, stream.streamClass).stops
            let reasons = Set(stops.filter { !$0.isDomainRule }.map(\.key.reason))
            var words: [String] = reasons.sorted { $0.precedence < $1.precedence }.map(\.word)
            if stops.contains(where: \.isDomainRule) { words.append("domain") }
            json.field("allowed", words.isEmpty)
            json.key("stopped_by")
            json.value(.array(words.map(JSONValue.string)))
        }
        answer.json { json in
            json.beginObject()
            json.field("version", String(decoding: version, as: UTF8.self))
            json.field("stream", String(decoding: stream.name, as: UTF8.self))
            state(of: .any, into: &json)
            json.key("topics")
            json.beginArray()
            for topic in stream.presentTopics {
                let scope = Scope(stream: stream.id, topic: topic.id)
                let name = String(decoding: topic.name, as: UTF8.self)
                json.beginObject()
                json.field("name", name)
                json.field(
                    "title",
                    tenant.settings.labels[scope]?.title(in: languages)?.text ?? name
                )
                json.field(
                    "description",
                    tenant.settings.labels[scope]?.description(in: languages)?.text
                )
                json.field("hidden", tenant.isHidden(scope))
                state(of: topic.id, into: &json)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }
}

extension SeenSuppression {
    fileprivate var item: UndoItem { UndoItem(key: key, dot: dot) }
}
