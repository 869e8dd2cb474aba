// The catalog: what the registers add up to, ready for a serving loop to look things up in.
//
// The node loop builds a fresh one whenever a register changes and posts it to every loop before
// the change is acknowledged. It never changes after that, so loops read it without a lock. Secrets
// are opened here and live in memory only. Only the meters of API keys change (KeyMeter.swift).
//
// A new catalog shares the unchanged tenants and API keys with the one before it
// (SettingOwner.swift), so the cost of a change does not depend on the number of tenants.

package import Address
package import Cluster
package import FunctionHost
package import NodeAPI
package import Storage
package import Suppression
package import Token
package import Wire

/// A topic of a stream.
package struct KnownTopic: Sendable {
    package let id: TopicID
    package let name: [UInt8]
    package let isDeleted: Bool
}

/// A stream of a tenant.
package struct KnownStream: Sendable {
    package let id: StreamID
    package let name: [UInt8]
    package let streamClass: StreamClass
    package let isDeleted: Bool
    package var topics: NameTable<KnownTopic> = NameTable()
}

/// An API key.
package struct KnownKey: Sendable {
    package let tenant: TenantID
    package let name: String
    package let hash: [UInt8]
    /// What it may do now.
    package let scopes: KeyScopes
    /// Functions, for the scope `deploy`.
    package let deploys: DeployRight?
    /// What it may do once the cluster's restore is accepted.
    package let asleep: KeyScopes
    package let isRevoked: Bool
    /// The node withholds the cluster's state from this key.
    package let isTenantOnly: Bool
    package internal(set) var limits: KeyLimits = KeyLimits()
    package internal(set) var meter: KeyMeter = KeyMeter()

    package init(
        tenant: TenantID,
        name: String,
        hash: [UInt8],
        scopes: KeyScopes,
        deploys: DeployRight?,
        asleep: KeyScopes,
        isRevoked: Bool,
        isTenantOnly: Bool = false
    ) {
        self.tenant = tenant
        self.name = name
        self.hash = hash
        self.scopes = scopes
        self.deploys = deploys
        self.asleep = asleep
        self.isRevoked = isRevoked
        self.isTenantOnly = isTenantOnly
    }

    /// What `Catalog.key(principal:)` finds it by later.
    package var principal: UInt64 { CatalogBuilder.prefix(hash) }
}

/// Somebody who deploys functions.
package struct KnownDeployer: Sendable {
    package let publicKey: [UInt8]
    package let name: String
    package let isRevoked: Bool
}

/// A version of a function that no node may run.
package struct KnownBan: Sendable {
    package let digest: ArtifactDigest
    /// The function.
    package let name: String
}

/// The newest seal of the history, as an admin has told it.
package struct LedgerHead: Equatable, Sendable {
    package let number: UInt64
    package let hash: [UInt8]
    package let sealedMillis: UInt64

    package init(number: UInt64, hash: [UInt8], sealedMillis: UInt64) {
        self.number = number
        self.hash = hash
        self.sealedMillis = sealedMillis
    }
}

/// What the registers say of a legal sender, while they are read.
struct TenantParts: Sendable {
    let id: TenantID
    let name: [UInt8]
    let isDeleted: Bool
    var deletions: Deletions
    let digester: Digester
    var ring: TokenKeyRing
    var streams: NameTable<KnownStream> = NameTable()
    var secrets: [String: [UInt8]] = [:]
    var linkSecretIDs: Set<UInt64> = []
    var settings: TenantSettings = TenantSettings()
    var domainRules: DomainRules = .off
    var isErased: Bool = false
    var linkMasters: [UInt32: TokenMaster] = [:]

    mutating func addTopic(_ topic: TopicID, named name: [UInt8], to stream: StreamID) {
        let isDeleted: Bool = deletions.state(of: TenantItem(id, stream, topic)) != .present
        let entry = KnownTopic(id: topic, name: name, isDeleted: isDeleted)
        // Only the name: holding the stream would make `update` copy all its topics.
        guard let parent = streams.first(where: { $0.id == stream })?.name else { return }
        streams.update(parent) { $0.topics.set(entry, name: name) }
    }
}

/// A legal sender with everything that its requests need.
///
/// A class: as a value it is 400 bytes and ten references, copied several times a request.
package final class KnownTenant: Sendable {
    package let id: TenantID
    package let name: [UInt8]
    package let isDeleted: Bool
    /// Of the tenant, its streams and its topics.
    package let deletions: Deletions
    package let digester: Digester
    package let ring: TokenKeyRing
    package let streams: NameTable<KnownStream>
    /// What functions may use for it, by name.
    package let secrets: [String: [UInt8]]
    /// The link secrets of which it has a key that was not retired by itself.
    package let linkSecretIDs: Set<UInt64>
    package let settings: TenantSettings
    package let domainRules: DomainRules
    /// An admin has ordered its recipients' data to be erased.
    package let isErased: Bool
    /// What each link key was derived from, by its ID.
    let linkMasters: [UInt32: TokenMaster]

    init(_ parts: TenantParts) {
        id = parts.id
        name = parts.name
        isDeleted = parts.isDeleted
        deletions = parts.deletions
        digester = parts.digester
        ring = parts.ring
        streams = parts.streams
        secrets = parts.secrets
        linkSecretIDs = parts.linkSecretIDs
        settings = parts.settings
        domainRules = parts.domainRules
        isErased = parts.isErased
        linkMasters = parts.linkMasters
    }

    /// The inverse of `init`.
    var parts: TenantParts {
        TenantParts(
            id: id,
            name: name,
            isDeleted: isDeleted,
            deletions: deletions,
            digester: digester,
            ring: ring,
            streams: streams,
            secrets: secrets,
            linkSecretIDs: linkSecretIDs,
            settings: settings,
            domainRules: domainRules,
            isErased: isErased,
            linkMasters: linkMasters
        )
    }

    /// The hash of an address's domain if checks must read it.
    package func domainHash(of address: borrowing CanonicalAddress) -> Recipient? {
        domainRules == .off ? nil : digester.domain(of: address)
    }

    /// The words for a scope, `*` for a wildcard; nil for an id that no register names.
    package func words(of scope: Scope) -> (stream: [UInt8], topic: [UInt8])? {
        let star = [UInt8(ascii: "*")]
        if scope.stream == .any { return (star, star) }
        guard let stream = streams.first(where: { $0.id == scope.stream }) else { return nil }
        if scope.topic == .any { return (stream.name, star) }
        guard let topic = stream.topics.first(where: { $0.id == scope.topic }) else { return nil }
        return (stream.name, topic.name)
    }
}

/// Entries by name, found from bytes without making a String.
package struct NameTable<Value: Sendable>: Sendable {
    private var byHash: [UInt64: (name: [UInt8], entry: Value)] = [:]

    package var all: [Value] { byHash.values.map(\.entry) }

    /// Takes an entry; two names of one hash cannot both be held, and the first stays.
    mutating func set(_ entry: Value, name: [UInt8]) {
        byHash[SipHash.checksum.hash(name.span)] = (name, entry)
    }

    mutating func update(_ name: [UInt8], _ body: (inout Value) -> Void) {
        let hash = SipHash.checksum.hash(name.span)
        guard let place = byHash.index(forKey: hash), byHash[place].value.name == name else {
            return
        }
        body(&byHash.values[place].entry)
    }

    fileprivate func entry(named name: Span<UInt8>) -> Value? {
        guard let found = byHash[SipHash.checksum.hash(name)], found.name.count == name.count
        else { return nil }
        for i in name.indices where found.name[i] != name[i] { return nil }
        return found.entry
    }

    fileprivate func entry(where matches: (Value) -> Bool) -> Value? {
        byHash.values.first { matches($0.entry) }?.entry
    }
}

// Requests call these from another module. A generic function would look up its type on each call.
extension NameTable<KnownStream> {
    package func find(_ name: Span<UInt8>) -> Value? { entry(named: name) }
    package func first(where matches: (Value) -> Bool) -> Value? { entry(where: matches) }
}

extension NameTable<KnownTopic> {
    package func find(_ name: Span<UInt8>) -> Value? { entry(named: name) }
    package func first(where matches: (Value) -> Bool) -> Value? { entry(where: matches) }
}

/// Everything that the registers say, immutable.
package final class Catalog: Sendable {
    private let settings: OwnedSettings
    /// Public keys of the admins who sign; nil until the founder is known.
    private let signers: [[UInt8]]?
    /// Which cluster keys count here.
    package let clusterKeys: ClusterKeys
    /// Opens the rest; nil until it is known.
    package let secret: ClusterSecret?
    /// What the keys of links are derived from, the oldest first.
    package let linkSecrets: [KnownLinkSecret]
    /// The purged tenants, whose settings and API keys are in no catalog.
    package let purged: PurgeOrders
    private let tenantTable: TenantTable
    private let keyTable: KeyTable
    private let admins: [[UInt8]]
    /// The roles of the admin keys that have one, retired or not, by public key.
    package let adminRoles: [[UInt8]: AdminRole]
    /// The names of admin keys, retired or not, by the leading bits of their hash.
    let adminNames: [UInt64: String]
    package let voters: VoterSet?
    /// The format that the cluster was founded on or last finalized; 0 if no setting says so.
    package let finalizedFormat: UInt16
    /// Under which marks are hashed for digests; nil until the cluster's secret is known.
    package let sketchKey: SketchKey?
    /// Signs statements; nil until the cluster's secret is known.
    package let notary: Notary?
    /// Every key that signs or has signed statements, the oldest first.
    package let receiptKeys: [KnownReceiptKey]
    /// The newest seal of the history; nil before the first.
    package let ledgerHead: LedgerHead?
    /// What links name the cluster by; 0 until its secret is known.
    package let clusterID: UInt64
    /// What functions may use for everybody, by name.
    package let sharedSecrets: [String: [UInt8]]
    /// The names of registers that could not be read or opened.
    private let rejected: [SettingOwner: [String]]
    /// Whose signature makes an artifact worth running.
    package let deployers: [KnownDeployer]
    /// Which version of a function serves, and the generation that says so; no banned one, and
    /// none of an erased or purged tenant.
    package let activations: [(activation: Activation, generation: UInt64)]
    /// The functions that may name the tenant of a suppression, by name.
    package let functionGrants: [String: FunctionGrant]
    /// Below which paths functions may have their own, such as `/pages`.
    package let prefixes: [String]
    /// The same with those that are allowed no more: mail that was sent has links there.
    package let linkRoutes: [FunctionRoute]
    /// Versions that never serve again.
    package let bans: [KnownBan]
    /// Their digests.
    package let banned: Set<ArtifactDigest>
    /// Whether the cluster began again from a copy, and whether that was accepted.
    package let eras: Eras
    /// To whom backups are sealed.
    package let recoveryLocks: [RecoveryLock]
    /// Admin keys of before a restore, which count again once that is accepted.
    package let sleepingAdmins: [[UInt8]]
    /// When a backup was last made; nil for never.
    package let backupMillis: UInt64?
    /// The site keys by their IDs; only full nodes have them.
    package let siteKeys: [UInt32: KnownSiteKey]
    /// On a site that has received its settings: the tenants that its key covers.
    package let siteTenants: SiteTenants?

    /// Builds from registers.
    ///
    /// - Parameters:
    ///   - signatories: say which count.
    ///   - file: opens the cluster secret, which opens the rest.
    ///   - opened: that secret, where a key that is gone has opened it before.
    ///   - previous: the catalog that this one replaces, and the names of all registers that may
    ///     have changed since. Without it everything is built.
    package init(
        _ signatories: Signatories,
        _ file: ClusterKeyFile,
        opened: ClusterSecret?,
        previous: (catalog: Catalog, changed: Set<[UInt8]>)? = nil
    ) {
        let before: Catalog? = previous?.catalog
        let believed: [[UInt8]: Register] = signatories.believed
        var settings: OwnedSettings = before?.settings ?? OwnedSettings()
        var (owners, added) = settings.update(
            previous?.changed ?? Set(believed.keys),
            from: believed
        )
        let shared: [Register] = settings.registers(of: .cluster)
        let clusterKeys = ClusterKeys(file, shared)
        let secret = opened ?? clusterKeys.secret
        var builder = CatalogBuilder(eras: Eras(shared))
        builder.signers = signatories.roster?.admins
        builder.isSite = signatories.trustsUpstream
        let site: SiteProfile? =
            builder.isSite ? believed[SiteProfile.name].flatMap { SiteProfile($0) } : nil
        siteTenants = site?.tenants
        for register in shared { builder.sort(register) }
        if let secret {
            builder.build(secret)
        } else if clusterKeys.isSealed {
            builder.unusable.append("cluster/secret")
        }
        var tenants: TenantTable = before?.tenantTable ?? TenantTable()
        if let before, !before.hasSameBasis(as: builder, secret) {
            owners.formUnion(settings.owners)
        } else if let before, builder.linkSecrets.count > before.linkSecrets.count {
            let newCount: Int = builder.linkSecrets.count - before.linkSecrets.count
            for old in before.allTenants {
                if let new = old.adopting(builder.linkSecrets, newCount: newCount) {
                    tenants.set(new, for: old.id)
                } else {
                    owners.insert(.tenant(old.id))
                }
            }
        }
        for (owner, registers) in added where !owners.contains(owner) {
            if case .tenant(let id) = owner, let new = tenants.byID[id]?.adding(registers) {
                tenants.set(new, for: id)
            } else {
                owners.insert(owner)
            }
        }
        var keys: KeyTable = before?.keyTable ?? KeyTable()
        var rejected: [SettingOwner: [String]] = before?.rejected ?? [:]
        rejected[.cluster] = builder.unusable
        var built: [(id: TenantID, tenant: KnownTenant?)] = []
        for owner in owners where owner != .cluster {
            let part: CatalogBuilder = builder.part(settings.registers(of: owner), secret)
            rejected[owner] = part.unusable.isEmpty ? nil : part.unusable
            if case .tenant(let id) = owner {
                built.append((id, part.tenants[id].map(KnownTenant.init)))
                continue
            }
            var key: KnownKey? = part.limitedKeys.first
            if let principal = key?.principal, let earlier = before?.keyTable.byPrincipal[principal]
            {
                key?.continueMeter(of: earlier)
            }
            keys.set(key, for: owner)
        }
        for (id, tenant) in built.sorted(by: { $0.id < $1.id }) { tenants.set(tenant, for: id) }
        self.settings = settings
        tenantTable = tenants
        keyTable = keys
        self.rejected = rejected
        self.clusterKeys = clusterKeys
        self.secret = secret
        signers = signatories.roster?.admins
        linkSecrets = builder.linkSecrets
        admins = builder.admins
        adminRoles = builder.adminRoles
        adminNames = builder.adminNames
        voters = builder.voters
        finalizedFormat = builder.format
        sketchKey = builder.sketchKey
        receiptKeys = builder.receiptKeys
        notary = builder.receiptKeys.compactMap(\.notary).last
        ledgerHead = builder.ledgerHead
        clusterID = site?.clusterID ?? builder.clusterID
        sharedSecrets = builder.sharedSecrets
        deployers = builder.deployers
        functionGrants = builder.functionGrants
        prefixes = builder.prefixes
        linkRoutes = builder.linkRoutes
        bans = builder.bans
        eras = builder.eras
        recoveryLocks = signatories.recoveryKeys.suffix(1).compactMap { RecoveryLock($0) }
        sleepingAdmins = builder.sleepingAdmins
        backupMillis = builder.backupMillis
        siteKeys = builder.siteKeys
        let banned = Set(builder.bans.map(\.digest))
        self.banned = banned
        let purged: PurgeOrders = signatories.purged
        self.purged = purged
        activations = builder.activations.filter { !tenants.isErasedOwner(of: $0.activation.name) }
            .filter { !purged.containsOwner(ofFunction: $0.activation.name) }
            .map { ($0.activation.without(banned), $0.generation) }
    }

    /// Whether the cluster's settings agree in everything that `CatalogBuilder.part` reads.
    ///
    /// The builder may have further link secrets.
    private func hasSameBasis(as builder: CatalogBuilder, _ secret: ClusterSecret?) -> Bool {
        self.secret == secret && eras.closed == builder.eras.closed
            && linkSecrets.elementsEqual(builder.linkSecrets.prefix(linkSecrets.count)) {
                $0.id == $1.id && $0.isRetired == $1.isRetired && $0.secret == $1.secret
            }
    }

    /// Every register by name, for the next generation of each.
    package var registers: ShardedTable<[UInt8], Register> { settings.byName }

    /// The registers of the cluster, of one tenant or of one API key, ordered by name.
    package func registers(of owner: SettingOwner) -> [Register] { settings.registers(of: owner) }

    /// Registers that could not be read or opened, by name, for the log.
    package var unusable: [String] { rejected.values.joined().sorted() }

    /// When API keys expire, in milliseconds since 1970.
    package var keyExpiries: [UInt64] { Array(keyTable.expiries.values) }

    /// The API keys that have an expiry time and are not revoked, ordered by tenant and name.
    package var expiringKeys: [KnownKey] {
        keyTable.expiries.keys.compactMap { key(principal: $0) }.sorted { $0.order < $1.order }
    }

    /// Their digests in hexadecimal digits.
    package var bannedWords: Set<String> { Set(banned.map { hexText($0.bytes) }) }

    /// What the registers say of a function.
    package func activation(of name: String) -> (activation: Activation, generation: UInt64)? {
        activations.first { $0.activation.name == name }
    }

    /// Public keys whose signature counts now.
    package var trustedDeployers: [[UInt8]] { deployers.filter { !$0.isRevoked }.map(\.publicKey) }

    /// A tenant that links may still point at, deleted or not.
    package func tenant(_ id: TenantID) -> KnownTenant? { tenantTable.byID[id] }

    /// The tenant of this name, deleted or not.
    package func tenant(named name: [UInt8]) -> KnownTenant? { tenants(.named(name)).first }

    /// The tenant that is not deleted, if the cluster is known to have exactly one.
    package var onlyTenant: KnownTenant? {
        tenantsCount(.active) == 1 && siteTenants?.isLimited != true ? tenants(.active).first : nil
    }

    /// The tenants with a trait, ordered by ID.
    package func tenants(_ trait: TenantTrait, atMost count: Int = .max) -> [KnownTenant] {
        tenantTable.ids(trait).prefix(count).compactMap(tenant)
    }

    package func tenantsCount(_ trait: TenantTrait) -> Int { tenantTable.ids(trait).count }

    package var allTenants: [KnownTenant] { tenants(.exists) }

    /// API keys, revoked or not, ordered by tenant and name; this looks at every key.
    package func keys(where isWanted: (KnownKey) -> Bool) -> [KnownKey] {
        var found: [KnownKey] = []
        keyTable.byPrincipal.forEachValue { if isWanted($0) { found.append($0) } }
        return found.sorted { $0.order < $1.order }
    }

    /// A tenant's API keys, revoked or not, ordered by name.
    package func keys(of tenant: TenantID) -> [KnownKey] {
        (keyTable.ownersByTenant[tenant] ?? []).compactMap { keyTable.byOwner[$0] }
            .filter { (anyKey(principal: $0.principal) ?? $0).order == $0.order }
            .sorted { $0.name < $1.name }
    }

    /// The tenants that are not deleted and may have an announced forwarder, ordered by ID.
    package var forwardingTenants: [KnownTenant] {
        settings.forwardingTenants.sorted().compactMap(tenant).filter { !$0.isDeleted }
    }

    /// A tenant's API key of this name, revoked or not.
    package func key(of tenant: TenantID, named name: String) -> KnownKey? {
        keyTable.byOwner[.key(tenant, name: Array(name.utf8))]
    }

    /// The name of a key's tenant, or `*` for a platform key; nil if the tenant is deleted.
    package func ownerName(of key: KnownKey) -> String? {
        guard key.tenant != .everybody else { return "*" }
        guard let owner = tenant(key.tenant), !owner.isDeleted else { return nil }
        return String(decoding: owner.name, as: UTF8.self)
    }

    /// The API key with this principal, revoked or not.
    func anyKey(principal: UInt64) -> KnownKey? { keyTable.byPrincipal[principal] }

    /// Visits the meter of every API key, revoked or not, with the key's principal.
    package func forEachMeter(_ body: (UInt64, KeyMeter) -> Void) {
        keyTable.byPrincipal.forEachValue { body($0.principal, $0.meter) }
    }

    /// The key whose text hashes to this, if it may be used.
    package func key(hash: [UInt8]) -> KnownKey? {
        guard let found = keyTable.byPrincipal[CatalogBuilder.prefix(hash)], !found.isRevoked,
            constantTimeEqual(found.hash, hash)
        else { return nil }
        return found
    }

    /// Whether a text is an API key that this node has never heard of, not even as revoked.
    package func isUnknownKey(_ text: Span<UInt8>) -> Bool {
        ApiKey(text: text).map { anyKey(principal: CatalogBuilder.prefix($0.hash)) == nil } ?? false
    }

    /// On a site: whether a text may be a valid API key, of a tenant that this node lacks.
    package func siteMayLack(key text: Span<UInt8>) -> Bool {
        guard let siteTenants, let hash: [UInt8] = ApiKey(text: text)?.hash else { return false }
        guard let known = anyKey(principal: CatalogBuilder.prefix(hash)) else {
            return siteTenants.isLimited
        }
        return !known.isRevoked && tenant(known.tenant) == nil
    }

    /// The key that a RESP connection presented at AUTH, if it may still be used.
    ///
    /// - Parameter principal: the leading 64 bits of its hash, as `CatalogBuilder.prefix` has them.
    package func key(principal: UInt64) -> KnownKey? {
        guard let found = keyTable.byPrincipal[principal], !found.isRevoked else { return nil }
        return found
    }

    /// Whoever presents a key that deploys functions.
    package func deployer(_ text: [UInt8]) -> FunctionAsker? {
        guard let key = ApiKey(text: text.span), let known = self.key(hash: key.hash),
            let right = known.deploys, let owner = tenant(known.tenant), !owner.isDeleted,
            let register = registers[
                Setting.key(known.tenant, name: known.name, hash: [], scopes: []).registerName
            ]
        else { return nil }
        return FunctionAsker(key, right, register, tenant: owner)
    }

    /// Whether this key opens the admin port; `adminRoles` may restrict it there.
    package func isAdmin(_ key: AdminKey) -> Bool {
        let hash = key.hash
        return admins.reduce(false) { $0 || constantTimeEqual($1, hash) }
            && signers?.contains(key.publicKey) == true
    }

    /// Before when something may be gone, for each tenant and reason that has a rule.
    package func horizons(nowMillis millis: UInt64) -> [TenantID: [Reason: UInt64]] {
        var all: [TenantID: [Reason: UInt64]] = [:]
        for tenant in tenants(.hasRetention) {
            var horizons = tenant.settings.retention.mapValues { $0.horizon(nowMillis: millis) }
            // Exceptions and first consents follow the rule of the reason that they answer.
            for (reason, horizon) in horizons {
                horizons[reason.exception(toAllMail: false)] = horizon
                horizons[reason.exception(toAllMail: true)] = horizon
            }
            horizons[.consent] = horizons[Reason.consent.answered]
            if tenant.settings.addresses.cutoffMillis > 0 {
                horizons[.storedAddress] = tenant.settings.addresses.horizon(nowMillis: millis)
            }
            all[tenant.id] = horizons
        }
        return all
    }

    /// The format in which the cluster runs; every node raises older data to `oldestLive` alone.
    package var format: UInt16 { max(finalizedFormat, Format.oldestLive) }

    /// Whether the cluster is finalized at a format that has this feature.
    package func has(_ feature: Feature) -> Bool { feature.isAvailable(in: format) }

    /// Refuses a feature while nodes of a release without it may be running.
    package func require(_ feature: Feature) throws(Refused) {
        guard has(feature) else { throw .needsFinalize(feature) }
    }

    /// Whether a sender could use this node at all: tenant, API key and token key are there.
    package var isUsable: Bool { tenantsCount(.usable) > 0 && keyTable.unrevokedCount > 0 }
}

/// Sorts registers by kind first, because topics need their streams and streams their tenants.
package struct CatalogBuilder {
    let eras: Eras
    /// A site has no cluster secret, and receives its keys decrypted.
    var isSite: Bool = false
    var signers: [[UInt8]]?
    var linkSecrets: [KnownLinkSecret] = []
    var sleepingAdmins: [[UInt8]] = []
    var backupMillis: UInt64?
    var tenants: [TenantID: TenantParts] = [:]
    var keys: [UInt64: KnownKey] = [:]
    var admins: [[UInt8]] = []
    var adminRoles: [[UInt8]: AdminRole] = [:]
    var adminNames: [UInt64: String] = [:]
    var voters: VoterSet?
    var format: UInt16 = 0
    var sketchKey: SketchKey?
    var receiptKeys: [KnownReceiptKey] = []
    var keyLimits: [TenantID: [String: KeyLimits]] = [:]
    var ledgerHead: LedgerHead?
    var clusterID: UInt64 = 0
    var sharedSecrets: [String: [UInt8]] = [:]
    var unusable: [String] = []
    var deployers: [KnownDeployer] = []
    var activations: [(activation: Activation, generation: UInt64)] = []
    var functionGrants: [String: FunctionGrant] = [:]
    var prefixes: [String] = []
    var linkRoutes: [FunctionRoute] = []
    var bans: [KnownBan] = []
    var siteKeys: [UInt32: KnownSiteKey] = [:]
    private var deletions: Deletions = Deletions()
    /// The tenants that a sign-up key has created.
    private var signedUp: Set<TenantID> = []
    private var sealedLinkSecrets: [Register] = []
    private var sealedReceiptKeys: [Register] = []
    private var byRank: [[(register: Register, setting: Setting)]] = Array(
        repeating: [],
        count: 4
    )

    /// - Parameter eras: what a key may do depends on them.
    init(eras: Eras) { self.eras = eras }

    /// The API keys with their limits.
    var limitedKeys: [KnownKey] {
        keys.values.map { key in
            var key: KnownKey = key
            key.limits = keyLimits[key.tenant]?[key.name] ?? KeyLimits()
            return key
        }
    }

    /// Builds a tenant or an API key from its registers, under the settings of this builder.
    func part(_ registers: [Register], _ secret: ClusterSecret?) -> CatalogBuilder {
        var part = CatalogBuilder(eras: eras)
        part.linkSecrets = linkSecrets
        part.isSite = isSite
        for register in registers { part.sort(register) }
        if secret != nil || isSite { part.addByRank(secret) }
        return part
    }

    package static func prefix(_ hash: [UInt8]) -> UInt64 {
        hash.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    mutating func sort(_ register: Register) {
        let setting: Setting
        do {
            guard let known = try Setting(register) else { return }
            setting = known
        } catch { return reject(register) }
        deletions.learn(setting, final: register.final)
        switch setting {
        case .linkSecret: sealedLinkSecrets.append(register)
        case .receiptKey: sealedReceiptKeys.append(register)
        case .keyLimits(let tenant, let name, let limits):
            keyLimits[tenant, default: [:]][name] = limits
        case .recoveryClaim, .deletion, .tenantClaim, .signUpKey: break
        case .voters(let set): voters = set
        case .format(let number): format = number
        case .admin(let publicKey, let hash, let name, let role):
            adminRoles[publicKey] = role
            adminNames[CatalogBuilder.prefix(hash)] = name
            guard signers?.contains(publicKey) == true else { return }
            if eras.isAsleep(register) {
                sleepingAdmins.append(publicKey)
            } else {
                admins.append(hash)
            }
        case .backup(let millis): backupMillis = millis
        case .siteKey(let key): siteKeys[key.id] = KnownSiteKey(key: key, isRevoked: register.final)
        case .action: break
        case .era, .accept, .clusterSecret, .clusterKey, .recovery, .signers: break
        case .key(let tenant, let name, let hash, let scopes, let right, let isTenantOnly):
            // What was revoked after the copy was made must not lift anything again.
            let awake = eras.isAsleep(register) ? scopes.intersection(.harmless) : scopes
            keys[CatalogBuilder.prefix(hash)] = KnownKey(
                tenant: tenant,
                name: name,
                hash: hash,
                scopes: awake,
                deploys: awake.contains(.deploy) ? right : nil,
                asleep: scopes.subtracting(awake),
                isRevoked: register.final,
                isTenantOnly: isTenantOnly
            )
        case .deployer(let publicKey, let name):
            deployers.append(
                KnownDeployer(publicKey: publicKey, name: name, isRevoked: register.final)
            )
        case .function(let activation): activations.append((activation, register.generation))
        case .functionGrant(let name, let grant): functionGrants[name] = grant
        case .prefix(let path, let isAllowed):
            if let route = FunctionRoute(path + "/*") { linkRoutes.append(route) }
            if isAllowed { prefixes.append(path) }
        case .ban(let digest, let name): bans.append(KnownBan(digest: digest, name: name))
        case .ledger(let number, let head, let millis):
            ledgerHead = LedgerHead(number: number, hash: head, sealedMillis: millis)
        case .tenantValue, .domainRules, .erased: byRank[1].append((register, setting))
        case .tenant: byRank[0].append((register, setting))
        case .stream: byRank[1].append((register, setting))
        case .topic: byRank[2].append((register, setting))
        case .tokenKey, .secret: byRank[3].append((register, setting))
        }
    }

    mutating func build(_ secret: ClusterSecret) {
        linkSecrets = [KnownLinkSecret](sealedLinkSecrets, secret)
        sketchKey = SketchKey(bytes: secret.derivedKey("sketch-1"))
        receiptKeys = KnownReceiptKey.all(in: sealedReceiptKeys, secret)
        clusterID = CatalogBuilder.prefix(secret.derivedKey("cluster-id-1")) | 1
        addByRank(secret)
    }

    private mutating func addByRank(_ secret: ClusterSecret?) {
        for (register, setting) in byRank.joined() {
            do { try add(register, setting, secret) } catch { reject(register) }
        }
    }

    private mutating func add(
        _ register: Register,
        _ setting: Setting,
        _ secret: ClusterSecret?
    ) throws(TokenError) {
        switch setting {
        case .tenant(let id, let name, let sealed, let creator):
            // Under another ID, a sign-up key's tenant or stream could hide the real one.
            if !creator.isEmpty {
                guard (try? Names.tenantID(name)) == id else { throw .malformed }
                signedUp.insert(id)
            }
            let opened = try secret?.open(sealed, for: .pepper, register: register.name) ?? sealed
            guard let pepper = Pepper(opened) else { throw .malformed }
            tenants[id] = TenantParts(
                id: id,
                name: Array(name.utf8),
                isDeleted: isDeleted(TenantItem(id)),
                deletions: deletions,
                digester: Digester(pepper),
                ring: TokenKeyRing(
                    tenant: id,
                    secret: secret,
                    later: linkSecrets.dropFirst().map(\.secret)
                )
            )
        case .keyLimits, .receiptKey, .recoveryClaim, .deletion, .tenantClaim, .signUpKey: break
        case .stream(let tenant, let id, let name, let streamClass):
            if signedUp.contains(tenant), (try? Names.streamID(of: tenant, name)) != id {
                throw .malformed
            }
            let entry = KnownStream(
                id: id,
                name: Array(name.utf8),
                streamClass: streamClass,
                isDeleted: isDeleted(TenantItem(tenant, id))
            )
            tenants[tenant]?.streams.set(entry, name: entry.name)
        case .topic(let tenant, let stream, let id, let name):
            tenants[tenant]?.addTopic(id, named: Array(name.utf8), to: stream)
        case .tokenKey(let tenant, let id, let createdSeconds, let sealed):
            guard let secret else {
                let key: TokenKey? = TokenKey(
                    id: id,
                    createdSeconds: createdSeconds,
                    isRetired: register.final,
                    siteParts: sealed,
                    tenant: tenant
                )
                guard let key else { throw .malformed }
                return tenants[tenant]?.ring.add(key) ?? ()
            }
            let opened = try secret.open(sealed, for: .tokenMaster, register: register.name)
            guard let master = TokenMaster(opened) else { throw .malformed }
            tenants[tenant]?.linkMasters[id] = master
            let origin: KnownLinkSecret? =
                linkSecrets.origin(of: master, tenant, id: id, createdSeconds: createdSeconds)
            if let origin, !register.final { tenants[tenant]?.linkSecretIDs.insert(origin.id) }
            tenants[tenant]?.ring.add(
                TokenKey(
                    id: id,
                    createdSeconds: createdSeconds,
                    isRetired: register.final || origin?.isRetired == true,
                    master: master,
                    tenant: tenant
                )
            )
        case .secret(let tenant, let name, let sealed):
            guard !sealed.isEmpty, let secret else { return }
            let opened = try secret.open(sealed, for: .functionSecret, register: register.name)
            if tenant == .everybody {
                sharedSecrets[name] = opened
            } else {
                tenants[tenant]?.secrets[name] = opened
            }
        case .domainRules(let tenant, let stage):
            let reached: DomainRules = max(stage, tenants[tenant]?.domainRules ?? .off)
            tenants[tenant]?.domainRules = reached
        case .tenantValue(let tenant, let value):
            do throws(Refused) { try tenants[tenant]?.settings.adopt(value) } catch {
                throw .malformed
            }
        case .erased(let tenant): tenants[tenant]?.isErased = true
        case .ledger, .action, .functionGrant, .siteKey: break
        case .key, .admin, .clusterSecret, .voters, .format, .deployer, .function, .ban,
            .prefix, .recovery, .backup, .era, .accept, .clusterKey, .linkSecret, .signers:
            break
        }
    }

    private func isDeleted(_ item: TenantItem) -> Bool { deletions.state(of: item) != .present }

    private mutating func reject(_ register: Register) {
        unusable.append(String(decoding: register.name, as: UTF8.self))
    }
}

extension Eras {
    /// What these registers say of them.
    package init(_ registers: some Sequence<Register>) {
        self.init()
        let names = ["era/", "accept/"].map { Array($0.utf8) }
        for register in registers where names.contains(where: { register.name.starts(with: $0) }) {
            do { if let setting = try Setting(register) { learn(setting) } } catch { continue }
        }
    }
}

extension KeyScopes {
    /// What restored keys may do before the restore is accepted: nothing that lifts or lists.
    static let harmless: KeyScopes = [.check, .suppress, .webhook, .link]
}

extension TenantID {
    /// Under which secrets lie that are no tenant's own; no name hashes to it.
    package static let everybody = TenantID(raw: 0)
}

extension JSONWriter {
    /// The member `ledger`; null before the first seal.
    package mutating func ledger(_ head: LedgerHead?) {
        key("ledger")
        guard let head else { return null() }
        beginObject()
        field("number", head.number)
        field("head", hexText(head.hash))
        key("sealed")
        time(millis: head.sealedMillis)
        endObject()
    }
}
