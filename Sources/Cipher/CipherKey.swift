// ChaCha20-Poly1305 (RFC 8439) on bytes where they lie, by the BoringSSL inside swift-crypto.
//
// Crypto's `ChaChaPoly` calls the same two functions, behind generic wrappers and copies into
// `Data` that cost four times the cipher for a link or a small frame. Tests compare the two
// (Docs/decisions/0036).

internal import CCipher
public import Crypto

/// One key; any thread may use it.
public struct CipherKey: Sendable {
    /// Bytes that sealing adds.
    public static let tagBytes: Int = 16

    /// A plain value, so that threads which use one key share no reference count.
    private let key: SIMD32<UInt8>

    /// Takes a key of 256 bits.
    public init(_ key: SymmetricKey) {
        precondition(key.bitCount == 256)
        self.key = unsafe key.withUnsafeBytes { unsafe $0.loadUnaligned(as: SIMD32<UInt8>.self) }
    }

    /// Appends ciphertext and tag.
    ///
    /// The header is authenticated and not contained. A nonce has 12 bytes, and must never seal
    /// two different texts.
    public func seal(
        _ plain: Span<UInt8>,
        header: Span<UInt8>,
        nonce: Span<UInt8>,
        onto output: inout [UInt8]
    ) {
        let isSealed: Bool = run(sealing: true, plain, header, nonce, onto: &output)
        precondition(isSealed, "sealing fails only for a nonce of another size")
    }

    /// The plain bytes; nil if a single bit of header, nonce or sealed bytes is another.
    public func open(_ sealed: Span<UInt8>, header: Span<UInt8>, nonce: Span<UInt8>) -> [UInt8]? {
        var plain: [UInt8] = []
        return run(sealing: false, sealed, header, nonce, onto: &plain) ? plain : nil
    }

    private func run(
        sealing: Bool,
        _ input: Span<UInt8>,
        _ header: Span<UInt8>,
        _ nonce: Span<UInt8>,
        onto output: inout [UInt8]
    ) -> Bool {
        var isDone: Bool = false
        output.append(addingCapacity: input.count + CipherKey.tagBytes) { added in
            unsafe added.withUnsafeMutableBufferPointer { room, written in
                unsafe input.withUnsafeBufferPointer { input in
                    unsafe header.withUnsafeBufferPointer { header in
                        unsafe nonce.withUnsafeBufferPointer { nonce in
                            isDone = unsafe withUnsafeBytes(of: key) { key in
                                unsafe quell_cipher_run(
                                    sealing,
                                    key.baseAddress,
                                    input.baseAddress,
                                    input.count,
                                    header.baseAddress,
                                    header.count,
                                    nonce.baseAddress,
                                    nonce.count,
                                    room.baseAddress,
                                    &written
                                )
                            }
                        }
                    }
                }
            }
        }
        return isDone
    }
}
