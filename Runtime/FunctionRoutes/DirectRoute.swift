// /f/NAME/... and paths of a function's own (FunctionPlace.swift): what deployed functions answer.
//
// Status, type, body and most headers are the function's. To anybody, and at once; but
// a function that may stage suppressions (`capabilities: {stage: [suppress]}`) is asked only by
// whoever proves who he is (WebhookAuthentication.swift): else anybody who finds the path could opt
// out anybody. People are those of that tenant, unless an admin has granted more
// (EffectTenants.swift), and the answer leaves when all that was staged is acknowledged
// (StagedWrites.swift).
//
// Any function may be sent a key all the same. Then the request is that tenant's: a `warm` function
// shares its memory with this tenant's other requests, and its faults count against this key. A
// request without a key is nobody's, begins with fresh memory, and counts against its address.

import Cluster
import FunctionHost
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Suppression
package import Wire
package import WorkerCore

/// Serves requests to deployed functions, and writes the suppressions that they stage.
package final class FunctionService {
    let worker: WorkerContext
    let writes: WriteQueue
    let jobs: JobQueue
    let functions: LoopFunctions
    /// What functions have staged and is not durable yet.
    var staged: [Exchange: StagedWrites] = [:]

    package init(worker: WorkerContext, writes: WriteQueue, jobs: JobQueue) {
        self.worker = worker
        self.writes = writes
        self.jobs = jobs
        functions = worker.functions
    }

    /// - Parameter asker: the key that the request has brought, if any.
    package func function(
        _ call: Call,
        at place: FunctionPlace,
        _ asker: RecognisedKey?,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let name = place.name
        if worker.config.isSite { try requireRunnableAtSite(name, asker, head, bytes) }
        var caller: FunctionCaller? = asker.map {
            let erases: Bool = $0.key.scopes.contains(.suppress)
            return FunctionCaller(
                tenant: $0.tenant,
                sender: Sender(key: $0.key),
                credential: .init(tenant: $0.tenant.id, kind: .key, name: $0.key.name),
                mayErase: erases
            )
        }
        if let tenant = functions.callerTenant(name) {
            caller = try unverified(name, for: tenant, exchange)
        } else if caller == nil, functions.stages(name) {
            if MandrillSignature.isURLTest(call.body),
                functions.proofs(name).contains(where: \.isMandrills)
            {
                answer.start(.ok)
                answer.send("text/plain; charset=utf-8", "0 staged.\n")
                return .answered
            }
            caller = try vouched(name, call, head, bytes)
        }
        let asksToConfirm = head.value(of: "x-amz-sns-message-type", in: bytes)
            .map { $0.equals("SubscriptionConfirmation") }
        if asksToConfirm == true, functions.proofs(name).contains(where: \.isAmazons) {
            confirm(name, call, into: &answer)
            return .answered
        }
        return try direct(call, at: place, by: caller, head, bytes, exchange, into: &answer)
    }

    /// A site has no function secrets, and may lack tenants with their API keys and functions.
    private func requireRunnableAtSite(
        _ name: [UInt8],
        _ asker: RecognisedKey?,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) throws(Refused) {
        if functions.grants(name).contains(where: { !$0.secrets.isEmpty }) {
            throw .atSite("run a function that has secrets")
        }
        guard let asker else {
            let proofs: [CallerProof] = functions.proofs(name)
            if proofs.contains(where: { $0.secret != nil }) { throw .atSite("verify a signature") }
            if let text = keyText(proofs, head, bytes), worker.catalog.siteMayLack(key: text.span) {
                throw .atSite("verify this API key")
            }
            return
        }
        let credential: FunctionGrant.Credential = .init(
            tenant: asker.tenant.id,
            kind: .key,
            name: asker.key.name
        )
        if worker.isLimitedSite, grant(of: name)?.credential == credential {
            throw .atSite("store the events of other tenants")
        }
    }

    private func direct(
        _ call: Call,
        at place: FunctionPlace,
        by asker: FunctionCaller?,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let name = place.name
        let mayStage = functions.stages(name)
        let caller = DirectCaller(tenant: asker?.tenant.id, mayStage: mayStage)
        let sender = asker?.sender ?? Sender(peer: worker.peer(of: exchange))
        let most = functions.requestBytes(name)
        let room: Int = most - call.path.count - call.query.count
        let isSplit: Bool = call.body.count > room ? isMandrillForm(name, head, bytes) : false
        // A canary has no grant, so its share of a platform's events would never be stored.
        let isPlatform: Bool = grant(of: name, for: asker) != nil
        var batch = StagedBatch()
        var failure: Refused?
        for body in isSplit ? MandrillBatch.parts(of: call.body, atMost: room) : [call.body] {
            guard body.count <= room else {
                failure = Refused(.contentTooLarge, tooLarge(most))
                continue
            }
            var request: Request = request(call, body: body, at: place)
            tell(&request, of: name, asker?.tenant, head, bytes)
            if let secret = functions.missingSecret(name, among: request.variables) {
                failure = Refused(.unavailable, "The function's secret \(secret) is not set.")
                continue
            }
            switch functions.direct(
                name,
                request,
                caller,
                from: sender,
                skipsCanary: isPlatform,
                outcome: outcome(of: name, by: asker, atMillis: request.nowMillis)
            ) {
            case .unknown:
                if worker.isLimitedSite { throw Refused.atSite("run other tenants' functions") }
                throw Refused(.notFound, "No such function; `quell fn list` shows them.")
            case .methods(let methods):
                answer.methodNotAllowed(allowed(methods))
                return .answered
            case .failed:
                failure = Refused(
                    .unavailable,
                    "No version of this function could handle the request; see `quell fn status`."
                )
            case .answer(let reply):
                if let surplus = reply.surplus {
                    failure = Refused(.contentTooLarge, surplus.words)
                } else {
                    batch.add(reply)
                    if asker != nil {
                        worker.metrics.senderRefusals.add(UInt64(reply.refusedCount))
                    }
                    if let asker { assign(reply, of: name, by: asker, to: &batch) }
                    if batch.refusal != nil { functions.countUnavailable(name, replacing: reply) }
                }
            }
        }
        batch.failure = failure
        limitErasures(in: &batch, of: name, by: asker)
        // A function that stages nothing chooses its own status; one that is missing may stage.
        let isNodesStatus: Bool = mayStage || failure?.status == .unavailable
        let rule: RetryRule = isNodesStatus ? RetryRule(call, head, bytes) : .anyFailure
        if mayStage, let tenant = asker?.tenant {
            return stage(batch, of: name, tenant, call, rule, exchange, into: &answer)
        }
        batch.respond(nil, rule, into: &answer)
        return .answered
    }

    private func limitErasures(
        in batch: inout StagedBatch,
        of name: [UInt8],
        by asker: FunctionCaller?
    ) {
        if grant(of: name, for: asker) != nil {
            batch.refuseErasures(needing: "the tenant's own API key, because no grant covers it")
        } else if asker?.mayErase == false {
            batch.refuseErasures(needing: "an API key of scope `suppress`")
        }
    }

    /// Tells what the node would respond and store for a reply, without reading any record.
    private func outcome(
        of name: [UInt8],
        by asker: FunctionCaller?,
        atMillis: UInt64
    ) -> (DirectReply) -> CallOutcome {
        { [unowned self] reply in
            var batch: StagedBatch = StagedBatch()
            if let asker { assign(reply, of: name, by: asker, to: &batch) }
            limitErasures(in: &batch, of: name, by: asker)
            let all: [SuppressionOutcome: Reason] = suppressions(
                &batch,
                of: name,
                atMillis: atMillis
            )
            let refusal: UInt16? = batch.refusal.map { UInt16($0.status.code) }
            // The function's own 5xx counts as a failure, whatever else the node refuses.
            let own: UInt16 = reply.response.status
            var outcome: CallOutcome = CallOutcome(status: own >= 500 ? own : refusal ?? own)
            outcome.suppressions = all
            if own < 500 { outcome.refusedField = batch.refusedField }
            return outcome
        }
    }

    /// The largest body that is read for a function; a longer one is logged here and gets 413.
    package func bodyLimit(
        _ name: [UInt8],
        atMost most: Int,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> Int {
        let own: Int = functions.requestBytes(name)
        guard !head.isBodySmall, functions.stages(name) else { return min(own, most) }
        let parts: Int = isMandrillForm(name, head, bytes) ? Limits.mandrillPartsCount : 1
        let limit: Int = min(own * parts, most)
        let digits: [UInt8] = head.value(of: "content-length", in: bytes) ?? []
        if let length = Int(String(decoding: digits, as: UTF8.self)), length > limit {
            noteRefusal(name, tooLarge(limit))
        }
        return limit
    }

    /// Logs and counts a refused request to a function that suppresses.
    package func noteRefusal(_ name: [UInt8], _ detail: String) {
        functions.note(name, "refused a request: \(detail)")
        functions.count(name, 1, as: .refused)
    }

    private func isMandrillForm(
        _ name: [UInt8],
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) -> Bool {
        let type: [UInt8] = head.value(of: "content-type", in: bytes) ?? []
        return type.holds(ignoringCase: "application/x-www-form-urlencoded", at: 0)
            && functions.proofs(name).contains(where: \.isMandrills)
    }

    private func request(_ call: Call, body: [UInt8], at place: FunctionPlace) -> Request {
        let method: Method =
            switch call.method {
            case .get: .get
            case .head: .head
            case .post: .post
            default: .other
            }
        var request = Request(
            method: method,
            path: Array(call.path[place.base...]),
            query: call.query,
            body: body,
            contentType: call.contentType,
            acceptLanguage: call.acceptLanguage,
            nowMillis: worker.now().wallMillis,
            seed: worker.functions.nextSeed(),
            claims: nil,
            outcome: .direct
        )
        request.base = Array(call.path[..<place.base])
        return request
    }
}

extension Surplus {
    /// What to do about it.
    fileprivate var words: String {
        switch self {
        case .people(let most):
            "One request to this function can suppress at most \(most) recipients. Nothing was "
                + "suppressed. Send fewer at a time."
        case .bytes(let most): tooLarge(most)
        }
    }
}

private func tooLarge(_ most: Int) -> String {
    "This function accepts up to \(most) bytes of path, query and body. Send less at a time."
}

/// The value of `Allow`.
private func allowed(_ methods: [FunctionMethod]) -> String {
    switch (methods.contains(.get), methods.contains(.head), methods.contains(.post)) {
    case (true, true, true): "GET, HEAD, POST"
    case (true, true, false): "GET, HEAD"
    case (true, false, true): "GET, POST"
    case (true, false, false): "GET"
    case (false, true, true): "HEAD, POST"
    case (false, true, false): "HEAD"
    case (false, false, _): "POST"
    }
}

extension Response {
    /// Sends the answer of a function at /f/NAME/.
    func write(into answer: inout HTTPAnswer, durability: Durability?, _ rule: RetryRule) {
        let status = rule.status(for: HTTPStatus(code: Int(status)) ?? .internalError)
        answer.start(status)
        if headers["Cache-Control"] == nil { answer.field("Cache-Control", "no-store") }
        answer.field("X-Content-Type-Options", "nosniff")
        for (name, value) in addedHeaders { answer.field(name: name.span, value.span) }
        if let durability { answer.field("Quell-Durability", durability.header) }
        if status.isBodiless { return answer.sendEmpty() }
        answer.send(type: contentType.span, body.span)
    }
}
