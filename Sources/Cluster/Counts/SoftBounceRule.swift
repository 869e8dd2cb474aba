// A tenant's rule that turns repeated soft bounces into a suppression that does not expire.
//
//     count u8 | window in days u16
//
// The node that writes a bounce counts the distinct UTC days on which the recipient bounced. It
// derives each day from the bounce's expiry, which is 14 days after the event, so a redelivered
// report adds no day. The label of a bounce that was reported late corrects its expiry for this.
// A permanent bounce in another stream has no expiry, so the day of its latest write counts.
// Bounces that the node does not know only delay the lasting suppression.

public import Suppression

/// What a node knows of the earlier soft bounces of one record.
public struct BounceHistory: Sendable {
    /// The record.
    public let record: Mark
    /// The suppressions that the record no longer has, and the recipient's in other scopes.
    public let past: [SuppressingDot]
    /// The latest time at which a consent may have changed the record; nil if none has.
    public let consentMillis: UInt64?

    /// Collects what was read.
    public init(record: Mark, past: [SuppressingDot], consentMillis: UInt64?) {
        self.record = record
        self.past = past
        self.consentMillis = consentMillis
    }
}

/// Soft bounces on `count` days within `windowDays` stop marketing mail until a consent.
public struct SoftBounceRule: Equatable, Sendable {
    /// One rule left out, for the simulator.
    public enum Bug: CaseIterable, Sendable {
        /// The history is ignored.
        case bouncesReadFromRecord
        /// Writes are counted instead of days.
        case bouncesCountedByWrite
        /// A bounce is dated by its write instead of its event.
        case bounceDatedOnArrival
        /// Days up to the last consent count.
        case bouncesBeforeConsentCount
    }

    /// The counts that a tenant may choose.
    public static let counts: ClosedRange<Int> = 2...20
    /// The longest window.
    public static let longestWindowDays: Int = 365
    private static let daySeconds: UInt64 = 86_400
    private static let lifeSeconds: UInt64 = Reason.softBounce.defaultLifeSeconds ?? 0

    /// Distinct days with a bounce.
    public let count: Int
    /// Days in which they must all fall, the newest included.
    public let windowDays: Int

    /// The shortest window in which `count` bounces can occur.
    ///
    /// Each bounce pauses marketing mail for 14 days, and no mail bounces meanwhile.
    public static func shortestWindowDays(count: Int) -> Int {
        Int(lifeSeconds / daySeconds) * (count - 1) + 1
    }

    /// Nil if the count or the window is out of range.
    public init?(count: Int, windowDays: Int) {
        guard SoftBounceRule.counts.contains(count),
            windowDays >= SoftBounceRule.shortestWindowDays(count: count),
            windowDays <= SoftBounceRule.longestWindowDays
        else { return nil }
        self.count = count
        self.windowDays = windowDays
    }

    /// Whether a new bounce that would expire at this time reaches the count.
    ///
    /// A release build ignores `bug`.
    public func isReached(
        byBounceExpiring expiresSeconds: UInt64,
        nowSeconds: UInt64,
        after history: BounceHistory,
        bug seeded: Bug? = nil
    ) -> Bool {
        #if DEBUG
            let bug: Bug? = seeded
        #else
            let bug: Bug? = nil
        #endif
        func day(expiring end: UInt64, written: UInt64) -> UInt64? {
            guard end > SoftBounceRule.lifeSeconds else { return nil }
            let event: UInt64 = end - SoftBounceRule.lifeSeconds
            // A caller has chosen a longer expiry, which says nothing about the event.
            guard event <= written + Suppression.Limits.expirySlackSeconds else { return nil }
            let day = (bug == .bounceDatedOnArrival ? written : event) / SoftBounceRule.daySeconds
            guard let consent = history.consentMillis, bug != .bouncesBeforeConsentCount else {
                return day
            }
            return day > consent / 1_000 / SoftBounceRule.daySeconds ? day : nil
        }
        guard let own = day(expiring: expiresSeconds, written: nowSeconds) else { return false }
        let past: [SuppressingDot] = bug == .bouncesReadFromRecord ? [] : history.past
        var days: [UInt64] = [own]
        for one in history.record.suppressions + past
        where !one.source.isBulk && !one.hasDomainTag && !history.record.covers(one.dot) {
            let written: UInt64 = one.time.wallMillis / 1_000
            let late: UInt64 = one.label.lateDays * SoftBounceRule.daySeconds
            let end: UInt64 = one.expiresSeconds - min(late, one.expiresSeconds)
            if let day = day(expiring: end, written: written) { days.append(day) }
        }
        let newest: UInt64 = days.max() ?? own
        days.removeAll { newest - $0 >= windowDays }
        return (bug == .bouncesCountedByWrite ? days.count : Set(days).count) >= count
    }
}

extension SuppressingDot {
    /// Whether it is a reported hard bounce, which as a soft bounce is on probation.
    ///
    /// Domain tags are odd. An import that repeats a report leaves its ID there, which is even.
    public var hasDomainTag: Bool { source.isReport && evidence & 1 == 1 }

    /// The soft bounce with an expiry, from which `SoftBounceRule` derives its day.
    ///
    /// The bounce that reached the count was stored without one, so the time of its write is used.
    package var datedBounce: SuppressingDot {
        guard expiresSeconds == 0 else { return self }
        return SuppressingDot(
            dot: dot,
            time: time,
            source: source,
            evidence: evidence,
            expiresSeconds: time.wallMillis / 1_000 + (Reason.softBounce.defaultLifeSeconds ?? 0)
        )
    }
}
