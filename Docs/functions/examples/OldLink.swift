// A handler for the unsubscribe links of a previous mail system.
//
// Docs/functions/verify-callers.md has the manifest that it needs.

import FunctionKit

func oldLink(_ request: Request, _ context: inout Context) -> Response {
    guard let query = try? Form(urlencoded: request.query),
        let address = query.value(of: "e")?.map({ $0 == 0x20 ? 0x2b : $0 }),  // an unencoded +
        let signature = [UInt8](hexadecimal: query.value(of: "s") ?? []),
        SecureHash.sha256.verify(
            signature,
            of: address,
            key: request.variables["OLD_LINK_KEY"] ?? []
        )
    else { return Response(status: 404, contentType: "text/plain", body: []) }
    var body: [UInt8] = []
    if request.method == .post {
        context.suppress(address: address, stream: Array("marketing".utf8), .unsubscribe)
        body.append("You are unsubscribed.")
    } else {
        body.append("<form method=\"post\"><button>Unsubscribe</button></form>")
    }
    return Response(status: 200, contentType: "text/html; charset=utf-8", body: body)
}
