// The feed of changes, as a program follows it.

internal import Foundation
internal import Wire

extension QuellClient {
    /// Follows a tenant's changes for some time, as lines of JSON.
    ///
    /// The limits' `answerMillis` bounds a silence, so it must be above the wait. An empty cursor
    /// means the present state first, `$` what comes from now on. `take` gets the bytes as they
    /// come; lines may be cut anywhere.
    /// - Throws: what the node or the network did.
    public func changes(
        after cursor: String,
        stream: String?,
        waitSeconds: Int,
        includesExceptions: Bool = false,
        includesAddresses: Bool = false,
        ofAllTenants: Bool = false,
        _ take: @escaping ([UInt8]) -> Void
    ) throws(ClientError) {
        var query: [(StaticString, String)] = [("after", cursor), ("wait", "\(waitSeconds)s")]
        if let stream { query.append(("stream", stream)) }
        var included: [String] = includesExceptions ? ["exceptions"] : []
        if includesAddresses { included.append("addresses") }
        if !included.isEmpty { query.append(("include", included.joined(separator: ","))) }
        query.append(("refs", "recipient"))  // A node of 0.9.0 fills in `ref` only on request.
        let request: Request =
            ofAllTenants
            ? Request(.get, "/v1/changes/all", query: query)
            : Request(.get, "/v1/changes", query: query)
        let answer = try exchange(request, streaming: take)
        guard answer.status == 200 else { throw refusal(answer) }
    }

    /// The artifact of the active version of a function of kind `forward`; nil if it is `known`.
    package func forwardFunction(_ name: String, known: String) throws(ClientError) -> [UInt8]? {
        let query: [(StaticString, String)] = [("name", name), ("known", known)]
        let json: JSONValue = try ask(Request(.get, "/v1/changes/function", query: query))
        if json["digest"]?.string == known { return nil }
        guard let bytes = json["artifact"]?.string.flatMap({ Data(base64Encoded: $0) }) else {
            throw unexpected("function")
        }
        return Array(bytes)
    }
}
