// The feed of changes, as a program follows it, and posts to whoever is told of them.

internal import Foundation
internal import Wire

/// The response of a server that need not be a node.
public struct WebResponse: Sendable {
    /// Its HTTP status.
    public let status: Int
    /// Its body.
    public let body: [UInt8]
    /// The value of its `Retry-After` field; empty without one.
    public let retryAfter: String

    init(_ answer: Answer) {
        status = answer.status
        body = answer.body
        retryAfter = String(decoding: answer.retryAfter, as: UTF8.self)
    }
}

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
        _ take: @escaping ([UInt8]) -> Void
    ) throws(ClientError) {
        var query: [(StaticString, String)] = [("after", cursor), ("wait", "\(waitSeconds)s")]
        if let stream { query.append(("stream", stream)) }
        if includesExceptions { query.append(("include", "exceptions")) }
        let answer = try exchange(Request(.get, "/v1/changes", query: query), streaming: take)
        guard answer.status == 200 else { throw refusal(answer) }
    }

    /// Posts or puts JSON to a server that need not be a node.
    ///
    /// `fields` stand in its head, beside the usual ones.
    /// - Returns: its answer.
    /// - Throws: why there was none.
    public func send(
        _ body: [UInt8],
        to path: String,
        isPut: Bool = false,
        fields: [(name: String, value: String)]
    ) throws(ClientError) -> WebResponse {
        var request = Request(isPut ? .put : .post, path)
        request.body = body
        request.fields = fields
        return WebResponse(try exchange(request))
    }

    /// Sends any request to a server that need not be a node.
    ///
    /// The caller has checked the target and the fields, whose names are in lower case.
    package func send(
        method name: String,
        target: String,
        fields: [(name: String, value: String)],
        body: [UInt8]
    ) throws(ClientError) -> WebResponse {
        guard let method = Request.Method(rawValue: name) else {
            throw .invalidAddress("\(name) is not a method that Quell sends")
        }
        var request: Request = Request(method, target)
        request.body = body.isEmpty && (method == .get || method == .delete) ? nil : body
        request.fields = fields.filter { $0.name != "content-type" }
        if let type = fields.last(where: { $0.name == "content-type" }) {
            request.contentType = type.value
        }
        return WebResponse(try exchange(request))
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

    /// Gets a resource from a server that need not be a node, with additional header fields.
    public func get(
        _ path: String,
        fields: [(name: String, value: String)]
    ) throws(ClientError) -> WebResponse {
        var request = Request(.get, path)
        request.fields = fields
        return WebResponse(try exchange(request))
    }
}
