// Whose records a request is about: one address, or the rules for one domain.
//
// A rule's domain is stored like an external ID, behind an `@`, which no external ID may contain.

import Address
import Cluster
package import NodeAPI
package import NodeCatalog
import NodeShared
package import Suppression
import Wire
package import WorkerCore

/// A domain that can have rules.
package struct RuleDomain {
    /// The hash of its records.
    package let person: Person
    /// Its canonical name: lower case, with A-labels.
    let name: [UInt8]

    /// The reference that is stored with a rule.
    package var reference: [UInt8] { [UInt8(ascii: "@")] + name }
    var text: String { String(decoding: name, as: UTF8.self) }

    /// The domain in a stored reference; nil for an external ID.
    package static func name(inReference text: [UInt8]) -> [UInt8]? {
        text.first == UInt8(ascii: "@") ? Array(text.dropFirst()) : nil
    }
}

/// The `address` or the `domain` of a request.
package struct RecordSubject {
    /// The hash of the records that the request reads or writes.
    package let person: Person
    /// The domain, or the address's; nil for a tenant without domain rules.
    let domain: RuleDomain?

    /// The domain, if the request is about its rules.
    var rule: RuleDomain? { domain?.person == person ? domain : nil }
    /// The domain of the address, if its rules also stop this recipient's mail.
    package var addressDomain: RuleDomain? { rule == nil ? domain : nil }
}

extension JSONValue {
    /// Whether a body has both `address` and `domain`; a null or empty `domain` does not count.
    var hasTwoSubjects: Bool {
        guard self["address"]?.isNull == false, let domain = self["domain"] else { return false }
        return !domain.isNull && domain.string != ""
    }
}

extension Refused {
    static let twoSubjects: Refused = Refused(.badRequest, "Pass `address` or `domain`, not both.")
    static let domainNotBlocked: Refused = Refused(
        .badRequest,
        "The address was suppressed, but the domain was not blocked. To block the domain, send "
            + "`domain` without `address`."
    )
}

extension WorkerContext {
    /// Reads `address` or `domain` of a query string.
    func subject(in call: Call, _ tenant: KnownTenant) throws -> RecordSubject {
        try call.refuseRepeated("address")
        let (address, domain) = (call.parameter("address"), call.parameter("domain"))
        try call.refuseRepeated("domain")
        guard address == nil || domain?.isEmpty != false else { throw Refused.twoSubjects }
        guard address != nil || domain != nil else {
            throw Refused(.badRequest, "Pass ?address=ADDRESS.")
        }
        return try subject(address: address, domain: domain, tenant)
    }

    /// Reads `address` or `domain` of a body; `address` if it has both, so no opt-out is lost.
    func subject(in body: JSONValue, _ tenant: KnownTenant) throws -> RecordSubject {
        let hasAddress: Bool = try body.optional("address") != nil
        let domain: String? = try hasAddress ? nil : body.optional("domain")
        let address: String? = try domain == nil ? body.required("address") : nil
        let bytes: (String) -> [UInt8] = { Array($0.utf8) }
        return try subject(address: address.map(bytes), domain: domain.map(bytes), tenant)
    }

    /// The subject of an address, or of a domain.
    package func subject(
        address: [UInt8]?,
        domain: [UInt8]? = nil,
        _ tenant: KnownTenant
    ) throws(Refused) -> RecordSubject {
        if let address {
            guard let recipient = recipient(address.span, tenant) else {
                throw Refused(
                    .badRequest,
                    "`address` is not an e-mail address.",
                    code: .invalidAddress
                )
            }
            let person = Person(tenant: tenant.id, recipient: recipient)
            return RecordSubject(person: person, domain: lastDomain(tenant))
        }
        try needDomainRules(tenant)
        guard let rule = ruleDomain(domain ?? [], tenant) else {
            throw Refused(
                .badRequest,
                "`domain` must be one domain such as corp.example, of at most "
                    + "\(Suppression.Limits.ruleDomainBytes) bytes and without wildcards."
            )
        }
        return RecordSubject(person: rule.person, domain: rule)
    }

    /// Refuses rules that checks might not read.
    package func needDomainRules(_ tenant: KnownTenant) throws(Refused) {
        guard tenant.domainRules != .on else { return }
        let name = String(decoding: tenant.name, as: UTF8.self)
        throw Refused(
            .conflict,
            "This tenant has no domain rules. An admin enables them with `quell tenant "
                + "domain-rules \(name) on`."
        )
    }

    /// A domain in any spelling, perhaps with an `@` in front; nil for a text that is none.
    package func ruleDomain(_ text: [UInt8], _ tenant: KnownTenant) -> RuleDomain? {
        var name: ArraySlice<UInt8> = text.drop { $0 == 0x20 }
        if name.first == UInt8(ascii: "@") { name.removeFirst() }
        let address: [UInt8] = Array("a@".utf8) + name
        guard !name.contains(where: "@*%".utf8.contains), recipient(address.span, tenant) != nil,
            let domain = lastDomain(tenant), domain.name.count <= Suppression.Limits.ruleDomainBytes
        else { return nil }
        // `com` or a name without its ending would be a rule that stops no mail.
        return domain.name.contains(UInt8(ascii: ".")) ? domain : nil
    }

    /// The domain of the address that was read last.
    private func lastDomain(_ tenant: KnownTenant) -> RuleDomain? {
        guard let hash = tenant.domainHash(of: scratch) else { return nil }
        let name: ArraySlice<UInt8> = scratch.copy().split(separator: 0x40).last ?? []
        return RuleDomain(person: Person(tenant: tenant.id, recipient: hash), name: Array(name))
    }

    /// The records that stop some mail of a subject, as the list `stopped_by`.
    ///
    /// `consent` is counted as if it were stored already.
    func stops(
        of subject: RecordSubject,
        at place: KnownTenant.Place,
        _ tenant: KnownTenant,
        after consent: (key: MarkKey, covers: [Dot])? = nil
    ) throws -> JSONValue {
        let now: Instant = now()
        let seconds: UInt64 = now.wallMillis / 1_000
        var bytes: [UInt8] = []
        var found: [KeyedMark] = []
        for person in [subject.person] + (subject.addressDomain.map { [$0.person] } ?? []) {
            var known: RecipientRecords = try view.records(of: person, now: now)
            if let consent { known = known.removing(consent.covers, from: consent.key) }
            let query = Query(person, place)
            let stops: [ActiveStop] = known.ruling(on: query).stops
            found += known.records.filter { record in stops.contains { $0.key == record.key } }
            if stops.isEmpty, view.memory().deniesRecently(query) {
                // A large import, whose records cannot be listed before the next checkpoint.
                let key = MarkKey(person: person, scope: place.scope, reason: .imported)
                found.append(KeyedMark(key: key, mark: nil))
            }
        }
        bytes.appendJSON { json in
            json.beginArray()
            for record in found {
                json.beginObject()
                json.stated(record.key, record.mark, tenant, at: seconds)
                if let domain = subject.domain, domain.person == record.key.person {
                    json.field("domain", domain.text)
                }
                json.endObject()
            }
            json.endArray()
        }
        return try JSONValue(parsing: bytes)
    }
}
