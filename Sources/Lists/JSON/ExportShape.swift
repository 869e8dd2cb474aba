// Reads the rows of an export without building a tree for each.
//
// Millions of such rows have the same few shapes: the same names in the same order, with the same
// kinds of value. `JSONRow` decides from those alone which member fills which cell, so its decision
// about the first row of a shape holds for all others.

internal import Wire

/// What `JSONRow` decided about one shape.
struct ExportShape: Sendable {
    /// The cells, and the number of the member that fills each.
    var cells: [(role: CellRole, member: Int)] = []
    /// The columns of `ListStates`, likewise.
    var states: [(column: Int, member: Int)] = []
    var isVerbatim: Bool
    var isLatestImport: Bool
    var hasOptOutDate: Bool
}

/// The shapes that a list has shown so far.
struct ExportShapes: Sendable {
    /// An export's optional members and nulls give about this many; other rows take the slow way.
    private static let shapesCount: Int = 32

    private var known: [(signature: [UInt8], shape: ExportShape)] = []
    private var outline: JSONOutline = JSONOutline()
    /// Of the row that was looked at last: each name, and a byte for its kind of value.
    private var signature: [UInt8] = []

    /// Remembers the shape of a row; `describe` gets the numbers of the members with an address.
    mutating func learn(_ row: Span<UInt8>, _ describe: (Set<Int>) -> ExportShape?) {
        guard known.count < Self.shapesCount, look(at: row) else { return }
        let addresses: [Int] = outline.items.indices.dropFirst().filter {
            CSVTable.kind(row, outline.items[$0].value) == .address
        }
        if let shape = describe(Set(addresses.map { $0 - 1 })) { known.append((signature, shape)) }
    }

    /// Fills the cells of a row; false if its shape is not known.
    mutating func read(_ row: Span<UInt8>, _ states: ListStates, into cells: inout RowCells) -> Bool
    {
        guard !known.isEmpty, look(at: row),
            let shape = known.first(where: { $0.signature == signature })?.shape
        else { return false }
        cells.removeAll()
        cells.isVerbatim = shape.isVerbatim
        cells.isLatestImport = shape.isLatestImport
        cells.hasOptOutDate = shape.hasOptOutDate
        for (role, member) in shape.cells { cells.set(role, row.extracting(text(of: member))) }
        for (column, member) in shape.states where states.reads(column) {
            cells.add(state: column, row.extracting(text(of: member)))
        }
        return true
    }

    private func text(of member: Int) -> Range<Int> {
        let item: JSONOutline.Item = outline.items[member + 1]
        return item.kind == .null ? 0..<0 : item.value
    }

    /// Sets the signature; false unless the row is an object of plain texts, truth values and null.
    private mutating func look(at row: Span<UInt8>) -> Bool {
        guard row.count <= ListLimits.rowBytes, outline.read(row), outline.items[0].kind == .object
        else { return false }
        signature.removeAll(keepingCapacity: true)
        for item in outline.items.dropFirst() {
            // No name contains these bytes, which are control characters.
            let kind: UInt8
            switch item.kind {
            case .object, .array, .number, .escaped: return false
            case .null: kind = 0
            case .yes: kind = 1
            case .no: kind = 2
            case .plain where item.value.isEmpty: kind = 3
            case .plain where row.extracting(item.value).offset(of: 0x40) == nil: kind = 4
            case .plain: kind = CSVTable.kind(row, item.value) == .address ? 5 : 6
            }
            signature.append(row.extracting(item.name))
            signature.append(kind)
        }
        return true
    }
}
