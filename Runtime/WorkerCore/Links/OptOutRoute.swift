// /u/{token}: the one request that must never be lost; with ?preferences what else its link offers.
//
// The token is opened before anything else, as it came or as it was before a mail program got at it
// (Token's MangledLink); only then does the body matter. A POST stops the mail unless it is a form
// of ours that says otherwise (FunctionKit's Intent): the host stages the suppression itself,
// whatever the function thinks (DESIGN 9); the function shapes the page and may add effects for the
// same person. GET, HEAD and OPTIONS stage nothing, whatever their bodies and headers say. The
// answer to a change leaves after the gate, never before.
//
//     ?preferences changes one thing: a form may also choose (FunctionKit's Choice), and the pages
//     of a choice and of its undo are the function `preferences`'. All else means the same with it
//     as without, except that a `preferences` with its own forms renders every page there.

import Cluster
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

/// The pages and the one-click opt-out behind a recipient's link.
package struct OptOutRoute {
    let worker: WorkerContext
    let writes: WriteQueue

    package init(worker: WorkerContext, writes: WriteQueue) {
        self.worker = worker
        self.writes = writes
    }

    package func optOut(
        _ call: Call,
        token: [UInt8],
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        guard let (tenant, claims) = worker.opened(token) else {
            if worker.refusesUnknownLink(into: &answer) { return .answered }
            if worker.siteLacksKey(ofLink: token) {
                answer.refuse(.atSite("read this link"))
                return .answered
            }
            worker.metrics.badTokens.add()
            // Only what does not open is counted against its sender, never a valid token.
            guard worker.withinBudget(exchange) else {
                answer.problem(
                    .tooManyRequests,
                    detail: "Too many invalid links from this address. Wait a minute."
                )
                return .answered
            }
            page(call, nil, .badToken, of: self.tenant(ofBroken: token), exchange, into: &answer)
            return .answered
        }
        switch call.method {
        case .options:
            answer.start(.noContent)
            answer.field("Allow", "GET, HEAD, OPTIONS, POST")
            answer.sendEmpty()
            return .answered
        case .post: return post(call, token, claims, tenant, exchange, into: &answer)
        case .get, .head:
            page(call, Described(claims, tenant, call), .page, of: tenant, exchange, into: &answer)
            return .answered
        default:
            answer.methodNotAllowed("GET, HEAD, OPTIONS, POST")
            return .answered
        }
    }

    private func post(
        _ call: Call,
        _ link: [UInt8],
        _ claims: LinkClaims,
        _ tenant: KnownTenant,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        let described = Described(claims, tenant, call)
        let intent = Intent.of(
            method: .post,
            contentType: call.contentType,
            body: call.body,
            hasChoices: call.asksForPreferences
        )
        let outcome: Outcome
        var source = Source.page
        var own = [FunctionKit.Effect.suppress(claims.scope, .unsubscribe)]
        var isPreferences = false
        var isPartial: Bool = false
        switch intent {
        case .page:
            let posted: Request = request(call, described, .page)
            let isPreferences: Bool = call.asksForPreferences
            return ownForm(posted, call, claims, tenant, isPreferences, exchange, into: &answer)
        case .choose(.topics([])):
            // With no topic to stop: that is a choice, too, and the page says what it did.
            page(call, described, .page, of: tenant, exchange, into: &answer)
            return .answered
        case .oneClick: (outcome, source) = (.oneClick, .oneClick)
        case .confirm where call.asksForPreferences && call.hasUnreadableTopics:
            refuseTopics(call, tenant, into: &answer)
            return .answered
        case .confirm(let all):
            outcome = all ? .confirmedAll : .confirmed
            if all { own.append(.suppress(.tenant, .unsubscribe)) }
        case .undo where worker.config.isSite:
            let page: Response = tryAgain(call, tenant)
            page.write(body: page.body, durability: nil, isRetried: true, into: &answer)
            return .answered
        case .undo(let token):
            return undo(call, token, described, tenant, exchange, into: &answer)
        // A form from before the stream became essential.
        case .choose(.topics) where described.page.isEssential: outcome = .confirmed
        case .choose(.topics(let unticked)) where described.leavesStream(call, unticking: unticked):
            outcome = .chosen
            isPreferences = true
            own = [.suppress(Scope(stream: claims.scope.stream, topic: .any), .unsubscribe)]
        case .choose(let choice):
            let chosen = effects(of: choice, described, tenant)
            isPartial = namesNewerTopic(choice, call, described)
            if isPartial, chosen.isEmpty {
                let page: Response = tryAgain(call, tenant)
                page.write(body: page.body, durability: nil, isRetried: true, into: &answer)
                return .answered
            }
            // Of topics that are no more, what the link itself stops is left to stop.
            isPreferences = !chosen.isEmpty
            outcome = isPreferences ? .chosen : .confirmed
            if isPreferences { own = chosen }
        }
        if call.asksForPreferences, worker.functions.preferencesHasForms(for: claims.person) {
            isPreferences = true
        }
        let (response, context) = worker.functions.shaped(
            request(call, described, outcome),
            from: worker.peer(of: exchange),
            isPreferences: isPreferences
        )
        let records: [Resolved] = staged(own, context, tenant)
        var keys: [MarkKey] = records.map { $0.key(of: claims.person) }
        var drafts =
            claims.ref.isEmpty ? [] : worker.drafts(naming: keys.map { ($0, claims.ref) }, tenant)
        if !claims.address.isEmpty {
            drafts += worker.drafts(storing: [claims.address], with: keys[0], tenant)
        }
        if !context.feedback.isEmpty {
            drafts += worker.drafts(feedback: context.feedback, on: keys[0], tenant)
        }
        drafts += records.map { worker.draft($0, of: claims.person, source) }
        // An undo names marks by the places of their drafts.
        while keys.count < drafts.count { keys.insert(keys[0], at: 0) }
        let shown: Response =
            isPartial ? tryAgain(call, tenant) : dressed(response, described, call)
        writes.send(
            drafts,
            policy: worker.config.policy,
            isOptOut: true,
            caller: writes.caller(of: call, exchange, about: .link(link)),
            label: claims.label,
            pending: .optOut(shown, tenant: tenant.id, keys: keys)
        )
        return .later
    }

    /// Whether a form stops a topic that this node has not received yet.
    ///
    /// A page fills `had` with real IDs, so an unknown one comes from a node with newer settings.
    private func namesNewerTopic(_ choice: Choice, _ call: Call, _ described: Described) -> Bool {
        guard case .topics(let chosen) = choice else { return false }
        let known: [TopicID] = [.any] + described.known.map(\.id)
        guard !chosen.allSatisfy(known.contains) else { return false }
        return !worker.isInContact
            || Intent.read(call.body, call.contentType)?.value(of: "had") != nil
    }

    private func tryAgain(_ call: Call, _ tenant: KnownTenant) -> Response {
        let look: PageLook? = tenant.settings.look
        return PageTranslator(PageLanguage(call.acceptLanguage, look), look).tryAgain(look)
    }

    /// What a choice of the preferences page writes; nothing where the link's own stop must do.
    ///
    /// Transactional mail has no pause, and does not end with all other mail: there the link stops
    /// its own stream, so that no page promises what the next check does not keep.
    private func effects(
        of choice: Choice,
        _ described: Described,
        _ tenant: KnownTenant
    ) -> [FunctionKit.Effect] {
        let claims = described.claims
        let chosen = choice.effects(claims, offered: described.known)
        switch choice {
        case .pause: return tenant.isStopped(by: .pause, in: claims.scope) ? chosen : []
        case .all:
            let isWhole = tenant.isStopped(by: .unsubscribe, in: claims.scope)
            return isWhole ? chosen : [.suppress(claims.scope, .unsubscribe)] + chosen
        case .topics: return chosen
        }
    }

    /// The host's own suppressions first, then what the function added, each key once.
    private func staged(
        _ own: [FunctionKit.Effect],
        _ context: Context,
        _ tenant: KnownTenant
    ) -> [Resolved] {
        var records: [Resolved] = []
        let added = context.overflowed ? [] : context.effects
        for case .suppress(let scope, let reason) in added.isEmpty ? own : own + added {
            let record: Resolved = tenant.resolve(ReportedFact(reason), in: scope)
            if !records.contains(record), records.count < Cluster.Limits.changesPerWriteCount - 1 {
                records.append(record)
            }
        }
        return records
    }

    /// Takes back exactly the dots of one earlier response, within its 15 minutes.
    private func undo(
        _ call: Call,
        _ token: [UInt8],
        _ described: Described,
        _ tenant: KnownTenant,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        let items: [UndoItem]
        do {
            items = try tenant.ring.openUndo(
                token.span,
                of: described.claims.person,
                nowMillis: worker.now().wallMillis
            )
        } catch {
            page(call, described, .undoRefused, of: tenant, exchange, into: &answer)
            return .answered
        }
        let evidence = Array("{\"method\":\"undo\"}".utf8)
        let drafts = items.map { Draft.consent($0.key, covers: [$0.dot], evidence: evidence) }
        let isStopped: Bool = staysStopped(described.claims, items, tenant)
        let (response, _) = worker.functions.shaped(
            request(call, described, .undone, isStopped: isStopped),
            from: worker.peer(of: exchange),
            isPreferences: call.asksForPreferences
        )
        let shown = dressed(response, described, call)
        writes.send(
            drafts,
            policy: .strict,
            caller: Caller(door: .http, exchange: exchange),
            pending: .optOut(shown, tenant: tenant.id, keys: items.map(\.key))
        )
        return .later
    }

    /// Whether a check may still deny the mail of a link, or of a topic that was chosen, once these
    /// writes are undone. A node that cannot tell says yes.
    private func staysStopped(
        _ claims: TokenClaims,
        _ undone: [UndoItem],
        _ tenant: KnownTenant
    ) -> Bool {
        let now: Instant = worker.now()
        // A link does not say which domain its recipient has.
        guard worker.cache == nil, worker.view.mayAllow(now), tenant.domainRules == .off,
            !worker.view.memory().hasSeenRecently(claims.person)
        else {
            return true
        }
        guard var after = try? worker.view.records(of: claims.person, now: now) else { return true }
        for item in undone { after = after.removing([item.dot], from: item.key) }
        let topics: [Scope] = undone.map(\.key.scope).filter { $0.topic != .any }
        return ([claims.scope] + topics).contains { scope in
            let stream: KnownStream? = tenant.streams.first { $0.id == scope.stream }
            return after.ruling(on: scope, stream?.streamClass ?? .marketing).isStopped
        }
    }

    /// A page that changes nothing.
    private func page(
        _ call: Call,
        _ described: Described?,
        _ outcome: Outcome,
        of tenant: KnownTenant?,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) {
        var request = request(call, described, outcome)
        if var content = described?.page {
            content.show(try? worker.completeRecords(of: content.claims.person))
            request.encodedState = content.state.encoded
        }
        let (response, _) = worker.functions.shaped(
            request,
            from: worker.peer(of: exchange),
            isPreferences: described != nil && call.asksForPreferences
        )
        let shown: Response =
            described.map { dressed(response, $0, call) }
            ?? response.dressed(for: tenant, call, page: nil)
        shown.write(body: shown.body, durability: nil, into: &answer)
    }

    private func dressed(_ response: Response, _ described: Described, _ call: Call) -> Response {
        described.page.dressed(response, call)
    }

    /// Whose link it may have been: a token names its tenant in the clear, at its very beginning.
    private func tenant(ofBroken token: [UInt8]) -> KnownTenant? {
        LinkToken.tenant(ofBeginning: token.span).flatMap(worker.catalog.tenant)
    }

    private func request(
        _ call: Call,
        _ described: Described?,
        _ outcome: Outcome,
        isStopped: Bool = false
    ) -> Request {
        let method: Method =
            switch call.method {
            case .get: .get
            case .head: .head
            case .post: .post
            case .options: .options
            default: .other
            }
        var request = Request(
            method: method,
            // Never the token: what a function says may be stored where a link must not be.
            path: [0x2F, 0x75, 0x2F],  // `/u/`
            query: isStopped ? Array("stopped".utf8) : [],
            body: call.body.count <= FunctionKit.Limits.formBytes ? call.body : [],
            contentType: call.contentType,
            acceptLanguage: Array(
                call.acceptLanguage.prefix(FunctionKit.Limits.acceptLanguageBytes)
            ),
            nowMillis: worker.now().wallMillis,
            requestHigh: 0,
            requestLow: 0,
            seed: worker.functions.nextSeed(),
            claims: described?.claims,
            outcome: outcome,
            topics: described?.topics ?? []
        )
        request.encodedNames = described?.page.encodedNames ?? []
        return request
    }
}

/// A token's content with the words that a page shows.
final class Described {
    let page: LinkPage
    let tenant: KnownTenant

    init(_ claims: LinkClaims, _ tenant: KnownTenant, _ call: Call) {
        self.tenant = tenant
        let listsTopics = call.asksForPreferences
        page = LinkPage(claims.person, claims.scope, tenant, call, listsTopics: listsTopics)
    }

    var claims: TokenClaims { page.claims }
    /// What the preferences page offers.
    var topics: [TopicChoice] { page.topics }

    func leavesStream(_ call: Call, unticking unticked: [TopicID]) -> Bool {
        guard let form = Intent.read(call.body, call.contentType) else { return false }
        return page.leavesStream(form, unticking: unticked)
    }

    /// Every topic that a form can stop: it may be hidden or deleted since the page was shown.
    var known: [TopicChoice] {
        let all = tenant.streams.first { $0.id == claims.scope.stream }?.topics.all ?? []
        return all.map { TopicChoice(id: $0.id, name: $0.name) }
    }
}

extension Call {
    /// Whether the body chooses topics and does not say which.
    ///
    /// Stopping the link's own topic instead might stop the one that the recipient has kept.
    fileprivate var hasUnreadableTopics: Bool {
        guard let form = Intent.read(body, contentType) else {
            return body.split(separator: UInt8(ascii: "&")).contains {
                $0.elementsEqual("choice=topics".utf8)
            }
        }
        return form.value(of: "confirm") == nil
            && form.value(of: "choice")?.equals("topics") == true && Choice(form) == nil
    }

    /// Whether the page is that of what a link offers beyond its one click: what was added behind
    /// the word, tracking or a bracket of the mail's text, changes nothing.
    fileprivate var asksForPreferences: Bool {
        if isAtPreferences { return true }
        let word: StaticString = "preferences"
        guard query.holds(word, at: 0) else { return false }
        var rest = query[word.utf8CodeUnitCount...]
        // Rewritten, a field without a value has an empty one.
        if rest.first == UInt8(ascii: "=") { rest = rest.dropFirst() }
        guard let next = rest.first else { return true }
        return "&%.,;:)]}>'\"/*".utf8.contains(next)
    }
}
