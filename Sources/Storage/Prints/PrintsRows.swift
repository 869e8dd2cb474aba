// The rows of the table `prints`, on 257 shelves.
//
//     shelf u16 | row u48 -> up to 509 times (place u32 | slot u32) | checksum
//
//     shelf 0          the newest prints as they came; its last row may be short
//     shelf 1 to 256   full rows, never changed: prints whose place begins with byte 0 to 255
//
// A transaction appends to shelf 0, which costs it one page. Once that is long, its prints move to
// the others, as far as they fill rows there. Each of those shelves goes into a 256th of a filter,
// which the processor's caches hold; prints in any order would each wait for a line of memory.

internal import Glibc
internal import Suppression

/// How many prints each shelf has.
struct PrintsShelves: Equatable {
    static let newest: Int = 0
    static let sorted: Range<Int> = 1..<257

    var counts: [Int] = Array(repeating: 0, count: PrintsShelves.sorted.upperBound)

    fileprivate static func shelf(of print: Print) -> Int { sorted.lowerBound + Int(print >> 56) }
}

private func rowsCount(_ printsCount: Int) -> Int {
    (printsCount + Limits.printsRowCount - 1) / Limits.printsRowCount
}

private func rowNumber(_ shelf: Int, _ row: Int) -> UInt64 { UInt64(shelf) << 48 | UInt64(row) }

private func rowKey(_ shelf: Int, _ row: Int) -> [UInt8] {
    var key: [UInt8] = []
    key.append(bigEndian: rowNumber(shelf, row))
    return key
}

extension WriteTransaction {
    /// Adds prints, and sorts the newest once they are `newestMost`.
    ///
    /// - Returns: false when a row cannot be read; the table is of no use then.
    func add(
        _ prints: [Print],
        to shelves: inout PrintsShelves,
        newestMost: Int,
        _ table: Table
    ) throws(StorageError) -> Bool {
        let newest: Int = PrintsShelves.newest
        guard !prints.isEmpty, shelves.counts[newest] + prints.count >= newestMost else {
            return try append(prints[...], to: newest, &shelves, table)
        }
        var sorted: [[Print]] = Array(repeating: [], count: shelves.counts.count)
        func sort(_ some: [Print]) {
            for print in some { sorted[PrintsShelves.shelf(of: print)].append(print) }
        }
        guard try cursor(table).read(shelf: newest, of: shelves, sort) else { return false }
        sort(prints)
        for row in 0..<rowsCount(shelves.counts[newest]) {
            try delete(rowKey(newest, row), in: table)
        }
        shelves.counts[newest] = 0
        var left: [Print] = []
        for shelf in PrintsShelves.sorted {
            let odd: Int = sorted[shelf].count % Limits.printsRowCount
            left.append(contentsOf: sorted[shelf].suffix(odd))
            guard try append(sorted[shelf].dropLast(odd), to: shelf, &shelves, table) else {
                return false
            }
        }
        return try append(left[...], to: newest, &shelves, table)
    }

    /// False when the shelf's last row cannot be read.
    private func append(
        _ prints: ArraySlice<Print>,
        to shelf: Int,
        _ shelves: inout PrintsShelves,
        _ table: Table
    ) throws(StorageError) -> Bool {
        var rest: ArraySlice<Print> = prints
        var before: Unsealed = Unsealed()
        var record: Record = Record()
        while !rest.isEmpty {
            let (row, kept): (Int, Int) = shelves.counts[shelf]
                .quotientAndRemainder(dividingBy: Limits.printsRowCount)
            let key: [UInt8] = rowKey(shelf, row)
            if kept > 0 {
                guard try read(key, in: table, into: &before) == .intact,
                    before.bytes.count - before.keyCount == kept * MemoryLayout<Print>.size
                else { return false }
            }
            let some: ArraySlice<Print> = rest.prefix(Limits.printsRowCount - kept)
            record.begin { $0.append(contentsOf: key) }
            record.seal { out in
                if kept > 0 { out.append(contentsOf: before.bytes[before.keyCount...]) }
                for print in some { out.append(bigEndian: print) }
            }
            try put(record, in: table)
            rest = rest.dropFirst(some.count)
            shelves.counts[shelf] += some.count
        }
        return true
    }
}

extension Snapshot {
    /// Puts the prints of some shelves into a filter.
    ///
    /// - Returns: false when a row is missing, damaged, or not as long as it should be.
    func fill(
        _ filter: RecipientFilter,
        from wanted: Range<Int>,
        of shelves: PrintsShelves,
        _ table: Table
    ) throws(StorageError) -> Bool {
        let walk: Cursor = try cursor(table)
        for shelf in wanted {
            if shelf == wanted.lowerBound { try walk.askDisk(for: shelf, of: shelves) }
            if shelf + 1 < wanted.upperBound { try walk.askDisk(for: shelf + 1, of: shelves) }
            guard try walk.read(shelf: shelf, of: shelves, { filter.insert($0.span) }) else {
                return false
            }
        }
        return true
    }
}

extension Cursor {
    /// Gives out the prints of a shelf, row by row; false when one is not whole.
    fileprivate func read(
        shelf: Int,
        of shelves: PrintsShelves,
        _ body: ([Print]) -> Void
    ) throws(StorageError) -> Bool {
        var prints: [Print] = []
        for row in 0..<rowsCount(shelves.counts[shelf]) {
            let before: Int = row * Limits.printsRowCount
            let count: Int = min(shelves.counts[shelf] - before, Limits.printsRowCount)
            prints.removeAll(keepingCapacity: true)
            func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
                let bytes: Int = count * MemoryLayout<Print>.size
                guard key.count == 8, key.word(at: 0) == rowNumber(shelf, row),
                    value.count == bytes + 8,
                    value.word(at: bytes) == SipHash.checksum.hash(key, then: value, count: bytes)
                else { return }
                prints.append(addingCapacity: count) { out in
                    for at in 0..<count {
                        out.append(value.word(at: at * MemoryLayout<Print>.size))
                    }
                }
            }
            _ = try row == 0 ? seek(rowKey(shelf, row), take) : next(take)
            guard !prints.isEmpty else { return false }
            body(prints)
        }
        return true
    }

    /// Has the pages of a shelf read, and goes on.
    ///
    /// They lie scattered among the marks; one that is touched while it is on the disk alone is
    /// waited for.
    fileprivate func askDisk(for shelf: Int, of shelves: PrintsShelves) throws(StorageError) {
        let pageBytes: UInt = UInt(getpagesize())
        var pages: [UInt] = []
        func note(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            let start: UInt = unsafe value.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
            pages.append(start / pageBytes)
        }
        for row in 0..<rowsCount(shelves.counts[shelf]) {
            _ = try row == 0 ? seek(rowKey(shelf, row), note) : next(note)
        }
        // Neighbours are one request.
        pages.sort()
        var first: Int = 0
        for at in pages.indices where at + 1 == pages.count || pages[at + 1] > pages[at] + 1 {
            let start: UInt = pages[first] * pageBytes
            let count: Int = Int((pages[at] + 1) * pageBytes - start)
            // Advice only.
            unsafe madvise(UnsafeMutableRawPointer(bitPattern: start), count, MADV_WILLNEED)
            first = at + 1
        }
    }
}
