// /u/m/{token}: the page of a manage link, on which a recipient can also resubscribe.
//
// Only a POST of one of the page's own forms changes anything. The link removes nothing but the
// suppressions that were sealed into it, so an opt-out after its issue stays. The page is always
// the built-in one, and is rendered after the write, from the records.

import Cluster
import EventLoop
import FunctionKit
package import NodeAPI
import NodeCatalog
import NodeShared
import PreferencesFunction
import RecipientPages
package import Servers
import Suppression
import Token
package import Wire
package import WorkerCore

/// Serves manage links.
package struct ManageRoute {
    /// What stands between `/u/` and the token.
    static let prefix: [UInt8] = Array("m/".utf8)

    let worker: WorkerContext
    let writes: WriteQueue

    package init(worker: WorkerContext, writes: WriteQueue) {
        self.worker = worker
        self.writes = writes
    }

    /// A link that has opened.
    private struct Link {
        let claims: ManageClaims
        let tenant: KnownTenant
        let stream: KnownStream
        let issuer: KnownKey

        var scope: Scope { Scope(stream: stream.id, topic: .any) }

        func knows(_ topic: TopicID) -> Bool {
            topic == .any || stream.topics.first { $0.id == topic } != nil
        }

        /// What the link may remove: of a record that it names by hash, all or nothing.
        func seen(in known: RecipientRecords?) -> [SeenSuppression] {
            guard let known, !claims.seenRecords.isEmpty else {
                return claims.seen.map { SeenSuppression(key: $0.key, dot: $0.dot) }
            }
            let hashes: [MarkKey: UInt64] = known.writeHashes
            return known.seen(in: stream.id, stream.streamClass).filter {
                claims.seenRecords[$0.key] == hashes[$0.key]
            }
        }
    }

    package func serve(
        _ call: Call,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        guard let link = open(call, exchange, into: &answer) else { return .answered }
        guard call.method == .post else {
            show(link, call, .page, into: &answer)
            return .answered
        }
        guard let form = try? Form(contentType: call.contentType, body: call.body) else {
            throw Refused.notManageForm
        }
        var steps: [[Draft]]
        var result: Outcome = .chosen
        var isPartial: Bool = false
        if let token = form.value(of: "undo") {
            steps = undo(token, link)
            result = steps.isEmpty ? .undoRefused : .undone
        } else {
            do { steps = try self.steps(form, link, call) } catch let refused as Refused
                where refused.status == .unavailable
            {
                // The node cannot resubscribe now, but it stores the form's opt-outs.
                isPartial = true
                steps = (try? self.steps(form, link, call, resubscribes: false)) ?? []
            }
            // Another node rendered the page, with a topic that has not arrived here yet.
            if TopicTicks(form)?.cleared.allSatisfy(link.knows) == false { isPartial = true }
            if isPartial, steps.isEmpty {
                answer.tryAgain(translator(link.tenant, call), link.tenant.settings.look)
                return .answered
            }
            if steps.isEmpty { result = .page }
        }
        guard !steps.isEmpty else {
            show(link, call, result, into: &answer)
            return .answered
        }
        let caller = Caller(door: .http, exchange: exchange)
        writes.send(steps: steps[...], caller: caller, by: nil, offersUndo: true) {
            [result, isPartial] outcome in
            worker.completeHTTP(exchange) { answer in
                guard case .durable(let durability, let undo, _) = outcome, !isPartial else {
                    return answer.tryAgain(translator(link.tenant, call), link.tenant.settings.look)
                }
                show(link, call, result, undo: undo, durability, into: &answer)
            }
        }
        return .later
    }

    /// The link of a request; nil once the page that says why it does not work is written.
    private func open(_ call: Call, _ exchange: Exchange, into answer: inout HTTPAnswer) -> Link? {
        // A mail program may have taken the sentence's full stop or a bracket into the link.
        let token: [UInt8] = Array(
            call.path.dropFirst(3 + ManageRoute.prefix.count)
                .prefix { !".,;:)]>%'\"/".utf8.contains($0) }
        )
        let tenant = TokenKeyRing.tenant(ofManageLink: token.span).flatMap(worker.catalog.tenant)
        let claims: ManageClaims? = try? tenant?.ring.openManageLink(token.span)
        // The link works only while the key that issued it is valid and may still issue one.
        if let tenant, let claims, !tenant.isDeleted,
            worker.now().wallMillis < claims.expiresMillis,
            let issuer = worker.unexpiredKey(claims.issuer),
            !issuer.scopes.isDisjoint(with: [.consent, .resubscribe]),
            let stream = tenant.streams.first(where: { $0.id == claims.stream && !$0.isDeleted })
        {
            return Link(claims: claims, tenant: tenant, stream: stream, issuer: issuer)
        }
        if worker.refusesUnknownLink(into: &answer) { return nil }
        if claims == nil {
            worker.metrics.badTokens.add()
            guard worker.withinBudget(exchange) else {
                let detail = "Too many invalid links from this address. Wait a minute."
                answer.problem(.tooManyRequests, detail: detail)
                return nil
            }
        }
        let title: String = claims == nil ? PageSentences.broken : PageSentences.expired
        let page: Response = translator(tenant, call)
            .notice(404, title, PageSentences.askForLink, tenant?.settings.look)
        page.write(body: page.body, durability: nil, into: &answer)
        return nil
    }

    /// The writes of a form; none if it changes nothing.
    private func steps(
        _ form: Form,
        _ link: Link,
        _ call: Call,
        resubscribes: Bool = true
    ) throws -> [[Draft]] {
        let person: Person = link.claims.person
        var change = PreferenceChange(
            stream: link.stream.id,
            kind: link.tenant.kind(of: link.stream),
            by: .manageLink
        )
        var known = RecipientRecords([], of: person, nowSeconds: 0)
        var optOuts: [Draft] = []
        func stop(_ scope: Scope, _ fact: ReportedFact) {
            let draft: Draft = worker.draft(link.tenant.resolve(fact, in: scope), of: person, .page)
            if !optOuts.contains(draft) { optOuts.append(draft) }
        }
        let isMarketing: Bool = link.stream.streamClass == .marketing
        switch String(decoding: form.value(of: "choice") ?? [], as: UTF8.self) {
        case "topics":
            guard let ticks = TopicTicks(form) else { throw Refused.notManageForm }
            change.unwanted = ticks.cleared.filter(link.knows)
            change.unwanted += stoppedTopics(in: form, link).filter {
                !ticks.added.contains($0) && !ticks.cleared.contains($0)
            }
            if self.page(link, call, nil).leavesStream(form, unticking: change.unwanted) {
                change.unwanted = [.any]
            }
            guard resubscribes, !ticks.added.isEmpty, !change.unwanted.contains(.any) else { break }
            try worker.requireContact()
            known = try worker.completeRecords(of: person)
            // A tick leaves a pause alone, which has its own button.
            let paused: [MarkKey] = known.records.filter {
                $0.key.reason == .pause && $0.mark?.end(atSeconds: known.nowSeconds) != nil
            }.map(\.key)
            change.seen = link.seen(in: known).filter { !paused.contains($0.key) }
            let page: LinkPage = page(link, call, known)
            let offered = zip(page.topics, page.state.topics).filter {
                $1.subscription == .resumable
            }
            change.wanted = offered.map(\.0.id).filter(ticks.added.contains)
        case "resume" where resubscribes:
            try worker.requireContact()
            known = try worker.completeRecords(of: person)
            change.seen = link.seen(in: known).filter {
                $0.key.reason == .pause && $0.key.scope.topic == .any
            }
            if page(link, call, known).state.mayEndPause { change.wanted = [.any] }
        case "pause" where isMarketing: stop(link.scope, .stated(.pause))
        case "all":
            if !isMarketing { stop(link.scope, .left) }
            stop(.tenant, .left)
        default: throw Refused.notManageForm
        }
        let issued = Timestamp.text(millis: link.claims.expiresMillis - Limits.manageLinkMillis)
        return try worker.prepared(
            optOuts.isEmpty ? known.steps(for: change, from: .page) : [optOuts],
            evidence: Array("{\"issued\":\"\(issued)\",\"method\":\"manage-link\"}".utf8),
            ref: link.claims.ref,
            address: link.claims.address,
            by: link.issuer,
            link.tenant
        )
    }

    /// The topics that the page showed as stopped, with a box that the recipient could tick.
    private func stoppedTopics(in form: Form, _ link: Link) -> [TopicID] {
        let digits: [UInt8] = form.value(of: "off") ?? []
        let listed: Set<[UInt8]> = Set(
            stride(from: 0, to: digits.count, by: 8).map { Array(digits[$0...].prefix(8)) }
        )
        let all: [TopicID] = [.any] + link.stream.topics.all.map(\.id)
        return all.filter { listed.contains(TopicChoice(id: $0, name: []).digits) }
    }

    /// The consents of an undo token; none if it is too old, or another recipient's.
    private func undo(_ token: [UInt8], _ link: Link) -> [[Draft]] {
        let millis: UInt64 = worker.now().wallMillis
        let items: [UndoItem]? = try? link.tenant.ring.openUndo(
            token.span,
            of: link.claims.person,
            nowMillis: millis
        )
        let evidence: [UInt8] = Array("{\"method\":\"undo\"}".utf8)
        return items.map { [$0.map { .consent($0.key, covers: [$0.dot], evidence: evidence) }] }
            ?? []
    }

    private func page(_ link: Link, _ call: Call, _ known: RecipientRecords?) -> LinkPage {
        var page = LinkPage(
            link.claims.person,
            link.scope,
            link.tenant,
            call,
            listsTopics: true,
            isManaged: true
        )
        page.show(known, managing: link.seen(in: known))
        return page
    }

    private func translator(_ tenant: KnownTenant?, _ call: Call) -> PageTranslator {
        PageTranslator(
            PageLanguage(call.acceptLanguage, tenant?.settings.look),
            tenant?.settings.look
        )
    }

    private func show(
        _ link: Link,
        _ call: Call,
        _ outcome: Outcome,
        undo: [UInt8] = [],
        _ durability: Durability? = nil,
        into answer: inout HTTPAnswer
    ) {
        let page: LinkPage = page(link, call, try? worker.completeRecords(of: link.claims.person))
        var request = Request(
            method: call.method == .post ? .post : .get,
            nowMillis: worker.now().wallMillis,
            claims: page.claims,
            outcome: outcome,
            topics: page.topics
        )
        request.encodedState = page.state.encoded
        var context = Context()
        var response: Response = Preferences.handle(request, &context)
        response.fillUndo(undo)
        let shown: Response = page.dressed(response, call)
        shown.write(body: shown.body, durability: durability, into: &answer)
    }
}

extension Refused {
    /// A 200 would tell a mailbox provider that its one-click opt-out was stored.
    fileprivate static let notManageForm = Refused(
        .badRequest,
        "This is a manage link, which accepts only the forms of its page. Nothing was changed."
    )
}
