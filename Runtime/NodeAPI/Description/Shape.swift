// What values of the API look like, as JSON Schema (draft 2020-12, which OpenAPI 3.1 speaks).
//
// The objects of responses are open, because a later release may add members. What a shape does say
// is checked from outside: a test sends values that fit and values that do not, and holds the node
// to both (test_openapi.py).

import Cluster
import Suppression
package import Wire

/// The schema of one value.
package struct Shape: Sendable {
    let json: JSONValue

    init(_ members: KeyValuePairs<String, JSONValue>) { json = .object(members) }

    /// Whatever it is.
    static let any = Shape([:])
    package static let text = Shape(["type": .string("string")])
    package static let flag = Shape(["type": .string("boolean")])
    static let number = Shape(["type": .string("number")])
    package static let count = Shape(["type": .string("integer"), "minimum": .integer(0)])
    static let time = Shape(["type": .string("string"), "format": .string("date-time")])
    /// An id: sixteen hexadecimal digits, because a JSON number would be rounded.
    static let id = pattern("^[0-9a-f]{16}$")
    /// A SHA-256 or a public key.
    static let digest = pattern("^[0-9a-f]{64}$")
    /// The first digits of one, as many as tell it from others.
    static let shortDigest = pattern("^[0-9a-f]{8,64}$")
    /// What a tenant, stream, topic or API key may be called.
    package static let name = pattern("^[a-z0-9][a-z0-9._-]{0,63}$")
    /// What functions call a secret.
    static let secretName = pattern("^[A-Z][A-Z0-9_]{0,63}$")
    /// Below which functions may have paths of their own.
    ///
    /// The first segment is none of Quell's; those of probes, such as `/healthz`, are refused as
    /// well.
    static let prefix = pattern(
        "^(?=.{3,64}$)(?!/([^/]|[vV][0-9]*)(/|$))(/(?!\\.{1,2}(/|$))[A-Za-z0-9._~-]+)+$"
    )
    /// A stream or topic, or `*` for all.
    static let nameOrAll = pattern("^([a-z0-9][a-z0-9._-]{0,63}|\\*)$")
    static let address = Shape([
        "type": .string("string"), "format": .string("email"), "maxLength": .integer(254),
    ])
    static let reason = words(Reason.known.compactMap(\.name)).named("Reason")
    static let scopes = list(words(KeyScopes.words.map(\.word)), 1)
    /// No `enum`, because a generated client must accept the codes of later releases.
    static let errorCode: Shape = text.with([
        "description": .string("A stable name of the error. `examples` lists this release's."),
        "examples": .array(ErrorCode.allCases.map { JSONValue.string($0.rawValue) }),
    ])
    /// Any object.
    package static let anyObject = Shape(["type": .string("object")])

    static func text(atMost length: Int) -> Shape {
        Shape(["type": .string("string"), "maxLength": .integer(Int64(length))])
    }

    static func pattern(_ pattern: String) -> Shape {
        Shape(["type": .string("string"), "pattern": .string(pattern)])
    }

    package static func words(_ words: [String]) -> Shape {
        Shape(["type": .string("string"), "enum": .array(words.map(JSONValue.string))])
    }

    package static func whole(_ range: ClosedRange<Int>) -> Shape {
        Shape([
            "type": .string("integer"), "minimum": .integer(Int64(range.lowerBound)),
            "maximum": .integer(Int64(range.upperBound)),
        ])
    }

    package static func list(_ element: Shape, _ fewest: Int = 0, _ most: Int? = nil) -> Shape {
        var members: [JSONMember] = [
            JSONMember(name: "type", value: .string("array")),
            JSONMember(name: "items", value: element.json),
        ]
        if fewest > 0 {
            members.append(JSONMember(name: "minItems", value: .integer(Int64(fewest))))
        }
        if let most {
            members.append(JSONMember(name: "maxItems", value: .integer(Int64(most))))
        }
        return Shape(json: .object(members))
    }

    /// An object whose members are all there, but for the optional ones.
    ///
    /// - Parameters:
    ///   - members: those that must be there.
    ///   - optional: those that may be.
    ///   - alsoOptional: more of those, which several shapes share.
    ///   - isClosed: others are refused, not passed over.
    /// - Returns: its schema.
    package static func object(
        _ members: KeyValuePairs<String, Shape>,
        optional: KeyValuePairs<String, Shape> = [:],
        alsoOptional: KeyValuePairs<String, Shape> = [:],
        isClosed: Bool = false
    ) -> Shape {
        let all = (Array(members) + Array(alsoOptional) + Array(optional)).map { name, shape in
            JSONMember(name: name, value: shape.json)
        }
        return Shape([
            "type": .string("object"), "properties": .object(all),
            "required": .array(members.map { .string($0.key) }),
            "additionalProperties": .bool(!isClosed),
        ])
    }

    /// One of several shapes.
    static func either(_ shapes: Shape...) -> Shape {
        Shape(["anyOf": .array(shapes.map(\.json))])
    }

    /// The same shape under a name, which generated clients give to its type.
    func named(_ name: String) -> Shape { with(["title": .string(name)]) }

    /// The same shape with a description, which a named shape must have in every place.
    func described(_ text: String) -> Shape { with(["description": .string(text)]) }

    /// The same shape with further keywords.
    func with(_ keywords: KeyValuePairs<String, JSONValue>) -> Shape {
        Shape(json: .object((JSONValue.object(keywords).members ?? []) + (json.members ?? [])))
    }

    /// The same object, or choice of objects, in which other members are refused.
    var closed: Shape {
        if let choices = json["anyOf"]?.array {
            return Shape(["anyOf": .array(choices.map { Shape(json: $0).closed.json })])
        }
        let members: [JSONMember] = (json.members ?? []).map { (member: JSONMember) -> JSONMember in
            guard member.name == "additionalProperties" else { return member }
            return JSONMember(name: member.name, value: .bool(false))
        }
        return Shape(json: .object(members))
    }

    /// This or null.
    package var orNull: Shape { .either(self, Shape(["type": .string("null")])) }

    init(json: JSONValue) { self.json = json }
}

extension JSONValue {
    /// An object from names and values that stand in the program.
    package static func object(_ members: KeyValuePairs<String, JSONValue>) -> JSONValue {
        .object(members.map { JSONMember(name: $0.key, value: $0.value) })
    }
}
