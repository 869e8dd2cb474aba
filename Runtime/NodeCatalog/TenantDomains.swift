// A tenant's own link URL and mail domain, which replace the node's in the links that it creates.
//
// They do not restrict where a link or a mail is accepted: a token names its tenant, so links that
// were sent earlier keep working under any host name that reaches the cluster.

package import NodeAPI
package import Token
import Wire

/// The validated domains of one tenant.
package struct TenantDomains: Sendable {
    /// As the admin wrote it; empty for the node's.
    package let publicURL: String
    /// Empty for the node's.
    package let mailDomain: String
    private let links: ListUnsubscribe?
    private let mail: ListUnsubscribe?

    /// Validates both, and says what is wrong.
    package init(publicURL: String, mailDomain: String) throws(Refused) {
        self.publicURL = publicURL
        self.mailDomain = mailDomain
        links = try? ListUnsubscribe(publicURL: publicURL)
        mail = try? ListUnsubscribe(publicURL: "https://unused", mailDomain: mailDomain)
        guard publicURL.isEmpty || links != nil && TenantDomains.hasHost(publicURL) else {
            throw Refused(
                .unprocessable,
                "`public_url` must be like https://unsubscribe.example.com, in at most 300 ASCII "
                    + "characters and without a query."
            )
        }
        guard mailDomain.isEmpty || mail != nil else {
            throw Refused(
                .unprocessable,
                "`mail_domain` must be a domain like unsubscribe.example.com, in ASCII."
            )
        }
    }

    /// Makes the tenant's links and headers; `node` has the values that the tenant does not set.
    package func headers(over node: ListUnsubscribe) -> ListUnsubscribe {
        node.replacing(base: links, mailDomain: mail)
    }

    /// Whether a host name or an IPv6 address, and at most a port, follow the scheme.
    private static func hasHost(_ url: String) -> Bool {
        let authority: Substring = url.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" }
        if authority.hasPrefix("[") { return authority.contains("]") }
        let parts: [Substring] = authority.split(separator: ":", omittingEmptySubsequences: false)
        return ListUnsubscribe.isDomain(String(parts[0]))
            && (parts.count == 1 || parts.count == 2 && UInt16(parts[1]) != nil)
    }
}
