// A log-in of the console: whose key it is, sealed, in a cookie. No node keeps anything of it.
//
//     cookie   version 1 | sealed(until u64 seconds | the key's text)
//                  authenticated beside it: version | proof
//     proof    22 random characters, which only the page has
//
// A browser sends a cookie to every port of its host and lets any page of the host cause requests
// that carry it. So the cookie alone opens nothing: the page sends the proof in a header, which no
// other origin can read or set. The cookie is useless to who gets hold of it, and the proof as
// well. It has to hold the key itself: settings are signed with it, and no node has it otherwise.

internal import Suppression

extension ClusterKey {
    /// What the page of one log-in has to show with each request: other characters every time.
    public static func sessionProof() -> [UInt8] { Base64URL.encode(randomBytes(16)) }

    /// Seals a key for the cookie of a log-in.
    ///
    /// - Parameters:
    ///   - key: its text.
    ///   - proof: of this log-in.
    ///   - untilSeconds: when it ends, in seconds since 1970.
    /// - Returns: characters that a cookie may have.
    public func sealSession(key: [UInt8], proof: [UInt8], untilSeconds: UInt64) -> [UInt8] {
        var plain: [UInt8] = []
        plain.append(bigEndian: untilSeconds)
        let header = [Session.version] + proof
        return Base64URL.encode(
            [Session.version] + sessionKey.sealRandomly(plain + key, header: header)
        )
    }

    /// The text of the key that a cookie holds.
    ///
    /// - Throws: `.forged` with the proof of another log-in, `.expired` after its end.
    public func openSession(
        _ cookie: Span<UInt8>,
        proof: [UInt8],
        nowSeconds: UInt64
    ) throws(TokenError) -> [UInt8] {
        guard let bytes = Base64URL.decode(cookie), bytes.first == Session.version else {
            throw .malformed
        }
        let header = [Session.version] + proof
        let plain = try sessionKey.open(Array(bytes.dropFirst()), header: header)
        guard plain.count > 8 else { throw .malformed }
        let until = plain[..<8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        guard nowSeconds < until else { throw .expired }
        return Array(plain[8...])
    }

    private var sessionKey: SealingKey {
        SealingKey(master: derivedKey("session-1"), context: [], purpose: "quell-session-1")
    }
}

private enum Session {
    static let version: UInt8 = 1
}
