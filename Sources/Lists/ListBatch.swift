// What a list says, row by row: the people, the refused rows and why, and what was left out.
//
// Rows come in batches. All bytes that anybody needs of a batch (quotes and escapes resolved) lie
// in one buffer, rows are offsets into it, and the buffers are used again for the next batch: a
// million rows cost a handful of allocations, and a batch may travel to another thread as the value
// that it is.
//
//     text   a@example.orgb@example.org...
//     rows   {line 2, 0..<13, unsubscribe} {line 3, 13..<26, no reason} ...
//
// A refusal names the line and the cause, never a piece of the line: it may be personal.

public import Suppression

/// One person of a list; the bytes are in `ListBatch.text`.
public struct ListRow: Equatable, Sendable {
    /// Line on which the row begins; the first line of a list, a header too, is 1.
    ///
    /// People who stand in one row share it.
    public let line: Int
    /// Where the address lies; empty only for a row of an export, see `person`.
    ///
    /// Well-formed UTF-8, no blanks around it, and not yet known to be an address.
    public let address: Range<Int>
    /// A second spelling of the person before it, in case that is who was meant: suppress both,
    /// count one.
    public var isAlternative: Bool = false
    /// The opt-out, complaint or block that the row before shows beside its own reason.
    public var isObjection: Bool = false
    /// Why; nil when the row gives no reason that can be read.
    public let reason: Reason?
    /// When the person opted out, in milliseconds since 1970; nil when the row does not say.
    public let createdAtMillis: UInt64?
    /// That date is known to be the opt-out's, and not the sign-up's or that of an earlier one.
    public var isOptOutDate: Bool = false
    /// When the suppression ends by itself, in milliseconds since 1970; nil for never.
    public var untilMillis: UInt64?
    /// Who it is about in a row of Quell's own export; an address beside it takes precedence.
    public var person: ExportedPerson?
    /// What the sender calls the person; nil where no column of it was asked for.
    public var ref: Range<Int>?
    /// The row itself says that mail to the person has stopped.
    public var isStopped: Bool = false
    /// The names in a row of `quell export --addresses`; empty where the exporting node had none.
    public var scope: ExportedScope?
    /// Where the cells of `ListOptions.attributeColumns` lie; `AttributeCells` reads them.
    public var attributes: Range<Int>?

    /// Whether this is a further record for the person before it.
    public var isContinuation: Bool { isAlternative || isObjection }

    /// Whether Quell wrote the row, so that it expires only if it says when.
    public var isExported: Bool { person != nil || scope != nil }
}

/// Where the stream and the topic of an exported address lie in `ListBatch.text`.
public struct ExportedScope: Equatable, Sendable {
    /// Name of the stream, or `*`.
    public let stream: Range<Int>
    /// Name of the topic, or `*`.
    public let topic: Range<Int>
    /// The list is an unedited export; otherwise the names may be those of another system.
    public let isCertain: Bool
    /// The stream is the one that the caller named, and not one of the list.
    public let isFromRequest: Bool
}

/// What a row of Quell's own export says about a person; texts are in `ListBatch.text`.
public struct ExportedPerson: Equatable, Sendable {
    /// The digest under the key of the tenant that wrote the export.
    public let recipient: Recipient
    /// Name of the stream, or `*`; nil when the row names none.
    public let stream: Range<Int>?
    /// Name of the topic, or `*`; nil when the row names none.
    public let topic: Range<Int>?
    /// False for a mark that a consent has lifted, or that has expired.
    public let isSuppressed: Bool
    /// What the export says of the key behind the digest; nil when it says nothing.
    public let key: Range<Int>?
    /// When the opt-out was last written, in milliseconds since 1970; nil before release 0.6.0.
    public let latestMillis: UInt64?
    /// That is the time of an import, so the recipient may have opted out only at the row's date.
    public let isLatestImport: Bool
}

/// One row that was not read.
public struct ListRefusal: Equatable, Sendable {
    /// Line on which the row begins; the first line of a list is 1.
    public let line: Int
    /// Why, in one line for people.
    public let fault: RowFault
    /// True when nothing behind this line was read either.
    public let isFatal: Bool
}

/// How often something was left out, and where it began.
public struct ListTally: Equatable, Sendable {
    /// Rows.
    public private(set) var count = 0
    /// The first of their lines; 0 when there is none.
    public private(set) var firstLine = 0

    /// Counts nothing yet.
    public init() {}

    /// Such as `2 rows, starting at line 7`.
    var words: String { "\(count) row\(count == 1 ? "" : "s"), starting at line \(firstLine)" }

    /// Counts a row.
    public mutating func add(line: Int) {
        if count == 0 { firstLine = line }
        count += 1
    }

    /// Counts the rows of the next batch as well.
    public mutating func add(_ next: ListTally) {
        if count == 0 { firstLine = next.firstLine }
        count += next.count
    }
}

/// People that were read together, and refusals between them; both in the order of their lines.
public struct ListBatch: Sendable {
    /// The bytes of all rows.
    public internal(set) var text: [UInt8] = []
    /// The people.
    public internal(set) var rows: [ListRow] = []
    /// Rows that were not read.
    public internal(set) var refusals: [ListRefusal] = []
    /// Rows that say that the person may be written to; they are no part of a suppression list.
    public internal(set) var skipped = ListTally()
    /// Rows that only a guess would suppress; `ListReport.doubt` says why.
    public internal(set) var doubtfulCount: Int = 0
    /// Rows whose time of opting out, or end, could not be read; the person is in `rows`.
    public internal(set) var datesLeftOut = ListTally()
    /// Rows whose reason could not be read; the person is in `rows`.
    public internal(set) var reasonsLeftOut = ListTally()

    /// Holds nothing.
    public init() {}

    /// People, refusals, and skipped and doubtful rows.
    public var count: Int { rows.count + refusals.count + skipped.count + doubtfulCount }

    /// Forgets the rows and keeps the room.
    public mutating func removeAll() {
        text.removeAll(keepingCapacity: true)
        rows.removeAll(keepingCapacity: true)
        refusals.removeAll(keepingCapacity: true)
        skipped = ListTally()
        doubtfulCount = 0
        datesLeftOut = ListTally()
        reasonsLeftOut = ListTally()
    }

    /// Appends a person of whom nothing but the address is known.
    mutating func append(_ address: Span<UInt8>, line: Int) {
        let place = append(address)
        rows.append(ListRow(line: line, address: place, reason: nil, createdAtMillis: nil))
    }

    /// Appends text.
    mutating func append(_ bytes: Span<UInt8>) -> Range<Int> {
        let start = text.count
        text.append(bytes)
        return start..<text.count
    }

    /// Appends a refusal.
    mutating func refuse(_ fault: RowFault, line: Int, isFatal: Bool = false) {
        refusals.append(ListRefusal(line: line, fault: fault, isFatal: isFatal))
    }

    /// Moves people from `first` on to the end of another batch.
    mutating func moveRows(from first: Int, to other: inout ListBatch) {
        for row in rows[first...] { other.append(row, text.span) }
        rows.removeLast(rows.count - first)
    }

    /// Appends a person of another batch.
    mutating func append(_ row: ListRow, _ text: Span<UInt8>) {
        func copy(_ place: Range<Int>) -> Range<Int> { append(text.extracting(place)) }
        rows.append(
            ListRow(
                line: row.line,
                address: copy(row.address),
                isAlternative: row.isAlternative,
                isObjection: row.isObjection,
                reason: row.reason,
                createdAtMillis: row.createdAtMillis,
                isOptOutDate: row.isOptOutDate,
                untilMillis: row.untilMillis,
                person: row.person.map { person in
                    ExportedPerson(
                        recipient: person.recipient,
                        stream: person.stream.map(copy),
                        topic: person.topic.map(copy),
                        isSuppressed: person.isSuppressed,
                        key: person.key.map(copy),
                        latestMillis: person.latestMillis,
                        isLatestImport: person.isLatestImport
                    )
                },
                ref: row.ref.map(copy),
                isStopped: row.isStopped,
                scope: row.scope.map {
                    ExportedScope(
                        stream: copy($0.stream),
                        topic: copy($0.topic),
                        isCertain: $0.isCertain,
                        isFromRequest: $0.isFromRequest
                    )
                },
                attributes: row.attributes.map(copy)
            )
        )
    }
}
