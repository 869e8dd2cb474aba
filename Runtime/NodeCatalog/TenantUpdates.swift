// The two changes that update a tenant without rebuilding it: new topics, and a new link secret.
//
// Each returns nil wherever its result could differ from a rebuild, which the catalog then does
// (Docs/decisions/0059).

import Cluster
import Suppression
import Token

extension TenantParts {
    fileprivate func hasTopic(named name: [UInt8], in stream: StreamID) -> Bool {
        guard let parent = streams.first(where: { $0.id == stream }) else { return false }
        return parent.topics.find(name.span) != nil
    }
}

extension KnownTenant {
    /// The tenant with settings that it did not have before, if all are topics or labels.
    func adding(_ registers: [Register]) -> KnownTenant? {
        var parts: TenantParts = self.parts
        for register in registers {
            guard let setting = register.setting, !register.final else { return nil }
            switch setting {
            case .topic(_, let stream, let id, let name):
                // Between two topics of one name, the order of a rebuild decides.
                let bytes: [UInt8] = Array(name.utf8)
                guard !parts.hasTopic(named: bytes, in: stream) else { return nil }
                parts.deletions.learn(setting, final: false)
                parts.addTopic(id, named: bytes, to: stream)
            case .tenantValue(_, let value) where value.kind == .labels:
                do { try parts.settings.adopt(value) } catch { return nil }
            default: return nil
            }
        }
        return KnownTenant(parts)
    }

    /// The tenant under these link secrets, of which the last `newCount` are new.
    func adopting(_ all: [KnownLinkSecret], newCount: Int) -> KnownTenant? {
        // A link key can arrive before the secret from which it was derived.
        for new in all.suffix(newCount) {
            for (key, master) in linkMasters where new.secret.tokenMaster(of: id, id: key) == master
            {
                return nil
            }
        }
        var parts: TenantParts = self.parts
        parts.ring = TokenKeyRing(tenant: id, later: all.map(\.secret))
        for key in ring.keys { parts.ring.add(key) }
        return KnownTenant(parts)
    }
}
