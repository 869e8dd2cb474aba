// The cipher of one file that is written once, chunk by chunk.
//
//     key      HKDF-SHA-256(file key, salt = SHA-256 of the file's head, info = `quell-backup-1`)
//     nonce    number of the chunk u64 | 0 0 0 | 1 for the last chunk, else 0
//
// So a chunk opens only in its place, in its file and behind that very head; a file that was cut
// has no last chunk, and one that was lengthened has something behind it (STREAM, Hoang and others,
// CRYPTO 2015). A file key is random and used for one file, so no nonce comes twice.

internal import Crypto
import Suppression

#if canImport(FoundationEssentials)
    // Crypto's sealed boxes hand out `Data`; it goes no further than this file.
    private import FoundationEssentials
#else
    private import Foundation
#endif

/// Seals and opens the chunks of one file.
public struct FileCipher: Sendable {
    /// What sealing adds to a chunk.
    public static let overheadBytes = 16

    private let key: SymmetricKey

    /// A key for one file.
    public static func randomKey() -> [UInt8] { randomBytes(32) }

    /// - Parameters:
    ///   - fileKey: 32 random bytes, used for no other file.
    ///   - head: what stands in the clear before the first chunk.
    public init(fileKey: [UInt8], head: [UInt8]) {
        key = SealingKey.derive(fileKey, Array(SHA256.hash(data: head)), "quell-backup-1")
    }

    /// Seals a chunk: ciphertext and tag.
    public func seal(_ plain: [UInt8], number: UInt64, isLast: Bool) -> [UInt8] {
        do {
            let nonce = try ChaChaPoly.Nonce(data: FileCipher.nonce(number, isLast))
            let box = try ChaChaPoly.seal(plain, using: key, nonce: nonce)
            return Array(box.ciphertext) + Array(box.tag)
        } catch {
            preconditionFailure("sealing fails only for nonces of a wrong size: \(error)")
        }
    }

    /// Opens a chunk in its place.
    ///
    /// - Throws: `.malformed` for too few bytes, `.forged` for any difference.
    public func open(
        _ sealed: [UInt8],
        number: UInt64,
        isLast: Bool
    ) throws(TokenError) -> [UInt8] {
        guard sealed.count >= FileCipher.overheadBytes else { throw .malformed }
        do {
            let box = try ChaChaPoly.SealedBox(
                nonce: ChaChaPoly.Nonce(data: FileCipher.nonce(number, isLast)),
                ciphertext: sealed.dropLast(FileCipher.overheadBytes),
                tag: sealed.suffix(FileCipher.overheadBytes)
            )
            return Array(try ChaChaPoly.open(box, using: key))
        } catch { throw .forged }
    }

    private static func nonce(_ number: UInt64, _ isLast: Bool) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: number)
        return bytes + [0, 0, 0, isLast ? 1 : 0]
    }
}

/// SHA-256 of bytes that come piece by piece.
public struct FileDigest: Sendable {
    /// Bytes of the result.
    public static let byteCount = 32

    private var hash = SHA256()

    /// Begins with no bytes.
    public init() {}

    /// Takes the next bytes.
    public mutating func update(_ bytes: [UInt8]) { hash.update(data: bytes) }

    /// The digest of all bytes so far; more may follow.
    public var bytes: [UInt8] { Array(hash.finalize()) }
}
