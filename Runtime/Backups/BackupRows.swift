// The content of a decrypted chunk of a backup: a sequence of rows.
//
//     kind u8 | shared u8 | length u16, rest of the key | length u32, value
//
//     1 to 5   a row of a database table (`CopiedTable`)
//     6        a function's artifact or `shelf.txt`: the file's name and content
//     7        the cluster's secret
//     8        the last row, with the number and digest of all records
//     9, 10    a row of a database table, like 1 to 5
//
// The keys of a table are sorted, so each row omits the leading bytes that its key shares with the
// previous row in the chunk. In the index of write IDs, that is usually 22 of 24 bytes.

import Storage
import Suppression

/// The type codes of backup rows that do not come from a database table; `CopiedTable` defines the
/// codes of those that do.
enum BackupKind {
    static let file: UInt8 = 6
    static let secret: UInt8 = 7
    static let end: UInt8 = 8
}

/// One row of a backup: its kind, key and value.
struct BackupRow {
    let kind: UInt8
    let key: [UInt8]
    let value: [UInt8]
}

/// Encodes rows into a chunk.
struct BackupChunk {
    private(set) var bytes: [UInt8] = []
    /// The key of the row that was added last.
    private(set) var lastKey: [UInt8] = []

    /// Whether the chunk is large enough to be encrypted and written.
    var isFull: Bool { bytes.count >= Limits.backupChunkBytes }

    mutating func add(_ kind: UInt8, _ key: Span<UInt8>, _ value: Span<UInt8>) {
        var shared = 0
        while shared < min(key.count, lastKey.count, 255), key[shared] == lastKey[shared] {
            shared += 1
        }
        bytes.append(kind)
        bytes.append(UInt8(shared))
        bytes.append(bigEndian: UInt16(key.count - shared))
        lastKey.removeLast(lastKey.count - shared)
        for i in shared..<key.count {
            bytes.append(key[i])
            lastKey.append(key[i])
        }
        bytes.append(bigEndian: UInt32(value.count))
        unsafe value.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
    }

    /// Returns the chunk's bytes, and starts an empty chunk.
    mutating func take() -> [UInt8] {
        let full = bytes
        self = BackupChunk()
        return full
    }
}

/// Decodes the rows of a chunk.
struct BackupRows {
    private let bytes: [UInt8]
    private var cursor = ByteCursor()
    private var before: [UInt8] = []

    init(_ chunk: [UInt8]) { bytes = chunk }

    /// Returns the next row, or nil after the last.
    mutating func next() throws(BackupFault) -> BackupRow? {
        let bytes = bytes
        let span = bytes.span
        guard cursor.remaining(span) > 0 else { return nil }
        do throws(DecodeError) {
            let kind = try cursor.u8(span)
            let shared = Int(try cursor.u8(span))
            guard shared <= before.count else { throw .malformed }
            let rest = try cursor.take(Int(try cursor.u16(span)), of: span)
            before.removeLast(before.count - shared)
            before.append(contentsOf: rest)
            let value = try cursor.take(Int(try cursor.u32(span)), of: span)
            return BackupRow(kind: kind, key: before, value: value)
        } catch { throw .damaged }
    }
}

/// The last row of a backup, with the totals against which a restore is verified.
struct BackupEnd: Equatable {
    let wholeMillis: UInt64
    let marksCount: UInt64
    let digest: MarkDigest

    var encoded: [UInt8] {
        var out: [UInt8] = []
        out.append(bigEndian: wholeMillis)
        out.append(bigEndian: marksCount)
        out.append(bigEndian: digest.sum)
        out.append(bigEndian: digest.check)
        return out
    }

    init(wholeMillis: UInt64, marksCount: UInt64, digest: MarkDigest) {
        self.wholeMillis = wholeMillis
        self.marksCount = marksCount
        self.digest = digest
    }

    init(_ value: [UInt8]) throws(BackupFault) {
        do throws(DecodeError) {
            var cursor = ByteCursor()
            wholeMillis = try cursor.u64(value.span)
            marksCount = try cursor.u64(value.span)
            let sum = try cursor.u64(value.span)
            digest = MarkDigest(sum: sum, check: try cursor.u16(value.span))
        } catch { throw .damaged }
    }
}
