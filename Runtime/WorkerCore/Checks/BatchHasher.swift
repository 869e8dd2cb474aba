// Turns a batch of addresses into queries. Hashing them together is faster than one at a time,
// because the processor overlaps the work (DigestRun.swift).

import Address
import Cluster
import NodeCatalog
import Suppression

/// The queries of some addresses, which stay valid while the tenant's settings are the same.
package struct HashedAddresses {
    /// One for each address; nil for a malformed one.
    let queries: [Query?]
    /// One for each address if the caller has asked for them, otherwise empty.
    let providers: [MailProvider]
    let tenant: KnownTenant
}

/// The buffers for hashing, reused from batch to batch.
struct BatchHasher: ~Copyable {
    private var address: CanonicalAddress = CanonicalAddress()
    private var digests: DigestRun = DigestRun()
    private var recipients: [Recipient] = []
    /// One for each recipient if the tenant has domain rules, otherwise empty.
    private var domains: [Recipient] = []
    private var domainHashes: DomainHashCache = DomainHashCache()
    private var isValid: [Bool] = []

    /// Reads and hashes each address once.
    ///
    /// With `keepsAddresses`, `seen` receives the canonical addresses for a deployed function.
    mutating func hash(
        _ addresses: AddressList,
        of tenant: KnownTenant,
        at place: KnownTenant.Place,
        needsProviders: Bool,
        keepsAddresses: Bool,
        in seen: inout CheckedAddresses
    ) -> HashedAddresses {
        let hasDomains: Bool = tenant.domainRules != .off
        let buffer: [UInt8] = addresses.bytes
        let text: Span<UInt8> = buffer.span
        seen.truncate(to: 0)
        domains.removeAll(keepingCapacity: true)
        isValid.removeAll(keepingCapacity: true)
        var providers: [MailProvider] = []
        if needsProviders { providers.reserveCapacity(addresses.count) }
        for range in addresses.ranges {
            do { try address.read(text.extracting(range)) } catch {
                if keepsAddresses { seen.skip() }
                if needsProviders { providers.append(.unknown) }
                isValid.append(false)
                continue
            }
            if keepsAddresses { seen.append(address) }
            if needsProviders { providers.append(address.provider) }
            isValid.append(true)
            digests.append(address, for: tenant.digester)
            if hasDomains { domains.append(domainHashes.hash(of: address, tenant.digester)) }
        }
        digests.finish(with: tenant.digester, into: &recipients)
        var queries: [Query?] = Array(repeating: nil, count: isValid.count)
        var next: Int = 0
        for at in isValid.indices where isValid[at] {
            let person: Person = Person(tenant: tenant.id, recipient: recipients[next])
            queries[at] = Query(person, place, domain: hasDomains ? domains[next] : nil)
            next += 1
        }
        return HashedAddresses(queries: queries, providers: providers, tenant: tenant)
    }
}
