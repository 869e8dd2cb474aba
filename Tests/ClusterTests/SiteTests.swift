// What an upstream node sends to a site, and when. Tests/Conformance/Security/test_site_protocol.py
// covers the messages from a site.

import Suppression
import Testing

@testable import Cluster

private let acme: TenantID = TenantID(raw: 5)
private let globex: TenantID = TenantID(raw: 6)
private let onlyAcme: SiteTenants = SiteTenants([acme])

/// Decrypts every hashing key to `[1]`, and every link key to its ID.
private struct Material: SiteKeyMaterial {
    func hashingKey(in register: Register) -> [UInt8]? { [1] }
    func linkKey(_ id: UInt32, of tenant: TenantID) -> (parts: [UInt8], isRetired: Bool)? {
        ([UInt8(id)], false)
    }
    func tenantID(named name: String) -> TenantID? { name == "acme" ? acme : globex }
}

private func register(_ setting: Setting, generation: UInt64 = 1) -> Register {
    Register(
        name: setting.registerName,
        generation: generation,
        final: false,
        value: setting.value,
        author: [],
        signature: []
    )
}

private func linkKey(_ id: UInt32, of tenant: TenantID = acme) -> Register {
    register(.tokenKey(tenant, id: id, createdSeconds: 1, sealedMaster: [9, 9]))
}

private func stream(of tenant: TenantID, generation: UInt64 = 1) -> Register {
    let setting: Setting = .stream(tenant, StreamID(raw: 1), name: "news", streamClass: .marketing)
    return register(setting, generation: generation)
}

extension SiteSettings {
    /// Makes `all` the settings in effect; returns what a connected site of acme receives.
    fileprivate mutating func set(
        _ all: [Register],
        without gone: [Register] = [],
        at nanos: UInt64
    ) -> [[UInt8]]? {
        var signatories: Signatories = Signatories(trustsUpstream: true)
        #expect(signatories.keep(all) { _ in false }.isEmpty)
        return update((all + gone).map(\.name), from: signatories, Material(), nowNanos: nanos)
            .registers(for: onlyAcme)?.map(\.name)
    }

    fileprivate mutating func lease(requestedAt nanos: UInt64) -> [[UInt8]]? {
        release(under: Lease(asOfNanos: nanos, generation: 1)).registers(for: onlyAcme)?.map(\.name)
    }
}

@Suite struct SiteTests {
    @Test("no site connects before a lease that the node requested after its start")
    func start() {
        var settings: SiteSettings = SiteSettings(startedNanos: 10)
        _ = settings.release(under: .void)
        _ = settings.lease(requestedAt: 10)
        #expect(!settings.isOpen)
        _ = settings.lease(requestedAt: 11)
        #expect(settings.isOpen)
    }

    @Test("a new link key waits for a later lease, and other settings do not")
    func withholding() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        #expect(settings.set([linkKey(1), stream(of: acme)], at: 20) == [stream(of: acme).name])
        #expect(settings.lease(requestedAt: 20) == [])
        let offered: [Register] = settings.registers(for: .init(clusterID: 1, tenants: onlyAcme))
        #expect(offered.map(\.name) == [SiteProfile.name, stream(of: acme).name])
        #expect(settings.lease(requestedAt: 21) == [linkKey(1).name])
        #expect(settings.lease(requestedAt: 22) == [])
    }

    @Test("a site gets no secret, no site key and nothing of another tenant")
    func selection() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        let hidden: [Register] = [
            linkKey(1, of: globex), stream(of: globex),
            register(.tenant(globex, name: "globex", sealedPepper: [9])),
            register(.secret(acme, name: "TOKEN", sealed: [9])),
            register(.siteKey(SiteKey(name: "tokyo", id: 1, tenants: onlyAcme, sealed: [9]))),
        ]
        #expect(settings.set(hidden, at: 1) == [])
        #expect(settings.lease(requestedAt: 2) == [])
    }

    @Test("a withdrawn setting or an older version closes the connection, if the site had it")
    func withdrawal() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        _ = settings.set([stream(of: acme, generation: 2), stream(of: globex)], at: 1)
        #expect(settings.set([], without: [stream(of: globex)], at: 2) == [])
        #expect(settings.set([stream(of: acme, generation: 3)], at: 3) == [stream(of: acme).name])
        #expect(settings.set([stream(of: acme, generation: 2)], at: 4) == nil)
        #expect(settings.set([], without: [stream(of: acme)], at: 5) == nil)
    }

    @Test("another tenant's change is neither sent to a site nor counted for it")
    func news() {
        var holder: Holder = Holder()
        var effects: [HolderEffect] = []
        let now: Instant = Instant(bootNanos: 1_000_000_000, wallMillis: 1_700_000_000_000)
        let link: CacheLink = CacheLink(raw: 1)
        let people: [Person] = [globex, acme].map {
            Person(tenant: $0, recipient: Recipient(high: 0, low: 1))
        }
        holder.step(.linkedSite(link, [], onlyAcme), now: now, into: &effects)
        // `SiteRights` refuses this lookup, but a subscription can also be inherited.
        holder.step(.received(link, .lookup(number: 1, people)), now: now, into: &effects)
        for case .read(let number, let asked) in effects {
            let found: [PersonReading] = asked.map { _ in PersonReading(marks: [], isWhole: true) }
            holder.step(.read(number, found), now: now, into: &effects)
        }
        for (n, person) in people.enumerated() {
            let origin: Origin = Origin(node: NodeID(raw: 9), epoch: Epoch(raw: 1))
            let (dot, time) = (Dot(origin: origin, sequence: UInt64(n + 1)), HybridTime(raw: 1))
            let body: Change.Body = .suppress(
                MarkKey(person: person, scope: .tenant, reason: .unsubscribe),
                SuppressingDot(dot: dot, time: time, source: .page)
            )
            let shown: Effect = .show(sequence: 1, Change(dot: dot, time: time, body: body))
            holder.step(.did(shown), now: now, into: &effects)
        }
        var sent: [(count: UInt64, people: [Person])] = []
        for case .send(_, .news(let count, let marks)) in effects {
            sent.append((count, marks.map(\.key.person)))
        }
        #expect(sent.map(\.count) == [1] && sent.map(\.people) == [[people[1]]])
    }
}
