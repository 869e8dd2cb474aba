// Notices a thread that has work and makes no progress.

/// Counts the node loop's ticks, so that a pause of the process or a clock step is no stall.
struct StallDetector {
    private var progress: UInt64 = 0
    private var ticks: UInt64 = 0

    var isStalled: Bool { ticks > Limits.stalledTicks }

    /// Takes a number that changes whenever the thread finishes a piece of work.
    mutating func tick(progress: UInt64, hasWork: Bool) {
        ticks = hasWork && progress == self.progress ? ticks + 1 : 0
        self.progress = progress
    }
}
