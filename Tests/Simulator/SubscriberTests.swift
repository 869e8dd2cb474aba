// Preferences and domain rules in simulated clusters: the rules hold, and each seeded bug is found.

import Foundation
import Testing

@testable import Cluster

struct SubscriberTests {
    static let bugs: [SeededBugs.Bug] = [
        .wideRecordExpanded, .exceptionInTopicRecord, .exceptionSharedByScopes,
        .exceptionSharedByReasons, .exceptionAnswersWideCheck, .undoHonoursExceptions,
        .exceptionSkipsFilter, .putRereadsRecords, .offSkippedWhenStopped,
        .liftsBeforeOptOutsDurable, .firstConsentInTopicRecord, .putLiftsAnyReason, .mailLinkLifts,
        .domainIsLiteralAddress, .enabledInOneStep, .cacheIgnoresDomainAge,
    ]

    /// Where the search starts, for the bugs that the first seeds do not show.
    static let findingSeeds: [SeededBugs.Bug: UInt64] = [
        .exceptionInTopicRecord: 37, .exceptionSharedByScopes: 37, .undoHonoursExceptions: 9,
        .liftsBeforeOptOutsDurable: 145, .enabledInOneStep: 15, .cacheIgnoresDomainAge: 22,
    ]

    @Test("no opt-out is lost, and a topic that is taken back is allowed")
    func rulesHold() {
        let asked: String? = ProcessInfo.processInfo.environment["QUELL_SUBSCRIBER_SEEDS"]
        var (exceptionsCount, denialsCount) = (0, 0)
        let count: UInt64 = asked.flatMap { UInt64($0) } ?? 20
        // In seed 218, two nodes join at once, and one has consents from before a crash.
        for seed in Set(0..<count).union([218]).sorted() {
            let subscribers = Subscribers(seed: seed, bug: nil)
            let violation: String? = subscribers.run()
            #expect(violation == nil, "seed \(seed)\n\(subscribers.summary)")
            exceptionsCount += subscribers.wishes.exceptionsCount
            denialsCount += subscribers.wishes.domainDenialsCount
        }
        #expect(exceptionsCount > 0 && denialsCount > 0)
    }

    @Test("a rule of preferences or domains that is left out is found", arguments: bugs)
    func seededBugs(_ bug: SeededBugs.Bug) {
        let first: UInt64 = Self.findingSeeds[bug] ?? 0
        for seed in first..<first + 400 {
            guard let violation = Subscribers(seed: seed, bug: bug).run() else { continue }
            #expect(Subscribers(seed: seed, bug: nil).run() == nil, "seed \(seed) without the bug")
            return print("\(bug.rawValue): seed \(seed), \(violation.prefix(40))")
        }
        Issue.record("\(bug.rawValue) is not found")
    }
}
