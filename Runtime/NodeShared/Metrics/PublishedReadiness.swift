// The node's readiness, written by the node loop and read by the worker threads without a lock.

import Cluster
package import NodeAPI

/// One answer on its way from the node loop to all others.
package final class PublishedReadiness: Sendable {
    private let cause = Gauge()
    private let asOfNanos = Gauge()

    /// Begins as `starting`.
    init() { cause.set(Unready.starting.rawValue) }

    /// Replaces the answer.
    package func set(_ unready: Unready?, now: UInt64) {
        cause.set(unready?.rawValue ?? -1)
        asOfNanos.set(Int(clamping: now))
    }

    /// Whether the last answer was yes.
    package var isReady: Bool { cause.now < 0 }

    /// The answer, unless it is older than the node loop may ever be.
    package func unready(now: UInt64) -> Unready? {
        let published = cause.now
        if published >= 0 { return Unready(rawValue: published) ?? .starting }
        let age = Int(clamping: now) - asOfNanos.now
        return age > Int(Cluster.Limits.acknowledgeDeadlineNanos) ? .stands : nil
    }
}
