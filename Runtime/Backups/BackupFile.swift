// A backup file consists of a header, encrypted chunks and a checksum.
//
//     header | u32: bit 31 marks the last chunk, the rest is its length | chunk | ... | SHA-256
//
// The SHA-256 at the end covers the whole file and needs no key, so a machine that stores backups
// can detect damage without being able to read them. If an attacker also changes the checksum,
// decrypting the chunks fails.

import Disk
import Foundation
import Suppression
import Token

/// An encrypted chunk of a backup file.
struct SealedChunk {
    static let lastBit: UInt32 = 1 << 31

    let number: UInt64
    let isLast: Bool
    let bytes: [UInt8]

    /// The chunk, preceded by its length.
    var framed: [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(bytes.count + 4)
        out.append(bigEndian: UInt32(bytes.count) | (isLast ? SealedChunk.lastBit : 0))
        out.append(contentsOf: bytes)
        return out
    }
}

/// Reads a backup from its beginning to its end.
public struct BackupFile {
    /// The unencrypted header.
    public let head: BackupHead
    let headBytes: [UInt8]
    private let file: FileHandle
    private var digest = FileDigest()
    private var nextNumber: UInt64 = 0
    private var isOver = false

    /// Opens the file and reads its header.
    public init(_ path: String) throws(BackupFault) {
        guard let file = FileHandle(forReadingAtPath: path) else { throw .unreadable }
        self.file = file
        let opening = try BackupFile.read(BackupHead.openingBytes, of: file)
        let rest = try BackupFile.read(try BackupHead.restBytes(opening), of: file)
        head = try BackupHead(rest)
        headBytes = opening + rest
        digest.update(headBytes)
    }

    /// Returns the next chunk, or nil after the last; reading the last also verifies the checksum.
    mutating func next() throws(BackupFault) -> SealedChunk? {
        guard !isOver else { return nil }
        let length = try BackupFile.read(4, of: file)
        let word = length.reduce(0) { $0 << 8 | UInt32($1) }
        let count = Int(word & ~SealedChunk.lastBit)
        guard count <= Limits.backupChunkMostBytes else { throw .damaged }
        let bytes = try BackupFile.read(count, of: file)
        digest.update(length)
        digest.update(bytes)
        isOver = word & SealedChunk.lastBit != 0
        if isOver {
            let written = try BackupFile.read(FileDigest.byteCount, of: file)
            guard written == digest.bytes, try BackupFile.isAtEnd(file) else { throw .damaged }
        }
        defer { nextNumber += 1 }
        return SealedChunk(number: nextNumber, isLast: isOver, bytes: bytes)
    }

    /// Reads the whole file and verifies its checksum, which needs no key.
    public static func check(_ path: String) throws(BackupFault) -> BackupHead {
        var file = try BackupFile(path)
        while try file.next() != nil {}
        return file.head
    }

    /// Writes the backup that `make` produces to the temporary path `draft`, verifies its checksum,
    /// and renames it to the path that `name` returns.
    package static func store(
        draft: String,
        name: (BackupHead) -> String,
        make: (_ hand: ([UInt8]) throws -> Void) throws -> Void
    ) throws -> (head: BackupHead, path: String) {
        let file: DurableFile = try DurableFile(draft: draft, mode: 0o600)
        try make { try file.write($0) }
        try file.finish(evicting: true)
        let head: BackupHead = try check(draft)
        let path: String = name(head)
        try file.commit(as: path)
        return (head, path)
    }

    private static func read(_ count: Int, of file: FileHandle) throws(BackupFault) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            let part: Data?
            do { part = try file.read(upToCount: count - bytes.count) } catch { throw .unreadable }
            guard let part, !part.isEmpty else { throw .damaged }
            bytes.append(contentsOf: part)
        }
        return bytes
    }

    private static func isAtEnd(_ file: FileHandle) throws(BackupFault) -> Bool {
        do { return try file.read(upToCount: 1)?.isEmpty ?? true } catch { throw .unreadable }
    }
}
