// Writes settings as block YAML, one value on each line, so that a diff of two exports is short.

import Wire
import Yams

enum YAMLText {
    /// The text of a value, without a final line feed.
    static func text(of value: JSONValue) throws -> String {
        String(try Yams.serialize(node: node(value), width: -1, allowUnicode: true).dropLast())
    }

    /// A value on one line.
    static func scalar(_ value: JSONValue) -> String {
        guard value.string != nil, let text = try? text(of: value) else { return value.text }
        return String(text.prefix { $0 != "\n" })
    }

    private static func node(_ value: JSONValue) -> Yams.Node {
        switch value {
        case .object(let members):
            return Yams.Node(members.map { (node(.string($0.name)), node($0.value)) })
        case .array(let items): return Yams.Node(items.map(node))
        case .string(let text):
            // Only double quotes allow the escapes that `Terminal.write` adds.
            let isPlain: Bool =
                text.utf8.allSatisfy { (0x20...0x7E).contains($0) && $0 != UInt8(ascii: "#") }
                && text.represented().style == .any
            return Yams.Node(text, Tag(.str), isPlain ? .any : .doubleQuoted)
        default: return Yams.Node(value.text)
        }
    }
}
