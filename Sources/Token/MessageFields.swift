// All that a message carries for one recipient, as fields of its header and as its return path.
//
//     List-Unsubscribe, List-Unsubscribe-Post     always
//     List-Id, CFBL-Address, CFBL-Feedback-ID     with a domain whose mail we read
//     return path                                 the same; for MAIL FROM, no field of the header
//
// List-Id (RFC 2919) is the same for everybody and for ever; filters of readers go by it. The
// feedback id (RFC 9477) is the link's token: providers give it back in a complaint, where they
// black out the address.

import Suppression

/// Writes these for one recipient after the other, and reuses its buffers.
public struct MessageFields {
    /// The link's token, for the recipient of the last call of `make`.
    public private(set) var token: [UInt8] = []
    /// That recipient's unsubscribe URL.
    public private(set) var url: [UInt8] = []
    /// The envelope sender; empty without a mail domain.
    public private(set) var returnPath: [UInt8] = []
    private var listUnsubscribe: [UInt8] = []

    private var sealer: LinkSealer
    private let nowMillis: UInt64
    private let urlPrefix: [UInt8]
    private let post: [UInt8] = Array(ListUnsubscribe.postValue.utf8)
    /// `@` and the mail domain; this and the next two are empty without one.
    private let atDomain: [UInt8]
    private let listID: [UInt8]
    private let complaints: [UInt8]

    /// Renders the text that all recipients of one list share.
    ///
    /// - Parameters:
    ///   - ring: the tenant's keys.
    ///   - place: the public URL and the mail domain.
    ///   - list: names of tenant, stream and topic, the widest first; of all topics without the
    ///     last.
    ///   - nowMillis: wall clock, since 1970; a return path is the same for a day.
    /// - Throws: `.unknownKey` when the ring is empty.
    public init(
        _ ring: TokenKeyRing,
        at place: ListUnsubscribe,
        list: [String],
        nowMillis: UInt64
    ) throws(TokenError) {
        sealer = try LinkSealer(ring)
        self.nowMillis = nowMillis
        urlPrefix = Array(place.url(of: []).utf8)
        guard let domain = place.mailDomain else {
            (atDomain, listID, complaints) = ([], [], [])
            return
        }
        atDomain = Array("@\(domain)".utf8)
        listID = Array("<\(list.reversed().joined(separator: ".")).\(domain)>".utf8)
        complaints = Array("complaints@\(domain); report=arf".utf8)
    }

    /// Makes the fields for one recipient.
    ///
    /// The link leaves out an address that would make List-Unsubscribe too long for some relay.
    public mutating func make(for claims: LinkClaims) {
        writeLink(for: claims)
        if listUnsubscribe.count > Limits.headerCharacters, !claims.address.isEmpty {
            var shorter: LinkClaims = claims
            shorter.address = []
            writeLink(for: shorter)
        }
        guard !atDomain.isEmpty else { return }
        returnPath.removeAll(keepingCapacity: true)
        sealer.returnPath(for: claims, nowMillis: nowMillis, onto: &returnPath)
        returnPath += atDomain
    }

    /// Calls `body` with the name and the unfolded value of each header field, in order.
    public func eachHeader(_ body: (StaticString, [UInt8]) -> Void) {
        body("List-Unsubscribe", listUnsubscribe)
        body("List-Unsubscribe-Post", post)
        guard !atDomain.isEmpty else { return }
        body("List-Id", listID)
        body("CFBL-Address", complaints)
        body("CFBL-Feedback-ID", token)
    }

    private mutating func writeLink(for claims: LinkClaims) {
        sealer.token(for: claims, replacing: &token)
        let (prefix, token, atDomain): ([UInt8], [UInt8], [UInt8]) = (urlPrefix, token, atDomain)
        url.rewrite(atMost: prefix.count + token.count) { out in
            out.put(prefix.span)
            out.put(token.span)
        }
        let url: [UInt8] = url
        listUnsubscribe.rewrite(atMost: url.count + "<>, <mailto:".utf8.count) { out in
            out.put("<")
            out.put(url.span)
            out.put(">")
            if !atDomain.isEmpty { out.put(", <mailto:") }
        }
        guard !atDomain.isEmpty else { return }
        sealer.mailbox(for: claims, onto: &listUnsubscribe)
        let restBytes: Int = atDomain.count + "?subject=u1.>".utf8.count + token.count
        let hasToken: Bool =
            token.count > LinkToken.characterCount
            && listUnsubscribe.count + restBytes <= Limits.headerCharacters
        listUnsubscribe.append(atMost: restBytes) { out in
            out.put(atDomain.span)
            guard hasToken else { return out.put("?subject=unsubscribe>") }
            out.put("?subject=u1.")
            out.put(token.span)
            out.put(">")
        }
    }
}
