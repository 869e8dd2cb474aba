// Two fresh keys a connection, so that the cluster's key alone opens nothing that was recorded.
//
//     dialer   private x, public X ──── in its hello ────►  acceptor   private y, public Y
//                                  ◄─── in its hello ─────
//     both:  X25519(x, Y) = X25519(y, X)      then x and y are forgotten
//
// The cluster's key still says who belongs: it seals both hellos, public keys and all, and is mixed
// into what the two agree on, together with a hash of the hellos as they were sent. So whoever
// stands between the nodes can neither put a key of his own in place of one of theirs, nor take a
// version out.
//
// Source: RFC 7748 (X25519); RFC 8446, 7.1 (the secret before as salt of the next).

internal import Crypto

/// The key pair of one side of one connection; gone with its last copy.
struct PeerExchange {
    /// Bytes of a public key.
    static let keyBytes = 32

    private let key = Curve25519.KeyAgreement.PrivateKey()

    /// What the hello says.
    var publicKey: [UInt8] { Array(key.publicKey.rawRepresentation) }

    /// The cluster's key, joined with what only these two connections' ends can know.
    ///
    /// - Parameters:
    ///   - secret: the cluster's key.
    ///   - theirs: the public key in the other side's hello.
    ///   - dialer: the dialer's hello, every byte of it.
    ///   - acceptor: the acceptor's.
    /// - Returns: what this connection's frames are sealed with.
    /// - Throws: `malformed` for a public key of zeros or of another point of low order, with which
    ///   anybody could know the result (RFC 7748, 6.1).
    func joined(
        _ secret: PeerSecret,
        with theirs: [UInt8],
        dialer: [UInt8],
        acceptor: [UInt8]
    ) throws(PeerEnd) -> PeerSecret {
        var hash = SHA256()
        hash.update(data: dialer)
        hash.update(data: acceptor)
        do {
            let agreed = try key.sharedSecretFromKeyAgreement(
                with: Curve25519.KeyAgreement.PublicKey(rawRepresentation: theirs)
            )
            let isKnown = unsafe agreed.withUnsafeBytes { unsafe $0.reduce(0, |) == 0 }
            guard !isKnown else { throw PeerEnd.malformed }
            return secret.joined(agreed, use: Array("quell-link-fresh-1".utf8) + hash.finalize())
        } catch {
            throw .malformed
        }
    }
}
