// Decides which settings a site receives, in which form, and when.
//
// A site gets the settings in effect for its tenants, without signatures. It gets each tenant's
// hashing key and the parts of each link key that make and read links, and no other secret.
//
// A node that is catching up can receive a replacement link key before the revocation of the site
// that leaked the old one. It therefore withholds a new key until it has a lease that it requested
// after receiving that key. Such a lease includes every earlier revocation.

public import Suppression

/// What a site learns about its cluster and its own key: the setting `site`.
public struct SiteProfile: Equatable, Sendable {
    /// The setting's name.
    public static let name: [UInt8] = Array("site".utf8)

    /// The cluster's ID, which full nodes derive from the cluster secret.
    public let clusterID: UInt64
    /// The tenants that the site's key covers.
    public let tenants: SiteTenants

    /// Describes a site.
    public init(clusterID: UInt64, tenants: SiteTenants) {
        self.clusterID = clusterID
        self.tenants = tenants
    }

    /// Nil for any other setting.
    public init?(_ register: Register) {
        guard register.name == SiteProfile.name else { return nil }
        var cursor: ByteCursor = ByteCursor()
        do {
            clusterID = try cursor.u64(register.value.span)
            tenants = try SiteTenants(register.value.span, at: &cursor)
        } catch { return nil }
    }

    var register: Register {
        var value: [UInt8] = []
        value.append(bigEndian: clusterID)
        tenants.encode(into: &value)
        let name: [UInt8] = SiteProfile.name
        return Register(
            name: name,
            generation: 1,
            final: false,
            value: value,
            author: [],
            signature: []
        )
    }
}

/// The decrypted keys that sites need, which this module cannot compute.
public protocol SiteKeyMaterial {
    /// The hashing key in a `tenant` setting; nil if this node cannot use that setting.
    func hashingKey(in register: Register) -> [UInt8]?
    /// The parts of a link key that a site gets; nil if this node cannot use the key.
    func linkKey(_ id: UInt32, of tenant: TenantID) -> (parts: [UInt8], isRetired: Bool)?
    /// Hashes a tenant's name, whether or not that tenant exists.
    func tenantID(named name: String) -> TenantID?
}

/// The settings that one upstream node offers to sites.
public struct SiteSettings: Sendable {
    fileprivate struct Entry: Equatable, Sendable {
        let register: Register
        /// A site receives the setting only if its key covers all of these.
        let owners: [TenantID]
        let hasKey: Bool
        /// A new function whose artifact has yet to show whether it is some tenant's.
        var awaitsOwner: Bool = false

        func isFor(_ tenants: SiteTenants) -> Bool {
            !(awaitsOwner && tenants.isLimited) && owners.allSatisfy(tenants.contains)
        }
    }

    /// The differences between two states of the offered settings.
    public struct Changes: Sendable {
        fileprivate var all: [(old: Entry?, new: Entry?)] = []

        /// Whether nothing has changed.
        public var isEmpty: Bool { all.isEmpty }

        /// The settings to send to a connected site; nil if its connection must close instead.
        ///
        /// No message withdraws a setting or restores an older version. The site drops such a
        /// setting after it has reconnected (`UpstreamSettings`).
        public func registers(for tenants: SiteTenants) -> [Register]? {
            var sent: [Register] = []
            for (old, new) in all {
                let next: Register? = new?.isFor(tenants) == true ? new?.register : nil
                // Only its owners have changed.
                if let old, old.isFor(tenants), next == old.register { continue }
                if let old, old.isFor(tenants), next?.wins(over: old.register) != true {
                    return nil
                }
                if let next { sent.append(next) }
            }
            return sent
        }
    }

    private var offered: [[UInt8]: Entry] = [:]
    private var withheld: [[UInt8]: (entry: Entry, sinceNanos: UInt64)] = [:]
    private let startedNanos: UInt64
    /// Whether sites may connect: the node has had a lease that it requested after its start.
    public private(set) var isOpen: Bool = false

    /// Starts without settings, at this time on the lease clock.
    public init(startedNanos: UInt64) { self.startedNanos = startedNanos }

    /// All settings for a new connection.
    public func registers(for site: SiteProfile) -> [Register] {
        [site.register] + offered.values.filter { $0.isFor(site.tenants) }.map(\.register)
    }

    /// Takes the settings that are now in effect under these names.
    public mutating func update(
        _ names: some Sequence<[UInt8]>,
        from signatories: Signatories,
        _ material: some SiteKeyMaterial,
        functions: Rollout,
        nowNanos: UInt64
    ) -> Changes {
        var changes: Changes = Changes()
        for name in names {
            let old: Entry? = offered[name]
            var new: Entry? = signatories.believed[name].flatMap { Entry($0, material, functions) }
            // A site may already serve what this node finds at its start, and would drop it.
            if isOpen, old?.awaitsOwner ?? true,
                case .function(let activation)? = signatories.believed[name]?.setting
            {
                new?.awaitsOwner = functions.lacksOwner(of: activation)
            }
            let waiting: (entry: Entry, sinceNanos: UInt64)? = withheld.removeValue(forKey: name)
            if let new, new.hasKey, new.register.value != old?.register.value {
                let isSame: Bool = waiting?.entry.register.value == new.register.value
                withheld[name] = (new, isSame ? waiting?.sinceNanos ?? nowNanos : nowNanos)
            } else if new != old {
                offered[name] = new
                // The order to purge a tenant removes that tenant's settings on the site too.
                if signatories.purged.purgedOwner(ofSetting: name) == nil {
                    changes.all.append((old, new))
                }
            }
        }
        return changes
    }

    /// Releases the keys that this node had before it requested a lease.
    ///
    /// The lease must have passed `LeaseGate.admitToContact`, and the caller must have closed the
    /// connections of all revoked site keys.
    public mutating func release(under lease: Lease) -> Changes {
        var changes: Changes = Changes()
        guard let asOf: UInt64 = lease.asOfNanos, asOf > startedNanos else { return changes }
        isOpen = true
        for (name, waiting) in withheld where waiting.sinceNanos < asOf {
            withheld[name] = nil
            changes.all.append((offered.updateValue(waiting.entry, forKey: name), waiting.entry))
        }
        return changes
    }
}

extension SiteSettings.Entry {
    /// Nil for a setting that no site receives.
    fileprivate init?(_ stored: Register, _ material: some SiteKeyMaterial, _ functions: Rollout) {
        var (value, isFinal): ([UInt8], Bool) = (stored.value, stored.final)
        var (owners, hasKey): ([TenantID], Bool) = ([], false)
        func tenantID(_ name: String) -> TenantID {
            material.tenantID(named: name) ?? TenantID(raw: 0)
        }
        func owner(of function: String) -> [TenantID] {
            Rollout.owner(of: function).map { [tenantID(String($0))] } ?? []
        }
        switch stored.setting {
        case .tenant(let id, let name, _, _)?:
            guard let key: [UInt8] = material.hashingKey(in: stored) else { return nil }
            (value, owners, hasKey) = (
                Setting.tenant(id, name: name, sealedPepper: key).value, [id], true
            )
        case .tokenKey(let tenant, let id, let seconds, _)?:
            guard let (parts, isRetired) = material.linkKey(id, of: tenant) else { return nil }
            value =
                Setting.tokenKey(tenant, id: id, createdSeconds: seconds, sealedMaster: parts)
                .value
            (isFinal, owners, hasKey) = (isRetired, [tenant], true)
        case .stream(let tenant, _, _, _)?, .topic(let tenant, _, _, _)?,
            .tenantValue(let tenant, _)?, .domainRules(let tenant, _)?, .erased(let tenant)?,
            .key(let tenant, _, _, _, _, _)?, .keyLimits(let tenant, _, _)?:
            owners = [tenant]
        case .deletion(let item, _)?: owners = [item.tenant]
        case .function(var activation)?:
            // The grant is a copy of the deploy key's setting, which may be another tenant's.
            activation.grant = []
            value = Setting.function(activation).value
            owners = functions.owners(of: activation).map(tenantID)
        case .functionGrant(let name, let grant)?:
            owners = owner(of: name) + (grant.map { [$0.credential.tenant] } ?? [])
        case .ban(_, let name)?: owners = owner(of: name)
        case .voters(var set)?:
            set.charter = []
            value = Setting.voters(set).value
        case .prefix?, .deployer?, .format?, .era?, .accept?: break
        case .tenantClaim?, .signUpKey?, .receiptKey?, .recoveryClaim?, .admin?, .clusterSecret?,
            .clusterKey?, .linkSecret?, .siteKey?, .signers?, .secret?, .ledger?, .recovery?,
            .backup?, .action?:
            return nil
        case nil:
            let isForwarder: Bool = stored.name.starts(with: "forwarder/".utf8)
            guard
                let tenant: TenantID = isForwarder
                    ? ProviderForwarder.tenant(of: stored)
                    : PurgeOrders.tenant(orderedBy: stored.name)
            else { return nil }
            owners = [tenant]
        }
        let register: Register = Register(
            name: stored.name,
            generation: stored.generation,
            final: isFinal,
            value: value,
            author: [],
            signature: []
        )
        self.init(register: register, owners: owners, hasKey: hasKey)
    }
}
