// The clock of a thread's timeouts.

import EventLoop
import Testing

@Suite struct RunningClockTests {
    @Test("short gaps count in full, and a pause counts as two periods")
    func pause() {
        let clock: RunningClock = RunningClock(atKernelNanos: 0)
        let millis: [UInt64] = [100, 250, 60_250, 60_300].map { (kernel: UInt64) in
            clock.nanoseconds(atKernelNanos: kernel * 1_000_000) / 1_000_000
        }
        #expect(millis == [100, 250, 450, 500])
    }
}
