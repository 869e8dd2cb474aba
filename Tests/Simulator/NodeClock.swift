// A simulated node's lease clock and running time, derived from its CLOCK_BOOTTIME as `Standstill`
// and `RunningClock` derive them in the product.

import Cluster

/// What steps have added to one node's lease clock, and what its timeouts have counted.
struct NodeClock {
    /// A deliberate bug: timeouts are measured on the lease clock.
    var timesOutByLeaseClock: Bool = false
    private var steppedNanos: UInt64 = 0
    private var lastTick: (kernelNanos: UInt64, runningNanos: UInt64)?

    /// A step of up to an hour in either direction, in milliseconds.
    static func someStep(_ dice: inout Dice) -> Int64 { Int64(dice.below(7_200_001)) - 3_600_000 }

    /// Sets the time of day; more than a second forward may be the end of a pause.
    mutating func step(byMillis millis: Int64) {
        if millis > 1_000 { steppedNanos += UInt64(millis) * millisecond }
    }

    mutating func tick(_ kernelNanos: UInt64) {
        lastTick = (kernelNanos, runningNanos(kernelNanos))
    }

    func instant(kernelNanos: UInt64, wallMillis: UInt64) -> Instant {
        let bootNanos: UInt64 = kernelNanos + steppedNanos
        let running = RunningTime(
            nanos: timesOutByLeaseClock ? bootNanos : runningNanos(kernelNanos)
        )
        return Instant(bootNanos: bootNanos, wallMillis: wallMillis, running: running)
    }

    private func runningNanos(_ kernelNanos: UInt64) -> UInt64 {
        guard let lastTick else { return kernelNanos }
        let gap: UInt64 = kernelNanos - min(kernelNanos, lastTick.kernelNanos)
        return lastTick.runningNanos + min(gap, 200 * millisecond)
    }
}
