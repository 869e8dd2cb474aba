// Makes what a message to one recipient carries: the unsubscribe URL, headers and return path.

import Address
import Cluster
import NodeAPI
import NodeCatalog
import Suppression
import Token
import Wire

/// Makes the links of one tenant, scope and tag, for `/v1/prepare`, `/v1/links` and the milter.
///
/// It holds the tenant's present keys, so it must not be kept beyond the turn.
struct LinkMaker {
    /// What the recipient of the last call of `make` gets.
    private(set) var fields: MessageFields
    private let worker: WorkerContext
    private let tenant: KnownTenant
    private let scope: Scope
    private let tag: TagHash
    private let storesAddresses: Bool

    init(_ worker: WorkerContext, _ tenant: KnownTenant, _ scope: Scope, tag: TagHash)
        throws(Refused)
    {
        self.worker = worker
        self.tenant = tenant
        self.scope = scope
        self.tag = tag
        storesAddresses = tenant.storesAddresses
        let star: [UInt8] = [UInt8(ascii: "*")]
        let words = tenant.words(of: scope) ?? (stream: star, topic: star)
        let names: [String] = [tenant.name, words.stream, words.topic].filter { $0 != star }
            .map { String(decoding: $0, as: UTF8.self) }
        let links: ListUnsubscribe = try worker.listUnsubscribe(of: tenant)
        do throws(TokenError) {
            fields = try MessageFields(
                tenant.ring,
                at: links,
                list: names,
                nowMillis: worker.now().wallMillis
            )
        } catch {
            var refused = Refused(.unavailable, "This node could not create the links.")
            refused.retrySeconds = 2
            throw refused
        }
    }

    /// Makes the link for an address; false if the address is malformed.
    mutating func make(for address: Span<UInt8>, ref: [UInt8]) -> Bool {
        guard let recipient = worker.recipient(address, tenant) else { return false }
        let person = Person(tenant: tenant.id, recipient: recipient)
        make(for: address, of: person, at: worker.scratch.provider, ref: ref)
        return true
    }

    /// Makes the link for an address that has been hashed already.
    mutating func make(
        for address: Span<UInt8>,
        of person: Person,
        at provider: MailProvider,
        ref: [UInt8]
    ) {
        let label: CountLabel = CountLabel(tag: tag, provider: provider)
        var claims = LinkClaims(person: person, scope: scope, ref: ref, label: label)
        if storesAddresses { claims.address = storedSpelling(of: address) }
        fields.make(for: claims)
    }

    /// Writes `url`, `headers`, and `return_path` if there is one.
    func writeMembers(into json: inout JSONWriter) {
        let (url, returnPath): ([UInt8], [UInt8]) = (fields.url, fields.returnPath)
        json.key("url")
        json.string(url.span)
        json.key("headers")
        json.beginObject()
        fields.eachHeader { name, value in
            json.key(name)
            json.string(value.span)
        }
        json.endObject()
        guard !returnPath.isEmpty else { return }
        json.key("return_path")
        json.string(returnPath.span)
    }
}
