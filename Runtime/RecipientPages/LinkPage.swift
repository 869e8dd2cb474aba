// What a page's function is told about a link: titles in the reader's language, and the
// recipient's present state.
//
// A topic counts as stopped when a record stops it for good. A pause or a bounce is shown beside
// the topics instead, so the recipient can still unsubscribe while it lasts.

package import Cluster
package import FunctionKit
package import NodeAPI
package import NodeCatalog
package import Suppression
import Wire

/// The content of one page.
package struct LinkPage {
    package let claims: TokenClaims
    /// The topics that the page lists, the link's own first.
    package private(set) var topics: [TopicChoice] = []
    package private(set) var state = PageState()
    private let tenant: KnownTenant
    private let languages: [String]
    /// The page offers no topic, and its stream continues when the recipient leaves it.
    package let isEssential: Bool

    /// The page of a whole essential stream is that of all mail, except behind a manage link.
    package init(
        _ person: Person,
        _ named: Scope,
        _ tenant: KnownTenant,
        _ call: Call,
        listsTopics: Bool,
        isManaged: Bool = false
    ) {
        self.tenant = tenant
        let left: Scope = tenant.resolve(.left, in: named).scope
        isEssential =
            left != named
            && (!isManaged
                || tenant.streams.first { $0.id == named.stream }?.presentTopics.isEmpty == true)
        let scope: Scope = isEssential && !isManaged ? left : named
        let languages: [String] =
            tenant.settings.labels.isEmpty
            ? [] : PageLanguage(call.acceptLanguage, tenant.settings.look).keys
        self.languages = languages
        func title(_ scope: Scope, or name: [UInt8]?) -> [UInt8] {
            tenant.settings.labels[scope]?.title(in: languages).map { Array($0.text.utf8) } ?? name
                ?? []
        }
        let words = tenant.words(of: scope)
        let whole = Scope(stream: scope.stream, topic: .any)
        claims = TokenClaims(
            scope: scope,
            person: person,
            tenantName: tenant.settings.look?.name ?? tenant.name,
            streamName: scope.stream == .any ? [] : title(whole, or: words?.stream),
            topicName: scope.topic == .any ? [] : title(scope, or: words?.topic)
        )
        guard listsTopics, let stream = tenant.streams.first(where: { $0.id == scope.stream })
        else { return }
        let others: [KnownTopic] = stream.presentTopics.filter {
            $0.id != scope.topic && !tenant.isHidden(Scope(stream: stream.id, topic: $0.id))
        }
        let listed: [KnownTopic] = stream.topics.all.filter { $0.id == scope.topic } + others
        topics = listed.prefix(FunctionKit.Limits.topicsCount).map { topic in
            let own = Scope(stream: stream.id, topic: topic.id)
            return TopicChoice(id: topic.id, name: title(own, or: topic.name))
        }
    }

    /// A function's response for this page, in the reader's language and the tenant's look.
    package func dressed(_ response: Response, _ call: Call) -> Response {
        guard isEssential else { return response.dressed(for: tenant, call, page: self) }
        let note: [UInt8] = Array("<p>\(PageSentences.essential)</p>".utf8)
        let noted: Response = Response(
            status: response.status,
            contentType: response.contentType,
            body: response.body.inserting(note, before: "</main>"),
            headers: response.headers
        )
        return noted.dressed(for: tenant, call, page: self)
    }

    /// Whether a form leaves a marketing stream as a whole, by unticking every box of this page.
    package func leavesStream(_ form: Form, unticking unticked: [TopicID]) -> Bool {
        streamClass == .marketing && form.value(of: "had") != nil && form.value(of: "send") == nil
            && !topics.isEmpty && topics.allSatisfy { unticked.contains($0.id) }
    }

    /// The sentences that would misname this page's mail, or offer a choice that it lacks.
    func wordings(for call: Call) -> [PageWording] {
        let scope: Scope = claims.scope
        let all: [KnownTopic] = tenant.streams.first { $0.id == scope.stream }?.topics.all ?? []
        let hasTopics: Bool = all.contains { (topic: KnownTopic) -> Bool in
            topic.id == scope.topic
                || !topic.isDeleted
                    && !tenant.isHidden(Scope(stream: scope.stream, topic: topic.id))
        }
        var found: [PageWording] = streamClass == .marketing ? [] : [.withoutPause]
        if !hasTopics { found += PageWording.withoutTopics }
        if claims.streamName == PageWording.marketing, claims.topicName != PageWording.marketing {
            found += PageWording.marketingMail
            if !hasTopics, state.isManaged { found.append(.marketingCheckbox) }
        }
        switch Intent.of(
            method: call.method == .post ? .post : .get,
            contentType: call.contentType,
            body: call.body,
            hasChoices: true
        ) {
        case .confirm(all: true), .choose(.all): found += PageWording.allMail
        case .confirm where scope.stream == .any: found += PageWording.allMail
        default: break
        }
        return found
    }

    /// The names that may stand in a sentence of the page without a tag around them.
    package var names: [[UInt8]] {
        [claims.tenantName, claims.streamName, claims.topicName] + topics.map(\.name)
    }

    /// The names of the stream, the topic and the listed topics; empty if none has a title.
    package var encodedNames: [UInt8] {
        guard !tenant.settings.labels.isEmpty else { return [] }
        let scope: Scope = claims.scope
        let words = tenant.words(of: scope)
        let own: [[UInt8]?] = [
            scope.stream == .any ? nil : words?.stream, scope.topic == .any ? nil : words?.topic,
        ]
        let listed: [[UInt8]?] = topics.map {
            tenant.words(of: Scope(stream: scope.stream, topic: $0.id))?.topic
        }
        return (own + listed).flatMap { name -> [UInt8] in
            [UInt8(clamping: name?.count ?? 0)] + (name ?? [])
        }
    }

    /// Adds the recipient's state; `known` is nil where the node cannot tell.
    ///
    /// `seen` is what a manage link may remove, and nil for a link in a message.
    package mutating func show(_ known: RecipientRecords?, managing seen: [SeenSuppression]? = nil)
    {
        if seen != nil, topics.isEmpty { topics = [TopicChoice(id: .any, name: claims.streamName)] }
        state.isManaged = seen != nil
        state.signUpURL = tenant.settings.look?.signUpURL ?? []
        state.link = list(claims.scope, known, seen)
        state.topics = topics.map { topic in
            var own: ListState = list(
                Scope(stream: claims.scope.stream, topic: topic.id),
                known,
                seen
            )
            // The stream's description stands above the boxes already.
            if topic.id == .any { own.description = [] }
            return own
        }
        state.hasNoPause = streamClass != .marketing
        guard let known else { return }
        state.isAllStopped = known.ruling(on: .tenant, .marketing).stops.contains {
            $0.isWhole && $0.key.reason == .unsubscribe
        }
        // A pause is shown while it stops any of the page's mail, even if a topic is exempt.
        let scopes: [Scope] =
            [claims.scope] + topics.map { Scope(stream: claims.scope.stream, topic: $0.id) }
        let stops: [ActiveStop] = scopes.flatMap { known.ruling(on: $0, streamClass).stops }
            .filter { $0.key.scope.includes(claims.scope) }
        state.isBlocked = stops.contains(where: \.isBounce)
        let pauses: [ActiveStop] = stops.filter { $0.key.reason == .pause }
        guard let end = pauses.compactMap(\.untilSeconds).max() else { return }
        state.pausedUntil = Array(Timestamp.text(millis: end * 1_000).utf8.prefix(10))
        state.mayEndPause = !known.isErased && mayRemove(pauses, seen)
    }

    private var streamClass: StreamClass {
        tenant.streams.first { $0.id == claims.scope.stream }?.streamClass ?? .marketing
    }

    private func list(
        _ scope: Scope,
        _ known: RecipientRecords?,
        _ seen: [SeenSuppression]?
    ) -> ListState {
        var list = ListState()
        if let description = tenant.settings.labels[scope]?.description(in: languages) {
            list.description = Array(description.text.utf8)
            list.language = Array(LanguageTag.spelled(description.language).utf8)
        }
        guard let known else { return list }
        let lasting: [ActiveStop] = known.ruling(on: scope, streamClass).stops.filter {
            $0.untilSeconds == nil && !$0.isBounce
        }
        if lasting.contains(where: \.isWhole) {
            list.subscription = mayRemove(lasting, seen) ? .resumable : .stopped
        } else {
            list.subscription = .subscribed
        }
        return list
    }

    /// Whether this link can remove all of these stops.
    private func mayRemove(_ stops: [ActiveStop], _ seen: [SeenSuppression]?) -> Bool {
        guard let seen else { return false }
        return stops.allSatisfy { stop in
            PreferenceCaller.manageLink.mayRemove(stop.key.reason)
                && stop.writes.allSatisfy {
                    seen.contains(SeenSuppression(key: stop.key, dot: $0.dot))
                }
        }
    }
}

extension ActiveStop {
    fileprivate var isBounce: Bool { key.reason.isBounce }
}

extension KnownStream {
    /// The topics that are not deleted, by name.
    package var presentTopics: [KnownTopic] {
        topics.all.filter { !$0.isDeleted }.sorted { $0.name.lexicographicallyPrecedes($1.name) }
    }
}

extension KnownTenant {
    /// Whether pages leave out a topic: it is hidden, or its stream is.
    package func isHidden(_ scope: Scope) -> Bool {
        settings.labels[scope]?.isHidden == true
            || settings.labels[Scope(stream: scope.stream, topic: .any)]?.isHidden == true
    }
}
