// Counts how a shadow's outcomes differ from the active version's. Kinds never cancel out.

import Suppression

/// The comparisons of one shadow, on one worker thread, one node or all nodes.
///
/// For a rule, each message counts as a call.
public struct ShadowTally: Equatable, Sendable {
    /// One call that differed, without any value from the request, because CI logs show it.
    public struct Example: Equatable, Sendable {
        /// When the request arrived, in milliseconds since 1970.
        public var atMillis: UInt64
        /// The active version's status; 0 for a rule.
        public var activeStatus: UInt16 = 0
        /// The shadow's status; 0 for a rule and after a crash.
        public var newStatus: UInt16 = 0
        /// The number of the active version's suppressions.
        public var activeCount: UInt32 = 0
        /// The number of the shadow's suppressions.
        public var newCount: UInt32 = 0
        /// The field in which a suppression differs or for which the node refuses it, or the
        /// reason that a rule's manifest declares for the stricter decision; may be empty.
        public var field: String = ""

        /// An example with a field tells the author more, even if it is later.
        fileprivate func isBetter(than other: Example) -> Bool {
            field.isEmpty == other.field.isEmpty ? atMillis < other.atMillis : !field.isEmpty
        }
    }

    /// The outcomes that differ in one kind.
    public struct Difference: Equatable, Sendable {
        /// Their number.
        public var count: UInt64
        /// An early one, if possible with a field.
        public var example: Example
    }

    /// The compared calls.
    public var calls: UInt64 = 0
    /// Those in which either version suppressed, denied, postponed or capped.
    public var actingCalls: UInt64 = 0
    /// Those that the active version answered with 5xx.
    public var active5xx: UInt64 = 0
    /// Calls for which the worker thread had no time or room, or that a circuit breaker blocked.
    public var skipped: UInt64 = 0
    /// Calls that were not compared because the active version crashed or timed out.
    public var activeFailed: UInt64 = 0
    /// Messages, or either version's suppressions, where a call without any counts as one.
    public var outcomes: UInt64 = 0
    /// The outcomes that differ in any kind.
    public var changed: UInt64 = 0
    /// The differences by kind.
    public var differences: [OutcomeChange: Difference] = [:]

    /// No calls.
    public init() {}

    /// The differences in the order of their names.
    public var sorted: [(key: OutcomeChange, value: Difference)] {
        differences.sorted { $0.key.name < $1.key.name }
    }

    /// Counts one request to an `http` function or a page.
    public mutating func compare(_ active: CallOutcome, _ new: CallOutcome, atMillis: UInt64) {
        let lost: [SuppressionOutcome] = active.missing(in: new)
        let added: [SuppressionOutcome] = new.missing(in: active)
        let either: Int = active.suppressions.count + added.count
        calls += 1
        if either > 0 { actingCalls += 1 }
        if active.fails { active5xx += 1 }
        outcomes += UInt64(max(either, 1))
        changed += UInt64(max(lost.count + added.count, active.succeeds == new.succeeds ? 0 : 1))
        func example(_ field: String = "") -> Example {
            Example(
                atMillis: atMillis,
                activeStatus: active.status ?? 0,
                newStatus: new.status ?? 0,
                activeCount: UInt32(active.suppressions.count),
                newCount: UInt32(new.suppressions.count),
                field: field
            )
        }
        if active.succeeds, new.fails { return count(.fails, example(new.refusedField)) }
        if active.succeeds != new.succeeds {
            count(new.succeeds ? .accepts : .refuses, example(new.refusedField))
        }
        for one in lost {
            guard let reason = active.suppressions[one] else { continue }
            count(.loses(reason), example(one.field(against: added)))
        }
        for one in added {
            guard let reason = new.suppressions[one] else { continue }
            count(.adds(reason), example(one.field(against: lost)))
        }
    }

    /// Counts one message; `new` is nil if the shadow crashed.
    public mutating func compare(
        _ active: RuleOutcome,
        _ new: RuleOutcome?,
        reasons: (active: String, new: String) = ("", ""),
        atMillis: UInt64
    ) {
        calls += 1
        outcomes += 1
        if active != .allow || new ?? .allow != .allow { actingCalls += 1 }
        guard let change = new.map(active.change) ?? .fails else { return }
        changed += 1
        let reason: String =
            switch change.direction {
            case .less: reasons.active
            case .more: reasons.new
            case .fails, .other: ""
            }
        let example: Example = Example(atMillis: atMillis, field: reason)
        count(change, example)
        if let known = differences[change]?.example, example.isBetter(than: known) {
            differences[change]?.example = example
        }
    }

    /// Counts a request, or the messages of one call, on which the shadow timed out twice.
    public mutating func timedOut(_ callsCount: Int, atMillis: UInt64) {
        for _ in 0..<callsCount {
            (calls, outcomes, changed) = (calls + 1, outcomes + 1, changed + 1)
            count(.timeout, Example(atMillis: atMillis))
        }
    }

    /// Adds a difference of the kind `form` to a page view that is already counted.
    public mutating func lose(_ button: String, statuses: (UInt16, UInt16), at millis: UInt64) {
        var example: Example = Example(atMillis: millis, field: button)
        (example.activeStatus, example.newStatus) = statuses
        count(.form, example)
    }

    private mutating func count(_ change: OutcomeChange, _ example: @autoclosure () -> Example) {
        differences[change, default: Difference(count: 0, example: example())].count += 1
    }

    /// Adds the counts of another worker thread or node.
    public mutating func add(_ other: ShadowTally) {
        for total in ShadowTally.totals { self[keyPath: total] &+= other[keyPath: total] }
        differences.merge(other.differences) { own, other in
            Difference(
                count: own.count &+ other.count,
                example: other.example.isBetter(than: own.example) ? other.example : own.example
            )
        }
    }

    /// The plain counts, in their order in a `ShadowReport`.
    static var totals: [WritableKeyPath<ShadowTally, UInt64>] {
        [\.calls, \.actingCalls, \.active5xx, \.skipped, \.activeFailed, \.outcomes, \.changed]
    }
}
