// Rows of a response that a command only prints, and that therefore need no type of their own.

package import Wire

/// One JSON object of a list.
public struct ResponseRow: Sendable {
    package let value: JSONValue

    package init?(_ json: JSONValue) {
        guard json.members != nil else { return nil }
        value = json
    }

    /// The row as the node wrote it.
    public var json: String { value.text }

    /// A member as text; nil if it is missing or null.
    public subscript(name: String) -> String? {
        guard let member = value[name], !member.isNull else { return nil }
        return member.string ?? member.text
    }

    /// A member as text; empty if it is missing or null.
    public func text(_ name: String) -> String { self[name] ?? "" }

    /// The strings of a member that is a list.
    public func texts(_ name: String) -> [String] { value[name]?.array?.compactMap(\.string) ?? [] }

    /// A member that is an object.
    func row(_ name: String) -> ResponseRow? { value[name].flatMap(ResponseRow.init) }

    /// The objects of a member that is a list.
    package func rows(_ name: String) -> [ResponseRow] {
        value[name]?.array?.compactMap(ResponseRow.init) ?? []
    }

    /// A member as a whole number; 0 if it is missing.
    package func number(_ name: String) -> Int64 { value[name]?.integer ?? 0 }

    /// Whether a member is true.
    public func flag(_ name: String) -> Bool { value[name]?.bool == true }
}

extension QuellClient {
    /// The list `member` of the response to a GET request.
    public func rows(
        _ member: StaticString,
        at path: String,
        tenant: String? = nil
    ) throws(ClientError) -> Listing<ResponseRow> {
        var query: [(StaticString, String)] = []
        if let tenant { query.append(("tenant", tenant)) }
        return try listing(try ask(Request(.get, path, query: query)), member, ResponseRow.init)
    }
}
