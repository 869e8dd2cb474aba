// The key file of a site: one line.
//
//     qs_ | base64url(key ID u32 | pre-shared key 32 B | X25519 public key 32 B)
//
// Only full nodes have the private key, so a thief of the file cannot pose as an upstream node.

internal import Crypto
public import Suppression

#if canImport(FoundationEssentials)
    private import FoundationEssentials
#endif

/// What a site knows of its key.
public struct SiteKeyFile: Equatable, Sendable {
    static let prefix: [UInt8] = Array("qs_".utf8)

    /// The key's ID.
    public let id: UInt32
    /// The key that the site shares with the full nodes.
    public let preSharedKey: [UInt8]
    /// The full nodes' public key for this site.
    public let publicKey: [UInt8]

    /// A new key; full nodes store `secrets`, the pre-shared key followed by the private key.
    public static func random(id: UInt32) -> (file: SiteKeyFile, secrets: [UInt8]) {
        let own: Curve25519.KeyAgreement.PrivateKey = Curve25519.KeyAgreement.PrivateKey()
        let shared: [UInt8] = randomBytes(32)
        let file: SiteKeyFile = SiteKeyFile(id, shared, Array(own.publicKey.rawRepresentation))
        return (file, shared + Array(own.rawRepresentation))
    }

    private init(_ id: UInt32, _ preSharedKey: [UInt8], _ publicKey: [UInt8]) {
        self.id = id
        self.preSharedKey = preSharedKey
        self.publicKey = publicKey
    }

    /// Reads the file; nil unless it has exactly one key.
    ///
    /// Blanks, a byte order mark and the zeros of UTF-16 are ignored.
    public init?(text: [UInt8]) {
        let line: [UInt8] = text.filter { $0 > 0x20 && $0 < 0x7F }
        let digits: [UInt8] = Array(line.dropFirst(SiteKeyFile.prefix.count))
        guard line.starts(with: SiteKeyFile.prefix), let bytes = Base64URL.decode(digits.span),
            bytes.count == 68
        else { return nil }
        let id: UInt32 = bytes[..<4].reduce(0) { $0 << 8 | UInt32($1) }
        self.init(id, Array(bytes[4..<36]), Array(bytes[36...]))
    }

    /// The file's text without the final newline.
    public var text: String {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: id)
        return keyText(bytes + preSharedKey + publicKey, SiteKeyFile.prefix)
    }

    /// The ID under which a full node stores a site's request.
    ///
    /// A site cannot choose the result, so it cannot occupy the ID of another node's webhook.
    public static func requestID(_ asked: Recipient, underKey id: UInt32) -> Recipient {
        var bytes: [UInt8] = Array("quell-site-request-1".utf8)
        bytes.append(bigEndian: id)
        bytes.append(bigEndian: asked.high)
        bytes.append(bigEndian: asked.low)
        let hash: [UInt8] = Array(SHA256.hash(data: bytes))
        func number(_ at: Int) -> UInt64 { hash[at..<at + 8].reduce(0) { $0 << 8 | UInt64($1) } }
        return Recipient(high: number(0), low: number(8))
    }
}
