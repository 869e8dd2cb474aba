// Statements that somebody checks who knows nothing but a public key.
//
//     base64url({"alg":"EdDSA"}) . base64url(JSON) . base64url(Ed25519 of all before the last dot)
//
// That is a JSON Web Signature (RFC 7515, RFC 8037), so whoever distrusts our program checks it
// with one of their own. The key comes from the cluster's secret: every node has it without being
// told, and it outlives a new cluster key and a restore. It signs nothing else.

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
    public init(_ secret: ClusterSecret) {
        printKey = SymmetricKey(data: secret.derivedKey("fact-print-1"))
        do {
            signing = try Curve25519.Signing.PrivateKey(
                rawRepresentation: secret.derivedKey("statement-ed25519-1")
            )
        } catch {
            preconditionFailure("every 32 bytes are an Ed25519 seed: \(error)")
        }
    }

    /// The public key, as 64 hexadecimal digits.
    public var publicText: String { hexText(Array(signing.publicKey.rawRepresentation)) }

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

/// The public half of a cluster's notary.
public struct NotaryKey: Sendable {
    private let bytes: [UInt8]

    /// Reads 64 hexadecimal digits; nil for anything else.
    public init?(hex text: String) {
        guard let bytes = bytesOfHex(text.utf8), bytes.count == 32 else { return nil }
        self.bytes = bytes
    }

    /// What a statement says.
    ///
    /// - Throws: `.malformed` for what is no statement, `.forged` for one that this key did not
    ///   sign as it stands.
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
        let key: Curve25519.Signing.PublicKey
        do { key = try Curve25519.Signing.PublicKey(rawRepresentation: bytes) } catch {
            throw .forged
        }
        let message: [UInt8] = Array(statement.dropLast(tail.count + 1))
        guard key.isValidSignature(signature, for: message) else { throw .forged }
        return json
    }
}
