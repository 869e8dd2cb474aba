// HMAC-SHA-256 (RFC 2104) under a key whose two pads are hashed once, not for every message.

internal import CCipher
public import Crypto

/// One key; any thread may use it.
public struct HMACKey: Sendable {
    private let states: SIMD16<UInt32>

    /// Takes a key of 256 bits.
    public init(_ key: SymmetricKey) {
        precondition(key.bitCount == 256)
        var prepared: SIMD16<UInt32> = .zero
        unsafe key.withUnsafeBytes { unsafe quell_cipher_hmac_prepare($0.baseAddress, &prepared) }
        states = prepared
    }

    /// The authentication code of a message; allocates nothing.
    public func code(of message: Span<UInt8>) -> InlineArray<32, UInt8> {
        var code: InlineArray<32, UInt8> = InlineArray(repeating: 0)
        var own: SIMD16<UInt32> = states
        unsafe message.withUnsafeBufferPointer { message in
            unsafe quell_cipher_hmac(&own, message.baseAddress, message.count, &code)
        }
        return code
    }
}
