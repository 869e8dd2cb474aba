// `quell fn deploy --compare`: inspects both versions, runs the new one as a shadow on all nodes,
// and promotes or ends it. ComparisonVerdict.swift decides which.
//
// Nothing that a shadow does takes effect. SIGINT and SIGTERM end it; after SIGKILL it stays, and
// is never promoted.

import Client
import CommandSupport
import FunctionProjects
import Glibc
import Synchronization

/// One rollout that compares outcomes.
struct ShadowComparison {
    private static let isInterrupted: Atomic<Bool> = Atomic(false)

    let watch: RolloutWatch

    private var packed: PackedFunction { watch.packed }
    private var doors: Endpoints { watch.deployer.doors }

    /// Throws before the upload for a version that could not be compared, or not be promoted.
    func requirePromotable() throws(Failure) {
        guard !packed.isForwarder else {
            throw Failure(.usage, "a forwarder cannot run as a shadow; deploy it without --compare")
        }
        let hasGrant: Bool = try watch.activation()?.granted != nil
        guard hasGrant == watch.keepsGrant else {
            let problem: String =
                hasGrant
                ? "has a grant, which the new version would lose; an admin must pass --keep-grant"
                : "has no grant to keep; omit --keep-grant"
            throw Failure(.usage, "\(packed.name) \(problem)")
        }
        guard hasGrant else { return }
        // Only an admin may list grants, so a deploy key fails now and not after the comparison.
        do {
            _ = try doors.call { client throws(ClientError) in
                try client.rows("grants", at: "/v1/functions/grants")
            }
        } catch {
            guard error.code == .notPermitted else { throw error }
            throw Failure(.notPermitted, "--keep-grant needs an admin key")
        }
    }

    func run(percent: Int, for duration: Duration) throws(Failure) {
        guard try watch.upload() else { return }
        let inspection: Inspection = try doors.call { client throws(ClientError) in
            try client.inspectFunction(packed.name, digest: packed.digest)
        }
        var verdict: ComparisonVerdict = ComparisonVerdict(
            inspection,
            acceptance: watch.options.accept,
            minCalls: watch.options.minCalls ?? 5,
            guardsTables: watch.options.guardTables
        )
        if let pair = watch.options.accept?.pair, pair != inspection.pair {
            note("note: ignoring --accept, which was made for another pair of versions")
        }
        for reason in inspection.skipped { note("note: not compared: \(reason)") }
        var printed: Set<String> = []
        printNews(of: verdict, &printed)
        guard inspection.hasBaseline else { return try activateFirst(inspection, verdict) }
        if let result = verdict.result(isLast: false) { return try watch.refuse(result) }

        ShadowComparison.catchInterruptions()
        let started: ActivatedFunction = try doors.call { client throws(ClientError) in
            try client.tryFunction(packed.name, .shadow, percent: percent, digest: packed.digest)
        }
        guard started.generation == inspection.generation + 1 else {
            return try watch.conclude(started.generation, .overtaken)
        }
        note(
            "comparing version \(packed.digest.prefix(12)) of \(packed.name) as a shadow "
                + "(\(percent)%) for \(watch.options.compare ?? "")"
        )
        var failedCount: Int64 = 0
        let result: RolloutResult = watch.follow(
            started.generation,
            for: duration,
            isInterrupted: { ShadowComparison.isInterrupted.load(ordering: .relaxed) },
            judge: { poll in
                guard let counts = poll.row.comparison else {
                    return .noComparison(from: [poll.node])
                }
                verdict.observe(counts, overtime: poll.overtime)
                failedCount = max(failedCount, poll.results.number("failed"))
                printNews(of: verdict, &printed)
                return verdict.result(isLast: poll.isLast)
            }
        )
        if result.outcome != .promoted { note(verdict.counts.summary) }
        for line in verdict.remarks { note(line) }
        if failedCount > 0, verdict.counts.skipped > 0 {
            note(
                "warning: \(Terminal.count(failedCount, "call")) of the new version failed. "
                    + "Timeouts, and calls that a circuit breaker then blocks, count as skipped "
                    + "and were not compared"
            )
        }
        if result.outcome == .unhealthy || failedCount > 0 { printFailures() }
        try watch.conclude(started.generation, result)
    }

    /// Names each place at which the shadow failed, but not the request, because CI logs show it.
    private func printFailures() {
        // The refusal also points to `quell fn logs`, which reports any error.
        guard let round = try? FnLogs.poll(packed.name, doors) else { return }
        let faults: [FaultRow] = round.logs.values.flatMap(\.faults)
            .filter { $0.digest == packed.digest }
        let causes: [String] = faults.map(FnLogs.cause)
        for cause in Set(causes).sorted() { note("the new version failed: \(cause)") }
        for fault in faults { FnLogs.explainTimeout(fault) }
    }

    /// Activates a version that can have no shadow, unless its inspection has found a difference.
    private func activateFirst(_ inspection: Inspection, _ found: ComparisonVerdict) throws(Failure)
    {
        var verdict: ComparisonVerdict = found
        verdict.observe(ShadowCounts(), overtime: .zero)
        if let result = verdict.result(isLast: true), result.outcome != .promoted {
            return try watch.refuse(result)
        }
        let done: Deployment = try watch.deployer.change { client throws(ClientError) in
            try client.activateFunction(
                packed.name,
                digest: packed.digest,
                watch.guarded(inspection.generation)
            )
        }
        // Of these functions, only a page can belong to a tenant.
        let reason: String =
            packed.name.contains("/")
            ? "it is the tenant's first page, so only its fixtures and forms were compared"
            : "no version was active, so none was compared"
        watch.report(done, RolloutResult(.promoted, reason))
    }

    /// Prints each finding, one example of each kind in traffic, and the absent nodes, once each.
    private func printNews(of verdict: ComparisonVerdict, _ printed: inout Set<String>) {
        for difference in verdict.differences {
            let key: String =
                difference.kind + (difference.count > 0 ? difference.reason : difference.example)
            guard printed.insert(key).inserted else { continue }
            let permission: ComparisonVerdict.Permission? = verdict.permission(for: difference)
            var label: String = permission.map { "permitted (\($0.rawValue))" } ?? "difference"
            if permission == .tables, watch.options.guardTables {
                label = "difference (--guard-tables judges the total at the end)"
            }
            note("\(label): \(difference.words)")
        }
        for node in verdict.counts.nodes {
            switch node.state {
            case "lost":
                Terminal.noteOnce("warning: \(node.name) has crashed or restarted, or is cut off")
            case "stopped", "unreachable":
                Terminal.noteOnce("note: not waiting for \(node.name), which is \(node.state)")
            default: break
            }
        }
    }

    /// The first signal ends the shadow; if it is repeated, it ends the command at once.
    private static func catchInterruptions() {
        for number in [SIGINT, SIGTERM] {
            signal(number) { received in
                ShadowComparison.isInterrupted.store(true, ordering: .relaxed)
                signal(received, SIG_DFL)
            }
        }
    }
}

extension Difference {
    var words: String { "\(kind): \(example)" }
}

extension ActivationRow {
    /// Shows a shadow's counts in `fn status`, on standard error if the output is piped.
    func showComparison() {
        guard let counts = comparison else { return }
        var lines: [String] = ["The shadow of \(name): \(counts.summary)"]
        lines += counts.differences.map { "  " + $0.words }
        let absent: [String] = counts.names { $0.state != "reporting" }
        if !absent.isEmpty { lines.append("  not reporting: " + absent.joined(separator: ", ")) }
        for line in lines { if Terminal.isInteractive { print(line) } else { note(line) } }
    }
}
