// /v1/check and /v1/prepare: may these messages be sent?
//
// Every result says whom it is about, and every answer how stale the proof was. A malformed address
// is `deny` with reason `invalid`, a message whose freshness cannot be proved is `unknown`; only a
// positive `allow` means send. What is asked is read in CheckQuestion.swift, and the response is
// written in CheckReply.swift.

import Cluster
import EventLoop
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Suppression
package import Wire

extension CheckService {
    package func check(
        _ call: Call,
        by asker: RecognisedKey,
        isCompact: Bool,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        var question = try CheckQuestion(call.fields)
        if call.method != .post {
            guard !question.addresses.isEmpty else {
                throw Refused(
                    .badRequest,
                    "Pass ?stream=NAME&topic=NAME&address=ADDRESS." + question.strangers
                )
            }
        } else if call.mediaType == Array("text/plain".utf8) {
            question.ask(about: try AddressList(lines: call.body))
        } else {
            try question.take(try call.json())
        }
        let place: KnownTenant.Place = try question.place(in: asker.tenant)
        if isCompact, call.asks(for: "signed") {
            throw Refused(.badRequest, "Only a JSON response can be `signed`; change `Accept`.")
        }
        if question.isPreview, call.asks(for: "signed") {
            throw Refused(.unprocessable, "A preview permits no message, and cannot be `signed`.")
        }
        let form: CheckReply.Form = isCompact ? .compact : .json
        return try respond(to: question, call, at: place, as: form, asker, exchange, &answer)
    }

    /// A check whose allows come with their links.
    package func prepare(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        var question = try CheckQuestion(call.fields)
        let body: JSONValue = try call.json()
        try question.take(body)
        let place: KnownTenant.Place = try question.place(in: asker.tenant)
        guard !question.isPreview else {
            throw Refused(.badRequest, "A preview gets no links; send it to /v1/check.")
        }
        // Before the check, so that a refused request counts toward no frequency cap.
        _ = try worker.makesLinks(of: asker.tenant, for: place.streamClass)
        let refs: [[UInt8]]? = try worker.refs(body, count: question.addresses.count)
        let form: CheckReply.Form = .prepared(asker.tenant.id, place, refs: refs)
        return try respond(to: question, call, at: place, as: form, asker, exchange, &answer)
    }

    /// Responds now, or leaves the request to a job, a frequency cap or the upstream node.
    private func respond(
        to question: CheckQuestion,
        _ call: Call,
        at place: KnownTenant.Place,
        as form: CheckReply.Form,
        _ asker: RecognisedKey,
        _ exchange: Exchange,
        _ answer: inout HTTPAnswer
    ) throws -> Disposition {
        let (tenant, key) = (asker.tenant, asker.key)
        let (scope, streamClass) = place
        let record: CheckRecord? = try record(of: question, call, tenant, scope)
        var tagged: TaggedCheck?
        if let name = question.tag, !name.isEmpty, question.isPreview {
            _ = try TagHash(validating: name)
        } else if let name = question.tag, !name.isEmpty {
            let tag: TagHash = try worker.accept(tag: name, of: tenant)
            tagged = TaggedCheck(tenant: tenant.id, scope: scope, tag: tag)
        } else if case .prepared = form, let name = question.linkTag, !name.isEmpty {
            let tag: TagHash = try worker.accept(tag: name, of: tenant)
            tagged = TaggedCheck(tenant: tenant.id, scope: scope, tag: tag, isCounted: false)
        }
        let addresses = question.addresses
        var reply = CheckReply(addresses, as: form, record: record, tagged: tagged)
        if worker.decisionLog != nil, !question.isPreview {
            reply.logged = LoggedCheck(message: question.message, exchange: exchange)
        }
        guard addresses.count <= reply.pieceCount else {
            guard jobs.hasRoom(for: tenant.id, bytes: reply.expectedBytes, exchange, into: &answer)
            else { return .answered }
            jobs[exchange] = CheckJob(exchange, question, reply, key, place, checks: self)
            return .later
        }
        var verdicts: [(Verdict, isValid: Bool)] = []
        verdicts.reserveCapacity(addresses.count)
        let caller = Caller(door: .http, exchange: exchange)
        let sender = asker.sender
        let judged = judge(
            addresses,
            readings: question.readings,
            context: question.context,
            needsTimes: reply.hasTimes,
            needsProviders: reply.needsProviders,
            mayPause: true,
            mayStop: true,
            scope,
            streamClass,
            tenant,
            sender,
            caller,
            into: &verdicts
        )
        guard case .all(let staleness, let hashed) = judged else {
            let paused: PausedBatch? = if case .pauses(let batch) = judged { batch } else { nil }
            let job = CheckJob(exchange, question, reply, key, place, paused: paused, checks: self)
            if case .asks = judged {
                cache?.wait(WaitingCheck(job, caller))
            } else {
                jobs[exchange] = job
            }
            return .later
        }
        reply.append(hashed)
        if !functions.counted.isEmpty {
            let allows: [CountedAllow] = functions.takeCounted()
            if question.refusesCaps { throw CheckQuestion.capRefusal }
            count(
                allows,
                of: hashed.queries,
                tenant,
                message: question.message,
                isPreview: question.isPreview,
                .http(exchange, reply, verdicts)
            )
            return .later
        }
        tally(verdicts[...])
        reply.write(verdicts, staleness, on: worker, into: &answer)
        return .answered
    }
}
