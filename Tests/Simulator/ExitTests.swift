// Every state of distrust has an exit. `QUELL_DRILL_SEEDS=FIRST:COUNT` chooses the random drills.
//
// Each story must pass, and must fail without the rule that it is about.

import Foundation
import Suppression
import Testing

@testable import Cluster

private let accept: String = "quell recover accept"

/// A scripted drill; its nodes n1, n2 and so on have the indices 0, 1 and so on.
enum ExitStory: CaseIterable {
    case returnDuringCatchUp, snapshotBesideLearner, lostDiskAndSnapshot, twoOldCopies, outdatedCopy
    case correctedClock, sharedWrongClock, movedReplica, secondDiskDuringCatchUp, twoLostDisks
    case changesOfVoters, listWithoutWrites, readmissionOfConfirmer, recoveryUnderLease
    case lostDiskDuringReadmission

    /// The first broken promise; nil if there is none.
    fileprivate func violation(bug: SeededBugs.Bug? = nil) -> String? {
        let voters: Int = self == .changesOfVoters ? 1 : 3
        let drill: Drill = Drill(seed: Self.seed, voters: voters, replicas: 5 - voters, bug: bug)
        let expected: [String] = play(drill)
        drill.serve(askingAt: 2)
        drill.expect(drill.commands == expected, "the commands are not \(expected)")
        return drill.violation
    }

    /// A seed that deals five nodes, so that clients use all of them.
    private static let seed: UInt64 =
        (UInt64(0)...).first { Swarm(seed: $0).votersCount + Swarm(seed: $0).edgesCount == 5 } ?? 0

    /// Returns the commands that must be named afterwards.
    private func play(_ drill: Drill) -> [String] {
        switch self {
        case .returnDuringCatchUp: drill.returnDuringCatchUp()
        case .snapshotBesideLearner: drill.snapshotBesideLearner()
        case .lostDiskAndSnapshot: drill.lostDiskAndSnapshot()
        case .twoOldCopies: drill.useOldCopies(of: [0, 1])
        case .outdatedCopy: drill.useOldCopies(of: [1])
        case .correctedClock: drill.correctedClock()
        case .sharedWrongClock: drill.sharedWrongClock()
        case .movedReplica: drill.movedReplica()
        case .secondDiskDuringCatchUp: drill.secondDiskDuringCatchUp()
        case .twoLostDisks: drill.twoLostDisks()
        case .changesOfVoters: drill.changesOfVoters()
        case .listWithoutWrites: drill.listWithoutWrites()
        case .readmissionOfConfirmer: drill.readmissionOfConfirmer()
        case .recoveryUnderLease: drill.recoveryUnderLease()
        case .lostDiskDuringReadmission: drill.lostDiskDuringReadmission()
        }
    }
}

extension Message {
    /// Whether it carries writes, other than a voter list.
    fileprivate var hasData: Bool {
        switch self {
        case .page: true
        case .changes(let changes): changes.contains { $0.register?.name != Setting.votersName }
        default: false
        }
    }
}

extension Drill {
    /// Gives n1 an empty disk and admits it; without n2 it remains a learner.
    private func admitEmptyVoter() {
        stop(0)
        wipe(0)
        cut(0, 1)
        start(0)
        run(millis: 500)
        world.replaceAsNamed(at: self[2])
        wait("n1 is admitted") { self[0].core?.ownSlot != nil }
    }

    fileprivate func returnDuringCatchUp() -> [String] {
        admitEmptyVoter()
        stop(1)
        age(1)
        return []
    }

    fileprivate func secondDiskDuringCatchUp() -> [String] {
        admitEmptyVoter()
        stop(1)
        wipe(1)
        return [accept, "quell voters replace n2"]
    }

    /// Only n3 has accepted the readmission of n2, which would now leave n3 as the only donor.
    fileprivate func lostDiskDuringReadmission() -> [String] {
        world.drops = { message, _, _ in if case .accept = message { true } else { false } }
        world.run(.replace(slot: "n2", by: "n2"), at: self[2])
        wait("n3 has accepted") { self[2].core?.choosing.acceptor.accepted != nil }
        stop(0)
        wipe(0)
        return [accept, "quell voters replace n1"]
    }

    /// Only n1 and n2 store some opt-outs, both lose them, and no peer remembers the newer disk.
    fileprivate func snapshotBesideLearner() -> [String] {
        let snapshot: Disk = self[1].disk
        world.drops = { message, from, to in message.hasData && (from > 1) != (to > 1) }
        run(millis: 2_000)
        admitEmptyVoter()
        stop(0, 1, 2, 3, 4)
        rollBack(1, to: snapshot)
        return [accept]
    }

    fileprivate func lostDiskAndSnapshot() -> [String] {
        let snapshot: Disk = self[1].disk
        isolate(0, 1)
        run(millis: 2_000)
        stop(0, 1, 2, 3, 4)
        wipe(0)
        rollBack(1, to: snapshot)
        return [accept, "quell voters replace n1"]
    }

    fileprivate func twoLostDisks() -> [String] {
        stop(0, 1)
        wipe(0)
        wipe(1)
        return ["quell recover --from n3"]
    }

    /// Readmits each voter twice, and then gives it a disk from before that.
    fileprivate func useOldCopies(of voters: [Int]) -> [String] {
        let old: [Disk] = world.shells.map(\.disk)
        for index in voters + voters {
            stop(index)
            copy(self[index].disk, to: index)
            start(index)
            wait("a plain copy is readmitted") { self[index].core?.isSeated == true }
        }
        for index in voters { stop(index) }
        for index in voters { copy(old[index], to: index) }
        return voters.count > 1 ? [accept] : ["quell voters replace n2"]
    }

    /// While n1 is down, n2 restarts with a clock that is wrong at first.
    fileprivate func correctedClock() -> [String] {
        stop(0, 1)
        self[1].wallMillis = -Int64(Drill.hourMillis)
        start(1)
        run(millis: 3_000)
        expect(self[1].core?.isDark == true, "a wrong clock passes the downtime test")
        self[1].wallMillis = 0
        wait("n2 and n3 serve") {
            self[2].core?.lease.asOfNanos != nil && self[1].core?.isSeated == true
        }
        return []
    }

    /// An hour after n3 has continued alone, n1 and n2 return and set their clocks an hour back.
    fileprivate func sharedWrongClock() -> [String] {
        stop(0, 1)
        run(millis: 3_000)
        perform(.recoverFrom("n3"), at: self[2])
        isolate(0, 1)
        run(millis: 1_000)
        for index in [0, 1] {
            age(index)
            start(index)
        }
        run(millis: 1_000)
        for index in [0, 1] { self[index].wallMillis = -Int64(Drill.hourMillis) }
        run(millis: 5_000)
        return []
    }

    fileprivate func movedReplica() -> [String] {
        stop(3)
        copy(self[3].disk, to: 3)
        isolate(3)
        start(3)
        run(millis: 1_000)
        expect(self[3].disk.isRestored, "a replica that lacks writes may make backups")
        mend()
        wait("the doubt is gone from the disk") { !self[3].disk.isRestored }
        return []
    }

    fileprivate func changesOfVoters() -> [String] {
        let before: Int? = world.outcome.reached[.unknownForLackOfLease]
        let changes: [VoterChange] = [
            .replace(slot: "n1", by: "n2"), .add(["n1", "n3"]), .add(["n4", "n5"]),
            .remove(["n1", "n2"]), .replace(slot: "n3", by: "n1"), .remove(["n4", "n5"]),
        ]
        for change in changes {
            let generation: UInt64 = world.newestVoters.generation
            world.run(change, at: self[2])
            wait("\(change)") {
                world.newestVoters.generation == generation + 2 && world.votersDifference() == nil
            }
            run(millis: 1_000)
        }
        expect(world.outcome.reached[.unknownForLackOfLease] == before, "a check is unknown")
        return []
    }

    /// A replica gets the new voter list just before its lease expires, and nothing else.
    fileprivate func listWithoutWrites() -> [String] {
        world.drops = { message, _, to in
            if case .confirm = message { return to == 3 }
            return to == 3 && message.hasData
        }
        run(millis: 1_500)
        world.run(.add(["n4", "n5"]), at: self[2])
        wait("n4 has the list") { self[3].core?.voters.isJoint == true }
        run(millis: 1_800)
        for optOut in world.ledger.optOuts {
            let query: Query = world.question(0, about: optOut.key)
            world.timeline.at(
                world.now,
                .check(3, life: self[3].life, loop: 0, query, askedNanos: world.now)
            )
        }
        run(millis: 700)
        return []
    }

    /// The lease of n4 rests on n1, whose readmission shows that its disk may have gone back.
    fileprivate func readmissionOfConfirmer() -> [String] {
        stop(3, 0)
        cut(3, 1)
        start(3, 0)
        wait("n4 has a lease") { self[3].core?.lease.asOfNanos != nil }
        world.run(.replace(slot: "n1", by: "n1"), at: self[2])
        wait("n4 has the list") { self[3].core?.voters.generation == 2 }
        expect(self[3].core?.readLease == .void, "a readmitted voter's confirmation is kept")
        return []
    }

    fileprivate func recoveryUnderLease() -> [String] {
        wait("the operator accepts") {
            self[2].core?.voters.generation != 1 || perform(.accept, at: self[2])
        }
        wait("n4 has the list") { self[3].core?.voters.generation != 1 }
        expect(
            self[3].core?.freshness.readLease.isKept == false,
            "a lease is kept across a recovery"
        )
        return []
    }
}

@Suite struct ExitTests {
    @Test("the named commands, and no others, restore service", arguments: ExitStory.allCases)
    func story(_ story: ExitStory) { #expect(story.violation() == nil) }

    @Test(
        "each seeded bug is found",
        arguments: [
            (.learnerAlwaysCounts, .snapshotBesideLearner, "majority:"),
            (.emptyVoterCounts, .lostDiskAndSnapshot, "majority:"),
            (.outdatedCopyReadmitted, .outdatedCopy, "the commands are not"),
            (.ownClockSuffices, .sharedWrongClock, "majority:"),
            (.returningClocksCount, .sharedWrongClock, "majority:"),
            (.doubtEndsWithoutLease, .movedReplica, "may make backups"),
            (.keptLeaseRestamped, .listWithoutWrites, "S2:"),
            (.keptLeaseCountsReplaced, .readmissionOfConfirmer, "confirmation is kept"),
            (.keptLeaseSurvivesRecovery, .recoveryUnderLease, "across a recovery"),
        ] as [(SeededBugs.Bug, ExitStory, String)]
    )
    func seeded(bug: SeededBugs.Bug, story: ExitStory, symptom: String) {
        let violation: String = story.violation(bug: bug) ?? "not found"
        #expect(violation.contains(symptom))
    }

    // In the first, an unfinished readmission blocked `voters replace`. In the others, a node
    // distrusted a voter after `recover accept` for the very loss that had been accepted.
    @Test("drills that once failed", arguments: [1_000_300, 1_000_634, 1_000_848, 1_000_994])
    func kept(seed: UInt64) { #expect(Drill.random(seed: seed).violation == nil) }

    @Test("random drills end by themselves or by the named commands")
    func random() {
        let wanted: String = ProcessInfo.processInfo.environment["QUELL_DRILL_SEEDS"] ?? "0:30"
        let numbers: [UInt64] = wanted.split(separator: ":").compactMap { UInt64($0) }
        var commands: [String: Int] = [:]
        for seed in numbers[0]..<numbers[0] + numbers[1] {
            let drill: Drill = Drill.random(seed: seed)
            if let violation: String = drill.violation { Issue.record("\(violation)") }
            for command in drill.commands { commands[command, default: 0] += 1 }
        }
        print("drills: \(commands.sorted { $0.key < $1.key })")
    }
}
