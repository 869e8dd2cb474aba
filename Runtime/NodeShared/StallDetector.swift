// Notices a thread that has work and makes no progress.

/// Counts the watching thread's ticks, so that a pause of the process or a clock step is no stall.
package struct StallDetector {
    private let limitTicks: UInt64
    private var progress: UInt64 = 0
    private var ticks: UInt64 = 0

    /// Reports a stall after more than so many ticks without progress.
    package init(limitTicks: UInt64) { self.limitTicks = limitTicks }

    package var isStalled: Bool { ticks > limitTicks }

    /// Takes a number that changes whenever the thread finishes a piece of work.
    package mutating func tick(progress: UInt64, hasWork: Bool) {
        ticks = hasWork && progress == self.progress ? ticks + 1 : 0
        self.progress = progress
    }
}
