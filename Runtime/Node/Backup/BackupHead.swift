// What stands in the clear at the beginning of a backup: enough to find the right file among many,
// and nothing about anybody.
//
//     `QBK1` | version u8 | length u16 of the rest
//     cluster id u64 | made u64 | whole until u64 | marks u64 | parent 32
//     count u8 | each: node u64, number in its log u64
//     length u16, file key, sealed for the recovery key | rest: ignored
//
// Docs/formats.md, Backup. Every chunk behind it is sealed under a key that the head is a part of,
// so a head that was changed opens nothing.

import Suppression
import Wire

/// The head of a backup.
public struct BackupHead: Equatable, Sendable {
    static let magic = Array("QBK1".utf8)
    static let version: UInt8 = 1
    /// Bytes before the part whose length they tell.
    static let openingBytes = 7
    /// Of a backup that stands by itself.
    static let noParent = [UInt8](repeating: 0, count: 32)

    /// How far a node's log was.
    public struct LogNumber: Equatable, Sendable {
        /// The node's id.
        public let node: UInt64
        /// The last number in its log.
        public let number: UInt64
    }

    /// The cluster, as its links name it.
    public let clusterID: UInt64
    /// When it was made, in milliseconds since 1970.
    public let madeMillis: UInt64
    /// Everything that was acknowledged before this moment is in it; 0: not known.
    public let wholeMillis: UInt64
    /// Marks in it.
    public let marksCount: UInt64
    /// SHA-256 of the backup that it goes on from; zeros: none.
    public let parent: [UInt8]
    /// Who knows a higher number than a node that was put back can tell that it was.
    public let logNumbers: [LogNumber]
    /// The key of the chunks, as only the recovery key opens it.
    public let sealedKey: [UInt8]

    init(
        clusterID: UInt64,
        madeMillis: UInt64,
        wholeMillis: UInt64,
        marksCount: UInt64,
        logNumbers: [LogNumber],
        sealedKey: [UInt8]
    ) {
        self.clusterID = clusterID
        self.madeMillis = madeMillis
        self.wholeMillis = wholeMillis
        self.marksCount = marksCount
        parent = BackupHead.noParent
        self.logNumbers = logNumbers
        self.sealedKey = sealedKey
    }

    /// All of it.
    var encoded: [UInt8] {
        var rest: [UInt8] = []
        rest.append(bigEndian: clusterID)
        rest.append(bigEndian: madeMillis)
        rest.append(bigEndian: wholeMillis)
        rest.append(bigEndian: marksCount)
        rest.append(contentsOf: parent)
        rest.append(UInt8(logNumbers.count))
        for one in logNumbers {
            rest.append(bigEndian: one.node)
            rest.append(bigEndian: one.number)
        }
        rest.append(field: sealedKey)
        var out = BackupHead.magic + [BackupHead.version]
        out.append(field: rest)
        return out
    }

    /// How long the rest is, by the first `openingBytes`.
    static func restBytes(_ opening: [UInt8]) throws(BackupFault) -> Int {
        guard opening.count == openingBytes, opening.starts(with: magic) else { throw .noBackup }
        guard opening[4] == version else { throw .newer }
        return Int(opening[5]) << 8 | Int(opening[6])
    }

    /// Reads a whole head, as a node gives it as the first piece.
    public init(whole bytes: [UInt8]) throws(BackupFault) {
        let opening = Array(bytes.prefix(BackupHead.openingBytes))
        guard try BackupHead.restBytes(opening) == bytes.count - opening.count else {
            throw .damaged
        }
        try self.init(Array(bytes.dropFirst(opening.count)))
    }

    /// When it was made, for people.
    public var madeText: String { Timestamp.text(millis: madeMillis) }

    /// From when on something may be missing, for people.
    public var wholeText: String {
        wholeMillis > 0 ? Timestamp.text(millis: wholeMillis) : "an unknown moment"
    }

    /// Reads the rest.
    init(_ rest: [UInt8]) throws(BackupFault) {
        do throws(DecodeError) {
            var cursor = ByteCursor()
            let bytes = rest.span
            clusterID = try cursor.u64(bytes)
            madeMillis = try cursor.u64(bytes)
            wholeMillis = try cursor.u64(bytes)
            marksCount = try cursor.u64(bytes)
            parent = try cursor.take(32, of: bytes)
            var numbers: [LogNumber] = []
            for _ in 0..<(try cursor.u8(bytes)) {
                let node = try cursor.u64(bytes)
                numbers.append(LogNumber(node: node, number: try cursor.u64(bytes)))
            }
            logNumbers = numbers
            sealedKey = try cursor.field(bytes, limit: 512)
        } catch { throw .damaged }
    }
}

/// Why a backup cannot be read.
public enum BackupFault: Error, Equatable, CustomStringConvertible {
    /// It begins as none does.
    case noBackup
    /// A newer release made it.
    case newer
    /// Bytes are missing, or others than were written.
    case damaged
    /// It is sealed for another recovery key.
    case otherKey
    /// It has another secret than what was restored before it.
    case otherCluster
    /// The file cannot be read.
    case unreadable

    /// The cause, and the way out.
    public var description: String {
        switch self {
        case .noBackup: "is no backup of Quell; name a file that `quell backup` wrote"
        case .newer: "was made by a newer release; restore it with that one"
        case .damaged: "is damaged: bytes are missing or were changed; use another backup"
        case .otherKey: "is sealed for another recovery key; name the key of its cluster"
        case .otherCluster: "is of another cluster than the one before; restore each by itself"
        case .unreadable: "cannot be read; check the path and permissions"
        }
    }
}
