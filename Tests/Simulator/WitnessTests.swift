// Restarts and rollbacks while witness files are hidden; `QUELL_WITNESS_SEEDS=200` runs more seeds.
//
// Two worlds share a seed up to a snapshot. The first continues, and fills its witness files. The
// second restarts from the snapshot with those files, which is a rollback of every disk.

import Foundation
import Suppression
import Testing

@testable import Cluster

/// One world in which every voter has a witness file.
private struct Story {
    let world: World
    let isRequired: Bool
    private var dice: Dice

    var voters: [Shell] { Array(world.shells.prefix(world.swarm.votersCount)) }

    /// Runs with the seed's faults and hidden files, until every voter has written its file.
    init(seed: UInt64, bug: WitnessGuard.Bug?, gateBug: SeededBugs.Bug? = nil) {
        var swarm: Swarm = Swarm(seed: seed, Trim(), bug: nil)
        let ofDisks: [Fault] = [.wipe, .restore, .rollback, .siege]
        swarm.faults.removeAll(where: ofDisks.contains)
        swarm.votersCount = [3, 3, 1, 5, 3][Int(seed % 5)]
        (swarm.edgesCount, swarm.writeMillis, swarm.checkMillis) = (1, 150, 50)
        (swarm.commandMillis, swarm.repairMillis, swarm.damageMillis) = (0, 0, 0)
        swarm.lateMillis = 0
        swarm.prepareCachesForRecovery()
        swarm.stops = nil
        swarm.bugs = gateBug.map { [$0] } ?? []
        world = World(seed: seed, swarm)
        isRequired = seed % 3 != 1
        let isDefault: Bool = seed % 3 == 2
        dice = Dice(seed: seed ^ 0x7769_746e_6573)
        for shell in voters {
            shell.witnessDisk = WitnessDisk(isRequired: isRequired, isDefault: isDefault, bug: bug)
            hide(shell, millis: 0...800)
        }
        world.run(until: 1_000 * millisecond)
        world.isCalm = true
        for shell in world.shells { (shell.crashesAfter, shell.failsNextCommit) = (nil, false) }
        expect("the files are never written") { $0.witnessDisk?.isRecorded == true && serves($0) }
    }

    /// Restarts each voter without its file, and then all of them with late files.
    mutating func restartWithoutLoss() {
        for shell in voters where voters.count > 1 {
            hide(shell, millis: 100_000...100_000)
            restart(shell)
            expect("a rolling restart stops", serves)
        }
        for shell in voters {
            hide(shell, millis: 0...800)
            restart(shell)
        }
        expect("a full restart stops", serves)
        for shell in voters where voters.count > 1 && shell.witnessDisk?.isDefault == true {
            shell.witnessDisk?.file = nil
            restart(shell)
            expect("a lost default file stays lost") { $0.witnessDisk?.file != nil && serves($0) }
        }
        if world.ledger.violation == nil { world.heal() }
    }

    /// Continues until every file lists a write that no disk has now, and returns the files.
    func laterFiles() -> [Testimony?] {
        let writer: Shell = voters[0]
        guard let core: Core = writer.core else { return [] }
        let dot: Dot = Dot(origin: core.own, sequence: core.nextDotSequence)
        expect("the files miss a write") { shell in
            if shell.witnessDisk?.file?.durable.highest(of: dot.origin) ?? 0 >= dot.sequence {
                return true
            }
            let optOut: Draft = .stated(world.key(0), source: .oneClick)
            if world.now >= writer.pausedUntil { world.request(writer, [optOut], .strict) }
            return false
        }
        return voters.map { $0.witnessDisk?.file }
    }

    /// Restarts all nodes with files from the future.
    mutating func rollBack(from files: [Testimony?]) {
        for (shell, file) in zip(voters, files) {
            shell.witnessDisk?.file = file
            hide(shell, millis: 1_200...2_000)
        }
        for shell in world.shells { restart(shell) }
        if world.swarm.reachesEdge { stepClocks() }
        expect("the loss is never reported", hasLoss: true) { shell in
            if isRequired, world.shells.contains(where: { $0.core?.lease.asOfNanos != nil }) {
                world.ledger.fail("witness: rolled-back voters confirm a lease")
            }
            return shell.witnessDisk?.hearing.upheld != nil
        }
    }

    /// Time synchronization sets the clocks forward just after the start.
    private func stepClocks() {
        let end: UInt64 = world.now + World.witnessPatienceNanos * 98 / 100
        for shell in voters { shell.witnessDisk?.waitsUntil = end }
        world.run(until: world.now + 5 * millisecond)
        for shell in voters { shell.clock.step(byMillis: 3_600_000) }
    }

    private func serves(_ shell: Shell) -> Bool {
        shell.core?.awaitsWitness == false && shell.core?.lease.asOfNanos != nil
    }

    private mutating func hide(_ shell: Shell, millis: ClosedRange<UInt64>) {
        let disguises: [WitnessGuard.Reading] = [.missing, .missing, .unreadable, .pending]
        shell.witnessDisk?.disguise = dice.one(of: disguises)
        shell.witnessDisk?.hiddenUntil = world.now + dice.within(millis) * millisecond
    }

    private func restart(_ shell: Shell) {
        world.crash(shell)
        world.timeline.at(world.now + millisecond, .start(shell.index, life: shell.life))
    }

    /// Runs until `isDone` holds for every voter, for at most 15 simulated seconds.
    private func expect(_ failure: String, hasLoss: Bool = false, _ isDone: (Shell) -> Bool) {
        for _ in 0..<150 where world.ledger.violation == nil {
            if !hasLoss, voters.contains(where: { $0.witnessDisk?.hearing.upheld != nil }) {
                return world.ledger.fail("witness: a loss is reported without a rollback")
            }
            if voters.allSatisfy(isDone) { return }
            world.run(until: world.now + 100 * millisecond)
        }
        if world.ledger.violation == nil { world.ledger.fail("witness: \(failure)") }
    }
}

@Suite struct WitnessTests {
    func violation(seed: UInt64, bug: WitnessGuard.Bug?, gateBug: SeededBugs.Bug? = nil) -> String?
    {
        var original: Story = Story(seed: seed, bug: bug, gateBug: gateBug)
        var snapshot: Story = Story(seed: seed, bug: bug, gateBug: gateBug)
        snapshot.rollBack(from: original.laterFiles())
        if snapshot.world.ledger.violation == nil { original.restartWithoutLoss() }
        return original.world.ledger.violation ?? snapshot.world.ledger.violation
    }

    @Test("hidden witness files neither hide a rollback nor stop a rolling restart")
    func guarded() {
        let wanted: String = ProcessInfo.processInfo.environment["QUELL_WITNESS_SEEDS"] ?? ""
        for seed in 0..<(UInt64(wanted) ?? 15) {
            #expect(violation(seed: seed, bug: nil) == nil, "seed \(seed)")
        }
    }

    @Test("seed 78, whose pulls lose pages again and again, needs the pages that did arrive")
    func lostPages() {
        #expect(violation(seed: 78, bug: nil) == nil)
        #expect(violation(seed: 78, bug: nil, gateBug: .slowPageDiscarded) != nil)
    }

    @Test("each seeded bug is found", arguments: WitnessGuard.Bug.allCases)
    func seeded(bug: WitnessGuard.Bug) {
        let symptom: String =
            switch bug {
            case .missingIsNew, .requiredTimesOut, .confirmsWhileLacking: "confirm a lease"
            case .readsOnce: "overwrites the evidence"
            case .ignoresOtherVoters: "a rolling restart stops"
            }
        let isFound: Bool = (UInt64(0)..<15).contains { seed in
            violation(seed: seed, bug: bug)?.contains(symptom) == true
        }
        #expect(isFound)
    }
}
