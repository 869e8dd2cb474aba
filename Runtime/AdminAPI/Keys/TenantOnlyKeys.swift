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
            throw Refused(
                .forbidden,
                "This key is tenant-only, so it cannot read cluster state. "
                    + "That needs a key created with --no-tenant-only."
            )
        }
    }
}

extension AdminService {
    /// Reads and validates `tenant_only` for a new API key; a console key has it by default.
    func asksForTenantOnly(_ body: JSONValue, _ scopes: KeyScopes) throws -> Bool {
        let isConsoleKey: Bool = !scopes.isDisjoint(with: [.view, .support])
        guard body["tenant_only"]?.isNull == false else { return isConsoleKey }
        guard try body.flag("tenant_only") else { return false }
        guard isConsoleKey else {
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
