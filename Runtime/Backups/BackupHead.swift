// The unencrypted header of a backup. It has enough to find the right file among many, and no
// personal data.
//
//     `QBK1` | version u8 | length u16 of the rest
//     cluster ID u64 | time made u64 | complete until u64 | number of records u64
//     parent: SHA-256 of its header, time made u64; zeros in a full backup
//     length u16, the durable writes and the covered writes (WitnessSeal.swift)
//     length u16, file key, encrypted for the recovery key
//     history (BackupHistory.swift), if stated | rest: ignored
//
// See Docs/internals/formats.md, Backup. The key of the chunks is derived from the header too, so a
// backup with an altered header cannot be decrypted.

import Cluster
import Suppression
import Token
import Wire

/// The header of a backup.
public struct BackupHead: Equatable, Sendable {
    static let magic = Array("QBK1".utf8)
    static let version: UInt8 = 1
    /// The number of bytes up to and including the length field.
    static let openingBytes = 7

    /// The backup that an increment adds to.
    public struct Parent: Equatable, Sendable {
        /// The SHA-256 of the parent's header, which is unique because it contains a random key.
        package let identity: [UInt8]
        /// When the parent was made, so that a message can name it if it is missing.
        package let madeMillis: UInt64
    }

    /// The cluster's ID, as used on peer connections.
    public let clusterID: UInt64
    /// When the backup was made, in milliseconds since 1970.
    public let madeMillis: UInt64
    /// This backup's chain has every write that was acknowledged before this time; 0 if unknown.
    public let wholeMillis: UInt64
    /// The number of suppression records in this backup.
    public let marksCount: UInt64
    /// The backup that this increment builds on; nil for a full backup.
    public let parent: Parent?
    /// An authenticated list of durable writes (`Testimony`), with which nodes detect that their
    /// disks were rolled back.
    package private(set) var witness: [UInt8]
    /// The key that decrypts this backup's content, itself encrypted so that only the operator's
    /// recovery key can decrypt it.
    public let sealedKey: [UInt8]
    /// The history that the header states, or else the one that the backup's era suggests.
    public let history: BackupHistory
    /// The SHA-256 of the header without its history, which identifies this backup.
    package private(set) var identity: [UInt8] = []

    init(
        clusterID: UInt64,
        madeMillis: UInt64,
        wholeMillis: UInt64,
        marksCount: UInt64,
        parent: Parent?,
        witness: [UInt8],
        sealedKey: [UInt8],
        history: BackupHistory = BackupHistory(beganMillis: 0)
    ) {
        self.clusterID = clusterID
        self.madeMillis = madeMillis
        self.wholeMillis = wholeMillis
        self.marksCount = marksCount
        self.parent = parent
        self.witness = witness
        self.sealedKey = sealedKey
        self.history = history
        identity = digest
    }

    /// The header as it is stored in the file.
    package var encoded: [UInt8] { encoded(withHistory: true) }

    private func encoded(withHistory: Bool) -> [UInt8] {
        var rest: [UInt8] = []
        rest.append(bigEndian: clusterID)
        rest.append(bigEndian: madeMillis)
        rest.append(bigEndian: wholeMillis)
        rest.append(bigEndian: marksCount)
        rest.append(contentsOf: parent?.identity ?? [UInt8](repeating: 0, count: 32))
        rest.append(bigEndian: parent?.madeMillis ?? 0)
        rest.append(field: witness)
        rest.append(field: sealedKey)
        if withHistory { history.encode(into: &rest) }
        var out = BackupHead.magic + [BackupHead.version]
        out.append(field: rest)
        return out
    }

    /// A copy of this header without the large `witness` field, for listing backups.
    ///
    /// The copy keeps the backup's identity, but cannot be encoded or used as an increment's
    /// parent.
    var withoutWitness: BackupHead {
        var copy: BackupHead = self
        copy.witness = []
        return copy
    }

    /// Omits the history, so that readers that ignore it find the same parent for an increment.
    private var digest: [UInt8] {
        var digest = FileDigest()
        digest.update(encoded(withHistory: false))
        return digest.bytes
    }

    /// The header in hexadecimal, which a client sends to a node to request an incremental backup
    /// that builds on this backup.
    public var hex: String { hexText(encoded) }

    /// Returns the length of the rest of the header, from its first `openingBytes`.
    static func restBytes(_ opening: [UInt8]) throws(BackupFault) -> Int {
        guard opening.count == openingBytes, opening.starts(with: magic) else { throw .noBackup }
        guard opening[4] == version else { throw .newer }
        return Int(opening[5]) << 8 | Int(opening[6])
    }

    /// Decodes a complete header, such as the first piece of a backup that a node sends.
    public init(whole bytes: [UInt8]) throws(BackupFault) {
        let opening = Array(bytes.prefix(BackupHead.openingBytes))
        guard try BackupHead.restBytes(opening) == bytes.count - opening.count else {
            throw .damaged
        }
        try self.init(Array(bytes.dropFirst(opening.count)))
    }

    /// The time at which the backup was made, as text for messages.
    public var madeText: String { Timestamp.text(millis: madeMillis) }

    /// The time up to which the backup has every acknowledged write, as text for messages.
    public var wholeText: String { BackupHead.text(ofWhole: wholeMillis) }

    package static func text(ofWhole millis: UInt64) -> String {
        millis > 0 ? Timestamp.text(millis: millis) : "an unknown moment"
    }

    /// Decodes the part of the header after `openingBytes`.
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
            if cursor.offset < bytes.count {
                history = try BackupHistory(bytes, at: &cursor)
            } else {
                // The list of durable writes begins with its era.
                let number: UInt32 = witness.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
                history = BackupHistory(openedBy: Era(number: number))
            }
        } catch { throw .damaged }
        guard max(madeMillis, wholeMillis, parent?.madeMillis ?? 0) < Limits.backupMillisEnd else {
            throw .damaged
        }
        identity = digest
    }
}

/// Why a backup cannot be read.
public enum BackupFault: Error, Equatable, CustomStringConvertible {
    /// The file does not begin like a backup.
    case noBackup
    /// A newer release of Quell made the backup.
    case newer
    /// Bytes are missing or were changed.
    case damaged
    /// The backup is dated in the future.
    case future
    /// The backup is encrypted for another recovery key.
    case otherKey
    /// The backup has a different cluster secret than an earlier source of the same restore.
    case otherCluster
    /// The file cannot be read.
    case unreadable

    /// A message with the cause and what to do.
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
