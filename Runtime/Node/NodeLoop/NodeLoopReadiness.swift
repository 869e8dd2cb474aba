// Finds the first reason why this node cannot answer checks or accept opt-outs, and publishes it.
//
// `/readyz` and the findings of `quell doctor` both come from the properties in this file.

import AdminAPI
import Cluster
import EventLoop
import FunctionHost
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Synchronization
import Wire

extension NodeLoop {
    /// Why a load balancer should send no checks or function calls here; nil if it may.
    var unready: Unready? {
        if let cause: Unready = uncheckable ?? stalledWorker { return cause }
        if isLeavingBalancer { return .drained }
        return deploys.delaysReadiness ? .loading : nil
    }

    /// The kernel keeps giving new connections to a stalled thread, so the whole node is affected.
    private var stalledWorker: Unready? { healthWatch.isWorkerStalled ? .workerStalled : nil }

    private var uncheckable: Unready? {
        // A damaged setting also looks like a missing key or an old disk, so it is named first.
        let hasDamagedSettings: Bool = settings.machine.isDamaged
        if let cause = common {
            return hasDamagedSettings && [.noCatalog, .unlinked].contains(cause)
                ? .damagedSettings : cause
        }
        if peers.isCloned { return .cloned }
        if core.isJoining { return .joining }
        if isClosed { return life.isHeld ? .held : .closed }
        if witnesses.hearing.upheld != nil { return .accused }
        let now = Clock.bootNanoseconds()
        let mayAllow =
            holders?.mayAllow(now: now)
            ?? lease.permitsAllow(now: now, boundNanos: config.stalenessBoundNanos)
        if mayAllow {
            // A tenant's missing rule must not take the node away from the other tenants.
            let lacksRule: Bool = metrics.functions.withLock { $0.states }.contains {
                $0.isMissing && $0.isRule && FunctionName($0.name).tenant == nil
            }
            let isOverdue: Bool = overdueRules.contains { FunctionName($0).tenant == nil }
            return lacksRule || isOverdue ? .functions : nil
        }
        if holders != nil { return .noHolder }
        if lease.asOfNanos != nil { return .stale }
        if hasDamagedSettings { return .damagedSettings }
        if witnesses.file?.corroboratesLoss == true { return .accused }
        if core.isDoubted { return core.isDark ? .dark : .doubted }
        if desk.isDamaged { return desk.isStranded ? .damagedAlone : .damaged }
        if core.awaitsWitness { return .witness }
        return role == "learner" ? .learner : .noLease
    }

    /// The rules that some worker thread has not loaded within their grace period.
    var overdueRules: [String] {
        Set(doors.flatMap { door in door.metrics.overdueRules.withLock { $0 } }).sorted()
    }

    /// Replay done, listeners bound, keys present, lease valid (DESIGN 10.2).
    var isReady: Bool { unready == nil }

    /// What is against opt-outs here; nil while a local commit works.
    var unwritable: Unready? {
        if let cause = common { return cause }
        if let holders {
            return holders.takesWrites(now: Clock.bootNanoseconds()) ? stalledWorker : .noHolder
        }
        return unstorable ?? (view.isFull ? .shedding : stalledWorker)
    }

    /// Why this node does not count toward a majority; nil if it stores and confirms writes.
    ///
    /// A node that sheds its clients' writes, or has a stalled worker thread, still does both.
    var notVoting: Unready? {
        // A new cluster has no tenant yet, and its voters work all the same.
        if let cause: Unready = common, cause != .noCatalog { return cause }
        guard isSeated else { return .notVoter }
        return unstorable ?? (core.awaitsWitness ? .witness : nil)
    }

    /// What `/readyz?for=voter` adds to `/readyz`.
    ///
    /// Kubernetes also routes checks by that probe. The voters' disks tend to fill together, and
    /// then no majority is left to protect, so the probe must not stop the checks as well.
    var unreadyAsVoter: Unready? {
        guard let cause: Unready = notVoting else { return nil }
        let isDisk: Bool = cause == .full || cause == .diskStalled
        return isDisk && healthWatch.areOtherVotersIdle ? nil : cause
    }

    /// Why a write would not safely reach this node's disk.
    private var unstorable: Unready? {
        if isLogFull { return .full }
        if peers.isCloned { return .cloned }
        if healthWatch.isDataMissing { return .dataMissing }
        return healthWatch.isDiskStalled ? .diskStalled : nil
    }

    private var common: Unready? {
        if ending != nil { return .stopping }
        if metrics.failed.now == 1 { return .failed }
        if peers.isEvicted { return .evicted }
        if listening.count < doors.count { return .starting }
        if catalog.isUsable { return nil }
        let isLinked = holders?.isLinked ?? !peers.peers.isEmpty
        if config.join.isEmpty, core.isJoining { return isLinked ? .joining : .noCluster }
        return isLinked || config.join.isEmpty ? .noCatalog : .unlinked
    }

    /// Tells the serving loops; once a tick, and whenever an answer turns.
    func publishReadiness() {
        if !deploys.hasStarted, uncheckable == nil { deploys.awaitActiveVersions() }
        metrics.voting.set(unreadyAsVoter)
        metrics.readiness.set(isLeavingBalancer ? .stopping : unready)
        metrics.writability.set(isLeavingBalancer ? .stopping : unwritable)
    }

    /// Lets a load balancer remove this node before SIGTERM closes its ports.
    func leaveBalancer() {
        guard !isLeavingBalancer else { return }
        log.notice("after SIGUSR1, the node fails its readiness checks until it restarts", [:])
        isLeavingBalancer = true
        healthWatch.beginDrain()
        publishReadiness()
    }
}
