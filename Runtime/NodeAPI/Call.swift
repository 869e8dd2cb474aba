// One request as the handlers of this module read it.
//
// The server lends the connection's bytes for the length of one call; what a handler needs is
// copied out here once. An absent part is an empty array, which costs no allocation.

import FunctionKit
package import Wire

package struct Call {
    /// The door it came through; each numbers its exchanges by itself.
    package enum Door: Hashable, Sendable {
        case http, resp, imports, staged, lmtp, milter, undo
        /// Handed over by the admin listener, which numbers them.
        case admin
        case mail(MailSpeech)
    }

    package let method: HTTPMethod
    package let path: [UInt8]
    /// The query string's fields; nil when it is malformed.
    package let fields: QueryFields?
    /// What follows the `?`, as it came.
    package let query: [UInt8]
    package let contentType: [UInt8]
    package let acceptLanguage: [UInt8]
    package let idempotencyKey: [UInt8]
    package let body: [UInt8]
    /// A browser says that it follows a link to `?preferences` from another page of this origin.
    package let followsOwnLink: Bool
    /// The path is one of the function `preferences`.
    package var isAtPreferences = false
    /// Where an answer that comes later goes.
    package var door = Call.Door.http
    /// For a route that stores opt-outs: the refusal of the first unknown name, and of the first
    /// that contains `topic`.
    package internal(set) var unknownName: Refused?
    package internal(set) var unknownTopic: Refused?
    /// The body, once `parseJSON` has read it.
    private var parsedBody: JSONValue?

    package init(_ head: borrowing RequestHead, _ bytes: Span<UInt8>) {
        method = head.method
        path = copy(head.path, bytes)
        query = copy(head.query, bytes)
        fields = QueryFields(query)
        contentType = copy(head.contentType, bytes)
        acceptLanguage = copy(head.acceptLanguage, bytes)
        idempotencyKey = copy(head.idempotencyKey, bytes)
        body = copy(head.body, bytes)
        var site: [[UInt8]] = []
        if head.method == .get, query.starts(with: "preferences".utf8) {
            site = head.values(of: "sec-fetch-site", in: bytes)
        }
        followsOwnLink = site.contains(Array("same-origin".utf8))
    }

    /// The decoded value of a query parameter, whose name may stand there in any case.
    package func parameter(_ name: StaticString) -> [UInt8]? { fields?.value(of: name) }

    /// Refuses a parameter that stands there twice, where one answer could not say whose it is.
    package func refuseRepeated(_ name: StaticString) throws {
        guard (fields?.count(of: name) ?? 0) < 2 else {
            throw Refused(.badRequest, "`\(name)` is given twice. Send one per request.")
        }
    }

    /// The media type without parameters, lower case.
    package var mediaType: [UInt8] {
        contentType.prefix { $0 != UInt8(ascii: ";") && $0 != 0x20 }
            .map(\.lowercasedASCII)
    }

    /// The body as JSON; refuses another media type with 415 and anything malformed with 400.
    package func json() throws -> JSONValue {
        if let parsedBody { return parsedBody }
        guard mediaType == Array("application/json".utf8) else {
            throw Refused(.unsupportedMediaType, "Send `Content-Type: application/json`.")
        }
        var limits = JSONLimits()
        limits.bytes = Limits.batchBodyBytes
        limits.depth = Limits.jsonDepth
        do {
            // Programs on Windows begin a file with a byte order mark.
            let hasMark: Bool = body.starts(with: [0xEF, 0xBB, 0xBF])
            return try JSONValue(parsing: hasMark ? Array(body.dropFirst(3)) : body, limits: limits)
        } catch {
            throw Refused(.badRequest, "The body is not JSON: \(error).")
        }
    }

    /// The body as JSON, kept so that `json` does not parse it again; nil if `json` would throw.
    mutating func parseJSON() -> JSONValue? {
        parsedBody = try? json()
        return parsedBody
    }
}

extension RequestHead {
    /// The text after `Bearer `, scheme in any case; nil when the header is missing or another
    /// scheme.
    package func bearer(in bytes: Span<UInt8>) -> [UInt8]? {
        let scheme: StaticString = "bearer "
        let length = scheme.utf8CodeUnitCount
        var text = copy(authorization, bytes)
        guard text.count > length, text.holds(ignoringCase: scheme, at: 0) else { return nil }
        text.removeFirst(text[length...].firstIndex { $0 != 0x20 } ?? text.count)
        return text
    }
}

extension JSONValue {
    /// A member that must be a string.
    package func required(_ name: String) throws -> String {
        guard let text = self[name]?.string else {
            throw Refused(.badRequest, "`\(name)` is missing or is not a string.")
        }
        return text
    }

    /// A member that may be missing, but must be a string if it is there.
    package func optional(_ name: String) throws -> String? {
        guard let member = self[name], !member.isNull else { return nil }
        guard let text = member.string else {
            throw Refused(.badRequest, "`\(name)` is not a string.")
        }
        return text
    }

    /// The member `addresses`, which must be a list of 1 to `Limits.batchAddressesCount` strings.
    package func addresses() throws -> [String] {
        try (self["addresses"] ?? .null).listOfAddresses()
    }

    /// This value as the list of addresses that a batch takes.
    package func listOfAddresses() throws -> [String] {
        guard let items = array else {
            throw Refused(.badRequest, "`addresses` is missing or is not a list.")
        }
        guard (1...Limits.batchAddressesCount).contains(items.count) else {
            throw Refused(
                .badRequest,
                "`addresses` takes 1 to \(Limits.batchAddressesCount) entries, not \(items.count)."
            )
        }
        return try items.map { item in
            guard let text = item.string else {
                throw Refused(.badRequest, "`addresses` contains an item that is not a string.")
            }
            return text
        }
    }
}

private func copy(_ range: HTTPRange, _ bytes: Span<UInt8>) -> [UInt8] {
    guard range.isPresent, range.count > 0 else { return [] }
    return unsafe bytes.extracting(range.range).withUnsafeBufferPointer { unsafe Array($0) }
}

extension JSONValue {
    package func refuseOthers(than names: [String]) throws(Refused) {
        guard let other = members?.first(where: { !names.contains($0.name) }) else { return }
        let known = names.map { "`\($0)`" }.joined(separator: ", ")
        throw Refused(
            .badRequest,
            "`\(other.name)` is an unknown field; valid fields are \(known)."
        )
    }

    /// A member that may be missing, but must be true or false if it is there.
    package func flag(_ name: String) throws -> Bool {
        guard let member = self[name], !member.isNull else { return false }
        guard let flag = member.bool else {
            throw Refused(.badRequest, "`\(name)` must be true or false.")
        }
        return flag
    }
}
