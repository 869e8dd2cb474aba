// The clock of one thread's timeouts (Docs/decisions/0091).
//
// A loop reads its clock at least once a period. A longer gap between two readings means that the
// thread was stopped or busy, and could not have received what it waits for. Such a gap counts as
// two periods. The time of day plays no part.

/// The time for which one thread has been running; never use it for a lease.
public final class RunningClock {
    /// Milliseconds within which the owner must read the clock again.
    public static let periodMilliseconds: UInt64 = Limits.runningPeriodMilliseconds

    private var kernelNanos: UInt64
    private var runningNanos: UInt64

    /// Starts at a reading of the kernel's boot clock.
    public init(atKernelNanos nanos: UInt64 = Clock.kernelNanoseconds()) {
        kernelNanos = nanos
        runningNanos = nanos
    }

    /// Advances to a reading of the kernel's boot clock, and returns the running time.
    @discardableResult
    public func nanoseconds(atKernelNanos nanos: UInt64 = Clock.kernelNanoseconds()) -> UInt64 {
        let gap: UInt64 = nanos - min(nanos, kernelNanos)
        runningNanos += min(gap, 2 * Limits.runningPeriodMilliseconds * 1_000_000)
        kernelNanos = nanos
        return runningNanos
    }
}

@available(*, unavailable) extension RunningClock: Sendable {}
