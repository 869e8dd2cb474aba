// Statements that somebody checks who knows nothing but a public key.
//
//     base64url({"alg":"EdDSA"}) . base64url(JSON) . base64url(Ed25519 of all before the last dot)
//
// That is a JSON Web Signature (RFC 7515, RFC 8037), so whoever distrusts our program checks it
// with one of their own. The first key is derived from the cluster's secret, and later ones are
// random and stored as settings. All outlive a new cluster key and a restore.

internal import Crypto
import Suppression

#if canImport(FoundationEssentials)
    // Crypto hands out signatures as `Data`; it goes no further than this file.
    private import FoundationEssentials
#endif

/// Signs what a cluster states.
public struct Notary: Sendable {
    fileprivate static let header: [UInt8] = Base64URL.encode(Array("{\"alg\":\"EdDSA\"}".utf8))
    fileprivate static let dot: UInt8 = UInt8(ascii: ".")

    private let signing: Curve25519.Signing.PrivateKey
    private let printKey: SymmetricKey

    /// The notary of a cluster.
    ///
    /// - Parameters:
    ///   - secret: the cluster's. Fingerprints depend on it alone, so a ledger outlives a rotation.
    ///   - seed: of a later signing key; nil for the first.
    public init(_ secret: ClusterSecret, seed: ClusterSecret? = nil) {
        printKey = SymmetricKey(data: secret.derivedKey("fact-print-1"))
        do {
            signing = try Curve25519.Signing.PrivateKey(
                rawRepresentation: (seed ?? secret).derivedKey("statement-ed25519-1")
            )
        } catch {
            preconditionFailure("every 32 bytes are an Ed25519 seed: \(error)")
        }
    }

    /// The public key.
    public var publicKey: [UInt8] { Array(signing.publicKey.rawRepresentation) }

    /// The public key, as 64 hexadecimal digits.
    public var publicText: String { hexText(publicKey) }

    /// A statement that says this JSON.
    public func signed(_ json: [UInt8]) -> String {
        let message: [UInt8] = Notary.header + [Notary.dot] + Base64URL.encode(json)
        do {
            let signature = Base64URL.encode(Array(try signing.signature(for: message)))
            return String(decoding: message + [Notary.dot] + signature, as: UTF8.self)
        } catch {
            preconditionFailure("signing with a key in memory does not fail: \(error)")
        }
    }

    /// Sixteen bytes that change with any of these, and from which no stranger guesses them.
    public func fingerprint(_ bytes: [UInt8]) -> [UInt8] {
        Array(HMAC<SHA256>.authenticationCode(for: bytes, using: printKey).prefix(16))
    }
}

/// The public keys of a cluster's notary: one, and another after each rotation.
public struct NotaryKey: Sendable {
    private let keys: [[UInt8]]

    /// Reads keys of 64 hexadecimal digits, separated by commas or blanks; nil for anything else.
    public init?(hex text: String) {
        let words = text.utf8.split { $0 == UInt8(ascii: ",") || $0 <= 0x20 }
        keys = words.compactMap { bytesOfHex($0) }.filter { $0.count == 32 }
        guard !keys.isEmpty, keys.count == words.count else { return nil }
    }

    /// What a statement says.
    ///
    /// - Throws: `.malformed` for what is no statement, `.forged` for one that none of the keys
    ///   signed as it stands.
    public func open(_ statement: [UInt8]) throws(TokenError) -> [UInt8] {
        let parts: [[UInt8]] = statement.split(
            separator: Notary.dot,
            maxSplits: 3,
            omittingEmptySubsequences: false
        ).map { Array($0) }
        guard parts.count == 3, parts[0] == Notary.header else { throw .malformed }
        let (body, tail) = (parts[1], parts[2])
        guard let json = Base64URL.decode(body.span, limit: body.count),
            let signature = Base64URL.decode(tail.span), signature.count == 64
        else { throw .malformed }
        let message: [UInt8] = Array(statement.dropLast(tail.count + 1))
        for bytes in keys {
            let key = try? Curve25519.Signing.PublicKey(rawRepresentation: bytes)
            if key?.isValidSignature(signature, for: message) == true { return json }
        }
        throw .forged
    }
}
