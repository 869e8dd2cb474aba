// What a reader found out about a list, in words for people and fields for programs.

internal import Lists

/// What is read of a list, and from where.
public struct ListSummary: Equatable, Sendable {
    /// Something that is read, and the column or member that it is read from.
    public struct Column: Equatable, Sendable {
        /// `address`, `reason`, `created_at`, `until` or `status`.
        public let meaning: String
        /// Its name in the list; nil where there is no header.
        public let name: String?
        /// Counted from 1; 0 for a member of an object.
        public let number: Int

        /// The column as people call it.
        public var words: String {
            guard let name else { return "column \(number)" }
            return number > 0 ? "column \(number) `\(name)`" : "`\(name)`"
        }
    }

    /// `CSV` or `JSON`; nil when there was nothing to read.
    public let format: String?
    /// The encoding of its text.
    public let encoding: String
    /// It came compressed.
    public let isCompressed: Bool
    /// What stands between two fields, in words; nil in JSON and where there is one column.
    public let separator: String?
    /// The line that names the columns; nil when there is none.
    public let headerLine: Int?
    /// What is read.
    public let columns: [Column]

    init(_ reading: ListReading) {
        format = reading.format.map { $0 == .csv ? "CSV" : "JSON" }
        encoding = reading.namedEncoding ?? reading.encoding.rawValue
        isCompressed = reading.isCompressed
        separator = reading.separator.map { byte in
            switch byte {
            case 0x09: "tabs"
            case 0x20: "blanks"
            default: "`\(Character(UnicodeScalar(byte)))`"
            }
        }
        headerLine = reading.headerLine
        let found: [(String, ListReading.Column?)] = [
            ("address", reading.address), ("reason", reading.reason),
            ("created_at", reading.createdAt), ("until", reading.until),
            ("status", reading.status),
        ]
        columns = found.compactMap { meaning, column in
            column.map { Column(meaning: meaning, name: $0.name, number: $0.number) }
        }
    }

    /// How the list is written, and what is read from which column, with `joint` between the two.
    public func words(joint: String = "; ") -> String {
        guard let format else { return "an empty list" }
        var parts = [(isCompressed ? "compressed " : "") + format, encoding]
        if let separator { parts.append("separated by \(separator)") }
        if let headerLine {
            parts.append("header in line \(headerLine)")
        } else if format == "CSV" {
            parts.append("no header")
        }
        let names: [String: String] = ["created_at": "date", "until": "expiry"]
        let read = columns.map { "\(names[$0.meaning] ?? $0.meaning) from \($0.words)" }
        return parts.joined(separator: ", ") + (read.isEmpty ? "" : joint)
            + read.joined(separator: ", ")
    }
}
