// Reads a thread's clocks into the types that the state machines take.

package import Cluster
package import EventLoop

extension RunningClock {
    /// The running time alone.
    package var now: RunningTime { RunningTime(nanos: nanoseconds()) }

    /// The running time, the lease clock and the time of day.
    package var instant: Instant {
        let kernelNanos: UInt64 = Clock.kernelNanoseconds()
        let (bootNanos, wallMillis) = Clock.both(atKernelNanos: kernelNanos)
        let running: RunningTime = RunningTime(nanos: nanoseconds(atKernelNanos: kernelNanos))
        return Instant(bootNanos: bootNanos, wallMillis: wallMillis, running: running)
    }
}
