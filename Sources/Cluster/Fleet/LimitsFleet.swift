// Bounds of the reports about all nodes, and the thresholds for judging a canary.

extension Limits {
    /// How long a lost node stays listed: enough for an alert to reach an operator.
    static let lostNodeNanos: UInt64 = 900_000_000_000
    /// How much earlier than its loss a restarted cache node may be reported: four rounds.
    static let restartOverlapNanos: UInt64 = 2_000_000_000
    /// The fewest calls from which a majority of 5xx responses counts against a version.
    static let judgedCallsCount: UInt64 = 20
    /// Kinds of difference in one report about a shadow; this release has 35.
    static let outcomeChangesCount: Int = 128
    /// The fewest errors that can make a version worse than another; one or two may be chance.
    static let judgedErrorsCount: UInt64 = 3
}
