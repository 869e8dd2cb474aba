// Console keys for a customer's staff, from which the admin listener withholds the cluster's state.
//
// The restriction is stored in the key's own setting, so no node has the key without it.

import Cluster
import FunctionHost
import NodeAPI
import NodeCatalog
import Wire

extension Viewer {
    var isTenantOnly: Bool { if case .team(let key, _) = self { key.isTenantOnly } else { false } }

    /// Refuses a tenant-only key on every route that is not listed here, including a new one.
    func requireAccess(to route: AdminRoute) throws(Refused) {
        guard isTenantOnly else { return }
        switch route {
        case .session, .streams, .topics, .check, .suppressions, .history, .counts, .suppress,
            .consent, .preferences, .setPreferences, .recipients:
            return
        default:
            throw Refused(.forbidden, "This key is tenant-only, so it cannot read cluster state.")
        }
    }
}

extension AdminService {
    /// Reads and validates `tenant_only` in a request for a new API key.
    func asksForTenantOnly(_ body: JSONValue, _ scopes: KeyScopes) throws -> Bool {
        guard try body.flag("tenant_only") else { return false }
        guard !scopes.isDisjoint(with: [.view, .support]) else {
            throw Refused(.badRequest, "A tenant-only key needs the scope view or support.")
        }
        return true
    }

    /// Whether this node is ready and runs a deployed rule for the viewer's tenant.
    ///
    /// The console explains an `unknown` decision with it; other keys read `/v1/status` for that.
    func hasActiveRules(for viewer: Viewer) -> Bool {
        guard monitor.unready == nil else { return false }
        return deploys.runtime.states.contains { state in
            let owner: [UInt8]? = FunctionName(state.name).tenant.map { Array($0.utf8) }
            return state.isRule && state.version != nil
                && (owner == nil || owner == viewer.tenant?.name)
        }
    }
}
