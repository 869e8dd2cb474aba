// How many recipients of a list each rule has denied or postponed, by reason.

import Client
import CommandSupport
import Wire

/// The counts of one run of `quell check --file`.
struct RuleCounts {
    private struct Cause: Hashable {
        let rule: String
        let reason: String?
        let isFinal: Bool

        var words: String {
            "\(isFinal ? "denied" : "postponed") by the rule \(rule)"
                + (reason.map { ": \($0)" } ?? "")
        }
    }

    private var counts: [Cause: Int] = [:]

    var isEmpty: Bool { counts.isEmpty }

    mutating func add(_ result: CheckResult) {
        guard let rule = result.rule else { return }
        let cause: Cause = Cause(rule: rule, reason: result.ruleReason, isFinal: result.isFinal)
        counts[cause, default: 0] += 1
    }

    private var sorted: [(key: Cause, value: Int)] {
        counts.sorted { $0.key.words < $1.key.words }
    }

    var lines: [String] { sorted.map { "\($0.value) \($0.key.words)" } }

    var json: JSONValue {
        .array(
            sorted.map { cause, count in
                JSONValue(members: [
                    ("rule", .string(cause.rule)), ("rule_reason", .maybe(cause.reason)),
                    ("decision", .string(cause.isFinal ? "deny" : "later")),
                    ("count", .count(count)),
                ])
            }
        )
    }
}
