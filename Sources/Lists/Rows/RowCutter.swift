// Where a row ends, line by line: CSV with its quotes, or one value a line.
//
// A line end counts unless it stands in quotes, and a quote begins a quoted field only where a
// field begins, as spreadsheets read it: in `5" pipe` it is a letter. All that this needs is kept
// between two pieces, so any cut gives the same rows.
//
// Bad quoting must not swallow the list behind it. A row whose quote is never closed, or closed in
// the middle of a later row, is its first line alone, and reading goes on with the second: the
// lines in between are read again, as rows. Lines made for it could be read over and over; so what
// is read twice is lent from what was read once, and without credit a row ends with its line.

/// A row whose end was found.
struct CutRow {
    /// Its bytes, line end not counted.
    var range: Range<Int>
    /// Line on which it begins.
    let line: Int
    /// Where its second line begins; nil for a row of one line.
    var secondLine: Int?
}

/// Cuts a text into rows; a position, not a view.
struct RowCutter: Sendable {
    enum Cut {
        /// The row's end has not come.
        case more
        case row(CutRow)
        /// A row that is too long; what is left of its line is passed.
        case tooLong(line: Int)
        /// Some of a line that was too long.
        case passed
    }

    /// Between two fields; nil for text without fields and quotes.
    let separator: UInt8?
    /// The line on which the next row begins.
    private(set) var line: Int
    private var row = RowEnd()
    private var isSkipping = false
    private var credit = ListLimits.rereadBytes

    init(separator: UInt8?, line: Int = 1) {
        self.separator = separator
        self.line = line
    }

    /// Nothing of the next row was looked at.
    var isBetweenRows: Bool { row.length == 0 && !isSkipping }
    /// The row whose end has not come is in quotes.
    var isInQuotes: Bool { row.isQuoted }

    /// Finds the end of the row that begins at `start`, and sets that behind it.
    mutating func next(_ bytes: Span<UInt8>, from start: inout Int, isLast: Bool) -> Cut {
        if isSkipping { return skip(bytes, from: &start, isLast: isLast) }
        let found = row.find(
            bytes,
            from: start,
            separator: separator,
            spansLines: credit > 0,
            isLast: isLast
        )
        if found == .more { return .more }
        defer { row = RowEnd() }
        var cut = CutRow(
            range: start..<start + row.length,
            line: line,
            secondLine: row.firstLine.map { start + $0 }
        )
        if found == .tooLong, cut.secondLine == nil {
            isSkipping = true
            start += row.length
            return .tooLong(line: line)
        }
        start += row.consumed
        line += row.lines
        if found == .end {
            credit = min(credit + row.consumed, ListLimits.rereadBytes)
        } else {
            shorten(&cut, bytes, from: &start)
        }
        return .row(cut)
    }

    /// Goes behind rows of one line each that somebody else has read.
    mutating func pass(lines: Int, bytes: Int) {
        line += lines
        credit = min(credit + bytes, ListLimits.rereadBytes)
    }

    /// Makes a row its first line, and goes back to the second.
    mutating func shorten(_ cut: inout CutRow, _ bytes: Span<UInt8>, from start: inout Int) {
        guard let second = cut.secondLine else { return }
        credit -= start - second
        start = second
        line = cut.line + 1
        let isPair = bytes[second - 1] == 0x0A && bytes[second - 2] == 0x0D
        cut.range = cut.range.lowerBound..<second - (isPair ? 2 : 1)
        cut.secondLine = nil
    }

    /// Finds the end of a line that was refused.
    private mutating func skip(_ bytes: Span<UInt8>, from start: inout Int, isLast: Bool) -> Cut {
        if start == bytes.count { return .more }
        while start < bytes.count {
            let byte = bytes[start]
            if byte == 0x0A || byte == 0x0D {
                var width = 1
                if byte == 0x0D {
                    if start + 1 == bytes.count, !isLast { return .more }
                    if start + 1 < bytes.count, bytes[start + 1] == 0x0A { width = 2 }
                }
                start += width
                line += 1
                isSkipping = false
                return .passed
            }
            start += 1
        }
        return .passed
    }
}

/// How far a row was looked at for its end.
struct RowEnd: Sendable {
    enum Found { case more, end, open, tooLong }

    /// Bytes of the row so far, and of all of it when found; its line end not counted.
    private(set) var length = 0
    /// Bytes up to and with the first line end inside quotes.
    private(set) var firstLine: Int?
    /// Line ends in the row, its own included.
    private(set) var lines = 0
    /// Inside quotes.
    private(set) var isQuoted = false
    private var endBytes = 0
    private var closed = -1

    /// Bytes of the row with its line end.
    var consumed: Int { length + endBytes }

    /// Looks on from where it stopped, in a row that begins at `start`.
    ///
    /// `spansLines` is whether a quoted field may hold line ends.
    mutating func find(
        _ bytes: Span<UInt8>,
        from start: Int,
        separator: UInt8?,
        spansLines: Bool,
        isLast: Bool
    ) -> Found {
        let end = min(bytes.count, start + ListLimits.rowBytes + 1)
        var at = start + length
        defer { length = at - start }
        // Without a separator quotes mean nothing, so only a line end stops the search.
        while separator == nil, at + 32 <= end, bytes.extracting(at..<at + 32).lacksControls {
            at += 32
        }
        while at < end {
            let byte = bytes[at]
            if byte <= 0x22 {
                if byte == 0x0A || byte == 0x0D {
                    // Whether a LF follows a CR decides where the next line begins.
                    if byte == 0x0D, at + 1 == bytes.count, !isLast { return .more }
                    let isPair = byte == 0x0D && at + 1 < bytes.count && bytes[at + 1] == 0x0A
                    lines += 1
                    if !isQuoted || !spansLines {
                        endBytes = isPair ? 2 : 1
                        return isQuoted ? .open : .end
                    }
                    if isPair { at += 1 }
                    if firstLine == nil { firstLine = at + 1 - start }
                } else if byte == 0x22, let separator {
                    quote(bytes, start, at, separator)
                }
            }
            at += 1
        }
        if at - start > ListLimits.rowBytes { return .tooLong }
        guard isLast, at > start else { return .more }
        return isQuoted ? .open : .end
    }

    /// A quote ends a quoted field, or begins one where a field begins; two of them in a quoted
    /// field are one that stays.
    private mutating func quote(_ bytes: Span<UInt8>, _ start: Int, _ at: Int, _ separator: UInt8) {
        if isQuoted {
            isQuoted = false
            closed = at - start
            return
        }
        if closed == at - start - 1, closed >= 0 {
            isQuoted = true
            return
        }
        var before = at - 1
        while before >= start, bytes[before] == 0x20 { before -= 1 }
        isQuoted = before < start || bytes[before] == separator
    }
}

extension Span<UInt8> {
    /// Whether none of these 32 bytes is below a space.
    fileprivate var lacksControls: Bool {
        let all = unsafe bytes.unsafeLoadUnaligned(as: SIMD32<UInt8>.self)
        return all.min() >= 0x20
    }
}
