// The recipient filter on the disk: the fingerprint of every mark, in the order in which they came.
//
//     prints   row number u64 -> up to 509 times (place u32 | slot u32) | checksum
//     meta     `prints` -> version u8 | digest of the marks | marks u64 | prints u64 | checksum
//
// A transaction that writes a mark for the first time, or one that no longer denies for ever,
// appends its print. So the table is exact after any crash, costs no flush of its own, and fills a
// filter of any size from a fifteenth of the bytes that the marks take.
//
// The entry in `meta` is the *seal*: without it nothing is appended and nothing believed. It names
// the marks that the prints were written for. A release that knows no prints, or somebody who
// deletes marks, leaves it behind; the next start sees that, and writes the table anew.

internal import Glibc
internal import Suppression

/// What one mark puts into a filter: where its line lies, and its slot.
typealias Print = UInt64

/// For which marks the table `prints` is whole.
struct PrintsSeal: Equatable {
    /// Rises when a mark would get another print.
    private static let version: UInt8 = 1

    var digest = MarkDigest()
    var marksCount = 0
    var printsCount = 0

    /// Rows of the table; all but the last are full.
    var rowsCount: Int { (printsCount + Limits.printsRowCount - 1) / Limits.printsRowCount }

    fileprivate var record: Record {
        var value: [UInt8] = [PrintsSeal.version]
        value.append(bigEndian: digest.sum)
        value.append(bigEndian: digest.check)
        value.append(bigEndian: UInt64(marksCount))
        value.append(bigEndian: UInt64(printsCount))
        return Record(key: MetaName.prints.key, value: value)
    }
}

extension PrintsSeal {
    /// Nil for one that is missing, damaged or of another version.
    fileprivate init?(_ found: Found, _ buffer: Unsealed) {
        guard found == .intact else { return nil }
        var cursor = buffer.cursor
        do throws(DecodeError) {
            guard try cursor.u8(buffer.bytes.span) == PrintsSeal.version else { return nil }
            let sum = try cursor.u64(buffer.bytes.span)
            let digest = MarkDigest(sum: sum, check: try cursor.u16(buffer.bytes.span))
            let marks = Int(try cursor.sequence(buffer.bytes.span))
            let prints = Int(try cursor.sequence(buffer.bytes.span))
            self.init(digest: digest, marksCount: marks, printsCount: prints)
        } catch { return nil }
    }
}

private func rowKey(_ row: Int) -> [UInt8] {
    var key: [UInt8] = []
    key.append(bigEndian: UInt64(row))
    return key
}

/// Has the page of a row read, and goes on.
///
/// Rows lie scattered among the marks; one that is touched while it is on the disk alone is waited
/// for, and brings its neighbours along.
private func askDisk(_ key: Span<UInt8>, _ value: Span<UInt8>) {
    unsafe value.withUnsafeBytes { bytes in
        let start = UInt(bitPattern: bytes.baseAddress)
        let page = start & ~UInt(getpagesize() - 1)
        // Advice only.
        unsafe madvise(UnsafeMutableRawPointer(bitPattern: page), 1, MADV_WILLNEED)
    }
}

extension WriteTransaction {
    /// The seal; nil while no prints are kept.
    func printsSeal(_ tables: StateTables) throws(StorageError) -> PrintsSeal? {
        var buffer = Unsealed()
        return PrintsSeal(try read(MetaName.prints.key, in: tables.meta, into: &buffer), buffer)
    }

    /// Appends the prints of the marks that this transaction wrote, behind their digest.
    func keep(_ prints: [Print], _ tables: StateTables) throws(StorageError) {
        guard let seal = try printsSeal(tables) else { return }
        guard try append(prints, behind: seal.printsCount, tables) else {
            return try unsealPrints(tables)
        }
        let next = try self.seal(printsCount: seal.printsCount + prints.count, tables)
        if next != seal { try put(next.record, in: tables.meta) }
    }

    /// Says that so many prints are those of all marks.
    func sealPrints(count: Int, _ tables: StateTables) throws(StorageError) {
        try put(try seal(printsCount: count, tables).record, in: tables.meta)
    }

    /// Keeps no prints any more, until a start has read every mark.
    func unsealPrints(_ tables: StateTables) throws(StorageError) {
        try delete(MetaName.prints.key, in: tables.meta)
    }

    /// The seal that the marks have now.
    func seal(printsCount: Int, _ tables: StateTables) throws(StorageError) -> PrintsSeal {
        PrintsSeal(
            digest: try digest(in: tables.meta),
            marksCount: try count(tables.marks),
            printsCount: printsCount
        )
    }

    /// Appends to a table that has `count` prints; false when its last row cannot be read.
    func append(
        _ prints: [Print],
        behind count: Int,
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        var row = count / Limits.printsRowCount
        var kept = count % Limits.printsRowCount
        var rest = prints[...]
        var before = Unsealed()
        var record = Record()
        while !rest.isEmpty {
            let key = rowKey(row)
            if kept > 0 {
                guard try read(key, in: tables.prints, into: &before) == .intact,
                    before.bytes.count - before.keyCount == kept * MemoryLayout<Print>.size
                else { return false }
            }
            let some = rest.prefix(Limits.printsRowCount - kept)
            record.begin { $0.append(contentsOf: key) }
            record.seal { out in
                if kept > 0 { out.append(contentsOf: before.bytes[before.keyCount...]) }
                for print in some { out.append(bigEndian: print) }
            }
            try put(record, in: tables.prints)
            rest = rest.dropFirst(some.count)
            row += 1
            kept = 0
        }
        return true
    }
}

extension Snapshot {
    /// The seal; nil while no prints are kept.
    func printsSeal(_ tables: StateTables) throws(StorageError) -> PrintsSeal? {
        var buffer = Unsealed()
        return PrintsSeal(try read(MetaName.prints.key, in: tables.meta, into: &buffer), buffer)
    }

    /// Puts the prints of some rows into a filter.
    ///
    /// - Returns: false when one is missing, damaged, or not as long as the seal says.
    func fill(
        _ filter: RecipientFilter,
        rows: Range<Int>,
        of seal: PrintsSeal,
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        let walk = try cursor(tables.prints)
        let scout = try cursor(tables.prints)
        var prints = PrintsByPlace(filter, count: rows.count * Limits.printsRowCount)
        for row in rows {
            if (row - rows.lowerBound) % Limits.printsAskedCount == 0 {
                _ = try scout.seek(rowKey(row), askDisk)
                for _ in 1..<min(Limits.printsAskedCount, rows.upperBound - row) {
                    _ = try scout.next(askDisk)
                }
            }
            let count = min(seal.printsCount - row * Limits.printsRowCount, Limits.printsRowCount)
            var isWhole = false
            func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
                let bytes = count * MemoryLayout<Print>.size
                guard key.count == 8, key.word(at: 0) == UInt64(row), value.count == bytes + 8,
                    value.word(at: bytes) == SipHash.checksum.hash(key, then: value, count: bytes)
                else { return }
                prints.add(value.extracting(first: bytes))
                isWhole = true
            }
            _ = try row == rows.lowerBound ? walk.seek(rowKey(row), take) : walk.next(take)
            guard isWhole else { return false }
        }
        prints.finish()
        return true
    }
}

extension Checkpoint {
    /// The marks are not those that were written, so neither are the prints.
    func unsealPrints() throws(StorageError) {
        let transaction = try WriteTransaction(environment)
        try transaction.unsealPrints(tables)
        try transaction.commit()
    }
}
