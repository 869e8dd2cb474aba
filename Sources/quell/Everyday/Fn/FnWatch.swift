// `quell fn deploy --watch`: starts a canary, reads all nodes' results, and promotes or ends it.
// A comparison does the same with a shadow (FnCompare.swift).
//
// Each change names the canary's generation, so the command never promotes or ends the work of
// another deploy. SIGINT and SIGTERM end the canary; after SIGKILL it stays until nodes report it
// as broken.

import ArgumentParser
import Client
import CommandSupport
import FunctionProjects
import Glibc
import NodeConfig
import Synchronization
import Wire

/// The flags of a regional or watched canary, and of a comparison.
struct RolloutOptions: ParsableArguments {
    @Option(
        name: .long,
        help: "Run the shadow for this time, such as 5m, and require calls and every node's report."
    )
    var compare: String?
    @Flag(name: .long, help: "Skip the comparison with the active version; for emergencies.")
    var noCompare: Bool = false
    @Option(
        name: .long,
        help: "Intended differences, as a refusal prints them: KIND,KIND@HASH."
    )
    var accept: Acceptance?
    @Flag(
        name: .long,
        inversion: .prefixedNo,
        help: """
            Refuse new tables that allow over half of the messages that the rule now stops, or \
            that stop more than twice as many.
            """
    )
    var guardTables: Bool = true
    @Option(name: .long, help: "Run the canary only on the nodes of this region.")
    var region: String?
    @Option(
        name: .long,
        help: "Run a canary for this time, such as 5m, and then promote or end it."
    )
    var watch: String?
    @Option(
        name: .long,
        help: "Calls that a promotion requires. (default: 5 for --compare, 20 for --watch)"
    )
    var minCalls: Int64?

    var duration: Duration? {
        (watch ?? compare).flatMap(TimeSpan.init).map { .milliseconds($0.millis) }
    }

    /// The calls that a comparison requires; nil if it requires no evidence.
    var comparedCallsCount: Int64? { watch != nil ? nil : minCalls ?? compare.map { _ in 5 } }

    func validate() throws {
        if let time = watch ?? compare,
            !(Duration.seconds(1) ... .seconds(86_400)).contains(duration ?? .zero)
        {
            let flag: String = watch == nil ? "--compare" : "--watch"
            throw ValidationError("\(flag) \(time): use a duration from 1s to 24h")
        }
        if let minCalls, minCalls < (watch == nil ? 0 : 1) {
            throw ValidationError("--min-calls must be at least 0, and with --watch at least 1")
        }
        if noCompare, accept != nil || comparedCallsCount != nil {
            throw ValidationError("--no-compare excludes --compare, --accept and --min-calls")
        }
    }
}

/// How a rollout ends.
struct RolloutResult {
    enum Outcome {
        case promoted, unhealthy, inconclusive
    }

    static let overtaken: RolloutResult = RolloutResult(
        .inconclusive,
        "another command changed the function"
    )

    let outcome: Outcome
    var reason: String
    /// The value of `--accept` that would pass the refusal.
    var acceptance: String?
    /// The version may do less than the active one, so the promotion needs `force`.
    var permitsLoss: Bool = false

    init(_ outcome: Outcome, _ reason: String) {
        self.outcome = outcome
        self.reason = reason
    }
}

/// One rollout that the command follows to its end.
struct RolloutWatch {
    /// One reading of the running canary or shadow.
    struct Poll {
        /// The node that was queried.
        let node: String
        let row: ActivationRow
        let results: ResponseRow
        /// The time from the planned end to the query; negative before the end.
        let overtime: Duration
        /// The wait for the last reports is over.
        var isLast: Bool
    }

    /// How long the last reports may take: twice the time in which a silent node is disconnected.
    static let reportWait: Duration = .seconds(10)
    private static let isInterrupted: Atomic<Bool> = Atomic(false)

    let deployer: Deployer
    let packed: PackedFunction
    let options: RolloutOptions
    let requiresSecrets: Bool
    var keepsGrant: Bool?
    let isJSON: Bool

    /// Whether missing calls or reports prevent the promotion.
    private var requiresEvidence: Bool { options.watch != nil || options.comparedCallsCount != nil }

    /// The first signal ends the canary or shadow; if it is repeated, it ends the command at once.
    static func catchInterruptions() {
        for number in [SIGINT, SIGTERM] {
            signal(number) { received in
                RolloutWatch.isInterrupted.store(true, ordering: .relaxed)
                signal(received, SIG_DFL)
            }
        }
    }

    /// Throws for a function whose requests reach no canary.
    func refuseGranted() throws(Failure) {
        guard try activation()?.granted != nil else { return }
        throw Failure(
            .usage,
            "\(packed.name) has a grant, and the platform's events reach no canary; an admin can "
                + "deploy it without --watch"
        )
    }

    func runCanary(percent: Int, for duration: Duration) throws(Failure) {
        RolloutWatch.catchInterruptions()
        let started: ActivatedFunction = try deployer.doors.call { client throws(ClientError) in
            try client.startCanary(
                packed.name,
                percent: percent,
                digest: packed.digest,
                region: options.region ?? "*",
                isWatched: true
            )
        }
        note(
            "watching version \(packed.digest.prefix(12)) of \(packed.name) as a canary "
                + "(\(percent)%\(started.trial?.regionWords ?? "")) for \(options.watch ?? "")"
        )
        try conclude(started.generation, follow(started.generation, for: duration, judge: judge))
    }

    private func judge(_ poll: Poll) -> RolloutResult? {
        let results: ResponseRow = poll.results
        let summary: String = results.text("summary")
        let missing: [String] = results.texts("missing")
        for node in missing where poll.row.unreported.contains(node) {
            Terminal.noteOnce("warning: \(node) does not report, which prevents the promotion")
        }
        guard missing.isEmpty, .milliseconds(results.number("oldest_report_ms")) < poll.overtime
        else {
            let doubt: String =
                missing.isEmpty
                ? "the last reports did not arrive"
                : "these nodes did not run it or did not report: " + missing.joined(separator: ", ")
            return poll.isLast ? RolloutResult(.inconclusive, doubt) : nil
        }
        let errors: Int64 = max(results.number("failed"), results.number("responses_5xx"))
        let needed: Int64 = max(options.minCalls ?? 20, errors)
        guard results.number("calls") - errors >= needed else {
            let lack: String = "too few calls succeeded (\(needed) needed): \(summary)"
            return RolloutResult(.inconclusive, lack)
        }
        return RolloutResult(.promoted, summary)
    }

    /// The options of an activation that must follow this generation, or with nil any.
    func guarded(_ generation: Int64?) -> ActivationOptions {
        ActivationOptions(
            requiresSecrets: requiresSecrets,
            keepsGrant: keepsGrant,
            generation: generation
        )
    }

    /// Promotes or ends the canary or shadow, and reports that.
    ///
    /// Without a promotion, an earlier canary resumes, unless another command has intervened.
    func conclude(
        _ generation: Int64,
        _ judged: RolloutResult,
        resuming earlier: (canary: TrialRow, active: String?)? = nil
    ) throws(Failure) {
        var result: RolloutResult = judged
        if judged.outcome == .promoted {
            do {
                // `force` also waives errors, which `follow` has checked in its last reading.
                let done: Deployment = try deployer.change { client throws(ClientError) in
                    try client.promoteFunction(
                        packed.name,
                        isForced: judged.permitsLoss,
                        guarded(generation)
                    )
                }
                return report(done, result)
            } catch {
                // Only a refusal proves that the version was not promoted.
                guard error.code == .usage else {
                    throw unconfirmed("the promotion is not confirmed (\(error.description))")
                }
                let isBad: Bool = try activation().map { isUnhealthy($0, isOver: true) } ?? false
                result = RolloutResult(isBad ? .unhealthy : .inconclusive, error.description)
            }
        }
        let row: ActivationRow = try end(generation, because: result.reason)
        if row.reverted == packed.digest, result.outcome != .unhealthy {
            let votes: String = row.votes.joined(separator: "; ")
            result = RolloutResult(.unhealthy, "nodes reported " + votes)
        } else if [row.digest, row.trial?.digest].contains(packed.digest) {
            result.reason += "; the version still runs, as another command has requested"
        }
        var running: ActivatedFunction = row.activated
        if let (canary, active) = earlier, row.generation == generation + 1, row.trial == nil,
            row.digest == active, row.reverted != canary.digest,
            canary.digest != packed.digest || result.outcome != .unhealthy
        {
            do {
                running = try deployer.doors.call { client throws(ClientError) in
                    try client.startCanary(
                        packed.name,
                        percent: Int(canary.percent),
                        digest: canary.digest,
                        region: canary.region
                    )
                }
            } catch { note("warning: the earlier canary has not resumed: \(error.description)") }
        }
        report(try deployer.proved(running), result)
    }

    /// Reports a version that was refused before it ran.
    func refuse(_ result: RolloutResult) throws(Failure) {
        let unchanged: ActivatedFunction =
            try activation()?.activated ?? ActivatedFunction(neverActivated: packed.name)
        report(Deployment(activated: unchanged, places: [], millis: deployer.millis), result)
    }

    func activation() throws(Failure) -> ActivationRow? {
        try listing().activations.first { $0.name == packed.name }
    }

    func listing() throws(Failure) -> FunctionListing {
        try deployer.doors.call { client throws(ClientError) in try client.functions() }
    }

    private func isUnhealthy(_ row: ActivationRow, isOver: Bool) -> Bool {
        let verdict: String = row.results?["verdict"] ?? "not_worse"
        return row.reports.contains { $0.digest == packed.digest && $0.isBroken }
            || verdict != "not_worse" && (verdict != "worse" || isOver)
    }

    private func unconfirmed(_ problem: String) -> Failure {
        Failure(.unreachable, "\(problem); see `quell fn status \(packed.name)`")
    }

    /// Reads the nodes' results until `judge` returns one, or the version has too many errors.
    func follow(
        _ generation: Int64,
        for duration: Duration,
        reportWait: Duration = RolloutWatch.reportWait,
        judge: (Poll) -> RolloutResult?
    ) -> RolloutResult {
        var last: Poll?
        for round in Polling(for: duration + reportWait, every: .milliseconds(500)) {
            let (overtime, isLast): (Duration, Bool) = (round.elapsed - duration, round.isLate)
            let found: FunctionListing? = try? listing()
            if RolloutWatch.isInterrupted.load(ordering: .relaxed) {
                return RolloutResult(.inconclusive, "the command was interrupted")
            }
            // A node that restarts must not end the rollout.
            guard let found, let row = found.activations.first(where: { $0.name == packed.name }),
                row.generation >= generation
            else { continue }
            guard row.generation == generation, row.trial?.digest == packed.digest,
                row.granted == nil || row.trial?.kind == "shadow", let results = row.results
            else { return .overtaken }
            last = Poll(
                node: found.node,
                row: row,
                results: results,
                overtime: overtime,
                isLast: isLast
            )
            let judged: RolloutResult? = last.flatMap(judge)
            // No --accept permits these errors, so the refusal must not offer one.
            let isFinal: Bool = judged?.outcome == .unhealthy && judged?.acceptance == nil
            if !isFinal, isUnhealthy(row, isOver: overtime >= .zero) {
                return RolloutResult(.unhealthy, results.text("summary"))
            }
            if let judged { return judged }
        }
        // An older reading can explain a refusal, but cannot justify a promotion.
        last?.isLast = true
        if let judged = last.flatMap(judge), judged.outcome != .promoted { return judged }
        return RolloutResult(.inconclusive, "the cluster returned no results")
    }

    /// Ends the canary or shadow unless the voters or another command have; returns what runs then.
    func end(_ generation: Int64, because reason: String) throws(Failure) -> ActivationRow {
        var last: String = "no node confirmed the end"
        for _ in Polling(for: .seconds(30), every: .milliseconds(250)) {
            do {
                let listing: FunctionListing = try self.listing()
                let row: ActivationRow? = listing.activations.first { $0.name == packed.name }
                if let row, row.generation > generation {
                    // A node that is cut off lists its own write, but does not switch to it.
                    if !row.lagging.contains(listing.node) { return row }
                    continue
                }
                _ = try deployer.doors.call { client throws(ClientError) in
                    try client.rollBackFunction(packed.name, to: nil, .init(generation: generation))
                }
            } catch { last = error.description }
        }
        throw unconfirmed("\(reason); the canary or shadow may still run (\(last))")
    }

    func report(_ deployment: Deployment, _ result: RolloutResult) {
        var done: Deployment = deployment
        done.verdict = [
            ("outcome", .string("\(result.outcome)")), ("reason", .string(result.reason)),
        ]
        if let option = result.acceptance { done.verdict.append(("accept", .string(option))) }
        let words: String =
            "version \(packed.digest.prefix(12)) of \(packed.name): \(result.reason)"
        guard result.outcome != .promoted else {
            note("promoted \(words)")
            return done.report(isJSON: isJSON)
        }
        var text: String = "did not promote \(words)"
        let isUnhealthy: Bool = result.outcome == .unhealthy
        // A comparison has printed its findings, and `fn status` no longer has them.
        if result.acceptance == nil, isUnhealthy || options.watch != nil {
            text += "; see `quell fn \(isUnhealthy ? "logs" : "status") \(packed.name)`"
        }
        done.report(
            isJSON: isJSON,
            failure: (isUnhealthy || !requiresEvidence ? .no : .passing, text)
        )
    }
}
