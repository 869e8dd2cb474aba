// Finds the rows in a JSON text of any length, whatever is around them.
//
// Outside a row only the depth and the name of the last member are kept; a row is held until its
// end has come, and then read as the JSON that it is.

/// Cuts a JSON text into rows; a position, not a view.
struct JSONCutter: Sendable {
    enum Cut {
        case more
        case row(Range<Int>, line: Int)
        case tooLong(line: Int)
        /// Something between the rows.
        case passed
    }

    private let shape: JSONShape
    private var line = 1
    private var wasReturn = false
    /// Whether the containers around this place are arrays.
    private var isArray: [Bool] = []
    private var hasRows: Bool
    private var isInString = false
    private var isEscaped = false
    private var name: [UInt8] = []
    private(set) var paging: JSONPaging = JSONPaging()

    // Inside a row.
    private var isInRow = false
    private var isSkipping = false
    private var length = 0
    private var rowDepth = 0
    private var rowLine = 0

    init(_ shape: JSONShape) {
        self.shape = shape
        hasRows = shape.depth == 0
    }

    /// True between two values: the text may end here.
    var isComplete: Bool { isArray.isEmpty && !isInString && !isInRow }
    /// The line that is read.
    var currentLine: Int { isInRow ? rowLine : line }

    /// Finds the next row, and sets `start` behind what is of no more use.
    mutating func next(_ bytes: Span<UInt8>, from start: inout Int) -> Cut {
        if !isInRow {
            if start == bytes.count { return .more }
            while start < bytes.count, !isInRow { pass(bytes[start], at: &start) }
            if !isInRow { return .passed }
        }
        var at = start + length
        while at < bytes.count {
            let isEnd = take(bytes[at])
            at += 1
            if isEnd {
                defer { start = at }
                isInRow = false
                length = 0
                if !isSkipping { return .row(start..<at, line: rowLine) }
                isSkipping = false
                return .passed
            }
            if isSkipping {
                start = at
            } else if at - start > ListLimits.rowBytes {
                isSkipping = true
                start = at
                length = 0
                return .tooLong(line: rowLine)
            }
        }
        length = at - start
        return .more
    }

    /// One byte between the rows; begins a row, or goes behind the byte.
    private mutating func pass(_ byte: UInt8, at start: inout Int) {
        if hasRows, !isInString, byte == 0x7B || byte == 0x22 || byte == 0x5B && shape.depth > 0 {
            isInRow = true
            paging.rowsCount += 1
            rowDepth = 0
            rowLine = line
            length = 0
            return
        }
        start += 1
        count(byte)
        paging.take(byte)
        if isInString { return passString(byte) }
        switch byte {
        case UInt8(ascii: ":"): paging.begin(name)
        case UInt8(ascii: "\""):
            isInString = true
            name.removeAll(keepingCapacity: true)
        case UInt8(ascii: "{"), UInt8(ascii: "["):
            isArray.append(byte == UInt8(ascii: "["))
            hasRows = isArray.count == shape.depth && isArray.last == true && name == shape.name
            name.removeAll(keepingCapacity: true)
        case UInt8(ascii: "}"), UInt8(ascii: "]"):
            _ = isArray.popLast()
            hasRows = shape.depth == 0 && isArray.isEmpty
        case UInt8(ascii: ","): name.removeAll(keepingCapacity: true)
        default: break
        }
    }

    private mutating func passString(_ byte: UInt8) {
        if isEscaped {
            isEscaped = false
        } else if byte == UInt8(ascii: "\"") {
            isInString = false
            return
        } else if byte == UInt8(ascii: "\\") {
            isEscaped = true
        }
        if name.count <= max(shape.name.count, CellLimits.wordBytes) { name.append(byte) }
    }

    /// One byte of a row; true for its last.
    private mutating func take(_ byte: UInt8) -> Bool {
        count(byte)
        if isInString {
            if isEscaped {
                isEscaped = false
            } else if byte == UInt8(ascii: "\\") {
                isEscaped = true
            } else if byte == UInt8(ascii: "\"") {
                isInString = false
                return rowDepth == 0
            }
            return false
        }
        switch byte {
        case UInt8(ascii: "\""): isInString = true
        case UInt8(ascii: "{"), UInt8(ascii: "["): rowDepth += 1
        case UInt8(ascii: "}"), UInt8(ascii: "]"):
            rowDepth -= 1
            return rowDepth == 0
        default: break
        }
        return false
    }

    private mutating func count(_ byte: UInt8) {
        if byte == 0x0D || byte == 0x0A && !wasReturn { line += 1 }
        wasReturn = byte == 0x0D
    }
}
