// The first rows of a list as a table, cut by one of the separators that lists have.
//
// Which separator is the right one shows in the table that it makes: the header has a name that is
// known, cells are addresses and nothing else, and rows have as many fields as each other.

/// The beginning of a list, cut into rows and fields.
struct CSVTable {
    struct Row {
        let line: Int
        /// Where it begins, and where the next one does.
        let start: Int
        let next: Int
        let nextLine: Int
        /// Its fields in `fields`.
        let fields: Range<Int>
        /// No field has text.
        let isBlank: Bool
    }

    let separator: UInt8
    private(set) var rows: [Row] = []
    private(set) var fields: [CSVField] = []
    /// What each field is.
    private(set) var kinds: [CellKind] = []

    /// What a field looks like.
    enum CellKind {
        case blank, address, hasMark, hash, other
        /// Several addresses and nothing else.
        case addresses

        /// Nothing but people.
        var isPeople: Bool { self == .address || self == .addresses }
    }

    /// Cuts a sample, which may be all of the list, from where its first row begins.
    init(_ sample: Span<UInt8>, from start: Int, line: Int, separator: UInt8, isWhole: Bool) {
        self.separator = separator
        var cutter = RowCutter(separator: separator, line: line)
        var at = start
        reading: while true {
            var cut = cutter.next(sample, from: &at, isLast: isWhole)
            // A quote that the sample does not close must not hide all rows behind it.
            if case .more = cut, cutter.isInQuotes {
                cut = cutter.next(sample, from: &at, isLast: true)
            }
            switch cut {
            case .more: break reading
            case .tooLong, .passed: break
            case .row(var cut):
                if !append(sample, cut, next: at, nextLine: cutter.line) {
                    cutter.shorten(&cut, sample, from: &at)
                    _ = append(sample, cut, next: at, nextLine: cutter.line)
                }
            }
        }
    }

    /// Appends a row; false if its quotes are bad and it has several lines.
    private mutating func append(
        _ sample: Span<UInt8>,
        _ cut: CutRow,
        next: Int,
        nextLine: Int
    ) -> Bool {
        let first = fields.count
        var parts = CSVFields(cut.range, separator: separator)
        var isBlank = true
        while let field = parts.next(sample) {
            if field.quoting != .sound, cut.secondLine != nil {
                fields.removeLast(fields.count - first)
                kinds.removeLast(kinds.count - first)
                return false
            }
            let kind = Self.kind(sample, field.range)
            if kind != .blank { isBlank = false }
            fields.append(field)
            kinds.append(kind)
        }
        rows.append(
            Row(
                line: cut.line,
                start: cut.range.lowerBound,
                next: next,
                nextLine: nextLine,
                fields: first..<fields.count,
                isBlank: isBlank
            )
        )
        return true
    }

    /// How well the separator fits: the larger, the better.
    func fitness(_ sample: Span<UInt8>) -> (Int, Int, Int) {
        var hasName = 0
        var people = 0
        var widths: [Int: Int] = [:]
        var named = 0
        for row in rows where !row.isBlank {
            if named < ListLimits.titleRows {
                named += 1
                for field in row.fields where hasName == 0 {
                    if case .address = meaning(sample, field) { hasName = 1 }
                }
            }
            if row.fields.contains(where: { kinds[$0] == .address }) { people += 1 }
            if row.fields.count > 1 { widths[row.fields.count, default: 0] += 1 }
        }
        return (hasName, people, widths.values.max() ?? 0)
    }

    /// The header below a title that has an address, as in `Exported by,ann@example.org`.
    ///
    /// It names a column for addresses, and the title's stands in another: else it is a person.
    func headerBelow(_ title: Int, in sample: Span<UInt8>) -> Int? {
        var columns: Set<Int> = []
        for at in title..<min(rows.count, title + ListLimits.titleRows) {
            let fields = rows[at].fields
            let people = fields.filter { kinds[$0].isPeople }
            guard people.isEmpty else {
                columns.formUnion(people.map { $0 - fields.lowerBound })
                continue
            }
            let named = fields.first { field in
                if case .address = meaning(sample, field) { true } else { false }
            }
            if let named { return columns.contains(named - fields.lowerBound) ? nil : at }
        }
        return nil
    }

    /// The rows up to a header that are skipped although they look like an address or a domain.
    func skippedEntries(throughLine header: Int, in sample: Span<UInt8>) -> ListTally {
        var skipped: ListTally = ListTally()
        for row in rows where row.line <= header {
            var hasEntry: Bool = false
            for field in row.fields where meaning(sample, field) == nil {
                let cell: String = name(sample, field)
                // Among several names, `contact.city` is a path.
                let mayBeDomain: Bool = row.line < header || row.fields.count == 1
                let labels: [Substring] = cell.split(separator: ".")
                let ending: String = labels.last?.lowercased() ?? ""
                let isFile: Bool = ["csv", "tsv", "txt", "xls", "xlsx"].contains(ending)
                let hasDomain: Bool = labels.count > 1 && ending.first?.isLetter == true && !isFile
                if hasDomain, mayBeDomain || cell.contains("@"), !cell.contains(" ") {
                    hasEntry = true
                }
            }
            if hasEntry { skipped.add(line: row.line) }
        }
        return skipped
    }

    /// The warning about those rows.
    static let skippedEntryWarning: String =
        "skipped as a title or header, although it looks like an address or a domain"

    /// What a field means as the name of a column.
    func meaning(_ sample: Span<UInt8>, _ field: Int) -> ColumnMeaning? {
        if kinds[field] == .blank || kinds[field] == .address { return nil }
        return ColumnName.meaning(name(sample, field).utf8.span)
    }

    /// A field as text.
    func name(_ sample: Span<UInt8>, _ field: Int) -> String {
        var cells = RowCells()
        let bytes = sample.extracting(fields[field].range)
        if bytes.isUTF8 {
            cells.set(.key, bytes, hasQuotes: fields[field].hasQuotes)
        } else {
            cells.set(.key, western: bytes, hasQuotes: fields[field].hasQuotes)
        }
        return cells.text.span.extracting(cells[.key]).string
    }

    /// What a text looks like.
    static func kind(_ bytes: Span<UInt8>, _ range: Range<Int>) -> CellKind {
        let kind = single(bytes, range)
        return kind == .hasMark && isList(bytes, range) ? .addresses : kind
    }

    /// Whether a text is addresses and nothing else, whatever stands between them.
    private static func isList(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>,
        atBlanks: Bool = false
    ) -> Bool {
        var start = range.lowerBound
        for at in range.lowerBound...range.upperBound {
            if at < range.upperBound {
                switch bytes[at] {
                case UInt8(ascii: ","), UInt8(ascii: ";"), UInt8(ascii: "|"), 0x0A, 0x0D: break
                case 0x20, 0x09: if !atBlanks { continue }
                default: continue
                }
            }
            let piece = start..<at
            start = at + 1
            switch single(bytes, piece) {
            case .address, .blank: continue
            case .hasMark where !atBlanks && isList(bytes, piece, atBlanks: true): continue
            default: return false
            }
        }
        return true
    }

    /// An address and nothing else has one `@`, something on both sides of it and no blank.
    private static func single(_ bytes: Span<UInt8>, _ range: Range<Int>) -> CellKind {
        var inner = trimmed(bytes, range)
        if inner.isEmpty { return .blank }
        if bytes[inner.upperBound - 1] == UInt8(ascii: ">") {
            for at in inner where bytes[at] == UInt8(ascii: "<") {
                inner = at + 1..<inner.upperBound - 1
                break
            }
        }
        var marks = 0
        var isWord = true
        var isHex = true
        for at in inner {
            switch bytes[at] {
            case UInt8(ascii: "@"):
                marks += 1
                // A local part in quotes may contain blanks and separators.
                if bytes[inner.lowerBound] == 0x22, bytes[at - 1] == 0x22 { isWord = true }
            case 0x30...0x39, 0x41...0x46, 0x61...0x66: continue
            case 0x20, 0x09, 0x0A, 0x0D, UInt8(ascii: ","), UInt8(ascii: ";"), UInt8(ascii: "|"):
                isWord = false
            default: break
            }
            isHex = false
        }
        if marks == 0 {
            return isHex && [32, 40, 64, 128].contains(inner.count) ? .hash : .other
        }
        let hasEnds =
            bytes[inner.lowerBound] != UInt8(ascii: "@")
            && bytes[inner.upperBound - 1] != UInt8(ascii: "@")
        return marks == 1 && isWord && hasEnds ? .address : .hasMark
    }
}
