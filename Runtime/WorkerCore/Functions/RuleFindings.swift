// What the rules have said about one run of checks. The strictest result wins:
//
//     deny  >  postpone, to the latest time  >  frequency caps, all of them  >  allow
//
// Of two equal results, the first rule's stays. No rule changes what the records have decided.

import Suppression

/// The results of all rules for one run, by the places of its messages.
struct RuleFindings {
    /// When to check a message again, in milliseconds since 1970.
    private(set) var postponed: [Int: UInt64] = [:]
    /// Allows that count toward a frequency cap.
    var counted: [CountedAllow] = []
    /// Numbers of `RuleCauses`; empty until a rule denies something.
    private var causes: [UInt32] = []

    mutating func begin() {
        if !postponed.isEmpty { postponed = [:] }
        if !causes.isEmpty { causes.removeAll(keepingCapacity: true) }
    }

    /// Which rule has denied or postponed a message, and why; 0 if none has.
    func cause(_ index: Int) -> UInt32 { causes.isEmpty ? 0 : causes[index] }

    /// A message's decision, with the time and cause that the rules have given for it.
    func verdict(_ decision: Decision, at index: Int) -> Verdict {
        Verdict(decision: decision, notBeforeMillis: postponed[index], ruleCause: cause(index))
    }

    /// Whether a rule has postponed a message, so that another one can still deny it.
    func isPostponed(_ index: Int) -> Bool { !postponed.isEmpty && postponed[index] != nil }

    /// Denies a message, for good or until a time; false if it has a result that is as strict.
    mutating func deny(
        _ index: Int,
        until millis: UInt64?,
        cause: UInt32,
        _ decisions: inout [Decision]
    ) -> Bool {
        if decisions[index] == .allow {
            decisions[index] = .deny
            if let millis { postponed[index] = millis }
        } else {
            guard let earlier = postponed[index], millis ?? .max > earlier else { return false }
            postponed[index] = millis
        }
        note(cause, at: index, of: decisions.count)
        return true
    }

    /// Turns an allow into `unknown`, because this node cannot apply a rule to it.
    mutating func doubt(_ index: Int, cause: UInt32, _ decisions: inout [Decision]) {
        guard decisions[index] == .allow else { return }
        decisions[index] = .unknown
        note(cause, at: index, of: decisions.count)
    }

    private mutating func note(_ cause: UInt32, at index: Int, of count: Int) {
        if causes.isEmpty { causes.append(contentsOf: repeatElement(0, count: count)) }
        causes[index] = cause
    }

    /// Takes over the findings about one piece of a run that has `count` messages.
    mutating func take(_ other: inout RuleFindings, about piece: Range<Int>, of count: Int) {
        for (index, millis) in other.postponed { postponed[piece.lowerBound + index] = millis }
        for var allow in other.counted {
            allow.index += piece.lowerBound
            counted.append(allow)
        }
        other.counted = []
        guard !other.causes.isEmpty else { return }
        if causes.isEmpty { causes = Array(repeating: 0, count: count) }
        causes.replaceSubrange(piece, with: other.causes)
    }

    /// After several rules: keeps the caps of messages that are still allowed, by message.
    mutating func groupCounted(_ decisions: [Decision]) {
        guard !counted.isEmpty else { return }
        counted.removeAll { decisions[$0.index] != .allow }
        counted.sort { $0.index < $1.index }
    }
}
