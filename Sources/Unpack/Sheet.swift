// One worksheet as CSV. Row N of the sheet becomes line N and column C becomes field 3, so the
// numbers in messages and in `--column` are those that the user sees in the spreadsheet.

/// What the cells of all sheets refer to.
struct CellContext {
    var strings: [String] = []
    /// The format of each cell style.
    var formats: [NumberFormat] = []
    var countsFrom1904: Bool = false
    /// The program that wrote the workbook cannot calculate, and stored 0 or nothing for a formula.
    var awaitsCalculation: Bool = false
}

/// Builds the CSV of a sheet from the events of its XML.
struct Sheet {
    private let context: CellContext
    private let expansion: ByteBudget
    private let memory: ByteBudget
    /// The rows, without line ends and trailing empty fields.
    private var text: [UInt8] = []
    private var rows: [(end: Int, width: Int)] = []
    private var width: Int = 0
    private var cells: [(column: Int, text: String)] = []
    private var column: Int = 0
    private var isRowHidden: Bool = false
    /// The attributes of the open cell.
    private var cell: XMLAttributes?
    private var hasFormula: Bool = false
    private var value: CellText = CellText()

    /// Rows with content that are hidden or filtered out.
    private(set) var hiddenRowsCount: Int = 0
    /// Whether some cell may be an address or a hash.
    private(set) var mayNameRecipients: Bool = false
    /// The first cell whose formula has no stored result.
    private(set) var uncalculated: (row: Int, column: Int)?

    var isEmpty: Bool { width == 0 && uncalculated == nil }

    /// The text counts against both budgets.
    init(_ context: CellContext, expansion: ByteBudget, memory: ByteBudget) {
        self.context = context
        self.expansion = expansion
        self.memory = memory
    }

    mutating func take(_ event: XMLEvent) throws(UnpackError) {
        switch event {
        case .open("row", let attributes):
            let number: Int = min(attributes["r"].flatMap { Int($0) } ?? 0, Limits.rowsCount)
            while rows.count + 1 < number { try endRow() }
            column = 0
            isRowHidden = attributes.isSet("hidden")
        case .close("row"): try endRow()
        case .open("c", let attributes):
            cell = attributes
            hasFormula = false
        case .open("f", _): hasFormula = true
        case .close("c"): try endCell()
        default: if cell != nil { try value.take(event) }
        }
    }

    /// Passes the CSV to `take`.
    ///
    /// All rows with content get the same number of fields.
    func write(_ take: (ArraySlice<UInt8>) throws(UnpackError) -> Void) throws(UnpackError) {
        let ending: [UInt8] = [UInt8](repeating: 0x2C, count: width) + [0x0A]
        var start: Int = 0
        for row in rows {
            try take(text[start..<row.end])
            try take(ending[(row.width == 0 ? width : row.width)...])
            start = row.end
        }
    }

    private mutating func endCell() throws(UnpackError) {
        guard let attributes = cell else { return }
        cell = nil
        column = attributes["r"].flatMap(Sheet.column) ?? column + 1
        guard column <= Limits.columnsCount else { throw .damaged("a row has too many columns") }
        let stored: String = value.finish()
        let type: String = attributes["t"] ?? "n"
        let isPlaceholder: Bool = context.awaitsCalculation && (stored.isEmpty || stored == "0")
        if hasFormula, isPlaceholder || stored.isEmpty && type != "str", uncalculated == nil {
            uncalculated = (rows.count + 1, column)
        }
        guard !stored.isEmpty else { return }
        let shown: String = try display(stored, type: type, style: attributes["s"])
        guard !shown.isEmpty else { return }
        try spend(shown.utf8.count)
        guard cells.count < Limits.columnsCount else { throw .damaged("a row has too many cells") }
        cells.append((column, shown))
        if !mayNameRecipients { mayNameRecipients = Sheet.mayNameRecipient(shown) }
    }

    private func display(
        _ stored: String,
        type: String,
        style: String?
    ) throws(UnpackError) -> String {
        switch type {
        case "s":
            guard let index = Int(stored), context.strings.indices.contains(index) else {
                throw .damaged("a cell refers to a missing string")
            }
            return context.strings[index]
        case "b": return stored == "0" || stored == "false" ? "FALSE" : "TRUE"
        case "n":
            let index: Int = style.flatMap { Int($0) } ?? 0
            let format: NumberFormat =
                context.formats.indices.contains(index) ? context.formats[index] : .plain
            return format.text(of: stored, countsFrom1904: context.countsFrom1904)
        default: return stored
        }
    }

    private mutating func endRow() throws(UnpackError) {
        var last: Int = 0
        for cell in cells.sorted(by: { $0.column < $1.column }) {
            guard cell.column > last else { throw .damaged("a cell is defined twice") }
            text += repeatElement(0x2C, count: cell.column - max(last, 1))
            append(field: cell.text)
            last = cell.column
        }
        try spend(last + 1)
        // The entry in `rows` takes memory too.
        try memory.spend(16)
        if isRowHidden, last > 0 { hiddenRowsCount += 1 }
        cells.removeAll(keepingCapacity: true)
        rows.append((text.count, last))
        width = max(width, last)
    }

    /// Line breaks in a cell become spaces, which keeps one row on one line.
    private mutating func append(field: String) {
        let isQuoted: Bool = field.utf8.contains { $0 == 0x22 || $0 == 0x2C }
        if isQuoted { text.append(0x22) }
        for byte in field.utf8 {
            if byte == 0x22 { text.append(0x22) }
            text.append(byte == 0x0A || byte == 0x0D ? 0x20 : byte)
        }
        if isQuoted { text.append(0x22) }
    }

    private func spend(_ bytes: Int) throws(UnpackError) {
        try expansion.spend(bytes)
        try memory.spend(bytes)
    }

    /// The column of a reference such as `AB12`, from 1.
    private static func column(_ reference: String) -> Int? {
        let letters: [UInt8] = reference.utf8.prefix(4).map { $0 | 0x20 }.prefix {
            (0x61...0x7A).contains($0)
        }
        return letters.isEmpty ? nil : letters.reduce(0) { $0 * 26 + Int($1 - 0x60) }
    }

    private static func mayNameRecipient(_ text: String) -> Bool {
        if text.unicodeScalars.contains(where: { $0 == "@" || $0 == "\u{FF20}" }) { return true }
        let bytes: [UInt8] = Array(text.utf8)
        return bytes.indices.contains { bytes[$0...].starts(with: "%40".utf8) }
            || !HashField.all(in: bytes).isEmpty
    }
}
