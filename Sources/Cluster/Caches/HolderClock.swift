// Compares the boot clock of an upstream node with that of the cache node.
//
//     lookup sent at s ──► the upstream node reads H ──► answer at r     s - H <= offset <= r - H
//
// Every exchange bounds the offset between the two clocks, apart from their drift. An offset
// outside those bounds shows that one machine was paused together with its clock. The upstream
// node's lease, or the cache node's entries, are then older than they seem.
//
// The lower bound also gives the earliest time at which a heartbeat can have been made. Its time of
// arrival would make it seem too fresh if it had waited in a queue or in a stopped process.

/// The bounds of the offset between two clocks: this node's minus the upstream node's.
struct HolderClock: Equatable, Sendable {
    /// Which machine, if any, was paused.
    enum Finding { case none, holder, own }

    private var low: Int64?
    private var high: Int64?
    /// When the bounds were last widened for drift.
    private var nanos: UInt64 = 0
    /// When a lookup was last answered.
    private(set) var answeredNanos: UInt64?

    /// The state for a new connection to the same node, which triggers a lease request at once.
    var again: HolderClock {
        var clock = self
        clock.answeredNanos = nil
        return clock
    }

    /// Both clocks are within 1 % of real time: 1.01 / 0.99 is less than 1 + 1/49.
    private mutating func widen(_ now: UInt64) {
        let drift = Int64((now - min(now, nanos)) / 49) + 1
        low = low.map { $0 - drift }
        high = high.map { $0 + drift }
        nanos = now
    }

    /// Checks a reading of the upstream node's clock that has just arrived.
    mutating func heard(_ holderNanos: UInt64, now: UInt64) -> Finding {
        widen(now)
        let latest = Int64(now) - Int64(holderNanos)
        if let low, latest < low {
            (self.low, high) = (nil, latest)
            answeredNanos = nil
            return .own
        }
        high = min(high ?? latest, latest)
        return .none
    }

    /// Checks a reading that the upstream node took after a lookup was sent at `sentNanos`.
    mutating func answered(_ holderNanos: UInt64, sentNanos: UInt64, now: UInt64) -> Finding {
        widen(now)
        let (earliest, latest) = (
            Int64(sentNanos) - Int64(holderNanos), Int64(now) - Int64(holderNanos)
        )
        if let high, earliest > high {
            (low, self.high) = (earliest, latest)
            answeredNanos = now
            return .holder
        }
        guard heard(holderNanos, now: now) == .none else { return .own }
        low = max(low ?? earliest, earliest)
        answeredNanos = now
        return .none
    }

    /// Converts a time of the upstream node to the earliest possible time on this node's clock.
    func ownNanos(_ holderNanos: UInt64) -> UInt64? {
        low.map { UInt64(max(Int64(holderNanos) + $0, 0)) }
    }
}
