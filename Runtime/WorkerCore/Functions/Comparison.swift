// Gives shadows the requests that the active versions have answered, and compares the outcomes.
//
//     request ─► active version ─► response sent ─► queue ─► shadow ─► counts
//
// Nothing that a shadow does takes effect. After each slice of shadows, the worker thread has as
// long again for other work. A call for which the queue has no room counts as skipped.

import Cluster
import EventLoop
import FunctionHost
import FunctionKit
import Suppression
import Wire

/// What a version has decided about one message.
struct RuleDecision {
    let outcome: RuleOutcome
    /// From the version's manifest, so it reveals nothing about the message; may be empty.
    var reason: String = ""
}

/// One request for a shadow, and the active version's result.
enum Comparison {
    /// A request to a link.
    case link(Request, Response, [FunctionKit.Effect])
    /// A request to /f/NAME/, and what the node would make of a reply to it.
    case direct(Request, DirectReply, DirectCaller, (DirectReply) -> CallOutcome)
    /// The messages of one call, and the outcome of each.
    case checks(CheckCall, [RuleDecision], tenant: TenantID, nowMillis: UInt64)

    /// About as much memory as it holds.
    fileprivate var bytes: Int {
        switch self {
        case .link(let request, let response, _): request.body.count + response.body.count
        case .direct(let request, let reply, _, _):
            request.path.count + request.query.count + request.body.count
                + reply.response.body.count + reply.effects.count * Limits.comparedItemBytes
        case .checks(let call, _, _, _): call.count * Limits.comparedItemBytes
        }
    }

    fileprivate var callsCount: UInt64 {
        if case .checks(let call, _, _, _) = self { UInt64(call.count) } else { 1 }
    }
}

/// The bytes of the queue; an owner may take more only while more are free than it has.
struct ComparisonRoom {
    private(set) var takenBytes: Int = 0
    private var owned: [String: Int] = [:]

    mutating func take(_ bytes: Int, for owner: String) -> Bool {
        let own: Int = owned[owner, default: 0] + bytes
        guard own <= Limits.comparisonsBytes - takenBytes else { return false }
        owned[owner] = own
        takenBytes += bytes
        return true
    }

    mutating func free(_ bytes: Int, of owner: String) {
        let own: Int = owned[owner, default: 0] - bytes
        owned[owner] = own > 0 ? own : nil
        takenBytes -= bytes
    }
}

/// The queue of one worker thread, and the counts of its shadows.
struct Comparisons {
    private struct Entry {
        let function: ServedFunction
        let sender: Sender
        let comparison: Comparison
        /// The result is that of the previous version or the built-in function.
        let hasActiveFailed: Bool
        let bytes: Int
        /// The tenant in the function's name, or the name of a shared function.
        let owner: String
    }

    /// The next entries, the first one last, and those that came after them.
    private var next: [Entry] = []
    private var later: [Entry] = []
    private var room: ComparisonRoom = ComparisonRoom()
    private var resumeNanos: UInt64 = 0
    private var counts: [ShadowKey: ShadowTally] = [:]
    private var hasNews: Bool = false

    /// Queues a call for a function's shadow; false if there is no room.
    mutating func append(
        _ function: ServedFunction,
        _ sender: Sender,
        _ comparison: Comparison,
        hasActiveFailed: Bool = false
    ) -> Bool {
        let bytes: Int = comparison.bytes + Limits.comparisonOverheadBytes
        let owner: String = FunctionName(function.state.name).tenant ?? function.state.name
        guard room.take(bytes, for: owner) else {
            count(for: function) { $0.skipped += comparison.callsCount }
            return false
        }
        later.append(
            Entry(
                function: function,
                sender: sender,
                comparison: comparison,
                hasActiveFailed: hasActiveFailed,
                bytes: bytes,
                owner: owner
            )
        )
        return true
    }

    /// Changes the counts of a function's shadow.
    mutating func count(for function: ServedFunction, _ change: (inout ShadowTally) -> Void) {
        change(&counts[function.shadowKey, default: ShadowTally()])
        hasNews = true
    }

    /// Forgets the calls and counts of all shadows but these.
    mutating func keep(_ shadows: Set<ShadowKey>) {
        later = next.reversed() + later
        next = []
        for entry in later where !shadows.contains(entry.function.shadowKey) {
            room.free(entry.bytes, of: entry.owner)
        }
        later.removeAll { !shadows.contains($0.function.shadowKey) }
        counts = counts.filter { shadows.contains($0.key) }
        hasNews = true
    }

    /// The counts, if they have changed since the last call.
    mutating func takeNews() -> [ShadowKey: ShadowTally]? {
        defer { hasNews = false }
        return hasNews ? counts : nil
    }

    /// Runs one slice, if it is due.
    ///
    /// - Parameter buffer: the caller's, reused from call to call.
    /// - Returns: the nanoseconds until the next slice; nil if the queue is empty.
    mutating func settle(_ buffer: inout [UInt8]) -> UInt64? {
        guard room.takenBytes > 0 else { return nil }
        let start: UInt64 = Clock.kernelNanoseconds()
        guard start >= resumeNanos else { return resumeNanos - start }
        var spent: UInt64 = 0
        while spent < Limits.comparisonsNanos {
            if next.isEmpty { (next, later) = (later.reversed(), []) }
            guard let entry = next.popLast() else { break }
            room.free(entry.bytes, of: entry.owner)
            if let shadow = entry.function.trial?.version {
                count(for: entry.function) { Comparisons.run(entry, shadow, &$0, &buffer) }
                // The active version has answered the same request.
                shadow.blame()
            }
            spent = Clock.kernelNanoseconds() - start
        }
        resumeNanos = start + 2 * spent
        return room.takenBytes > 0 ? spent : nil
    }

    private static func run(
        _ entry: Entry,
        _ shadow: ServedVersion,
        _ counts: inout ShadowTally,
        _ buffer: inout [UInt8]
    ) {
        func count(_ active: CallOutcome, _ new: CallOutcome?, _ isSame: Bool, _ request: Request) {
            if let new {
                let loosened: Int = active.missing(in: new).isEmpty ? 0 : 1
                shadow.guest.version.tally.compared(
                    1,
                    differing: isSame ? 0 : 1,
                    loosened: loosened
                )
            }
            if entry.hasActiveFailed {
                counts.activeFailed += 1
            } else if shadow.failure == .deadline {
                counts.timedOut(1, atMillis: request.nowMillis)
            } else if new == nil, !shadow.hasCrashed {
                counts.skipped += 1
            } else {
                counts.compare(active, new ?? CallOutcome(status: nil), atMillis: request.nowMillis)
            }
        }
        switch entry.comparison {
        case .link(let request, let response, let effects):
            let other: LinkAnswer? = shadow.answerAsShadow(entry.sender) {
                guest throws(CallFailure) in
                try guest.answer(request, &buffer)
            }
            let active: CallOutcome = CallOutcome(response, effects, to: request)
            let new: CallOutcome? = other.map {
                CallOutcome($0.response, $0.context.effects, to: request)
            }
            let changed: UInt64 = counts.changed
            let isSame: Bool = other?.response == response && other?.context.effects == effects
            count(active, new, isSame, request)
            guard request.outcome == .page, !entry.hasActiveFailed, active.succeeds,
                new?.succeeds == true, let page = other?.response,
                let button = FormControls.lostButton(
                    from: response,
                    to: page,
                    on: request,
                    isFirst: entry.function.state.version == nil
                )
            else { return }
            counts.changed = max(counts.changed, changed + 1)
            counts.lose(button, statuses: (response.status, page.status), at: request.nowMillis)
        case .direct(let request, let reply, let caller, let outcome):
            var other: DirectReply? = shadow.answerAsShadow(entry.sender) {
                guest throws(CallFailure) in
                try guest.sendable(request, caller, &buffer)
            }
            // A promotion would carry a grant over to the shadow.
            other?.digest = reply.digest
            let active: CallOutcome = outcome(reply)
            let isSame: Bool = other?.response == reply.response && other?.effects == reply.effects
            count(active, other == reply ? active : other.map(outcome), isSame, request)
        case .checks(var call, let outcomes, let tenant, let nowMillis):
            var isAnswered: Bool = true
            if call.firstClass(governedBy: shadow.guest.version) == nil {
                call.skip(shadow.guest.version)
            } else {
                let answer: Void? = shadow.answerAsShadow(entry.sender) {
                    guest throws(CallFailure) in
                    try call.ask(guest, tenant: tenant, nowMillis: nowMillis)
                }
                isAnswered = answer != nil
            }
            if !isAnswered, shadow.failure == .deadline {
                return counts.timedOut(call.count, atMillis: nowMillis)
            }
            guard isAnswered || shadow.hasCrashed else {
                return counts.skipped += UInt64(call.count)
            }
            let version: FunctionVersion = shadow.guest.version
            let classes: [RuleClasses] = [entry.function.state.version, version].compactMap {
                $0.map { RuleClasses(only: $0.grants.onlyClass) }
            }
            var (differing, loosened): (Int, Int) = (0, 0)
            for (place, active) in outcomes.enumerated() {
                let new: RuleDecision? = isAnswered ? call.decision(place, of: version) : nil
                if new?.outcome.permits != active.outcome.permits { differing += 1 }
                if new?.outcome.permits == true, !active.outcome.permits { loosened += 1 }
                // Mail that neither version governs is no evidence.
                guard classes.contains(where: { $0.governs(call.streamClass(place)) }) else {
                    continue
                }
                counts.compare(
                    active.outcome,
                    new?.outcome,
                    reasons: (active.reason, new?.reason ?? ""),
                    atMillis: nowMillis
                )
            }
            guard isAnswered else { return }
            version.tally.compared(outcomes.count, differing: differing, loosened: loosened)
        }
    }
}

extension ServedFunction {
    var shadowKey: ShadowKey { ShadowKey(function: state.name, generation: state.generation) }
}

extension CheckCall {
    /// What a version has decided about an item.
    func decision(_ index: Int, of version: FunctionVersion) -> RuleDecision {
        if decision(index) == .allow {
            return RuleDecision(outcome: most(index).map { .cap($0) } ?? .allow)
        }
        let terms: RuleTerms = version.grants.terms
        // A node also postpones for a missing attribute, and for a cap without `state`.
        if let missing = missingAttribute(index, version) {
            return RuleDecision(outcome: .postpone, reason: terms.reasonNames[missing.index])
        }
        if notBefore(index) != nil || most(index) != nil { return RuleDecision(outcome: .postpone) }
        return RuleDecision(outcome: .deny, reason: reasonCode(index).flatMap(terms.name) ?? "")
    }
}

extension CallOutcome {
    /// What a page adds to the opt-out that the node stores without it.
    init(_ response: Response, _ effects: [FunctionKit.Effect], to request: Request) {
        self.init(status: response.status)
        guard let claims = request.claims, !effects.isEmpty else { return }
        var own: [FunctionKit.Effect] = [.suppress(claims.scope, .unsubscribe)]
        if request.outcome == .confirmedAll { own.append(.suppress(.tenant, .unsubscribe)) }
        if request.outcome == .chosen, let form = Intent.read(request.body, request.contentType) {
            own = Choice(form)?.effects(claims, offered: request.topics) ?? []
        }
        for case .suppress(let scope, let reason) in effects.filter({ !own.contains($0) }) {
            let key: MarkKey = Resolved.stated(reason, in: scope).key(of: claims.person)
            let one: SuppressionOutcome = .init(key, unlessKnown: false, atMillis: 0, nowMillis: 0)
            suppressions[one] = reason
        }
    }
}

extension Response {
    /// Whether its status is one that this server sends.
    var isSendable: Bool { HTTPStatus(code: Int(status)) != nil }
}

extension Guest {
    /// The answer to a request to /f/NAME/, where its status is one that this server sends.
    func sendable(
        _ request: Request,
        _ caller: DirectCaller,
        _ buffer: inout [UInt8]
    ) throws(CallFailure) -> DirectReply {
        let reply = try direct(request, caller, &buffer)
        guard reply.response.isSendable else { throw .badResponse }
        version.tally.responded(status: reply.response.status)
        return reply
    }
}
