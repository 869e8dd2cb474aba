// Makes what a message to one recipient carries: the unsubscribe URL, headers and return path.

import Cluster
import NodeAPI
import NodeCatalog
import Suppression
import Token
import Wire

/// What a message to one recipient carries.
struct UnsubscribeLink {
    let token: [UInt8]
    let url: String
    /// In order, and not folded.
    let headers: [(name: String, value: String)]
    /// The envelope sender; nil without a mail domain.
    let returnPath: String?
}

/// Makes the links of one tenant, scope and tag.
///
/// It holds the tenant's present keys, so it must not be kept beyond the turn.
struct LinkMaker {
    private let worker: WorkerContext
    private let tenant: KnownTenant
    private let scope: Scope
    private let tag: TagHash
    private let headers: ListUnsubscribe
    /// The names that make up List-Id: the tenant, and stream and topic unless all are meant.
    private let listName: [String]
    private let nowMillis: UInt64

    init(_ worker: WorkerContext, _ tenant: KnownTenant, _ scope: Scope, tag: TagHash) {
        self.worker = worker
        self.tenant = tenant
        self.scope = scope
        self.tag = tag
        headers = worker.listUnsubscribe(of: tenant)
        nowMillis = worker.now().wallMillis
        let star: [UInt8] = [UInt8(ascii: "*")]
        let words = tenant.words(of: scope) ?? (stream: star, topic: star)
        listName = [tenant.name, words.stream, words.topic].filter { $0 != star }
            .map { String(decoding: $0, as: UTF8.self) }
    }

    /// The link for an address; nil if the address is malformed.
    func link(for address: Span<UInt8>, ref: [UInt8]) throws(Refused) -> UnsubscribeLink? {
        guard let recipient = worker.recipient(address, tenant) else { return nil }
        let person = Person(tenant: tenant.id, recipient: recipient)
        return try link(forLastAddress: address, of: person, ref: ref)
    }

    /// The link for the address that the worker has read last, which `person` must be.
    func link(
        forLastAddress address: Span<UInt8>,
        of person: Person,
        ref: [UInt8]
    ) throws(Refused) -> UnsubscribeLink {
        let label: CountLabel = worker.labelOfLastAddress(tag)
        var claims = LinkClaims(person: person, scope: scope, ref: ref, label: label)
        claims.address = worker.spelling(address, of: person, tenant)
        let hasMail: Bool = headers.mailDomain != nil
        var message: SealedMessage
        do throws(TokenError) {
            message = try tenant.ring.seal(claims, hasMail: hasMail, nowMillis: nowMillis)
            if !claims.address.isEmpty, !headers.fits(message) {
                claims.address = []
                message = try tenant.ring.seal(claims, hasMail: hasMail, nowMillis: nowMillis)
            }
        } catch {
            var refused = Refused(.unavailable, "This node could not create the links.")
            refused.retrySeconds = 2
            throw refused
        }
        return UnsubscribeLink(
            token: message.token,
            url: headers.url(of: message.token),
            headers: headers.fields(of: message, list: listName),
            returnPath: headers.returnPath(of: message)
        )
    }
}

extension JSONWriter {
    /// `url`, `headers`, and `return_path` if there is one.
    mutating func members(of link: UnsubscribeLink) {
        field("url", link.url)
        key("headers")
        beginObject()
        for header in link.headers {
            key(header.name)
            string(header.value)
        }
        endObject()
        if let path = link.returnPath { field("return_path", path) }
    }
}
