// One derived key and ChaCha20-Poly1305 with a counter as nonce: zeros u32 | counter u64.

internal import Cipher
internal import Crypto

/// A key of one channel in one direction of one connection.
struct PeerCipher {
    /// Bytes that sealing adds.
    static let tagBytes = CipherKey.tagBytes

    private let key: CipherKey

    init(_ key: SymmetricKey) { self.key = CipherKey(key) }

    /// Appends ciphertext and tag.
    ///
    /// - Parameters:
    ///   - plain: what is hidden.
    ///   - header: authenticated, not contained in the result.
    ///   - counter: never used before under this key.
    func seal(
        _ plain: Span<UInt8>,
        header: [UInt8],
        counter: UInt64,
        onto output: inout [UInt8]
    ) {
        let nonce = PeerCipher.nonce(counter)
        key.seal(plain, header: header.span, nonce: nonce.span, onto: &output)
    }

    /// The plain bytes; nil if a single bit of header, counter or sealed bytes is another.
    func open(_ sealed: Span<UInt8>, header: [UInt8], counter: UInt64) -> [UInt8]? {
        let nonce = PeerCipher.nonce(counter)
        return key.open(sealed, header: header.span, nonce: nonce.span)
    }

    private static func nonce(_ counter: UInt64) -> InlineArray<12, UInt8> {
        InlineArray { at in at < 4 ? 0 : UInt8(truncatingIfNeeded: counter >> (88 - 8 * at)) }
    }
}
