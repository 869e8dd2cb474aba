// The forwarders of a tenant, and the tenants that may have one that never announced itself.

package import Cluster
package import Suppression

extension Catalog {
    /// The announced forwarders of a tenant.
    package func forwarders(of tenant: TenantID) -> [ProviderForwarder] {
        registers(of: .forwarders(tenant)).compactMap { ProviderForwarder($0) }
    }

    /// What a forwarder last reported.
    package func status(of forwarder: ProviderForwarder, _ tenant: TenantID) -> ForwarderStatus {
        registers[forwarder.statusName(of: tenant)].flatMap { ForwarderStatus($0) }
            ?? ForwarderStatus()
    }

    /// Whether a tenant counts as forwarding everything to every provider.
    ///
    /// Before format 5 forwarders did not announce themselves, and a restore can lose an
    /// announcement. `finalize` and restores write the format's register again; a start that raises
    /// the data does not.
    package func assumesForwarder(of tenant: TenantID) -> Bool {
        let generation: UInt64? = registers[Setting.format(0).registerName]?.generation
        guard finalizedFormat < 5 || generation != 1, registers(of: .forwarders(tenant)).isEmpty
        else { return false }
        return keys(of: tenant).contains {
            !$0.isRevoked && $0.scopes.union($0.asleep).contains(.changes)
        }
    }
}
