// Warns once a day when the cluster nears a limit that only years of operation reach.
//
// Nothing removes old node runs from the held set, or departed members from the table
// (Docs/decisions/0060).

import AdminAPI
import Cluster
import NodeConfig
import Suppression

/// The warnings of one node.
struct GrowthWarnings {
    private static let dayNanos: UInt64 = 86_400_000_000_000
    /// Nanoseconds between two looks while there is nothing to warn of.
    private static let lookNanos: UInt64 = 60_000_000_000

    private var dueNanos: UInt64 = 0

    /// Once a tick.
    mutating func tick(now: UInt64, on node: NodeLoop) {
        guard now >= dueNanos else { return }
        dueNanos = now + GrowthWarnings.lookNanos
        let uses: [(what: String, count: Int, limit: Int)] = [
            ("node runs that have written", node.core.held.entries.count, Cluster.Limits.runsCount),
            ("members, with departed ones", node.memberRows.count, Cluster.Limits.membersCount),
        ]
        for (what, count, limit) in uses where 4 * count >= 3 * limit {
            node.log.warning(
                "the cluster is nearing a lifetime limit; see Limits in the manual",
                ["limit.of": what, "limit": "\(limit)", "count": "\(count)"]
            )
            dueNanos = now + GrowthWarnings.dayNanos
        }
    }
}
