// When a node that was asked to stop may exit. The node and the simulator share this rule.
//
// The node stops accepting connections, but keeps its peer connections. It exits when every write
// in progress has its response and the voters have every write that it acknowledged.
// A node with a witness file also waits to hear that a majority has the writes that it holds, which
// takes one round of lease requests. Otherwise only the node that took the last opt-out would list
// it, and the other voters could serve an old copy without it. The peers may be stopping too, and
// cannot ask a node that has exited, so its last message lists its writes (`Event.exiting`).
// `StopDeadline` limits the wait.

/// The state of a node that is stopping.
public struct OrderlyStop: Sendable {
    private let waitingCount: Int
    private let owedCount: Int
    private let isWitnessBehind: Bool
    private let hasPeers: Bool
    private let bugs: SeededBugs

    /// Describes the node.
    ///
    /// - Parameters:
    ///   - waitingCount: writes that have no response yet.
    ///   - owedCount: acknowledged writes that no majority of the voters is known to hold.
    ///   - isWitnessBehind: whether the witness file would omit writes that the node holds.
    ///   - hasPeers: whether any peer is connected that could still take them.
    ///   - bugs: rules that a simulation disables.
    public init(
        waitingCount: Int,
        owedCount: Int,
        isWitnessBehind: Bool = false,
        hasPeers: Bool,
        bugs: SeededBugs = SeededBugs()
    ) {
        self.waitingCount = waitingCount
        self.owedCount = owedCount
        self.isWitnessBehind = isWitnessBehind
        self.hasPeers = hasPeers
        self.bugs = bugs
    }

    /// Whether waiting longer would make no write more durable, and add none to the witness file.
    public var mayExit: Bool {
        let needsPeers: Bool = isWitnessBehind || owedCount > 0 && !bugs.has(.stopLeavesOwed)
        return waitingCount == 0 && !(needsPeers && hasPeers)
    }
}

/// When a stopping node exits although requests or writes are unfinished.
///
/// A queued function call may be an opt-out that its caller does not repeat, so the time for the
/// last writes begins only when the queues are empty. Times are readings of the kernel's clock,
/// by which a service manager kills the node.
public struct StopDeadline: Sendable {
    private let callsEndNanos: UInt64
    private var endNanos: UInt64

    /// Starts the wait.
    public init(nowNanos: UInt64) {
        callsEndNanos = nowNanos + Limits.queuedCallsNanos
        endNanos = nowNanos + Limits.stopNanos
    }

    /// Whether the node must exit now; queued calls postpone that.
    public mutating func hasPassed(nowNanos: UInt64, queuedCalls: Int) -> Bool {
        if queuedCalls > 0 { endNanos = min(nowNanos, callsEndNanos) + Limits.stopNanos }
        return nowNanos >= endNanos
    }
}
