// Purges in simulated clusters: the rules hold, and each wrong rule is found.

import Foundation
import Testing

@testable import Cluster

/// A rule of purges that a simulation leaves out.
enum WrongPurgeRule: Hashable {
    case bug(SeededBugs.Bug)
    case mistake(PurgeMistake)

    /// Few worlds have a comparison that outlives an order; `SimulatorTests` runs one.
    static let all: [WrongPurgeRule] =
        SeededBugs.Bug.ofPurges.filter { $0 != .comparisonOutlivesOrder }.map(WrongPurgeRule.bug)
        + PurgeMistake.allCases.map(WrongPurgeRule.mistake)

    /// Whether a world has the parts that the rule is about.
    fileprivate func applies(to swarm: Swarm) -> Bool {
        guard swarm.votersCount > 1 else { return false }
        let restarts: Bool = swarm.faults.contains(.crash)
        return switch self {
        case .bug(.purgesBeforeOrderStored): swarm.checkpointMillis > 100
        case .bug(.purgesOnlyOnArrival): restarts && swarm.purgedRowsCount == 1
        case .bug(.comparesWhilePurging):
            swarm.repairMillis == 300 && swarm.writeMillis <= 20 && swarm.delayMicros >= 5_000
        case .bug(.comparesAcrossOrders):
            swarm.repairMillis == 300 && restarts && swarm.purgedRowsCount > 2
        case .bug(.pullBlanksPurged), .bug(.pullSkipsPurged): restarts && swarm.repairMillis == 0
        case .bug(.purgedTenantVouched): swarm.cachesCount > 0
        case .mistake(.lateWriteRefused): swarm.cachesCount > 0 && swarm.cacheWrites
        case .mistake(.digestNotUpdated): swarm.repairMillis > 0
        case .mistake(.damagedNodeWaits): swarm.damageMillis > 0
        default: true
        }
    }

    /// The first seed to try, and words of the violation that the rule must cause.
    fileprivate var finding: (seed: UInt64, words: String) {
        switch self {
        case .bug(.purgesBeforeOrderStored): (2_005, "neither a record nor the order")
        case .bug(.purgesBeforeWorkersKnow): (2_000, "allows")
        case .bug(.purgesOnlyOnArrival): (2_001, "has rows")
        case .bug(.comparesWhilePurging): (2_039, "lacks a purged record")
        case .bug(.comparesAcrossOrders): (2_824, "lacks a purged record")
        case .bug(.pullBlanksPurged): (2_004, "held: ")
        case .bug(.pullSkipsPurged): (2_004, "not healed")
        case .bug: (2_002, "allows")
        case .mistake(.lateWriteRefused): (2_000, "owes writes")
        case .mistake(.dropsOnlyOwnWrites): (2_000, "has rows")
        case .mistake(.digestNotUpdated): (2_001, "for damage")
        case .mistake(.damagedNodeWaits): (2_012, "not healed")
        case .mistake(.indexNotSwept): (2_000, "the index of")
        }
    }
}

private func purging(_ seed: UInt64) -> Swarm {
    var swarm: Swarm = Swarm(seed: seed)
    swarm.addPurges(seed)
    return swarm
}

struct PurgeTests {
    @Test("no purge allows mail, leaves data behind or harms another tenant")
    func rulesHold() {
        let asked: [UInt64] = (ProcessInfo.processInfo.environment["QUELL_PURGE_SEEDS"] ?? "")
            .split(separator: ":").compactMap { UInt64($0) }
        let (first, count): (UInt64, UInt64) = asked.count == 2 ? (asked[0], asked[1]) : (2_000, 24)
        var campaign: Campaign = Campaign()
        for seed in first..<first + count {
            let outcome: Outcome = simulate(purging(seed), seed: seed)
            campaign.add(outcome)
            #expect(outcome.violation == nil)
        }
        guard asked.isEmpty else { return print(campaign.summary) }
        for state in [Rare.purgeFinished, .purgeResumed, .orderPulled] {
            #expect(campaign.reached[state] != nil, "\(state)")
        }
    }

    @Test("a wrong rule of purges is found", arguments: WrongPurgeRule.all)
    func wrongRules(_ rule: WrongPurgeRule) {
        let only: String? = ProcessInfo.processInfo.environment["QUELL_BUG"]
        guard only.map({ "\(rule)".contains($0) }) ?? true else { return }
        let seeds = (rule.finding.seed...).lazy.filter { rule.applies(to: purging($0)) }
        for seed in seeds.prefix(12) {
            var right: Swarm = purging(seed)
            right.healingRoundsLimit = 12
            var wrong: Swarm = right
            switch rule {
            case .bug(let bug): wrong.bugs = [bug]
            case .mistake(let mistake): wrong.purgeMistake = mistake
            }
            // The same world must heal in time with the right rule.
            guard let violation = simulate(wrong, seed: seed).violation,
                violation.contains(rule.finding.words), simulate(right, seed: seed).violation == nil
            else { continue }
            return print("\(rule): \(violation.prefix { $0 != "\n" })")
        }
        Issue.record("\(rule) is not found")
    }
}
