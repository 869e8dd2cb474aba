// A function of kind `forward`: one entry of the change feed in, HTTP requests out.
//
//     request    fields: 3 the entry as JSON   13 its members as named values
//                        14 variables and secrets
//     response   the header of a page's response, with status 200, then a field 8 for each request:
//                bytes of the method u8 | accepted statuses u8 | bytes of the target u16 |
//                of the headers u16 | of the body u32 |
//                method | statuses, u16 each | target | headers | body
//
// The function names no host. `quell forward` appends the target to its `--to` URL.

/// One entry of the change feed.
public struct ForwardedChange: Sendable {
    /// The entry as the feed has it.
    public let json: [UInt8]
    /// Its members as text, such as `fields["ref"]`; a member that is null is left out.
    public let fields: NamedValues
    /// The manifest's variables and secrets.
    public var variables: NamedValues
    /// Wall clock, milliseconds since 1970.
    public let nowMillis: UInt64

    /// False if a consent has removed this suppression.
    public var isSuppressed: Bool { !(fields["suppressed"]?.equals("false") ?? false) }

    /// Puts an entry together.
    public init(
        json: [UInt8],
        fields: NamedValues,
        variables: NamedValues = NamedValues(),
        nowMillis: UInt64
    ) {
        self.json = json
        self.fields = fields
        self.variables = variables
        self.nowMillis = nowMillis
    }
}

/// An HTTP request that the forwarder sends for a function.
public struct OutboundRequest: Equatable, Sendable {
    /// GET, POST, PUT, PATCH or DELETE.
    public var method: [UInt8] = []
    /// What is appended to the forwarder's URL: nothing, or text that begins with `/` or `?`.
    public var target: [UInt8]
    /// Headers; without `Content-Type`, a body is sent as JSON.
    public var headers: NamedValues
    /// The body.
    public var body: [UInt8]
    /// Statuses beside 2xx that count as success, such as 404 for an unknown contact.
    public var accepted: [UInt16]

    /// Puts a request together.
    public init(
        _ method: StaticString,
        target: [UInt8] = [],
        headers: NamedValues = NamedValues(),
        body: [UInt8] = [],
        accepted: [UInt16] = []
    ) {
        self.target = target
        self.headers = headers
        self.body = body
        self.accepted = accepted
        self.method.append(method)
    }

    /// Adds a header.
    public mutating func addHeader(_ name: StaticString, _ value: [UInt8]) {
        var text: [UInt8] = []
        text.append(name)
        headers = NamedValues(travelled: headers.bytes + NamedValues([(text, value)]).bytes)
    }
}

extension Abi {
    /// The bytes of a call about one change.
    public static func encode(_ change: ForwardedChange) -> [UInt8] {
        var out: [UInt8] = header(.forward, now: change.nowMillis, id: (0, 0), seed: 0)
        out[44] = 3
        out.append(field: 3, change.json)
        out.append(field: 13, change.fields.bytes)
        out.append(field: 14, change.variables.bytes)
        return out
    }

    /// Reads such a call.
    public static func decodeChange(_ bytes: Span<UInt8>) throws(AbiError) -> ForwardedChange {
        let (kind, now, count) = try decodeHeader(bytes)
        guard kind == .forward, count >= 0, count <= 64 else { throw .malformed }
        let fields: AbiFields = try AbiFields(bytes, count: count)
        return ForwardedChange(
            json: fields.copy(3, bytes),
            fields: NamedValues(travelled: fields.copy(13, bytes)),
            variables: NamedValues(travelled: fields.copy(14, bytes)),
            nowMillis: now
        )
    }

    /// The bytes of the response to it; nil for what does not fit.
    public static func encode(outbound requests: [OutboundRequest]) -> [UInt8]? {
        var out: [UInt8] = [UInt8](repeating: 0, count: Limits.responseBytes)
        var window: MutableSpan<UInt8> = out.mutableSpan
        guard let count = encode(outbound: requests, into: &window) else { return nil }
        out.removeLast(out.count - count)
        return out
    }

    /// The same, written where the host reads it.
    static func encode(
        outbound requests: [OutboundRequest],
        into out: inout MutableSpan<UInt8>
    ) -> Int? {
        guard requests.count <= Limits.outboundRequestsCount, out.count >= responseHeaderBytes
        else { return nil }
        var writer: AbiWriter = AbiWriter()
        writer.number(&out, 200, 16)
        writer.number(&out, UInt64(requests.count), 16)
        for one in requests {
            let count: Int =
                10 + one.method.count + 2 * one.accepted.count + one.target.count
                + one.headers.bytes.count + one.body.count
            guard 8 + count <= min(out.count, Limits.responseBytes) - writer.offset,
                one.method.count <= 255, one.accepted.count <= Limits.acceptedStatusesCount
            else { return nil }
            writer.head(&out, 8, count)
            writer.number(&out, UInt64(one.method.count | one.accepted.count << 8), 2)
            writer.number(&out, UInt64(one.target.count), 2)
            writer.number(&out, UInt64(one.headers.bytes.count), 2)
            writer.number(&out, UInt64(one.body.count), 4)
            writer.bytes(&out, one.method)
            for status in one.accepted { writer.number(&out, UInt64(status), 2) }
            writer.bytes(&out, one.target)
            writer.bytes(&out, one.headers.bytes)
            writer.bytes(&out, one.body)
        }
        return writer.offset
    }

    /// Reads a guest's response; the host still has to check what the requests say.
    public static func decodeOutbound(_ bytes: Span<UInt8>) throws(AbiError) -> [OutboundRequest] {
        guard bytes.count <= Limits.responseBytes else { throw .tooLarge }
        var cursor: AbiCursor = AbiCursor(end: bytes.count)
        guard try cursor.number(bytes, 2) == 200 else { throw .malformed }
        cursor.offset = 16
        let count: UInt64 = try cursor.number(bytes, 4)
        cursor.offset = responseHeaderBytes
        var requests: [OutboundRequest] = []
        for _ in 0..<min(count, 64) {
            let (tag, range) = try cursor.field(bytes)
            if tag == 8 { requests.append(try decodeOutbound(bytes, range)) }
        }
        guard cursor.offset == bytes.count else { throw .malformed }
        guard requests.count <= Limits.outboundRequestsCount else { throw .tooLarge }
        return requests
    }

    private static func decodeOutbound(
        _ bytes: Span<UInt8>,
        _ range: Range<Int>
    ) throws(AbiError) -> OutboundRequest {
        var cursor: AbiCursor = AbiCursor(end: range.upperBound)
        cursor.offset = range.lowerBound
        let head: UInt64 = try cursor.number(bytes, 6)
        let bodyBytes: Int = Int(clamping: try cursor.number(bytes, 4))
        guard head >> 8 & 0xff <= Limits.acceptedStatusesCount else { throw .tooLarge }
        var request: OutboundRequest = OutboundRequest("")
        request.method = try cursor.bytes(bytes, Int(head & 0xff))
        for _ in 0..<head >> 8 & 0xff {
            request.accepted.append(UInt16(truncatingIfNeeded: try cursor.number(bytes, 2)))
        }
        request.target = try cursor.bytes(bytes, Int(head >> 16 & 0xffff))
        request.headers = NamedValues(travelled: try cursor.bytes(bytes, Int(head >> 32)))
        request.body = try cursor.bytes(bytes, bodyBytes)
        guard cursor.offset == range.upperBound,
            NamedValues(request.headers.pairs) == request.headers
        else { throw .malformed }
        return request
    }
}
