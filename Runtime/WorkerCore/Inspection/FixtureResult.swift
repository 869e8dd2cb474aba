// The outcome of one version on one fixture.
//
// A fixture belongs to no tenant, so names stand for themselves. As in a fixture of a rule, the
// stream `transactional` has that class, and all others are marketing streams.

import Address
import Cluster
import FunctionHost
import FunctionKit
import Suppression
import Wire

/// What one version did, and how to say so.
struct FixtureResult {
    private var call: CallOutcome = CallOutcome(status: nil)
    /// For a rule: each message's outcome, or nil after a crash.
    private var decisions: [RuleOutcome?] = []
    private(set) var controls: Set<String> = []
    private(set) var hasUnlistedBox: Bool = false
    /// A clause to append to a finding about forms; usually empty.
    private(set) var formAdvice: String = ""
    /// A predicate, such as "returns 200 and suppresses nothing".
    private(set) var words: String = ""

    /// Runs a version, or for nil the built-in function; nil if the node has no instance for it.
    init?(_ rehearsal: Rehearsal, on guest: Guest?, of kind: FunctionKind) {
        do throws(CallFailure) {
            switch rehearsal.input {
            case .checks(var checks, let nowMillis):
                decisions = Array(repeating: nil, count: checks.count)
                try guest?.rehearse(&checks, nowMillis: nowMillis)
                let all: [RuleDecision] = decisions.indices.map { index in
                    guest.map { checks.decision(index, of: $0.version) }
                        ?? RuleDecision(outcome: .allow)
                }
                decisions = all.map { $0.outcome }
                words = "decides " + all.map(FixtureResult.words).joined(separator: ", ")
            case .request(let request):
                if kind == .http, let guest {
                    try serve(request, guest)
                    return
                }
                let answer: LinkAnswer? = try guest?.rehearse(page: request)
                let (response, context): (Response, Context) =
                    answer.map { ($0.response, $0.context) }
                    ?? LoopFunctions.builtIn(request, isPreferences: kind == .preferences)
                call = CallOutcome(response, context.effects, to: request)
                finish(response, request, call.suppressions.values.compactMap(\.name))
            }
        } catch {
            guard error != .unavailable, let guest else { return nil }
            words = "fails (\(guest.words(for: error)))"
        }
    }

    private mutating func serve(_ request: Request, _ guest: Guest) throws(CallFailure) {
        guard guest.version.takes(request.method) else {
            (call, words) = (CallOutcome(status: 405), "returns 405")
            return
        }
        let reply: DirectReply = try guest.rehearse(request)
        guard reply.response.isSendable else { throw .badResponse }
        call = CallOutcome(status: reply.response.status)
        var lines: [String] = []
        for effect in reply.effects {
            guard let key = effect.fixtureKey,
                reply.mayStopTransactional || !key.reason.blocks(.transactional)
            else { continue }
            let one: SuppressionOutcome = SuppressionOutcome(
                key,
                unlessKnown: effect.unlessKnown,
                atMillis: effect.atMillis,
                nowMillis: request.nowMillis
            )
            if call.suppressions.updateValue(effect.reason, forKey: one) == nil {
                lines.append(effect.fixtureWords)
            }
        }
        finish(reply.response, request, lines)
    }

    private mutating func finish(_ response: Response, _ request: Request, _ lines: [String]) {
        let forms: FormControls = FormControls(response, to: request)
        controls = forms.all
        if forms.hasStrayButton {
            formAdvice = "; a form must post its fields to the page's own URL"
        }
        hasUnlistedBox = forms.hasUnlistedBox
        if hasUnlistedBox { formAdvice += "; `had` must list the topic of every ticked `send` box" }
        var list: [String] = lines.prefix(Limits.shownSuppressionsCount).map { "`\($0)`" }
        if lines.count > list.count { list.append("\(lines.count - list.count) more") }
        words =
            "returns \(response.status) and suppresses "
            + (list.isEmpty ? "nothing" : list.joined(separator: ", "))
    }

    private static func words(_ decision: RuleDecision) -> String {
        if case .cap(let most) = decision.outcome { return "`at most \(most)`" }
        let reason: String = decision.reason.isEmpty ? "" : " with the reason `\(decision.reason)`"
        return "`\(decision.outcome.word)`" + reason
    }

    /// Whether both succeeded or both did not.
    func hasSameStatus(as other: FixtureResult) -> Bool {
        call.succeeds == other.call.succeeds
    }

    /// The differences of a new version's result from this one.
    func compared(with new: FixtureResult) -> ShadowTally {
        var counts: ShadowTally = ShadowTally()
        if decisions.isEmpty { counts.compare(call, new.call, atMillis: 0) }
        for (was, now) in zip(decisions, new.decisions) where was != nil || now != nil {
            // A node postpones a message on which the active version fails.
            counts.compare(was ?? .postpone, now, atMillis: 0)
        }
        return counts
    }
}

extension AddressEffect {
    /// The record, with hashes of the names as IDs; nil if there is no address.
    fileprivate var fixtureKey: MarkKey? {
        func hash(_ name: [UInt8]) -> UInt64 {
            name.isEmpty || name.equals("*") ? 0 : SipHash.checksum.hash(name.span)
        }
        // Providers also write `Ada <ada@example.com>`.
        let bare: [UInt8] = Array(address[(address.lastIndex(of: UInt8(ascii: "<")) ?? 0)...])
        var canonical: CanonicalAddress = CanonicalAddress()
        do { try canonical.read(bare.span) } catch { return nil }
        let scope: Scope = Scope(
            stream: StreamID(raw: UInt32(truncatingIfNeeded: hash(stream))),
            topic: TopicID(raw: hash(stream) == 0 ? 0 : UInt32(truncatingIfNeeded: hash(topic)))
        )
        let named: StreamKind = stream.equals("transactional") ? .transactional : .marketing
        let record: Resolved = Resolved(
            ReportedFact(reason),
            in: scope,
            isInferred: isInferred,
            stream: scope == .tenant ? nil : named
        )
        let recipient: Recipient = Recipient(high: 0, low: hash(canonical.copy()))
        return record.key(
            of: Person(tenant: TenantID(raw: hash(tenant ?? [])), recipient: recipient)
        )
    }

    /// As in a fixture's `Suppress:` line, and the fields that such a line lacks.
    fileprivate var fixtureWords: String {
        let scope: [UInt8] =
            stream.isEmpty ? [0x2a] : stream + (topic.isEmpty ? [] : [0x3a] + topic)
        var line: String = "\(reason.name ?? "") \(LogRing.shown(scope)) \(LogRing.shown(address))"
        if let tenant { line += " for \(LogRing.shown(tenant))" }
        if atMillis > 0 { line += " at \(Timestamp.text(millis: atMillis))" }
        return line + (isInferred ? " inferred" : "") + (unlessKnown ? " unless known" : "")
    }
}
