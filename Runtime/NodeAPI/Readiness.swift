// What a load balancer is told, and why: one answer for checks, one for opt-outs.
//
//     /readyz                   an `allow` may be answered here, now
//     /readyz?for=unsubscribe   an opt-out that comes now gets on to the disk here
//     /readyz?for=voter         the first, and this node counts toward a majority
//     /readyz?for=stop          neither the majority nor a queued call needs this node (StopAnswer)
//
// The node loop finds the first cause against it ten times a second and publishes its number; each
// listener says it in words. A node loop that stands still publishes nothing, so the serving loops
// look at how old the number is, and at their own lease: whoever answers must not vouch for more
// than it would do itself.

import Suppression
package import Wire

/// The first thing that is against sending requests here; the raw value travels between loops.
package enum Unready: Int {
    case starting, stopping, failed, stands, full, shedding, cloned, noCatalog, doubted, dark,
        damaged, damagedAlone, damagedSettings, learner
    case joining, closed, held, accused
    case noLease, stale, functions, evicted
    case noHolder, unlinked, notVoter, noCluster, witness
    case diskStalled, dataMissing, workerStalled
    case loading, drained

    /// For the operator; after "not ready: ".
    package var words: String {
        switch self {
        case .starting: "starting"
        case .stopping: "stopping"
        case .loading: "starting: the active functions are still loading; see `quell fn status`"
        case .drained: "drained by SIGUSR1"
        case .failed: "the disk failed; see the log"
        case .stands: "the node's main loop is stalled"
        case .workerStalled: "a worker thread is stalled"
        case .full: "the disk is full"
        case .diskStalled: "the disk does not finish a write"
        case .dataMissing: "the files in the data directory are missing"
        case .shedding: "too many changes are waiting for a checkpoint"
        case .cloned: "another node is using this node's ID; see the log"
        case .evicted: "this node was evicted from the cluster; stop it"
        case .noCatalog: "no tenant, API key and token key yet"
        case .doubted:
            "no lease: this data directory has lost part of its log, or was "
                + "restored from a copy; see `quell recover`"
        case .dark: "no lease: offline for long, and not all voters are back; see `quell recover`"
        case .damaged: "no lease: suppression records are damaged; run `quell repair`"
        case .damagedAlone:
            "no lease: suppression records are damaged on every node; see `quell recover`"
        case .damagedSettings:
            "no lease: stored settings are damaged; start the other nodes, or see `quell recover`"
        case .learner: "no lease: this node is a learner and is catching up with the voters"
        case .joining: "joining: still copying records from other nodes; see `quell status`"
        case .closed: "restored: opt-outs may be missing; see `quell recover`"
        case .held: "offline for long, and `max_offline_action` is hold; see `quell recover`"
        case .accused:
            "no lease: the voters have lost writes, perhaps to a snapshot; see `quell recover`"
        case .witness:
            "no lease: waiting for the witness file or the writes that it lists; mount its disk, "
                + "or see `quell recover`"
        case .noLease:
            "no lease: a majority of voters has not confirmed that this node is up to date"
        case .stale: "the lease is older than the staleness bound"
        case .noHolder: "no node in --join is reachable and has a lease; see the log"
        case .unlinked: "no tenant yet, and no connection to a node in --join; see the log"
        case .noCluster: "the data directory is empty; waiting for former peers to connect"
        case .notVoter:
            "this node does not count as a voter; if it lost its disk, run `quell voters replace`"
        case .functions: "the active `check` function has not arrived yet; see `quell fn status`"
        }
    }

    /// Set for the causes that a caller acts on.
    package var code: ErrorCode? {
        switch self {
        case .evicted: .evicted
        case .doubted, .dark, .damagedAlone, .damagedSettings, .closed, .held, .accused, .witness:
            .needsRecovery
        default: nil
        }
    }
}

extension HTTPAnswer {
    /// 200, or 503 with the cause.
    package mutating func readiness(_ cause: Unready?, clusterID: UInt64) {
        start(cause == nil ? .ok : .unavailable)
        if clusterID != 0 { field("Quell-Cluster", hexText(clusterID)) }
        if let code = cause?.code { field("Quell-Code", code.rawValue) }
        let line = cause.map { "not ready: \($0.words)\n" } ?? "ready\n"
        send("text/plain; charset=utf-8", Array(line.utf8).span)
    }

    /// 200 or 503 for `for=stop`; the chart's preStop hook reads the first words.
    package mutating func mayStop(_ isAllowed: Bool, because reason: String) {
        start(isAllowed ? .ok : .unavailable)
        send("text/plain; charset=utf-8", "\(isAllowed ? "may" : "must not") stop: \(reason)\n")
    }
}
