// Parses the YAML of the configuration, of manifests and of settings files, and reports its errors.
//
// Text that was copied from a web page often has characters that look like a space but are not one
// in YAML. Errors name them, because an editor does not show them.

package import Yams

/// The entry point to the YAML parser.
package enum YAMLSyntax {
    /// Returns the document, or nil if it is empty; errors begin with `name` and the line.
    package static func parse(_ text: String, name: String) throws(ConfigError) -> Yams.Node? {
        let root: Yams.Node?
        do { root = try Yams.compose(yaml: text) } catch { throw report(error, text, name) }
        // Without an ordinary space after its colon, `key: value` is a single text.
        if case .scalar? = root, let cause = misplacedSpace(in: text, through: .max) {
            throw ConfigError("\(name): \(cause)")
        }
        return root
    }

    /// The end of the error for a text that should have been a map or a list; usually empty.
    package static func hint(for text: String) -> String {
        misplacedSpace(in: Array(text.unicodeScalars)).map { "; it has \($0)" } ?? ""
    }

    /// Replaces the invisible characters in an error message with their names.
    package static func revealing(_ message: String) -> String {
        let parts: [String] = message.unicodeScalars.map { (scalar: Unicode.Scalar) -> String in
            invisibleName(scalar).map { "<\($0)>" } ?? String(scalar)
        }
        return parts.joined()
    }

    private static func report(_ error: any Error, _ text: String, _ name: String) -> ConfigError {
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _)?,
            .parser(let context, let problem, let mark, _)?,
            .composer(let context, let problem, let mark, _)?:
            var message: String = "\(name):\(mark.line): not YAML: \(problem)"
            if let cause = misplacedSpace(in: text, through: mark.line) {
                message += "; \(cause)"
            } else if let context, context.mark.line != mark.line {
                message += " \(context.text) from line \(context.mark.line)"
            }
            return ConfigError(message)
        case .duplicatedKeysInMapping(let keys, let context)?:
            let key: String = keys.first ?? ""
            return ConfigError("\(name):\(context.mark.line): `\(key)` is set twice; keep one")
        case .reader(let problem, let offset?, _, _)?:
            let line: Int = 1 + text.prefix(offset).count(where: { $0.isNewline })
            return ConfigError("\(name):\(line): not YAML: \(problem)")
        case .reader(let problem, _, _, _)?: return ConfigError("\(name): not YAML: \(problem)")
        default: return ConfigError("\(name): not YAML")
        }
    }

    /// Searches backwards, because the parser may fail several lines after the cause.
    private static func misplacedSpace(in text: String, through last: Int) -> String? {
        let lines: [Substring] = text.split(omittingEmptySubsequences: false) { $0.isNewline }
        for index in lines.indices.prefix(last).reversed() {
            guard let cause = misplacedSpace(in: Array(lines[index].unicodeScalars)) else {
                continue
            }
            return "line \(index + 1) has \(cause)"
        }
        return nil
    }

    /// Looks only at the indentation and after punctuation; between words, any space is valid.
    private static func misplacedSpace(in line: [Unicode.Scalar]) -> String? {
        var previous: Unicode.Scalar = ":"
        for scalar in line where scalar != " " {
            if scalar == "#" { break }
            if ":-,\"']}|>".unicodeScalars.contains(previous), let name = invisibleName(scalar) {
                return "a \(name); use ordinary spaces"
            }
            previous = scalar
        }
        return nil
    }

    private static func invisibleName(_ scalar: Unicode.Scalar) -> String? {
        switch scalar.value {
        case 0x09: "tab"
        case 0xA0, 0x2007, 0x202F: "no-break space"
        case 0x200B, 0x2060, 0xFEFF: "zero-width space"
        case 0x2000...0x200A, 0x205F: "typographic space"
        case 0x3000: "full-width space"
        default: nil
        }
    }
}
