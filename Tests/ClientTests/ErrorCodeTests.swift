// The client finds an error's code in a node's response.

import Client
import Testing
import Wire

struct ErrorCodeTests {
    /// The error that a call for a tenant's streams throws after this response, and its code.
    private func refusal(_ status: Int, _ body: String) throws -> (text: String, code: ErrorCode?) {
        let node = try Conversations([[.say(answer(body, status: "\(status) No"))]])
        defer { node.end() }
        let client: QuellClient = try node.client()
        let request: Request = Request(.get, "/v1/streams", query: [("tenant", "shop")])
        let error = try #require(throws: ClientError.self) { _ = try client.ask(request) }
        #expect(client.code(of: .unreachable("another error")) == nil)
        return (error.description, client.code(of: error))
    }

    @Test("a code counts whatever the text says, and a later release's code is no fault")
    func sent() throws {
        let reworded: String = #"{"detail":"This node has not joined.","code":"cache_node"}"#
        #expect(try refusal(503, reworded).code == .cacheNode)
        #expect(try refusal(503, #"{"detail":"Wait.","code":"not_invented"}"#).code == nil)
    }

    @Test("an error about an unknown name quotes the name")
    func named() throws {
        let tenant = try refusal(
            404,
            #"{"title":"Not Found","detail":"Unknown tenant; see.","code":"unknown_tenant"}"#
        )
        #expect(tenant.code == .unknownTenant)
        #expect(tenant.text == "404 Not Found: Unknown tenant `shop`; see.")
    }

    @Test("a probe's code comes from its header")
    func probes() throws {
        let responses: [(text: String, fields: String, code: ErrorCode?)] = [
            ("not ready: reworded", "Quell-Code: evicted\r\n", .evicted),
            ("not ready: starting", "", nil),
        ]
        let node = try Conversations([
            responses.map { .say(answer($0.text, status: "503 No", fields: $0.fields)) }
        ])
        defer { node.end() }
        let client: QuellClient = try node.client()
        for response in responses {
            let code: ErrorCode? = try client.probe("/readyz")?.code
            #expect(code == response.code, "\(response.text)")
        }
    }
}
