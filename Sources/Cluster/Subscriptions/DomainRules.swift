// Domain rules: ordinary records under the hash of a domain, which checks read for some tenants.
//
//     off ──► reading: checks read the domain's hash ──► on: rules may be written
//
// Each stage is a replicated setting of its own, and the second is written only when the first is
// durable. So a node that may allow has the first setting whenever a rule exists. There is no way
// back: a check that stopped reading would allow what a rule has blocked.

public import Suppression

/// How far a tenant has enabled domain rules.
public enum DomainRules: UInt8, Comparable, Sendable {
    /// Checks read the recipient's records only.
    case off = 0
    /// Checks read the domain's records too, but no rule may be written yet.
    case reading = 1
    /// Rules may be written.
    case on = 2

    /// The reasons that a rule may have.
    public static var reasons: [Reason] { [.manual, .legal, .unsubscribe] }

    /// Orders the stages.
    public static func < (a: DomainRules, b: DomainRules) -> Bool { a.rawValue < b.rawValue }

    /// The settings that enable domain rules, each to be written when the one before is durable.
    public static func steps(
        enabling tenant: TenantID,
        bugs: SeededBugs = SeededBugs()
    ) -> [Setting] {
        let stages: [DomainRules] = bugs.has(.enabledInOneStep) ? [.on] : [.reading, .on]
        return stages.map { .domainRules(tenant, $0) }
    }

    /// The verdict about an address, from those about its own records and its domain's.
    ///
    /// It allows only if both do, so both must be fresh.
    public static func verdict(
        own: Verdict,
        domain: Verdict,
        bugs: SeededBugs = SeededBugs()
    ) -> Verdict {
        switch (own.decision, domain.decision) {
        case (.deny, .deny):
            domain.reason?.precedence ?? .max < own.reason?.precedence ?? .max ? domain : own
        case (_, .deny): domain
        case (.allow, .unknown): bugs.has(.cacheIgnoresDomainAge) ? own : domain
        default: own
        }
    }
}
