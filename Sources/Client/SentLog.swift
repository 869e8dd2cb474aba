// A log of sent messages: to whom, when, and of which stream and topic.
//
//     address,sent,stream,topic                   CSV with a first line that names the columns
//     ada@example.com,2026-11-21T06:06:39Z,marketing,news
//
//     {"to":"ada@example.com","time":1795241199}  or one JSON object a line, with the same names
//
// Unlike a list of people to suppress, nothing here is guessed: a message that is read wrongly
// would be one that nobody looks at. So a row without an address or a time is told, and never left
// out.

internal import Wire

/// One message.
public struct SentMessage: Sendable {
    /// Line of the log, from 1.
    public let line: Int
    /// As the log has it.
    public let address: String
    /// When it was sent, in milliseconds since 1970.
    public let millis: UInt64
    /// Its stream, where the log says so.
    public let stream: String?
    /// Its topic, where the log says so.
    public let topic: String?

    /// When it was sent, RFC 3339.
    public var time: String { Timestamp.text(millis: millis) }
}

/// Reads a log that comes in pieces of any size.
public struct SentLog: Sendable {
    private enum Column: CaseIterable {
        case address, time, stream, topic

        /// What logs call it; the first ones go first.
        var names: [String] {
            switch self {
            case .address: ["address", "email", "recipient", "to", "rcpt", "rcpt_to"]
            case .time: ["sent", "sent_at", "time", "timestamp", "date", "at"]
            case .stream: ["stream"]
            case .topic: ["topic", "list"]
            }
        }
    }

    private var rest: [UInt8] = []
    private var places: [Column: Int] = [:]
    private var separator = UInt8(ascii: ",")
    private var isJSON: Bool?

    /// Lines read so far.
    public private(set) var linesCount = 0
    /// The first rows that could not be read, with why; the others are counted alone.
    public private(set) var faults: [(line: Int, why: String)] = []
    /// All of them.
    public private(set) var faultsCount = 0

    /// Begins a log.
    public init() {}

    /// Reads the whole rows in some bytes.
    ///
    /// - Throws: `.malformedAnswer` for a log without a column of addresses or times.
    public mutating func take(_ bytes: [UInt8], _ body: (SentMessage) -> Void) throws(ClientError) {
        rest += bytes
        var start = 0
        while let end = rest[start...].firstIndex(of: 0x0a) {
            try read(Array(rest[start..<end]), body)
            start = end + 1
        }
        rest.removeFirst(start)
        if rest.count > ClientLimits.sentRowBytes { throw log("has a line of more than 64 KiB") }
    }

    /// Reads the last row, which may have no line end.
    public mutating func finish(_ body: (SentMessage) -> Void) throws(ClientError) {
        if !rest.isEmpty { try read(rest, body) }
        rest = []
        if isJSON == nil { throw log("is empty") }
    }

    private mutating func read(
        _ row: [UInt8],
        _ body: (SentMessage) -> Void
    ) throws(ClientError) {
        linesCount += 1
        var row = row
        if row.last == 0x0d { row.removeLast() }
        if linesCount == 1, row.starts(with: [0xef, 0xbb, 0xbf]) { row.removeFirst(3) }
        guard row.contains(where: { $0 > 0x20 }) else { return }
        guard let isJSON else {
            self.isJSON = row.first { $0 > 0x20 } == UInt8(ascii: "{")
            if self.isJSON == true { return read(json: row, body) }
            return try begin(row)
        }
        if isJSON { read(json: row, body) } else { read(fields: fields(of: row), body) }
    }

    /// The first line of a table.
    private mutating func begin(_ row: [UInt8]) throws(ClientError) {
        let signs: [UInt8] = [0x2c, 0x3b, 0x09]
        separator = signs.max { a, b in row.count { $0 == a } < row.count { $0 == b } } ?? 0x2c
        let names = fields(of: row).map { $0.lowercased().filter { !$0.isWhitespace } }
        for column in Column.allCases {
            places[column] = column.names.lazy.compactMap { names.firstIndex(of: $0) }.first
        }
        guard places[.address] != nil, places[.time] != nil else {
            throw log("does not name its columns; its first line needs `address` and `sent`")
        }
    }

    private mutating func read(json row: [UInt8], _ body: (SentMessage) -> Void) {
        do throws(JSONError) {
            let value = try JSONValue(parsing: row)
            func word(_ column: Column) -> String? {
                for name in column.names {
                    if let text = value[name]?.string { return text }
                    if let number = value[name]?.integer { return "\(number)" }
                    if case .number(let number)? = value[name], number > 0, number < 1e14 {
                        return "\(UInt64(number))"
                    }
                }
                return nil
            }
            read(word(.address), word(.time), word(.stream), word(.topic), body)
        } catch { fault("it is no JSON") }
    }

    private mutating func read(fields: [String], _ body: (SentMessage) -> Void) {
        func word(_ column: Column) -> String? {
            places[column].flatMap { $0 < fields.count && !fields[$0].isEmpty ? fields[$0] : nil }
        }
        read(word(.address), word(.time), word(.stream), word(.topic), body)
    }

    private mutating func read(
        _ address: String?,
        _ time: String?,
        _ stream: String?,
        _ topic: String?,
        _ body: (SentMessage) -> Void
    ) {
        guard let address else { return fault("it names no address") }
        guard let time, let millis = millis(of: time) else {
            return fault("its time is neither RFC 3339 nor seconds since 1970")
        }
        body(
            SentMessage(
                line: linesCount,
                address: address,
                millis: millis,
                stream: stream,
                topic: topic
            )
        )
    }

    private mutating func fault(_ why: String) {
        faultsCount += 1
        if faults.count < ClientLimits.sentFaultsCount { faults.append((linesCount, why)) }
    }

    /// RFC 3339, or a number: of milliseconds where seconds would lie beyond the year 5000.
    private func millis(of text: String) -> UInt64? {
        if let millis = Timestamp.parse(text) { return millis }
        guard let number = UInt64(text.prefix { $0 != "." }), number > 0,
            number <= Timestamp.latestMillis
        else { return nil }
        return number > 95_617_584_000 ? number : number * 1_000
    }

    /// The cells of a row; `""` inside of quotes is a quote.
    private func fields(of row: [UInt8]) -> [String] {
        var fields: [String] = []
        var cell: [UInt8] = []
        var isQuoted = false
        var at = 0
        while at < row.count {
            let byte = row[at]
            if byte == 0x22 {
                if isQuoted, at + 1 < row.count, row[at + 1] == 0x22 {
                    cell.append(byte)
                    at += 1
                } else {
                    isQuoted.toggle()
                }
            } else if byte == separator, !isQuoted {
                fields.append(String(decoding: cell, as: UTF8.self))
                cell.removeAll(keepingCapacity: true)
            } else {
                cell.append(byte)
            }
            at += 1
        }
        return fields + [String(decoding: cell, as: UTF8.self)]
    }

    private func log(_ what: String) -> ClientError { .malformedAnswer("the log \(what)") }
}
