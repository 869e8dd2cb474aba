// A forward function that unsubscribes a contact in a CRM after each opt-out.
//
// Docs/functions/forwarding.md explains how to run the forwarder.

import FunctionKit

/// The WebAssembly entry point.
@_expose(wasm, "quell_handle")
@_cdecl("quell_handle")
public func handle(_ kind: Int32, _ length: Int32) -> Int32 {
    Door.forward(kind, length) { change in
        guard change.isSuppressed, let ref = change.fields["ref"] else { return [] }
        var update = OutboundRequest("PATCH")
        update.target.append("/contacts/")
        update.target.append(percentEncoded: ref)
        update.addHeader(
            "Authorization",
            Array("Bearer ".utf8) + (change.variables["CRM_TOKEN"] ?? [])
        )
        update.body.append("{\"subscribed\":false,\"note\":")
        update.body.append(jsonString: change.fields["feedback"] ?? [])
        update.body.append("}")
        return [update]
    }
}
