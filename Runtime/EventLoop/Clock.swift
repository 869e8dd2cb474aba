// Time, read at the edge and passed inwards as a number: nothing below the shell asks for it.
//
// Leases use CLOCK_BOOTTIME: it never steps, and it counts while the machine sleeps, so a lease
// cannot look fresh after a suspend (DESIGN 6). `bootNanoseconds` adds what it misses while a
// virtual machine is paused (Standstill.swift). Wall time is for people and audit only.

internal import CUV
internal import Synchronization

/// The two clocks of a node.
public enum Clock {
    private static let lost = Atomic<UInt64>(0)
    private static let originMillis = Atomic<Int64>(0)
    private static let toleranceMillis = Atomic<UInt64>(.max)

    /// Nanoseconds for which this machine has stood still with its clock, since the process began.
    public static var lostNanoseconds: UInt64 { lost.load(ordering: .relaxed) }

    /// Nanoseconds since boot, sleep and pauses included; monotone; comparable on this machine
    /// only.
    public static func bootNanoseconds() -> UInt64 {
        let boot = kernelNanoseconds()
        ReferenceClock.counter?.look(boot, lost)
        return boot + lostNanoseconds
    }

    /// CLOCK_BOOTTIME as it is.
    ///
    /// `bootNanoseconds` jumps by up to a day when the time of day is set forward, in case the
    /// virtual machine was paused; this clock does not. Never use it for a lease, and never compare
    /// the readings of the two. Timeouts use a `RunningClock`.
    public static func kernelNanoseconds() -> UInt64 {
        var time = timespec()
        let code = unsafe clock_gettime(CLOCK_BOOTTIME, &time)
        precondition(code == 0, "clock_gettime(CLOCK_BOOTTIME) failed: kernel older than 2.6.39")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    /// Nanoseconds that the calling thread has had a processor since it began.
    public static func threadNanoseconds() -> UInt64 {
        var time = timespec()
        let code = unsafe clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        precondition(code == 0, "clock_gettime(CLOCK_THREAD_CPUTIME_ID) failed")
        return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
    }

    /// Whether somebody keeps the wall clock right, such as chrony.
    public static var isKept: Bool { quell_clock_is_kept() == 1 }

    /// Milliseconds since 1970 UTC; may step in either direction.
    public static func wallMilliseconds() -> UInt64 {
        let boot = kernelNanoseconds()
        return corrected(ReferenceClock.wall.look(boot, lost), at: boot)
    }

    /// The machine's time of day, whatever `follow` was told.
    public static func machineMilliseconds() -> UInt64 { UInt64(wallNanoseconds()) / 1_000_000 }

    /// Makes the time of day `origin` plus the kernel's boot clock, whenever the machine's differs
    /// from that by more than `tolerance`. Nil ends this.
    ///
    /// Each reading is compared, so no thread sees a step of the machine's clock even briefly.
    public static func follow(originMillis origin: Int64?, toleranceMillis tolerance: UInt64) {
        if let origin { originMillis.store(origin, ordering: .relaxed) }
        toleranceMillis.store(origin == nil ? .max : tolerance, ordering: .releasing)
    }

    private static func corrected(_ wallNanos: Int64, at boot: UInt64) -> UInt64 {
        let tolerance: UInt64 = toleranceMillis.load(ordering: .acquiring)
        let followed: Int64 = originMillis.load(ordering: .relaxed) + Int64(boot / 1_000_000)
        let own: Int64 = wallNanos / 1_000_000
        return UInt64(clamping: (own - followed).magnitude > tolerance ? followed : own)
    }

    /// Both clocks, for the price of one look at each reference clock.
    public static func both(atKernelNanos boot: UInt64) -> (bootNanos: UInt64, wallMillis: UInt64) {
        ReferenceClock.counter?.look(boot, lost)
        let wall = ReferenceClock.wall.look(boot, lost)
        return (boot + lostNanoseconds, corrected(wall, at: boot))
    }

    static func wallNanoseconds() -> Int64 {
        var time = timespec()
        let code = unsafe clock_gettime(CLOCK_REALTIME, &time)
        precondition(code == 0, "clock_gettime(CLOCK_REALTIME) failed")
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
