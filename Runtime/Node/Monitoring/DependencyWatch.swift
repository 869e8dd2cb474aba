// Watches what a node uses outside itself and keeps serving without: its logs, its key file, DNS.

import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Servers

/// The source of `quell_dependency_failing_state`, and of the matching notes of `quell doctor`.
final class DependencyWatch {
    private unowned let node: NodeLoop
    private var log: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    private var accessLog: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    private var decisionLog: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    private var keyFile: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    /// The lost lines that the log has reported.
    private var reportedCount: Int = 0
    private var ticks: UInt64 = 0
    /// The peers' host names that do not resolve.
    private(set) var unresolved: [UnresolvedName] = []

    init(on node: NodeLoop) { self.node = node }

    /// Each dependency by its label, and whether it fails.
    var states: [(name: String, isFailing: Bool)] {
        [
            ("log", log.isStalled || node.log.queue.isFailing),
            ("access_log", accessLog.isStalled),
            ("decision_log", decisionLog.isStalled),
            ("cluster_key", keyFile.isStalled),
            // Kubernetes deletes the name of a pod that is gone, which is no fault of DNS.
            ("dns", unresolved.contains { $0.isUnanswered || $0.isConnected }),
        ]
    }

    /// Whether a silent name server keeps this node from connecting to a peer.
    var isCutOffByDNS: Bool { unresolved.contains { $0.isUnanswered && !$0.isConnected } }

    var findings: [HealthFinding] {
        let name: String = node.config.name
        var found: [HealthFinding] = []
        if [log, accessLog, decisionLog].contains(where: \.isStalled) || node.log.queue.isFailing {
            let problem: String = "\(name) cannot write its log, and drops what it cannot buffer"
            let next: String = "check the log collector, or the file system of the log"
            found.append(HealthFinding(.note, "log_stalled", node: name, problem, next: next))
        }
        if keyFile.isStalled {
            let problem: String =
                "a read of \(node.config.clusterKeyFile) hangs, so \(name) keeps its current keys"
            let next: String = "check that mount; \(name) cannot start again without the file"
            found.append(HealthFinding(.note, "key_file_stalled", node: name, problem, next: next))
        }
        if let first: String = unresolved.map(\.address).min() {
            let more: String = unresolved.count > 1 ? " and \(unresolved.count - 1) more" : ""
            let problem: String = "\(name) cannot resolve \(first)\(more) in DNS"
            let next: String = ClusterHealth.dnsStep(on: name)
            found.append(HealthFinding(.note, "dns", node: name, problem, next: next))
        }
        return found
    }

    func tick() {
        let (own, access): (LogQueue, LogQueue) = (node.log.queue, node.live.requests.queue)
        log.tick(progress: own.writesCount, hasWork: !own.isEmpty)
        accessLog.tick(progress: access.writesCount, hasWork: !access.isEmpty)
        let decided: LogQueue = node.live.decisions.queue
        decisionLog.tick(progress: decided.writesCount, hasWork: !decided.isEmpty)
        let wasStalled: Bool = keyFile.isStalled
        keyFile.tick(progress: node.keyDesk.watched.readsCount, hasWork: true)
        if keyFile.isStalled, !wasStalled {
            node.log.warning("a read of the cluster key file hangs; the node keeps its keys")
        }
        ticks += 1
        guard ticks.isMultiple(of: Limits.dependencyCheckTicks) else { return }
        reportLostLines(of: own)
        reviewNames()
    }

    /// Waits until the log works again, or the report would be lost too.
    private func reportLostLines(of queue: LogQueue) {
        let count: Int = queue.droppedCount
        guard count > reportedCount, queue.isEmpty, !queue.isFailing else { return }
        node.log.warning("the log has lost lines", ["count": "\(count - reportedCount)"])
        reportedCount = count
    }

    private func reviewNames() {
        let wasSilent: Bool = unresolved.contains { $0.isUnanswered }
        unresolved = (node.holders?.server ?? node.peers.server)?.unresolvedNames ?? []
        guard !wasSilent, let name = unresolved.first(where: { $0.isUnanswered }) else { return }
        node.log.warning(
            "DNS does not answer; the node dials the last good addresses of its peers",
            ["peer.address": name.address]
        )
    }
}
