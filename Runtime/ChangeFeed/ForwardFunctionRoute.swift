// `GET /v1/changes/function?name=&known=`: the active version of a function of kind `forward`.
//
//     {"digest","artifact"}     the artifact in base64; left out if its digest is `known`
//
// `quell forward --function` asks before each batch, and so follows deploys and rollbacks. A key
// gets its own tenant's function of that name, or else the one of all tenants.

import Foundation
import FunctionHost
package import NodeAPI
package import NodeCatalog
package import Wire
package import WorkerCore

extension WorkerContext {
    package func forwardFunction(
        _ call: Call,
        of tenant: KnownTenant,
        into answer: inout HTTPAnswer
    ) throws {
        guard let name = call.parameter("name") else {
            throw Refused(.badRequest, "Pass ?name=NAME.")
        }
        let state: FunctionState? = functions.forwarder(name, of: tenant)
        guard let version = state?.version else {
            if state?.isMissing == true {
                throw Refused(.unavailable, "This node has not received the function yet.")
            }
            throw Refused(
                .notFound,
                "No function of this name and of kind `forward` is active; see `quell fn list`."
            )
        }
        let isKnown: Bool = call.parameter("known") == Array(version.digest.utf8)
        answer.json { json in
            json.beginObject()
            json.field("digest", version.digest)
            if !isKnown { json.field("artifact", Data(version.file).base64EncodedString()) }
            json.endObject()
        }
    }
}
