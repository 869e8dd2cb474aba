// Drills from a seed: up to two disk faults, long downtimes and a wrong clock, among the seed's
// crashes and cuts.
//
// With at most one disk fault, only `voters replace` may be needed, unless another voter was
// offline for long before that disk's readmission.

import Suppression

@testable import Cluster

extension Drill {
    /// Plays the drill of a seed to its end.
    static func random(seed: UInt64) -> Drill {
        var plan: RandomDrill = RandomDrill(seed: seed)
        plan.play()
        return plan.drill
    }
}

private struct RandomDrill {
    private enum Incident: CaseIterable {
        case wipe, copy, rollBack, downtime, wrongClock, restart, replace, cut
    }

    let drill: Drill
    private var dice: Dice
    private var snapshots: [Disk]
    private var incidents: [Incident] = []
    /// The voters whose disks were wiped, copied or rolled back.
    private var faulty: [Int] = []
    /// The voters that were offline for long.
    private var returned: Set<Int> = []
    private var mayNeedRecovery: Bool

    init(seed: UInt64) {
        dice = Dice(seed: seed ^ 0x6472_696c_6c)
        let voters: Int = dice.one(of: [1, 3, 3, 3, 3, 5])
        drill = Drill(
            seed: seed,
            voters: voters,
            replicas: dice.below(2),
            bug: nil,
            hasFaults: dice.thousandths(500)
        )
        snapshots = drill.world.shells.map(\.disk)
        mayNeedRecovery = voters == 1
    }

    mutating func play() {
        let world: World = drill.world
        for _ in 0..<(2 + dice.below(5)) where world.ledger.violation == nil {
            let index: Int = dice.below(world.shells.count)
            strike(dice.one(of: Incident.allCases), index)
            drill.run(millis: dice.one(of: [20, 300, 1_500, 5_000]))
            if dice.thousandths(300) { snapshots[index] = drill[index].disk }
        }
        drill.serve(askingAt: dice.below(world.shells.count))
        drill.expect(
            mayNeedRecovery || drill.commands.allSatisfy { $0.contains("voters replace") },
            "liveness: one disk fault needs a recovery: \(incidents)"
        )
    }

    private mutating func strike(_ incident: Incident, _ index: Int) {
        let isVoter: Bool = index < drill.world.swarm.votersCount
        switch incident {
        case .wipe, .copy, .rollBack:
            // A single voter that is wiped or rolled back needs a backup or a witness.
            let isSingle: Bool = isVoter && drill.world.swarm.votersCount == 1
            guard !isVoter || faulty.count < 2, !isSingle || incident == .copy,
                snapshots[index].node == drill[index].disk.node,
                snapshots[index].notedMillis != nil
            else { return }
            loseDisk(incident, index, isVoter: isVoter)
        case .downtime:
            drill.stop(index)
            drill.age(index)
            if isVoter, faulty.contains(where: { $0 != index && !isReadmitted($0) }) {
                mayNeedRecovery = true
            }
            returned.insert(index)
            drill.run(millis: dice.one(of: [20, 3_000]))
        case .wrongClock:
            guard !incidents.contains(.wrongClock) else { return }
            drill.stop(index)
            drill[index].wallMillis = dice.one(of: [-5, 5]) * Int64(Drill.hourMillis)
        case .restart: drill.stop(index)
        case .replace:
            if drill.world.now >= drill[index].pausedUntil {
                drill.world.replaceAsNamed(at: drill[index])
            }
        case .cut:
            let other: Int = dice.below(drill.world.shells.count)
            if other != index { drill.cut(index, other) }
        }
        incidents.append(incident)
        drill.start(index)
    }

    private mutating func loseDisk(_ incident: Incident, _ index: Int, isVoter: Bool) {
        drill.stop(index)
        switch incident {
        case .wipe: drill.wipe(index)
        case .copy: drill.copy(snapshots[index], to: index)
        default: drill.rollBack(index, to: snapshots[index])
        }
        guard isVoter else { return }
        faulty.append(index)
        let isAnotherAway: Bool = returned.contains {
            $0 != index && drill[$0].core?.isSeated != true
        }
        if faulty.count > 1 || isAnotherAway { mayNeedRecovery = true }
        // The accepted risk: a rolled-back voter counts peers that are returning or copied.
        guard faulty.count > 1, incident == .rollBack || incidents.contains(.rollBack) else {
            return
        }
        var left: HeldSet = HeldSet()
        for voter in 0..<drill.world.swarm.votersCount {
            left.formUnion(drill[voter].disk.truth.held)
        }
        drill.world.ledger.forgive(outside: left)
    }

    /// Whether the voters have admitted this disk, and will not doubt it again at its next start.
    private func isReadmitted(_ index: Int) -> Bool {
        let shell: Shell = drill[index]
        guard drill.world.newestVoters.slot(of: shell.disk.node) != nil else { return false }
        let isNewDisk: Bool = drill.world.voters.slot(of: shell.disk.node) == nil
        return isNewDisk || shell.core?.isSeated == true && shell.disk.counter >= shell.livesCount
    }
}
