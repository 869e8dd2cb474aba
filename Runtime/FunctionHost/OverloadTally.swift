// Counts the calls that an `http` function could not answer in time, because too many were waiting.

import Synchronization

/// What became of such a call; the label of the metric.
public enum OverloadOutcome: String, CaseIterable, Sendable {
    /// The caller closed its connection while the call waited.
    case left
    /// The node refused the call without running it.
    case refused
    /// The node dropped a call whose caller had left.
    case dropped
}

/// The counts of one version, for all worker threads.
public final class OverloadTally: Sendable {
    private let state: Mutex<(counts: [OverloadOutcome: UInt64], lastNanos: UInt64?)> =
        Mutex(([:], nil))

    package func add(_ outcome: OverloadOutcome, atNanos now: UInt64) {
        state.withLock {
            $0.counts[outcome, default: 0] += 1
            $0.lastNanos = now
        }
    }

    package func count(of outcome: OverloadOutcome) -> UInt64 {
        state.withLock { $0.counts[outcome] ?? 0 }
    }

    /// The boot time of the latest such call.
    package var lastNanos: UInt64? { state.withLock { $0.lastNanos } }
}
