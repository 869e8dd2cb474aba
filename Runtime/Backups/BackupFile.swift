// A backup as a file: head, sealed chunks, and a digest that anybody can compare.
//
//     head | u32: bit 31 the last one, the rest its length; sealed chunk | ... | SHA-256 of it all
//
// The digest at the end needs no key, so whoever keeps backups finds a changed byte without being
// able to read them. Whoever changes the digest as well fails at the seals.

import Disk
import Foundation
import Suppression
import Token

/// A chunk as it lies in the file.
struct SealedChunk {
    static let lastBit: UInt32 = 1 << 31

    let number: UInt64
    let isLast: Bool
    let bytes: [UInt8]

    /// With its length before it.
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
    /// What stands in the clear.
    public let head: BackupHead
    let headBytes: [UInt8]
    private let file: FileHandle
    private var digest = FileDigest()
    private var nextNumber: UInt64 = 0
    private var isOver = false

    /// Opens the file and reads its head.
    public init(_ path: String) throws(BackupFault) {
        guard let file = FileHandle(forReadingAtPath: path) else { throw .unreadable }
        self.file = file
        let opening = try BackupFile.read(BackupHead.openingBytes, of: file)
        let rest = try BackupFile.read(try BackupHead.restBytes(opening), of: file)
        head = try BackupHead(rest)
        headBytes = opening + rest
        digest.update(headBytes)
    }

    /// The next chunk; nil behind the last one, once the digest has been compared.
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

    /// Reads the whole file and compares its digest; needs no key.
    public static func check(_ path: String) throws(BackupFault) -> BackupHead {
        var file = try BackupFile(path)
        while try file.next() != nil {}
        return file.head
    }

    /// Stores the pieces that `make` produces, and verifies them on disk before naming the file.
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
