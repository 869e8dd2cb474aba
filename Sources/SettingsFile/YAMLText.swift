// Writes settings as block YAML, one value on each line, so that a diff of two exports is short.
//
// Text is quoted as in JSON unless every YAML 1.1 and 1.2 reader takes it for the same text.

import CommandSupport
import Wire

enum YAMLText {
    /// The lines of a map.
    static func lines(of members: [JSONMember], indent: String = "") -> [String] {
        members.flatMap { member -> [String] in
            let key: String = scalar(.string(member.name))
            let head: String =
                key.utf8.count > Limits.simpleKeyBytes
                ? "\(indent)? \(key)\n\(indent):" : "\(indent)\(key):"
            switch member.value {
            case .object(let inner) where !inner.isEmpty:
                return [head] + lines(of: inner, indent: indent + "  ")
            case .array(let items) where !items.isEmpty:
                return [head] + items.map { "\(indent)  - \(scalar($0))" }
            default: return ["\(head) \(scalar(member.value))"]
            }
        }
    }

    /// A value on one line.
    static func scalar(_ value: JSONValue) -> String {
        guard case .string(let text) = value else { return value.text }
        if isPlain(text) { return text }
        // JSON allows these three characters as they are, and YAML does not.
        let escapes: [UInt32: String] = [0xFEFF: "\\ufeff", 0xFFFE: "\\ufffe", 0xFFFF: "\\uffff"]
        return JSONText.quoted(text).unicodeScalars.map { escapes[$0.value] ?? String($0) }.joined()
    }

    private static func isPlain(_ text: String) -> Bool {
        guard let first = text.first, let last = text.last, last != " ", last != ":" else {
            return false
        }
        let isDays: Bool = last == "d" && text.dropLast().allSatisfy { $0.isASCII && $0.isNumber }
        let special: [String] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"]
        return (first.isLetter || isDays) && !special.contains(text.lowercased())
            && !zip(text, text.dropFirst()).contains { $0 == ":" && $1 == " " }
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || " ._-/@:".contains($0))
            }
    }
}
