// The time for which a loop does one kind of work before it polls again.

/// A span of running time that begins when it is created.
public struct TimeSlice {
    private let clock: RunningClock
    private let startNanos: UInt64

    /// Begins now.
    public init(_ clock: RunningClock) {
        self.clock = clock
        startNanos = clock.nanoseconds()
    }

    /// Whether the time is used up.
    public var isOver: Bool { clock.nanoseconds() - startNanos >= Limits.sliceNanos }

    /// How many items fit into a whole slice, if `count` of them took the time up to now.
    public func fitting(after count: Int) -> Int {
        count * Int(Limits.sliceNanos) / max(Int(clock.nanoseconds() - startNanos), 1)
    }
}

@available(*, unavailable) extension TimeSlice: Sendable {}
