// Reading every mark: what a start does before the node vouches, or with many marks behind that.
//
//     marks ──► RecipientFilter        who has a mark, so that checks need no look-up
//           ├─► MarkDigest             what all marks amount to, to compare with what was written
//           └─► ids                    for the other cells of the sketch, behind the first lease
//
// Someone who deletes or changes a mark while the node is stopped cannot make the digests agree
// without the cluster's secret, and neither can a disk that forgets (DESIGN 7). All come from one
// walk in key order.

internal import CLMDB
internal import Suppression

/// A key for the digest of marks, derived from the cluster's secret; the same for its life.
public struct SketchKey: Equatable, Sendable {
    let k0: UInt64
    let k1: UInt64

    /// Takes the two words of a SipHash key.
    public init(k0: UInt64, k1: UInt64) {
        self.k0 = k0
        self.k1 = k1
    }

    /// Takes the first 16 of a derived key's bytes, big-endian; nil for fewer.
    public init?(bytes: [UInt8]) {
        guard bytes.count >= 16 else { return nil }
        k0 = bytes[0..<8].reduce(0) { $0 << 8 | UInt64($1) }
        k1 = bytes[8..<16].reduce(0) { $0 << 8 | UInt64($1) }
    }

    var hash: SipHash { SipHash(k0: k0, k1: k1) }
}

/// A walk over the table `marks`, as a whole or page by page.
struct MarkScan {
    /// The digest of what was read so far; meaningful with a key.
    private(set) var digest = MarkDigest()
    /// Keys that no version writes.
    private(set) var strangeCount = 0
    /// The ids of the last page, when they are collected.
    private(set) var ids: [UInt64] = []
    /// What the last page put into the filter.
    private(set) var prints: [Print] = []
    private var nextKey: [UInt8] = []
    private let hash: SipHash?
    private let filter: RecipientFilter?
    private let collectsIDs: Bool
    private var verifier: RowVerifier?
    /// The rows of the last page, if one of them was faulty.
    private(set) var faultyRows: RowRange?

    /// Marks whose checksum is wrong, when that is looked at.
    var damagedCount: Int { verifier?.damagedCount ?? 0 }
    /// Rows that are corrupt or misplaced, as far as that is looked at.
    var faultsCount: Int { strangeCount + damagedCount + (verifier?.misplacedCount ?? 0) }

    /// - Parameters:
    ///   - filter: gets every mark; nil to compute the digest alone.
    ///   - key: hashes for the digest; nil to fill the filter alone.
    ///   - collectsIDs: keeps the ids of each page for the sketch.
    ///   - verifies: compares every checksum, and makes sure that lookups reach every row.
    init(
        filter: RecipientFilter?,
        key: SketchKey?,
        collectsIDs: Bool = false,
        verifies: Bool = false
    ) {
        self.filter = filter
        self.collectsIDs = collectsIDs
        verifier = verifies ? RowVerifier() : nil
        hash = key?.hash
    }

    /// Whether the walk, resting between two pages, has the key of a record behind it.
    func hasPassed(_ record: Span<UInt8>) -> Bool {
        for at in nextKey.indices where at < record.count && record[at] != nextKey[at] {
            return record[at] < nextKey[at]
        }
        return record.count < nextKey.count
    }

    /// Reads the next marks; false when all have been read.
    ///
    /// Each page may come from a newer snapshot: what changed behind the walk was inserted into the
    /// filter by whoever changed it. A digest needs marks that stand still meanwhile.
    mutating func page(
        _ snapshot: borrowing Snapshot,
        _ table: Table,
        limit: Int = .max
    ) throws(StorageError) -> Bool {
        ids.removeAll(keepingCapacity: true)
        prints.removeAll(keepingCapacity: true)
        defer { filter?.insert(prints.span) }
        let cursor = try snapshot.cursor(table)
        // After a reboot, a few large reads fill the page cache sooner than one for each leaf.
        cursor.prefetcher.warmsFile = filter != nil
        let (start, faultsBefore) = (nextKey, faultsCount)
        var count = 0
        var found: Bool
        if start.isEmpty {
            found = try cursor.first { take($0, $1) }
        } else {
            found = try cursor.seek(start) { take($0, $1) }
        }
        while found {
            count += 1
            if count >= limit, try endsPage(at: cursor) { break }
            found = try cursor.next { take($0, $1) }
        }
        try verifier?.endSnapshot(cursor)
        faultyRows = faultsCount > faultsBefore ? RowRange(start: start, count: count) : nil
        if !found { filter?.denials?.finishFilling() }
        return found
    }

    /// Whether the next page can begin behind the cursor's row.
    ///
    /// A corrupt key would make the walk skip rows, or go round for ever. So the next row must have
    /// a higher key than the page began with, and a search must lead to it.
    private mutating func endsPage(at cursor: borrowing Cursor) throws(StorageError) -> Bool {
        var next: [UInt8] = []
        var place = RowPlace()
        let isThere = try cursor.next { key, value in
            place = RowPlace(key, value)
            guard place.hasRecordSize else { return }
            for i in key.indices { next.append(key[i]) }
        }
        guard isThere else { return false }
        if nextKey.lexicographicallyPrecedes(next),
            try cursor.valueAddress(under: next) == place.valueAddress
        {
            nextKey = next
            return true
        }
        _ = try cursor.previous { _, _ in }
        return false
    }

    private mutating func take(_ encoded: Span<UInt8>, _ value: Span<UInt8>) {
        guard encoded.count == MarkKey.encodedBytes, value.count >= 8,
            value.count <= Limits.markMostBytes
        else {
            strangeCount += 1
            return
        }
        let count = value.count - 8
        if let hash {
            let id = MarkDigest.id(key: encoded, value: value, valueCount: count, hash: hash)
            digest.toggle(id)
            if collectsIDs { ids.append(id) }
        }
        verifier?.take(encoded, value)
        guard filter != nil else { return }
        do {
            let key = try MarkKey(decoding: encoded)
            // A value that cannot be read asks: the look-up finds the damage and denies.
            let asks = !Mark.deniesForEver(encoded: value.extracting(0..<count))
            if let print = Fingerprint.print(of: key, asks: asks) { prints.append(print) }
            filter?.denials?.insert(key, needsRecord: asks)
        } catch {
            strangeCount += 1
        }
    }
}
