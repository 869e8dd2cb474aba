// Moves every object schema of a description to `components`, under a name.
//
// Client generators turn these names into types. A shape can bring its own name (`Shape.named`).
// Any other object is named after where it is used:
//
//     body and response of the route `addTenant`    AddTenantRequest, AddTenantResponse
//     items of the member `tenants` of the latter   AddTenantResponseTenant
//     one of several forms of a body                EvictRequestByName

import Wire

/// The schemas of one description, collected while its operations are written.
struct NamedSchemas {
    private var schemas: [String: JSONValue] = [:]

    /// The members of `components.schemas`, sorted by name.
    var members: [JSONMember] {
        schemas.sorted { $0.key < $1.key }.map { JSONMember(name: $0.key, value: $0.value) }
    }

    /// The schema with a reference in place of each object that it has or is.
    mutating func referring(_ schema: JSONValue, as fallback: String) -> JSONValue {
        guard let members = schema.members else { return schema }
        let title: String? = schema["title"]?.string
        let name: String = title ?? fallback
        let rewritten: JSONValue = .object(
            members.map { JSONMember(name: $0.name, value: rewrite($0, of: name)) }
        )
        guard title != nil || schema["properties"] != nil else { return rewritten }
        // Two different schemas must not share a name. test_openapi.py reports the digit.
        var unique: String = name
        var number: Int = 1
        while let other = schemas[unique], other != rewritten {
            number += 1
            unique = "\(name)\(number)"
        }
        schemas[unique] = rewritten
        return .object(["$ref": .string("#/components/schemas/\(unique)")])
    }

    private mutating func rewrite(_ keyword: JSONMember, of name: String) -> JSONValue {
        switch keyword.name {
        case "properties":
            return .object(
                (keyword.value.members ?? []).map { property in
                    let own: String = name + NamedSchemas.typeName(property.name)
                    let schema: JSONValue = referring(property.value, as: own)
                    let meaning: String? =
                        property.value["description"]?.string
                        ?? Meanings.of(property.name, in: name)
                    guard schema["description"] == nil, let meaning else {
                        return JSONMember(name: property.name, value: schema)
                    }
                    let described: Shape = Shape(json: schema).described(meaning)
                    return JSONMember(name: property.name, value: described.json)
                }
            )
        case "items":
            let ending: Int = name.hasSuffix("xes") ? 2 : name.hasSuffix("s") ? 1 : 0
            let singular: String = ending > 0 ? String(name.dropLast(ending)) : name + "Item"
            return referring(keyword.value, as: singular)
        case "x-line": return referring(keyword.value, as: name + "Line")
        case "anyOf":
            let forms: [JSONValue] = keyword.value.array ?? []
            return .array(forms.map { referring($0, as: name + suffix(of: $0, among: forms)) })
        default: return keyword.value
        }
    }

    /// `By` and a required member that tells this form from the other objects, if there are any.
    private func suffix(of form: JSONValue, among forms: [JSONValue]) -> String {
        let others: [JSONValue] = forms.filter { $0 != form && $0["properties"] != nil }
        let shared: [JSONValue] = others.flatMap { $0["required"]?.array ?? [] }
        guard !others.isEmpty,
            let own = form["required"]?.array?.first(where: { !shared.contains($0) })?.string
        else { return "" }
        return "By" + NamedSchemas.typeName(own)
    }

    /// `stopped_by` as `StoppedBy`, and `addTenant` as `AddTenant`.
    static func typeName(_ word: String) -> String {
        word.split { $0 == "_" || $0 == "-" }.map { $0.prefix(1).uppercased() + $0.dropFirst() }
            .joined()
    }
}
