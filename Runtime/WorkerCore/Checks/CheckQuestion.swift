// What a request to /v1/check asks, from its query string and its JSON alike.
//
//     stream    which mail; `*` is any mail of the tenant
//     topic     which of the stream; missing, empty or `*` is any of it
//     address   whom to; in JSON a list, `addresses`
//     message   the sender's name for what it wants to send, where a function counts messages
//     tag       the campaign under which the allows are counted
//     uncounted_tag   a tag for the rules alone, in a repeated check of a counted message
//     tag_links   the links of /v1/prepare carry `uncounted_tag`
//     attributes   values for the rules (SenderContext.swift)
//     preview   nothing is counted, because no message follows
//     refuse_caps   fail where a frequency cap would count the mail
//
// A sender acts on the answer, so a part of the question must not get lost on its way. Names are
// read in any case. A name that stands twice with two values is refused, since either reading would
// answer another question. Any other name is left alone, as cache keys and trace ids are harmless,
// unless no topic was named and this may have been meant as one: the answer would be about more
// mail than was asked, and nobody would see why.

import FunctionHost
import FunctionKit
package import NodeAPI
package import NodeCatalog
import Suppression
import Wire

/// The position of an address in the request, and another address that its spelling may stand for.
package typealias OtherReading = (position: Int, other: [UInt8])

/// The parts of a question, as they are found.
package struct CheckQuestion {
    package private(set) var addresses: AddressList = []
    /// What else some of them may have meant; it must not be written to either.
    private(set) var readings: [OtherReading] = []
    /// Not empty.
    private(set) var message: [UInt8]?
    /// The campaign; nil or empty for none.
    private(set) var tag: [UInt8]?
    /// What the rules see.
    package private(set) var context: SenderContext = SenderContext()
    private var uncountedTag: [UInt8]?
    private var tagsLinks: Bool = false
    private var preview: Bool?
    /// The caller has not said whether it will send, so no frequency cap may count the mail.
    private(set) var refusesCaps: Bool = false
    private var stream: [UInt8]?
    private var topic: [UInt8]?
    private var others: [(name: [UInt8], value: [UInt8])] = []

    /// Whether the check spends no frequency cap and counts no allows under its tag.
    var isPreview: Bool { preview ?? false }

    /// The response to a question that `refusesCaps` and meets one.
    static var capRefusal: Refused {
        Refused(
            .badRequest,
            "A frequency cap would count this mail. To choose an audience without spending the "
                + "cap, pass --preview (`preview=True`). To send now, pass --message ID "
                + "(`message`) or --no-preview (`preview=False`)."
        )
    }

    /// The tag for links whose allows are not counted; nil or empty for none.
    var linkTag: [UInt8]? { tagsLinks ? uncountedTag : nil }

    /// Takes the query string over; nil is a malformed one.
    ///
    /// On the admin listener, `tenant` is a valid parameter, and not a misspelling of `topic`.
    package init(_ fields: QueryFields?, namesTenant: Bool = false) throws {
        guard let fields else {
            throw Refused(.badRequest, "The query is malformed; write a percent sign as %25.")
        }
        for place in fields.places {
            let value = fields.value(place)
            if fields.isNamed(place, "address") {
                if let whole = fields.withPluses(place) {
                    readings.append((addresses.count, whole))
                }
                addresses.append(value)
            } else if try !take(value, where: { fields.isNamed(place, $0) }) {
                let name: [UInt8] = fields.name(place)
                let prefix: [UInt8] = Array(CheckAttributes.queryPrefix.utf8)
                if name.starts(with: prefix) {
                    try context.add(name: Array(name.dropFirst(prefix.count)), value: value)
                } else if !(namesTenant && fields.isNamed(place, "tenant")) {
                    others.append((name, value))
                }
            }
        }
    }

    /// Takes the members of a JSON body over; addresses stand here alone.
    mutating func take(_ body: JSONValue, except own: [String] = []) throws {
        var addresses: JSONValue?
        var attributes: JSONValue?
        for member in body.members ?? [] where !own.contains(member.name) {
            let name = member.name.utf8.map(\.lowercasedASCII)
            if name.equals("addresses") {
                guard addresses == nil else { throw ambiguous("addresses") }
                addresses = member.value
            } else if name.equals("attributes") {
                guard attributes == nil else { throw ambiguous("attributes") }
                attributes = member.value
            } else if name.equals("preview"), !member.value.isNull {
                try take(preview: member.value.bool)
            } else if name.equals("refuse_caps"), !member.value.isNull {
                try take(refusesCaps: member.value.bool)
            } else if name.equals("tag_links"), !member.value.isNull {
                guard let value = member.value.bool else {
                    throw Refused(.badRequest, "`tag_links` must be true or false.")
                }
                tagsLinks = value
            } else if let text = member.value.string {
                let value = Array(text.utf8)
                if try !take(value, where: name.equals) { others.append((name, value)) }
            } else if name.equals("message"), let number = member.value.integer {
                _ = try take(Array("\(number)".utf8), where: name.equals)
            } else if name.equals("stream")
                || !member.value.isNull
                    && (name.equals("topic") || name.equals("tag"))
            {
                throw Refused(.badRequest, "`\(member.name)` is not a string.")
            } else if !member.value.isNull {
                others.append((name, []))
            }
        }
        var list: AddressList = []
        for address in try (addresses ?? .null).listOfAddresses() { list.append(address.utf8) }
        ask(about: list)
        if let attributes { try context.add(attributes, addressCount: list.count) }
    }

    /// Replaces whom it is about.
    mutating func ask(about addresses: AddressList) {
        self.addresses = addresses
        readings = []
    }

    /// Finds what it is about; refuses what cannot be what was meant.
    package func place(in tenant: KnownTenant) throws -> KnownTenant.Place {
        guard let stream else {
            throw Refused(.badRequest, "`stream` is missing." + strangers)
        }
        let word = topic ?? []
        let place: KnownTenant.Place
        do {
            place = try tenant.asked(stream: stream.span, topic: word.span)
        } catch { throw error.refused }
        if topic == nil, let other = others.first(where: { mayBeTopic($0, of: stream, tenant) }) {
            throw Refused(
                .badRequest,
                "`\(quoted(other.name))` is an unknown field. Write `topic` to check one topic, or "
                    + "`topic=*` to check any mail of the stream."
            )
        }
        return place
    }

    /// The names that nobody reads, for an error that says what is missing.
    var strangers: String {
        guard !others.isEmpty else { return "" }
        let names = others.prefix(3).map { "`\(quoted($0.name))`" }.joined(separator: ", ")
        return " Unknown fields: \(names)."
    }

    /// Takes a part whose name is one of ours.
    private mutating func take(
        _ value: [UInt8],
        where isNamed: (StaticString) -> Bool
    ) throws -> Bool {
        if isNamed("stream") {
            guard stream == nil || stream == value else { throw ambiguous("stream") }
            stream = value
        } else if isNamed("topic") {
            guard topic == nil || topic == value else { throw ambiguous("topic") }
            topic = value
        } else if isNamed("message") {
            guard message == nil || message == value else { throw ambiguous("message") }
            message = value.isEmpty ? nil : value
        } else if isNamed("tag") {
            guard tag == nil || tag == value else { throw ambiguous("tag") }
            tag = value
            // Observe mode does not validate its tag.
            context.tag = Array(value.prefix(Suppression.Limits.tagBytes))
        } else if isNamed("uncounted_tag") {
            uncountedTag = value
            if tag == nil { context.tag = Array(value.prefix(Suppression.Limits.tagBytes)) }
        } else if isNamed("refuse_caps") {
            try take(refusesCaps: Self.flag(value))
        } else if isNamed("preview") {
            try take(preview: Self.flag(value))
        } else {
            return false
        }
        return true
    }

    private static func flag(_ value: [UInt8]) -> Bool? {
        if value.isEmpty || value.equals("true") || value.equals("1") { return true }
        return value.equals("false") || value.equals("0") ? false : nil
    }

    private mutating func take(refusesCaps value: Bool?) throws {
        guard let value else { throw Refused(.badRequest, "`refuse_caps` must be true or false.") }
        refusesCaps = value
    }

    private mutating func take(preview value: Bool?) throws {
        guard let value else { throw Refused(.badRequest, "`preview` must be true or false.") }
        guard preview == nil || preview == value else { throw ambiguous("preview") }
        preview = value
    }

    private func ambiguous(_ name: String) -> Refused {
        Refused(.badRequest, "`\(name)` is given twice. Send one per request.")
    }

    /// Whether a name says that it is a topic, or a value is the name of one.
    private func mayBeTopic(
        _ other: (name: [UInt8], value: [UInt8]),
        of stream: [UInt8],
        _ tenant: KnownTenant
    ) -> Bool {
        let word = Array("topic".utf8)
        if other.name.indices.contains(where: { other.name[$0...].starts(with: word) }) {
            return true
        }
        return tenant.streams.find(stream.span)?.topics.find(other.value.span) != nil
    }

    /// A stranger's name in an error: short, and never an address.
    private func quoted(_ name: [UInt8]) -> String {
        String(decoding: name.prefix(32).map { $0 == UInt8(ascii: "@") ? 0x2E : $0 }, as: UTF8.self)
    }
}
