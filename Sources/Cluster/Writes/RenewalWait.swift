// Lets a request wait for the next lease after a pause or a clock step has aged the present one.
//
// The wait permits nothing: the request still needs a valid lease. A lease that simply runs out, as
// on a node that is cut off, causes no wait.

/// Watches a lease, to tell a sudden expiry from an ordinary one.
public struct RenewalWait: Sendable {
    /// When the lease would have expired in running time, but at most `leaseWaitNanos` ahead.
    private var deadline: Deadline?
    /// When it expires on the lease clock; a lease that is withdrawn earlier causes no wait.
    private var expiryNanos: UInt64 = 0

    /// Starts without having seen a valid lease.
    public init() {}

    /// Whether the lease has passed its bound too early, so that the caller should wait.
    ///
    /// Call it regularly, also while the lease is valid.
    public mutating func isPending(_ lease: Lease, boundNanos: UInt64, now: Instant) -> Bool {
        guard let age: UInt64 = lease.stalenessNanos(now: now.bootNanos), age <= boundNanos else {
            return now.bootNanos > expiryNanos && deadline?.hasPassed(at: now.running) == false
        }
        deadline = Deadline(after: min(boundNanos - age, Limits.leaseWaitNanos), from: now.running)
        expiryNanos = now.bootNanos + (boundNanos - age)
        return false
    }
}
