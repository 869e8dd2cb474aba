// The functions of one serving loop: the wasm version where one serves, and what stands behind it.
//
//     unsubscribe   wasm ─► fails ─► the version before ─► fails ─► the built-in, in one request
//     preferences   the same
//     /f/NAME/      wasm ─► fails ─► the version before ─► fails ─► 503; at once if it can suppress
//     check         wasm ─► fails ─► each message by itself ─► fails ─► deny, for a minute
//
// A tenant has the rules of all tenants and its own, and may have its own pages
// (TenantFunctions.swift).
//
// A canary is asked before, for its share (ServedFunction.swift); a shadow once the answers of the
// turn have left (Comparison.swift).
//
// The host's own opt-out does not pass through here: it is staged before (OptOutRoute.swift), so no
// function can lose it. A check can only tighten (DESIGN 9). RESP passes on what would be allowed;
// HTTP asks about the others too, so that a function that would allow a suppressed person is seen.
//
// Versions change between two turns: `adopt` replaces guests, calls never see half of it.

import Address
package import Cluster
package import FunctionHost
package import FunctionKit
package import NodeCatalog
import PreferencesFunction
import Servers
import Suppression
import UnsubscribeFunction

/// One loop's functions; on its thread.
package final class LoopFunctions {
    /// Every function, by its whole name.
    private var byName: [String: ServedFunction] = [:]
    private var shared: TenantFunctions = TenantFunctions()
    /// For the tenants that have functions of their own.
    private var owned: [TenantID: TenantFunctions] = [:]
    private let budget: InstanceBudget = InstanceBudget()
    private var direct: [[UInt8]: ServedFunction] = [:]
    /// Functions of kind `forward`, which answer no request here.
    private var forwarding: [[UInt8]: ServedFunction] = [:]
    /// Which paths lead to them, below these prefixes.
    private var allowed: (prefixes: [String], routes: [(name: [UInt8], routes: [FunctionRoute])])?
    private var buffer: [UInt8] = []
    private var lanes = CheckLanes()
    /// What the rules have said about the last run.
    var findings: RuleFindings = RuleFindings()
    /// The rules and reasons that verdicts name by a number.
    package private(set) var causes: RuleCauses = RuleCauses()
    private var comparisons = Comparisons()
    private var overdue: OverdueRules
    /// Set while `note` and `count` do nothing.
    private var isQuiet: Bool = false

    package init(_ runtime: FunctionRuntime, stalenessBoundNanos: UInt64) {
        overdue = OverdueRules(runtime, boundNanos: stalenessBoundNanos)
        serve(runtime)
    }

    /// The seed for one request's random numbers, which every version that gets it shares.
    package func nextSeed() -> UInt64 { lanes.seeds.next() }

    /// Takes the versions that the node has loaded.
    package func adopt(_ runtime: FunctionRuntime) {
        overdue.adopt(runtime)
        _ = overdue.review()
        serve(overdue.served)
    }

    /// Takes the versions that the cluster has activated.
    func adopt(_ catalog: Catalog) { overdue.adopt(catalog) }

    /// Takes a lease, in the order of leases and settings.
    package func vouched(_ lease: Lease) { overdue.freshness.vouched(lease) }

    /// The names of the rules whose grace period has ended.
    package var overdueRules: [String] { Array(overdue.overdue.keys) }

    /// Stops serving the rules whose grace period has ended; true if that changes anything.
    package func withdrawOverdueRules() -> Bool {
        guard overdue.review() else { return false }
        serve(overdue.served)
        return true
    }

    /// Serves these versions from now on; a version that stays keeps its instances.
    private func serve(_ runtime: FunctionRuntime) {
        allowed = nil
        let old: [String: ServedFunction] = byName
        (byName, shared, owned, direct, forwarding) = ([:], TenantFunctions(), [:], [:], [:])
        // The functions of all tenants come first, because each tenant inherits them.
        let named: [(owner: String?, state: FunctionState)] = runtime.states
            .map { (owner: FunctionName($0.name).tenant, state: $0) }
            .sorted { ($0.owner ?? "", $0.state.name) < ($1.owner ?? "", $1.state.name) }
        for (owner, state) in named {
            let served: ServedFunction = ServedFunction(
                state,
                replacing: old[state.name],
                budget: owner == nil ? nil : budget
            )
            byName[state.name] = served
            var group: TenantFunctions = shared
            if let owner {
                guard let tenant = try? Names.tenantID(owner) else { continue }
                group = owned[tenant] ?? TenantFunctions(inheriting: shared)
                owned[tenant] = group
            }
            if group.add(served, &causes) { continue }
            if owner != nil || state.version?.spec.kind == .forward {
                forwarding[Array(state.name.utf8)] = served
            } else {
                direct[Array(state.name.utf8)] = served
            }
        }
        comparisons.keep(Set(byName.values.filter { $0.trial != nil }.map(\.shadowKey)))
    }

    /// The rules and pages that apply to a tenant.
    func of(_ tenant: TenantID) -> TenantFunctions {
        owned.isEmpty ? shared : owned[tenant] ?? shared
    }

    /// When to check messages of the last run again, in milliseconds since 1970, by their places.
    var postponed: [Int: UInt64] { findings.postponed }

    /// Allows of the last run that count, and may be one too many.
    var counted: [CountedAllow] { findings.counted }

    /// Runs shadows for one slice; returns the nanoseconds until the next, if calls still wait.
    package func compare() -> UInt64? {
        // A shadow's suppressions take the node's usual path, and must leave no trace on it.
        isQuiet = true
        defer { isQuiet = false }
        return comparisons.settle(&buffer)
    }

    /// The counts of the running shadows, if they have changed since the last call.
    package func takeShadowCounts() -> [ShadowKey: ShadowTally]? { comparisons.takeNews() }

    /// Hands them over; whoever asks for a run does so before the next.
    package func takeCounted() -> [CountedAllow] {
        defer { findings.counted = [] }
        return findings.counted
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
        let pages: TenantFunctions = request.claims.map { of($0.person.tenant) } ?? shared
        guard let served = isPreferences ? pages.preferences : pages.unsubscribe, served.hasVersion
        else {
            return Self.builtIn(request, isPreferences: isPreferences)
        }
        // Sticky by recipient; without a valid link there is none, and nothing to try.
        let subject = request.claims?.person.recipient.low
        let sender = request.claims.map { Sender(person: $0.person) } ?? Sender(peer: peer())
        let given = given(request, served, subject, sender, isPreferences: isPreferences)
        if let subject, served.shadow(for: subject) != nil {
            let (response, context) = given
            compareLater(.link(request, response, context.effects), served, sender)
        }
        return given
    }

    /// Whether `preferences` gets the forms that are posted to `?preferences`.
    ///
    /// A form posts to its page's URL, so that function must then render every page there.
    /// Otherwise `unsubscribe` renders the result of a plain opt-out, and gets the forms.
    func preferencesHasForms(for person: Person) -> Bool {
        of(person.tenant).preferences?.hasForms(for: person.recipient.low) == true
    }

    /// Whether the page's function has forms, or has not reached this node yet.
    func mayHaveForms(for person: Person, _ isPreferences: Bool) -> Bool {
        let pages: TenantFunctions = of(person.tenant)
        return [pages.unsubscribe, isPreferences ? pages.preferences : nil].contains { page in
            page?.isLacking == true || page?.hasForms(for: person.recipient.low) == true
        }
    }

    /// The response to a page's own form; nil if no version that has forms answers.
    ///
    /// The built-in pages have none, and would drop what the recipient has written.
    func answerForm(_ request: Request, of person: Person, isPreferences: Bool) -> LinkAnswer? {
        let goesToPreferences: Bool = isPreferences && preferencesHasForms(for: person)
        let pages: TenantFunctions = of(person.tenant)
        guard let served = goesToPreferences ? pages.preferences : pages.unsubscribe,
            served.hasForms(for: person.recipient.low)
        else {
            // A log holds each note once, however many forms are posted.
            for page in [pages.unsubscribe, isPreferences ? pages.preferences : nil] {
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
        let sender: Sender = Sender(person: person)
        let answer: LinkAnswer? = served.answer(sender, canary: canary, ask) ?? nil
        let shadow: ServedVersion? = served.shadow(for: person.recipient.low)
        if let answer, shadow?.guest.version.grants.hasForms == true {
            compareLater(.link(request, answer.response, answer.context.effects), served, sender)
        }
        return answer
    }

    private func compareLater(_ call: Comparison, _ served: ServedFunction, _ sender: Sender) {
        let hasFailed: Bool = served.serving?.failure != nil
        _ = comparisons.append(served, sender, call, hasActiveFailed: hasFailed)
    }

    /// The function of kind `forward` that a tenant means by a name: its own, or a shared one.
    ///
    /// It may be one that has not arrived here, whose kind is not known.
    package func forwarder(_ name: [UInt8], of tenant: KnownTenant) -> FunctionState? {
        let prefix: [UInt8] = tenant.name + [UInt8(ascii: "/")]
        if let own = forwarding[name.starts(with: prefix) ? name : prefix + name] {
            return own.state
        }
        guard !name.contains(UInt8(ascii: "/")) else { return nil }
        if let state = direct[name]?.state, state.isMissing { return state }
        return forwarding[name]?.state
    }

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
        return Self.builtIn(request, isPreferences: isPreferences)
    }

    static func builtIn(_ request: Request, isPreferences: Bool) -> (Response, Context) {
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
    package enum DirectAnswer {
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
    package func place(of path: Span<UInt8>, below prefixes: [String]) -> FunctionPlace? {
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
        let routes = byName.values.map { served in
            (
                name: Array(served.state.name.utf8),
                routes: (served.state.version?.grants.routes ?? []).filter {
                    prefixes.contains(where: $0.isBelow)
                }
            )
        }.filter { !$0.routes.isEmpty }
        allowed = (prefixes, routes)
        return routes
    }

    /// Whether some function should serve here and has not come yet.
    package var lacksOne: Bool { direct.values.contains { $0.state.isMissing } }

    /// Whether there is such a function.
    package func serves(_ name: [UInt8]) -> Bool { direct[name] != nil }

    /// Whether a function may stage suppressions, and so wants a key that may.
    package func stages(_ name: [UInt8]) -> Bool {
        (direct[name]?.state.version?.spec.stagedEffects ?? 0) > 0
    }

    /// How callers of a function may prove who they are, besides an API key as `Bearer`.
    package func proofs(_ name: [UInt8]) -> [CallerProof] {
        direct[name]?.state.version?.grants.callers ?? []
    }

    /// The tenant for which a function verifies its own callers; nil if the node verifies them.
    package func callerTenant(_ name: [UInt8]) -> String? { proofs(name).first?.tenant }

    /// A secret without which such a function cannot verify them.
    package func missingSecret(_ name: [UInt8], among values: NamedValues) -> String? {
        direct[name]?.state.version?.grants.missingSecret(among: values)
    }

    /// What each version that a request may meet is told.
    package func grants(_ name: [UInt8]) -> [Grants] {
        guard let state = direct[name]?.state else { return [] }
        return [state.version, state.trial?.version, state.lastGood].compactMap { $0?.grants }
    }

    /// Bytes of path, query and body that a function takes.
    package func requestBytes(_ name: [UInt8]) -> Int {
        let own = direct[name]?.state.version?.spec.requestBytes ?? 0
        return max(own, FunctionKit.Limits.requestBytes) - Limits.directOverheadBytes
    }

    /// Writes into a function's log.
    package func note(_ name: [UInt8], _ text: String) {
        guard !isQuiet else { return }
        direct[name]?.state.version?.log.note(text)
    }

    /// Writes into the log of the deployed preferences page.
    func notePreferences(of tenant: TenantID, _ text: String) {
        of(tenant).preferences?.state.version?.log.note(text)
    }

    /// Records that a signed request's tenant was in doubt, for the node's findings.
    package func noteAmbiguousTenant(_ name: [UInt8], atNanos now: UInt64) {
        guard let tally: Tally = direct[name]?.state.version?.tally else { return }
        tally.lastAmbiguousNanos = now
    }

    /// Counts a call that waited too long for an `http` function.
    package func noteOverload(_ name: [UInt8], _ outcome: OverloadOutcome, atNanos now: UInt64) {
        direct[name]?.state.version?.tally.overload.add(outcome, atNanos: now)
    }

    /// Counts events that the node decided about itself.
    package func count(_ name: [UInt8], _ times: Int, as outcome: EventOutcome) {
        guard !isQuiet else { return }
        direct[name]?.state.version?.tally.add(times, to: outcome)
    }

    /// Counts a 503 that the node sends in place of a version's own response.
    package func countUnavailable(_ name: [UInt8], replacing reply: DirectReply) {
        guard reply.response.status < 500 else { return }
        direct[name]?.version(reply.digest)?.guest.version.tally.responded(status: 503)
    }

    /// Asks a deployed function of kind `http`.
    ///
    /// `outcome` is evaluated only for a shadow; it tells what the node would make of a reply.
    package func direct(
        _ name: [UInt8],
        _ request: Request,
        _ caller: DirectCaller,
        from sender: Sender,
        skipsCanary: Bool,
        outcome: @autoclosure () -> (DirectReply) -> CallOutcome
    ) -> DirectAnswer {
        guard let served = direct[name] else {
            return overdue.isLoading(String(decoding: name, as: UTF8.self)) ? .failed : .unknown
        }
        guard let version = served.state.version else { return .failed }
        // Sticky by request: there is no recipient that the host knows of.
        let subject = served.trial?.isCanary == true ? request.hash : 0
        let ask = { (guest: Guest) throws(CallFailure) in
            try guest.sendable(request, caller, &self.buffer)
        }
        let canary = served.canary(for: subject)
            .flatMap { !skipsCanary && $0.guest.version.takes(request.method) ? $0 : nil }
        guard version.takes(request.method) else {
            // The canary takes more methods than what serves.
            if let answer = canary?.answer(sender, ask) { return .answer(answer) }
            return .methods(version.methods)
        }
        let isShadowed: Bool =
            served.shadow(for: request.hash)?.guest.version.takes(request.method) == true
        guard let answer = served.answer(sender, canary: canary, ask) else {
            if isShadowed { comparisons.count(for: served) { $0.activeFailed += 1 } }
            if canary?.guest.version.isPinned != true { version.tally.responded(status: 503) }
            canary?.guest.version.tally.responded(status: 503)
            return .failed
        }
        if isShadowed { compareLater(.direct(request, answer, caller, outcome()), served, sender) }
        return .answer(answer)
    }

    /// Asks the smoke requests of what serves here, or is tried; what it would stage is forgotten.
    ///
    /// - Parameter digest: the version that is asked for; nil: what serves.
    /// - Returns: the digest that was asked and whether it answered all of them; nil for the
    ///   built-in.
    package func probe(_ name: String, _ digest: String?) -> (digest: String, isWell: Bool)? {
        guard let guest = byName[name]?.version(digest)?.guest else { return nil }
        let isWell = guest.smokeOutcomes().allSatisfy { $0.problem == nil }
        return (guest.version.digest, isWell)
    }

    /// Forgets the previous run; returns the tenant's functions if some rule must be asked.
    func beginCheck(_ tenant: TenantID) -> TenantFunctions? {
        findings.begin()
        let functions: TenantFunctions = of(tenant)
        return functions.rules.isEmpty ? nil : functions
    }

    /// Asks each rule about a run.
    func tighten(
        by rules: [ServedRule],
        _ run: CheckRun,
        _ queries: [Query?],
        _ addresses: CheckedAddresses,
        names: ScopeNames,
        context: (Int) -> CheckContext,
        _ decisions: inout [Decision]
    ) {
        for rule in rules where !(run.isRecheck && rule.dependsOnSender) {
            // On a cache node, a run may have begun to wait before this version was activated.
            guard !rule.function.isLacking,
                !rule.function.seesAddresses || addresses.count == queries.count
            else {
                withhold(for: rule, run, queries, &decisions)
                continue
            }
            lanes.run(
                rule,
                run,
                queries,
                addresses,
                names: names,
                context: context,
                &decisions,
                &findings,
                &comparisons
            )
        }
        if rules.count > 1 { findings.groupCounted(decisions) }
    }

    /// A rule that should be asked cannot be: what it would have to say counts as no, for now.
    private func withhold(
        for rule: ServedRule,
        _ run: CheckRun,
        _ queries: [Query?],
        _ decisions: inout [Decision]
    ) {
        let cause: UInt32 = rule.reasons.number(.failed)
        // The node stays ready without a tenant's rule, and cannot know which classes that governs.
        let state: FunctionState = rule.function.state
        let isUnsure: Bool = state.version == nil && FunctionName(state.name).tenant != nil
        let classes: RuleClasses =
            overdue.overdue[state.name] ?? RuleClasses(only: state.version?.grants.onlyClass)
        for index in decisions.indices {
            if let query = queries[index], !classes.governs(query.streamClass) { continue }
            if isUnsure, queries[index]?.streamClass == .transactional {
                // The sender then asks another node, instead of delaying a password reset.
                findings.doubt(index, cause: cause, &decisions)
                continue
            }
            _ = findings.deny(index, until: run.retryMillis, cause: cause, &decisions)
        }
    }
}

/// A function as a request's path names it.
package struct FunctionPlace {
    package let name: [UInt8]
    /// Bytes of the path that are not the handler's `path`.
    package let base: Int

    package init(name: [UInt8], base: Int) {
        self.name = name
        self.base = base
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
    func takes(_ method: Method) -> Bool {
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
