// The files of a ledger, read and written in pieces: one seal may have gigabytes.
//
//     N.seal.next is written ──► nodes are told its hash ──► it becomes N.seal
//
// So no seal counts that the nodes were not told, and one that they were told is not lost.

import BulkLists
import Client
import ClientProof
import CommandSupport
import Foundation
import Scratch
import Suppression
import Token

/// The directory of a ledger.
struct LedgerFolder {
    /// Bytes that are read or written at once: whole entries, about 1 MB.
    private static let pieceBytes: Int = 11_000 * LedgerRecords.recordBytes

    let path: String

    private func file(_ number: Int) -> String {
        let digits = String(number)
        return "\(path)/\(String(repeating: "0", count: max(0, 8 - digits.count)))\(digits).seal"
    }

    private func isThere(_ file: String) -> Bool { FileManager.default.fileExists(atPath: file) }

    /// Reads every seal from the first on; none where there is no such directory.
    func read(_ take: ([UInt8]) throws(Failure) -> Void = { _ in }) throws(Failure) -> LedgerChain {
        var chain: LedgerChain = LedgerChain()
        while isThere(file(chain.heads.count + 1)) {
            let name: String = file(chain.heads.count + 1)
            let head: [UInt8] = try digest(name) { piece, isFirst throws(Failure) in
                var records: [UInt8] = []
                do throws(LedgerFault) {
                    if isFirst {
                        try chain.begin(piece)
                    } else {
                        records = try chain.records(of: piece)
                    }
                } catch {
                    let why =
                        error == .unchained
                        ? "it or the previous checkpoint was changed" : "was changed"
                    throw Failure(.no, "\(name): \(why); restore it from a copy of the ledger")
                }
                try take(records)
            }
            chain.end(head: head)
        }
        return chain
    }

    /// Finishes a seal of which the nodes were told just before a run broke off.
    func complete(_ told: SealHead) throws(Failure) {
        let name = file(told.number)
        guard !isThere(name), isThere(name + ".next"),
            hexText(try digest(name + ".next") { _, _ in }) == told.hash
        else { return }
        try Files.move(name + ".next", to: name)
    }

    /// Adds a seal, once `tell` has told the nodes its head; returns that head.
    func add(
        _ opening: [UInt8],
        _ entries: SpoolFile,
        as number: Int,
        _ tell: (String) throws(Failure) -> Void
    ) throws(Failure) -> String {
        do {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch { throw Failure(.configuration, "\(path): cannot be created; check the path") }
        let name = file(number)
        // An earlier `.next` stays until this one is whole.
        let draft: String = name + ".new"
        defer { unsafe unlink(draft) }
        try Files.replace(draft, opening, mode: 0o600)
        var digest: FileDigest = FileDigest()
        digest.update(opening)
        let step: Int = 16 * LedgerFolder.pieceBytes
        for start in stride(from: 0, to: entries.bytesCount, by: step) {
            let piece: [UInt8] = try entries.read(start..<min(start + step, entries.bytesCount))
            digest.update(piece)
            try Files.append(draft, piece)
        }
        try Files.move(draft, to: name + ".next")
        let head: String = hexText(digest.bytes)
        try tell(head)
        try Files.move(name + ".next", to: name)
        return head
    }

    /// The SHA-256 of a seal; `take` gets its opening first, then its entries in pieces.
    private func digest(
        _ name: String,
        _ take: (_ piece: [UInt8], _ isFirst: Bool) throws(Failure) -> Void
    ) throws(Failure) -> [UInt8] {
        let unreadable: Failure = Failure(
            .configuration,
            "\(name): cannot be read; check the path and permissions"
        )
        guard let file = FileHandle(forReadingAtPath: name) else { throw unreadable }
        defer { try? file.close() }
        var digest: FileDigest = FileDigest()
        var isFirst: Bool = true
        while true {
            let count: Int = isFirst ? LedgerChain.openingBytes : LedgerFolder.pieceBytes
            let piece: [UInt8]
            do { piece = Array(try file.read(upToCount: count) ?? Data()) } catch {
                throw unreadable
            }
            guard isFirst || !piece.isEmpty else { return digest.bytes }
            digest.update(piece)
            try take(piece, isFirst)
            isFirst = false
        }
    }
}
