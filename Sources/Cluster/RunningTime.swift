// The time in which timeouts are measured (Docs/decisions/0091).
//
// A lease must age when in doubt, so its clock counts every pause and every forward step of the
// time of day. A timeout must not: it counts only the time in which its thread could have received
// the answer. Readings of the lease clock are plain numbers, and do not compare with these types.

/// A reading of one thread's running time, which omits pauses and clock steps.
///
/// It cannot prove that data is fresh, and means nothing on another thread.
public struct RunningTime: Comparable, Sendable {
    private let nanos: UInt64

    /// A time before every reading.
    public static let distantPast: RunningTime = RunningTime(nanos: 0)

    /// Wraps a reading of a running clock.
    public init(nanos: UInt64) { self.nanos = nanos }

    /// Whether the first reading is the earlier one.
    public static func < (a: RunningTime, b: RunningTime) -> Bool { a.nanos < b.nanos }

    /// The time so many nanoseconds later.
    public static func + (time: RunningTime, nanos: UInt64) -> RunningTime {
        RunningTime(nanos: time.nanos + nanos)
    }

    /// The nanoseconds since an earlier reading; 0 if that reading is later.
    public func nanos(since earlier: RunningTime) -> UInt64 { nanos - min(nanos, earlier.nanos) }
}

/// The running time at which a wait gives up.
public struct Deadline: Equatable, Sendable {
    private let end: RunningTime

    /// Starts a wait of so many nanoseconds.
    public init(after nanos: UInt64, from now: RunningTime) { end = now + nanos }

    /// Whether the wait is over.
    public func hasPassed(at now: RunningTime) -> Bool { now >= end }
}
