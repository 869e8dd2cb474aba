// What enforcement would have done with an observed recipient, and how the table `counts` keeps it.
//
// An observation is a row of allows whose label has the `first` bit, which no allow has:
//
//     hash of the rule's name 24 bits | 1 | outcome 7 bits
//
// So observations are replicated, backed up and deleted as all counts are.

import Cluster
import NodeCatalog
import NodeShared
package import Suppression

/// A suppression reason below 64, or one of the outcomes named here.
package struct ObservedOutcome: Hashable {
    private static let names: [String] = [
        "allow", "invalid", "function", "postponed", "unknown", "skip", "error",
    ]
    private static let firstNamed: UInt8 = 64

    static let allow: ObservedOutcome = ObservedOutcome(named: 0)
    static let invalid: ObservedOutcome = ObservedOutcome(named: 1)
    static let function: ObservedOutcome = ObservedOutcome(named: 2)
    static let postponed: ObservedOutcome = ObservedOutcome(named: 3)
    static let unknown: ObservedOutcome = ObservedOutcome(named: 4)
    static let skip: ObservedOutcome = ObservedOutcome(named: 5)
    static let error: ObservedOutcome = ObservedOutcome(named: 6)

    fileprivate let raw: UInt8

    private init(raw: UInt8) { self.raw = raw }

    private init(named index: UInt8) { raw = Self.firstNamed + index }

    /// Nil for a row that is not an observation.
    package init?(of key: CountKey) {
        guard key.run != nil, key.label.isFirst else { return nil }
        raw = UInt8(key.label.raw & 0x7F)
    }

    static func of(_ verdict: Verdict, isValid: Bool) -> ObservedOutcome {
        guard isValid else { return .invalid }
        guard verdict.decision == .deny else {
            return verdict.decision == .allow ? .allow : .unknown
        }
        guard verdict.notBeforeMillis == nil else { return .postponed }
        guard let reason = verdict.reason else { return .function }
        return ObservedOutcome(raw: min(reason.raw, firstNamed - 1))
    }

    package var name: String {
        guard raw >= Self.firstNamed else { return Reason(raw: raw).name ?? "newer" }
        return Self.names.dropFirst(Int(raw - Self.firstNamed)).first ?? "newer"
    }

    package var hasStream: Bool { self != .skip && self != .error }
}

extension WorkerContext {
    /// Counts outcomes under a rule's name; an empty name means that no rule classified the mail.
    ///
    /// Rules get only half of the day's tags, so they cannot make the node refuse a campaign.
    /// Names of unclassified senders and of errors get a quarter, so they cannot displace a rule.
    func count(_ outcomes: [ObservedOutcome], rule: String, of tenant: TenantID, in scope: Scope) {
        var name: [UInt8] = []
        for scalar in rule.unicodeScalars where scalar.properties.generalCategory != .control {
            guard name.count + scalar.utf8.count <= Suppression.Limits.tagBytes else { break }
            name += scalar.utf8
        }
        let day: UInt16 = CountKey.day(ofMillis: now().wallMillis)
        var tag: TagHash = .untagged
        if !name.isEmpty {
            let isDetail: Bool = rule.hasPrefix("unclassified") || rule.hasPrefix("error")
            let most: Int = NodeShared.Limits.tagsPerDayCount / (isDetail ? 4 : 2)
            let fits: Bool = counts.admit(name, of: tenant, day: day, among: most)
            tag = fits ? TagHash(name: name.span) : .other
        }
        let bits: UInt32 = CountLabel(tag: tag, isFirst: true).raw
        for (outcome, same) in Dictionary(grouping: outcomes, by: \.raw) {
            let label: CountLabel = CountLabel(raw: bits | UInt32(outcome))
            counts.allowed(UInt64(same.count), of: tenant, day: day, scope, label)
        }
    }
}
