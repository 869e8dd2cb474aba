// The recipient filter on the disk: the fingerprint of every mark.
//
//     prints   rows on shelves: PrintsRows.swift
//     meta     `prints` -> version u8 | digest of the marks | marks u64 | 257 times prints u32
//
// A transaction that writes a mark for the first time, or one that no longer denies for ever,
// appends its print. So the table is exact after any crash, costs no flush of its own, and fills a
// filter of any size from a fifteenth of the bytes that the marks take.
//
// The entry in `meta` is the *seal*: without it nothing is appended and nothing believed. It names
// the marks that the prints were written for. A release that knows no prints, or somebody who
// deletes marks, leaves it behind; the next start sees that, and writes the table anew.

internal import Suppression

/// What one mark puts into a filter: where its line lies, and its slot.
typealias Print = UInt64

/// For which marks the table `prints` is whole.
struct PrintsSeal: Equatable {
    /// Rises when a mark would get another print, or that another place.
    private static let version: UInt8 = 2

    var digest = MarkDigest()
    var marksCount = 0
    var shelves = PrintsShelves()

    fileprivate var record: Record {
        var value: [UInt8] = [PrintsSeal.version]
        value.append(bigEndian: digest.sum)
        value.append(bigEndian: digest.check)
        value.append(bigEndian: UInt64(marksCount))
        for count in shelves.counts { value.append(bigEndian: UInt32(count)) }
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
            var shelves = PrintsShelves()
            for shelf in shelves.counts.indices {
                shelves.counts[shelf] = Int(try cursor.u32(buffer.bytes.span))
            }
            self.init(digest: digest, marksCount: marks, shelves: shelves)
        } catch { return nil }
    }
}

extension WriteTransaction {
    /// The seal; nil while no prints are kept.
    func printsSeal(_ tables: StateTables) throws(StorageError) -> PrintsSeal? {
        var buffer = Unsealed()
        return PrintsSeal(try read(MetaName.prints.key, in: tables.meta, into: &buffer), buffer)
    }

    /// Appends the prints of the marks that this transaction wrote, behind their digest.
    func keep(
        _ prints: [Print],
        newestMost: Int = Limits.printsNewestCount,
        _ tables: StateTables
    ) throws(StorageError) {
        guard let seal = try printsSeal(tables) else { return }
        var shelves = seal.shelves
        guard try add(prints, to: &shelves, newestMost: newestMost, tables.prints) else {
            return try unsealPrints(tables)
        }
        let next = try self.seal(shelves, tables)
        if next != seal { try put(next.record, in: tables.meta) }
    }

    /// Says that these prints are those of all marks.
    func sealPrints(_ shelves: PrintsShelves, _ tables: StateTables) throws(StorageError) {
        try put(try seal(shelves, tables).record, in: tables.meta)
    }

    /// Keeps no prints any more, until a start has read every mark.
    func unsealPrints(_ tables: StateTables) throws(StorageError) {
        try delete(MetaName.prints.key, in: tables.meta)
    }

    /// The seal that the marks have now.
    func seal(_ shelves: PrintsShelves, _ tables: StateTables) throws(StorageError) -> PrintsSeal {
        PrintsSeal(
            digest: try digest(in: tables.meta),
            marksCount: try count(tables.marks),
            shelves: shelves
        )
    }
}

extension Snapshot {
    /// The seal; nil while no prints are kept.
    func printsSeal(_ tables: StateTables) throws(StorageError) -> PrintsSeal? {
        var buffer = Unsealed()
        return PrintsSeal(try read(MetaName.prints.key, in: tables.meta, into: &buffer), buffer)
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
