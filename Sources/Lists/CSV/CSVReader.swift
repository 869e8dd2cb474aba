// Rows of a CSV, once its columns are known.
//
// A row may have more fields than the header has names: a comma that nobody put in quotes. Columns
// left of it stand where they should, those right of it one further; so the address is looked for,
// and what stands behind it is counted from the end.

internal import Suppression

/// Reads rows; a value without a buffer for the text.
struct CSVReader: Sendable {
    private let layout: CSVLayout
    /// Nothing but addresses and subscription states is read.
    private let hasNoOtherRoles: Bool
    /// An audience of one column: a word behind an address may say that the person has left.
    private var looksBehind: Bool { people.isAudience && layout.columnsCount == 1 }
    /// The state column for such words, and for words among the addresses of a plain list.
    private var looseWords: Int?
    private var cutter: RowCutter
    var people: PeopleReader
    private var cells = RowCells()
    private var fields: [CSVField] = []
    /// All cells are addresses, and no condition names one of the columns.
    private var isEveryCell = false

    init(_ layout: CSVLayout, _ people: PeopleReader) throws(RowFault) {
        self.layout = layout
        self.people = people
        hasNoOtherRoles = layout.isAddressOnly && !people.states.options.hasSubscribers
        cutter = RowCutter(separator: layout.separator, line: layout.line)
        cells.hasScope = layout.scopes.isFound
        cells.hasOnlyTopic = Array(layout.scopes.roles.values) == [.topic]
        cells.hasSince = layout.scopes.hasSince
        cells.isAddressExport = layout.scopes.isExport
        cells.isUneditedExport = layout.scopes.isUnedited
        cells.statesExpiry = cells.isAddressExport && layout.roles.contains(.until)
        self.people.states.scopeNotes = layout.scopes.notes
        self.people.skippedEntries = layout.skippedEntries
        cells.hasOptOutDate = layout.hasOptOutDate
        try layout.addColumns(to: &self.people.states)
        isEveryCell = layout.isEveryCell && self.people.states.columns.isEmpty
        if people.isAudience, isEveryCell || layout.columnsCount == 1 {
            let role = StateRole(kind: .hint)
            looseWords = self.people.states.add("text beside the address", field: -1, role: role)
        }
    }

    /// Only addresses are read.
    private var isAddressOnly: Bool {
        hasNoOtherRoles && people.states.active.count == (looseWords == nil ? 0 : 1)
    }

    /// The line of the next row.
    var line: Int { cutter.line }
    /// Some column has times.
    var hasDates: Bool { layout.roles.contains(.createdAt) || layout.roles.contains(.until) }

    /// Reads some rows, or some of a line that is too long.
    ///
    /// `start` is where the row begins, and is set behind what was read. False if the row's end has
    /// not come; what was looked at is not looked at again.
    mutating func step(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        isLast: Bool,
        limit: Int,
        into batch: inout ListBatch
    ) -> Bool {
        if isAddressOnly, layout.address == 0, !people.isObserving, cutter.isBetweenRows {
            let first = start
            readPlain(bytes, from: &start, limit: limit, into: &batch)
            if start > first { return true }
        }
        switch cutter.next(bytes, from: &start, isLast: isLast) {
        case .more: return false
        case .passed: return true
        case .tooLong(let line): batch.refuse(.lineTooLong, line: line)
        case .row(var cut):
            if isAddressOnly, !isEveryCell, cut.secondLine == nil, !people.isObserving,
                let place = plain(bytes, cut.range)
            {
                batch.append(bytes.extracting(place), line: cut.line)
                people.states.addPlain(1)
                return true
            }
            split(bytes, cut.range)
            if cut.secondLine != nil, !isSound(bytes, cut) {
                cutter.shorten(&cut, bytes, from: &start)
                split(bytes, cut.range)
            }
            do {
                try read(bytes, cut.line, into: &batch)
            } catch {
                batch.refuse(error, line: cut.line)
            }
        }
        return true
    }

    /// Reads rows that begin with a plain address, as nearly all lists have, in one go.
    ///
    /// Stops before a row that is anything else, or that goes on in the next piece.
    private mutating func readPlain(
        _ bytes: Span<UInt8>,
        from start: inout Int,
        limit: Int,
        into batch: inout ListBatch
    ) {
        let separator = layout.separator
        let isOneCell = isEveryCell || looksBehind
        let first = start
        var line = cutter.line
        for _ in batch.count..<max(limit, batch.count) {
            var end = start
            while end < bytes.count, bytes[end] > 0x22, bytes[end] != separator { end += 1 }
            var next = end
            if next < bytes.count, bytes[next] == separator {
                if isOneCell { break }
                while next < bytes.count, bytes[next] >= 0x20 || bytes[next] == 0x09,
                    bytes[next] != UInt8(ascii: "\"")
                { next += 1 }
            }
            // Whether a LF follows a CR decides where the next line begins.
            guard next + 1 < bytes.count, bytes[next] == 0x0A || bytes[next] == 0x0D,
                next - start <= ListLimits.rowBytes,
                AddressCell.isPlain(bytes.extracting(start..<end))
            else { break }
            batch.append(bytes.extracting(start..<end), line: line)
            line += 1
            start = next + (bytes[next] == 0x0D && bytes[next + 1] == 0x0A ? 2 : 1)
        }
        people.states.addPlain(line - cutter.line)
        cutter.pass(lines: line - cutter.line, bytes: start - first)
    }

    /// Where the address lies in a row that has a plain one; nil for every other.
    private func plain(_ bytes: Span<UInt8>, _ row: Range<Int>) -> Range<Int>? {
        var fields = CSVFields(row, separator: layout.separator)
        for _ in 0..<layout.address where fields.next(bytes) == nil { return nil }
        guard let field = fields.next(bytes), field.quoting == .sound else { return nil }
        if looksBehind, fields.next(bytes) != nil { return nil }
        let place = trimmed(bytes, field.range)
        return AddressCell.isPlain(bytes.extracting(place)) ? place : nil
    }

    /// Finds the fields; empty ones at the end do not count.
    private mutating func split(_ bytes: Span<UInt8>, _ row: Range<Int>) {
        fields.removeAll(keepingCapacity: true)
        var rest = CSVFields(row, separator: layout.separator)
        var filled = 0
        while let field = rest.next(bytes) {
            fields.append(field)
            if !trimmed(bytes, field.range).isEmpty { filled = fields.count }
        }
        fields.removeLast(fields.count - filled)
    }

    /// Whether a row of several lines is one.
    ///
    /// Its quotes are right, and no line inside a cell is a row by itself: a quote too many would
    /// have swallowed that one.
    private func isSound(_ bytes: Span<UInt8>, _ cut: CutRow) -> Bool {
        var begin: Int? = cut.range.lowerBound
        for (column, field) in fields.enumerated() {
            if field.quoting != .sound { return false }
            let ends = field.range.filter { bytes[$0] == 0x0A || bytes[$0] == 0x0D }
            guard let first = ends.first, let last = ends.last, column != layout.address else {
                continue
            }
            // Left of the address, what stands before the cell is a part of such a row.
            let start = column < layout.address ? begin ?? first + 1 : first + 1
            let end = column == fields.count - 1 ? cut.range.upperBound : last
            if start <= end, hasRow(bytes, start..<end) { return false }
            begin = nil
        }
        return true
    }

    /// Whether a line in here has as many fields as the header, and an address in its place.
    private func hasRow(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Bool {
        guard layout.columnsCount > 1, layout.address >= 0 else { return false }
        var start = range.lowerBound
        var column = 0
        var isPerson = false
        for at in range.lowerBound...range.upperBound {
            let isEnd = at == range.upperBound || bytes[at] == 0x0A || bytes[at] == 0x0D
            guard isEnd || bytes[at] == layout.separator else { continue }
            if column == layout.address {
                isPerson = CSVTable.kind(bytes, start..<at) == .address
            }
            column += 1
            start = at + 1
            guard isEnd else { continue }
            if isPerson, column == layout.columnsCount { return true }
            column = 0
            isPerson = false
        }
        return false
    }

    /// Reads the fields that `split` has found.
    private mutating func read(
        _ bytes: Span<UInt8>,
        _ line: Int,
        into batch: inout ListBatch
    ) throws(RowFault) {
        if fields.isEmpty { return }
        if isEveryCell { return try readEvery(bytes, line, into: &batch) }
        let extra = max(fields.count - layout.columnsCount, 0)
        let address = extra > 0 ? findAddress(bytes, extra) : layout.address
        cells.removeAll()
        for (column, role) in layout.roles.enumerated() {
            guard let role else { continue }
            if role == .address {
                try set(role, bytes, address)
            } else if extra > 0, role == .otherAddress {
                let places = places(column, address, extra)
                let found = places.first { $0 != address && isPeople(bytes, $0) }
                if let found { try set(role, bytes, found) }
            } else {
                try set(role, bytes, column > layout.address ? column + extra : column)
            }
        }
        for column in people.states.active where column != looseWords {
            let places = places(people.states.columns[column].field, address, extra)
            add(
                state: column,
                bytes,
                extra > 0 ? likeliest(places, column, bytes) : places.lowerBound
            )
        }
        if let looseWords {
            for field in fields.indices where field != address {
                add(state: looseWords, bytes, field)
            }
        }
        if !people.isObserving, !layout.attributes.isEmpty { try addAttributes(bytes, extra) }
        do {
            try people.read(cells, line: line, into: &batch)
        } catch .notAddress where isOpen(address) {
            throw .openQuote
        }
    }

    /// Adds the cells of attributes; a row that ends before one has an empty cell.
    private mutating func addAttributes(_ bytes: Span<UInt8>, _ extra: Int) throws(RowFault) {
        guard extra == 0 else { throw .tooManyFields }
        for column in layout.attributes {
            let field: CSVField? = fields.indices.contains(column) ? fields[column] : nil
            if field?.quoting == .isOpen { throw .openQuote }
            if field?.quoting == .goesOn { throw .textBehindQuote }
            let cell: Span<UInt8> = bytes.extracting(field?.range ?? 0..<0)
            try cells.add(attribute: cell, hasQuotes: field?.hasQuotes ?? false)
        }
    }

    /// Where a column may stand in a row with too many fields, by where its address is.
    private func places(_ column: Int, _ address: Int, _ extra: Int) -> ClosedRange<Int> {
        let moved = min(max(address - layout.address, 0), extra)
        return column > layout.address
            ? column + moved...column + extra : column...column + moved
    }

    /// Of the fields where a state may stand, the one that fits its column best.
    ///
    /// Nobody is suppressed because a comma has moved the word that says otherwise.
    private func likeliest(_ places: ClosedRange<Int>, _ column: Int, _ bytes: Span<UInt8>) -> Int {
        var best = (field: places.lowerBound, fit: 0)
        for field in places where fields.indices.contains(field) {
            let cell = bytes.extracting(trimmed(bytes, fields[field].range))
            let fit = people.states.fit(cell, in: column)
            if fit > best.fit { best = (field, fit) }
        }
        return best.field
    }

    /// Adds the cell of a state column; a row that ends before it has an empty one.
    private mutating func add(state column: Int, _ bytes: Span<UInt8>, _ field: Int) {
        let found = fields.indices.contains(field) ? fields[field] : nil
        let cell = bytes.extracting(found?.range ?? 0..<0)
        cells.add(state: column, cell, hasQuotes: found?.hasQuotes ?? false)
    }

    /// A quote begins the field and nothing closes it.
    private func isOpen(_ column: Int) -> Bool {
        fields.indices.contains(column) && fields[column].quoting == .isOpen
    }

    /// Every cell names people; a mere word beside them is no fault.
    private mutating func readEvery(
        _ bytes: Span<UInt8>,
        _ line: Int,
        into batch: inout ListBatch
    ) throws(RowFault) {
        var fault: RowFault?
        var wordFault: RowFault?
        var hasPeople = false
        var stopWord: Int?
        if looseWords != nil {
            for field in fields.indices where !isPeople(bytes, field) {
                let cell = bytes.extracting(trimmed(bytes, fields[field].range))
                if CellState(cell, .hint).verdict == .stop { stopWord = field }
            }
        }
        for column in fields.indices where !trimmed(bytes, fields[column].range).isEmpty {
            cells.removeAll()
            if let looseWords, let stopWord { add(state: looseWords, bytes, stopWord) }
            if isNamed(bytes, fields[column]) { fields[column].quoting = .sound }
            do {
                try set(.address, bytes, column)
                try people.read(cells, line: line, into: &batch)
                hasPeople = true
            } catch {
                let cause = isOpen(column) && error == .notAddress ? .openQuote : error
                if AddressCell.isWords(bytes.extracting(fields[column].range)) {
                    wordFault = cause
                } else {
                    fault = cause
                }
            }
        }
        if let fault { throw fault }
        if let wordFault, !hasPeople { throw wordFault }
    }

    /// `"Lee, Ann" <ann@example.org>` is a name and its address; `"ann"lee@example.org` may be
    /// anybody.
    private func isNamed(_ bytes: Span<UInt8>, _ field: CSVField) -> Bool {
        guard field.quoting == .goesOn else { return false }
        return field.range.dropFirst().dropLast().contains { at in
            bytes[at] == UInt8(ascii: "\"")
                && (bytes[at + 1] == 0x20 || bytes[at + 1] == UInt8(ascii: "<"))
        }
    }

    /// The column of the address in a row with too many fields: its own place, or the only one
    /// that has an address.
    private func findAddress(_ bytes: Span<UInt8>, _ extra: Int) -> Int {
        if layout.address < 0 || isPeople(bytes, layout.address) { return layout.address }
        let found = fields.indices.filter { isPeople(bytes, $0) }
        return found.count == 1 ? found[0] : layout.address
    }

    private func isPeople(_ bytes: Span<UInt8>, _ column: Int) -> Bool {
        fields.indices.contains(column) && CSVTable.kind(bytes, fields[column].range).isPeople
    }

    private mutating func set(
        _ role: CellRole,
        _ bytes: Span<UInt8>,
        _ column: Int
    ) throws(RowFault) {
        guard fields.indices.contains(column) else { return }
        let field = fields[column]
        let cell = bytes.extracting(field.range)
        if role == .address {
            if field.quoting == .goesOn { throw .textBehindQuote }
            if cell.contains(0) { throw .nul }
        }
        if cell.isUTF8 { return cells.set(role, cell, hasQuotes: field.hasQuotes) }
        cells.set(role, western: cell, hasQuotes: field.hasQuotes)
    }
}
