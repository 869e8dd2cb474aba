// The comparison of `quell fn deploy`: inspects both versions, and runs the new one as a shadow on
// all nodes if there is traffic. ComparisonVerdict.swift decides what follows.
//
// Nothing that a shadow does takes effect. SIGINT and SIGTERM end it; after SIGKILL it stays, and
// is never promoted.

import Client
import CommandSupport
import FunctionProjects

/// One comparison of an uploaded version with the active one.
struct ShadowComparison {
    /// How it has ended.
    struct Ending {
        var result: RolloutResult
        /// The generation that an activation must follow.
        let generation: Int64
        /// The comparison's shadow still runs.
        var hasShadow: Bool = false
    }

    /// The calls after which an active version is taken to have traffic.
    private static let trafficCallsCount: Int64 = 100
    /// The shadow's time without --compare.
    private static let usualSeconds: Int = 5
    /// The wait for the last reports where none is required: a few of their rounds.
    private static let optionalReportWait: Duration = .seconds(3)

    let watch: RolloutWatch
    /// The state of the cluster before the upload.
    let listing: FunctionListing

    private var packed: PackedFunction { watch.packed }
    private var doors: Endpoints { watch.deployer.doors }
    private var requiresEvidence: Bool { watch.options.comparedCallsCount != nil }
    var activation: ActivationRow? { listing.activations.first { $0.name == packed.name } }

    /// The canary that gave way to the shadow of this generation, and the version beside it.
    ///
    /// Nil for a watched one, because its command gives up when the shadow starts.
    func canary(before generation: Int64) -> (canary: TrialRow, active: String?)? {
        guard let activation, activation.generation + 1 == generation, let trial = activation.trial
        else { return nil }
        let isWatched: Bool = activation.results?["missing"] != nil  // only those list the nodes
        return trial.kind == "canary" && !isWatched ? (trial, activation.digest) : nil
    }

    /// Throws if the function has a grant that the key could not move.
    func requireAdminForGrant() throws(Failure) {
        guard let granted = activation?.granted, granted != packed.digest else { return }
        // Only an admin may list grants, so a deploy key fails now and not after the comparison.
        do {
            _ = try doors.call { client throws(ClientError) in
                try client.rows("grants", at: "/v1/functions/grants")
            }
        } catch {
            guard error.code == .notPermitted else { throw error }
            throw Failure(.notPermitted, "\(packed.name) has a grant, so an admin has to deploy it")
        }
    }

    /// Nil if the version needs no comparison.
    func run(percent: Int) throws(Failure) -> Ending? {
        guard let inspection = try inspect() else { return nil }
        var verdict: ComparisonVerdict = ComparisonVerdict(
            inspection,
            acceptance: watch.options.accept,
            minCalls: watch.options.comparedCallsCount,
            guardsTables: watch.options.guardTables
        )
        if let pair = watch.options.accept?.pair, pair != inspection.pair {
            note("note: ignoring --accept, which was made for another pair of versions")
        }
        for reason in inspection.skipped { note("note: not compared: \(reason)") }
        var printed: Set<String> = []
        printNews(of: verdict, &printed)
        var inspected: ComparisonVerdict = verdict
        // A shadow that was started by hand may have found a difference already.
        let isTried: Bool = activation?.trial?.digest == packed.digest && !requiresEvidence
        inspected.observe((isTried ? activation?.comparison : nil) ?? .init(), overtime: .zero)
        if isTried { printNews(of: inspected, &printed) }
        var ending: Ending
        if let result = inspected.result(isLast: true), !needsShadow(inspection, after: result) {
            ending = Ending(result: result, generation: inspection.generation)
        } else if let result = verdict.result(isLast: false) {
            ending = Ending(result: result, generation: inspection.generation)
        } else {
            ending = try shadow(percent, after: inspection.generation, &verdict, &printed)
        }
        if ending.result.outcome == .unhealthy, ending.result.acceptance == nil {
            ending.result.reason += " (--no-compare skips the comparison)"
        } else if ending.result.outcome == .promoted, !inspection.hasBaseline {
            ending.result.reason =
                packed.isHTTP
                ? "no version was active, so none was compared"
                : "it is the tenant's first page, so only its fixtures and forms were compared"
        }
        return ending
    }

    private func inspect() throws(Failure) -> Inspection? {
        let isFirst: Bool = activation?.digest == nil
        guard !watch.options.noCompare, !packed.isForwarder, activation?.digest != packed.digest,
            requiresEvidence || !(isFirst && packed.isHTTP)
        else { return nil }
        var inspection: Inspection
        do {
            inspection = try doors.call { client throws(ClientError) in
                try client.inspectFunction(packed.name, digest: packed.digest)
            }
        } catch {
            guard error.code == .usage else { throw error }
            throw Failure(.usage, "\(error.description) (--no-compare skips the comparison)")
        }
        if requiresEvidence { return inspection }
        // A first version is deployed in order to do more than the built-in function.
        if isFirst { inspection.differences.removeAll { $0.direction == "more" } }
        return packed.isHTTP && !inspection.canSuppress ? nil : inspection
    }

    private func needsShadow(_ inspection: Inspection, after inspected: RolloutResult) -> Bool {
        guard inspection.hasBaseline else { return false }
        if requiresEvidence { return true }
        // The shadow would end a running canary, for a version that is refused anyway.
        guard let active = activation?.digest,
            inspected.outcome == .promoted || activation?.trial == nil
        else { return false }
        let figures: [ResponseRow] = listing.figures.filter { $0.text("digest") == active }
        return figures.reduce(0) { $0 &+ $1.number("calls") } >= ShadowComparison.trafficCallsCount
    }

    private func shadow(
        _ percent: Int,
        after generation: Int64,
        _ verdict: inout ComparisonVerdict,
        _ printed: inout Set<String>
    ) throws(Failure) -> Ending {
        RolloutWatch.catchInterruptions()
        let started: ActivatedFunction = try doors.call { client throws(ClientError) in
            try client.tryFunction(packed.name, .shadow, percent: percent, digest: packed.digest)
        }
        guard started.generation == generation + 1 else {
            return Ending(result: .overtaken, generation: started.generation, hasShadow: true)
        }
        let (time, usual): (String?, Int) = (watch.options.compare, ShadowComparison.usualSeconds)
        note(
            "comparing version \(packed.digest.prefix(12)) of \(packed.name) as a shadow "
                + "(\(percent)%) for \(time ?? "\(usual)s")"
        )
        var failedCount: Int64 = 0
        let result: RolloutResult = watch.follow(
            started.generation,
            for: (time == nil ? nil : watch.options.duration) ?? .seconds(usual),
            reportWait: requiresEvidence
                ? RolloutWatch.reportWait : ShadowComparison.optionalReportWait
        ) { poll in
            guard let counts = poll.row.comparison else { return .noComparison(from: [poll.node]) }
            verdict.observe(counts, overtime: poll.overtime)
            failedCount = max(failedCount, poll.results.number("failed"))
            printNews(of: verdict, &printed)
            return verdict.result(isLast: poll.isLast)
        }
        if result.outcome != .promoted { note(verdict.counts.summary) }
        for line in verdict.remarks { note(line) }
        if result.outcome == .unhealthy || failedCount > 0 { printFailures() }
        return Ending(result: result, generation: started.generation, hasShadow: true)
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

    /// Prints each finding, one example of each kind in traffic, and the absent nodes, once each.
    private func printNews(of verdict: ComparisonVerdict, _ printed: inout Set<String>) {
        for difference in verdict.differences {
            let key: String =
                difference.kind + (difference.count > 0 ? difference.reason : difference.example)
            guard printed.insert(key).inserted else { continue }
            let permission: ComparisonVerdict.Permission? = verdict.permission(for: difference)
            var label: String = permission.map { "permitted (\($0.rawValue))" } ?? "difference"
            if permission == .tables, watch.options.guardTables {
                label = "changed by the tables (only the total is judged)"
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
