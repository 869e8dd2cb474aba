// Reads the file of a lookup table: a key in each row, and perhaps a value.
//
// Encodings, separators, quotes and address cells are read as in an import. Unlike an import, every
// row counts whatever its other columns say, and the first bad row ends the reading. Only a few
// rows whose keys can match no address are skipped, because published lists have such rows.

/// Why a table's file cannot be read; the text never repeats a key or a value.
public struct KeyedListFault: Error, Equatable {
    /// The line of the row, from 1.
    public let line: Int
    /// What is wrong, and what to do.
    public let text: String
    /// No valid address can match the row's key, so the table is complete without it.
    let isSkippable: Bool

    /// Names a fault.
    public init(line: Int, _ text: String, isSkippable: Bool = false) {
        self.isSkippable = isSkippable
        self.line = line
        self.text = text
    }
}

/// How to read one file.
public struct KeyedList {
    /// What the keys look like, which decides how a file without named columns is read.
    public enum Shape: Sendable {
        /// Each line is one key.
        case lines
        /// The column of addresses is found as in an import.
        case addresses
        /// The only column, or the one named `domain`.
        case domains
    }

    /// Where the rows and their cells are.
    private struct Layout {
        /// Nil if a row is one cell without quotes.
        var separator: UInt8?
        var start: Int = 0
        var line: Int = 1
        /// The header's bytes, which recur in concatenated files.
        var header: Range<Int> = 0..<0
        var width: Int = 1
        /// Nil if every cell is a key.
        var key: Int? = 0
        var value: Int?
        /// Rows above `start` that look like keys.
        var skippedEntries: ListTally = ListTally()
    }

    /// The most bytes of a file, and of its text after unpacking.
    public static var mostBytes: Int { ListLimits.keyedListBytes }
    private static let separators: [UInt8] = Array(",;\t|".utf8)

    private let shape: Shape
    private let keyColumn: String?
    private let valueColumn: String?

    /// Takes the names of the columns, where the caller has them.
    public init(_ shape: Shape, keyColumn: String?, valueColumn: String?) {
        self.shape = shape
        self.keyColumn = keyColumn
        self.valueColumn = valueColumn
    }

    /// Calls `take` with the key, the value and the line of each row, all in UTF-8.
    ///
    /// - Returns: warnings about what the table lacks.
    @discardableResult
    public func read(
        _ file: [UInt8],
        take: ([UInt8], [UInt8], Int) throws(KeyedListFault) -> Void
    ) throws(KeyedListFault) -> [KeyedListFault] {
        let text: [UInt8] = try KeyedList.text(of: file)
        let layout: Layout = try layout(of: text)
        var cutter: RowCutter = RowCutter(separator: layout.separator, line: layout.line)
        var at: Int = layout.start
        var omissions: TableOmissions = TableOmissions(shape, titles: layout.skippedEntries)
        while true {
            switch cutter.next(text.span, from: &at, isLast: true) {
            case .more: return try omissions.warnings()
            case .passed: continue
            case .tooLong(let line):
                throw KeyedListFault(line: line, RowFault.lineTooLong.description)
            case .row(let row):
                // Where the key is in a later column, a row may begin with an ID such as `#4711`.
                let mayHaveKey: Bool =
                    (layout.key ?? 0) > 0 && text[row.range].contains { $0 == layout.separator }
                guard mayHaveKey || !isComment(text[row.range]),
                    text[row.range] != text[layout.header]
                else { continue }
                let cells: [[UInt8]] = try KeyedList.cells(of: row, in: text, layout.separator)
                guard let last = cells.lastIndex(where: { !$0.isEmpty }) else { continue }
                guard last < layout.width || layout.key == nil else {
                    throw KeyedListFault(
                        line: row.line,
                        "the row has too many columns; quote a cell that contains the separator, "
                            + "or add a header and name the key's column with `column`"
                    )
                }
                func cell(_ index: Int) -> [UInt8] { index < cells.count ? cells[index] : [] }
                let value: [UInt8] = layout.value.map(cell) ?? []
                for key in layout.key.map({ [cell($0)] }) ?? cells.filter({ !$0.isEmpty }) {
                    guard
                        shape == .lines || key.allSatisfy({ $0 < 0x80 })
                            || text.span.extracting(row.range).isUTF8
                            || shape == .addresses && !ListAddress.isInternational(key.span.string)
                    else {
                        throw KeyedListFault(
                            line: row.line,
                            "the key is not UTF-8; save the file as CSV UTF-8"
                        )
                    }
                    omissions.keysCount += 1
                    do throws(KeyedListFault) {
                        for reading in try readings(of: key, line: row.line) {
                            try take(reading, value, row.line)
                        }
                    } catch { try omissions.skip(key, error) }
                }
                if shape == .addresses, keyColumn == nil, layout.key != nil {
                    for index in cells.indices where index != layout.key && index != layout.value {
                        omissions.note(unread: cells[index], column: index, line: row.line)
                    }
                }
            }
        }
    }

    /// Published lists of domains and addresses have comments; a text key may begin with `#`.
    private func isComment(_ row: ArraySlice<UInt8>) -> Bool {
        guard shape != .lines, row.first == UInt8(ascii: "#") else { return false }
        return shape == .domains || row.dropFirst().first == 0x20
            || !row.contains(UInt8(ascii: "@"))
    }

    /// The keys that a cell stands for.
    private func readings(of cell: [UInt8], line: Int) throws(KeyedListFault) -> [[UInt8]] {
        guard !cell.isEmpty else { throw KeyedListFault(line: line, "the row has no key") }
        guard shape == .addresses else { return [cell] }
        guard let found = LogTable.addresses(in: cell) else {
            throw KeyedListFault(line: line, RowFault.notAddress.description, isSkippable: true)
        }
        guard found.allSatisfy({ ListAddress.domain(ofPattern: $0) == nil }) else {
            throw KeyedListFault(
                line: line,
                "a wildcard matches no address; put the domain in a table with `keys: domain`"
            )
        }
        return found
    }

    private static func text(of file: [UInt8]) throws(KeyedListFault) -> [UInt8] {
        var source: ListText = ListText()
        var (text, at): ([UInt8], Int) = ([], 0)
        do throws(RowFault) {
            while at < file.count || source.hasMore, text.count <= mostBytes {
                try source.read(file.span, from: &at, into: &text)
            }
            if text.count <= mostBytes { try source.finish(into: &text) }
        } catch { throw KeyedListFault(line: 1, error.description) }
        guard text.count <= mostBytes else {
            throw KeyedListFault(line: 1, "the text is longer than \(mostBytes >> 20) MiB")
        }
        // A failed download must not empty a block list.
        guard !text.allSatisfy(isBlank) else {
            throw KeyedListFault(line: 1, "the file is empty; a table without rows needs a header")
        }
        return text
    }

    private static func cells(
        of row: CutRow,
        in text: [UInt8],
        _ separator: UInt8?
    ) throws(KeyedListFault) -> [[UInt8]] {
        guard let separator else { return [cell(CSVField(range: row.range), in: text)] }
        var fields: CSVFields = CSVFields(row.range, separator: separator)
        var cells: [[UInt8]] = []
        while let field = fields.next(text.span) {
            guard field.quoting == .sound else {
                let fault: RowFault = field.quoting == .isOpen ? .openQuote : .textBehindQuote
                throw KeyedListFault(line: row.line, fault.description)
            }
            cells.append(cell(field, in: text))
        }
        return cells
    }

    /// A cell in UTF-8, without quotes and surrounding blanks, and with LF as its line end.
    private static func cell(_ field: CSVField, in text: [UInt8]) -> [UInt8] {
        var cell: [UInt8] = Array(text[trimmed(text.span, field.range)])
        if field.hasQuotes { cell.replace([0x22, 0x22], with: [0x22]) }
        if cell.contains(0x0D) {
            cell.replace([0x0D, 0x0A], with: [0x0A])
            cell.replace([0x0D], with: [0x0A])
        }
        if !cell.span.isUTF8 {
            var decoded: [UInt8] = []
            for byte in cell { WesternText.append(byte, to: &decoded) }
            cell = decoded
        }
        return Array(unpadded(cell[...]))
    }

    // MARK: columns

    private func layout(of text: [UInt8]) throws(KeyedListFault) -> Layout {
        let sample: [UInt8] = Array(text.prefix(ListLimits.sampleBytes))
        let isWhole: Bool = sample.count == text.count
        if keyColumn != nil || valueColumn != nil {
            let wanted: [String] = [keyColumn, valueColumn].compactMap { $0 }
            if let layout = try named(wanted, sample, isWhole) { return layout }
            let names: String = wanted.map { "`\($0)`" }.joined(separator: " and ")
            throw KeyedListFault(line: 1, "no header names \(names); add one, or correct the name")
        }
        switch shape {
        case .lines: return Layout()
        case .domains: return try named(["domain"], sample, isWhole) ?? onlyColumn(sample, isWhole)
        case .addresses: return try addresses(sample, isWhole)
        }
    }

    /// The sample, cut by each separator that it may have.
    private func tables(_ sample: [UInt8], _ isWhole: Bool) -> [CSVTable] {
        let told: ToldSeparator? = ToldSeparator(sample.span)
        let found: [UInt8] =
            told.map { [$0.separator] } ?? KeyedList.separators.filter { sample.contains($0) }
        var tables: [CSVTable] = []
        for separator in found.isEmpty ? [UInt8(ascii: ",")] : found {
            tables.append(
                CSVTable(
                    sample.span,
                    from: told?.next ?? 0,
                    line: told == nil ? 1 : 2,
                    separator: separator,
                    isWhole: isWhole
                )
            )
        }
        return tables
    }

    /// The layout below the first row that has all these names; nil if there is none.
    private func named(
        _ wanted: [String],
        _ sample: [UInt8],
        _ isWhole: Bool
    ) throws(KeyedListFault) -> Layout? {
        var best: (row: CSVTable.Row, names: [[UInt8]], table: CSVTable)?
        func columns(_ name: String, _ names: [[UInt8]]) -> [Int] {
            let letters: String = LogTable.letters(of: Array(name.utf8))
            let exact: [Int] = names.indices.filter { names[$0] == Array(name.utf8) }
            guard exact.isEmpty, !letters.isEmpty else { return exact }
            // A key such as `doma.in` is not a header, although it has the letters of one.
            return names.indices.filter {
                LogTable.letters(of: names[$0]) == letters && !names[$0].contains(UInt8(ascii: "."))
            }
        }
        for table in tables(sample, isWhole) {
            for row in table.rows.filter({ !$0.isBlank }).prefix(ListLimits.titleRows) {
                let names: [[UInt8]] = row.fields.map {
                    KeyedList.cell(table.fields[$0], in: sample)
                }
                guard wanted.allSatisfy({ !columns($0, names).isEmpty }) else {
                    // Rows above the header are skipped, so none of them may be data.
                    if looksLikeKey(names[0]) { break } else { continue }
                }
                if names.count > best?.names.count ?? 0 { best = (row, names, table) }
                break
            }
        }
        guard let (row, names, table) = best else { return nil }
        for name in wanted where columns(name, names).count > 1 {
            throw KeyedListFault(line: row.line, "two columns are named `\(name)`; rename one")
        }
        let value: Int? = valueColumn.flatMap { columns($0, names).first }
        var keys: [Int] = names.indices.filter { $0 != value && !names[$0].isEmpty }
        if let keyColumn {
            keys = columns(keyColumn, names)
        } else if keys.count > 1, shape == .domains {
            keys = columns("domain", names)
        } else if keys.count > 1, shape == .addresses {
            keys = keys.filter { LogTable.addressRank(of: names[$0]) == 0 }
        }
        guard keys.count == 1 else {
            throw KeyedListFault(line: row.line, "name the column of the keys with `column`")
        }
        return Layout(
            separator: table.separator,
            start: row.next,
            line: row.nextLine,
            // A text key may equal the name of its column.
            header: shape == .lines && names.count == 1
                ? 0..<0 : KeyedList.content(of: row, in: sample),
            width: names.count,
            key: keys[0],
            value: value,
            skippedEntries: shape == .lines
                ? ListTally() : table.skippedEntries(throughLine: row.line, in: sample.span)
        )
    }

    private func looksLikeKey(_ cell: [UInt8]) -> Bool {
        shape != .lines && cell.contains(UInt8(ascii: ".")) && !cell.contains(0x20)
    }

    /// One domain in each row; a first row without a dot is a header.
    private func onlyColumn(_ sample: [UInt8], _ isWhole: Bool) -> Layout {
        let table: CSVTable = tables(sample, isWhole)[0]
        let first: CSVTable.Row? = table.rows.first {
            !$0.isBlank && !isComment(sample[$0.start..<$0.next])
        }
        var layout: Layout = Layout(separator: table.separator)
        guard let first else { return layout }
        (layout.start, layout.line) = (first.start, first.line)
        if !sample[first.start..<first.next].contains(UInt8(ascii: ".")) {
            layout.header = KeyedList.content(of: first, in: sample)
        }
        return layout
    }

    private func addresses(_ sample: [UInt8], _ isWhole: Bool) throws(KeyedListFault) -> Layout {
        var options: ListOptions = ListOptions()
        options.isAudience = true
        var reading: ListReading = ListReading()
        let noColumn: KeyedListFault = KeyedListFault(
            line: 1,
            "no column holds e-mail addresses; add a header, and name the column with `column`"
        )
        let found: CSVLayout
        do throws(RowFault) {
            found = try CSVLayout(sample.span, isWhole: isWhole, options, reading: &reading)
        } catch { throw noColumn }
        guard found.address >= 0 else { throw noColumn }
        let header: CSVTable.Row? = tables(sample, isWhole)
            .first { $0.separator == found.separator }?.rows.first { $0.line == reading.headerLine }
        return Layout(
            separator: found.separator,
            start: found.start,
            line: found.line,
            header: header.map { KeyedList.content(of: $0, in: sample) } ?? 0..<0,
            width: found.columnsCount,
            key: found.isEveryCell ? nil : found.address,
            skippedEntries: found.skippedEntries
        )
    }

    /// A row without its line end.
    private static func content(of row: CSVTable.Row, in sample: [UInt8]) -> Range<Int> {
        var end: Int = row.next
        while end > row.start, sample[end - 1] == 0x0A || sample[end - 1] == 0x0D { end -= 1 }
        return row.start..<end
    }
}
