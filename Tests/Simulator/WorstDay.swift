// The worst day: beyond what S1 promises, with clients and faults going on throughout.
//
//     majority   a majority of the voters is off for long; a survivor goes on alone; they return,
//                in the dark, and at first reach nobody but each other
//     restore    one node is backed up; later all disks are lost; the backup founds the cluster
//
// What the operator accepts as lost, the ledger forgives: writes that the survivor, or the backup,
// does not have. All else must hold as on any day, and in the end all nodes agree, with whatever
// came back. Until the operator accepts a restore, no node may allow a recipient whose opt-out was
// lost.

import Suppression

@testable import Cluster

/// What is lost.
enum Disaster: CaseIterable {
    case majority, restore
}

/// Runs the world of a seed through a disaster.
func simulate(_ disaster: Disaster, seed: UInt64, bug: SeededBugs.Bug? = nil) -> Outcome {
    var swarm = Swarm(seed: seed, Trim(), bug: bug)
    let ofDisks: [Fault] = [.wipe, .restore, .rollback, .siege]
    swarm.faults.removeAll(where: ofDisks.contains)
    swarm.votersCount = max(swarm.votersCount, 3)
    swarm.writeMillis = max(swarm.writeMillis, 60)
    (swarm.commandMillis, swarm.repairMillis, swarm.damageMillis, swarm.lateMillis) = (0, 0, 0, 0)
    swarm.prepareCachesForRecovery()
    let world = World(seed: seed, swarm)
    world.run(until: 1_000 * millisecond)
    switch disaster {
    case .majority: world.loseMajority()
    case .restore: world.loseAllDisks()
    }
    if world.ledger.violation == nil { world.heal() }
    var outcome = world.outcome
    outcome.violation = world.ledger.violation.map { "seed \(seed): \($0)\n  (\(swarm))" }
    outcome.hash = world.trace.hash
    return outcome
}

extension World {
    /// Longer than any lease, as `dark_after` is.
    private var longNanos: UInt64 { (2 * swarm.boundMillis + 400) * millisecond }

    fileprivate func loseMajority() {
        let count = swarm.votersCount
        let first = Int(seed % UInt64(count))
        let survivor = shells[first]
        let lost = (1...count / 2 + 1).map { shells[(first + $0) % count] }
        for shell in lost { takeAway(shell) }
        run(until: now + longNanos)
        goOn(from: survivor)
        run(until: now + longNanos)
        for shell in lost {
            for other in shells where !lost.contains(where: { $0 === other }) {
                cuts[shell.index][other.index] = true
                cuts[other.index][shell.index] = true
            }
            shell.disk.isDark = true
            bringBack(shell)
        }
        run(until: now + longNanos)
    }

    fileprivate func loseAllDisks() {
        guard let source = wait(for: { self.shells.first(where: self.isProved) }) else {
            return ledger.fail("backup: no node has a lease")
        }
        let copy = source.disk.truth
        let bound = swarm.boundMillis * millisecond
        for optOut in ledger.optOuts where optOut.durableNanos.map({ $0 + 2 * bound < now }) == true
        {
            if copy.marks[optOut.key]?.hasSeen(optOut.dot) != true {
                ledger.fail("backup: \(optOut.dot) was durable before it and is not in it")
            }
        }
        run(until: now + 500 * millisecond)
        for shell in shells {
            takeAway(shell)
            ledger.replaced(shell.index)
            shell.disk = Disk(node: NodeID(raw: 1_000 + UInt64(shell.index)))
            (shell.backup, shell.saidGeneration) = (shell.disk, 0)
        }
        outcome.faults[.wipe] = shells.count
        // Neither requests nor what the node noted of itself.
        let tables = Tables(
            marks: copy.marks,
            index: copy.index,
            registers: copy.registers,
            held: copy.held
        )
        (shells[0].disk.state, shells[0].disk.truth) = (tables, tables)
        ledgerBeforeRestore = ledger
        bringBack(shells[0])
        let era: Era = Era(number: 1_700_000_000)
        store(.signed(.era(era, wholeMillis: 0)), at: shells[0])
        goOn(from: shells[0])
        for shell in shells.dropFirst() { bringBack(shell) }
        run(until: now + longNanos)
        ledgerBeforeRestore = nil
        store(.signed(.accept(era)), at: shells[0])
    }

    /// Whether a node would say that its backup is whole.
    private func isProved(_ shell: Shell) -> Bool {
        guard let core = shell.core, core.pending.isEmpty, now >= 2_500 * millisecond else {
            return false
        }
        let bound = swarm.boundMillis * millisecond
        return core.lease.permitsAllow(now: shell.instant(now).bootNanos, boundNanos: bound)
    }

    /// `quell recover --from`, said again until the disk has it; nothing breaks meanwhile.
    private func goOn(from shell: Shell) {
        isCalm = true
        defer { isCalm = false }
        (shell.crashesAfter, shell.failsNextCommit) = (nil, false)
        let isFit = {
            shell.isUp && self.now >= shell.pausedUntil && !shell.isDiskFull
                && shell.core?.pending.isEmpty == true
        }
        guard wait(for: { isFit() ? shell : nil }) != nil else {
            return ledger.fail("recover: \(shell.name) does not run")
        }
        let own = Candidate(name: shell.name, origin: shell.origin, zone: shell.zone)
        recover(as: VoterSet.alone(own, in: Era(number: 1_700_000_000)), at: shell)
    }

    /// Signs a voter list at a node, and accepts the loss of all that this node lacks.
    func recover(as set: VoterSet, at shell: Shell) {
        ledger.forgive(outside: shell.disk.truth.held)
        let register = Register(
            name: Setting.votersName,
            generation: set.generation,
            final: false,
            value: Setting.voters(set).value,
            author: [UInt8](repeating: 1, count: 32),
            signature: [UInt8](repeating: 1, count: 64)
        )
        request(shell, [.register(register)], .strict)
        if wait(for: { shell.core?.voters == set ? shell : nil }) == nil {
            ledger.fail("recover: \(shell.name) does not go on")
        }
    }

    func takeAway(_ shell: Shell) {
        crash(shell)
        shell.isGone = true
    }

    func bringBack(_ shell: Shell) {
        shell.isGone = false
        timeline.at(now, .start(shell.index, life: shell.life))
    }

    /// Lets time go by until there is such a node, half a minute at most.
    private func wait(for node: () -> Shell?) -> Shell? {
        for _ in 0..<3_000 where ledger.violation == nil {
            if let found = node() { return found }
            run(until: now + 10 * millisecond)
        }
        return nil
    }

    /// Once a tick, in every world: a witness hears all that anybody calls durable, and says it to
    /// every node.
    ///
    /// While a majority keeps its memory, none may uphold that.
    func testify(at shell: Shell) {
        guard let core = shell.core, swarm.bugs.isEmpty else { return }
        if !core.isDark { shell.disk.isDark = false }
        let era = Era(of: core.voters.generation)
        shell.hearing.judge(by: core, in: era)
        if let upheld = shell.hearing.upheld {
            let lack = upheld.testimony.durable.subtracting(core.visible)
            ledger.fail("witness: \(shell.name) upholds that \(lack.words) was lost")
        }
        // Also without a lease, because a node may stop at any moment (`listsAtStop`).
        let said = Testimony(era: era, millis: 0, durable: core.durable)
        witness = witness?.joined(said) ?? said
        guard let witness, shell.hearing.isQuiet else { return }
        shell.hearing.hear(witness, from: .file, nowNanos: shell.instant(now).bootNanos + 1)
    }
}

extension Ledger {
    /// An operator accepts that all but these writes may be lost.
    mutating func forgive(outside held: HeldSet) {
        for at in optOuts.indices where !held.contains(optOuts[at].dot) {
            let lost = optOuts[at]
            optOuts[at] = OptOut(dot: lost.dot, key: lost.key, suppression: lost.suppression)
        }
    }
}
