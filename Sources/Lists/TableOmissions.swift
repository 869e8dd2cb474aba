// What a lookup table's file has and the table lacks: each omission is a warning, or a fault.

/// The rows and cells that a `KeyedList` leaves out.
struct TableOmissions {
    /// All keys of the file, the skipped ones included.
    var keysCount: Int = 0
    private let titles: ListTally
    /// The first bytes of a key that is meant to match many addresses.
    private let wildcardStarts: [UInt8]
    private var skippedCount: Int = 0
    /// The first of the skipped keys.
    private var skipped: [KeyedListFault] = []
    /// The first address outside the column of the keys.
    private var unread: KeyedListFault?

    /// `titles` are the rows up to the header that look like keys.
    init(_ shape: KeyedList.Shape, titles: ListTally) {
        self.titles = titles
        wildcardStarts = Array((shape == .addresses ? ".%@" : ".%").utf8)
    }

    /// Counts a key that no address can match, and throws any other fault.
    ///
    /// A wildcard is meant to match many addresses, so the table is incomplete without it.
    mutating func skip(_ key: [UInt8], _ fault: KeyedListFault) throws(KeyedListFault) {
        let isWildcard: Bool =
            key.contains(UInt8(ascii: "*")) || wildcardStarts.contains { $0 == key.first }
        guard fault.isSkippable, !isWildcard else { throw fault }
        skippedCount += 1
        if skipped.count < ListLimits.namedKeysCount { skipped.append(fault) }
    }

    /// Looks at a cell that is neither the key nor the value.
    mutating func note(unread cell: [UInt8], column: Int, line: Int) {
        guard unread == nil, cell.contains(UInt8(ascii: "@")),
            CSVTable.kind(cell.span, cell.indices).isPeople
        else { return }
        unread = KeyedListFault(
            line: line,
            "the addresses in column \(column + 1) are not in the table; add a table for them, or "
                + "confirm the column of the keys with `column`"
        )
    }

    /// The warnings for the whole file; throws if so many keys are invalid that it may be damaged.
    func warnings() throws(KeyedListFault) -> [KeyedListFault] {
        var all: [KeyedListFault] = []
        if titles.count > 0 {
            let more: String = titles.count > 1 ? "; so are \(titles.count - 1) more" : ""
            all.append(KeyedListFault(line: titles.firstLine, CSVTable.skippedEntryWarning + more))
        }
        if let first = skipped.first {
            let share: String = "\(skippedCount) of \(keysCount) keys"
            guard skippedCount * 100 <= keysCount * ListLimits.invalidKeysPercent else {
                throw KeyedListFault(
                    line: first.line,
                    "\(first.text) (\(share) are invalid, and a table skips at most "
                        + "\(ListLimits.invalidKeysPercent)%)"
                )
            }
            let lines: String = skipped.map { String($0.line) }.joined(separator: ", ")
            all.append(
                KeyedListFault(
                    line: first.line,
                    "skipped \(share), which no valid address can match (lines: \(lines)"
                        + (skippedCount > skipped.count ? ", ...)" : ")")
                )
            )
        }
        if let unread { all.append(unread) }
        return all
    }
}
