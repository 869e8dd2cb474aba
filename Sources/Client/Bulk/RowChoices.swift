// What the caller decides about the rows of a list, and the reader's report on them.

internal import Lists

/// Which rows of a list are opt-outs, where Quell cannot tell or should not decide.
public struct RowChoices: Sendable {
    /// Every row is an opt-out; in an audience, no unknown value is one.
    public var takesAll: Bool
    /// Values that mean opt-out, each as `COLUMN=VALUE`.
    public var conditions: [String]
    /// Columns that are not read.
    package var ignoredColumns: [String] = []
    /// The conditions alone select the opt-outs.
    public var isExclusive: Bool = false
    /// Refuses the list if a column that is not read, or is read by a guess, could change the
    /// result.
    public var isStrict: Bool = false
    /// The columns that become `AudienceMember.attributes`.
    package var attributeColumns: [String] = []
    /// The column of each row's stream, or `none`; nil detects it.
    public var streamColumn: String?
    /// The column of each row's topic, or `none`; nil detects it.
    public var topicColumn: String?
    /// The reason of rows that name their own stream, but no reason.
    public var reason: String?
    /// The list is imported for the stream `*`.
    public var isForAllMail: Bool = false
    /// The stream of rows that name none.
    package var stream: String?
    /// The tenant's essential streams.
    package var essentialStreams: [String] = []
    /// Rows that are older than a consent will be skipped.
    package var skipsResubscribed: Bool = false
    /// Does not suppress contacts whose state is "never subscribed" or "non-subscribed".
    public var skipsNeverSubscribed: Bool = false
    /// A reason such as `GDPR` erases the recipient's data.
    public var allowsErasure: Bool
    /// A row `*@example.com` is a rule for the domain, not an address.
    public var takesDomainRules = false

    /// Leaves to the reader what is not given.
    public init(takesAll: Bool = false, conditions: [String] = [], allowsErasure: Bool = false) {
        self.takesAll = takesAll
        self.conditions = conditions
        self.allowsErasure = allowsErasure
    }

    /// The first condition that is not `COLUMN=VALUE`.
    public var malformed: String? { conditions.first { ListCondition($0) == nil } }

    /// The warning for an address that looks like a pattern for a domain; nil for any other.
    public static func wildcardWarning(for address: String) -> String? {
        ListAddress.isWildcard(Array(address.utf8)) ? ListAddress.wildcardWarning : nil
    }
}

/// Which values decided the rows of a list.
public struct ListDecisions: Sendable {
    /// The rows that one value of one column decided.
    public struct Decision: Sendable {
        /// The rows are opt-outs; otherwise they were skipped.
        public let isSuppressed: Bool
        /// The column's name; nil for rows that no cell decided.
        public let column: String?
        /// The cell, or a description in parentheses; nil without a column.
        public let value: String?
        /// How many rows.
        public let count: Int
    }

    /// Opt-outs first.
    public private(set) var all: [Decision] = []
    /// Sentences for the person who passed the list.
    public private(set) var warnings: [String] = []

    /// Reports nothing.
    public init() {}

    init(_ report: ListReport) {
        all = report.decisions.map {
            Decision(
                isSuppressed: $0.isSuppressed,
                column: $0.column,
                value: $0.value,
                count: $0.count
            )
        }
        warnings = report.warnings
    }
}
