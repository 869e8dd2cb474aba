// A page's own form at /u/{token}: a POST with the field `quell-form` and no request to opt out.
//
//     form ──► the page's function ──► no feedback: its page, at once
//                                  ──► feedback ──► find the opt-out ──► write ──► its page
//
// The function's page thanks the recipient, so it is sent only when the feedback is durable.
// Whatever prevents that gets an error status and a page that says so.

import Cluster
import FunctionHost
import FunctionKit
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import RecipientPages
import Servers
import Storage
import Suppression
import Token
import Wire

extension OptOutRoute {
    /// Refuses a choice of topics that cannot be read, and tells the page's author why.
    func refuseTopics(_ call: Call, _ tenant: KnownTenant, into answer: inout HTTPAnswer) {
        worker.functions.notePreferences(
            of: tenant.id,
            "a form was refused: `had` takes topic IDs without separators, "
                + "and each `send` or `topic` takes one ID"
        )
        UnsavedForm.badTopics.write(call, tenant, into: &answer)
    }

    /// Passes the form to the page's function, and stores the feedback that it attaches.
    func ownForm(
        _ posted: Request,
        _ call: Call,
        _ claims: LinkClaims,
        _ tenant: KnownTenant,
        _ isPreferences: Bool,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        guard Intent.read(call.body, call.contentType) != nil else {
            UnsavedForm.unreadable.write(call, tenant, into: &answer)
            return .answered
        }
        var request: Request = posted
        request.isOwnForm = true
        var content: LinkPage = Described(claims, tenant, call).page
        content.show(try? worker.completeRecords(of: claims.person))
        request.encodedState = content.state.encoded
        // A long answer matters more than the state of a stream with many long descriptions.
        if (try? Abi.encode(request)) == nil { request.encodedState = [] }
        let functions: LoopFunctions = worker.functions
        guard
            let given = functions.answerForm(
                request,
                of: claims.person,
                isPreferences: isPreferences
            )
        else {
            let mayHaveForms: Bool = functions.mayHaveForms(for: claims.person, isPreferences)
            (mayHaveForms ? UnsavedForm.unavailable : .noForms).write(call, tenant, into: &answer)
            return .answered
        }
        let page: Response = given.response.dressed(for: tenant, call, page: content)
        guard !given.context.feedback.isEmpty else {
            var shown: Response = page
            shown.fillUndo([])
            shown.write(body: shown.body, durability: nil, into: &answer)
            return .answered
        }
        let write: FeedbackWrite = FeedbackWrite(
            route: self,
            call: call,
            caller: Caller(door: .http, exchange: exchange),
            claims: claims,
            tenant: tenant,
            text: given.context.feedback,
            page: page
        )
        switch write.attempt() {
        case .sent: break
        case .waits: worker.cache?.wait(write)
        case .failed(let cause):
            cause.write(call, tenant, into: &answer)
            return .answered
        }
        return .later
    }
}

/// Feedback on an earlier opt-out, until that opt-out is found.
private final class FeedbackWrite: Waiting {
    enum Progress {
        case sent
        /// A cache node has asked an upstream node about the recipient.
        case waits
        case failed(UnsavedForm)
    }

    let caller: Caller
    private let route: OptOutRoute
    private let call: Call
    private let claims: LinkClaims
    private let tenant: KnownTenant
    private let text: [UInt8]
    private let page: Response

    init(
        route: OptOutRoute,
        call: Call,
        caller: Caller,
        claims: LinkClaims,
        tenant: KnownTenant,
        text: [UInt8],
        page: Response
    ) {
        self.route = route
        self.call = call
        self.caller = caller
        self.claims = claims
        self.tenant = tenant
        self.text = text
        self.page = page
    }

    func goOn(_ checks: CheckService) -> Bool {
        switch attempt() {
        case .sent: break
        case .waits: return false
        case .failed(let cause):
            route.worker.completeHTTP(caller.exchange) { cause.write(call, tenant, into: &$0) }
        }
        return true
    }

    func attempt() -> Progress {
        let worker: WorkerContext = route.worker
        let now: Instant = worker.now()
        var isCurrent: Bool = true
        if let cache = worker.cache {
            cache.begin(caller)
            let query: Query = Query(claims.person, (claims.scope, .marketing))
            isCurrent = cache.verdict(query, now: now).decision != .unknown
            if cache.asks(for: caller) { return .waits }
        } else {
            isCurrent = worker.view.mayAllow(now)
        }
        let found: MarkKey?
        do { found = try optOut(atSeconds: now.wallMillis / 1_000) } catch {
            return .failed(.unavailable)
        }
        guard let key = found else { return .failed(isCurrent ? .subscribed : .unavailable) }
        let drafts: [Draft] = worker.drafts(feedback: text, on: key, tenant, isAmendment: true)
        guard !drafts.isEmpty else { return .failed(.erased) }
        route.writes.send(
            drafts,
            policy: worker.config.policy,
            caller: caller,
            pending: .optOut(page, tenant: tenant.id, keys: [])
        )
        return .sent
    }

    /// The latest opt-out in force among those that the link's pages can make.
    private func optOut(atSeconds now: UInt64) throws -> MarkKey? {
        let stream: StreamID = claims.scope.stream
        let topics: [TopicID] =
            tenant.streams.first { $0.id == stream }?.topics.all.map(\.id) ?? []
        let whole: Scope = Scope(stream: stream, topic: .any)
        let scopes: [Scope] =
            [claims.scope] + topics.map { Scope(stream: stream, topic: $0) } + [whole, .tenant]
        var keys: [MarkKey] = scopes.map { tenant.resolve(.left, in: $0).key(of: claims.person) }
        keys.append(MarkKey(person: claims.person, scope: whole, reason: .pause))
        var best: (key: MarkKey, millis: UInt64)?
        for key in keys {
            guard let millis = try route.worker.known(key)?.optOutMillis(atSeconds: now) else {
                continue
            }
            // Of those that one click made, the link's own is preferred.
            if best.map({ millis > $0.millis }) ?? true { best = (key, millis) }
        }
        return best?.key
    }
}

/// Why the answer in a page's own form was not stored.
private enum UnsavedForm {
    case unreadable, unavailable, noForms, subscribed, erased, badTopics

    /// The sentences are those of `PageSentences`, which has their translations.
    func write(_ call: Call, _ tenant: KnownTenant, into answer: inout HTTPAnswer) {
        let look: PageLook? = tenant.settings.look
        let (status, cause): (HTTPStatus, String) =
            switch self {
            case .unreadable:
                (.contentTooLarge, "It is too long or incomplete. Please go back and shorten it.")
            case .unavailable: (.unavailable, "Please go back and send it again in a moment.")
            case .badTopics: (.badRequest, "This page does not accept answers.")
            case .noForms: (.conflict, "This page does not accept answers.")
            case .subscribed: (.conflict, "We save answers only after you unsubscribe.")
            case .erased: (.conflict, "Your data was erased, and nothing more is kept about you.")
            }
        let page: Response = PageTranslator(PageLanguage(call.acceptLanguage, look), look).notice(
            UInt16(status.code),
            "Your answer was not saved",
            "\(cause) Your subscriptions have not changed.",
            look
        )
        let isRetried: Bool = self == .unavailable
        page.write(body: page.body, durability: nil, isRetried: isRetried, into: &answer)
    }
}

extension WorkerContext {
    /// The write that stores feedback on a record; none if nothing may be kept of its recipient.
    ///
    /// `isAmendment` is false if the write of the opt-out itself follows.
    func drafts(
        feedback text: [UInt8],
        on key: MarkKey,
        _ tenant: KnownTenant,
        isAmendment: Bool = false
    ) -> [Draft] {
        guard !tenant.isErased else { return [] }
        do {
            guard try known(key.person.erasure)?.suppressions.isEmpty == true else { return [] }
            let sealed: [UInt8] = try tenant.ring.sealRef(text, of: key.feedbackKey)
            let entry: RefList.Entry = RefList.Entry(key: key.feedbackKey, sealed: sealed)
            return [.refs(RefList([entry], isAmendment: isAmendment))]
        } catch { return [] }
    }
}
