// Decides whether a version passes the comparison of `quell fn deploy`. It reads no clock and calls
// no node.
//
// Doing more needs a fixture. Doing less, or changing over a fifth of the outcomes, needs
// `--accept`. With `--compare` or `--min-calls`, the version also needs evidence: enough calls, one
// case in which the function did its job, and a last report from every node.

import ArgumentParser
import Client
import CommandSupport

/// The value of `--accept`: the kinds of difference that a person permits for one pair of versions.
struct Acceptance: ExpressibleByArgument {
    let kinds: Set<String>
    let pair: String
}

extension Acceptance {
    init?(argument: String) {
        guard let match = argument.wholeMatch(of: /([a-z_]+(?:,[a-z_]+)*)@([0-9a-f]{12})/) else {
            return nil
        }
        self.init(kinds: Set(match.1.split(separator: ",").map(String.init)), pair: "\(match.2)")
    }
}

/// Everything that one comparison has found so far, and what follows from it.
struct ComparisonVerdict {
    /// Why a difference passes; the raw value is printed.
    enum Permission: String {
        case accepted = "--accept names it"
        case fixture = "a fixture of the new version shows it"
        case tables = "only tables changed"
    }

    /// The time after which a node that sends no counts makes the result inconclusive.
    private static let silenceLimit: Duration = .seconds(5)
    /// Without required evidence, fewer changes do not exceed a fifth: the sample may be tiny.
    private static let leastChangesCount: Int64 = 5

    private let inspection: Inspection
    private let accepted: Set<String>
    /// Nil if the version needs no evidence.
    private let minCalls: Int64?
    private let guardsTables: Bool
    private(set) var counts: ShadowCounts = ShadowCounts()
    /// The time since the end of the comparison; negative before it.
    private var overtime: Duration = .seconds(-1)
    private var silentSince: [String: Duration] = [:]

    init(
        _ inspection: Inspection,
        acceptance: Acceptance?,
        minCalls: Int64?,
        guardsTables: Bool = true
    ) {
        self.guardsTables = guardsTables
        self.inspection = inspection
        self.minCalls = minCalls
        accepted = acceptance.flatMap { $0.pair == inspection.pair ? $0.kinds : nil } ?? []
    }

    /// Takes the newest counts.
    ///
    /// The queried node keeps them only in memory, so this remembers the differences and nodes that
    /// it forgets in a restart.
    mutating func observe(_ newest: ShadowCounts, overtime: Duration) {
        let earlier: ShadowCounts = counts
        (counts, self.overtime) = (newest, overtime)
        counts.changed = max(newest.changed, earlier.changed)
        for old in earlier.differences {
            if let at = counts.differences.firstIndex(where: { $0.kind == old.kind }) {
                counts.differences[at].count = max(counts.differences[at].count, old.count)
            } else {
                counts.differences.append(old)
            }
        }
        let known: Set<String?> = Set(newest.nodes.filter { $0.state != "unreachable" }.map(\.run))
        for var old in earlier.nodes where old.run != nil && !known.contains(old.run) {
            guard !["stopped", "unreachable"].contains(old.state) else { continue }
            old.state = "lost"
            counts.nodes.append(old)
        }
        let silent: [String] = counts.names { $0.state == "silent" }
        silentSince = silentSince.filter { silent.contains($0.key) }
        for name in silent where silentSince[name] == nil { silentSince[name] = overtime }
    }

    /// The findings of the inspection, and then those of traffic.
    var differences: [Difference] { inspection.differences + counts.differences }

    /// What lets a difference pass, apart from the limit of a fifth.
    func permission(for difference: Difference) -> Permission? {
        guard difference.direction != "fails" else { return nil }
        if accepted.contains(difference.kind) { return .accepted }
        guard ["less", "more"].contains(difference.direction) else { return nil }
        if inspection.isRule, inspection.changesOnlyTables { return .tables }
        let isShown: Bool = inspection.shown.contains(difference.kind)
        return difference.direction == "more" && isShown ? .fixture : nil
    }

    /// The result, or nil while the comparison continues; `isLast` ends the wait for reports.
    func result(isLast: Bool) -> RolloutResult? {
        if differences.contains(where: { $0.direction == "fails" }) {
            return RolloutResult(
                .unhealthy,
                "it crashes or returns a 5xx status where the active version succeeds"
            )
        }
        if minCalls != nil, let since = silentSince.values.min(),
            isLast || overtime - since >= ComparisonVerdict.silenceLimit
        {
            return .noComparison(from: silentSince.keys.sorted())
        }
        let excused: [String] = ["stopped", "unreachable"] + (minCalls == nil ? ["lost"] : [])
        let unheard: [String] = counts.names { node in
            let isFresh: Bool = node.state == "reporting" && node.reportAge ?? overtime < overtime
            return !isFresh && !excused.contains(node.state)
        }
        guard overtime >= .zero, unheard.isEmpty || isLast else { return nil }
        let (refused, objections): (Set<String>, [String]) = refusals
        let lacksNodes: Bool = minCalls != nil && !unheard.isEmpty && !accepted.contains("nodes")
        let lack: String =
            "these nodes did not report to the end, and may have seen a difference: "
            + unheard.joined(separator: ", ")
        guard refused.isEmpty else {
            return refusal(
                .unhealthy,
                objections + (lacksNodes ? [lack] : []),
                offering: ("If the change is intended", refused.union(lacksNodes ? ["nodes"] : []))
            )
        }
        guard !lacksNodes else {
            let advice: String = "Try again. To promote it without their reports"
            return refusal(.inconclusive, [lack], offering: (advice, ["nodes"]))
        }
        guard missingEvidence.isEmpty else { return refusal(.inconclusive) }
        var result: RolloutResult = RolloutResult(.promoted, counts.summary)
        // Without `force`, the voters refuse a shadow that has allowed a denied message. With new
        // tables, that may happen after the last reading.
        result.permitsLoss =
            inspection.isRule && inspection.changesOnlyTables
            || differences.contains { $0.direction == "less" }
        return result
    }

    /// The kinds that have not passed, and the reasons.
    private var refusals: (kinds: Set<String>, objections: [String]) {
        func list(_ some: [Difference]) -> String {
            Set(some.map(\.kind)).sorted().joined(separator: ", ")
        }
        var refused: [Difference] = differences.filter { permission(for: $0) == nil }
        var objections: [String] = []
        let unshown: [Difference] = refused.filter { $0.direction == "more" }
        let others: [Difference] = refused.filter { $0.direction != "more" }
        if !others.isEmpty {
            objections.append("it differs from the active version (\(list(others)))")
        }
        if !unshown.isEmpty {
            objections.append(
                "it does more than the active version (\(list(unshown))), which needs a fixture "
                    + "under `smoke` whose `expect` shows it"
            )
        }
        let limited: [Difference] = counts.differences.filter {
            [.fixture, .tables].contains(permission(for: $0))
        }
        // One outcome can differ in two ways.
        let changed: Int64 = min(counts.changed, limited.total)
        if changed * 5 > counts.outcomes,
            minCalls != nil || changed >= ComparisonVerdict.leastChangesCount
        {
            refused += limited
            objections.append(
                "it changes \(changed) of \(counts.outcomes) outcomes (\(list(limited))), which is "
                    + "more than a fifth"
            )
        }
        for excess in tableExcesses where guardsTables {
            refused += excess.differences
            objections.append("with its new tables, it \(excess.words)")
        }
        return (Set(refused.map(\.kind)), objections)
    }

    /// What new tables may not do without `--accept` or `--no-guard-tables`.
    private var tableExcesses: [StoppedMessages.Excess] {
        StoppedMessages(counts).excesses.filter { excess in
            excess.differences.contains { permission(for: $0) == .tables }
        }
    }

    /// The lines to print before the result, once the comparison has ended.
    var remarks: [String] {
        guard counts.calls > 0 else {
            return inspection.changesOnlyTables
                ? ["warning: no call was compared, so traffic has not tested the new tables"] : []
        }
        return inspection.isRule ? [StoppedMessages(counts).words] : []
    }

    /// The calls that count as evidence; two versions that both fail prove nothing.
    private var evidence: Int64 {
        min(inspection.canSuppress ? counts.actingCalls : .max, counts.calls - counts.active5xx)
    }

    private var missingEvidence: [String] {
        guard let minCalls, inspection.hasBaseline, !inspection.changesOnlyTables else { return [] }
        var missing: [String] = []
        if evidence < minCalls {
            let noun: String = inspection.canSuppress ? "calls with a suppression" : "calls"
            missing.append(
                "too few \(noun) were compared (\(evidence) of \(minCalls)): compare for longer, "
                    + "or pass --min-calls 0 to rely on the fixtures"
            )
        }
        if inspection.canSuppress || inspection.isRule, !inspection.hasActed,
            counts.actingCalls == 0
        {
            let job: String =
                inspection.isRule ? "denied, postponed or capped a message" : "stored a suppression"
            missing.append("neither version \(job): list a fixture for that case under `smoke`")
        }
        return missing
    }

    private func refusal(
        _ outcome: RolloutResult.Outcome,
        _ objections: [String] = [],
        offering offer: (advice: String, kinds: Set<String>)? = nil
    ) -> RolloutResult {
        var reasons: [String] = objections + missingEvidence
        let errors: Int64 = counts.active5xx + counts.activeFailed
        if errors > evidence {
            reasons.append(
                "the active version failed on \(Terminal.count(errors, "call")), where there was "
                    + "nothing to compare: in an emergency, deploy with --no-compare"
            )
        }
        var result: RolloutResult = RolloutResult(outcome, reasons.joined(separator: ". Also, "))
        guard let offer else { return result }
        let option: String =
            accepted.union(offer.kinds).sorted().joined(separator: ",") + "@" + inspection.pair
        result.reason += ". \(offer.advice), repeat the command with --accept \(option)"
        result.acceptance = option
        return result
    }
}

extension RolloutResult {
    /// The result for nodes that send no counts.
    static func noComparison(from nodes: [String]) -> RolloutResult {
        RolloutResult(
            .inconclusive,
            "no comparison from \(nodes.joined(separator: ", ")): see `quell fn status`"
        )
    }
}

extension ShadowCounts {
    /// The totals, as `fn deploy` and `fn status` print them.
    var summary: String {
        let kinds: [String] = differences.map { "\($0.kind): \($0.count)" }
        return "compared \(Terminal.count(calls, "call")) and skipped \(skipped); \(changed) of "
            + "\(Terminal.count(outcomes, "outcome")) changed"
            + (kinds.isEmpty ? "" : " (\(kinds.joined(separator: ", ")))")
    }

    /// The names of some nodes, each once.
    func names(where isWanted: (Reporter) -> Bool) -> [String] {
        Set(nodes.filter(isWanted).map(\.name)).sorted()
    }
}
