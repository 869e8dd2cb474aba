// Connects the witness file's thread with the decisions of `WitnessGuard`, and describes the file's
// problems for the log and `quell doctor`.

import AdminAPI
import Backups
import Cluster
import EventLoop
import NodeCatalog
import NodeConfig
import Storage
import Suppression

/// The witness file of a node that has one.
final class WitnessFileDriver {
    private unowned let node: NodeLoop
    private let thread: WitnessThread
    private var decision: WitnessGuard
    /// The content that `reading` was decoded from.
    private var content: WitnessThread.Content?
    private var reading: WitnessGuard.Reading = .pending
    private var knownEra: Era
    private var loggedProblem: String?
    /// The writes that the node held when its last request ended; peers may keep sending more.
    private var heldAtStop: HeldSet?

    init(on node: NodeLoop, in era: Era) {
        self.node = node
        knownEra = era
        thread = WitnessThread(
            file: node.config.witnessFile,
            isDefault: node.config.isWitnessDefault,
            record: node.config.witnessRecord
        )
        decision = WitnessGuard(
            isRequired: node.config.isWitnessRequired,
            isNewNode: node.identity.heldSet.isEmpty,
            isDefault: node.config.isWitnessDefault
        )
        node.setAwaitsWitness(true)
    }

    /// Whether the node is still waiting after `Limits.witnessPatienceNanos`.
    var isOverdue: Bool { decision.isWaiting && decision.hasTimedOut }

    /// Whether the file lists writes that the node lacks, and a majority of voters is distrusted.
    ///
    /// The first voter that proves a loss distrusts all of them. They then stop answering lease
    /// requests, so the others cannot complete their own proof.
    var corroboratesLoss: Bool {
        guard decision.lacksWrites, node.core.isDoubted, !node.core.isDark else { return false }
        let others: Int = node.waitingVoters(now: Clock.bootNanoseconds()).count
        return 2 * (others + 1) > node.voters.slots.count
    }

    /// Judges the latest content of the file, and tells the Core whether it may confirm leases.
    func judge(in era: Era, hasTimedOut: Bool, reportingTo hearing: inout Hearing) {
        if knownEra < era, era.covers(node.life.beganMillis) {
            knownEra = era
            thread.clearRecord()
            decision.release()
        }
        let status: WitnessThread.Status = thread.status
        if let latest: WitnessThread.Content = status.content, latest != content { decode(latest) }
        decision.isRecorded = status.isRecorded
        decision.hasTimedOut = hasTimedOut
        let now: UInt64 = Clock.bootNanoseconds()
        decision.judge(reading, by: node.core, in: era, nowNanos: now, reportingTo: &hearing)
        node.setAwaitsWitness(decision.isWaiting)
    }

    /// Adds `durable` to the file if that is safe, and logs a new problem.
    func tick(durable: Testimony?) {
        thread.request(durable.flatMap(replacement(adding:)))
        let found: (problem: String, next: String)? = finding
        guard found?.problem != loggedProblem else { return }
        loggedProblem = found?.problem
        guard let found else { return }
        node.log.warning(
            "the witness file needs attention",
            ["cause": found.problem, "help": found.next]
        )
    }

    /// Whether a stopping node has yet to hear that a majority has the writes that it holds.
    func isBehindAtStop() -> Bool {
        let held: HeldSet = heldAtStop ?? node.core.held
        heldAtStop = held
        return canTestify && !node.core.durable.isSuperset(of: held)
    }

    /// Adds the writes of the last second to the file, because the node is exiting.
    func close() {
        if canTestify { thread.request(replacement(adding: node.witnesses.testimony)) }
        thread.close()
    }

    private var canTestify: Bool {
        decision.listsAtStop(hasLease: node.lease.current.asOfNanos != nil)
            && node.witnesses.hearing.isQuiet
    }

    /// What is wrong with the file, and the next step.
    var finding: (problem: String, next: String)? {
        let path: String = node.config.witnessFile
        let subject: String = "the witness file \(path) of \(node.config.name)"
        let accept: String = "run `quell recover accept`"
        if isOverdue, decision.lacksWrites {
            let next: String = "start any stopped voter; to continue without the writes, \(accept)"
            return ("\(subject) lists writes that the node lacks", next)
        }
        let status: WitnessThread.Status = thread.status
        let check: String =
            "check its disk and permissions" + (isOverdue ? "; if it is lost, \(accept)" : "")
        let mount: String = "mount its disk; if the file is lost, "
        if Clock.kernelNanoseconds() >= status.respondedNanos + Limits.witnessPatienceNanos {
            return ("\(subject) is on a disk that does not respond", check)
        }
        if case .unreadable(let cause)? = status.content {
            return ("\(subject) cannot be read (\(cause))", check)
        }
        if status.content == .missing, node.config.isWitnessDefault, isOverdue {
            let next: String =
                "if the node was moved, copy the file from its old place; if the file is lost "
                + "and the data is the latest, \(accept)"
            return ("\(subject) is missing, so its data may be an old copy", next)
        }
        if status.content == .missing, !node.config.isWitnessDefault, decision.insistsOnFile {
            let step: String = decision.isWaiting ? accept : "run `touch \(path)`"
            return ("\(subject) is missing", mount + step)
        }
        if let cause: String = status.writeFailure {
            return ("\(subject) cannot be written (\(cause))", check)
        }
        guard status.isSubstitute else { return nil }
        let restart: String = "run `systemctl restart quell` to keep the new one"
        return ("\(subject) was missing, so the node created a new one", mount + restart)
    }

    private func replacement(adding durable: Testimony) -> WitnessThread.Replacement? {
        guard let content, let list: Testimony = decision.replacement(adding: durable),
            let seal: WitnessSeal = WitnessSeal(node.catalog)
        else { return nil }
        let isForeign: Bool = reading == .foreign
        return WitnessThread.Replacement(of: content, with: seal.seal(list), keepsOld: isForeign)
    }

    private func decode(_ latest: WitnessThread.Content) {
        switch latest {
        case .missing: reading = .missing
        case .unreadable: reading = .unreadable
        case .bytes(let bytes):
            // The file stays unread until the node knows the cluster's secret.
            guard let seal: WitnessSeal = WitnessSeal(node.catalog) else { return }
            if let kept: WitnessSeal.Kept = seal.open(bytes) {
                reading = .listing(kept.testimony)
            } else if reading != .foreign {
                reading = .foreign
                let help: String =
                    "if all disks were rolled back, run `quell recover hold`; the file is kept as "
                    + "*.unknown"
                node.log.warning(
                    "ignoring a witness file that is damaged or from another cluster or restore",
                    ["help": help]
                )
            }
        }
        content = latest
    }
}
