// What all routes of one worker thread share: settings, records, functions and connections.
//
// Everything here belongs to that thread. Other threads are reached only through messages, so a
// route cannot touch the Core. Work that spans several turns is kept by the service that does it.

package import Address
package import Cluster
package import EventLoop
package import NodeAPI
package import NodeCatalog
package import NodeConfig
package import NodeShared
package import Servers
package import Suppression
package import Token
package import Wire

/// The HTTP connections of a worker thread, for responses that are not ready at once.
///
/// `HTTPServer` documents the methods.
package protocol HTTPResponder: AnyObject {
    func complete(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool
    func begin(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool
    func send(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Bool
    func finish(_ exchange: Exchange)
    func abort(_ exchange: Exchange)
    func resume(_ exchange: Exchange)
    func spend(_ exchange: Exchange) -> Bool
    func hasCaller(_ exchange: Exchange) -> Bool
    func reserve(_ bytes: Int, for exchange: Exchange, of tenant: UInt64) -> Bool
    func peer(of exchange: Exchange) -> PeerKey?
    func requestID(of exchange: Exchange) -> String?
}

extension HTTPServer: HTTPResponder {}

/// An API key as it was presented, and what it opens under the present catalog.
package final class RecognisedKey {
    package let text: [UInt8]
    package let tenant: KnownTenant
    package let key: KnownKey
    let sender: Sender

    package init(text: [UInt8], tenant: KnownTenant, key: KnownKey) {
        sender = Sender(key: key)
        self.text = text
        self.tenant = tenant
        self.key = key
    }
}

/// The state that the routes of one worker thread share.
package final class WorkerContext {
    package let index: Int
    package let config: Config
    /// The time for this thread's timeouts.
    package let clock: RunningClock
    package let metrics: LoopMetrics
    /// The node loop's mailbox.
    package let node: Mailbox<NodeMessage>
    /// Whether the node may answer checks, and whether it accepts opt-outs.
    package let readiness: PublishedReadiness
    package let writability: PublishedReadiness
    package let voting: PublishedReadiness
    /// The lease that keeps the node in contact while a hold withholds it from checks.
    package var contactLease: Lease = .void
    /// Whether the node loop lets removals wait for the next lease.
    package var isRenewingContact: Bool = false
    private var nodeLoop: StallDetector = StallDetector(limitTicks: NodeShared.Limits.silentSweeps)
    package let functions: LoopFunctions
    let counts: CountInbox
    let writePlaces: TakenPlaces
    /// Answers checks in place of the view on a cache node.
    package let cache: LoopCache?
    package var view: View
    package private(set) var catalog: Catalog
    /// The address that `recipient` has read last.
    package private(set) var scratch = CanonicalAddress()
    private var domainHashes: DomainHashCache = DomainHashCache()
    /// The listeners; nil before and after the thread serves.
    package var http: (any HTTPResponder)?
    package var resp: RESPServer?
    /// Counts the responses of the HTTP listener by tenant.
    package var httpRecorder: RequestRecorder?
    package var mail: [MailSpeech: MailServer] = [:]
    package var lmtp: LMTPServer?
    /// Nil while `decision_log` is off.
    package var decisionLog: DecisionLog?

    package init(
        index: Int,
        config: Config,
        metrics: LoopMetrics,
        node: Mailbox<NodeMessage>,
        nodeMetrics: NodeMetrics,
        functions: LoopFunctions,
        view: consuming View,
        catalog: Catalog,
        clock: RunningClock = RunningClock()
    ) {
        self.index = index
        self.config = config
        self.clock = clock
        self.metrics = metrics
        self.node = node
        readiness = nodeMetrics.readiness
        voting = nodeMetrics.voting
        writability = nodeMetrics.writability
        counts = nodeMetrics.counts
        writePlaces = nodeMetrics.writePlaces
        self.functions = functions
        cache =
            config.isCache ? LoopCache(loop: index, node, metrics, config.cacheBounds, clock) : nil
        cache?.adopt(catalog.eras)
        self.view = view
        self.catalog = catalog
        self.view.adopt(catalog)
        functions.adopt(catalog)
    }

    /// Switches to newer replicated settings.
    package func adopt(_ newer: Catalog) {
        // The lease from before these settings starts the grace period of the rules in them.
        functions.vouched(lease)
        functions.adopt(newer)
        catalog = newer
        view.adopt(newer)
        cache?.adopt(newer.eras)
    }

    /// The clocks, read now.
    package func now() -> Instant { clock.instant }

    /// Once a sweep: notes whether the node loop still publishes its readiness.
    package func watchNodeLoop() { nodeLoop.tick(progress: readiness.updates.total, hasWork: true) }

    /// The published answer; a yes does not count while the node loop is stalled.
    package func unready(_ published: PublishedReadiness) -> Unready? {
        published.unready ?? (nodeLoop.isStalled ? .stands : nil)
    }

    /// A cache node has no marks to show, count or export.
    package func needMarks() throws(Refused) {
        guard cache != nil else { return }
        throw Refused(
            .unavailable,
            "This node holds a cache only and stores no records. Use a node that holds all data.",
            code: .cacheNode
        )
    }

    /// The records under a hash, if this node could also return `allow` from them.
    package func completeRecords(of person: Person) throws(Refused) -> RecipientRecords {
        try needMarks()
        let now: Instant = now()
        guard !view.memory().hasSeenRecently(person) else {
            throw Refused(.unavailable, "An import is still being written to disk; try again.")
        }
        let doubt = Refused(
            .unavailable,
            "This node cannot confirm that its data is up to date. Try another node."
        )
        let found: RecipientRecords
        do { found = try view.records(of: person, now: now) } catch { throw doubt }
        let state: RecordsState = view.state(
            of: Query(person, (.tenant, .marketing)),
            keys: found.records.map(\.key),
            hasCorruptRecord: found.records.contains { $0.mark == nil },
            now: now
        )
        guard state == .complete, view.mayAllow(now) else { throw doubt }
        return found
    }

    /// The key of a running request, unless it was revoked or has expired since.
    package func unexpiredKey(_ principal: UInt64) -> KnownKey? {
        guard let key = catalog.key(principal: principal) else { return nil }
        return key.limits.expiresMillis == nil || key.expiry(at: now()) == nil ? key : nil
    }

    /// Finds stream and topic by name; `*` and a missing topic mean all.
    package func resolveWide(
        _ tenant: KnownTenant,
        stream: [UInt8],
        topic: [UInt8]
    ) throws -> Scope {
        do throws(UnknownPlace) {
            return try tenant.asked(stream: stream.span, topic: topic.span).scope
        } catch { throw error.refused }
    }

    /// The digest of an address; nil when the address is malformed.
    package func recipient(_ address: Span<UInt8>, _ tenant: KnownTenant) -> Recipient? {
        do {
            try scratch.read(address)
        } catch { return nil }
        return tenant.digester.recipient(of: scratch)
    }

    /// The check about an address and, with domain rules, its domain; nil if it is malformed.
    func query(_ address: Span<UInt8>, _ tenant: KnownTenant, at place: KnownTenant.Place) -> Query?
    {
        guard let recipient = recipient(address, tenant) else { return nil }
        let person = Person(tenant: tenant.id, recipient: recipient)
        guard tenant.domainRules != .off else { return Query(person, place, domain: nil) }
        return Query(person, place, domain: domainHashes.hash(of: scratch, tenant.digester))
    }

    /// The opaque id that a consent may name later; empty when the tenant's keys are gone.
    package func consentID(tenant: TenantID, _ key: MarkKey, _ dot: Dot) -> [UInt8] {
        guard let ring = catalog.tenant(tenant)?.ring else { return [] }
        do { return try ring.sealConsent(dot, of: key) } catch { return [] }
    }

    /// This worker's lease; on a cache node, the freshest one of its upstream nodes.
    package var lease: Lease { cache?.lease ?? view.lease }

    /// Whether the node has heard from the voters so recently that its settings are current.
    package var isInContact: Bool {
        let now: UInt64 = Clock.bootNanoseconds()
        return lease.isInContact(now: now) || contactLease.isInContact(now: now)
    }

    /// Replaces a 401 or 404 by 503 if a key, link or name may be newer than this node's settings.
    ///
    /// Callers do not retry a 401 or a 404, so such a response would lose an opt-out.
    package func retryable(_ refused: Refused) -> Refused {
        guard refused.status == .unauthorized || refused.status == .notFound else { return refused }
        let cause: Unready? = missingSettings
        guard cause != nil || !refused.isFinal && !isInContact else { return refused }
        guard let cause else { return refused.outOfContact }
        var doubt: Refused = Refused(
            .unavailable,
            "This node does not have all settings (\(cause.words)). Try another."
        )
        doubt.retrySeconds = 2
        return doubt
    }

    /// Responds with 503 if a link may be unknown only because settings are missing or outdated.
    ///
    /// - Returns: whether it has responded.
    package func refusesUnknownLink(into answer: inout HTTPAnswer) -> Bool {
        let refused: Refused = retryable(Refused(.notFound, "This link is not valid."))
        guard refused.status == .unavailable else { return false }
        answer.unavailable(refused.detail)
        return true
    }

    /// Refuses to prepare the removal of a suppression, which `WriteAdmission` would refuse.
    package func requireContact() throws(Refused) {
        if isInContact || isRenewingContact { return }
        throw Refused(.unavailable, Refusal.outOfContact.detail)
    }

    /// Why this node may lack settings that the cluster has; nil if it has them.
    package var missingSettings: Unready? {
        guard let cause = readiness.unready else { return nil }
        let expectsPeers: Bool = !config.join.isEmpty || catalog.clusterID == 0
        let isWaiting: Bool = expectsPeers && [.starting, .noCatalog, .unlinked].contains(cause)
        return isWaiting || [.joining, .noCluster, .damagedSettings].contains(cause) ? cause : nil
    }

    /// Counts the HTTP request that is being served for this tenant.
    package func attribute(to tenant: KnownTenant) {
        httpRecorder?.attribute(to: tenant.id.raw, name: tenant.name)
    }

    /// Opens a link as it came, or one of the few texts that it may have been.
    package func opened(_ text: [UInt8]) -> (KnownTenant, LinkClaims)? {
        if let found = open(text) { return found }
        for candidate in MangledLink.candidates(text.span) {
            if let found = open(candidate) { return found }
        }
        return nil
    }

    private func open(_ token: [UInt8]) -> (KnownTenant, LinkClaims)? {
        guard let tenant = LinkToken.tenant(of: token.span).flatMap(catalog.tenant) else {
            return nil
        }
        do {
            let claims: LinkClaims = try tenant.ring.open(token.span)
            attribute(to: tenant)
            return (tenant, claims)
        } catch { return nil }
    }

    /// Gives an answer back; where there is no room, whoever asked times out and asks again.
    package func answerAdmin(_ exchange: Exchange, _ answer: consuming HTTPAnswer) {
        _ = node.post(.relayed(exchange, RelayedAnswer(answer)))
    }

    // MARK: deferred and streamed HTTP responses

    /// Completes an answer that was promised for later; nothing when the connection is gone.
    package func completeHTTP(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) {
        _ = http?.complete(exchange, body)
    }

    /// Completes the response of a request to either HTTP listener.
    package func respond(to caller: Caller, _ body: (inout HTTPAnswer) -> Void) {
        guard caller.door == .admin else { return completeHTTP(caller.exchange, body) }
        var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        body(&answer)
        answerAdmin(caller.exchange, answer)
    }

    package func beginHTTP(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) {
        _ = http?.begin(exchange, body)
    }

    /// False when the writer should wait for `drained`.
    package func sendHTTP(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Bool {
        http?.send(exchange, bytes) ?? false
    }

    package func finishHTTP(_ exchange: Exchange) { http?.finish(exchange) }

    /// Ends an answer that cannot be given whole: a reader must not take a part for the whole.
    package func abortHTTP(_ exchange: Exchange, hasBegun: Bool) {
        if hasBegun {
            http?.abort(exchange)
        } else {
            completeHTTP(exchange) {
                $0.unavailable("This node cannot read its state. Try another node.")
            }
        }
    }

    /// Counts an invalid token against its sender; false when that is over the limit.
    package func withinBudget(_ exchange: Exchange) -> Bool { http?.spend(exchange) ?? true }

    /// Whom the connection of a request is counted against.
    package func peer(of exchange: Exchange) -> PeerKey? { http?.peer(of: exchange) }

    package func resume(_ exchange: Exchange) { http?.resume(exchange) }
}
