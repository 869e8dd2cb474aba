// The node's readiness, written by the node loop and read by the worker threads without a lock.

package import NodeAPI

/// One answer on its way from the node loop to all others.
package final class PublishedReadiness: Sendable {
    private let cause = Gauge()
    /// Rises with each answer, so that a reader can tell when the node loop is stalled.
    package let updates: Counter = Counter()

    /// Begins as `starting`.
    init() { cause.set(Unready.starting.rawValue) }

    /// Replaces the answer.
    package func set(_ unready: Unready?) {
        cause.set(unready?.rawValue ?? -1)
        updates.add()
    }

    /// Whether the last answer was yes.
    package var isReady: Bool { cause.now < 0 }

    /// The last answer, however old it is.
    package var unready: Unready? {
        let published: Int = cause.now
        return published >= 0 ? Unready(rawValue: published) ?? .starting : nil
    }
}
