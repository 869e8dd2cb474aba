// Detects whether writes arrive back to back, as from a client that waits for each response.
//
// Only then does busy waiting between writes raise their rate. At any slower pace it would fill
// all idle time (Docs/decisions/0030). The gaps are measured whether or not a
// thread has busy-waited in them.

/// The recent gaps between a node's writes.
public struct WritePace: Sendable {
    private let budgetNanos: UInt64
    /// Rises with each short gap and falls with each long one.
    private var score: Int = Limits.paceGapsCount
    /// Nil while a write is in progress.
    private var idleSinceNanos: UInt64?

    /// Takes the longest time that a thread may busy-wait.
    public init(micros: Int) { budgetNanos = UInt64(max(micros, 0)) * 1_000 }

    /// Whether most recent writes closely followed the one before.
    public var isBackToBack: Bool { score > Limits.paceGapsCount / 2 }

    /// Records that no write is in progress.
    public mutating func noteIdle(at nanos: @autoclosure () -> UInt64) {
        if idleSinceNanos == nil { idleSinceNanos = nanos() }
    }

    /// Records that a write is in progress.
    ///
    /// The gap before a peer's write also contains that peer's work, so it may be longer than the
    /// gap before a write of this node's own client.
    public mutating func noteWrite(isOwn: Bool, at nanos: @autoclosure () -> UInt64) {
        guard let since = idleSinceNanos.take() else { return }
        let limit: UInt64 = isOwn ? budgetNanos * Limits.ownGapPercent / 100 : budgetNanos
        score = nanos() <= since + limit ? min(score + 1, Limits.paceGapsCount) : max(score - 1, 0)
    }
}
