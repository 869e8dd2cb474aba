// What a node finds when it compares two stored versions of a function without traffic.

/// The result that `POST /v1/functions/plan` returns as `inspection`.
public struct VersionInspection: Sendable {
    /// One difference.
    public struct Finding: Sendable {
        /// Its kind.
        public let change: OutcomeChange
        /// The fixture on which it occurs; nil for the manifest and the tables.
        public let fixture: String?
        /// What differs, as a clause.
        public let detail: String

        /// Creates a finding.
        public init(_ change: OutcomeChange, fixture: String? = nil, _ detail: String) {
            self.change = change
            self.fixture = fixture
            self.detail = detail
        }
    }

    /// The function's kind, as in function.yaml.
    public var kind: String = ""
    /// A hash of both versions without their messages.
    public var pair: String = ""
    /// Both versions have the same code and manifest, apart from their tables.
    public var isTablesOnly: Bool = false
    /// On some fixture, either version suppressed, denied, postponed or capped.
    public var hasActed: Bool = false
    /// The kinds that do more, and occur on a new fixture with an expected response.
    public var shown: Set<String> = []
    /// The differences.
    public var findings: [Finding] = []
    /// The fixtures that could not be compared, and why.
    public var skipped: [(fixture: String, detail: String)] = []

    /// Has found nothing.
    public init() {}
}
