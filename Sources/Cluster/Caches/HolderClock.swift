// Compares the boot clock of an upstream node with that of the cache node.
//
// Suppose that the cache node sends a lookup at time s and gets the answer at time r, and that the
// upstream node's clock showed H in between. The offset between the clocks is then at least s - H
// and at most r - H.
//
// Every exchange bounds the offset between the two clocks, apart from their drift. An offset
// outside those bounds shows that one machine was paused together with its clock. The upstream
// node's lease, or the cache node's entries, are then older than they seem.
//
// The lower bound also gives the earliest time, on the cache node's clock, at which a heartbeat can
// have been created. Using the time of arrival instead would make the heartbeat seem too fresh if
// it had waited in a queue or in a stopped process.

/// The bounds of the offset between two clocks: this node's minus the upstream node's.
struct HolderClock: Equatable, Sendable {
    /// Which machine the clock comparison shows to have been paused: neither, the upstream node
    /// (`holder`), or this node (`own`).
    enum Finding { case none, holder, own }

    private var low: Int64?
    private var high: Int64?
    /// When the bounds of the clock offset were last widened to allow for drift.
    private var nanos: UInt64 = 0
    /// When a lookup was last answered.
    private(set) var answeredNanos: UInt64?

    /// The upstream node's wall clock in its last answer, and when that lookup was sent.
    private var wall: Reading?

    private struct Reading: Equatable, Sendable {
        let millis: UInt64
        let sentNanos: UInt64
    }

    /// The state to use after reconnecting to the same upstream node.
    ///
    /// It keeps the clock offset but clears `answeredNanos`, which makes the cache node ask for the
    /// age of that node's lease at once.
    var again: HolderClock {
        var clock = self
        clock.answeredNanos = nil
        return clock
    }

    /// Widens the bounds of the offset by the most that the clocks can have drifted apart.
    ///
    /// Each clock is within 1% of real time, so they diverge by less than 1/49 of the elapsed time.
    private mutating func widen(_ now: UInt64) {
        let drift = Int64((now - min(now, nanos)) / 49) + 1
        low = low.map { $0 - drift }
        high = high.map { $0 + drift }
        nanos = now
    }

    /// Updates the offset from a clock reading that the upstream node has just sent, and reports
    /// whether this machine was paused.
    mutating func heard(_ holderNanos: UInt64, now: UInt64) -> Finding {
        widen(now)
        let latest = Int64(now) - Int64(holderNanos)
        if let low, latest < low {
            (self.low, high) = (nil, latest)
            (answeredNanos, wall) = (nil, nil)
            return .own
        }
        high = min(high ?? latest, latest)
        return .none
    }

    /// Updates the offset from the clock reading in a lookup's answer, and reports whether either
    /// machine was paused.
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

    /// Notes the upstream node's wall clock in the answer to a lookup.
    mutating func read(wallMillis: UInt64, sentNanos: UInt64) {
        wall = Reading(millis: wallMillis, sentNanos: sentNanos)
    }

    /// The latest time that the upstream node's wall clock can have shown at a time of this node.
    func latestWallMillis(at ownNanos: UInt64) -> UInt64? {
        wall.map { $0.millis + (ownNanos - min(ownNanos, $0.sentNanos)) / 1_000_000 }
    }

    /// Converts a time of the upstream node to the earliest possible time on this node's clock.
    func ownNanos(_ holderNanos: UInt64) -> UInt64? {
        low.map { UInt64(max(Int64(holderNanos) + $0, 0)) }
    }
}
