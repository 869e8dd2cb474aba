// Tells `Diagnosis` what the node loop knows, and passes the exit on to the log and `quell doctor`.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

extension NodeLoop {
    /// The most urgent state of distrust; nil if there is none.
    var distrust: Distrust? {
        guard !config.isCache else { return nil }
        let now: UInt64 = Clock.bootNanoseconds()
        var diagnosis: Diagnosis = Diagnosis(name: config.name)
        diagnosis.waiting = Set(waitingVoters(now: now))
        for link in peers.server?.links ?? [] where link.peer.holdsAll {
            guard let report: HealthReport = notices.health(over: link.id) else { continue }
            diagnosis.isVoting[link.peer.node] = report.votingGeneration == voters.generation
        }
        diagnosis.hasLease = proof.permitsAllow(now: now, boundNanos: config.stalenessBoundNanos)
        diagnosis.isCloned = peers.isCloned
        diagnosis.hasProvenLoss = witnesses.hearing.upheld != nil
        diagnosis.awaitsAcceptance = catalog.eras.closed != nil
        diagnosis.isHeld = life.isHeld
        diagnosis.isWitnessOverdue = witnesses.isOverdue
        diagnosis.isStranded = desk.isStranded
        diagnosis.hasUnconfirmedDowntime = life.dark != nil
        diagnosis.restoreCommand = core.isJoining ? nil : restoreCommand
        return diagnosis.distrust(of: core)
    }

    private var restoreCommand: String {
        // systemd deletes its copy of the key when the node stops; the shipped unit reads this one.
        let isCredential: Bool = config.clusterKeyFile.hasPrefix("/run/credentials/")
        let key: String = isCredential ? "/etc/quell/keys/cluster.key" : config.clusterKeyFile
        let folder: String = config.dataDirectory
        let words: [String] = [
            "quell", "restore", folder, "--data", folder + "-restored", "--keys", "new-keys",
            "--old-cluster-key", key, "--name", config.name, "--zone", config.zone,
        ]
        return words.map(shellWord).joined(separator: " ")
    }

    /// The exit from the distrust that makes this node unready; nil if the cause is another.
    func nextStep(for cause: Unready) -> String? {
        switch cause {
        case .doubted, .dark, .closed, .held, .accused, .damagedAlone: return distrust?.next
        case .learner, .noLease, .stale:
            guard let distrust, distrust.isStuck || distrust.state == .majorityLost else {
                return nil
            }
            return distrust.next
        default: return nil
        }
    }

    /// The states that need a command although every node may be ready.
    var distrustFindings: [HealthFinding] {
        guard let distrust else { return [] }
        let kind: HealthFinding.Kind
        switch distrust.state {
        case .outdatedCopy: kind = .bad
        // Otherwise the node is unready, and that finding names the command.
        case .tooFewTrusted where proof.isInContact(now: Clock.bootNanoseconds()): kind = .bad
        case .unconfirmedDowntime: kind = .note
        default: return []
        }
        let cause: String = distrust.state.rawValue
        return [
            HealthFinding(kind, cause, node: distrust.node, distrust.problem, next: distrust.next)
        ]
    }

    /// Logs the command that ends a lasting distrust; called once a tick.
    func logDistrust(now: UInt64) {
        logCommonDowntime(now: now)
        var found: Distrust? = peers.isEvicted ? nil : distrust
        // Mounting the witness's disk comes before accepting a loss, and the log says so already.
        if found?.state == .tooFewTrusted, witnesses.isOverdue { found = nil }
        guard absences.isAdviceDue(found?.command, now: now), let found else { return }
        log.warning("the cluster needs an operator", ["cause": found.problem, "help": found.next])
    }

    /// Voters that were offline together may all have been rolled back, which none of them can
    /// tell.
    private func logCommonDowntime(now: UInt64) {
        guard life.wasOff, !absences.hasComparedDowntime else { return }
        let isVoter: Bool = voters.slot(of: identity.nodeID) != nil
        let isMost: Bool = isVoter && 2 * (waitingVoters(now: now).count + 1) > voters.slots.count
        absences.hasComparedDowntime = isMost || !core.isDark
        guard isMost else { return }
        log.warning(
            "most voters were offline for long",
            ["help": "if their disks were restored from snapshots, run `quell recover hold`"]
        )
    }

    /// The other voters that have just announced that they are distrusted or held.
    func waitingVoters(now: UInt64) -> [NodeID] {
        voters.slots.map(\.node).filter { absences.isWaiting($0, now: now) }
    }
}
