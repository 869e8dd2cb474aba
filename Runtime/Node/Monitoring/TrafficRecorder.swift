// Samples the counters of all nodes once a minute, for the console's traffic charts.

import AdminAPI
import Cluster
import EventLoop
import NodeShared
import Suppression

/// Keeps the last day of traffic.
final class TrafficRecorder {
    private unowned let node: NodeLoop
    private(set) var traffic: TrafficHistory = TrafficHistory()

    init(on node: NodeLoop) { self.node = node }

    /// Brings the minutes up to now.
    func noteTraffic() {
        let totals = ownTotals.merging(node.notices.traffic.others, uniquingKeysWith: +)
        traffic.note(totals, atNanos: Clock.bootNanoseconds())
    }

    /// What this node has served since its start.
    var ownTotals: [TrafficHistory.Series: UInt64] {
        var totals: [TrafficHistory.Series: UInt64] = [:]
        // Bad is what Deploy/monitoring/objectives.yml says.
        let faults: [Refusal] = [
            .notDurable, .full, .busy, .failed, .superseded, .notChosen, .unready, .evicted,
            .outOfContact,
        ]
        for loop in node.doors.map(\.metrics) {
            totals[.clicks, default: 0] += loop.clicks.total
            totals[.acknowledged, default: 0] +=
                loop.quorumAcknowledgments.total + loop.localAcknowledgments.total
            totals[.allowed, default: 0] += loop.allowed.total
            totals[.denied, default: 0] += loop.denied.total
            totals[.unknown, default: 0] += loop.unknown.total
            for fault in faults {
                totals[.refused, default: 0] += loop.refusals[Int(fault.rawValue)].total
            }
        }
        for bucket in 0...Histogram.bucketsCount {
            let count = node.metrics.visible.count(inBucket: bucket)
            totals[.seen, default: 0] += count
            // 2^20 us are 1.05 s.
            if bucket > 20 { totals[.late, default: 0] += count }
        }
        return totals
    }

    /// Counts the rows of a list that is shown here, whichever node took it.
    func countImport(_ change: Change) {
        guard case .list(let list) = change.body else { return }
        let tenant = list.key(0).person.tenant
        traffic.imported(list.count, for: tenant, atMillis: Clock.wallMilliseconds())
    }
}
