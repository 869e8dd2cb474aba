// Rows of a JSON list, wherever they stand in it.

internal import Wire

/// Reads rows; a value without a buffer for the text.
struct JSONReader: Sendable {
    /// Line by line, or wherever a row is.
    private var lines: RowCutter?
    private var values: JSONCutter
    private var row: JSONRow
    var people: PeopleReader
    /// Even a row with nothing but an address must be judged.
    private let hasSubscribers: Bool

    /// The member of the first address.
    var addressName: String? { row.addressName }

    init(_ shape: JSONShape, _ options: ListOptions, _ people: PeopleReader) {
        lines = shape.isLines ? RowCutter(separator: nil) : nil
        values = JSONCutter(shape)
        hasSubscribers = options.hasSubscribers
        var people = people
        row = JSONRow(options, &people.states)
        self.people = people
    }

    /// Takes over what a copy of this reader has found out about the members.
    mutating func learn(from scout: JSONReader) {
        row = scout.row
        people = scout.people
    }

    /// The line that is read.
    var line: Int { lines?.line ?? values.currentLine }

    /// Reads one row, or what stands between two.
    ///
    /// `start` is where to read on, and is set behind what was read. False if the row's end has not
    /// come; what was looked at is not looked at again.
    mutating func step(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        isLast: Bool,
        into batch: inout ListBatch
    ) -> Bool {
        if lines != nil { return stepLine(bytes, from: &start, isLast: isLast, into: &batch) }
        defer { people.hasMorePages = values.isComplete && values.paging.isPartial }
        let first: Int = start
        switch values.next(bytes, from: &start) {
        case .more: return false
        case .passed: break
        case .tooLong(let line):
            // The cutter stops one byte beyond the limit.
            let row: Range<Int> = max(first, start - ListLimits.rowBytes - 1)..<start
            readOversized(bytes.extracting(row), .lineTooLong, line, &batch)
        case .row(let range, let line): read(bytes, range, line, &batch)
        }
        return true
    }

    /// Whether a line that begins so is a comment, or a fence around what was copied from a page.
    static func isComment(_ first: UInt8) -> Bool {
        first == UInt8(ascii: "#") || first == UInt8(ascii: "/") || first == UInt8(ascii: "`")
    }

    /// The text has ended.
    func end(_ batch: inout ListBatch) {
        if lines == nil, !values.isComplete {
            batch.refuse(.cutOff, line: values.currentLine, isFatal: true)
        }
    }

    private mutating func stepLine(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        isLast: Bool,
        into batch: inout ListBatch
    ) -> Bool {
        let first: Int = start
        switch lines?.next(bytes, from: &start, isLast: isLast) {
        case .more, nil: return false
        case .passed: break
        case .tooLong(let line):
            readOversized(bytes.extracting(first..<start), .lineTooLong, line, &batch)
        case .row(let cut):
            let range = trimmed(bytes, cut.range)
            if !range.isEmpty, !Self.isComment(bytes[range.lowerBound]) {
                read(bytes, range, cut.line, &batch)
            }
        }
        return true
    }

    private mutating func read(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>,
        _ line: Int,
        _ batch: inout ListBatch
    ) {
        if !people.isObserving, people.states.active.isEmpty, !hasSubscribers,
            let place = row.plain(bytes, range)
        {
            people.states.addPlain(1)
            return batch.append(bytes.extracting(place), line: line)
        }
        do throws(RowFault) {
            if let cells = row.exported(bytes.extracting(range), people.states) {
                return try people.read(cells, line: line, into: &batch)
            }
            let (value, isWestern): (JSONValue, Bool) = try row.value(bytes.extracting(range))
            let nested: [JSONValue]? = people.isAudience ? nil : NestedRecords.rows(of: value)
            read(nested ?? [value], isWestern: isWestern, line, &batch)
            row.learnShape(of: value, bytes.extracting(range), people.states.options)
        } catch {
            guard case .json(.tooLarge) = error else { return batch.refuse(error, line: line) }
            readOversized(bytes.extracting(range), error, line, &batch)
        }
    }

    /// Refuses a row that exceeds a limit, unless only its exported history does.
    private mutating func readOversized(
        _ bytes: Span<UInt8>,
        _ fault: RowFault,
        _ line: Int,
        _ batch: inout ListBatch
    ) {
        guard !people.isAudience, let rows = NestedRecords.rows(beforeHistoryIn: bytes) else {
            return batch.refuse(fault, line: line)
        }
        read(rows, isWestern: false, line, &batch)
    }

    private mutating func read(
        _ rows: [JSONValue],
        isWestern: Bool,
        _ line: Int,
        _ batch: inout ListBatch
    ) {
        if rows.isEmpty { batch.skipped.add(line: line) }
        var fault: RowFault?
        for value in rows {
            do {
                let cells = try row.read(value, isWestern: isWestern, &people.states)
                try people.read(cells, line: line, into: &batch)
            } catch { fault = error }
        }
        if let fault { batch.refuse(fault, line: line) }
    }
}
