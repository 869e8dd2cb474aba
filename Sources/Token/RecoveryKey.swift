// The recovery key: what opens a backup when nothing else is left.
//
//     recovery.key    `qr_` + 43 characters: 32 random bytes, kept away from every node
//     recovery.pub    64 hexadecimal digits: its X25519 public key, which every node may know
//
// A backup holds the cluster's secret, so it is sealed to the public half: a node makes what it
// cannot read again, and whoever steals a backup, or a node's disk and a backup, has no more than
// before. Sealing to a public key is HPKE (RFC 9180) with X25519, HKDF-SHA-256 and
// ChaCha20-Poly1305; the bulk of a file has a key of its own, which alone is sealed like this.

internal import Crypto
import Suppression

#if canImport(FoundationEssentials)
    // Crypto hands out bytes as `Data`; it goes no further than this file.
    private import FoundationEssentials
#else
    private import Foundation
#endif

private let suite = HPKE.Ciphersuite.Curve25519_SHA256_ChachaPoly
private let purpose = "quell-backup-key-1"

/// The secret half: for restoring, and for nothing else.
public struct RecoveryKey: Sendable {
    static let prefix = Array("qr_".utf8)
    private let secret: [UInt8]
    private let agreement: Curve25519.KeyAgreement.PrivateKey

    /// A fresh key.
    public static func random() -> RecoveryKey { RecoveryKey(secret: randomBytes(32)) }

    private init(secret: [UInt8]) {
        self.secret = secret
        let seed = SealingKey.bytes(secret, [], "quell-recovery-x25519-1")
        do {
            agreement = try Curve25519.KeyAgreement.PrivateKey(rawRepresentation: seed)
        } catch {
            preconditionFailure("every 32 bytes are an X25519 key: \(error)")
        }
    }

    /// Reads the file's text, blanks around it allowed; nil when it cannot be such a key.
    public init?(text: [UInt8]) {
        let word = text.filter { $0 > 0x20 && $0 < 0x7F }
        guard let secret = keySecret(word.span, RecoveryKey.prefix) else { return nil }
        self.init(secret: secret)
    }

    /// The key itself: lies in a file that no node has.
    public var text: String { keyText(secret, RecoveryKey.prefix) }

    /// The public half.
    public var lock: RecoveryLock {
        RecoveryLock(publicKey: Array(agreement.publicKey.rawRepresentation))
    }

    /// Opens what its lock has sealed.
    ///
    /// - Throws: `.forged` for what another key's lock has sealed, or nobody's.
    public func open(_ sealed: [UInt8]) throws(TokenError) -> [UInt8] {
        guard sealed.count > RecoveryLock.overheadBytes else { throw .malformed }
        do {
            var recipient = try HPKE.Recipient(
                privateKey: agreement,
                ciphersuite: suite,
                info: Data(purpose.utf8),
                encapsulatedKey: Data(sealed.prefix(32))
            )
            return Array(try recipient.open(Data(sealed.dropFirst(32))))
        } catch { throw .forged }
    }
}

/// The public half: seals, and opens nothing.
public struct RecoveryLock: Equatable, Sendable {
    /// What sealing adds: the other side's public key and a tag.
    static let overheadBytes = 48

    /// X25519, 32 bytes.
    public let publicKey: [UInt8]

    /// Takes the bytes of a register; nil for what is no key.
    public init?(_ publicKey: [UInt8]) {
        guard publicKey.count == 32 else { return nil }
        self.publicKey = publicKey
    }

    fileprivate init(publicKey: [UInt8]) { self.publicKey = publicKey }

    /// Reads the file's text: 64 hexadecimal digits, blanks around them allowed.
    public init?(hex text: [UInt8]) {
        let digits = text.filter { $0 > 0x20 }.map(\.hexValue)
        guard digits.count == 64, !digits.contains(nil) else { return nil }
        let halves = digits.compactMap { $0 }
        self.init(stride(from: 0, to: 64, by: 2).map { halves[$0] << 4 | halves[$0 + 1] })
    }

    /// The file's text without the final newline.
    public var hex: String {
        let alphabet = Array("0123456789abcdef".utf8)
        let digits = publicKey.flatMap { [alphabet[Int($0 >> 4)], alphabet[Int($0 & 15)]] }
        return String(decoding: digits, as: UTF8.self)
    }

    /// Seals a few bytes, such as the key of a file, for the holder of the key.
    ///
    /// - Throws: `.malformed` for a public key that no private one has.
    public func seal(_ plain: [UInt8]) throws(TokenError) -> [UInt8] {
        do {
            var sender = try HPKE.Sender(
                recipientKey: Curve25519.KeyAgreement.PublicKey(rawRepresentation: publicKey),
                ciphersuite: suite,
                info: Data(purpose.utf8)
            )
            return Array(sender.encapsulatedKey) + Array(try sender.seal(Data(plain)))
        } catch { throw .malformed }
    }
}
