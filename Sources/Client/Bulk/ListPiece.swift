// Some rows of a list in the form in which they are sent to a node.
//
//     addresses   address,reason,created_at,until,ref one row a person; where nothing but addresses
//                                                     is known, that column alone, which a node
//                                                     reads in half the time; `ref` only where the
//                                                     sender names its column
//                 or the columns of `quell export --addresses`, if the list has those
//     spellings   the same: a second reading of an address that somebody may have meant
//     objections  the same: a row's opt-out, complaint or block beside its own reason; these have
//                 their own spellings
//     exported    NDJSON, as `quell export` writes it: digests, each with its stream and topic
//
// A row is counted by its first reading alone; the second ones are sent and counted separately.

internal import Lists
internal import Suppression
internal import Wire

/// A row that is not imported.
public struct RejectedRow: Equatable, Sendable {
    /// Counted from 1.
    public let line: Int
    /// What is wrong and what to do; never a piece of the row.
    public let why: String
}

/// Rows that were left out, or something in them, and where that began.
public struct LeftOut: Codable, Equatable, Sendable {
    /// Rows.
    public private(set) var count = 0
    /// The first of their lines; 0 when there is none.
    public private(set) var line = 0

    /// Nothing yet.
    public init() {}

    init(count: Int, line: Int) {
        self.count = count
        self.line = line
    }

    /// Counts other rows of the list as well.
    public mutating func add(_ next: LeftOut) {
        if count == 0 || next.count > 0 && next.line < line { line = next.line }
        count += next.count
    }
}

extension LeftOut {
    init(_ tally: ListTally) { self.init(count: tally.count, line: tally.firstLine) }
}

/// What became of the objections that rows show beside their own reasons.
package struct ObjectionCounts: Codable, Equatable, Sendable {
    /// Newly stored; in an undo, removed.
    package internal(set) var accepted: Int = 0
    /// Stored before; in an undo, kept.
    package internal(set) var already: Int = 0
    /// Older than a consent; in an undo, not found.
    package internal(set) var skipped: Int = 0

    /// Counts nothing yet.
    package init() {}

    /// Adds the counts of other rows.
    package mutating func add(_ next: ObjectionCounts) {
        accepted += next.accepted
        already += next.already
        skipped += next.skipped
    }
}

/// Rows that travel in one request.
struct PieceBody: Sendable {
    let type: String
    /// Lines before the first row.
    let headerLines: Int
    var bytes: [UInt8]
    /// The line of each row in the list.
    var lines: [Int] = []
    /// Where each row of addresses begins, behind the header.
    private var starts: [Int] = []
    /// The rows whose date is known to be that of their opt-out.
    private(set) var optOutDateRows: Set<Int> = []

    /// Which of the headers names the columns so far.
    private(set) var width = 0
    /// Some row says what the sender calls the person.
    var hasRefs: Bool { width == 2 }
    /// Every row names its own stream and topic.
    var hasScopes: Bool { width == 3 }

    private static let headers = [
        "address\n", "address,reason,created_at,until\n", "address,reason,created_at,until,ref\n",
        "email,stream,topic,reason,since,until,ref,overrides_stream,overrides_reason\n",
    ].map { Array($0.utf8) }

    static func addresses() -> PieceBody {
        PieceBody(type: "text/csv", headerLines: 1, bytes: headers[0])
    }

    /// Names more columns; rows before this one may go on having fewer fields.
    private mutating func widen(to next: Int) {
        guard next > width else { return }
        bytes.replaceSubrange(0..<PieceBody.headers[width].count, with: PieceBody.headers[next])
        width = next
    }

    /// Where a row of addresses lies, with its line end.
    func place(of row: Int) -> Range<Int> {
        let header = PieceBody.headers[width].count
        let end = row + 1 < starts.count ? header + starts[row + 1] : bytes.count
        return (header + starts[row])..<end
    }

    /// Adds a row of another body of addresses, which had these columns.
    mutating func append(written row: ArraySlice<UInt8>, line: Int, width: Int, isDated: Bool) {
        widen(to: width)
        begin(line, isDated: isDated)
        bytes.append(contentsOf: row)
    }

    /// Some rows of a body of addresses, chosen by their numbers.
    func subset(where isKept: (Int) -> Bool) -> PieceBody {
        var kept: PieceBody = .addresses()
        for row in lines.indices where isKept(row) {
            let text: ArraySlice<UInt8> = bytes[place(of: row)]
            let isDated: Bool = optOutDateRows.contains(row)
            kept.append(written: text, line: lines[row], width: width, isDated: isDated)
        }
        return kept
    }

    /// With `isDated`, the row joins `optOutDateRows`.
    private mutating func begin(_ line: Int, isDated: Bool) {
        if isDated { optOutDateRows.insert(lines.count) }
        lines.append(line)
        starts.append(bytes.count - PieceBody.headers[width].count)
    }

    static func exported() -> PieceBody {
        PieceBody(type: "application/x-ndjson", headerLines: 0, bytes: [])
    }
}

/// Somebody of a list of people to write to.
public struct AudienceMember: Sendable {
    /// Counted from 1.
    public let line: Int
    /// The address, and others that may have been meant: mail may go out only if all allow it.
    public internal(set) var spellings: [String]
    /// The row itself says that the person has left.
    public let isStopped: Bool
    /// The cells of `RowChoices.attributeColumns`; nil for a member that a JSON row lacks.
    package var attributes: [String?] = []
}

/// Some rows of a list.
public struct ListPiece: Sendable {
    /// The people of an audience, who are asked about and not imported.
    public internal(set) var audience: [AudienceMember] = []
    var addresses = PieceBody.addresses()
    var spellings = PieceBody.addresses()
    var objections: PieceBody = .addresses()
    var objectionSpellings: PieceBody = .addresses()
    var exported = PieceBody.exported()
    /// The low halves of the recipient hashes in `exported`.
    private var exportedHashes: Set<UInt64> = []
    /// People by the byte of their reason; 0, which is none, for those without.
    private var reasonCounts = [Int](repeating: 0, count: 256)
    /// Rows that were rejected before they were sent.
    public internal(set) var rejected: [RejectedRow] = []
    /// Rows that say that the person may be written to; they are not sent.
    public internal(set) var skipped = LeftOut()
    /// Rows that only a guess would suppress; they are not sent.
    var doubtfulCount: Int = 0
    /// Rows whose date could not be read; the person is sent without it.
    public internal(set) var datesLeftOut = LeftOut()
    /// Rows whose reason could not be read; the person is sent without it.
    public internal(set) var reasonsLeftOut = LeftOut()
    /// Rows that repeat an earlier one; counted only where the reader checks addresses itself.
    public internal(set) var repeatedCount = 0
    /// The streams that the rows of an address export name.
    package private(set) var namedStreams: Set<String> = []
    /// The rows name streams, but the list is no unedited export.
    package private(set) var hasUncertainScopes: Bool = false
    /// Some rows that name a scope take their stream from the caller.
    package private(set) var usesRequestedStream: Bool = false
    /// Whether a row of an export by recipient hash names its stream.
    package private(set) var hasHashedScopes: Bool = false
    /// Rows of an export that have no address.
    package private(set) var unnamedCount: Int = 0
    /// Bytes of the list read up to here.
    public var readBytes = 0
    /// Rows of the list up to and with this piece, rejected and skipped ones included.
    public var throughRow = 0

    /// Rows that are sent.
    public var peopleCount: Int {
        addresses.lines.count + exported.lines.count + audience.count
    }
    /// Rows that name an address, and so need a stream.
    public var addressesCount: Int { addresses.hasScopes ? 0 : addresses.lines.count }
    /// Rows of an export.
    public var exportedCount: Int { exported.lines.count }
    /// How many records for which reason; those without one stand under nil.
    public var reasons: [String?: Int] {
        var found: [String?: Int] = [:]
        for (raw, count) in reasonCounts.enumerated() where count > 0 {
            found[Reason(raw: UInt8(raw)).name, default: 0] += count
        }
        return found
    }

    /// Rows in all.
    public var count: Int {
        peopleCount + rejected.count + skipped.count + doubtfulCount + repeatedCount
    }

    /// Hashes of its addresses, in any case: pieces that share one may name the same recipient.
    public var addressHashes: Set<UInt64> {
        var hashes = Set<UInt64>(minimumCapacity: addresses.lines.count)
        let bytes = addresses.bytes.span
        for row in addresses.lines.indices {
            var hash: FNV1a = FNV1a()
            for at in addresses.place(of: row) {
                if bytes[at] == 0x2C || bytes[at] == 0x0A { break }
                hash.add(bytes[at] | 0x20)
            }
            hashes.insert(hash.value)
        }
        return hashes.union(exportedHashes)
    }
}

extension ListPiece {
    /// Adds somebody of an audience.
    mutating func invite(_ row: ListRow, _ text: Span<UInt8>) {
        guard row.person == nil else {
            let why = "a recipient hash in place of an address; name the address itself"
            return rejected.append(RejectedRow(line: row.line, why: why))
        }
        let bytes = text.extracting(row.address)
        let address = unsafe bytes.withUnsafeBufferPointer {
            unsafe String(decoding: $0, as: UTF8.self)
        }
        if row.isAlternative, !audience.isEmpty {
            audience[audience.count - 1].spellings.append(address)
        } else {
            var member: AudienceMember =
                AudienceMember(line: row.line, spellings: [address], isStopped: row.isStopped)
            if let place = row.attributes {
                member.attributes = AttributeCells.values(text.extracting(place))
            }
            audience.append(member)
        }
    }

    mutating func append(_ row: ListRow, _ text: Span<UInt8>) {
        let isException: Bool = row.reason?.isException == true
        if !row.isAlternative, !isException, row.person?.isSuppressed ?? true {
            reasonCounts[Int(row.reason?.raw ?? 0)] += 1
        }
        if let scope = row.scope {
            hasUncertainScopes = !scope.isCertain
            if scope.isFromRequest {
                usesRequestedStream = true
            } else {
                namedStreams.insert(String(decoding: scope.stream.map { text[$0] }, as: UTF8.self))
            }
        }
        if let person = row.person {
            if person.stream != nil { hasHashedScopes = true }
            if person.isSuppressed || isException {
                exportedHashes.insert(person.recipient.low)
                exported.append(row, person, text)
                if row.address.isEmpty { unnamedCount += 1 }
            } else {
                skipped.add(LeftOut(count: 1, line: row.line))
            }
        } else if row.isObjection, row.isAlternative {
            objectionSpellings.append(row, text)
        } else if row.isObjection {
            objections.append(row, text)
        } else if row.isAlternative {
            spellings.append(row, text)
        } else {
            addresses.append(row, text)
        }
    }
}

extension PieceBody {
    fileprivate mutating func append(_ row: ListRow, _ text: Span<UInt8>) {
        begin(row.line, isDated: row.isOptOutDate)
        bytes.append(field: text.extracting(row.address))
        if let scope = row.scope {
            widen(to: 3)
            for name in [scope.stream, scope.topic] {
                bytes.append(0x2C)
                bytes.append(field: text.extracting(name))
            }
        }
        if let scope = row.scope, let reason = row.reason, reason.isException {
            bytes.append(contentsOf: ",exception,,,,".utf8)
            let own: [UInt8] = scope.stream.map { text[$0] }
            let stream: [UInt8] = reason.overriddenStream(own)
            bytes.append(field: stream.span)
            return bytes.append(contentsOf: ",\(reason.answered.word)\n".utf8)
        }
        let hasRef = row.ref != nil
        guard
            hasRef || row.reason != nil || row.createdAtMillis != nil || row.untilMillis != nil
        else { return bytes.append(0x0A) }
        widen(to: hasRef ? 2 : 1)
        bytes.append(0x2C)
        if let reason = row.reason?.name { bytes.append(contentsOf: reason.utf8) }
        bytes.append(0x2C)
        if let millis = row.createdAtMillis { Timestamp.append(millis: millis, to: &bytes) }
        if hasRef || row.untilMillis != nil { bytes.append(0x2C) }
        if let millis = row.untilMillis { Timestamp.append(millis: millis, to: &bytes) }
        if let ref = row.ref {
            bytes.append(0x2C)
            bytes.append(field: text.extracting(ref))
        }
        bytes.append(0x0A)
    }

    fileprivate mutating func append(
        _ row: ListRow,
        _ person: ExportedPerson,
        _ text: Span<UInt8>
    ) {
        func copy(_ range: Range<Int>?) -> [UInt8]? {
            range.map { range in
                unsafe text.extracting(range).withUnsafeBufferPointer { unsafe Array($0) }
            }
        }
        lines.append(row.line)
        var written =
            ExportRow(
                recipient: person.recipient,
                stream: copy(person.stream),
                topic: copy(person.topic),
                reason: row.reason ?? Reason(raw: 0),
                isSuppressed: person.isSuppressed,
                sinceMillis: row.createdAtMillis,
                untilMillis: row.untilMillis,
                ids: nil,
                source: nil,
                pepper: copy(person.key).map(fingerprint),
                ref: copy(row.ref)
            )
        if let reason = row.reason, reason.isException {
            let stream: [UInt8] = reason.overriddenStream(written.stream ?? [])
            written.overrides = (stream, reason.answered, true)
        }
        if !row.address.isEmpty { written.address = copy(row.address) }
        if let millis = person.latestMillis { written.latest = (millis, person.isLatestImport) }
        bytes.appendExportRow(written)
    }
}

extension Reason {
    /// The stream of the suppression that an exception in this stream overrides.
    fileprivate func overriddenStream(_ own: [UInt8]) -> [UInt8] {
        self == answered.exception(toAllMail: true) ? Array("*".utf8) : own
    }
}

/// The number that an export writes as 16 hexadecimal digits; 0, which is nobody's, for other text.
private func fingerprint(_ digits: [UInt8]) -> UInt64 {
    UInt64(String(decoding: digits, as: UTF8.self), radix: 16) ?? 0
}

extension [UInt8] {
    /// Appends a field of a CSV, in quotes where it needs them.
    fileprivate mutating func append(field: Span<UInt8>) {
        var isPlain = true
        for i in field.indices {
            switch field[i] {
            case 0x22, 0x2C, 0x0A, 0x0D: isPlain = false
            default: break
            }
        }
        guard !isPlain else { return append(atMost: field.count) { $0.put(field) } }
        append(0x22)
        for i in field.indices {
            if field[i] == 0x22 { append(0x22) }
            append(field[i])
        }
        append(0x22)
    }
}
