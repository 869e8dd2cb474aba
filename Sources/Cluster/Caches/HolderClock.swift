// A holder's boot clock beside that of the cache node.
//
//     question leaves s ──► the holder reads H ──► something comes r     s - H <= offset <= r - H
//
// The offset of two clocks that run lies within what all questions and messages say, apart from
// their rates. What lies outside tells that a machine stood still with its clock, as a paused
// virtual machine does: its lease, or what is remembered here, is older than it seems.
//
// The lower bound also says when the holder made a beat. One that waited in a queue, or in a
// process that was stopped, is never younger than it was; the time of its arrival would be.

/// What is known of the difference between the two clocks, own minus holder's; a plain value.
struct HolderClock: Equatable, Sendable {
    /// Who stood still.
    enum Finding { case none, holder, own }

    private var low: Int64?
    private var high: Int64?
    /// When both were last widened.
    private var nanos: UInt64 = 0
    /// When a question last came back.
    private(set) var answeredNanos: UInt64?

    /// For the next link with the same holder, which is asked at once.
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

    /// The holder read its clock, and now it is here.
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

    /// It read its clock after this question left.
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

    /// The own clock at or before the moment at which the holder's was this.
    func ownNanos(_ holderNanos: UInt64) -> UInt64? {
        low.map { UInt64(max(Int64(holderNanos) + $0, 0)) }
    }
}
