// Short forms of the JSON values that commands print.

package import Wire

extension JSONValue {
    /// An object whose members keep this order.
    package init(members: [(String, JSONValue)]) {
        self = .object(members.map { JSONMember(name: $0.0, value: $0.1) })
    }

    /// A string, or null.
    package static func maybe(_ text: String?) -> JSONValue { text.map { .string($0) } ?? .null }

    /// A whole number, or null.
    package static func count(_ number: (some BinaryInteger)?) -> JSONValue {
        number.map { .integer(Int64(clamping: $0)) } ?? .null
    }

    /// An array of strings.
    package static func texts(_ texts: [String]) -> JSONValue { .array(texts.map { .string($0) }) }

    /// An RFC 3339 time; null for a phrase that says that the time is unknown.
    package static func time(_ text: String) -> JSONValue {
        text.first?.isNumber == true ? .string(text) : .null
    }
}
