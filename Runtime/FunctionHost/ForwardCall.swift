// An entry of the change feed, through a guest: the HTTP requests that the forwarder is to send.
//
// A function must not reach another host, leave the path of `--to` or change how a request is
// framed. A response that tries is a bad one, and none of its requests is sent.

import Foundation
public import FunctionKit

extension Guest {
    /// Asks a function of kind `forward` about one change.
    ///
    /// - Parameters:
    ///   - change: the entry of the feed.
    ///   - secrets: the function sees those that its manifest names.
    /// - Returns: the requests, in order; none if the function skips the change.
    /// - Throws: if the call fails, or any of its requests must not be sent.
    public func forward(
        _ change: ForwardedChange,
        secrets: NamedValues
    ) throws(CallFailure) -> [OutboundRequest] {
        var change: ForwardedChange = change
        change.variables = version.grants.variables(with: secrets)
        var response: [UInt8] = []
        do throws(CallFailure) {
            // A forwarder reads the feed of one tenant, so `warm` may always keep its memory.
            try call(Abi.encode(change), version.spec.isolation, tenant: 1, into: &response)
            let requests: [OutboundRequest] = try OutboundRequest.decoded(response)
            guard let fault = requests.lazy.compactMap(\.fault).first else { return requests }
            version.log.note(fault)
            throw .badResponse
        } catch {
            note(error, "a change of \(change.json.count) bytes", at: change.nowMillis)
            throw error
        }
    }

    /// How the response to a fixture differs from the expected one; nil if it is as it should be.
    ///
    /// Only the headers that the fixture lists are compared.
    func judgeOutbound(_ response: [UInt8], expected: [UInt8]) throws(CallFailure) -> String? {
        let found: [OutboundRequest] = try OutboundRequest.decoded(response)
        if let fault = found.lazy.compactMap(\.fault).first { return fault }
        guard !expected.isEmpty else { return nil }
        let wanted: [OutboundRequest] = try OutboundRequest.decoded(expected)
        guard found.count == wanted.count else {
            let made: [String] = found.map { "`\(text($0.method + [0x20] + $0.target))`" }
            let list: String = made.isEmpty ? "" : ": " + made.joined(separator: ", ")
            return "\(found.count) requests, expected \(wanted.count)\(list)"
        }
        for (mine, theirs) in zip(found, wanted) {
            let lines: [String] = [mine, theirs].map { text($0.method + [0x20] + $0.target) }
            if mine.method != theirs.method || mine.target != theirs.target {
                return "`\(lines[0])`, expected `\(lines[1])`"
            }
            for field in theirs.fields where !mine.fields.contains(where: { $0 == field }) {
                return "`\(lines[0])` lacks the header `\(field.name): \(field.value)`"
            }
            if !mine.body.isSameText(as: theirs.body) {
                return "body \"\(text(mine.body))\", expected \"\(text(theirs.body))\""
            }
        }
        return nil
    }
}

extension OutboundRequest {
    private static let methods: Set<String> = ["GET", "POST", "PUT", "PATCH", "DELETE"]
    private static let reserved: Set<String> = [
        "connection", "content-length", "expect", "host", "keep-alive", "te", "trailer",
        "transfer-encoding", "upgrade",
    ]

    static func decoded(_ bytes: [UInt8]) throws(CallFailure) -> [OutboundRequest] {
        do throws(AbiError) { return try Abi.decodeOutbound(bytes.span) } catch {
            throw .badResponse
        }
    }

    /// Its headers as text, with names in lower case.
    public var fields: [(name: String, value: String)] {
        headers.pairs.map {
            (
                name: String(decoding: $0.name, as: UTF8.self).lowercased(),
                value: String(decoding: $0.value, as: UTF8.self)
            )
        }
    }

    /// Why it must not be sent; nil if it may.
    ///
    /// The text quotes no value, because a request has secrets.
    public var fault: String? {
        guard OutboundRequest.methods.contains(String(decoding: method, as: UTF8.self)) else {
            return "the method of a request is not GET, POST, PUT, PATCH or DELETE"
        }
        guard hasSafeTarget else {
            return "the path of a request must be empty or begin with one `/` or `?`, be "
                + "percent-encoded, and have no `.` or `..` segment"
        }
        let pairs: [(name: [UInt8], value: [UInt8])] = headers.pairs
        let bytes: Int = pairs.reduce(0) { $0 + $1.name.count + $1.value.count }
        guard pairs.count <= Limits.responseHeadersCount, bytes <= Limits.responseHeadersBytes,
            pairs.allSatisfy({ $0.name.allSatisfy { $0 < 0x7f } }),
            pairs.allSatisfy({ $0.value.allSatisfy { (0x20...0x7e).contains($0) } }),
            fields.allSatisfy({ CallerProof.isHeader($0.name) })
        else { return "a request has too many headers, or one that is not printable ASCII" }
        let taken: String? = fields.map(\.name).first {
            OutboundRequest.reserved.contains($0) || $0.hasPrefix("proxy-")
        }
        return taken.map { "a request sets the header `\($0)`, which only the forwarder may set" }
    }

    private var hasSafeTarget: Bool {
        let (slash, mark): (UInt8, UInt8) = (UInt8(ascii: "/"), UInt8(ascii: "?"))
        guard target.isEmpty || target[0] == slash || target[0] == mark,
            !target.starts(with: [slash, slash]),
            target.allSatisfy({ (0x21...0x7e).contains($0) && $0 != 0x23 && $0 != 0x5c })
        else { return false }
        // Servers differ in what they decode before they resolve a path, so all of it counts.
        let end: Int = target.firstIndex(of: mark) ?? target.count
        guard let path = Percent.decode(target.span, in: 0..<end, plusIsSpace: false) else {
            return false
        }
        return !path.split { $0 == slash || $0 == 0x5c || $0 == UInt8(ascii: ";") }.contains {
            $0.count <= 2 && $0.allSatisfy { $0 == UInt8(ascii: ".") }
        }
    }
}

extension ForwardedChange {
    /// A member of an entry as text; nil for null and for what is not a plain value.
    private struct Member: Decodable {
        let text: String?

        init(from decoder: any Decoder) throws {
            let value: any SingleValueDecodingContainer = try decoder.singleValueContainer()
            // Only the type can make one of these fail.
            text =
                (try? value.decode(String.self)) ?? (try? value.decode(Bool.self))?.description
                ?? (try? value.decode(Int64.self))?.description
        }
    }

    /// Reads an entry of the feed; nil if it is not a JSON object.
    public init?(entry: [UInt8], nowMillis: UInt64) {
        guard let members = try? JSONDecoder().decode([String: Member].self, from: Data(entry))
        else { return nil }
        let pairs: [(name: [UInt8], value: [UInt8])] = members.keys.sorted().compactMap { name in
            members[name]?.text.map { (name: Array(name.utf8), value: Array($0.utf8)) }
        }
        self.init(json: entry, fields: NamedValues(pairs), nowMillis: nowMillis)
    }
}
