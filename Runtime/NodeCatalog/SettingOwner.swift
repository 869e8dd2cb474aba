// Which part of the catalog a replicated setting belongs to, and the settings of each part.
//
// The catalog builds each part from its own settings and from those of the cluster. A change of a
// setting therefore rebuilds only its owner (Docs/decisions/0059).

import Cluster
package import Suppression

/// A part of the catalog that is built by itself.
package enum SettingOwner: ShardKey {
    /// Voters, admins, functions and secrets: these do not grow with the number of tenants.
    case cluster
    /// A tenant with its streams, topics, link keys and preferences.
    case tenant(TenantID)
    /// An API key with its limits.
    case key(TenantID, name: [UInt8])
    /// The announcements of a tenant's forwarders, which are read when they are needed.
    case forwarders(TenantID)

    /// Nil for a register that sets nothing, such as an entry of the audit log.
    package init?(_ register: Register) {
        if let tenant = ProviderForwarder.tenant(of: register) {
            self = .forwarders(tenant)
            return
        }
        let setting: Setting?
        do { setting = try Setting(register) } catch {
            self = .cluster  // whose builder reports it as unusable
            return
        }
        guard let setting else { return nil }
        switch setting {
        case .action: return nil
        case .functionGrant: self = .cluster
        case .key(let id, let name, _, _, _, _), .keyLimits(let id, let name, _):
            self = .key(id, name: Array(name.utf8))
        case .tenantClaim(let claim): self = .tenant(claim.tenant)
        case .deletion(let item, _): self = .tenant(item.tenant)
        case .secret(let id, _, _): self = id == .everybody ? .cluster : .tenant(id)
        case .tenant(let id, _, _, _), .stream(let id, _, _, _), .topic(let id, _, _, _),
            .tokenKey(let id, _, _, _), .tenantValue(let id, _), .domainRules(let id, _),
            .erased(let id):
            self = .tenant(id)
        case .receiptKey, .recoveryClaim, .admin, .clusterSecret, .clusterKey, .linkSecret,
            .signers, .voters, .format, .deployer, .function, .ban, .prefix, .ledger, .recovery,
            .backup, .era, .accept, .signUpKey, .siteKey:
            self = .cluster
        }
    }
}

/// The registers that count, by name and by owner.
struct OwnedSettings: Sendable {
    private struct Part: Sendable {
        let owner: SettingOwner
        var names: Set<[UInt8]> = []
    }

    private(set) var byName: ShardedTable<[UInt8], Register> = ShardedTable()
    private var parts: ShardedTable<SettingOwner, Part> = ShardedTable()

    /// The tenants that have, or have had, an announced forwarder.
    private(set) var forwardingTenants: Set<TenantID> = []

    /// Every owner that has a setting.
    var owners: [SettingOwner] { parts.values.map(\.owner) }

    /// An owner's registers, ordered by name.
    func registers(of owner: SettingOwner) -> [Register] {
        (parts[owner]?.names ?? []).sorted { $0.lexicographicallyPrecedes($1) }
            .compactMap { byName[$0] }
    }

    /// Takes what is believed under these names now.
    ///
    /// - Returns: the owners of replaced or removed registers, and the new registers by owner.
    mutating func update(
        _ names: some Sequence<[UInt8]>,
        from believed: [[UInt8]: Register]
    ) -> (changed: Set<SettingOwner>, added: [SettingOwner: [Register]]) {
        var added: [SettingOwner: [Register]] = [:]
        var changed: Set<SettingOwner> = []
        for name in names where byName[name] != believed[name] {
            // A new signer changes no part, so retiring an admin key rebuilds no tenant.
            if let new = believed[name], byName[name]?.says(as: new) == true {
                byName[name] = new
                continue
            }
            if let owner = byName[name].flatMap(SettingOwner.init) {
                changed.insert(owner)
                parts[owner]?.names.remove(name)
                if parts[owner]?.names.isEmpty == true { parts[owner] = nil }
            }
            byName[name] = believed[name]
            guard let register = believed[name], let owner = SettingOwner(register) else {
                continue
            }
            added[owner, default: []].append(register)
            if parts[owner] == nil {
                parts[owner] = Part(owner: owner)
                if case .forwarders(let tenant) = owner { forwardingTenants.insert(tenant) }
            }
            parts[owner]?.names.insert(name)
        }
        return (changed, added)
    }
}
