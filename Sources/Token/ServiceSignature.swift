// How e-mail services sign what they report: several ways, and nothing of a request in here.
//
//     Mailgun, many others    HMAC-SHA-256 under a shared key
//     Mandrill                HMAC-SHA-1 under a shared key
//     Postal                  RSA over SHA-256; the key is the installation's public one
//     SendGrid                ECDSA on P-256 over SHA-256; the key is the service's public one
//     Amazon SNS              RSA over SHA-1 or SHA-256; the key is in a certificate
//
// A certificate is one that somebody has pinned: nothing is fetched, and no chain is followed, so a
// stolen authority helps nobody. When it changes, the new one is pinned beside the old one.

internal import CCertificate
internal import Crypto

#if canImport(FoundationEssentials)
    private import FoundationEssentials
#else
    private import Foundation
#endif

/// Signatures of e-mail services.
public enum ServiceSignature {
    /// HMAC-SHA-256 of a text, 32 bytes.
    public static func hmac(of text: [UInt8], key: [UInt8]) -> [UInt8] {
        Array(HMAC<SHA256>.authenticationCode(for: text, using: SymmetricKey(data: key)))
    }

    /// HMAC-SHA-1 of a text, 20 bytes.
    public static func hmacSHA1(of text: [UInt8], key: [UInt8]) -> [UInt8] {
        Array(HMAC<Insecure.SHA1>.authenticationCode(for: text, using: SymmetricKey(data: key)))
    }

    /// Whether an RSA key has signed a text's SHA-256.
    ///
    /// The signature is in base64; the key is a SubjectPublicKeyInfo in PEM or plain base64.
    public static func isValid(rsa signature: [UInt8], over text: [UInt8], key: [UInt8]) -> Bool {
        guard let signature = decoded(base64: signature), let key = unarmoured(key) else {
            return false
        }
        return isValid(rsa: signature, over: text, der: Array(key))
    }

    /// The same for a signature's bytes, and a SubjectPublicKeyInfo in DER.
    package static func isValid(rsa signature: [UInt8], over text: [UInt8], der: [UInt8]) -> Bool {
        unsafe quell_is_rsa_signed(der, der.count, text, text.count, signature, signature.count)
            == 1
    }

    /// Whether an Ed25519 key, raw or a SubjectPublicKeyInfo in DER, has signed a text.
    package static func isValid(ed25519 signature: [UInt8], over text: [UInt8], key: [UInt8])
        -> Bool
    {
        let start: [UInt8] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0]
        let raw: ArraySlice<UInt8> = key.dropFirst(key.starts(with: start) ? start.count : 0)
        let known = try? Curve25519.Signing.PublicKey(rawRepresentation: raw)
        return known?.isValidSignature(signature, for: text) == true
    }

    /// Whether a P-256 key, a point or a SubjectPublicKeyInfo in DER, has signed a text.
    ///
    /// The signature is `r` and `s`, of 32 bytes each.
    package static func isValid(p256 signature: [UInt8], over text: [UInt8], key: [UInt8]) -> Bool {
        do {
            let known: P256.Signing.PublicKey =
                switch key.count {
                case 33: try .init(compressedRepresentation: key)
                case 65: try .init(x963Representation: key)
                default: try .init(derRepresentation: key)
                }
            let said = try P256.Signing.ECDSASignature(rawRepresentation: signature)
            return known.isValidSignature(said, for: text)
        } catch { return false }
    }

    /// The result of checking a signature against pinned certificates.
    public enum Certification: Sendable {
        /// The key of a pinned certificate signed the text.
        case valid
        /// The signature is malformed, or a pinned key made it for another text.
        case invalid
        /// No pinned key made the signature.
        case unknownKey
    }

    /// Whether a P-256 key has signed a text.
    ///
    /// The signature is DER in base64; the key SubjectPublicKeyInfo in base64, with the lines of
    /// PEM or without.
    public static func isValid(_ signature: [UInt8], over text: [UInt8], key: [UInt8]) -> Bool {
        guard let signature = Data(base64Encoded: Data(signature)), let key = unarmoured(key) else {
            return false
        }
        do {
            let known = try P256.Signing.PublicKey(derRepresentation: key)
            let said = try P256.Signing.ECDSASignature(derRepresentation: signature)
            return known.isValidSignature(said, for: text)
        } catch { return false }
    }

    /// Whether the RSA key of a pinned certificate has signed a text.
    ///
    /// The signature is in base64, the certificates are PEM, one or several. Amazon's first version
    /// of signatures hashes with SHA-1.
    public static func certification(
        _ signature: [UInt8],
        over text: [UInt8],
        by certificates: [UInt8],
        usesSHA256: Bool
    ) -> Certification {
        guard let signature = Data(base64Encoded: Data(signature)) else { return .invalid }
        let found = unsafe quell_is_certified(
            certificates,
            Int32(clamping: certificates.count),
            usesSHA256 ? 1 : 0,
            text,
            text.count,
            Array(signature),
            signature.count
        )
        return found == 1 ? .valid : found == 0 ? .unknownKey : .invalid
    }

    /// The bytes of a text in base64; nil for what is none.
    public static func decoded(base64 text: [UInt8]) -> [UInt8]? {
        Data(base64Encoded: Data(text)).map { Array($0) }
    }

    /// The bytes between the lines of PEM, or of base64 alone.
    private static func unarmoured(_ text: [UInt8]) -> Data? {
        var base64 = Data()
        for line in text.split(whereSeparator: { $0 == 0x0a || $0 == 0x0d })
        where line.first != 0x2d { base64.append(contentsOf: line.filter { $0 > 0x20 }) }
        return Data(base64Encoded: base64)
    }
}
