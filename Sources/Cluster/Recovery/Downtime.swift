// Decides whether a node was offline for long, and decides again if its clock was wrong.
//
// A machine often boots with a wrong time of day, which makes a quick restart look like a long
// downtime. Once the clock is corrected, the node works out when it really started. Its own clock
// is not enough for that, nor are those of other returning voters, which may share the error.

import Suppression

/// The time between a node's last note on its disk and its start.
package struct Downtime: Sendable {
    /// The time of day at which the node started.
    package private(set) var beganMillis: UInt64
    private let beganNanos: UInt64
    private let notedMillis: UInt64?
    private let limitMillis: UInt64

    /// `notedMillis` is nil for a new disk, and `limitMillis` is `max_offline`.
    package init(notedMillis: UInt64?, limitMillis: UInt64, wallMillis: UInt64, nowNanos: UInt64) {
        self.notedMillis = notedMillis
        self.limitMillis = limitMillis
        beganMillis = wallMillis
        beganNanos = nowNanos
    }

    /// Whether the node started long after its last note, or before it.
    package var isLong: Bool {
        guard let notedMillis else { return false }
        return beganMillis > notedMillis + limitMillis
            || beganMillis + Limits.clockSlackMillis < notedMillis
    }

    /// Corrects the start time after a long downtime, if this machine's clock was set since and a
    /// majority of the voters agrees with it.
    ///
    /// `nowNanos` must come from a clock that setting the time of day does not move.
    ///
    /// - Returns: whether `beganMillis` has changed.
    package mutating func correct(
        wallMillis: UInt64,
        nowNanos: UInt64,
        clocks: MajorityClock,
        core: Core
    ) -> Bool {
        guard isLong else { return false }
        let runningMillis: UInt64 = (nowNanos - min(nowNanos, beganNanos)) / 1_000_000
        let corrected: UInt64 = wallMillis - min(wallMillis, runningMillis)
        let step: UInt64 = max(corrected, beganMillis) - min(corrected, beganMillis)
        guard step > Limits.clockToleranceMillis else { return false }
        var agreeing: SlotMask = SlotMask()
        if let own: Int = core.voters.slot(of: core.own.node) { agreeing.insert(own) }
        for node in clocks.agreeing(withMillis: wallMillis, nowNanos: nowNanos) {
            guard let slot: Int = core.voters.slot(of: node),
                core.hasConfirmed(slot: slot) || core.bugs.has(.returningClocksCount)
            else { continue }
            agreeing.insert(slot)
        }
        guard core.voters.isMajority(agreeing) || core.bugs.has(.ownClockSuffices) else {
            return false
        }
        beganMillis = corrected
        return true
    }
}
