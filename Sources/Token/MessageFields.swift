// All that a message carries for one recipient, as fields of its header and as its return path.
//
//     List-Unsubscribe, List-Unsubscribe-Post     always
//     List-Id, CFBL-Address, CFBL-Feedback-ID     with a domain whose mail we read
//     return path                                 the same; for MAIL FROM, no field of the header
//
// List-Id (RFC 2919) is the same for everybody and for ever; filters of readers go by it. The
// feedback id (RFC 9477) is the link's token: providers give it back in a complaint, where they
// black out the address.

/// What is made for one recipient.
public struct SealedMessage: Sendable {
    /// Of the link.
    public let token: [UInt8]
    /// Where to write to opt out; empty without a domain.
    let mailbox: [UInt8]
    /// Where bounces go; empty without a domain.
    let returnPath: [UInt8]
}

extension TokenKeyRing {
    /// Makes what a message to one person carries.
    ///
    /// - Parameters:
    ///   - claims: whose link it is, and what it stops.
    ///   - hasMail: there is a domain whose mail we read.
    ///   - nowMillis: wall clock, since 1970.
    /// - Returns: the same for a day.
    /// - Throws: `.unknownKey` when the ring is empty.
    public func seal(
        _ claims: LinkClaims,
        hasMail: Bool,
        nowMillis: UInt64
    ) throws(TokenError) -> SealedMessage {
        SealedMessage(
            token: try mint(claims),
            mailbox: hasMail ? try mintUnsubscribe(claims) : [],
            returnPath: hasMail ? try mintReturnPath(claims, nowMillis: nowMillis) : []
        )
    }
}

extension ListUnsubscribe {
    /// Fields of the header, in the order in which they are shown.
    ///
    /// - Parameters:
    ///   - message: made for one recipient.
    ///   - list: names of tenant, stream and topic, the widest first; of all topics without the
    ///     last.
    /// - Returns: names and values, nothing folded.
    public func fields(
        of message: SealedMessage,
        list: [String]
    ) -> [(name: String, value: String)] {
        var fields: [(name: String, value: String)] = [
            ("List-Unsubscribe", value(of: message.token, mailbox: message.mailbox)),
            ("List-Unsubscribe-Post", ListUnsubscribe.postValue),
        ]
        if let mailDomain {
            let name = list.reversed().joined(separator: ".")
            fields += [
                ("List-Id", "<\(name).\(mailDomain)>"),
                ("CFBL-Address", "complaints@\(mailDomain); report=arf"),
                ("CFBL-Feedback-ID", String(decoding: message.token, as: UTF8.self)),
            ]
        }
        return fields
    }

    /// Whether List-Unsubscribe is short enough for every relay.
    public func fits(_ message: SealedMessage) -> Bool {
        value(of: message.token, mailbox: message.mailbox).utf8.count <= Limits.headerCharacters
    }

    /// The sender of the envelope; nil without a domain.
    public func returnPath(of message: SealedMessage) -> String? { address(message.returnPath) }
}
