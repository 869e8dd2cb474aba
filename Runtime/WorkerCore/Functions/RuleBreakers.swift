// Keeps an active check that fails on everything from occupying a worker thread.
//
// An open breaker postpones good messages too, so failures count only once they have wasted enough
// time, and one working call forgives them all. No breaker is shared: failures on one caller's
// marketing mail postpone neither another caller's mail nor its own transactional mail.

import Suppression

/// The circuit breakers of an active check on one worker thread.
struct RuleBreakers {
    /// What has its own breaker.
    struct Key: Hashable {
        let sender: UInt64
        let streamClass: StreamClass
    }

    private struct Failures {
        var wastedNanos: UInt64 = 0
        var breaker: Breaker = Breaker()
    }

    private var failing: [Key: Failures] = [:]

    /// Whether the function may be called.
    mutating func permits(_ key: Key, now: UInt64) -> Bool {
        failing.isEmpty || failing[key]?.breaker.permits(now: now) != false
    }

    mutating func succeeded(_ key: Key) {
        if !failing.isEmpty { failing[key] = nil }
    }

    mutating func failed(_ key: Key, wastedNanos: UInt64, now: UInt64) {
        var entry: Failures = failing.removeValue(forKey: key) ?? Failures()
        if failing.count >= Limits.ruleBreakersCount { _ = failing.popFirst() }
        entry.wastedNanos += wastedNanos
        if entry.wastedNanos >= Limits.ruleWastedNanos { entry.breaker.failed(now: now) }
        failing[key] = entry
    }
}
