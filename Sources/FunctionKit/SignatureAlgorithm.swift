// Public-key signatures. The node verifies them, so they add no code to a module.

/// A kind of public-key signature; the raw value is its number in the ABI.
public enum SignatureAlgorithm: Int32, Sendable {
    /// Ed25519.
    case ed25519 = 1
    /// ECDSA on P-256 over SHA-256; a signature is `r` and `s`, of 32 bytes each.
    case ecdsaP256
    /// RSASSA-PKCS1-v1_5 over SHA-256, with a key of 1,024 to 4,096 bits.
    case rsaPKCS1
}

#if arch(wasm32)
    @_extern(c, "quell_verify")
    private func hostVerify(
        _ algorithm: Int32,
        _ key: UnsafePointer<UInt8>?,
        _ keyCount: Int32,
        _ signature: UnsafePointer<UInt8>?,
        _ signatureCount: Int32,
        _ message: UnsafePointer<UInt8>?,
        _ count: Int32
    ) -> Int32

    extension SignatureAlgorithm {
        /// Whether a key has signed a message; false for a malformed key.
        ///
        /// The key is a SubjectPublicKeyInfo in DER or, except for RSA, the raw key.
        public func verify(_ signature: [UInt8], of message: [UInt8], key: [UInt8]) -> Bool {
            unsafe hostVerify(
                rawValue,
                key,
                Int32(key.count),
                signature,
                Int32(signature.count),
                message,
                Int32(message.count)
            ) == 1
        }
    }
#endif
