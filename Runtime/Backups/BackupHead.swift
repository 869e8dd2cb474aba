// What stands in the clear at the beginning of a backup: enough to find the right file among many,
// and nothing about anybody.
//
//     `QBK1` | version u8 | length u16 of the rest
//     cluster id u64 | made u64 | whole until u64 | marks u64
//     parent: SHA-256 of its head, made u64; zeros for none
//     length u16, which writes were durable, and which it covers (WitnessSeal.swift)
//     length u16, file key, sealed for the recovery key | rest: ignored
//
// Docs/formats.md, Backup. Every chunk behind it is sealed under a key that the head is a part of,
// so a head that was changed opens nothing.

import Suppression
import Token
import Wire

/// The head of a backup.
public struct BackupHead: Equatable, Sendable {
    static let magic = Array("QBK1".utf8)
    static let version: UInt8 = 1
    /// Bytes before the part whose length they tell.
    static let openingBytes = 7

    /// The backup that an increment adds to.
    public struct Parent: Equatable, Sendable {
        /// SHA-256 of its head, which has a random key in it.
        package let identity: [UInt8]
        /// When it was made: the name of one that is missing.
        package let madeMillis: UInt64
    }

    /// The cluster, as its links name it.
    public let clusterID: UInt64
    /// When it was made, in milliseconds since 1970.
    public let madeMillis: UInt64
    /// Everything acknowledged before this moment is in it, or in those that it adds to; 0: not
    /// known.
    public let wholeMillis: UInt64
    /// Marks in it.
    public let marksCount: UInt64
    /// Nil for a full backup.
    public let parent: Parent?
    /// Sealed testimony, for nodes alone.
    package private(set) var witness: [UInt8]
    /// The key of the chunks, as only the recovery key opens it.
    public let sealedKey: [UInt8]
    /// Names it among all backups: the SHA-256 of the head.
    package private(set) var identity: [UInt8] = []

    init(
        clusterID: UInt64,
        madeMillis: UInt64,
        wholeMillis: UInt64,
        marksCount: UInt64,
        parent: Parent?,
        witness: [UInt8],
        sealedKey: [UInt8]
    ) {
        self.clusterID = clusterID
        self.madeMillis = madeMillis
        self.wholeMillis = wholeMillis
        self.marksCount = marksCount
        self.parent = parent
        self.witness = witness
        self.sealedKey = sealedKey
        identity = digest
    }

    /// All of it.
    package var encoded: [UInt8] {
        var rest: [UInt8] = []
        rest.append(bigEndian: clusterID)
        rest.append(bigEndian: madeMillis)
        rest.append(bigEndian: wholeMillis)
        rest.append(bigEndian: marksCount)
        rest.append(contentsOf: parent?.identity ?? [UInt8](repeating: 0, count: 32))
        rest.append(bigEndian: parent?.madeMillis ?? 0)
        rest.append(field: witness)
        rest.append(field: sealedKey)
        var out = BackupHead.magic + [BackupHead.version]
        out.append(field: rest)
        return out
    }

    /// A small copy with the same identity, which cannot be encoded or built on.
    var withoutWitness: BackupHead {
        var copy: BackupHead = self
        copy.witness = []
        return copy
    }

    private var digest: [UInt8] {
        var digest = FileDigest()
        digest.update(encoded)
        return digest.bytes
    }

    /// All of it, as a node is told what to add to.
    public var hex: String { hexText(encoded) }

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
    public var wholeText: String { BackupHead.text(ofWhole: wholeMillis) }

    package static func text(ofWhole millis: UInt64) -> String {
        millis > 0 ? Timestamp.text(millis: millis) : "an unknown moment"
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
            let identity = try cursor.take(32, of: bytes)
            let before = Parent(identity: identity, madeMillis: try cursor.u64(bytes))
            parent = identity.contains { $0 != 0 } ? before : nil
            witness = try cursor.field(bytes, limit: Int(UInt16.max))
            sealedKey = try cursor.field(bytes, limit: 512)
        } catch { throw .damaged }
        guard max(madeMillis, wholeMillis, parent?.madeMillis ?? 0) < Limits.backupMillisEnd else {
            throw .damaged
        }
        identity = digest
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
    /// It names a moment that has not come.
    case future
    /// It is sealed for another recovery key.
    case otherKey
    /// It has another secret than what was restored before it.
    case otherCluster
    /// The file cannot be read.
    case unreadable

    /// The cause, and the way out.
    public var description: String {
        switch self {
        case .noBackup: "is not a Quell backup; name a file that `quell backup` wrote"
        case .newer: "was made by a newer release; restore it with that one"
        case .damaged: "is damaged: bytes are missing or were changed; use another backup"
        case .future: "is dated in the future; set the clocks, or name this file by itself"
        case .otherKey: "is encrypted for another recovery key; name the key of its cluster"
        case .otherCluster:
            "belongs to another cluster than the previous file; restore each separately"
        case .unreadable: "cannot be read; check the path and permissions"
        }
    }
}
