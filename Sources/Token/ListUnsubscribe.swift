// The two headers that make a mailbox provider show "Unsubscribe" (RFC 2369, RFC 8058).
//
//     List-Unsubscribe: <https://HOST/u/TOKEN>[, <mailto:MAILBOX@DOMAIN?subject=unsubscribe>]
//     List-Unsubscribe-Post: List-Unsubscribe=One-Click
//
// The https form comes first, because the leftmost is preferred. Nothing is ever folded inside <>,
// and the whole value keeps to 870 characters, the tightest budget among the big relays. mailto
// appears only where a domain is configured whose mail we read; its mailbox is sealed
// (MailAddress.swift), so the subject may become what a mail program likes. The mailbox has no room
// for a tag or a reference, so the subject of a link that has one is `u1.TOKEN`.

/// The public URL and mail domain of these headers; `MessageFields` writes them.
public struct ListUnsubscribe: Sendable {
    /// The whole value of List-Unsubscribe-Post.
    public static let postValue = "List-Unsubscribe=One-Click"

    /// What links begin with, without a trailing slash; empty if no link can be made.
    public let base: String
    /// Whose mail the cluster reads; nil for none.
    public let mailDomain: String?

    /// Takes the base of links, without or with a trailing slash.
    ///
    /// - Parameters:
    ///   - publicURL: begins with `https://`, or `http://` for development.
    ///   - mailDomain: a domain whose mail reaches the cluster, or nil.
    /// - Throws: `.badURL` for anything that could break out of header or brackets, `.tooLong`.
    public init(publicURL: String, mailDomain: String? = nil) throws(TokenError) {
        let bytes = Array(publicURL.utf8)
        let isWeb = publicURL.hasPrefix("https://") || publicURL.hasPrefix("http://")
        guard isWeb, bytes.allSatisfy(ListUnsubscribe.isURLByte),
            !bytes.contains(0x3f), !bytes.contains(0x23), !publicURL.hasSuffix("//")
        else { throw .badURL }
        guard bytes.count <= Limits.publicURLCharacters else { throw .tooLong }
        guard mailDomain.map(ListUnsubscribe.isDomain) != false else { throw .badURL }
        base = publicURL.hasSuffix("/") ? String(publicURL.dropLast()) : publicURL
        self.mailDomain = mailDomain
        // The token with "/u/" and brackets, the mailbox with ", <mailto:@?subject=unsubscribe>".
        let fixed = LinkToken.characterCount + SealedMailbox.characterCount + 40
        let own = base.utf8.count + (mailDomain?.utf8.count ?? 0)
        precondition(fixed + own <= Limits.headerCharacters)
    }

    /// A value without a base, for a node that has no public URL.
    public var withoutBase: ListUnsubscribe { ListUnsubscribe(base: "", mailDomain: mailDomain) }

    private init(base: String, mailDomain: String?) {
        self.base = base
        self.mailDomain = mailDomain
    }

    /// The same with another base or mail domain, each taken from a value that was validated.
    public func replacing(base: ListUnsubscribe?, mailDomain: ListUnsubscribe?) -> ListUnsubscribe {
        ListUnsubscribe(base: (base ?? self).base, mailDomain: (mailDomain ?? self).mailDomain)
    }

    /// The link of a token.
    public func url(of token: [UInt8]) -> String {
        "\(base)/u/\(String(decoding: token, as: UTF8.self))"
    }

    /// Whether mail can be sent to a name.
    public static func isDomain(_ name: String) -> Bool {
        name.utf8.count <= Limits.domainCharacters
            && name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(isLabel)
    }

    /// A label of a host name (RFC 1123, 2.1).
    private static func isLabel(_ label: Substring) -> Bool {
        guard let first = label.first, let last = label.last, first != "-", last != "-" else {
            return false
        }
        return label.utf8.count < 64
            && label.utf8.allSatisfy { byte in
                0x30...0x39 ~= byte || 0x61...0x7a ~= byte || 0x41...0x5a ~= byte || byte == 0x2d
            }
    }

    /// Printable ASCII without blanks, quotes, commas and angle brackets.
    private static func isURLByte(_ byte: UInt8) -> Bool {
        byte > 0x20 && byte < 0x7f && byte != 0x3c && byte != 0x3e && byte != 0x22 && byte != 0x2c
    }
}
