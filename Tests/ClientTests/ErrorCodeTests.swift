// The client finds an error's code in a current node's response, and in an older node's text.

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

    @Test("the texts of released nodes have codes")
    func released() throws {
        let texts: [(Int, String, ErrorCode?)] = [
            (400, "`addresses[2]` is not an e-mail address.", .invalidAddress),
            (404, "No such path on the public listener; see the README.", .unknownPath),
            (404, "Unknown stream; `quell stream list` shows them.", .unknownStream),
            (404, "Unknown topic of this stream; `quell topic list` shows them.", .unknownTopic),
            (404, "Unknown key; `quell key list` shows them.", .unknownKey),
            (404, "Unknown secret; `quell fn secret list` shows them.", .unknownSecret),
            (409, "No voter is called n9; `quell voters list` shows them.", .unknownVoter),
            (409, "No node called n9 is linked to this one.", .nodeNotConnected),
            (503, "This node holds a cache: ask one that holds all.", .cacheNode),
            (503, "This node holds a cache only. Use a node that holds all data.", .cacheNode),
            (503, "This node has not joined its cluster yet (5 % of the writes).", .notJoined),
            (503, "It cannot confirm, so the export may lack recent opt-outs.", .staleExport),
            (503, "Try another node. By its settings: Unknown tenant.", nil),
        ]
        for (status, text, code) in texts {
            #expect(try refusal(status, #"{"detail":"\#(text)"}"#).code == code, "\(text)")
        }
        let tenant = try refusal(404, #"{"title":"Not Found","detail":"Unknown tenant; see."}"#)
        #expect(tenant.code == .unknownTenant)
        #expect(tenant.text == "404 Not Found: Unknown tenant `shop`; see.")
    }

    @Test("a probe's code comes from its header, or from an older node's text")
    func probes() throws {
        let responses: [(text: String, fields: String, code: ErrorCode?)] = [
            ("not ready: reworded", "Quell-Code: evicted\r\n", .evicted),
            ("not ready: starting", "", nil),
            ("not ready: this node was evicted from the cluster; stop it", "", .evicted),
            ("not ready: restored: see `quell recover`", "", .needsRecovery),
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
