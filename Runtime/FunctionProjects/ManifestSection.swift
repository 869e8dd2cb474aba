// One mapping of a function.yaml with the place it stands at, so that each refusal can name it:
//
//     greet/function.yaml:7: limits.memory_pages: is 999; choose 1 to 256

import NodeConfig
internal import Yams

/// A mapping whose keys are known.
struct ManifestSection {
    /// The file.
    private let path: String
    /// Its own key and a dot; empty at the top.
    private let prefix: String
    /// Where it begins.
    let line: Int
    private let values: [String: (line: Int, node: Yams.Node)]

    init(
        _ node: Yams.Node,
        _ prefix: String,
        _ path: String,
        allowed: [String]
    ) throws(ConfigError) {
        self.path = path
        self.prefix = prefix
        line = node.mark?.line ?? 1
        guard case .mapping(let mapping) = node else {
            let hint: String = YAMLSyntax.hint(for: node.string ?? "")
            throw ConfigError("\(path):\(line): \(prefix) takes `key: value` lines\(hint)")
        }
        var values: [String: (line: Int, node: Yams.Node)] = [:]
        for (key, value) in mapping {
            let at = key.mark?.line ?? 1
            let word = key.string ?? "?"
            guard allowed.contains(word) else {
                let hint: String = ManifestSection.hint(for: word, among: allowed)
                throw ConfigError("\(path):\(at): \(prefix)\(word): is not known; \(hint)")
            }
            guard values[word] == nil else {
                throw ConfigError("\(path):\(at): \(prefix)\(word): is set twice; keep one")
            }
            values[word] = (at, value)
        }
        self.values = values
    }

    /// The key that was probably meant: one with a typing error, or without its unit. If there is
    /// none, all keys of the section.
    private static func hint(for word: String, among allowed: [String]) -> String {
        let word: String = word.lowercased()
        let near: [String] = allowed.filter { key in
            // Two edits are a swap of letters, and make another word of a short key.
            let most: Int = key.count >= 8 || key.sorted() == word.sorted() ? 2 : 1
            return editDistance(key, word) <= most || key.hasPrefix(word + "_")
        }
        guard let best = near.min(by: { editDistance($0, word) < editDistance($1, word) }) else {
            return "the keys here are \(allowed.sorted().joined(separator: ", "))"
        }
        return "did you mean `\(best)`?"
    }

    /// A refusal: file, line, key, what is there and what to do.
    func wrong(_ key: String, _ what: String, _ fix: String) -> ConfigError {
        ConfigError("\(path):\(values[key]?.line ?? line): \(prefix)\(key): \(what); \(fix)")
    }

    /// The line of a key; the section's own if the key is missing.
    func line(of key: String) -> Int { values[key]?.line ?? line }

    /// A plain value that must be there.
    func text(_ key: String) throws(ConfigError) -> String {
        guard let text = try optionalText(key) else {
            throw wrong(key, "is missing", "add `\(key): ...`")
        }
        return text
    }

    /// A plain value that may be missing.
    func optionalText(_ key: String) throws(ConfigError) -> String? {
        guard let value = values[key] else { return nil }
        guard let text = value.node.scalar?.string, !text.isEmpty else {
            throw wrong(key, "is not a plain value", "write `\(key): VALUE`")
        }
        return text
    }

    /// A number within bounds.
    func number(
        _ key: String,
        _ range: ClosedRange<Int>,
        otherwise usual: Int
    ) throws(ConfigError) -> Int {
        guard let text = try optionalText(key) else { return usual }
        guard let number = Int(text), range.contains(number) else {
            let fix =
                range.count == 1
                ? "write \(range.lowerBound)"
                : "choose \(range.lowerBound) to \(range.upperBound)"
            throw wrong(key, "is \(text)", fix)
        }
        return number
    }

    /// One of a few words; `usual` nil means that it must be there.
    func word<Word: RawRepresentable<String>>(
        _ key: String,
        _ words: [Word],
        otherwise usual: Word?
    ) throws(ConfigError) -> Word {
        if usual != nil, values[key] == nil, let usual { return usual }
        let text = try text(key)
        guard let word = words.first(where: { $0.rawValue == text }) else {
            let known = words.map(\.rawValue).joined(separator: ", ")
            throw wrong(key, "is `\(text)`", "choose \(known)")
        }
        return word
    }

    /// The same for words without a type.
    func word(
        _ key: String,
        _ words: [String],
        otherwise usual: String
    ) throws(ConfigError) -> String {
        guard let text = try optionalText(key) else { return usual }
        guard words.contains(text) else {
            throw wrong(key, "is `\(text)`", "choose \(words.joined(separator: ", "))")
        }
        return text
    }

    /// `true` or `false`, also as `True` or `TRUE`; false when it is missing.
    func flag(_ key: String) throws(ConfigError) -> Bool {
        guard let text = try optionalText(key) else { return false }
        guard let flag = Bool(text.lowercased()) else {
            throw wrong(key, "is `\(text)`", "choose true, false")
        }
        return flag
    }

    /// Whether the key is written.
    func has(_ key: String) -> Bool { values[key] != nil }

    /// A list of a few words; empty when it is missing.
    func list(_ key: String, among words: [String]) throws(ConfigError) -> [String] {
        guard let value = values[key] else { return [] }
        guard let items = value.node.sequence?.map({ $0.scalar?.string ?? "?" }) else {
            throw wrong(key, "is not a list", "write `\(key): [\(words[0])]`")
        }
        for item in items where !words.contains(item) {
            throw wrong(key, "has `\(item)`", "choose among \(words.joined(separator: ", "))")
        }
        return items
    }

    /// A list of any plain values; empty when it is missing.
    func texts(_ key: String) throws(ConfigError) -> [String] {
        guard let value = values[key] else { return [] }
        let items = value.node.sequence?.map { $0.scalar?.string } ?? [nil]
        let texts = items.compactMap { $0 }
        guard texts.count == items.count else {
            throw wrong(key, "is not a list of plain values", "write `\(key): [ONE, TWO]`")
        }
        return texts
    }

    /// Plain values by names of any kind; empty when it is missing.
    func pairs(_ key: String) throws(ConfigError) -> [(name: String, value: String)] {
        guard let value = values[key] else { return [] }
        var pairs: [(name: String, value: String)] = []
        for (name, value) in value.node.mapping ?? [:] {
            guard let name = name.string, let text = value.scalar?.string else {
                throw wrong(
                    key,
                    "contains an item that is not a plain value",
                    "write `NAME: VALUE`"
                )
            }
            pairs.append((name, text))
        }
        guard !pairs.isEmpty else {
            throw wrong(key, "is not a mapping", "write `NAME: VALUE` lines below it")
        }
        return pairs
    }

    /// A section inside; nil when it is missing.
    func section(
        _ key: String,
        allowed: [String]
    ) throws(ConfigError) -> ManifestSection? {
        guard let value = values[key] else { return nil }
        return try ManifestSection(value.node, prefix + key + ".", path, allowed: allowed)
    }

    /// A list of sections; empty when it is missing.
    func sections(
        _ key: String,
        allowed: [String]
    ) throws(ConfigError) -> [ManifestSection] {
        guard let value = values[key] else { return [] }
        guard let items = value.node.sequence else {
            throw wrong(key, "is not a list", "begin each item with `- `")
        }
        var sections: [ManifestSection] = []
        for item in items {
            sections.append(
                try ManifestSection(item, prefix + key + ".", path, allowed: allowed)
            )
        }
        return sections
    }
}
