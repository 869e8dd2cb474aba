// Orderly stops: one node at a time gets SIGTERM, does what Runtime/Node does then, and restarts.
//
//     no new writes ──► writes in progress finish ──► owed writes reach the voters ──► exit
//
// A node that exits before its deadline has answered every write. If it still had a peer, all that
// it acknowledged as `local` is durable. In a cluster without other faults, stops cause no response
// other than `quorum`, and never reach the deadline.

import Suppression

@testable import Cluster

/// The circumstances in which the nodes of a seed are stopped.
enum Stops: CaseIterable {
    /// There is no other fault.
    case healthy
    /// There is no other fault, but the node is cut off until shortly before its deadline.
    case cutOff
    /// The seed's other faults continue.
    case amongFaults
}

/// One step of a stop.
enum StopAction {
    /// Chooses the node for the stop with this number.
    case choose(Int)
    /// The node gets SIGTERM.
    case signal(Int, life: Int, number: Int)
    /// The node checks whether it may exit.
    case poll(Int, life: Int, number: Int, deadlineNanos: UInt64)
}

extension Swarm {
    /// Seeds below this one have no stops, so that they still find the seeded bugs of Seeds.txt.
    static let firstSeedWithStops: UInt64 = 100_000

    /// Later seeds of Seeds.txt that failed before there were stops, and are in no other such list.
    private static let seedsBeforeStops: Set<UInt64> = [
        1_009_821, 1_011_130, 1_001_173, 1_001_577, 1_001_424,
    ]

    /// Decides whether nodes are stopped, from a random stream of its own.
    mutating func drawStops(_ seed: UInt64) {
        var dice = Dice(seed: seed ^ 0x7374_6f70)
        guard seed >= Self.firstSeedWithStops, !Self.seedsBeforeStops.contains(seed),
            !Self.worldsBeforeUndo.contains(seed), dice.thousandths(300)
        else { return }
        stops = dice.one(of: [.healthy, .cutOff, .amongFaults, .amongFaults])
        if votersCount < 3 || repairMillis > 0 { stops = .amongFaults }
        guard stops != .amongFaults else { return }
        (faults, holderFaults, cachesCount, commandMillis) = ([], [], 0, 0)
        (lossThousandths, bounds, writeMillis, runMillis) = (0, Bounds(), 20, 4_500)
    }
}

extension World {
    private static let pollNanos: UInt64 = 5 * millisecond

    func perform(stop action: StopAction) {
        // Healing cancels a stop that is in progress.
        guard !isHealing else { return stopping = nil }
        switch action {
        case .choose(let number): chooseNode(number)
        case .signal(let index, let life, let number):
            guard shells[index].isUp, shells[index].life == life, now >= shells[index].pausedUntil
            else { return scheduleStop(after: number) }
            signal(shells[index], number)
        case .poll(let index, let life, let number, let deadline):
            let shell: Shell = shells[index]
            // Another fault ended the process, or relies on it to keep running.
            guard shell.life == life, !isSomebodyUnaware, !isCalm else {
                return scheduleStop(after: number)
            }
            guard now >= shell.pausedUntil, now >= deadline || mayExit(shell) else {
                return timeline.at(now + Self.pollNanos, .stop(action))
            }
            checkExit(shell, isLate: now >= deadline)
            crash(shell)
            timeline.at(now + 100 * millisecond, .start(index, life: shell.life))
            scheduleStop(after: number)
        }
    }

    private func scheduleStop(after number: Int) {
        stopping = nil
        timeline.at(now + 500 * millisecond, .stop(.choose(number + 1)))
    }

    private func chooseNode(_ number: Int) {
        dice = Dice(seed: seed, .stop, 2 * number)
        guard let shell = someNode() else { return scheduleStop(after: number) }
        var moment: UInt64 = now + dice.within(0...(200 * millisecond))
        if swarm.stops == .cutOff {
            // Long enough for the last write to be answered `local`.
            let end: UInt64 = moment + Cluster.Limits.acknowledgeDeadlineNanos + 450 * millisecond
            isolate(shell, mendingAt: end)
            moment += 300 * millisecond
        }
        timeline.at(moment, .stop(.signal(shell.index, life: shell.life, number: number)))
    }

    private func isolate(_ shell: Shell, mendingAt end: UInt64) {
        for other in shells.indices where other != shell.index {
            for (from, to) in [(shell.index, other), (other, shell.index)] {
                cuts[from][to] = true
                timeline.at(end, .mend(from: from, to: to))
            }
        }
    }

    private func signal(_ shell: Shell, _ number: Int) {
        stopping = shell.index
        let deadline: UInt64 = now + Cluster.Limits.stopNanos
        let poll = StopAction.poll(
            shell.index,
            life: shell.life,
            number: number,
            deadlineNanos: deadline
        )
        timeline.at(now + Self.pollNanos, .stop(poll))
        if swarm.bugs.contains(.stopDisconnectsFirst) {
            isolate(shell, mendingAt: deadline)
            for other in shells.indices { reset(shell.index, other) }
        }
        // A click that the node had just read.
        dice = Dice(seed: seed, .stop, 2 * number + 1)
        request(shell, [.stated(somebody(), source: .oneClick)], .available)
    }

    /// The opt-outs that the node answered `local`, unless their disk was replaced or damaged.
    private func localOptOuts(_ shell: Shell) -> [OptOut] {
        ledger.optOuts.filter { $0.localAt == shell.index && !isLost($0.dot) }
    }

    private func mayExit(_ shell: Shell) -> Bool {
        let unsentCount: Int = shell.loops.reduce(0) { sum, loop in
            sum + loop.posts.count { $0.ticket != nil }
        }
        guard let core = shell.core, unsentCount == 0 else { return false }
        // As in the node: the writes of earlier runs, and those of this run answered `local`.
        var owed: HeldSet = core.held.written(by: shell.origin.node)
        owed = owed.subtracting(owed.only(shell.origin))
        for optOut in localOptOuts(shell) { owed.insert(optOut.dot) }
        return OrderlyStop(
            waitingCount: core.waitingCount,
            owedCount: Int(core.owed(of: owed).count),
            hasPeers: shell.links.contains { $0 != nil },
            bugs: SeededBugs(swarm.bugs)
        ).mayExit
    }

    private func checkExit(_ shell: Shell, isLate: Bool) {
        // The shrinker may have removed voters.
        if swarm.stops == .healthy, swarm.votersCount >= 3 {
            let weaker: [Rare] = [.answeredLocal, .answeredNotDurable]
            if weaker.contains(where: { outcome.reached[$0] != nil }) {
                ledger.fail("stop: a write got no quorum in a healthy cluster")
            }
            if isLate {
                ledger.fail("stop: \(shell.name) reached its deadline in a healthy cluster")
            }
        }
        guard !isLate else { return }
        reach(.stoppedInOrder)
        if shell.openTickets.contains(where: { !commandTickets.contains($0) }) {
            ledger.fail("stop: \(shell.name) exits before it has answered a write")
        }
        guard shell.links.contains(where: { $0 != nil }) else { return }
        let local: [OptOut] = localOptOuts(shell)
        if let lost = local.first(where: { $0.durableNanos == nil }) {
            ledger.fail("stop: \(shell.name) exits although \(lost.dot) is not durable")
        }
        if !local.isEmpty { reach(.stoppedAfterLocal) }
    }
}
