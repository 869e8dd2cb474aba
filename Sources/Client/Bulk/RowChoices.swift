// What the caller decides about the rows of a list, and the reader's report on them.

internal import Lists
internal import Suppression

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
    /// A column is doubtful if ignoring it, or its usual reading, could give a wrong result.
    public var isStrict: Bool = true
    /// The encoding of text without a byte order mark, as iconv names it; nil is UTF-8.
    public var encoding: String?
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
    /// Rows whose date is earlier than a consent will be skipped, whatever the date means.
    package var skipsResubscribed: Bool = false
    /// Skips or suppresses contacts who have never subscribed; with nil, their rows are doubtful.
    public var skipsNeverSubscribed: Bool?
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

    /// Whether an address such as `*@example.com` is meant for a domain, which it would not block.
    package static func meansDomain(_ address: String, reason: String?) -> Bool {
        ListAddress.meansDomain(Array(address.utf8), reason: reason.flatMap { Reason(named: $0) })
    }

    /// Whether a list can be read in this encoding.
    package static func isEncoding(_ name: String) -> Bool { ListEncoding.isSupported(name) }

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
    /// The rows that were left out because only a guess would suppress them.
    public private(set) var doubtfulCount: Int = 0
    /// Why an import fails after it has stored the other rows, and the options that decide.
    public private(set) var doubt: String?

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
        (doubtfulCount, doubt) = (report.doubtful.count, report.doubt)
    }
}
