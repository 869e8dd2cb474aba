// What the caller knows about a list, and what the reader found out about it.

public import Suppression

/// How a list is written.
public enum ListFormat: Sendable, Equatable {
    /// Fields in rows, whatever separates them, with or without a header.
    case csv
    /// An object a line, an array of objects or addresses, or an object that wraps such an array.
    case json

    /// Finds the format by a `Content-Type`; parameters are not looked at.
    ///
    /// - Returns: nil for every other type: answer 415.
    public init?(contentType: Span<UInt8>) {
        var bytes: [UInt8] = []
        for at in contentType.indices {
            let byte = contentType[at]
            if byte == UInt8(ascii: ";") { break }
            if byte == 0x20 || byte == 0x09 { continue }
            guard bytes.count < 32 else { return nil }
            bytes.append(byte >= 0x41 && byte <= 0x5A ? byte | 0x20 : byte)
        }
        switch String(decoding: bytes, as: UTF8.self) {
        case "text/csv": self = .csv
        case "application/x-ndjson", "application/ndjson", "application/jsonl": self = .json
        default: return nil
        }
    }
}

/// A value that marks a row as an opt-out.
public struct ListCondition: Equatable, Sendable {
    /// The column's name, or its number from 1.
    public let column: String
    /// The cell in any case; `*` for every cell that is not empty.
    public let value: String

    /// Reads `COLUMN=VALUE`; nil for other text.
    public init?(_ text: String) {
        let bytes: Span<UInt8> = text.utf8.span
        guard let mark = Array(text.utf8).firstIndex(of: UInt8(ascii: "=")) else { return nil }
        column = bytes.extracting(trimmed(bytes, 0..<mark)).string
        let cell: String = bytes.extracting(trimmed(bytes, mark + 1..<bytes.count)).string
        // Reports show these descriptions in place of values, and people copy them.
        value = cell == "(empty)" ? "" : cell == "(a date)" ? "*" : cell
        if column.isEmpty { return nil }
    }
}

/// What the caller knows about a list.
public struct ListOptions: Sendable {
    /// The column of the addresses, by its name or its number from 1; nil: the one that has them.
    public var column: String?
    /// The column of what the sender calls each person, as above; nil: none is read.
    public var ref: String?
    /// The columns of each row's attributes, as above; in JSON, `a.b` names a nested member.
    public var attributeColumns: [String] = []
    /// The list is of people to write to: who may be written to is in it as well.
    public var isAudience = false
    /// Every row is an opt-out; in an audience, no unknown value is one.
    public var takesAll: Bool = false
    /// The list also contains subscribers, so a row without a state is no opt-out, but an error.
    public var hasSubscribers: Bool = false
    /// Skips or suppresses contacts who have never subscribed; with nil, their rows are doubtful.
    public var skipsNeverSubscribed: Bool?
    /// Rows with one of these values are opt-outs, and so are rows that another column stops.
    public var conditions: [ListCondition] = []
    /// Columns that are not read, by name or number from 1; in JSON, by path.
    public var ignoredColumns: [String] = []
    /// The conditions alone select the opt-outs; no other value counts.
    public var isExclusive: Bool = false
    /// A column is doubtful if ignoring it, or its usual reading, could give a wrong result.
    public var isStrict: Bool = false
    /// The column of each row's stream; nil detects it, and `none` ignores the streams and topics.
    public var streamColumn: String?
    /// The column of each row's topic; nil detects it, and `none` means whole streams.
    public var topicColumn: String?
    /// The reason that the caller has named for rows without one.
    public var reason: Reason?
    /// The stream that the caller has named for rows without one; `*` is all mail.
    public var stream: String?
    /// The tenant's essential streams, in which an unsubscribe must not pass for a block.
    public var essentialStreams: [String] = []
    /// Rows whose date is earlier than a consent will be skipped, whatever the date means.
    public var skipsResubscribed: Bool = false
    /// The encoding of text without a byte order mark, as iconv names it; nil is UTF-8.
    public var encoding: String?
    /// A reason such as `GDPR` erases the recipient's data; otherwise it is left out.
    public var allowsErasure: Bool = false
    /// A valid address means only that mailbox: `-carl@` is not also `carl@`.
    public var isVerbatim: Bool = false
    /// A row `*@example.com` is a rule for the domain, not an address.
    public var takesDomainRules: Bool = false
    /// Messages name query parameters instead of command-line flags.
    public var namesParameters: Bool = false
    /// The list is a request's body, in which a true `dry_run` must not be ignored.
    public var refusesDryRun: Bool = false
    /// How the list is written; nil: by what its bytes are.
    public var format: ListFormat?

    /// The time, in milliseconds since 1970, after which nobody has opted out; nil reads any.
    public var nowMillis: UInt64?

    /// What a reading of the whole list has told of its dates; nil leaves it to the first rows.
    public var dates: ListDates?
    /// What a reading of the whole list has told of its states; nil leaves it to the first rows.
    public var foresight: ListForesight?
    /// Only looks at dates and states, for `ListParser.dates` and `foresight`: no row comes out.
    public var isSurvey = false

    /// A survey has accepted the whole list, so its first rows alone are no cause for a refusal.
    public var isSurveyed: Bool = false

    /// Only the rows that the conditions select are denied, which callers mistake for the opposite.
    var mayBeInverted: Bool { isAudience && isExclusive && !isSurveyed }

    var isForAllMail: Bool { stream == "*" }

    /// Leaves to the reader what is not given.
    public init(
        column: String? = nil,
        ref: String? = nil,
        format: ListFormat? = nil,
        nowMillis: UInt64? = nil
    ) {
        self.column = column
        self.ref = ref
        self.format = format
        self.nowMillis = nowMillis
    }
}

/// In which order a list writes day, month and year.
///
/// `03/04/2024` has two readings until some row has a `21/03`, and that may be the last one.
public struct ListDates: Sendable {
    let createdAt: DateColumn
    let until: DateColumn

    /// Whether rows that were not looked at could tell more.
    public var isOpen: Bool { createdAt.isOpen || until.isOpen }
}

/// How the text of a list is encoded.
public enum ListEncoding: String, Sendable {
    /// Also ASCII.
    case utf8 = "UTF-8"
    /// Little-endian, as Excel saves "Unicode text".
    case utf16LittleEndian = "UTF-16LE"
    /// Big-endian.
    case utf16BigEndian = "UTF-16BE"
    /// Western Windows, and Latin-1, which is a part of it.
    case windows1252 = "Windows-1252"
}

/// What is read of a list, and how; complete when the first rows have come out.
public struct ListReading: Equatable, Sendable {
    /// A column, or a member of the objects, that is read.
    public struct Column: Equatable, Sendable {
        /// Its name; nil in a list without a header.
        public let name: String?
        /// Counted from 1; 0 in JSON.
        public let number: Int

        /// Names a column.
        public init(name: String?, number: Int) {
            self.name = name
            self.number = number
        }
    }

    /// Nil until the first bytes were looked at.
    public var format: ListFormat?
    /// The encoding of the text.
    public var encoding = ListEncoding.utf8
    /// The encoding that the caller has named, if that was used instead.
    public var namedEncoding: String?
    /// The list came compressed.
    public var isCompressed = false
    /// Between two fields; nil in JSON.
    public var separator: UInt8?
    /// The line that names the columns; nil when there is none.
    public var headerLine: Int?
    /// Who.
    public var address: Column?
    /// Why.
    public var reason: Column?
    /// When.
    public var createdAt: Column?
    /// Until when.
    public var until: Column?
    /// Whether the person is written to or not.
    public var status: Column?

    /// Knows nothing yet.
    public init() {}
}
