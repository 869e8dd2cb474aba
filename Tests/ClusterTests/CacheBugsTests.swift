// Seeded bugs of cache nodes that no early seed of the Simulator meets: each is planted here, and
// the story that guards its rule must fail.

import Testing

@testable import Cluster

@Suite struct CacheBugsTests {
    /// What the machines of those stories leave out.
    @TaskLocal static var planted = SeededBugs()

    private static let stories: [SeededBugs.Bug: @Sendable () throws -> Void] = [
        .hedgeResetsTime: { CacheTests().hedgeKeepsTime() },
        .clockOfTurnBefore: { try HolderTests().leaseFirst() },
        .marksBeforeLease: { try HolderTests().leaseFirst() },
        .clocksNotCompared: { CacheTests().holderStoodStill() },
        .denyUntilNews: { CacheTests().joinsQuestions() },
        .beatWithoutCount: { CacheTests().gap() },
        .droppedAfterRefusal: { OutboxTests().kept() },
        .respondsBeforeCommit: { OutboxTests().persistent() },
        .localOnAnyDisk: { OutboxTests().kept() },
        .deletedOnceSent: { OutboxTests().kept() },
        .deletedOnRefusal: { OutboxTests().kept() },
        .repeatKeepsOldID: { OutboxTests().repeated() },
        .deletedByRecordKey: { OutboxTests().earlierAnswer() },
        .noFailover: { CacheWritesTests().withoutLease() },
        .noDenialAfterRestart: { OutboxTests().found() },
        .scanCountedFromArrival: { try ScanTests().age() },
        .scanStalenessLeftOut: { try ScanTests().withoutLease() },
        .scanBeforeLease: { try ScanTests().upstreamTakesLeaseFirst() },
        .scanNeverAges: { try ScanTests().age() },
        .scanIgnoresPromises: { try ScanTests().ownOptOuts() },
        .scanOfOtherQueries: { try ScanTests().changedQueries() },
        .scanEvicts: { try ScanTests().neverEvicts() },
    ]

    @Test("a rule that is left out fails its story", arguments: Array(stories.keys))
    func found(_ bug: SeededBugs.Bug) {
        Self.$planted.withValue(SeededBugs([bug])) {
            withKnownIssue { try Self.stories[bug]?() }
        }
    }
}
