// How many messages each version of a rule stopped, and whether new tables changed most of them.
//
// A block list stops far less than a fifth of the mail, so that limit does not notice a wrong list.
// Nodes report only the messages that either version stopped and each kind of change, from which
// both totals follow.

import Client
import CommandSupport

/// The messages that the active version and its shadow denied, postponed or capped.
struct StoppedMessages {
    /// A change that is too large for an ordinary update of a table.
    struct Excess {
        let differences: [Difference]
        /// A clause whose subject is the new version.
        let words: String
    }

    /// Fewer changed decisions are no evidence, because a quiet rule stops only a few messages.
    private static let leastChangesCount: Int64 = 10

    private let active: Int64
    private let new: Int64
    private let lost: [Difference]
    private let added: [Difference]
    /// Changes between a cap and a stricter decision, which both count as stopped.
    private let hidden: [Difference]

    init(_ counts: ShadowCounts) {
        lost = counts.differences.filter { $0.kind.hasSuffix("_to_allow") }
        added = counts.differences.filter { $0.kind.hasPrefix("allow_to_") }
        hidden = counts.differences.filter {
            ["deny_to_cap", "postpone_to_cap", "cap_to_deny", "cap_to_postpone"].contains($0.kind)
        }
        // After the queried node restarts, the command remembers only the differences.
        let unchanged: Int64 = max(counts.actingCalls - lost.total - added.total, 0)
        (active, new) = (unchanged + lost.total, unchanged + added.total)
    }

    var words: String {
        "the active version stopped \(Terminal.count(active, "message")), and the new one \(new)"
    }

    /// Losses and additions do not cancel out: a wrong list may stop as many other messages.
    var excesses: [Excess] {
        var found: [Excess] = []
        if hidden.total >= StoppedMessages.leastChangesCount {
            let words: String =
                "changes \(hidden.total) decisions to or from a cap, which hides whether the list "
                + "is wrong (move the frequency cap to a rule of its own)"
            found.append(Excess(differences: hidden, words: words))
        }
        guard lost.total + added.total >= StoppedMessages.leastChangesCount else { return found }
        if lost.total * 2 > active {
            let words: String =
                "allows \(lost.total) of the \(Terminal.count(active, "message")) that the active "
                + "version stopped, which is over half"
            found.append(Excess(differences: lost, words: words))
        }
        if new > active * 2 {
            let words: String =
                "stops \(Terminal.count(new, "message")) in place of \(active), which is more "
                + "than twice as many"
            found.append(Excess(differences: added, words: words))
        }
        return found
    }
}

extension [Difference] {
    /// The outcomes of all these kinds.
    var total: Int64 { reduce(0) { $0 + $1.count } }
}
