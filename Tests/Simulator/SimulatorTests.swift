// Whole clusters in simulated time (DESIGN 14).
//
//     swift test --filter SimulatorTests                      60 seeds, past failures, seeded bugs
//     QUELL_SEED=17 swift test --filter SimulatorTests        one seed, again; see Trim.swift
//     QUELL_SIM_SECONDS=600 swift test --filter SimulatorTests    a campaign (make sim); with
//                                                             QUELL_SIM_CORRUPTION=1 only seeds
//                                                             that corrupt records
//     QUELL_SCAN_SEEDS=500 swift test --filter SimulatorTests/scans    more worlds with scans
//     QUELL_BUG_SEEDS=1000 swift test --filter SimulatorTests     each seeded bug from seed 0 on;
//                                                             with QUELL_BUG that one alone
//
// Whatever fails is made small before it is reported, and the report ends in the line that runs the
// small one again.

import Foundation
import Testing

@testable import Cluster

private let environment = ProcessInfo.processInfo.environment

private func number(_ name: String) -> UInt64? { environment[name].flatMap { UInt64($0) } }

/// The one failure that somebody wants to see again.
private var isRerun: Bool { environment["QUELL_SEED"] != nil }

/// The words of each line of Seeds.txt.
private func seedLines() throws -> [[Substring]] {
    let path = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Seeds.txt")
    return try String(contentsOf: path, encoding: .utf8).split(separator: "\n").map {
        $0.split(separator: " ")
    }
}

/// Seeds that once failed, oldest first; what follows the number is the reason.
private func pastSeeds() throws -> [UInt64] { try seedLines().compactMap { UInt64($0[0]) } }

/// A seed that finds soon that a rule is left out: the others pass, or run for long.
///
/// - Returns: 0 where Seeds.txt names none, and nil where it says that all of them take too long.
private func findingSeed(_ bug: SeededBugs.Bug) throws -> UInt64? {
    guard let line = try seedLines().first(where: { $0[0] == bug.rawValue }) else { return 0 }
    return line.count > 1 ? UInt64(line[1]) : nil
}

/// Runs a seed twice; what differs is a bug of the simulator.
private func twice(_ seed: UInt64, bug: SeededBugs.Bug? = nil, _ trim: Trim = Trim()) -> Outcome {
    let outcome = simulate(seed: seed, bug: bug, trim)
    let again = simulate(seed: seed, bug: bug, trim)
    #expect(outcome.hash == again.hash, "seed \(seed) is not the same twice")
    return outcome
}

/// Reports a failure, as small as it gets within seconds.
private func report(_ seed: UInt64, _ outcome: Outcome) {
    guard let violation = outcome.violation else { return }
    var shrinker = Shrinker(seed: seed, outcome)
    shrinker.run()
    Issue.record(
        """
        \(violation)
        \(outcome.size); after \(shrinker.runsCount) runs: \(shrinker.outcome.size)
        \(shrinker.outcome.violation ?? "")
        again: \(shrinker.line)
        """
    )
}

@Suite struct SimulatorTests {
    /// Worlds of each half, each run twice: half a minute of a debug build. A campaign runs more.
    private static let seedsCount: UInt64 = 30

    @Test("no seed breaks a promise, and each is the same twice", arguments: [0, 1] as [UInt64])
    func seeds(half: UInt64) throws {
        guard !isRerun, number("QUELL_SIM_SECONDS") == nil else { return }
        for seed in 0..<Self.seedsCount {
            let outcome = twice(2 * seed + half)
            report(2 * seed + half, outcome)
        }
    }

    @Test("repair breaks no promise, and is clean under writes")
    func cuts() {
        guard !isRerun, number("QUELL_SIM_SECONDS") == nil else { return }
        var campaign = Campaign()
        let seeds = (Swarm.firstSeedWithVerdicts...).lazy
            .filter { Swarm(seed: $0).repairMillis > 0 }
        for seed in seeds.prefix(12) {
            let outcome = simulate(seed: seed)
            campaign.add(outcome)
            report(seed, outcome)
        }
        #expect(campaign.reached[.cleanUnderWrites] != nil)
    }

    @Test("corrupt records break no promise, and are mended")
    func corruption() {
        guard !isRerun, number("QUELL_SIM_SECONDS") == nil else { return }
        var campaign = Campaign()
        let seeds = (Swarm.firstSeedWithVerdicts...).lazy.filter { Swarm(seed: $0).corrupts }
        for seed in seeds.prefix(8) {
            let outcome = simulate(seed: seed)
            campaign.add(outcome)
            report(seed, outcome)
        }
        #expect(campaign.reached[.corruptWhileRunning] != nil)
        #expect(campaign.reached[.trustedAgain] != nil)
    }

    @Test("scans through cache nodes break no promise")
    func scans() {
        guard !isRerun, number("QUELL_SIM_SECONDS") == nil else { return }
        var campaign = Campaign()
        let seeds = (Swarm.firstSeedWithScans...).lazy.filter { Swarm(seed: $0).cachesCount > 0 }
        for seed in seeds.prefix(Int(number("QUELL_SCAN_SEEDS") ?? 8)) {
            let outcome = simulate(seed: seed)
            campaign.add(outcome)
            report(seed, outcome)
        }
        #expect(campaign.reached[.scanAllowed] != nil)
        #expect(campaign.reached[.scanDenied] != nil)
    }

    @Test("the seed that QUELL_SEED names, with what the other variables leave out")
    func again() throws {
        guard let seed = number("QUELL_SEED") else { return }
        let trim = try Trim(environment: environment)
        let bug = environment["QUELL_BUG"].flatMap(SeededBugs.Bug.init(rawValue:))
        let outcome = twice(seed, bug: bug, trim)
        print("seed \(seed): \(outcome.size), \(Swarm(seed: seed, trim, bug: bug))")
        if let violation = outcome.violation { Issue.record("\(violation)") }
    }

    @Test("seeds that failed once never fail again")
    func past() throws {
        guard !isRerun else { return }
        let seeds = try pastSeeds()
        #expect(!seeds.isEmpty)
        for seed in seeds { report(seed, simulate(seed: seed)) }
    }

    @Test("a campaign finds nothing and reaches every rare state")
    func campaign() {
        guard let seconds = number("QUELL_SIM_SECONDS") else { return }
        let first = number("QUELL_SIM_FIRST") ?? 1_000_000
        let end = ContinuousClock.now + .seconds(seconds)
        var campaign = Campaign()
        let isNarrow = environment["QUELL_SIM_CORRUPTION"] != nil
        var skipped = 0
        var drills: Int = 0
        while ContinuousClock.now < end, campaign.violations.count < 20 {
            let seed = first + UInt64(campaign.seeds + skipped)
            if isNarrow, !Swarm(seed: seed).corrupts {
                skipped += 1
                continue
            }
            let outcome = simulate(seed: seed)
            campaign.add(outcome)
            report(seed, outcome)
            if !isNarrow, seed % 8 == 1 {
                // With 10% message loss, a witness world can miss its deadline to report a loss.
                let stories: [EdgeStory] = EdgeStory.allCases.filter { $0 != .witness }
                let story: EdgeStory = stories[Int(seed / 8) % stories.count]
                if let violation: String = story.violation(number: seed) {
                    campaign.violations.append(violation)
                    Issue.record("\(violation)")
                }
            }
            if !isNarrow, seed % 8 == 3, let violation = LineStory.violation(seed: seed / 8) {
                campaign.violations.append(violation)
                Issue.record("\(violation)")
            }
            guard !isNarrow, seed % 2 == 0 else { continue }
            drills += 1
            guard let violation: String = Drill.random(seed: seed).violation else { continue }
            campaign.violations.append(violation)
            Issue.record(
                "\(violation)\nagain: QUELL_DRILL_SEEDS=\(seed):1, with --filter ExitTests"
            )
        }
        print(campaign.summary + "\ndrills: \(drills)")
        #expect(isNarrow || campaign.unreached.isEmpty)
    }

    /// Failures of more steps are made smaller with `QUELL_BUG_SEEDS` alone.
    private static let shrunkSteps = 2_000

    @Test("a rule that is left out is found", arguments: SeededBugs.Bug.allCases)
    func seededBugs(_ bug: SeededBugs.Bug) throws {
        guard !isRerun, number("QUELL_SIM_SECONDS") == nil else { return }
        guard environment["QUELL_BUG"].map({ $0 == bug.rawValue }) ?? true else { return }
        let searched = number("QUELL_BUG_SEEDS")
        guard let first = try searched == nil ? findingSeed(bug) : 0 else { return }
        let count: Int = Int(searched ?? 60)
        let began = ContinuousClock.now
        let seeds = (first...).lazy.filter { (seed: UInt64) -> Bool in
            // Their rules are not at work without any.
            let swarm = Swarm(seed: seed, Trim(), bug: bug)
            if SeededBugs.Bug.ofCaches.contains(bug), swarm.cachesCount == 0 { return false }
            if SeededBugs.Bug.ofCuts.contains(bug), !swarm.comparesOnly { return false }
            return !SeededBugs.Bug.ofCorruption.contains(bug) || swarm.corrupts
        }
        for seed in seeds.prefix(count) {
            let outcome = simulate(seed: seed, bug: bug)
            guard let violation = outcome.violation else { continue }
            print("\(bug.rawValue): seed \(seed), \(ContinuousClock.now - began)")
            print("    \(violation.split(separator: "\n")[0])")
            // Each try of the shrinker is a run like this one.
            guard searched != nil || outcome.steps < Self.shrunkSteps else { return }
            return shrinks(seed, bug, outcome, runs: searched == nil ? 24 : 2_000)
        }
        Issue.record("\(bug.rawValue) is not found in \(count) worlds from seed \(first)")
    }

    /// The small failure is none but the large one, and its line leads back to it.
    ///
    /// - Parameter runs: so many, however long they take: the same on every machine.
    private func shrinks(_ seed: UInt64, _ bug: SeededBugs.Bug, _ outcome: Outcome, runs: Int) {
        var shrinker = Shrinker(seed: seed, bug: bug, outcome, seconds: 600, runs: runs)
        shrinker.run()
        let small = shrinker.outcome
        print("    \(outcome.size)\n    \(small.size), \(shrinker.runsCount) runs")
        print("    \(shrinker.line)")
        #expect(small.kind == outcome.kind)
        // Fewer parts, though not always fewer steps: a node that no longer crashes goes on.
        #expect(small.partsCount < outcome.partsCount)
        let variables = shrinker.line.split(separator: " ").compactMap { word in
            let sides = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return sides.count == 2 ? (String(sides[0]), String(sides[1])) : nil
        }
        do throws(TrimError) {
            let read = try Trim(environment: Dictionary(variables) { _, last in last })
            #expect(read == shrinker.trim)
            #expect(simulate(seed: seed, bug: bug, read).violation == small.violation)
        } catch { Issue.record("the line cannot be read: \(error.word)") }
    }
}
