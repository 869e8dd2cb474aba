// Fixtures that people read: a request and an answer of a function at /f/NAME/, as HTTP shows them.
//
//     GET /f/greet/Ada?lang=en            200 text/plain; charset=utf-8
//     Accept-Language: en
//                                         Hello, Ada!
//     (a blank line, then the body)       (a blank line, then the body)
//
// A target without its first slash, `GET Ada?lang=en`, is one below /f/NAME/, whatever the function
// is called: such a fixture can be copied with it. A path of `routes` leads there as on a node.
//
// What an answer stages stands in its head: `Suppress: hard_bounce marketing:news a@example.org`,
// with `*` for all mail and `marketing` for a whole stream. `for TENANT` follows if the function
// names the tenant. Other lines there are its headers.
//
// Line ends may be LF or CRLF; a request's body is taken as it is. Time, request id and seed
// are fixed, so an answer that needs none of chance is the same every time; a line `Date:` with an
// RFC 3339 time sets another one. Links and checks have theirs in FixtureKinds.swift.

import FunctionHost
import FunctionKit
import NodeConfig
import Suppression
import Wire

enum FixtureText {
    /// The wall clock of fixtures: 2023-11-14, as good as any.
    static let nowMillis: UInt64 = 1_700_000_000_000

    /// Reads a request; throws what is wrong with it, after the file's name.
    static func request(
        _ bytes: [UInt8],
        of manifest: Manifest
    ) throws(ConfigError) -> [UInt8] {
        let (head, body) = split(unmarked(bytes))
        switch manifest.kind {
        case .http: return try direct(head, body, manifest.spec.name, manifest.grants)
        case .unsubscribe, .preferences: return try link(head, body, manifest)
        case .check: return try check(head, manifest)
        case .forward: return try change(bytes)
        }
    }

    private static func direct(
        _ head: [String],
        _ body: [UInt8],
        _ function: String,
        _ grants: Grants
    ) throws(ConfigError) -> [UInt8] {
        guard let (method, target) = asked(head) else {
            throw ConfigError("line 1 is not a request; write `GET /f/\(function)/`")
        }
        let prefix = "/f/\(function)"
        let path = target[0].hasPrefix("/") ? String(target[0]) : "\(prefix)/\(target[0])"
        let whole = Array(path.utf8)
        let isUsual = path == prefix || path.hasPrefix(prefix + "/")
        let usual = isUsual ? min(prefix.utf8.count + 1, whole.count) : nil
        guard let base = usual ?? grants.routes.place(of: whole.span)?.base else {
            throw ConfigError(
                "line 1 asks for \(path); write `\(prefix)/...`, or a path of `routes`"
            )
        }
        let fields = try fields(head)
        var request = Request(
            method: method,
            path: Array(whole[base...]),
            query: target.count > 1 ? Array(target[1].utf8) : [],
            body: body,
            contentType: Array((fields["content-type"] ?? "").utf8),
            acceptLanguage: Array((fields["accept-language"] ?? "").utf8),
            nowMillis: fields["date"].flatMap { Timestamp.parse($0) } ?? nowMillis,
            claims: nil,
            outcome: .direct
        )
        request.base = Array(whole[..<base])
        // As on a node: a header that the manifest does not name is not seen.
        request.headers = NamedValues(
            grants.headers.compactMap { name in
                fields[name].map { (name: Array(name.utf8), value: Array($0.utf8)) }
            }
        )
        do throws(AbiError) {
            return try Abi.encode(request)
        } catch { throw ConfigError("exceeds the size limit of a request") }
    }

    /// Method and target of the first line, the target cut at its `?`; nil for no request.
    static func asked(_ head: [String]) -> (method: Method, target: [Substring])? {
        let words = (head.first ?? "").split(separator: " ")
        let methods: [Substring: Method] = [
            "GET": .get, "HEAD": .head, "POST": .post, "OPTIONS": .options,
        ]
        guard words.count == 2, let method = methods[words[0]] else { return nil }
        let target = words[1].split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        return (method, target)
    }

    /// The headers, by their names in small letters.
    static func fields(_ head: [String]) throws(ConfigError) -> [String: String] {
        var fields: [String: String] = [:]
        for line in head.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else {
                throw ConfigError("`\(line)` is not a header; write `Name: value`")
            }
            let value = line[line.index(after: colon)...].drop { $0 == " " }
            fields[line[..<colon].lowercased()] = String(value)
        }
        return fields
    }

    /// Reads an answer.
    static func answer(_ bytes: [UInt8], of kind: FunctionKind) throws(ConfigError) -> [UInt8] {
        let (head, body) = split(expected: unmarked(bytes))
        if kind == .check { return try permission(head.first ?? "") }
        if kind == .forward { return try outbound(bytes) }
        let words = (head.first ?? "").split(separator: " ", maxSplits: 1)
        guard words.count == 2, let status = UInt16(words[0]) else {
            throw ConfigError("line 1 is not a status line; write `200 text/plain; charset=utf-8`")
        }
        var context = Context()
        var headers: [(name: [UInt8], value: [UInt8])] = []
        for line in head.dropFirst() {
            let parts = line.split(separator: ":", maxSplits: 1)
            if line.hasPrefix("Suppress:") || parts.count < 2 {
                try stage(line, in: &context)
            } else if kind != .http, parts[0] == "Feedback" {
                guard context.attach(feedback: Array(parts[1].drop { $0 == " " }.utf8)) else {
                    throw ConfigError("`Feedback` exceeds 1,024 bytes")
                }
            } else {
                headers.append((Array(parts[0].utf8), Array(parts[1].drop { $0 == " " }.utf8)))
            }
        }
        let response = Response(
            status: status,
            contentType: Array(words[1].utf8),
            body: body,
            headers: NamedValues(headers)
        )
        guard let encoded = Abi.encode(response, context) else {
            throw ConfigError("exceeds the size limit of a response")
        }
        return encoded
    }

    private static func stage(_ line: String, in context: inout Context) throws(ConfigError) {
        let words = line.split(separator: " ")
        // Of whom a link is for.
        if words.count == 3, words[0] == "Suppress:", words[2] == "*",
            let reason = Reason(named: "\(words[1])")
        {
            return context.suppress(.tenant, reason)
        }
        let namesTenant: Bool = words.count == 6 && words[4] == "for"
        guard words.count == 4 || namesTenant, words[0] == "Suppress:",
            let reason = Reason(named: "\(words[1])")
        else { throw ConfigError("`\(line)` is not an effect; write `Suppress: REASON * ADDRESS`") }
        let scope = words[2].split(separator: ":", maxSplits: 1).map { Array($0.utf8) }
        let isAll = words[2] == "*"
        context.suppress(
            address: Array(words[3].utf8),
            stream: isAll ? [] : scope[0],
            topic: scope.count > 1 ? scope[1] : [],
            reason,
            tenant: namesTenant ? Array(words[5].utf8) : nil
        )
    }

    /// Splits an expected text, whose head may be followed by blank space.
    static func split(expected bytes: [UInt8]) -> (head: [String], body: [UInt8]) {
        (split(bytes.withoutTrailingSpace).head, split(bytes).body)
    }

    /// The lines before the first empty one, and the bytes after it.
    static func split(_ bytes: [UInt8]) -> (head: [String], body: [UInt8]) {
        var head: [String] = []
        var at = 0
        while at < bytes.count {
            let end = bytes[at...].firstIndex(of: 0x0a) ?? bytes.count
            var line = bytes[at..<end]
            if line.last == 0x0d { line.removeLast() }
            at = min(end + 1, bytes.count)
            if line.isEmpty { return (head, Array(bytes[at...])) }
            head.append(String(decoding: line, as: UTF8.self))
        }
        return (head, [])
    }
}
