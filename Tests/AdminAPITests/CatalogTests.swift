// A catalog that is updated change by change equals one that is built from all settings at once.

import Cluster
import NodeAPI
import Suppression
import Testing
import Token
import Wire

@testable import NodeCatalog

/// Writes random settings over few names, so that they replace and depend on each other.
private struct Author {
    static let tenants: [TenantID] = [1, 2, 257, .max].map(TenantID.init(raw:))
    static let keyNames: [String] = ["a", "b", "c"]
    static let (founder, second, root) = (bytes(1), bytes(2), bytes(3))

    var dice: SplitMix
    let key: ClusterKey = .random()
    let secret: ClusterSecret = .random()

    static func bytes(_ number: Int) -> [UInt8] { Array(repeating: UInt8(number), count: 32) }

    func signed(_ setting: Setting, by author: [UInt8], _ number: Int, final: Bool) -> Register {
        Register(
            name: setting.registerName,
            generation: UInt64(number),
            final: final,
            value: setting.value,
            author: author,
            signature: author + author
        )
    }

    var founding: [Register] {
        let recovery = Setting.recovery(after: Self.founder, key: Self.root + Self.root)
        return [.clusterSecret(sealed: key.seal(secret)), recovery].map {
            signed($0, by: Self.founder, 1, final: false)
        }
    }

    mutating func next(step: Int) -> Register {
        guard dice.below(20) > 0 else {
            // The second admin's settings begin or cease to count.
            let admins: [[UInt8]] = [Self.founder] + (dice.below(2) == 0 ? [Self.second] : [])
            let roster = Roster(founder: Self.founder, admins: admins)
            return signed(.signers(roster), by: Self.root, step, final: false)
        }
        let author: [UInt8] = dice.below(4) == 0 ? Self.second : Self.founder
        let setting: Setting = dice.below(7) == 0 ? ofCluster(step) : ofTenant(step)
        return signed(setting, by: author, step, final: dice.below(15) == 0)
    }

    /// Now and then the value cannot be opened.
    private mutating func sealed(
        _ value: [UInt8],
        _ purpose: ClusterSecret.Purpose,
        _ make: ([UInt8]) -> Setting
    ) -> Setting {
        let name: [UInt8] = dice.below(12) == 0 ? [] : make([]).registerName
        return make(secret.seal(value, for: purpose, register: name))
    }

    private mutating func ofCluster(_ step: Int) -> Setting {
        let number: Int = 1 + dice.below(2)
        switch dice.below(7) {
        case 0: return .era(Era(number: UInt32(number)), wholeMillis: 1)
        case 1: return .accept(Era(number: UInt32(number)))
        case 2, 3:
            let id: UInt64 = UInt64(dice.below(3))
            return sealed(Self.bytes(number), .linkSecret) {
                .linkSecret(id: id, createdMillis: 1, isBackedUp: true, sealed: $0)
            }
        case 4: return .action(id: UInt64(step), words: "evicted")
        case 5: return .admin(publicKey: Self.second, hash: Self.bytes(9), name: "n\(step)")
        default:
            return sealed([UInt8(step)], .functionSecret) {
                .secret(.everybody, name: "S", sealed: $0)
            }
        }
    }

    private mutating func ofTenant(_ step: Int) -> Setting {
        let id: TenantID = Self.tenants[dice.below(Self.tenants.count)]
        let number: Int = 1 + dice.below(2)
        let (stream, topic) = (StreamID(raw: UInt32(number)), TopicID(raw: UInt32(step % 3 + 1)))
        let keyName: String = Self.keyNames[dice.below(Self.keyNames.count)]
        switch dice.below(18) {
        case 0...2:
            let name: String = "t\(dice.below(4))"
            return sealed(secret.pepper(of: id), .pepper) {
                .tenant(id, name: name, sealedPepper: $0)
            }
        case 3: return .stream(id, stream, name: "s\(step % 3)", streamClass: .marketing)
        case 4: return .topic(id, stream, topic, name: "p\(step)")
        case 5...7:
            // Few hashes, so that keys of different tenants share one.
            return .key(id, name: keyName, hash: Self.bytes(10 + dice.below(6)), scopes: .all)
        case 8:
            var limits = KeyLimits()
            limits.expiresMillis = number == 1 ? UInt64(1 + step % 3) : nil
            return .keyLimits(id, name: keyName, limits)
        case 9, 10:
            let source: ClusterSecret = ClusterSecret(restoring: Self.bytes(step % 3)) ?? secret
            return sealed(source.tokenMaster(of: id, id: UInt32(number)).bytes, .tokenMaster) {
                .tokenKey(id, id: UInt32(number), createdSeconds: 1, sealedMaster: $0)
            }
        case 11:
            guard number == 1 else { return .secret(id, name: "S", sealed: []) }
            return sealed([UInt8(step)], .functionSecret) { .secret(id, name: "S", sealed: $0) }
        case 12:
            return .tenantValue(id, .domains(publicURL: "https://u\(step).example", mailDomain: ""))
        case 13:
            return .tenantValue(
                id,
                .retention(Retention(.unsubscribe, days: step, after: nil, nowMillis: 1))
            )
        case 16, 17:
            let items = [TenantItem(id), TenantItem(id, stream), TenantItem(id, stream, topic)]
            return .deletion(items[dice.below(3)], id: UInt64(number))
        case 14: return number == 1 ? .erased(id) : .domainRules(id, .reading)
        default:
            return .tenantValue(
                id,
                .softBounces(SoftBounceRule(count: 2 + step % 3, windowDays: 30))
            )
        }
    }
}

private func text(of tenant: KnownTenant?) -> String {
    guard let tenant else { return "none" }
    let streams: [String] = tenant.streams.all.map { stream in
        let topics: [String] = stream.topics.all.map { "\($0)" }.sorted()
        return "\(stream.id) \(stream.name) \(stream.isDeleted) \(topics)"
    }
    let secrets = Mirror(reflecting: tenant.ring).descendant("secrets") as? [ClusterSecret]
    let parts: [Any?] = [
        tenant.id, tenant.name, tenant.isDeleted, tenant.isErased, streams.sorted(),
        tenant.ring.keys.map { "\($0.id) \($0.isRetired)" }, secrets?.map(\.bytes[0]),
        tenant.linkSecretIDs.sorted(), tenant.secrets, tenant.settings.domains?.publicURL,
        tenant.domainRules, tenant.settings.retention, tenant.settings.softBounces,
        tenant.settings.labels.map { "\($0.key) \($0.value.isHidden)" }.sorted(),
    ]
    return parts.map { "\($0 ?? "-")" }.joined(separator: " | ")
}

private func text(of key: KnownKey) -> String {
    "\(key.order) \(key.hash[0]) \(key.scopes) \(key.asleep) \(key.isRevoked) \(key.limits)"
}

/// Compares a catalog with what one builder makes of all registers, without owners or indexes.
private func compare(_ catalog: Catalog, with believed: [Register], _ secret: ClusterSecret?) throws
{
    var whole = CatalogBuilder(eras: Eras(believed))
    for register in believed { whole.sort(register) }
    if let secret { whole.build(secret) }
    let tenants: [KnownTenant] = whole.tenants.values.map(KnownTenant.init)
        .sorted { $0.id < $1.id }
    let keys: [KnownKey] = whole.limitedKeys.sorted { $0.order < $1.order }

    try #require(catalog.registers.values.count == believed.count)
    try #require(believed.allSatisfy { catalog.registers[$0.name] == $0 })
    try #require(catalog.allTenants.map(text) == tenants.map(text))
    try #require(catalog.keys { _ in true }.map(text) == keys.map(text))
    for id in Author.tenants {
        try #require(catalog.keys(of: id).map(text) == keys.filter { $0.tenant == id }.map(text))
    }
    try #require(catalog.keyExpiries.sorted() == keys.compactMap(\.limits.expiresMillis).sorted())
    try #require(catalog.unusable == whole.unusable.sorted())
    try #require(catalog.sharedSecrets == whole.sharedSecrets)
    try #require(catalog.adminNames == whole.adminNames)
    let isUsable: Bool =
        tenants.contains { !$0.isDeleted && !$0.ring.isEmpty } && keys.contains { !$0.isRevoked }
    try #require(catalog.isUsable == isUsable)
    let traits: [TenantTrait: (KnownTenant) -> Bool] = [
        .active: { !$0.isDeleted }, .erased: { $0.isErased },
        .hasRetention: { !$0.settings.retention.isEmpty },
        .named(Array("t1".utf8)): { $0.name == Array("t1".utf8) },
        .hasSecret("S"): { !$0.isDeleted && $0.secrets["S"] != nil },
        .hasLinkKey(2): { $0.ring.keys.contains { $0.id == 2 } },
    ]
    for (trait, applies) in traits {
        try #require(catalog.tenants(trait).map(\.id) == tenants.filter(applies).map(\.id))
    }
}

@Suite struct CatalogTests {
    @Test("after any sequence of changes it equals a full rebuild", arguments: 1...12)
    func equalsFullRebuild(seed: Int) throws {
        var author = Author(dice: SplitMix(seed: UInt64(seed)))
        let file = try #require(ClusterKeyFile(text: Array(author.key.hex.utf8)))
        var (signatories, heard) = (Signatories(), [Register]())
        var catalog = Catalog(signatories, file, opened: nil)
        // A node that joins may receive the cluster's secret after other settings.
        let foundingStep: Int = 1 + author.dice.below(40)
        var mostTenants: Int = 0
        for step in 1...80 {
            var batch: [Register] = (0...author.dice.below(3)).map { _ in author.next(step: step) }
            if step == foundingStep { batch += author.founding }
            heard += batch
            if author.dice.below(2) == 0 {
                _ = signatories.keep(batch) { _ in true }
            } else {
                for register in batch where signatories.refuses(register, isSigned: true) == nil {
                    signatories.keep(register)
                }
            }
            let previous = (catalog: catalog, changed: signatories.takeChanged())
            catalog = Catalog(signatories, file, opened: catalog.secret, previous: previous)

            var restarted = Signatories()
            _ = restarted.keep(heard) { _ in true }
            try #require(restarted.believed == signatories.believed, "step \(step)")
            let believed: [Register] = restarted.believed.values
                .sorted { $0.name.lexicographicallyPrecedes($1.name) }
            let secret: ClusterSecret? = step >= foundingStep ? author.secret : nil
            try compare(catalog, with: believed, secret)
            if step % 20 == 0 {
                try compare(Catalog(restarted, file, opened: nil), with: believed, secret)
            }
            mostTenants = max(mostTenants, catalog.allTenants.count)
        }
        #expect(mostTenants >= 2)
    }

    @Test("new topics, labels and link secrets give the tenant that a rebuild gives")
    func updatesEqualRebuild() throws {
        let author = Author(dice: SplitMix(seed: 1))
        let file = try #require(ClusterKeyFile(text: Array(author.key.hex.utf8)))
        let late = try #require(ClusterSecret(restoring: Author.bytes(2)))
        let (id, stream) = (Author.tenants[0], StreamID(raw: 1))
        func sealed(_ value: [UInt8], _ use: ClusterSecret.Purpose, _ make: ([UInt8]) -> Setting)
            -> Setting
        {
            make(author.secret.seal(value, for: use, register: make([]).registerName))
        }
        let scope = Scope(stream: stream, topic: TopicID(raw: 2))
        var settings: [Setting] = [
            sealed(author.secret.pepper(of: id), .pepper) {
                .tenant(id, name: "shop", sealedPepper: $0)
            },
            sealed(late.tokenMaster(of: id, id: 1).bytes, .tokenMaster) {
                .tokenKey(id, id: 1, createdSeconds: 1, sealedMaster: $0)
            },
            .stream(id, stream, name: "news", streamClass: .marketing),
            .topic(id, stream, TopicID(raw: 2), name: "twice"),
            .topic(id, stream, TopicID(raw: 1), name: "twice"),
            .deletion(TenantItem(id, stream, TopicID(raw: 3)), id: 1),
            .topic(id, stream, TopicID(raw: 3), name: "deleted"),
            .tenantValue(id, .labels(scope, json: Array(#"{"hidden":true}"#.utf8))),
        ]
        for number in 1...3 {
            let setting: Setting = sealed(Author.bytes(number), .linkSecret) {
                .linkSecret(id: UInt64(number), createdMillis: 1, isBackedUp: true, sealed: $0)
            }
            settings.append(setting)
        }
        var signatories = Signatories()
        _ = signatories.keep(author.founding) { _ in true }
        var catalog = Catalog(signatories, file, opened: nil)
        for setting in settings {
            signatories.keep(author.signed(setting, by: Author.founder, 1, final: false))
            let previous = (catalog: catalog, changed: signatories.takeChanged())
            catalog = Catalog(signatories, file, opened: catalog.secret, previous: previous)
            let rebuilt = Catalog(signatories, file, opened: nil)
            #expect(text(of: catalog.tenant(id)) == text(of: rebuilt.tenant(id)))
        }
        #expect(catalog.tenant(id)?.linkSecretIDs == [2])
    }

    @Test("retiring an admin key rebuilds no tenant, whichever signer wins", arguments: [1, 2])
    func keepsSignedAgain(retired: Int) throws {
        let author = Author(dice: SplitMix(seed: 1))
        let file = try #require(ClusterKeyFile(text: Array(author.key.hex.utf8)))
        let (old, new): ([UInt8], [UInt8]) = (Author.bytes(retired), Author.bytes(3 - retired))
        let roster = Roster(founder: Author.founder, admins: [old, new])
        let id: TenantID = Author.tenants[0]
        let name: [UInt8] = Setting.tenant(id, name: "shop", sealedPepper: []).registerName
        let pepper = author.secret.seal(author.secret.pepper(of: id), for: .pepper, register: name)
        let shop = Setting.tenant(id, name: "shop", sealedPepper: pepper)
        let first: [Register] = [
            author.signed(.signers(roster), by: Author.root, 1, final: false),
            author.signed(shop, by: old, 1, final: false),
        ]
        var signatories = Signatories()
        _ = signatories.keep(author.founding + first) { _ in true }
        _ = signatories.takeChanged()
        let before = Catalog(signatories, file, opened: nil)
        let tenant: KnownTenant = try #require(before.tenant(id))

        signatories.keep(author.signed(shop, by: new, 1, final: false))
        let next = Setting.signers(roster.retiring(old))
        signatories.keep(author.signed(next, by: Author.root, 2, final: false))
        let previous = (catalog: before, changed: signatories.takeChanged())
        let after = Catalog(signatories, file, opened: before.secret, previous: previous)

        #expect(after.tenant(id) === tenant && after.registers[name]?.author == new)
        #expect(signatories.resting(on: new, atMost: 2).batch.map(\.register.name) == [name])
    }

    @Test("a change rebuilds only its owner, and leaves the earlier catalog as it was")
    func sharesTheRest() throws {
        let node = try FakeNode()
        for name in ["shop", "blog"] { node.send(.post, "/v1/tenants", #"{"name":"\#(name)"}"#) }
        let before: Catalog = node.catalog
        let shop = try #require(before.tenant(named: Array("shop".utf8)))
        let blog = try #require(before.tenant(named: Array("blog".utf8)))

        node.send(.post, "/v1/keys", #"{"tenant":"shop","name":"k","scopes":["check"]}"#)
        let meter: KeyMeter = try #require(node.catalog.key(of: shop.id, named: "k")).meter
        node.send(.post, "/v1/streams", #"{"tenant":"blog","name":"news"}"#)

        #expect(node.catalog.tenant(shop.id) === shop)
        #expect(node.catalog.key(of: shop.id, named: "k")?.meter === meter)
        #expect(node.catalog.tenant(blog.id)?.streams.all.count == 1)
        #expect(before.tenant(blog.id) === blog && before.key(of: shop.id, named: "k") == nil)
    }
}
