// The calls with which a forwarder repairs a provider's list.

package import Wire

extension QuellClient {
    /// Percent-encodes a path segment or a query value.
    package static func escaped(_ text: String) -> String { Request.escaped(text) }

    /// Histories that have every write that was durable before this call.
    ///
    /// The voters confirm each node once; behind a load balancer, several nodes may respond.
    package func freshHistories(of addresses: [String]) throws(ClientError) -> [JSONValue] {
        var confirmed: [JSONValue?] = []
        var histories: [JSONValue] = []
        for address in addresses {
            var query: [(StaticString, String)] = [("address", address)]
            var json: JSONValue = .null
            if !confirmed.isEmpty { json = try ask(Request(.get, "/v1/history", query: query)) }
            if !confirmed.contains(json["node"]) {
                query.append(("fresh", "true"))
                json = try ask(Request(.get, "/v1/history", query: query))
                guard json["fresh"]?.bool == true else {
                    throw unexpected("confirmation that the history is current")
                }
                confirmed.append(json["node"])
            }
            guard json["history"]?.array != nil else { throw unexpected("history") }
            histories.append(json)
        }
        return histories
    }

    /// Imports NDJSON rows as part of the import `id`, and returns the rejected line numbers.
    package func importEntries(
        _ rows: [UInt8],
        stream: String,
        topic: String,
        id: inout String?
    ) throws(ClientError) -> [Int] {
        var query: [(StaticString, String)] = [("stream", stream), ("topic", topic)]
        if let id { query.append(("id", id)) }
        var request: Request = Request(.post, "/v1/import", query: query)
        request.body = rows
        let json: JSONValue = try ask(request)
        guard json["accepted"] != nil, json["skipped"] == nil else { throw unexpected("counts") }
        id = json["id"]?.string
        return (json["rejected"]?.array ?? []).map { Int($0["line"]?.integer ?? 0) }
    }
}
