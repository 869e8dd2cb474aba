// A log of sent messages: to whom, when, and of which stream and topic.
//
//     address,sent,stream,topic                   CSV with a line that names the columns
//     ada@example.com,2026-11-21T06:06:39Z,marketing,news
//
//     {"to":"ada@example.com","time":1795241199}  or one JSON object a line, with the same names
//
// Encodings, addresses and dates are read as in a list. But nothing is guessed: a message that is
// read wrongly would be one that nobody looks at. So a time is all that it may mean, and a row
// without an address or a time is told, and never left out.

public import Client
internal import Lists
internal import Wire

/// One message.
public struct SentMessage: Sendable {
    /// Line of the log, from 1.
    public let line: Int
    /// Everybody whom its row may mean.
    public let addresses: [String]
    /// The earliest and the latest that it was sent, in milliseconds since 1970.
    public let millis: ClosedRange<UInt64>
    /// Its stream, where the log says so.
    public let stream: String?
    /// Its topic, where the log says so.
    public let topic: String?
    /// The sender's time zone in minutes ahead of UTC; nil if it is not known.
    public var zoneMinutes: Int?
    /// What its row records.
    var event: LogEvent = .sent
    /// A hash of its ID and recipients, which other rows about it share; nil without an ID.
    var key: Int?

    /// When it was sent at the earliest, RFC 3339.
    public var time: String { Timestamp.text(millis: millis.lowerBound) }

    /// The same, and the latest where that is another.
    public var times: String {
        let latest: String = Timestamp.text(millis: millis.upperBound)
        return latest == time ? time : "between \(time) and \(latest)"
    }
}

/// Reads a log that comes in pieces of any size.
public struct SentLog: Sendable {
    /// Which cells of a row say what.
    private struct Columns {
        var count: Int
        var addresses: [Int]
        /// All others that do not name the sender: an address that stands there counts as well.
        var perhaps: [Int]
        var time: Int
        /// The time of day, where the day stands alone.
        var clock: Int?
        var stream: Int?
        var topic: Int?
        var events: EventColumns
        /// The columns that the caller's conditions name, each with its value in lower case.
        var selected: [(column: Int, value: String)]
    }

    /// What logs call their columns, by letters; the first ones go first.
    private static let addressNames: [String] = [
        "to", "recipient", "rcpt", "rcptto", "toemail", "toaddress", "recipients", "empfanger",
    ]
    private static let timeNames: [String] = [
        "sent", "sentat", "senton", "sentdate", "senttime", "datesent", "sendtime", "senddate",
        "lastsent", "gesendet", "gesendetam", "versanddatum", "timestamp", "datetime", "date",
        "datum", "fecha", "time", "at", "ts",
    ]
    private static let clockNames: [String] = ["time", "senttime", "sendtime", "uhrzeit", "hora"]
    /// Parts of names of columns whose addresses got no mail.
    private static let senderWords: [String] = [
        "from", "sender", "reply", "return", "messageid", "msgid", "subject", "betreff",
    ]
    /// Lines that may stand above the one that names the columns.
    private static let titleLinesCount: Int = 20

    private let addressColumn: String?
    private let timeColumn: String?
    private let times: LogTimes
    /// If there are any, the rows that match one are the sent messages.
    private let conditions: [ListCondition]
    private var table: LogTable = LogTable()
    private var layout: (columns: Columns, separator: UInt8)?
    private var isJSON: Bool = false
    /// Names of the last object, and what they mean: most logs have the same in each line.
    private var known: (names: [String], columns: Columns?) = ([], nil)
    private var rowsCount: Int = 0

    /// The name of the column that was taken for the time; of the first object, in JSON.
    public private(set) var timeName: String?
    /// The first rows that could not be judged, with why; the others are counted alone.
    public private(set) var faults: [(line: Int, why: String)] = []
    /// All of them.
    public private(set) var faultsCount: Int = 0
    /// Rows that record no sent message.
    public private(set) var skippedCount: Int = 0
    /// The keys of the messages that the provider rejected.
    private(set) var rejectedKeys: Set<Int> = []

    /// Begins a log; nil where `zone`, that of times without one, is none.
    ///
    /// `only` selects the rows that are sent messages, each as `COLUMN=VALUE`.
    public init?(
        addressColumn: String? = nil,
        timeColumn: String? = nil,
        zone: String? = nil,
        only: [String] = []
    ) {
        conditions = only.compactMap { ListCondition($0) }
        let minutes: Int? = zone.flatMap(LogTimes.minutes)
        guard zone == nil || minutes != nil else { return nil }
        self.addressColumn = addressColumn.map { LogTable.letters(of: Array($0.utf8)) }
        self.timeColumn = timeColumn.map { LogTable.letters(of: Array($0.utf8)) }
        times = LogTimes(zoneMinutes: minutes)
    }

    /// Reads the whole rows in some bytes.
    ///
    /// - Throws: `.malformedAnswer` for a log without a column of addresses or times.
    public mutating func take(_ bytes: [UInt8], _ body: (SentMessage) -> Void) throws(ClientError) {
        var at: Int = 0
        var isTaken: Bool = false
        while !isTaken {
            do {
                isTaken = try table.take(bytes.span, from: &at)
            } catch { throw log("cannot be read: \(error)") }
            try readRows(body)
        }
    }

    /// Reads the last row, which may have no line end.
    public mutating func finish(_ body: (SentMessage) -> Void) throws(ClientError) {
        do { try table.finish() } catch { throw log("cannot be read: \(error)") }
        try readRows(body)
        if rowsCount == 0 { throw log("is empty") }
        if !isJSON, layout == nil { throw nameless }
    }

    /// Notes a row that cannot be judged.
    public mutating func fault(_ line: Int, _ why: String) {
        faultsCount += 1
        if faults.count < ClientLimits.sentFaultsCount { faults.append((line, why)) }
    }

    private mutating func readRows(_ body: (SentMessage) -> Void) throws(ClientError) {
        while let (line, bytes) = table.next() {
            guard let row = bytes else {
                fault(line, "it has more than 64 KiB")
                continue
            }
            guard let first = row.first(where: { $0 > 0x20 }) else { continue }
            rowsCount += 1
            if rowsCount == 1 { isJSON = first == UInt8(ascii: "{") }
            if isJSON {
                read(json: row, line, body)
            } else if let (columns, separator) = layout {
                let cells: [[UInt8]] = LogTable.cells(of: row, separator: separator)
                if cells.contains(where: { !$0.isEmpty }) { read(cells, columns, line, body) }
            } else {
                try begin(row)
            }
        }
    }

    /// A line that may name the columns; one with an address does not, and would be passed over.
    private mutating func begin(_ row: [UInt8]) throws(ClientError) {
        for separator in ",;\t|".utf8 {
            let cells: [[UInt8]] = LogTable.cells(of: row, separator: separator)
            if cells.count > 1, cells.contains(where: { LogTable.addresses(in: $0)?.count == 1 }) {
                throw nameless
            }
            guard let columns = columns(named: cells) else { continue }
            guard columns.selected.count == conditions.count else {
                throw log("lacks a column that --only names")
            }
            layout = (columns, separator)
            timeName = String(decoding: cells[columns.time], as: UTF8.self)
            return table.separate(by: separator)
        }
        if rowsCount > SentLog.titleLinesCount { throw nameless }
    }

    /// Each column of addresses counts: one that is left out would hide whoever stands there.
    private func columns(named cells: [[UInt8]]) -> Columns? {
        let names: [String] = cells.map(LogTable.letters)
        func first(_ wanted: [String]) -> Int? {
            wanted.lazy.compactMap { names.firstIndex(of: $0) }.first
        }
        var addresses: [Int] = names.indices.filter { at in
            if let addressColumn { return names[at] == addressColumn }
            return SentLog.addressNames.contains(names[at])
                || LogTable.addressRank(of: cells[at]) == 0
        }
        if addresses.isEmpty, addressColumn == nil {
            addresses = names.indices.filter { LogTable.addressRank(of: cells[$0]) != nil }
        }
        guard !addresses.isEmpty, let time = first(timeColumn.map { [$0] } ?? SentLog.timeNames)
        else { return nil }
        addresses += names.indices.filter { names[$0] == "cc" || names[$0] == "bcc" }
        let perhaps: [Int] = names.indices.filter { at in
            addressColumn == nil && !addresses.contains(at)
                && !SentLog.senderWords.contains { names[at].firstRange(of: $0) != nil }
        }
        return Columns(
            count: cells.count,
            addresses: addresses,
            perhaps: perhaps,
            time: time,
            clock: first(SentLog.clockNames.filter { $0 != names[time] }),
            stream: first(["stream"]),
            topic: first(["topic", "list"]),
            events: EventColumns(names, time: names[time]),
            selected: conditions.compactMap { condition in
                first([LogTable.letters(of: Array(condition.column.utf8))])
                    .map { ($0, condition.value.lowercased()) }
            }
        )
    }

    private mutating func read(json row: [UInt8], _ line: Int, _ body: (SentMessage) -> Void) {
        let members: [JSONMember]
        do { members = try JSONValue(parsing: row).members ?? [] } catch {
            return fault(line, "it is no JSON")
        }
        let names: [String] = members.map(\.name)
        if names != known.names { known = (names, columns(named: names.map { Array($0.utf8) })) }
        guard let columns = known.columns else {
            return fault(line, "it lacks a member `address` or `sent`")
        }
        timeName = timeName ?? names[columns.time]
        read(members.map { Array(SentLog.text(of: $0.value).utf8) }, columns, line, body)
    }

    /// A value as a cell would have it.
    private static func text(of value: JSONValue) -> String {
        if let all = value.array { return all.map(text).joined(separator: ", ") }
        if let address = value["email"] ?? value["address"] { return text(of: address) }
        return value.isNull ? "" : value.string ?? value.text
    }

    private mutating func read(
        _ cells: [[UInt8]],
        _ columns: Columns,
        _ line: Int,
        _ body: (SentMessage) -> Void
    ) {
        func cell(_ at: Int?) -> [UInt8] { at.flatMap { $0 < cells.count ? cells[$0] : nil } ?? [] }
        func name(_ at: Int?) -> String? {
            cell(at).isEmpty ? nil : String(decoding: cell(at), as: UTF8.self).lowercased()
        }
        var event: LogEvent = .sent
        var key: Int?
        if conditions.isEmpty {
            event = columns.events.read(cells)
            let id: [UInt8] = cell(columns.events.messageID)
            if !id.isEmpty { key = ([id] + columns.addresses.map(cell)).hashValue }
        }
        let isSelected: Bool = columns.selected.contains { column, value in
            value == "*" ? name(column) != nil : name(column) ?? "" == value
        }
        guard event != .rejected, event != .followUp, isSelected || conditions.isEmpty else {
            if event == .rejected, let key { rejectedKeys.insert(key) }
            return skippedCount += 1
        }
        let found: [[[UInt8]]?] = columns.addresses.map { LogTable.addresses(in: cell($0)) }
        let more: [[[UInt8]]?] = columns.perhaps.map(cell).filter { $0.contains(0x40) }
            .map(LogTable.addresses)
        let addresses: [String] = (found + more).flatMap { $0 ?? [] }.map {
            String(decoding: $0, as: UTF8.self)
        }
        guard !addresses.isEmpty else { return fault(line, "it has no valid address") }
        let joined: ClosedRange<UInt64>? = columns.clock.flatMap { at in
            cell(at).isEmpty ? nil : times.read(cell(columns.time) + [0x20] + cell(at))
        }
        guard let millis = joined ?? times.read(cell(columns.time)) else {
            return fault(line, "its send time is neither a date nor a Unix time")
        }
        if found.contains(nil) {
            fault(line, "one of its addresses is not valid")
        } else if cells.dropFirst(columns.count).contains(where: { !$0.isEmpty }) {
            fault(line, "it has more cells than there are columns")
        }
        let clock: [UInt8] = joined == nil ? [] : [0x20] + cell(columns.clock)
        let (stream, topic): (String?, String?) = (name(columns.stream), name(columns.topic))
        body(
            SentMessage(
                line: line,
                addresses: addresses,
                millis: millis,
                stream: stream,
                topic: topic,
                zoneMinutes: times.senderZone(cell(columns.time) + clock),
                event: event,
                key: key
            )
        )
    }

    private var nameless: ClientError {
        log(
            "has no line that names a column of addresses and one of times; call them `address` "
                + "and `sent`, or pass --address-column and --time-column"
        )
    }

    private func log(_ what: String) -> ClientError { .malformedAnswer("the log \(what)") }
}
