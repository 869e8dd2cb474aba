// Decides how long a worker thread may go on with a rule that the cluster has replaced.
//
// A lease proves that the worker had every setting that was durable at the lease's time. If the
// worker then learns of an activation, the rule was still current at that time. The old version may
// therefore serve until the staleness bound has passed since that lease, just as records may. After
// that the rule is overdue, and the worker postpones the mail that the new version governs.

public import Suppression

/// The mail that a rule governs; numbers as in an activation.
public enum RuleClasses: UInt8, Sendable {
    /// All mail.
    case all = 1
    /// Marketing mail only.
    case marketing = 2
    /// Transactional mail only.
    case transactional = 3

    /// Takes the only class that a rule governs, or nil for both.
    public init(only streamClass: StreamClass?) {
        self = streamClass.map { $0 == .marketing ? .marketing : .transactional } ?? .all
    }

    /// Whether the rule is asked about mail of this class.
    public func governs(_ streamClass: StreamClass) -> Bool {
        self == .all || self == RuleClasses(only: streamClass)
    }
}

/// The rules whose newest version one worker thread does not run yet.
public struct RuleFreshness: Sendable {
    /// A rule that differs from its activation.
    private struct Lag: Sendable {
        /// The last moment at which the running version may serve; nil if there is none.
        let deadlineNanos: UInt64?
        let running: RunningVersion?
        /// Nil after a removal, which postpones nothing.
        var classes: RuleClasses?
    }

    /// A rule that the tests leave out, to show that they notice.
    enum Bug: CaseIterable, Sendable {
        case deadlineFromArrival, secondDeployResets, restartGivesGrace, anyLoadClears
        case oldVersionsClasses, firstRuleExempt, postponesAtOnce
    }

    private let boundNanos: UInt64
    private var leaseNanos: UInt64?
    private var lags: [String: Lag] = [:]
    var bug: Bug?

    /// Starts without a lease, and so without a grace period.
    public init(boundNanos: UInt64) { self.boundNanos = boundNanos }

    /// Whether the worker runs the newest version of every rule.
    public var isCurrent: Bool { lags.isEmpty }

    /// Whether the worker does not run the newest version of this rule.
    public func isBehind(_ name: String) -> Bool { lags[name] != nil }

    /// Takes a lease, in the order in which the worker receives leases and settings.
    public mutating func vouched(_ lease: Lease) {
        if let asOf = lease.asOfNanos { leaseNanos = max(leaseNanos ?? 0, asOf) }
    }

    /// Compares a rule's newest activation with what the worker runs, after either has changed.
    ///
    /// - Parameters:
    ///   - activation: the newest one, without banned versions.
    ///   - generation: that of the activation.
    ///   - running: nil if the worker has no version of the rule.
    ///   - classes: those of the running version, which count if the activation names none.
    ///   - isCovered: false if the leases so far did not cover the rule's tenant.
    ///   - now: CLOCK_BOOTTIME.
    public mutating func compare(
        _ activation: Activation,
        generation: UInt64,
        running: RunningVersion?,
        classes: RuleClasses,
        isCovered: Bool = true,
        now: UInt64
    ) {
        let name: String = activation.name
        // Without a digest, the module that the node was installed with may run.
        let isNewest: Bool =
            running?.generation == generation
            && (activation.digest == nil || running?.digest == activation.digest)
        if isNewest || !activation.isRule || running == nil && bug == .firstRuleExempt {
            return lags[name] = nil
        }
        if bug == .anyLoadClears, let lag = lags[name], lag.running != running {
            return lags[name] = nil
        }
        if bug == .secondDeployResets { lags[name] = nil }
        var start: UInt64? = isCovered ? leaseNanos : nil
        if bug == .deadlineFromArrival || bug == .restartGivesGrace && start == nil { start = now }
        if bug == .postponesAtOnce { start = nil }
        let governed: RuleClasses =
            bug == .oldVersionsClasses ? classes : activation.ruleClasses ?? classes
        var lag: Lag =
            lags[name] ?? Lag(deadlineNanos: start.map { $0 + boundNanos }, running: running)
        lag.classes = activation.digest == nil ? nil : governed
        // A removed rule that the worker does not run either is current.
        lags[name] = activation.digest == nil && running?.digest == nil ? nil : lag
    }

    /// Forgets the rules that have no activation any more, because the cluster has lost it.
    package mutating func forgetRules(except names: Set<String>) {
        lags = lags.filter { names.contains($0.key) }
    }

    /// The overdue rules by name, each with the mail that must be postponed.
    public func overdue(now: UInt64) -> [String: RuleClasses] {
        lags.compactMapValues { lag in
            lag.deadlineNanos.map { now <= $0 } ?? false ? nil : lag.classes
        }
    }
}
