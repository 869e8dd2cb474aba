// HKDF-SHA-256 (RFC 5869), by the BoringSSL inside swift-crypto.
//
// A starting node derives several keys for each tenant. Crypto's generic `HKDF` gives the same
// bytes, but took 9% of that start.

internal import CCipher

/// Derives a key of 32 bytes from a secret.
public func hkdfKey(secret: [UInt8], salt: [UInt8], purpose: [UInt8]) -> [UInt8] {
    var key: [UInt8] = Array(repeating: 0, count: 32)
    let isDone: Bool = unsafe quell_cipher_derive(
        secret,
        secret.count,
        salt,
        salt.count,
        purpose,
        purpose.count,
        &key
    )
    precondition(isDone, "deriving a key from bytes in memory does not fail")
    return key
}
