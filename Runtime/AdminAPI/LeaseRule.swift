// Which admin requests wait for a new lease. A route that changes anything waits, unless it is
// listed here.

import NodeAPI
import Wire

/// What a request needs before its route runs.
enum LeaseRule {
    /// Without a new lease, the request fails and changes nothing.
    case required
    /// A removal that may be an emergency: without a lease, it is written at the deadline.
    case preferred
    /// The route polls the voters itself.
    case poll
    /// The route runs at once.
    case exempt
}

extension AdminEndpoint {
    func leaseRule(for method: HTTPMethod) -> LeaseRule {
        if method == .get || method == .head || method == .options { return .exempt }
        guard case .route(let route) = self else { return .required }
        switch route {
        case .endSecret, .endGrant, .endPrefix: return .preferred
        case .activate, .rollback, .remove, .canary, .shadow, .promote: return .poll
        // Revocations are final, so their order does not matter. A tenant's only link key can be
        // revoked only after another one was added.
        case .endKey, .endDeployer, .endLinkKey, .endReceiptKey, .ban, .addLinkKey: return .exempt
        case .endSiteKey: return .exempt
        // These must work in a cluster that has no majority.
        case .changeRecovery, .changeVoters, .leave, .leaveMember, .evict, .backup, .repair:
            return .exempt
        // These change no setting.
        case .logIn, .logOut, .suppress, .consent, .setPreferences, .people, .publish, .probe,
            .planFunction, .undoBounces:
            return .exempt
        default: return .required
        }
    }
}
