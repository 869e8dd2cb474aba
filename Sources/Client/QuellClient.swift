// A blocking client for one node: one connection, kept alive, every call with a deadline.
//
//     idle ──call──► stale? ─yes─► connect ─┐
//                      └─no───────────────►─┴─ send ─► read ─► answer ─► idle (or closed)
//                                               │ closed before a byte of the answer came, on a
//                                               │ connection that was used before
//                                               └─► once more on a fresh one, if that is harmless
//
// A kept connection that the node closed in the same instant looks exactly like a lost request,
// hence the one repeat, and only for calls that may be done twice. Nothing else is repeated here:
// whether to try another node is the caller's choice.

import Suppression
package import Wire

/// Talks to one listener of one node; for one thread at a time.
public final class QuellClient {
    private let endpoint: Endpoint
    private let key: String
    private let limits: ClientLimits
    private let tls: ClientTLS
    let parser: AnswerParser
    private var connection: Connection?
    /// The connection of `connect()`, until a request uses it.
    private var unused: Connection?
    /// Which of the name's addresses a new connection tries first; any number from 0.
    package var firstAddress: Int = 0
    private var buffer: [UInt8]
    private var isCancelled: Bool = false
    /// Kept here because a further value in `ClientError.refused` would break its callers.
    private var lastRefusal: (error: ClientError, code: ErrorCode?)?

    /// Prepares a client; the first call connects.
    ///
    /// - Parameters:
    ///   - address: `host:port`, `http://host:port` or `https://host` of a public or an admin
    ///     listener.
    ///   - key: an API key, or an admin key for an admin listener; empty to send none.
    ///   - limits: deadlines and sizes.
    ///   - tls: a private authority or a client certificate for an `https://` address.
    /// - Throws: `.invalidAddress` only.
    public init(
        address: String,
        key: String,
        limits: ClientLimits = ClientLimits(),
        tls: ClientTLS? = nil
    ) throws(ClientError) {
        let endpoint = try Endpoint(address)
        guard key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw .invalidAddress("the key contains invalid characters; copy it again")
        }
        self.endpoint = endpoint
        self.key = key
        self.limits = limits
        self.tls = tls ?? ClientTLS.of(endpoint)
        parser = AnswerParser(limits: limits)
        buffer = [UInt8](repeating: 0, count: limits.readBytes)
    }

    /// What it sends as `Host`. Port 443 is left out, as servers that check signatures expect.
    public var authority: String {
        let isUsual = endpoint.isSecure && endpoint.port == "443"
        return isUsual ? String(endpoint.authority.dropLast(":443".count)) : endpoint.authority
    }

    /// The freshness header of the last response; empty if it had none.
    package var freshness: String { parser.freshness }

    /// Stops a streamed response from within its callback; the call may then throw `.unreachable`.
    public func cancel() { isCancelled = true }

    /// What a probe such as `/livez` or `/readyz` says against its node; nil for 200.
    public func complaint(_ path: String) throws(ClientError) -> String? {
        try probe(path)?.why
    }

    /// The same complaint, and its code.
    package func probe(_ path: String) throws(ClientError) -> (why: String, code: ErrorCode?)? {
        let answer = try exchange(Request(.get, path))
        if answer.status == 200 { return nil }
        let why = String(decoding: answer.body.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        return (why, ErrorCode(rawValue: String(decoding: answer.code, as: UTF8.self)))
    }

    /// The code of the error that this client's last call threw.
    package func code(of error: ClientError) -> ErrorCode? {
        lastRefusal?.error == error ? lastRefusal?.code : nil
    }

    /// Returns the error, for which `code(of:)` then returns this code.
    func coded(_ error: ClientError, _ code: ErrorCode?) -> ClientError {
        lastRefusal = (error, code)
        return error
    }
}

/// A request to a node.
package struct Request {
    package enum Method: String {
        case get = "GET"
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    let method: Method
    let path: String
    package var body: [UInt8]?
    package var contentType = "application/json"
    var idempotencyKey: String?
    /// More of its head, as the caller has made it.
    var fields: [(name: String, value: String)] = []
    /// Doing it twice is as good as doing it once.
    package var isRepeatable: Bool

    package init(_ method: Method, _ path: String, query: [(StaticString, String)] = []) {
        self.method = method
        var target = path
        for (index, (name, value)) in query.enumerated() {
            target += "\(index == 0 ? "?" : "&")\(name)=\(Request.escaped(value))"
        }
        self.path = target
        isRepeatable = true
    }

    /// A request with a JSON object as its body.
    package init(post path: String, _ body: (inout JSONWriter) -> Void) {
        self.init(.post, path)
        var bytes: [UInt8] = []
        bytes.appendJSON { json in
            json.beginObject()
            body(&json)
            json.endObject()
        }
        self.body = bytes
    }

    /// Percent-encoding of all that RFC 3986 does not call unreserved.
    package static func escaped(_ text: String) -> String {
        let digits = Array("0123456789ABCDEF".utf8)
        var bytes: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x7E: bytes.append(byte)
            default:
                bytes.append(UInt8(ascii: "%"))
                bytes.append(digits[Int(byte >> 4)])
                bytes.append(digits[Int(byte & 15)])
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The bytes to send.
    func bytes(to authority: String, key: String) -> [UInt8] {
        var head = "\(method.rawValue) \(path) HTTP/1.1\r\nHost: \(authority)\r\n"
        if !fields.contains(where: { $0.name == "accept" }) {
            head += "Accept: application/json\r\n"
        }
        if !key.isEmpty { head += "Authorization: Bearer \(key)\r\n" }
        if let idempotencyKey { head += "Idempotency-Key: \(idempotencyKey)\r\n" }
        for field in fields { head += "\(field.name): \(field.value)\r\n" }
        if let body {
            head += "Content-Type: \(contentType)\r\nContent-Length: \(body.count)\r\n"
        }
        return Array(head.utf8) + Array("\r\n".utf8) + (body ?? [])
    }
}

// MARK: Asking

extension QuellClient {
    /// Asks and reads a JSON answer; every other status than 2xx becomes an error.
    package func ask(_ request: Request) throws(ClientError) -> JSONValue {
        let answer = try exchange(request)
        guard (200...299).contains(answer.status) else { throw refusal(answer, of: request) }
        return try json(answer)
    }

    /// One request, one answer, whatever its status.
    ///
    /// - Parameter take: gets the body of a 200 as it comes; then only silence, not length, ends
    ///   the call.
    package func exchange(
        _ request: Request,
        streaming take: (([UInt8]) -> Void)? = nil
    ) throws(ClientError) -> Answer {
        let deadline = Deadline(afterMillis: limits.answerMillis)
        let bytes = request.bytes(to: authority, key: key)
        let kept = connection
        connection = nil
        if let kept, !kept.isStale() {
            do throws(Broken) {
                return try converse(kept, bytes, deadline, take)
            } catch {
                guard case .lost = error, request.isRepeatable else { throw failure(error) }
            }
        }
        let fresh = try newConnection(by: deadline)
        do throws(Broken) {
            return try converse(fresh, bytes, deadline, take)
        } catch { throw failure(error) }
    }

    /// Connects now, for a caller whose next request depends on whether it can be sent.
    package func connect() throws(ClientError) {
        unused = try newConnection(by: Deadline(afterMillis: limits.answerMillis))
    }

    private func newConnection(by deadline: Deadline) throws(ClientError) -> Connection {
        if let made = unused.take() { return made }
        let early = deadline.earlier(afterMillis: limits.connectMillis)
        return try Connection(to: endpoint, deadline: early, tls: tls, firstAddress: firstAddress)
    }

    /// Sends, reads the answer, and keeps the connection when the answer came whole.
    private func converse(
        _ connection: Connection,
        _ bytes: [UInt8],
        _ deadline: Deadline,
        _ take: (([UInt8]) -> Void)?
    ) throws(Broken) -> Answer {
        parser.begin(streams: take != nil)
        var deadline = deadline
        let isSent = try connection.send(bytes, deadline)
        var isSilent = true
        isCancelled = false
        while true {
            if isCancelled { throw .closed }
            let count = try connection.receive(into: &buffer, deadline, isSilent: isSilent)
            isSilent = false
            if take != nil { deadline = Deadline(afterMillis: limits.answerMillis) }
            defer { if let take { parser.takeBody(take) } }
            switch count == 0 ? parser.finish() : parser.feed(buffer, count: count) {
            case .more: continue
            case .whole(let answer):
                if isSent && answer.keepsAlive { self.connection = connection }
                return answer
            case .broken(let why):
                throw count == 0 ? .closed : .malformed(why)
            }
        }
    }

    private func failure(_ broken: Broken) -> ClientError {
        let text = "\(endpoint.authority): \(broken.text)"
        switch broken {
        case .malformed: return .malformedAnswer(text)
        case .untrusted: return .invalidAddress(text)
        case .late, .lost, .closed, .failed: return .unreachable(text)
        }
    }

    /// The error for a status that is no success, in the node's own words (RFC 9457).
    package func refusal(_ answer: Answer, of request: Request? = nil) -> ClientError {
        let problem: JSONValue
        do { problem = try json(answer) } catch { problem = .null }
        let title = oneLine(problem["title"]?.string ?? "")
        let said: String = problem["detail"]?.string ?? ""
        let code: ErrorCode? = problem["code"]?.string.flatMap { ErrorCode(rawValue: $0) }
        let detail = oneLine(request?.naming(in: said, code: code) ?? said)
        switch answer.status {
        case 401, 403:
            let words = detail.isEmpty ? "the node refused this key" : detail
            return coded(.notPermitted("\(endpoint.authority): \(words)"), code)
        default:
            let known = title.isEmpty ? "answer of \(endpoint.authority)" : title
            return coded(.refused(status: answer.status, title: known, detail: detail), code)
        }
    }

    /// The body as a tree.
    package func json(_ answer: Answer) throws(ClientError) -> JSONValue { try json(answer.body) }

    /// A body, or one of its lines, as a tree.
    func json(_ body: [UInt8]) throws(ClientError) -> JSONValue {
        var bounds = JSONLimits()
        bounds.bytes = limits.answerBytes
        // 10,000 links are 60,000 values; a node with a longer list is none of ours.
        bounds.values = 1_000_000
        do throws(JSONError) {
            return try JSONValue(parsing: body, limits: bounds)
        } catch {
            throw .malformedAnswer("\(endpoint.authority): the answer is not JSON: \(error)")
        }
    }

    /// The error for JSON that is not the answer to this call.
    package func unexpected(_ what: StaticString) -> ClientError {
        .malformedAnswer("\(endpoint.authority): the answer holds no \(what); is it a Quell node?")
    }

    /// Words from the network, safe for a terminal.
    private func oneLine(_ text: String) -> String {
        var line = String.UnicodeScalarView()
        for scalar in text.unicodeScalars.prefix(500) {
            let isControl = scalar.properties.generalCategory == .control
            line.append(isControl ? " " : scalar)
        }
        return String(line)
    }
}
