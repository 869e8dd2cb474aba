// What registers say: tenants, streams, topics, keys, and the secrets that a cluster keeps for
// itself.
//
//     register name                        value, in fields of 16-bit length
//     tenant/T                             name | sealed pepper | creator, after a sign-up
//     tenant-claim/T/K                     as in TenantClaim.swift; final once withdrawn
//     stream/T/S                           name | class u8
//     topic/T/S/P                          name
//     one of these, then /deletion/ID      tenant u64 | stream u32 | topic u32 | id u64
//     key/T/NAME                           hash 32 B | scopes u16 | what it deploys, or u8 1
//     key-limits/T/NAME                    name | as in KeyLimits.swift
//     signup-key/PUBLICKEY                 that key | creator | name, as in SignUpRights.swift
//     domains/T, pages/T and others        as in TenantValue.swift
//     receipt-key/PUBLICKEY                that key | created, milliseconds u64 | sealed seed
//     recovery-claim/K                     as in RecoveryClaim.swift; final once withdrawn
//     token-key/T/K                        created u64 seconds | sealed master
//     admin/PUBLICKEY                      hash, as in AdminRole.swift | name, but for the first
//     cluster/secret                       sealed secret | admins beside the founder, if any
//     cluster-key/K                        id u64 | in use since, milliseconds u64 | sealed secret
//     link-secret/K                        id u64 | created u64 | u8 1 once backed up | sealed
//     site-key/NAME                        as in SiteKey.swift; final once revoked
//     signers/FOUNDER                      as in Roster.swift
//     voters                               as in Voters.swift, then its charter (Charter.swift)
//     format                               u16: written on every disk from now on (upgrade)
//     deployer/PUBLICKEY                   name
//     function/NAME                        digest 0 or 32 B | previous digest 0 or 32 B | more
//     ledger                               number u64 | head 32 B | when, milliseconds u64
//     domain-rules/T/N                     stage N u8: 1 checks read them, 2 they may be written
//     erased/T                             nothing but T: the deleted tenant's data is erased
//     ban/DIGEST                           digest 32 B | name of the function
//     grant/NAME                           as in FunctionGrant.swift
//     secret/T/NAME                        name | sealed value, empty for one that is no more
//     prefix/PATH                          path | u8 1, or 0 for one that is allowed no more
//     recovery/PUBLICKEY                   that key | both public halves of the one it names
//     backup                               when it was made, milliseconds u64
//     era/E                                number u32 | whole until, milliseconds u64
//     accept/E                             number u32
//     action/K                             id u64 | what an admin did, for the audit log
//
// T, S, P, K are ids in hex. Secrets lie here only sealed (DESIGN 8). `final` on a register means
// deleted or revoked, for ever; the value stays, because old links and old marks still point at it.
// Deletions that can be undone have their own registers (Deletions.swift).

public import Suppression

/// What an API key may do.
public struct KeyScopes: OptionSet, Equatable, Sendable {
    /// One bit a scope, as on disk.
    public let rawValue: UInt16

    /// Wraps stored bits.
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// Ask.
    public static let check = KeyScopes(rawValue: 1)
    /// Write suppressions, and read what stands against an address.
    public static let suppress = KeyScopes(rawValue: 2)
    /// Lift, with evidence.
    public static let consent = KeyScopes(rawValue: 4)
    /// Bulk writes.
    public static let bulkImport = KeyScopes(rawValue: 8)
    /// Bulk reads.
    public static let export = KeyScopes(rawValue: 16)
    /// Mint links.
    public static let link = KeyScopes(rawValue: 32)
    /// Deploy functions that the key names; a scope that stands alone.
    public static let deploy = KeyScopes(rawValue: 64)

    /// Follow who opts out.
    public static let changes = KeyScopes(rawValue: 128)
    /// Look at the console: the cluster's state, the own tenant's people and lists.
    public static let view = KeyScopes(rawValue: 256)
    /// As `view`, and suppress and resubscribe the own tenant's recipients there.
    public static let support: KeyScopes = KeyScopes(rawValue: 512)
    /// Read one address's history; unlike `suppress`, it can neither write nor erase.
    public static let history: KeyScopes = KeyScopes(rawValue: 8_192)
    /// Call functions that suppress; unlike `suppress`, it can neither read nor erase.
    public static let webhook: KeyScopes = KeyScopes(rawValue: 1_024)
    /// Read one address's suppressions, and remove all but legal blocks and erasures.
    public static let resubscribe: KeyScopes = KeyScopes(rawValue: 2_048)
    /// Read and backfill stored addresses; no other scope implies it.
    public static let addresses: KeyScopes = KeyScopes(rawValue: 4_096)
    /// Create starter tenants, and brand them.
    public static let signUp: KeyScopes = KeyScopes(rawValue: 16_384)
    /// Read the change feed of all tenants.
    public static let feed: KeyScopes = KeyScopes(rawValue: 32_768)
    /// The scopes of platform keys, which belong to no tenant and have exactly one scope.
    public static let platform: KeyScopes = [.signUp, .feed]

    /// Every scope with its word.
    public static let words: [(scope: KeyScopes, word: String)] = [
        (.check, "check"), (.suppress, "suppress"), (.consent, "consent"),
        (.bulkImport, "import"), (.export, "export"), (.link, "link"), (.deploy, "deploy"),
        (.changes, "changes"), (.view, "view"), (.support, "support"), (.webhook, "webhook"),
        (.resubscribe, "resubscribe"), (.addresses, "addresses"), (.history, "history"),
        (.signUp, "signup"), (.feed, "feed"),
    ]

    /// All that senders need.
    public static let all = KeyScopes(rawValue: 191)

    /// Reads words; nil when one is unknown or none is given.
    public init?(words: [String]) {
        var scopes: KeyScopes = []
        for word in words {
            guard let known = KeyScopes.words.first(where: { $0.word == word }) else { return nil }
            scopes.formUnion(known.scope)
        }
        guard !scopes.isEmpty else { return nil }
        self = scopes
    }

    /// The words, in a fixed order.
    public var words: [String] { KeyScopes.words.filter { contains($0.scope) }.map(\.word) }
}

/// A register with its meaning.
public enum Setting: Equatable, Sendable {
    /// A legal sender; the pepper is sealed under the cluster secret.
    ///
    /// `creator` is empty unless a sign-up key has created the tenant.
    case tenant(TenantID, name: String, sealedPepper: [UInt8], creator: [UInt8] = [])
    /// A request is about to create a tenant. Since format 7.
    case tenantClaim(TenantClaim)
    /// The signing half of a sign-up key, and the `creator` of its tenants. Since format 7.
    case signUpKey(publicKey: [UInt8], creator: [UInt8], name: String)
    /// A class of mail.
    case stream(TenantID, StreamID, name: String, streamClass: StreamClass)
    /// A list inside a stream.
    case topic(TenantID, StreamID, TopicID, name: String)
    /// One deletion of a tenant, stream or topic; final once it is undone. Since format 5.
    case deletion(TenantItem, id: UInt64)
    /// An API key by the hash of its text.
    ///
    /// `isTenantOnly` withholds the cluster's state from a console key. Since format 8.
    case key(
        TenantID,
        name: String,
        hash: [UInt8],
        scopes: KeyScopes,
        deploys: DeployRight? = nil,
        isTenantOnly: Bool = false
    )
    /// When an API key expires, and its rate limit. Since format 4.
    case keyLimits(TenantID, name: String, KeyLimits)
    /// A key that signs receipts, sealed under the cluster secret. Since format 4.
    case receiptKey(publicKey: [UInt8], createdMillis: UInt64, sealed: [UInt8])
    /// A request is about to name the next recovery key. Since format 4.
    case recoveryClaim(RecoveryClaim)
    /// A master from which link-token keys are derived, sealed under the cluster secret.
    case tokenKey(TenantID, id: UInt32, createdSeconds: UInt64, sealedMaster: [UInt8])
    /// An admin, by public key and by the hash of the bearer text; the first key has no name.
    case admin(publicKey: [UInt8], hash: [UInt8], name: String = "", role: AdminRole? = nil)
    /// The cluster secret, sealed under the first cluster key, and who signs beside the founder.
    case clusterSecret(sealed: [UInt8], admins: [[UInt8]] = [])
    /// The cluster secret under a later cluster key; final and empty for one that is retired.
    case clusterKey(id: UInt64, usedMillis: UInt64, sealed: [UInt8])
    /// What token masters are derived from, in the place of the cluster secret that seals it.
    case linkSecret(id: UInt64, createdMillis: UInt64, isBackedUp: Bool, sealed: [UInt8])
    /// The key of a group of cache nodes that lack the cluster key. Since format 9.
    case siteKey(SiteKey)
    /// The admin keys that sign.
    case signers(Roster)
    /// The voters in force.
    case voters(VoterSet)
    /// The format of disks that every member reads.
    case format(UInt16)
    /// Somebody whose signature makes an artifact worth running, by public key.
    case deployer(publicKey: [UInt8], name: String)
    /// The version of a function that serves.
    case function(Activation)
    /// What functions may use and nobody reads: a tenant's, or everybody's under tenant 0.
    case secret(TenantID, name: String, sealed: [UInt8])
    /// A version that serves no more, on any node; `name` is what it was a version of.
    case ban(ArtifactDigest, name: String)
    /// A function may name the tenant of a suppression; nil once withdrawn. Since format 7.
    case functionGrant(name: String, FunctionGrant?)
    /// Functions may have paths of their own below this one, such as `/pages`.
    case prefix(String, isAllowed: Bool)
    /// The newest seal of the history.
    case ledger(number: UInt64, head: [UInt8], sealedMillis: UInt64)
    /// One value of a tenant setting.
    case tenantValue(TenantID, TenantValue)
    /// A stage of enabling a tenant's domain rules. Since format 4.
    case domainRules(TenantID, DomainRules)
    /// Nodes keep no evidence, external IDs or history of this deleted tenant. Since format 4.
    case erased(TenantID)
    /// The recovery key, by both public halves, that the founder or the one before it names.
    case recovery(after: [UInt8], key: [UInt8])
    /// When a backup was last made and proved.
    case backup(madeMillis: UInt64)
    /// The cluster began again from a copy that has everything up to a moment (Era.swift).
    case era(Era, wholeMillis: UInt64)
    /// An operator has accepted what that era may lack.
    case accept(Era)
    /// An admin action that changes no setting, such as an eviction, for the audit log.
    case action(id: UInt64, words: String)

    /// The register that names the voters.
    static let votersName = Array("voters".utf8)

    /// The name of the register that holds it.
    public var registerName: [UInt8] {
        let text =
            switch self {
            case .tenant(let tenant, _, _, _): "tenant/" + hexText(tenant.raw)
            case .tenantClaim(let claim):
                "tenant-claim/\(hexText(claim.tenant.raw))/\(hexText(claim.id))"
            case .signUpKey(let publicKey, _, _): "signup-key/" + hexText(publicKey)
            case .stream(let tenant, let stream, _, _):
                "stream/" + hexText(tenant.raw) + "/" + hexText(stream.raw)
            case .topic(let tenant, let stream, let topic, _):
                "topic/" + hexText(tenant.raw) + "/" + hexText(stream.raw) + "/"
                    + hexText(topic.raw)
            case .deletion(let item, let id): item.registerName + "/deletion/" + hexText(id)
            case .key(let tenant, let name, _, _, _, _): "key/" + hexText(tenant.raw) + "/" + name
            case .keyLimits(let tenant, let name, _):
                "key-limits/" + hexText(tenant.raw) + "/" + name
            case .receiptKey(let publicKey, _, _): "receipt-key/" + hexText(publicKey)
            case .recoveryClaim(let claim): "recovery-claim/" + hexText(claim.id)
            case .tokenKey(let tenant, let id, _, _):
                "token-key/" + hexText(tenant.raw) + "/" + hexText(id)
            case .admin(let publicKey, _, _, _): "admin/" + hexText(publicKey)
            case .clusterSecret: "cluster/secret"
            case .clusterKey(let id, _, _): "cluster-key/" + hexText(id)
            case .linkSecret(let id, _, _, _): "link-secret/" + hexText(id)
            case .siteKey(let key): "site-key/" + key.name
            case .signers(let roster): "signers/" + hexText(roster.founder)
            case .voters: String(decoding: Setting.votersName, as: UTF8.self)
            case .format: "format"
            case .deployer(let publicKey, _):
                "deployer/" + hexText(publicKey)
            case .function(let activation): "function/" + activation.name
            case .secret(let tenant, let name, _): "secret/" + hexText(tenant.raw) + "/" + name
            case .ban(let digest, _): "ban/" + hexText(digest.bytes)
            case .functionGrant(let name, _): "grant/" + name
            case .ledger: "ledger"
            case .domainRules(let tenant, let stage):
                "domain-rules/\(hexText(tenant.raw))/\(stage.rawValue)"
            case .tenantValue(let tenant, let value): value.registerName(of: tenant)
            case .erased(let tenant): "erased/" + hexText(tenant.raw)
            // The path begins with the slash.
            case .prefix(let path, _): "prefix" + path
            case .recovery(let after, _): "recovery/" + hexText(after)
            case .backup: "backup"
            case .action(let id, _): "action/" + hexText(id)
            case .era(let era, _): "era/" + hexText(era.number)
            case .accept(let era): "accept/" + hexText(era.number)
            }
        return Array(text.utf8)
    }

    /// The bytes of the register's value.
    public var value: [UInt8] {
        var out: [UInt8] = []
        switch self {
        case .tenant(let tenant, let name, let pepper, let creator):
            out.append(bigEndian: tenant.raw)
            out.append(field: Array(name.utf8))
            out.append(field: pepper)
            if !creator.isEmpty { out.append(field: creator) }
        case .tenantClaim(let claim): claim.encode(into: &out)
        case .siteKey(let key): key.encode(into: &out)
        case .signUpKey(let publicKey, let creator, let name):
            out.append(field: publicKey)
            out.append(field: creator)
            out.append(field: Array(name.utf8))
        case .stream(let tenant, let stream, let name, let streamClass):
            out.append(bigEndian: tenant.raw)
            out.append(bigEndian: stream.raw)
            out.append(field: Array(name.utf8))
            out.append(streamClass.rawValue)
        case .topic(let tenant, let stream, let topic, let name):
            out.append(bigEndian: tenant.raw)
            out.append(bigEndian: stream.raw)
            out.append(bigEndian: topic.raw)
            out.append(field: Array(name.utf8))
        case .deletion(let item, let id):
            out.append(bigEndian: item.tenant.raw)
            out.append(bigEndian: item.scope.stream.raw)
            out.append(bigEndian: item.scope.topic.raw)
            out.append(bigEndian: id)
        case .key(let tenant, let name, let hash, let scopes, let right, let isTenantOnly):
            out.append(bigEndian: tenant.raw)
            out.append(field: Array(name.utf8))
            out.append(field: hash)
            out.append(bigEndian: scopes.rawValue)
            // A release that does not know it stops before.
            right?.encode(into: &out)
            if isTenantOnly { out.append(1) }
        case .keyLimits(let tenant, let name, let limits):
            out.append(bigEndian: tenant.raw)
            out.append(field: Array(name.utf8))
            limits.encode(into: &out)
        case .receiptKey(let publicKey, let createdMillis, let sealed):
            out.append(field: publicKey)
            out.append(bigEndian: createdMillis)
            out.append(field: sealed)
        case .recoveryClaim(let claim): claim.encode(into: &out)
        case .tokenKey(let tenant, let id, let createdSeconds, let master):
            out.append(bigEndian: tenant.raw)
            out.append(bigEndian: id)
            out.append(bigEndian: createdSeconds)
            out.append(field: master)
        case .admin(let publicKey, let hash, let name, let role):
            out.append(field: publicKey)
            out.append(field: hash + (role?.bytes ?? []))
            if !name.isEmpty { out.append(field: Array(name.utf8)) }
        case .clusterSecret(let sealed, let admins):
            out.append(field: sealed)
            if !admins.isEmpty { out.append(keys: admins) }
        case .clusterKey(let id, let usedMillis, let sealed):
            out.append(bigEndian: id)
            out.append(bigEndian: usedMillis)
            out.append(field: sealed)
        case .linkSecret(let id, let createdMillis, let isBackedUp, let sealed):
            out.append(bigEndian: id)
            out.append(bigEndian: createdMillis)
            out.append(isBackedUp ? 1 : 0)
            out.append(field: sealed)
        case .signers(let roster): roster.encode(into: &out)
        case .voters(let voters):
            voters.encode(into: &out)
            if !voters.charter.isEmpty { out.append(field: voters.charter) }
        case .format(let format): out.append(bigEndian: format)
        case .deployer(let publicKey, let name):
            out.append(field: publicKey)
            out.append(field: Array(name.utf8))
        case .function(let activation):
            out.append(field: Array(activation.name.utf8))
            out.append(field: activation.digest?.bytes ?? [])
            out.append(field: activation.previous?.bytes ?? [])
            activation.encodeTrial(into: &out)
        case .secret(let tenant, let name, let sealed):
            out.append(bigEndian: tenant.raw)
            out.append(field: Array(name.utf8))
            out.append(field: sealed)
        case .ban(let digest, let name):
            out.append(field: digest.bytes)
            out.append(field: Array(name.utf8))
        case .functionGrant(let name, let grant):
            out.append(field: Array(name.utf8))
            if let grant { grant.encode(into: &out) } else { out.append(field: []) }
        case .ledger(let number, let head, let sealedMillis):
            out.append(bigEndian: number)
            out.append(field: head)
            out.append(bigEndian: sealedMillis)
        case .domainRules(let tenant, let stage):
            out.append(bigEndian: tenant.raw)
            out.append(stage.rawValue)
        case .tenantValue(let tenant, let value):
            out.append(bigEndian: tenant.raw)
            value.encode(into: &out)
        case .erased(let tenant): out.append(bigEndian: tenant.raw)
        case .prefix(let path, let isAllowed):
            out.append(field: Array(path.utf8))
            out.append(isAllowed ? 1 : 0)
        case .recovery(let after, let key):
            out.append(field: after)
            out.append(field: key)
        case .action(let id, let words):
            out.append(bigEndian: id)
            out.append(field: Array(words.utf8))
        case .backup(let madeMillis): out.append(bigEndian: madeMillis)
        case .era(let era, let wholeMillis):
            out.append(bigEndian: era.number)
            out.append(bigEndian: wholeMillis)
        case .accept(let era): out.append(bigEndian: era.number)
        }
        return out
    }

    /// Reads a register; nil for a kind that this version does not know, which it keeps all the
    /// same.
    public init?(_ register: Register) throws(DecodeError) {
        let kind = register.name.prefix { $0 != UInt8(ascii: "/") }
        var cursor = ByteCursor()
        let bytes = register.value.span
        switch String(decoding: kind, as: UTF8.self) {
        case "tenant" where register.isDeletion, "stream" where register.isDeletion,
            "topic" where register.isDeletion:
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let stream = StreamID(raw: try cursor.u32(bytes))
            let item = TenantItem(tenant, stream, TopicID(raw: try cursor.u32(bytes)))
            self = .deletion(item, id: try cursor.u64(bytes))
        case "tenant":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let name: String = try cursor.name(bytes)
            let pepper: [UInt8] = try cursor.secret(bytes)
            let creator: [UInt8] = cursor.offset < bytes.count ? try cursor.secret(bytes) : []
            self = .tenant(tenant, name: name, sealedPepper: pepper, creator: creator)
        case "tenant-claim": self = .tenantClaim(try TenantClaim(bytes, at: &cursor))
        case "signup-key":
            let publicKey: [UInt8] = try cursor.secret(bytes)
            let creator: [UInt8] = try cursor.secret(bytes)
            guard publicKey.count == 32, creator.count == 32 else { throw .malformed }
            self = .signUpKey(publicKey: publicKey, creator: creator, name: try cursor.name(bytes))
        case "stream":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let stream = StreamID(raw: try cursor.u32(bytes))
            let name = try cursor.name(bytes)
            // A class of a newer version blocks the most (DESIGN 8).
            let streamClass = StreamClass(rawValue: try cursor.u8(bytes)) ?? .marketing
            self = .stream(tenant, stream, name: name, streamClass: streamClass)
        case "topic":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let stream = StreamID(raw: try cursor.u32(bytes))
            let topic = TopicID(raw: try cursor.u32(bytes))
            self = .topic(tenant, stream, topic, name: try cursor.name(bytes))
        case "key":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let name = try cursor.name(bytes)
            let hash = try cursor.secret(bytes)
            let scopes = KeyScopes(rawValue: try cursor.u16(bytes))
            let right = scopes.contains(.deploy) ? try DeployRight(bytes, at: &cursor) : nil
            let hasFlag: Bool = right == nil && cursor.offset < bytes.count
            self = .key(
                tenant,
                name: name,
                hash: hash,
                scopes: scopes,
                deploys: right,
                isTenantOnly: hasFlag ? try cursor.flag(bytes) : false
            )
        case "key-limits":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let name = try cursor.name(bytes)
            self = .keyLimits(tenant, name: name, try KeyLimits(bytes, at: &cursor))
        case "receipt-key":
            let publicKey = try cursor.secret(bytes)
            let created = try cursor.u64(bytes, below: Limits.keyMillisEnd)
            let sealed = try cursor.secret(bytes)
            guard publicKey.count == 32 else { throw .malformed }
            self = .receiptKey(publicKey: publicKey, createdMillis: created, sealed: sealed)
        case "recovery-claim": self = .recoveryClaim(try RecoveryClaim(bytes, at: &cursor))
        case "token-key":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let id = try cursor.u32(bytes)
            let created = try cursor.u64(bytes)
            self = .tokenKey(
                tenant,
                id: id,
                createdSeconds: created,
                sealedMaster: try cursor.field(bytes, limit: Limits.linkKeyPartsBytes)
            )
        case "admin":
            let publicKey = try cursor.secret(bytes)
            let hash = try cursor.secret(bytes)
            let name = cursor.offset < bytes.count ? try cursor.name(bytes) : ""
            let role: AdminRole? = AdminRole(bytes: Array(hash.dropFirst(32)))
            let digest: [UInt8] = Array(hash.prefix(32))
            self = .admin(publicKey: publicKey, hash: digest, name: name, role: role)
        case "cluster":
            let sealed = try cursor.secret(bytes)
            let admins = cursor.offset < bytes.count ? try cursor.keys(bytes) : []
            self = .clusterSecret(sealed: sealed, admins: admins)
        case "cluster-key":
            let id = try cursor.u64(bytes)
            let used = try cursor.u64(bytes, below: Limits.keyMillisEnd)
            self = .clusterKey(id: id, usedMillis: used, sealed: try cursor.secret(bytes))
        case "link-secret":
            let id = try cursor.u64(bytes)
            let created = try cursor.u64(bytes, below: Limits.keyMillisEnd)
            let isBackedUp = try cursor.flag(bytes)
            self = .linkSecret(
                id: id,
                createdMillis: created,
                isBackedUp: isBackedUp,
                sealed: try cursor.secret(bytes)
            )
        case "site-key": self = .siteKey(try SiteKey(bytes, at: &cursor))
        case "signers": self = .signers(try Roster(bytes, at: &cursor))
        case "voters": self = .voters(try register.voters(at: &cursor))
        case "format": self = .format(try cursor.u16(bytes))
        case "deployer":
            let publicKey = try cursor.secret(bytes)
            self = .deployer(publicKey: publicKey, name: try cursor.name(bytes))
        case "function":
            let name = try cursor.name(bytes)
            let digest = ArtifactDigest(try cursor.secret(bytes))
            let previous = ArtifactDigest(try cursor.secret(bytes))
            let plain = Activation(name: name, digest: digest, previous: previous)
            self = .function(try plain.decodingTrial(bytes, at: &cursor))
        case "secret":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            let name = try cursor.name(bytes)
            self = .secret(
                tenant,
                name: name,
                sealed: try cursor.field(bytes, limit: Limits.sealedSettingBytes)
            )
        case "ban":
            guard let digest = ArtifactDigest(try cursor.secret(bytes)) else { throw .malformed }
            self = .ban(digest, name: try cursor.name(bytes))
        case "grant":
            let name: String = try cursor.name(bytes)
            self = .functionGrant(name: name, try FunctionGrant(bytes, at: &cursor))
        case "ledger":
            let number = try cursor.u64(bytes)
            let head = try cursor.secret(bytes)
            self = .ledger(number: number, head: head, sealedMillis: try cursor.u64(bytes))
        case "domain-rules":
            let tenant = TenantID(raw: try cursor.u64(bytes))
            // A stage of a newer version at least makes checks read the rules.
            self = .domainRules(tenant, DomainRules(rawValue: try cursor.u8(bytes)) ?? .reading)
        case "erased": self = .erased(TenantID(raw: try cursor.u64(bytes)))
        case "prefix":
            let path = try cursor.name(bytes)
            self = .prefix(path, isAllowed: try cursor.flag(bytes))
        case "recovery":
            let after = try cursor.secret(bytes)
            let key = try cursor.secret(bytes)
            guard key.count == 64 else { throw .malformed }
            self = .recovery(after: after, key: key)
        case "action":
            let id = try cursor.u64(bytes)
            let words = try cursor.field(bytes, limit: Limits.settingBytes)
            self = .action(id: id, words: String(decoding: words, as: UTF8.self))
        case "backup": self = .backup(madeMillis: try cursor.u64(bytes))
        case "era":
            let era = Era(number: try cursor.u32(bytes))
            self = .era(era, wholeMillis: try cursor.u64(bytes))
        case "accept": self = .accept(Era(number: try cursor.u32(bytes)))
        case let other:
            guard let known = TenantValue.Kind(rawValue: other) else { return nil }
            let tenant = TenantID(raw: try cursor.u64(bytes))
            self = .tenantValue(tenant, try TenantValue(known, bytes, at: &cursor))
        }
    }
}

extension ByteCursor {
    mutating func name(_ bytes: Span<UInt8>) throws(DecodeError) -> String {
        String(decoding: try field(bytes, limit: Limits.nameBytes), as: UTF8.self)
    }

    /// A host name, or the base URL of links.
    mutating func domain(_ bytes: Span<UInt8>) throws(DecodeError) -> String {
        String(decoding: try field(bytes, limit: Limits.domainBytes), as: UTF8.self)
    }

    /// Hashes, public keys and sealed secrets: all of them below 128 bytes.
    mutating func secret(_ bytes: Span<UInt8>) throws(DecodeError) -> [UInt8] {
        try field(bytes, limit: 128)
    }
}
