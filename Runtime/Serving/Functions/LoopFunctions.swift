// The functions of one serving loop: the wasm version where one serves, and what stands behind it.
//
//     unsubscribe   wasm ─► fails ─► the version before ─► fails ─► the built-in, in one request
//     preferences   the same
//     /f/NAME/      wasm ─► fails ─► the version before ─► fails ─► 503; at once if it can suppress
//     check         wasm ─► fails ─► each message by itself ─► fails ─► deny, for a minute
//
// A canary is asked before, for its share (ServedFunction.swift); a shadow once the answers of the
// turn have left (Comparison.swift).
//
// The host's own opt-out does not pass through here: it is staged before (OptOutRoute.swift), so no
// function can lose it. A check can only tighten (DESIGN 9). RESP passes on what would be allowed;
// HTTP asks about the others too, so that a function that would allow a suppressed person is seen.
//
// Versions change between two turns: `adopt` replaces guests, calls never see half of it.

import CheckFunction
import Cluster
import EventLoop
import FunctionHost
import FunctionKit
import NodeCatalog
import NodeShared
import PreferencesFunction
import Servers
import Suppression
import UnsubscribeFunction

/// One loop's functions; on its thread.
final class LoopFunctions {
    private var unsubscribe: ServedFunction?
    private var preferences: ServedFunction?
    private var checking: ServedFunction?
    private var direct: [[UInt8]: ServedFunction] = [:]
    /// Functions of kind `forward`, which answer no request here.
    private var forwarding: [[UInt8]: ServedFunction] = [:]
    /// Whether checks must bring their addresses along.
    private(set) var seesAddresses: Bool = false
    /// Which paths lead to them, below these prefixes.
    private var allowed: (prefixes: [String], routes: [(name: [UInt8], routes: [FunctionRoute])])?
    private var buffer: [UInt8] = []
    private var lanes = CheckLanes()
    /// When the deployed `check` wants to be asked again about messages of the last run, in
    /// milliseconds since 1970, by their places.
    private(set) var postponed: [Int: UInt64] = [:]
    private var comparisons = Comparisons()
    /// Allows of the last run that count, and may be one too many.
    private(set) var counted: [CountedAllow] = []

    init(_ runtime: FunctionRuntime) { adopt(runtime) }

    /// Serves these versions from now on; a version that stays keeps its instances.
    func adopt(_ runtime: FunctionRuntime) {
        allowed = nil
        unsubscribe = runtime.state(FunctionSpec.unsubscribe.name)
            .map { ServedFunction($0, replacing: unsubscribe) }
        preferences = runtime.state(FunctionSpec.preferences.name)
            .map { ServedFunction($0, replacing: preferences) }
        checking = runtime.state(FunctionSpec.check.name)
            .map { ServedFunction($0, replacing: checking) }
        seesAddresses = checking?.seesAddresses ?? false
        let old = direct.merging(forwarding) { first, _ in first }
        (direct, forwarding) = ([:], [:])
        for state in runtime.states where !Functions.isBuiltIn(state.name) {
            let name = Array(state.name.utf8)
            let served: ServedFunction = ServedFunction(state, replacing: old[name])
            if state.version?.spec.kind == .forward {
                forwarding[name] = served
            } else {
                direct[name] = served
            }
        }
    }

    /// Whether a `check` that is active in the cluster cannot be asked here: nobody may be written
    /// to then.
    private var lacksCheck: Bool { checking?.isLacking == true }

    /// Whether a check says what the marks say, and nothing else.
    var isOfMarksAlone: Bool { !lacksCheck && checking?.isBuiltIn ?? true }

    /// Asks shadows what was answered in this turn; its answers have left.
    func compare() { comparisons.settle(&buffer) }

    /// Hands them over; whoever asks for a run does so before the next.
    func takeCounted() -> [CountedAllow] {
        defer { counted = [] }
        return counted
    }

    /// The page of a link, and what the function adds to the host's own suppression.
    ///
    /// - Parameters:
    ///   - peer: who asks, where no link says it.
    ///   - isPreferences: the page of what the link offers beyond its one click.
    func shaped(
        _ request: Request,
        from peer: @autoclosure () -> PeerKey?,
        isPreferences: Bool
    ) -> (Response, Context) {
        guard let served = isPreferences ? preferences : unsubscribe, served.hasVersion else {
            return builtIn(request, isPreferences: isPreferences)
        }
        // Sticky by recipient; without a valid link there is none, and nothing to try.
        let subject = request.claims?.person.recipient.low
        let sender = request.claims.map { Sender(person: $0.person) } ?? Sender(peer: peer())
        let given = given(request, served, subject, sender, isPreferences: isPreferences)
        if let subject, let shadow = served.shadow(for: subject) {
            let (response, context) = given
            _ = comparisons.append(shadow, sender, .link(request, response, context.effects))
        }
        return given
    }

    /// Whether `preferences` gets the forms that are posted to `?preferences`.
    ///
    /// A form posts to its page's URL, so that function must then render every page there.
    /// Otherwise `unsubscribe` renders the result of a plain opt-out, and gets the forms.
    func preferencesHasForms(for person: Person) -> Bool {
        preferences?.hasForms(for: person.recipient.low) == true
    }

    /// Whether the page's function has forms, or has not reached this node yet.
    func mayHaveForms(for person: Person, _ isPreferences: Bool) -> Bool {
        [unsubscribe, isPreferences ? preferences : nil].contains { page in
            page?.isLacking == true || page?.hasForms(for: person.recipient.low) == true
        }
    }

    /// The response to a page's own form; nil if no version that has forms answers.
    ///
    /// The built-in pages have none, and would drop what the recipient has written.
    func answerForm(_ request: Request, of person: Person, isPreferences: Bool) -> LinkAnswer? {
        let goesToPreferences: Bool = isPreferences && preferencesHasForms(for: person)
        guard let served = goesToPreferences ? preferences : unsubscribe,
            served.hasForms(for: person.recipient.low)
        else {
            // A log holds each note once, however many forms are posted.
            for page in [unsubscribe, isPreferences ? preferences : nil] {
                page?.state.version?.log.note(
                    "a form was refused: add `capabilities: {forms: true}` to function.yaml"
                )
            }
            return nil
        }
        let canary: ServedVersion? = served.canary(for: person.recipient.low)
            .flatMap { $0.guest.version.grants.hasForms ? $0 : nil }
        let ask = { (guest: Guest) throws(CallFailure) -> LinkAnswer? in
            guest.version.grants.hasForms ? try guest.answer(request, &self.buffer) : nil
        }
        return served.answer(Sender(person: person), canary: canary, ask) ?? nil
    }

    /// The active version of a function of kind `forward`.
    func forwarder(_ name: [UInt8]) -> FunctionVersion? { forwarding[name]?.state.version }

    /// Whether a version of this function is active in the cluster and has not arrived here.
    func lacks(_ name: [UInt8]) -> Bool { direct[name]?.state.isMissing ?? false }

    private func given(
        _ request: Request,
        _ served: ServedFunction,
        _ subject: UInt64?,
        _ sender: Sender,
        isPreferences: Bool
    ) -> (Response, Context) {
        let canary = subject.flatMap { served.canary(for: $0) }
        let ask = { (guest: Guest) throws(CallFailure) in try guest.answer(request, &self.buffer) }
        if let answer = served.answer(sender, canary: canary, ask) {
            return (answer.response, answer.context)
        }
        return builtIn(request, isPreferences: isPreferences)
    }

    private func builtIn(_ request: Request, isPreferences: Bool) -> (Response, Context) {
        var context = Context()
        let isPlainOptOut: Bool =
            request.outcome == .oneClick || request.outcome == .confirmed
            || request.outcome == .confirmedAll
        let response =
            isPreferences && !isPlainOptOut
            ? Preferences.handle(request, &context) : Unsubscribe.handle(request, &context)
        return (response, context)
    }

    /// What a request to /f/NAME/ gets.
    enum DirectAnswer {
        /// There is no such function.
        case unknown
        /// It does not take this method.
        case methods([FunctionMethod])
        /// No version of it could answer.
        case failed
        /// This.
        case answer(DirectReply)
    }

    /// The function whose own path this is, below a prefix that is allowed.
    ///
    /// Two functions may have come by one path at the same moment: then all nodes ask the one whose
    /// name comes first.
    func place(of path: Span<UInt8>, below prefixes: [String]) -> FunctionPlace? {
        guard !prefixes.isEmpty else { return nil }
        var best: (route: FunctionRoute, place: FunctionPlace)?
        for (name, routes) in routes(below: prefixes) {
            guard let found = routes.place(of: path) else { continue }
            if let best, !found.route.isMoreSpecific(than: best.route) {
                let isEqual = found.route == best.route
                if !isEqual || !name.lexicographicallyPrecedes(best.place.name) { continue }
            }
            best = (found.route, FunctionPlace(name: name, base: found.base))
        }
        return best?.place
    }

    /// Paths of each function that are allowed; found once for the versions and prefixes of now.
    private func routes(below prefixes: [String]) -> [(name: [UInt8], routes: [FunctionRoute])] {
        if let allowed, allowed.prefixes == prefixes { return allowed.routes }
        let served = [unsubscribe, preferences].compactMap { $0 } + Array(direct.values)
        let routes = served.map { served in
            (
                name: Array(served.state.name.utf8),
                routes: (served.state.version?.grants.routes ?? []).filter {
                    prefixes.contains(where: $0.isBelow)
                }
            )
        }
        allowed = (prefixes, routes)
        return routes
    }

    /// Whether some function should serve here and has not come yet.
    var lacksOne: Bool { direct.values.contains { $0.state.isMissing } }

    /// Whether there is such a function.
    func serves(_ name: [UInt8]) -> Bool { direct[name] != nil }

    /// Whether a function may stage suppressions, and so wants a key that may.
    func stages(_ name: [UInt8]) -> Bool {
        (direct[name]?.state.version?.spec.stagedEffects ?? 0) > 0
    }

    /// How callers of a function may prove who they are, besides an API key as `Bearer`.
    func proofs(_ name: [UInt8]) -> [CallerProof] {
        direct[name]?.state.version?.grants.callers ?? []
    }

    /// The tenant for which a function verifies its own callers; nil if the node verifies them.
    func callerTenant(_ name: [UInt8]) -> String? { proofs(name).first?.tenant }

    /// A secret without which such a function cannot verify them.
    func missingSecret(_ name: [UInt8], among values: NamedValues) -> String? {
        direct[name]?.state.version?.grants.missingSecret(among: values)
    }

    /// What each version that a request may meet is told.
    func grants(_ name: [UInt8]) -> [Grants] {
        guard let state = direct[name]?.state else { return [] }
        return [state.version, state.trial?.version, state.lastGood].compactMap { $0?.grants }
    }

    /// Bytes of path, query and body that a function takes.
    func requestBytes(_ name: [UInt8]) -> Int {
        let own = direct[name]?.state.version?.spec.requestBytes ?? 0
        return max(own, FunctionKit.Limits.requestBytes) - Limits.directOverheadBytes
    }

    /// Writes into a function's log.
    func note(_ name: [UInt8], _ text: String) { direct[name]?.state.version?.log.note(text) }

    /// Writes into the log of the deployed preferences page.
    func notePreferences(_ text: String) { preferences?.state.version?.log.note(text) }

    /// Counts events that the node decided about itself.
    func count(_ name: [UInt8], _ times: Int, as outcome: EventOutcome) {
        direct[name]?.state.version?.tally.add(times, to: outcome)
    }

    /// Asks a deployed function of kind `http`.
    func direct(
        _ name: [UInt8],
        _ request: Request,
        _ caller: DirectCaller,
        from sender: Sender
    ) -> DirectAnswer {
        guard let served = direct[name] else { return .unknown }
        guard let version = served.state.version else { return .failed }
        // Sticky by request: there is no recipient that the host knows of.
        let subject = served.trial == nil ? 0 : request.hash
        let ask = { (guest: Guest) throws(CallFailure) in
            try guest.sendable(request, caller, &self.buffer)
        }
        let canary = served.canary(for: subject)
            .flatMap { $0.guest.version.takes(request.method) ? $0 : nil }
        guard version.takes(request.method) else {
            // The canary takes more methods than what serves.
            if let answer = canary?.answer(sender, ask) { return .answer(answer) }
            return .methods(version.methods)
        }
        guard let answer = served.answer(sender, canary: canary, ask) else { return .failed }
        // What waits for a shadow is kept whole: only as much as most functions take.
        if request.body.count <= FunctionKit.Limits.requestBytes,
            let shadow = served.shadow(for: subject), shadow.guest.version.takes(request.method)
        {
            _ = comparisons.append(shadow, sender, .direct(request, answer, caller))
        }
        return .answer(answer)
    }

    /// Asks the smoke requests of what serves here, or is tried; what it would stage is forgotten.
    ///
    /// - Parameter digest: the version that is asked for; nil: what serves.
    /// - Returns: the digest that was asked and whether it answered all of them; nil for the
    ///   built-in.
    func probe(_ name: String, _ digest: String?) -> (digest: String, isWell: Bool)? {
        let served =
            switch name {
            case FunctionSpec.unsubscribe.name: unsubscribe
            case FunctionSpec.preferences.name: preferences
            case FunctionSpec.check.name: checking
            default: direct[Array(name.utf8)] ?? forwarding[Array(name.utf8)]
            }
        guard let guest = served?.version(digest)?.guest else { return nil }
        let isWell = guest.smokeOutcomes().allSatisfy { $0.problem == nil }
        return (guest.version.digest, isWell)
    }

    /// Forgets the previous run; true if `tighten` must be asked about the next one.
    func beginCheck() -> Bool {
        if !postponed.isEmpty { postponed = [:] }
        guard let checking else { return true }
        return checking.isLacking || !checking.isBuiltIn
    }

    /// Asks the deployed `check` about a run; with `allowsOnly`, only about what would be allowed.
    func tighten(
        _ queries: [Query?],
        _ addresses: CheckedAddresses,
        _ tenant: TenantID,
        by sender: Sender,
        now: Instant,
        allowsOnly: Bool,
        names: ScopeNames,
        _ decisions: inout [Decision]
    ) {
        // On a cache node, a run may have begun to wait before this version was activated.
        guard let checking, !checking.isLacking, !seesAddresses || addresses.count == queries.count
        else { return withhold(queries, &decisions, now: now) }
        lanes.run(
            checking,
            queries,
            addresses,
            tenant,
            by: sender,
            now: now,
            allowsOnly: allowsOnly,
            names: names,
            &decisions,
            &counted,
            &postponed,
            &comparisons
        )
    }

    /// A check that should be asked cannot be: what it would have to say counts as no, for now.
    private func withhold(_ queries: [Query?], _ decisions: inout [Decision], now: Instant) {
        let grants: Grants = checking?.state.version?.grants ?? Grants()
        for index in decisions.indices where decisions[index] == .allow {
            if let query = queries[index], !grants.governs(query.streamClass) { continue }
            postponed[index] = now.wallMillis + Limits.checkRetryMillis
            decisions[index] = .deny
        }
    }
}

extension Request {
    /// Where a request without a recipient belongs, in 64 bits.
    fileprivate var hash: UInt64 {
        SipHash.checksum.hash((path + [0] + query + [0] + body).span)
    }
}

extension FunctionVersion {
    /// Whether it answers to this method.
    fileprivate func takes(_ method: Method) -> Bool {
        methods.contains { $0.method == method }
    }
}

extension FunctionMethod {
    fileprivate var method: Method {
        switch self {
        case .get: .get
        case .head: .head
        case .post: .post
        }
    }
}
