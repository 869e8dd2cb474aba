// The handshake of a site: Noise_NKpsk0_25519_ChaChaPoly_SHA256 (Noise specification, revision 34).
//
//     site ── psk, e, es ──► upstream node
//          ◄─── e, ee ─────
//
// The site proves that it has the pre-shared key, and the upstream node that it also has the
// private key. Each message is encrypted under a new key, so its nonce is 0.

internal import Crypto

/// One side's state.
struct SiteHandshake {
    typealias PrivateKey = Curve25519.KeyAgreement.PrivateKey

    private static let name: [UInt8] = Array("Noise_NKpsk0_25519_ChaChaPoly_SHA256".utf8)

    /// This side's key for this connection.
    let fresh: PrivateKey
    /// The hash of the whole handshake so far.
    private(set) var hash: [UInt8]
    private var chain: [UInt8]

    /// `upstream` is the public key in the site's file.
    init(
        prologue: [UInt8],
        upstream: [UInt8],
        preSharedKey: [UInt8],
        fresh: PrivateKey = PrivateKey()
    ) {
        self.fresh = fresh
        hash = Array(SHA256.hash(data: SiteHandshake.name))
        chain = hash
        mix(hash: prologue)
        mix(hash: upstream)
        let derived: [[UInt8]] = derive(from: preSharedKey)
        chain = derived[0]
        mix(hash: derived[1])
    }

    /// Returns this side's message; `theirs` is the public key that the other side will use.
    mutating func write(_ payload: [UInt8], to theirs: [UInt8]) throws(PeerEnd) -> [UInt8] {
        let own: [UInt8] = Array(fresh.publicKey.rawRepresentation)
        let cipher: PeerCipher = mix(own, agreed: try SiteHandshake.agree(fresh, theirs))
        var encrypted: [UInt8] = []
        cipher.seal(payload.span, header: hash, counter: 0, onto: &encrypted)
        mix(hash: encrypted)
        return own + encrypted
    }

    /// Returns the payload of the other side's message.
    mutating func read(_ message: [UInt8], with own: PrivateKey) throws(PeerEnd) -> [UInt8] {
        guard message.count >= PeerExchange.keyBytes + PeerCipher.tagBytes else { throw .garbage }
        let theirs: [UInt8] = Array(message.prefix(PeerExchange.keyBytes))
        let encrypted: [UInt8] = Array(message.dropFirst(PeerExchange.keyBytes))
        let cipher: PeerCipher = mix(theirs, agreed: try SiteHandshake.agree(own, theirs))
        guard let payload = cipher.open(encrypted.span, header: hash, counter: 0) else {
            throw .forged
        }
        mix(hash: encrypted)
        return payload
    }

    /// The keys of the frames, once both messages have passed.
    func split() -> (fromSite: PeerCipher, toSite: PeerCipher) {
        let keys: [[UInt8]] = derive(from: [])
        return (PeerCipher(SymmetricKey(data: keys[0])), PeerCipher(SymmetricKey(data: keys[1])))
    }

    private mutating func mix(hash bytes: [UInt8]) { hash = Array(SHA256.hash(data: hash + bytes)) }

    /// Takes a message's fresh public key and its X25519 result, and returns its cipher.
    private mutating func mix(_ publicKey: [UInt8], agreed: [UInt8]) -> PeerCipher {
        mix(hash: publicKey)
        chain = derive(from: publicKey)[0]
        let derived: [[UInt8]] = derive(from: agreed)
        chain = derived[0]
        return PeerCipher(SymmetricKey(data: derived[1]))
    }

    /// The first two outputs of Noise's HKDF.
    private func derive(from material: [UInt8]) -> [[UInt8]] {
        func code(_ key: [UInt8], _ bytes: [UInt8]) -> [UInt8] {
            Array(HMAC<SHA256>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
        }
        let key: [UInt8] = code(chain, material)
        let first: [UInt8] = code(key, [1])
        return [first, code(key, first + [2])]
    }

    /// Refuses a point of low order, whose result is all zeros (RFC 7748, 6.1).
    private static func agree(_ own: PrivateKey, _ theirs: [UInt8]) throws(PeerEnd) -> [UInt8] {
        guard let key = try? Curve25519.KeyAgreement.PublicKey(rawRepresentation: theirs),
            let agreed = try? own.sharedSecretFromKeyAgreement(with: key)
        else { throw .malformed }
        let bytes: [UInt8] = unsafe agreed.withUnsafeBytes { unsafe Array($0) }
        guard bytes.reduce(0, |) != 0 else { throw .malformed }
        return bytes
    }
}
