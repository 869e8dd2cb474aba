// Waits for proof that a node has every write that was durable when a request arrived.
//
// A valid lease is not that proof: a node that is cut off keeps its lease for the staleness bound.
// The proof is a lease that is younger than the request. A node that is catching up gets newer and
// newer leases, so the wait continues for as long as they come.

/// One request's wait for a lease that is younger than the request.
public struct LeaseWait: Sendable {
    /// The state of the wait.
    public enum Outcome: Sendable {
        /// The node has every write that was durable when the request arrived.
        case current
        /// Look again with the next lease.
        case waiting
        /// No majority of the voters responds.
        case stale
    }

    private let askedNanos: UInt64
    private var newestNanos: UInt64 = 0
    private var deadline: Deadline?

    /// Starts the wait for a request that arrived at this time on the lease clock.
    public init(askedNanos: UInt64) {
        self.askedNanos = askedNanos
    }

    /// Looks at the node's lease; the timeout starts with the first look.
    public mutating func step(_ lease: Lease, now: RunningTime) -> Outcome {
        if let asOf = lease.current.asOfNanos, asOf > newestNanos {
            if asOf >= askedNanos { return .current }
            newestNanos = asOf
            deadline = nil
        }
        let end: Deadline = deadline ?? Deadline(after: Limits.leaseWaitNanos, from: now)
        deadline = end
        return end.hasPassed(at: now) ? .stale : .waiting
    }
}
