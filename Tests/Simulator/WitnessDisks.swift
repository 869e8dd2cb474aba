// Witness files on disks that respond late, fail or are not mounted.
//
// Only the worlds of WitnessTests have them, so other seeds keep their behavior.

import Suppression

@testable import Cluster

/// One node's witness file, and what the node's present run concludes from it.
struct WitnessDisk {
    let isRequired: Bool
    let isDefault: Bool
    let bug: WitnessGuard.Bug?
    var file: Testimony?
    var isRecorded: Bool = false
    /// What a read returns instead of the file, until `hiddenUntil`.
    var disguise: WitnessGuard.Reading = .missing
    var hiddenUntil: UInt64 = 0
    var decision: WitnessGuard = WitnessGuard(isRequired: false, isNewNode: false)
    var hearing: Hearing = Hearing()
    var wait: WitnessWait?
    /// Until then, a node whose disk was rolled back is certain to wait for the file.
    var waitsUntil: UInt64 = 0
}

extension World {
    /// The wait for a file that is not required, shortened like the simulated leases.
    static let witnessPatienceNanos: UInt64 = 400 * millisecond

    /// Makes a starting node wait for its witness file.
    func openWitness(of shell: Shell) {
        guard var disk: WitnessDisk = shell.witnessDisk else { return }
        let isNew: Bool = shell.disk.state.held.isEmpty
        disk.decision = WitnessGuard(
            isRequired: disk.isRequired,
            isNewNode: isNew,
            isDefault: disk.isDefault
        )
        disk.decision.bug = disk.bug
        disk.hearing = Hearing()
        disk.wait = WitnessWait(
            from: shell.instant(now),
            patienceNanos: World.witnessPatienceNanos,
            bugs: SeededBugs(swarm.bugs)
        )
        shell.witnessDisk = disk
        shell.core?.awaitsWitness = true
    }

    /// Reads and replaces the file once a tick, as `WitnessFileDriver` does.
    func tickWitness(of shell: Shell) {
        guard var disk: WitnessDisk = shell.witnessDisk, let core: Core = shell.core else { return }
        let era: Era = Era(of: core.voters.generation)
        let isHidden: Bool = now < disk.hiddenUntil
        let stored: WitnessGuard.Reading = disk.file.map { .listing($0) } ?? .missing
        disk.decision.isRecorded = disk.isRecorded
        disk.decision.hasTimedOut = disk.wait?.hasTimedOut(at: shell.instant(now)) == true
        disk.decision.judge(
            isHidden ? disk.disguise : stored,
            by: core,
            in: era,
            nowNanos: shell.instant(now).bootNanos + 1,
            reportingTo: &disk.hearing
        )
        disk.hearing.judge(by: core, in: era)
        let durable: Testimony = Testimony(era: era, millis: 0, durable: core.durable)
        if !isHidden, core.lease.asOfNanos != nil,
            let list: Testimony = disk.decision.replacement(adding: durable)
        {
            if let old: Testimony = disk.file, !core.held.isSuperset(of: old.durable) {
                ledger.fail("witness: \(shell.name) overwrites the evidence of a loss")
            }
            (disk.file, disk.isRecorded) = (list, true)
        }
        shell.witnessDisk = disk
        shell.core?.awaitsWitness = disk.decision.isWaiting
    }
}
