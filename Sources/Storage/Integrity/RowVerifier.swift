// Verifies the rows of the table `marks` as a walk meets them: checksum, order and reachability.
//
// A walk follows pages and ignores keys, but a lookup compares keys on its way down the tree. So a
// corrupt key in a branch page hides records that a walk still reads. The search is monotonic: if
// the first and the last key of a sorted leaf lead to that leaf, every key between them does.

internal import Suppression

/// Where a row lies in LMDB's map.
struct RowPlace {
    var keyAddress: UInt = 0
    var keyCount = 0
    var valueAddress: UInt = 0
    var valueCount = 0

    init() {}

    init(_ key: Span<UInt8>, _ value: Span<UInt8>) {
        keyAddress = unsafe key.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
        valueAddress = unsafe value.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
        (keyCount, valueCount) = (key.count, value.count)
    }

    /// Whether a suppression record could have these lengths; only then is it safe to read.
    var hasRecordSize: Bool {
        keyCount == MarkKey.encodedBytes && valueCount >= 8 && valueCount <= Limits.markMostBytes
    }

    var page: UInt { keyAddress / Limits.statePageBytes }

    private var isInline: Bool {
        valueAddress >= keyAddress && valueAddress <= keyAddress + UInt(keyCount) + 1
    }

    /// A weaker `fitsItsPage` for pages that the transaction has changed, which are not aligned.
    var hasPossibleSize: Bool {
        keyCount + (isInline ? valueCount : 0) <= Int(Limits.statePageBytes)
            && valueCount <= Limits.markMostBytes
    }

    /// Whether the row ends within its page; a large value has pages of its own.
    var fitsItsPage: Bool {
        let end = isInline ? valueAddress + UInt(valueCount) : keyAddress + UInt(keyCount)
        return (end - 1) / Limits.statePageBytes == page
    }
}

/// Counts the faults of one pass.
struct RowVerifier {
    /// The key of a record, without an allocation.
    private struct Key {
        let words: (UInt64, UInt64, UInt64, UInt64, UInt8)

        init(_ key: Span<UInt8>) {
            words = (key.word(at: 0), key.word(at: 8), key.word(at: 16), key.word(at: 24), key[32])
        }

        var bytes: [UInt8] {
            var bytes: [UInt8] = []
            for word in [words.0, words.1, words.2, words.3] { bytes.append(bigEndian: word) }
            return bytes + [words.4]
        }
    }

    /// Rows with a wrong checksum.
    private(set) var damagedCount = 0
    /// Intact rows that are out of order, or that a lookup does not reach.
    private(set) var misplacedCount = 0
    private var last: (key: Key, place: RowPlace)?
    /// The first and last intact row of each leaf.
    private var edges: [(key: Key, place: RowPlace)] = []

    /// Takes the next row, which has the size of a record.
    mutating func take(_ encoded: Span<UInt8>, _ value: Span<UInt8>) {
        let count = value.count - 8
        guard value.word(at: count) == SipHash.checksum.hash(encoded, then: value, count: count)
        else { return damagedCount += 1 }
        let row = (key: Key(encoded), place: RowPlace(encoded, value))
        if let last, last.key.words >= row.key.words { misplacedCount += 1 }
        if last?.place.page != row.place.page {
            if let last { edges.append(last) }
            edges.append(row)
        }
        last = row
    }

    /// Looks up the edges of the leaves that were read, before their snapshot ends.
    mutating func endSnapshot(_ cursor: borrowing Cursor) throws(StorageError) {
        if let row = last.take() { edges.append(row) }
        defer { edges.removeAll(keepingCapacity: true) }
        for (key, place) in edges {
            if try cursor.valueAddress(under: key.bytes) == place.valueAddress { continue }
            misplacedCount += 1
        }
    }
}
