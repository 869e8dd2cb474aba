// Reads one page of `quell tenant export`, and leaves its recipients' lines as they are.

package import Client
internal import Wire

/// One page of a tenant's export.
package struct TenantPage: Sendable {
    /// A line of JSON for each recipient, in the order of their hashes.
    package let lines: [UInt8]
    /// Nil on the last page.
    package let next: String?
    /// The node waits for `quell recover accept`.
    package let isRestored: Bool
    package let isErased: Bool
}

extension QuellClient {
    /// A page of a tenant's recipients; `after` is the `next` of the previous page.
    package func page(ofTenant tenant: String, after: String?) throws(ClientError) -> TenantPage {
        var query: [(StaticString, String)] = [("tenant", tenant)]
        if let after { query.append(("after", after)) }
        let request: Request = Request(.get, "/v1/tenants/export", query: query)
        var answer: Answer = try exchange(request)
        guard answer.status == 200 else { throw refusal(answer, of: request) }
        let start: Int = answer.body.dropLast().lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
        guard let end = try? JSONValue(parsing: Array(answer.body[start...])),
            let next = end["next"]
        else { throw unexpected("next") }
        answer.body.removeSubrange(start...)
        return TenantPage(
            lines: answer.body,
            next: next.string,
            isRestored: end["freshness"]?.string == "restored",
            isErased: end["erased"]?.bool == true
        )
    }
}
