// Splits a JSON listing into its rows as it arrives, because two providers do not page theirs.

import Wire

/// Reads `[ROW,...]` or `{"NAME":[ROW,...],...}`, where each row is an object.
struct ListingReader {
    /// Bytes of one row, and of everything outside the rows.
    private static let partBytes: Int = 65_536

    private var outside: [UInt8] = []
    private var row: [UInt8] = []
    private var isInList: Bool = false
    /// How many objects of the current row are open.
    private var depth: Int = 0
    private var isInString: Bool = false
    private var isEscaped: Bool = false

    /// The document with its list left empty; nil unless it is complete.
    var rest: JSONValue? { try? JSONValue(parsing: outside) }

    /// The rows that these bytes complete; nil if the listing is malformed.
    mutating func rows(in bytes: [UInt8]) -> [JSONValue]? {
        var rows: [JSONValue] = []
        for byte in bytes {
            let isText: Bool = isInString
            if byte == 0x22, !isEscaped { isInString.toggle() }
            isEscaped = isText && !isEscaped && byte == 0x5C
            let mark: Unicode.Scalar = isText ? "_" : Unicode.Scalar(byte)
            if isInList, mark == "{" { depth += 1 }
            if depth > 0 {
                row.append(byte)
                if mark == "}" { depth -= 1 }
                guard depth == 0 else { continue }
                guard let json = try? JSONValue(parsing: row) else { return nil }
                rows.append(json)
                row.removeAll(keepingCapacity: true)
            } else if !isInList || mark != "," && mark > " " {
                outside.append(byte)
                if mark == "[" || mark == "]" { isInList = mark == "[" }
            }
        }
        return max(row.count, outside.count) <= Self.partBytes ? rows : nil
    }
}
