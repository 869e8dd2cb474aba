// One purpose, one key: ChaCha20-Poly1305 with a synthetic nonce, or with a random one.
//
//     sealed = nonce 12 | ciphertext | tag 16
//     key    = HKDF-SHA-256(master, salt = context, info = purpose)
//     nonce  = first 12 bytes of HMAC-SHA-256(key of purpose + "-iv",
//                                             length of header u32 | header | plain
//                                             | attempt u8, where it is not the first)
//
// A synthetic nonce (compare RFC 5297) makes equal inputs give equal tokens and needs no generator
// when a million links are made. Two different plaintexts share a nonce with chance 2^-96 a pair:
// keys are retired for minting long before 2^40 tokens. Small secrets at rest take a random nonce
// instead. ChaCha20-Poly1305 rather than AES-GCM: the same cost for 25 bytes, no tables, no
// hardware to rely on.

internal import Cipher
internal import Crypto
import Suppression

struct SealingKey: Sendable {
    static let nonceBytes = 12
    static let overheadBytes = 28

    private let key: CipherKey
    private let nonces: HMACKey

    /// Derives both keys of a purpose.
    ///
    /// - Parameters:
    ///   - master: 32 random bytes.
    ///   - context: what the key belongs to, such as tenant and key id; fixed width per purpose.
    ///   - purpose: names the use; no two uses share one.
    init(master: [UInt8], context: [UInt8], purpose: String) {
        key = CipherKey(SealingKey.derive(master, context, purpose))
        nonces = HMACKey(SealingKey.derive(master, context, "\(purpose)-iv"))
    }

    /// Takes the 64 bytes that `parts` returned.
    init(parts: ArraySlice<UInt8>) {
        key = CipherKey(SymmetricKey(data: Array(parts.prefix(32))))
        nonces = HMACKey(SymmetricKey(data: Array(parts.suffix(32))))
    }

    /// Both keys of a purpose, for a node that must not have the master.
    static func parts(_ master: [UInt8], _ context: [UInt8], _ purpose: String) -> [UInt8] {
        bytes(master, context, purpose) + bytes(master, context, "\(purpose)-iv")
    }

    static func derive(_ master: [UInt8], _ context: [UInt8], _ purpose: String) -> SymmetricKey {
        SymmetricKey(data: bytes(master, context, purpose))
    }

    /// The derived key as bytes, for parts that have their own cipher.
    static func bytes(_ master: [UInt8], _ context: [UInt8], _ purpose: String) -> [UInt8] {
        hkdfKey(secret: master, salt: context, purpose: Array(purpose.utf8))
    }

    /// Seals deterministically.
    ///
    /// - Parameters:
    ///   - plain: what is hidden.
    ///   - header: authenticated, not contained in the result.
    ///   - attempt: another number gives another text, the same every time.
    /// - Returns: nonce, ciphertext and tag.
    func seal(_ plain: [UInt8], header: [UInt8], attempt: UInt8 = 0) -> [UInt8] {
        var (scratch, sealed): ([UInt8], [UInt8]) = ([], [])
        seal(plain.span, header: header.span, attempt: attempt, scratch: &scratch, onto: &sealed)
        return sealed
    }

    /// The same onto the end of a buffer; allocates nothing if both buffers have room.
    func seal(
        _ plain: Span<UInt8>,
        header: Span<UInt8>,
        attempt: UInt8,
        scratch: inout [UInt8],
        onto sealed: inout [UInt8]
    ) {
        scratch.rewrite(atMost: 5 + header.count + plain.count) { out in
            out.put(bigEndian: UInt32(header.count))
            out.put(header)
            out.put(plain)
            if attempt > 0 { out.put(byte: attempt) }
        }
        let code: InlineArray<32, UInt8> = nonces.code(of: scratch.span)
        let nonce: Span<UInt8> = code.span.extracting(first: SealingKey.nonceBytes)
        sealed.append(atMost: SealingKey.nonceBytes) { $0.put(nonce) }
        key.seal(plain, header: header, nonce: nonce, onto: &sealed)
    }

    /// Seals under a fresh random nonce: the same secret twice gives two texts.
    func sealRandomly(_ plain: [UInt8], header: [UInt8]) -> [UInt8] {
        let nonce: [UInt8] = randomBytes(SealingKey.nonceBytes)
        var sealed: [UInt8] = nonce
        key.seal(plain.span, header: header.span, nonce: nonce.span, onto: &sealed)
        return sealed
    }

    /// Opens what either way of sealing made.
    func open(_ sealed: [UInt8], header: [UInt8]) throws(TokenError) -> [UInt8] {
        try open(sealed.span, header: header.span)
    }

    /// The same where they lie.
    func open(_ sealed: Span<UInt8>, header: Span<UInt8>) throws(TokenError) -> [UInt8] {
        guard sealed.count >= SealingKey.overheadBytes else { throw .malformed }
        let nonce = sealed.extracting(first: SealingKey.nonceBytes)
        let rest = sealed.extracting(droppingFirst: SealingKey.nonceBytes)
        guard let plain = key.open(rest, header: header, nonce: nonce) else { throw .forged }
        return plain
    }
}

extension SealingKey? {
    /// The key, unless this node is a site, which lacks it.
    func held() throws(TokenError) -> SealingKey {
        guard let self else { throw .unknownKey }
        return self
    }
}

/// Bytes of the system's generator.
func randomBytes(_ count: Int) -> [UInt8] {
    var generator = SystemRandomNumberGenerator()
    return (0..<count).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
}

/// Compares without stopping at the first difference.
///
/// Lengths are public here: hashes of 32 bytes.
public func constantTimeEqual(_ a: [UInt8], _ b: [UInt8]) -> Bool {
    constantTimeEqual(a.span, b.span)
}

/// The same of bytes that lie somewhere.
public func constantTimeEqual(_ a: Span<UInt8>, _ b: Span<UInt8>) -> Bool {
    guard a.count == b.count else { return false }
    var difference: UInt8 = 0
    for i in 0..<a.count { difference |= a[i] ^ b[i] }
    return difference == 0
}
