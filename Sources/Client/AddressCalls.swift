// The calls that enable, list and backfill stored addresses.

import Wire

/// One page of `GET /v1/recipients`.
package struct RecipientPage: Sendable {
    /// One suppressed recipient, or the rules of one domain.
    package struct Entry: Sendable {
        package let address: String?
        package let records: [ExportedRecord]
        package let json: String
    }

    package var entries: [Entry] = []
    /// Nil on the last page.
    package let next: String?
    /// The cluster waits for `quell recover accept`.
    package let isRestored: Bool
}

extension QuellClient {
    /// Reads whether a tenant stores addresses, after setting it unless `isOn` is nil.
    package func storesAddresses(tenant: String, isOn: Bool?) throws(ClientError) -> Bool {
        let change = Request(post: "/v1/addresses") { json in
            json.field("tenant", tenant)
            json.field("store_addresses", isOn ?? false)
        }
        let question = Request(.get, "/v1/addresses", query: [("tenant", tenant)])
        guard let flag = try ask(isOn == nil ? question : change)["store_addresses"]?.bool else {
            throw unexpected("store_addresses")
        }
        return flag
    }

    package func recipients(
        after: String?,
        limit: Int,
        stream: String?,
        reason: String?
    ) throws(ClientError) -> RecipientPage {
        var query: [(StaticString, String)] = [("limit", "\(limit)")]
        if let after { query.append(("after", after)) }
        if let stream { query.append(("stream", stream)) }
        if let reason { query.append(("reason", reason)) }
        let json: JSONValue = try ask(Request(.get, "/v1/recipients", query: query))
        guard let items = json["recipients"]?.array, let next = json["next"] else {
            throw unexpected("recipients")
        }
        let isRestored: Bool = json["freshness"]?.string == "restored"
        var page = RecipientPage(next: next.string, isRestored: isRestored)
        for item in items {
            let rows: [JSONValue] = item["records"]?.array ?? []
            let records = rows.compactMap { ExportedRecord($0, hash: item["recipient"]?.string) }
            guard !rows.isEmpty, records.count == rows.count else { throw unexpected("records") }
            let address: String? = item["address"]?.string
            page.entries.append(.init(address: address, records: records, json: item.text))
        }
        return page
    }

    /// Stores those of up to 10,000 addresses whose recipients have records.
    package func fillAddresses(
        _ addresses: [String]
    ) throws(ClientError) -> (stored: Int, skipped: Int, invalid: Int) {
        let request = Request(post: "/v1/addresses") { json in
            json.key("addresses")
            json.beginArray()
            for address in addresses { json.string(address) }
            json.endArray()
        }
        let json: JSONValue = try ask(request)
        guard let stored = json["stored"]?.integer, let skipped = json["skipped"]?.integer,
            let invalid = json["invalid"]?.integer
        else { throw unexpected("counts") }
        return (Int(stored), Int(skipped), Int(invalid))
    }

    /// How marks name these people, in order; nil for what is no address.
    ///
    /// It takes 1 to `ClientLimits.batchAddressesCount` of them.
    public func people(_ addresses: [String]) throws(ClientError) -> [String?] {
        try hashes(addresses).map(\.first)
    }

    /// Every hash that a record about each address may have: its own, then its domain's.
    public func hashes(_ addresses: [String]) throws(ClientError) -> [[String]] {
        let json = try ask(
            Request(post: "/v1/people") { $0.strings("addresses", addresses[...]) }
        )
        guard let people = json["people"]?.array, people.count == addresses.count else {
            throw unexpected("person for each address")
        }
        let also: [JSONValue] = json["also"]?.array ?? people.map { _ in .null }
        guard also.count == people.count else { throw unexpected("hashes for each address") }
        return zip(people, also).map { ([$0] + ($1.array ?? [])).compactMap(\.string) }
    }
}
