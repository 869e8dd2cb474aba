// The calls that announce, list and remove forwarders to email providers.

package import Wire

/// A tenant's forwarders.
package struct ForwarderList: Sendable {
    /// The service, stream, topic, class and ID of each.
    package let rows: [[String]]
    /// None has announced itself, and the nodes assume that one runs.
    package let isAssumed: Bool
    package let json: String
}

extension QuellClient {
    /// Tells the cluster what a forwarder copies.
    package func announceForwarder(_ body: (inout JSONWriter) -> Void) throws(ClientError) {
        _ = try ask(Request(post: "/v1/changes/forwarder", body))
    }

    /// Whether a forwarder may have put each address on a provider's list.
    ///
    /// - Returns: an empty list if the tenant has no such forwarder.
    package func echoes(among addresses: [String], service: String) throws(ClientError) -> [Bool] {
        let request: Request = Request(post: "/v1/import/echoes") {
            $0.field("service", service)
            $0.strings("addresses", addresses[...])
        }
        let json: JSONValue = try ask(request)
        guard let echoes = json["echoes"]?.array?.compactMap(\.bool),
            echoes.count == addresses.count
        else { throw unexpected("result for each address") }
        return json["has_forwarder"]?.bool == false ? [] : echoes
    }

    /// Lists a tenant's forwarders, after removing those with an ID, those of a service, or `all`.
    package func forwarders(tenant: String, removing: String?) throws(ClientError) -> ForwarderList
    {
        var query: [(StaticString, String)] = [("tenant", tenant)]
        if let removing, removing != "all" {
            let name: StaticString = UInt32(removing) == nil ? "service" : "id"
            query.append((name, removing))
        }
        let request = Request(removing == nil ? .get : .delete, "/v1/forwarders", query: query)
        let json: JSONValue = try ask(request)
        guard let items = json["forwarders"]?.array else { throw unexpected("forwarders") }
        let names: [String] = ["service", "stream", "topic", "class"]
        let rows: [[String]] = items.map { (item: JSONValue) -> [String] in
            let id: Int64 = item["id"]?.integer ?? 0
            let words: [String] = names.map { item[$0]?.string ?? "" }
            return words + [String(id)]
        }
        return ForwarderList(rows: rows, isAssumed: json["assumed"]?.bool == true, json: json.text)
    }
}
