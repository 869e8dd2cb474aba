// Which rule denied a message and why, as a number that fits into a verdict.
//
// Verdicts are plain values, which large batches copy cheaply, and they may outlive the version
// that gave them. So each worker thread numbers the pairs of rule and reason that it has met, and
// looks a number up only to write a response or a line of the decision log.

import FunctionHost

/// A rule and its reason, as a response names them.
struct RuleCause: Hashable {
    let rule: String
    /// Nil if the rule gave none.
    let reason: String?
    /// The digest of the rule's version; nil if the node lacks it.
    let version: String?

    /// For an SMTP reply; a manifest allows only letters, digits and `._-/` in both names.
    var words: String { "rule \(rule)" + (reason.map { ": \($0)" } ?? "") }
}

/// The causes that one worker thread has numbered, from 1.
package struct RuleCauses {
    private var all: [RuleCause] = []
    private var firstNumbers: [[RuleCause]: UInt32] = [:]

    /// Nil for 0.
    subscript(number: UInt32) -> RuleCause? { number == 0 ? nil : all[Int(number) - 1] }

    /// Numbers the reasons of a version, or those that Quell gives for a rule without one.
    mutating func reasons(of rule: String, _ version: FunctionVersion?) -> RuleReasons {
        let names: [String] = (version?.grants.terms ?? RuleTerms()).reasonNames
        let causes: [RuleCause] = names.indices.map {
            let reason: String? = $0 == DenialReason.unnamed.index ? nil : names[$0]
            return RuleCause(rule: rule, reason: reason, version: version?.digest)
        }
        if firstNumbers[causes] == nil {
            firstNumbers[causes] = UInt32(all.count + 1)
            all += causes
        }
        return RuleReasons(rule, first: firstNumbers[causes] ?? 0, version?.tally)
    }
}

/// The numbers of one version's reasons, and where its denials are counted.
final class RuleReasons {
    /// The rule's name.
    let rule: [UInt8]
    let tally: Tally?
    private let first: UInt32

    fileprivate init(_ rule: String, first: UInt32, _ tally: Tally?) {
        self.rule = Array(rule.utf8)
        self.first = first
        self.tally = tally
    }

    func number(_ reason: DenialReason) -> UInt32 { first + UInt32(reason.index) }
}
