// The public listener: what is asked goes to its route, once Routes.swift lets the asker in.
//
// A route either answers at once or sends a write to the node loop and answers later.

import ChangeFeed
import Cluster
import EventLoop
import FunctionHost
import FunctionRoutes
import Imports
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Records
import Servers
import Suppression
import Token
import Wire
import WorkerCore

/// Authorises the requests of the public HTTP listener, and passes each to its route.
final class PublicService: HTTPService {
    let worker: WorkerContext
    let writes: WriteQueue
    let jobs: JobQueue
    let checks: CheckService
    let records: RecordRoutes
    let imports: ImportService
    let functions: FunctionService
    let feed: FeedService
    /// Nil without `acme_dir`.
    let challenges: ChallengeService?
    private let optOuts: OptOutRoute
    private let preferences: PreferenceRoutes
    private let addresses: AddressRoutes
    private var recognised: [RecognisedKey] = []
    /// The unknown names in the request that is being served.
    private var unknownParameters: String?
    /// The principal of the API key behind each import and job.
    var requestKeys: [Exchange: UInt64] = [:]
    /// Until when expired keys have had their running requests stopped.
    var expiriesCheckedMillis: UInt64 = 0
    /// The last response to `GET /v1/proof`.
    var introduction: Introduction?

    /// Creates the routes of one worker thread; opens no socket.
    init(worker: WorkerContext, state: StateDoor, loop: Loop) {
        self.worker = worker
        writes = WriteQueue(worker: worker)
        jobs = JobQueue(worker: worker)
        checks = CheckService(worker: worker, jobs: jobs, state: state, loop: loop)
        records = RecordRoutes(worker: worker, writes: writes, jobs: jobs)
        imports = ImportService(worker: worker, writes: writes, jobs: jobs)
        functions = FunctionService(worker: worker, writes: writes, jobs: jobs)
        feed = FeedService(worker: worker)
        challenges = worker.config.acmeFolder.map { ChallengeService(folder: $0, loop: loop) }
        optOuts = OptOutRoute(worker: worker, writes: writes)
        preferences = PreferenceRoutes(worker: worker, writes: writes, records: records)
        addresses = AddressRoutes(worker: worker, jobs: jobs)
    }

    /// Drops what was derived from the previous settings, and stops the requests of revoked keys.
    func settingsChanged() {
        recognised.removeAll()
        checks.plain.forget()
        introduction = nil
        stopRevokedRequests()
    }

    func plan(head: borrowing RequestHead, bytes: Span<UInt8>) -> BodyPlan {
        var route: PublicRoute?
        // What is no path is refused by `serve`.
        do { route = try self.route(head, bytes) } catch { route = nil }
        // The route itself refuses a small body, and a one-click has its link opened once.
        var payer: UInt64?
        var most = Int.max
        if !head.isBodySmall {
            switch reader(head, bytes) {
            case .nobody: return .unread
            case .anybody: break
            case .signer(let bytes): most = bytes
            case .tenant(let tenant): payer = tenant.raw
            }
        }
        return switch route {
        // A tenant's links pay under another number, the complement of its ID, so that its batches
        // and webhooks cannot use up their room.
        case .optOut: .whole(limit: Limits.optOutBodyBytes, payer: payer.map { ~$0 })
        case .check, .prepare, .observe, .links, .people, .importOrder, .fillAddresses:
            .whole(limit: NodeAPI.Limits.batchBodyBytes, payer: payer, isBatch: true)
        case .imports: .streamed
        // Anybody may ask most functions, so no more is kept than one takes.
        case .function:
            .whole(
                limit: functions.bodyLimit(functionName(head, bytes), atMost: most, head, bytes),
                payer: payer,
                isBatch: true
            )
        default: .whole(limit: NodeAPI.Limits.apiBodyBytes, payer: payer)
        }
    }

    private enum BodyReader {
        /// What the routes say no to whatever the body holds, they say without it.
        case nobody
        case anybody
        /// Whoever may have signed so many bytes, which only they can tell.
        case signer(Int)
        case tenant(TenantID)
    }

    /// For whom a body is read.
    private func reader(_ head: borrowing RequestHead, _ bytes: Span<UInt8>) -> BodyReader {
        do {
            let (route, asker) = try admitted(head, bytes)
            switch route {
            case .optOut:
                let path = Call(head, bytes).path
                let link = link(at: path.span).flatMap { worker.opened(Array(path[$0.base...])) }
                return link.map { .tenant($0.0.id) } ?? .nobody
            case .function:
                let name = functionName(head, bytes)
                guard worker.functions.serves(name) else { return .nobody }
                if worker.functions.callerTenant(name) != nil { return .anybody }
                if asker == nil, worker.functions.stages(name) {
                    let most = functions.signedBytes(name, Call(head, bytes), head, bytes)
                    return most > 0 ? .signer(most) : .nobody
                }
            case .functionMethods, .live, .ready, .openAPI, .proof: return .nobody
            default: break
            }
            return asker.map { .tenant($0.tenant.id) } ?? .anybody
        } catch { return .nobody }
    }

    func begin(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        do {
            guard case (.imports, let asker?) = try admitted(head, bytes) else {
                throw Refused.noPath
            }
            if let refusal = asker.key.refusal(at: worker.now()) { throw refusal.refused }
            defer { remember(asker.key, for: exchange) }
            var call: Call = Call(head, bytes)
            unknownParameters = try PublicRoute.imports.parameterRule?.check(&call)
            return try imports.beginImport(call, by: asker, exchange, into: &answer)
        } catch let refused as Refused {
            refuse(refused, into: &answer)
        } catch {
            answer.unavailable("This node cannot read its state. Try another node.")
        }
        return .answered
    }

    func receive(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Int {
        imports.receiveImport(exchange, bytes)
    }

    func bodyEnded(_ exchange: Exchange) {
        imports.bodyEnded(exchange)
    }

    func abandoned(_ exchange: Exchange) {
        imports.cancel(exchange)
        jobs[exchange] = nil
        feed.followers.readers[Caller(door: .http, exchange: exchange)] = nil
    }

    func drained(_ exchange: Exchange) {
        jobs[exchange]?.isWaiting = false
        feed.followers.readers[Caller(door: .http, exchange: exchange)]?.isWaiting = false
    }

    func serve(
        head: borrowing RequestHead,
        bytes: Span<UInt8>,
        exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        if let plain = checks.plainCheck(head, bytes, keys: recognised, exchange, into: &answer) {
            return plain
        }
        if let challenges, ChallengeService.matches(head, bytes) {
            return challenges.serve(head: head, bytes: bytes, exchange: exchange, into: &answer)
        }
        do {
            let (route, asker) = try admitted(head, bytes)
            if let refusal = asker?.key.refusal(at: worker.now()) { throw refusal.refused }
            defer { if let asker { remember(asker.key, for: exchange) } }
            var call: Call = Call(head, bytes)
            unknownParameters = try route.parameterRule?.check(&call)
            if route == .function {
                guard let place = place(of: call.path.span) else { throw Refused.noPath }
                return try functions.function(
                    call,
                    at: place,
                    asker,
                    head,
                    bytes,
                    exchange,
                    into: &answer
                )
            }
            if route == .check, let asker {
                let compact: Bool = head.prefersCompact(in: bytes)
                return try checks.check(
                    call,
                    by: asker,
                    isCompact: compact,
                    exchange,
                    into: &answer
                )
            }
            if route == .changes || route == .allChanges {
                let text: [UInt8]? = head.bearer(in: bytes)
                let key: KnownKey = try asker?.key ?? feedKey(text)
                if asker == nil, let refusal = key.refusal(at: worker.now()) {
                    throw refusal.refused
                }
                return try feed.follow(
                    call,
                    with: key,
                    by: asker,
                    exchange,
                    head.wantsEvents(in: bytes),
                    head.value(of: "last-event-id", in: bytes),
                    into: &answer
                )
            }
            if let asker { return try serve(route, call, by: asker, exchange, into: &answer) }
            return try serve(route, call, exchange, into: &answer)
        } catch let refused as Refused {
            if !refusesWebhookKey(refused, head, bytes, into: &answer) {
                refuse(refused, into: &answer)
            }
        } catch {
            answer.unavailable("This node cannot read its state. Try another node.")
        }
        return .answered
    }

    func takeUnknownParameters() -> String? { unknownParameters.take() }

    /// Overload does not count: every node stores each write, and new connections add to the load.
    var isUnready: Bool {
        let unwritable: Unready? = worker.writability.unready
        return worker.unready(worker.readiness) != nil
            || unwritable != nil && unwritable != .shedding
    }

    func routeName(head: borrowing RequestHead, bytes: Span<UInt8>) -> String {
        if let challenges, ChallengeService.matches(head, bytes) {
            return challenges.routeName(head: head, bytes: bytes)
        }
        do { return try route(head, bytes).row.path.description } catch { return "-" }
    }

    private func refuse(_ refused: Refused, into answer: inout HTTPAnswer) {
        answer.refuse(worker.retryable(refused))
    }

    /// Logs and counts a refused API key at a function that suppresses.
    ///
    /// - Returns: whether it has responded, as it does for an expired key. Some providers discard
    ///   their events after a 401, although an admin can still extend or replace that key.
    private func refusesWebhookKey(
        _ refused: Refused,
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        into answer: inout HTTPAnswer
    ) -> Bool {
        let name: [UInt8] = functionName(head, bytes)
        guard head.method == .post, worker.functions.stages(name),
            let text = functions.keyText(worker.functions.proofs(name), head, bytes)
        else { return false }
        functions.noteRefusal(name, refused.detail)
        let doubted: Refused = worker.retryable(refused)
        guard
            doubted.status != refused.status
                || (try? find(text))?.key.expiry(at: worker.now()) != nil
        else { return false }
        answer.fail(.unavailable, doubted.detail, RetryRule(Call(head, bytes), head, bytes))
        return true
    }

    /// What anybody may ask, or whoever has the link.
    private func serve(
        _ route: PublicRoute,
        _ call: Call,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        switch route {
        case .optOut:
            guard let link = link(at: call.path.span) else { throw Refused.noPath }
            var call = call
            call.isAtPreferences = link.isPreferences
            return optOuts.optOut(
                call,
                token: Array(call.path[link.base...]),
                exchange,
                into: &answer
            )
        case .manage:
            return try ManageRoute(worker: worker, writes: writes)
                .serve(call, exchange, into: &answer)
        case .functionMethods:
            answer.start(.noContent)
            answer.field("Allow", "GET, HEAD, OPTIONS, POST")
            answer.sendEmpty()
        case .live:
            answer.start(.ok)
            answer.send("text/plain; charset=utf-8", "alive\n")
        case .ready: ready(call, into: &answer)
        case .proof: try introduce(into: &answer)
        case .openAPI:
            let text = OpenAPI.publicText
            answer.start(.ok)
            answer.send("application/json", text.span)
        default: throw Refused.noPath
        }
        return .answered
    }

    /// What an API key may ask.
    private func serve(
        _ route: PublicRoute,
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        switch route {
        case .prepare: return try checks.prepare(call, by: asker, exchange, into: &answer)
        case .observe: return try checks.observe(call, by: asker, exchange, into: &answer)
        case .suppressions:
            try worker.needMarks()
            return try records.suppressions(
                call,
                by: asker,
                exchange,
                waitingIn: jobs,
                into: &answer
            )
        case .suppress: return try records.suppress(call, by: asker, exchange)
        case .history:
            try worker.needMarks()
            return try records.history(call, by: asker, exchange, into: &answer)
        case .report:
            try worker.needMarks()
            return try records.report(call, by: asker, exchange, state: checks.state, into: &answer)
        case .consent:
            try worker.needMarks()
            return try records.consent(call, by: asker, exchange, into: &answer)
        case .preferences: try preferences.read(call, by: asker, into: &answer)
        case .setPreferences:
            return try preferences.change(call, by: asker, exchange, into: &answer)
        case .manageLink: try preferences.manageLink(call, by: asker, into: &answer)
        case .check, .manage: throw Refused.noPath
        case .links: return try addresses.links(call, of: asker.tenant, exchange, into: &answer)
        case .importOrder:
            return try addresses.importOrder(call, of: asker.tenant, exchange, into: &answer)
        case .people: return try addresses.people(call, of: asker.tenant, exchange, into: &answer)
        case .forwardFunction: try worker.forwardFunction(call, of: asker.tenant, into: &answer)
        case .importEchoes: try worker.importEchoes(call, of: asker.tenant, into: &answer)
        case .announceForwarder:
            try ForwarderRoutes(worker: worker, writes: writes, tenant: asker.tenant)
                .announce(call, exchange)
            return .later
        case .export:
            try worker.needMarks()
            return try records.export(call, by: asker, exchange, into: &answer)
        case .recipients:
            try worker.needMarks()
            return try jobs.listRecipients(call, by: asker, exchange, into: &answer)
        case .fillAddresses:
            return try records.fillAddresses(call, by: asker, exchange, into: &answer)
        case .undo:
            try worker.needMarks()
            return try records.undo(call, by: asker, exchange, in: jobs, into: &answer)
        case .counts, .observations:
            let observed: Bool = route == .observations
            let job = try CountsJob(call, of: asker.tenant, exchange, worker, isObserved: observed)
            guard jobs.hasRoom(for: job.tenant, into: &answer) else { return .answered }
            jobs[exchange] = job
            return .later
        case .events:
            let job = try EventsJob(call, of: asker.tenant, exchange, worker)
            return jobs.begin(job, into: &answer)
        // Served whole only when it has no body.
        case .imports:
            if let undo = try imports.beginUndoByID(call, by: asker, exchange, into: &answer) {
                return undo
            }
            throw Refused(.badRequest, "Send the list as the request's body.")
        case .optOut, .changes, .allChanges, .function, .functionMethods, .live, .ready, .openAPI,
            .proof:
            throw Refused.noPath
        }
        return .answered
    }

    // MARK: who asks

    /// The route that a head means, and the key that it needs.
    private func admitted(
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>
    ) throws(Refused) -> (PublicRoute, RecognisedKey?) {
        let path = bytes.extracting(head.path.range)
        let route = try route(head, bytes)
        if route.needsClusterKey { try worker.refuseAtSite("serve this route") }
        var asker: RecognisedKey?
        switch route.row.access {
        case .anybody, .link: break
        case .key where route == .allChanges: _ = try feedKey(head.bearer(in: bytes))
        case .key(let scope, let narrower):
            if worker.config.isSite, route == .check || route == .prepare {
                try worker.refuseUnknownKeyAtSite(head.bearer(in: bytes))
            }
            asker = try authorize(head.bearer(in: bytes), scope, or: narrower)
        case .staging(let scope, let narrower):
            asker = try staging(head, bytes, scope, or: narrower)
        case .admin, .viewing, .supporting, .listingAddresses, .deploying, .deployer, .signingUp:
            throw .noPath
        }
        try route.refuseOthers(head.method, path)
        return (route, asker)
    }

    /// The key of a request to a function; nil where it needs none, and where a signature is judged
    /// with the body instead.
    private func staging(
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        _ scope: KeyScopes,
        or narrower: KeyScopes
    ) throws(Refused) -> RecognisedKey? {
        let name = functionName(head, bytes)
        let proofs = worker.functions.proofs(name)
        let text = functions.keyText(proofs, head, bytes)
        guard worker.functions.stages(name) else { return presented(text) }
        if text == nil, proofs.contains(where: { $0.secret != nil || $0.tenant != nil }) {
            return nil
        }
        do {
            return try authorize(text, scope, or: narrower)
        } catch { throw error.challenging(proofs) }
    }

    /// Checks key and scope, and finds the tenant.
    private func authorize(
        _ text: [UInt8]?,
        _ scope: KeyScopes,
        or narrower: KeyScopes?
    ) throws(Refused) -> RecognisedKey {
        guard let text else {
            throw .badKey(
                "Send `Authorization: Bearer KEY` with a key of scope "
                    + "\(scope.words.joined(separator: " and "))."
            )
        }
        let asker = try recognise(text)
        worker.attribute(to: asker.tenant)
        func permits(_ held: KeyScopes) -> Bool {
            held.contains(scope) || !held.isDisjoint(with: narrower ?? [])
        }
        guard permits(asker.key.scopes) else {
            let word: String = scope.subtracting(asker.key.scopes).words[0]
            let all: String = (narrower ?? scope).words.joined(separator: ",")
            let tenant: String = String(decoding: asker.tenant.name, as: UTF8.self)
            guard !permits(asker.key.asleep) else {
                throw Refused(
                    .forbidden,
                    "This cluster was restored from a backup, or is held. Until an admin runs "
                        + "`quell recover accept`, this API key may only check, suppress and "
                        + "create links. To import first, create a new key with `quell key add`."
                )
            }
            throw Refused(
                .forbidden,
                "This API key lacks the scope `\(word)`; `quell key add NAME --tenant \(tenant) "
                    + "--scopes \(all)` creates the narrowest key for this request."
            )
        }
        return asker
    }

    /// Checks a key of scope `feed`, which belongs to no tenant.
    private func feedKey(_ text: [UInt8]?) throws(Refused) -> KnownKey {
        guard let text, let presented = ApiKey(text: text.span),
            let key = worker.catalog.key(hash: presented.hash), key.tenant == .everybody,
            key.scopes.union(key.asleep).contains(.feed)
        else {
            // Throws the usual refusal for a missing key, an unknown one or a tenant's.
            _ = try authorize(text, .feed, or: nil)
            throw Refused(.forbidden, "A tenant's API key cannot read other tenants' changes.")
        }
        if let expiry = key.expiry(at: worker.now()) { throw expiry.refused }
        guard key.scopes.contains(.feed) else {
            throw Refused(
                .forbidden,
                "This cluster was restored from a backup, or is held. This API key works again "
                    + "after an admin runs `quell recover accept`."
            )
        }
        return key
    }

    /// Whose key a request brings that needs none; nil for none, and for one that opens nothing.
    private func presented(_ text: [UInt8]?) -> RecognisedKey? {
        guard let text else { return nil }
        do {
            let asker: RecognisedKey = try recognise(text)
            worker.attribute(to: asker.tenant)
            return asker
        } catch { return nil }
    }

    /// Whose key this is, unless it has expired.
    private func recognise(_ text: [UInt8]) throws(Refused) -> RecognisedKey {
        let asker = try find(text)
        if asker.key.limits.expiresMillis != nil, let expiry = asker.key.expiry(at: worker.now()) {
            throw expiry.refused
        }
        return asker
    }

    /// Whose key this is. A worker presents one key for ever, and hashing it costs a third of a
    /// check; so the last few are remembered until the catalog changes.
    func find(_ text: [UInt8]) throws(Refused) -> RecognisedKey {
        for known in recognised where constantTimeEqual(known.text, text) { return known }
        guard let presented = ApiKey(text: text.span),
            let key = worker.catalog.key(hash: presented.hash),
            let tenant = worker.catalog.tenant(key.tenant), !tenant.isDeleted
        else {
            if worker.catalog.siteMayLack(key: text.span) { throw .atSite("verify this API key") }
            let detail: String = "This API key is unknown or revoked."
            let mayBeNew: Bool = worker.catalog.isUnknownKey(text.span)
            throw mayBeNew ? Refused(.unauthorized, detail) : .badKey(detail)
        }
        if recognised.count >= Limits.recognisedKeysCount { recognised.removeFirst() }
        let asker = RecognisedKey(text: text, tenant: tenant, key: key)
        recognised.append(asker)
        return asker
    }

    private func ready(_ call: Call, into answer: inout HTTPAnswer) {
        guard call.parameter("for") != Array("stop".utf8) else {
            return answer.mayStop(false, because: "send this request to the admin listener")
        }
        let forOptOuts = call.parameter("for") == Array("unsubscribe".utf8)
        let now: Instant = worker.now()
        var cause = worker.unready(forOptOuts ? worker.writability : worker.readiness)
        // The node loop may have renewed the lease and this loop missed what it vouches for.
        if cause == nil, !forOptOuts, !(worker.cache?.mayAllow(now) ?? worker.view.mayAllow(now)) {
            cause = worker.cache == nil ? .noLease : .noHolder
        }
        if cause == nil, call.parameter("for") == Array("voter".utf8) {
            cause = worker.voting.unready
        }
        answer.readiness(cause, clusterID: worker.catalog.clusterID)
    }
}

extension Refused {
    static let noPath = Refused(
        .notFound,
        "No such path on the public listener; Docs/reference/http.md lists them.",
        code: .unknownPath
    )
}
