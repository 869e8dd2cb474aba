// Erasure of a deleted tenant: `DELETE /v1/tenants?tenant=NAME&erase=true`.
//
// The order is a replicated setting, so it also reaches a node that was offline or is restored
// later. Suppression records remain, as in the erasure of one recipient.

import Cluster
import NodeAPI
import NodeCatalog
import Servers
import Storage
import Suppression
import Wire

extension AdminService {
    /// Whether a request to delete a tenant also asks to erase its data.
    func asksForErasure(_ call: Call) throws -> Bool {
        try call.refuseRepeated("erase")
        switch call.parameter("erase").map({ String(decoding: $0, as: UTF8.self) }) ?? "false" {
        case "false": return false
        case "true": break
        default: throw Refused(.badRequest, "`erase` must be `true` or `false`.")
        }
        try catalog.require(.tenantErasure)
        return true
    }
}
