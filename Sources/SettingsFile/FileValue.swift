// A settings file as a tree whose values know their lines.
//
// Every scalar is text, so a tenant can be called `2024` and a language `no`. Anchors, aliases and
// merge keys are resolved here.

import CommandSupport
import Foundation
import NodeConfig
import TextFiles
import Wire
import Yams

/// One value of the file.
struct FileValue {
    enum Content {
        case nothing
        case text(String)
        case list([FileValue])
        case map([(key: String, value: FileValue)])
    }

    /// File and line, such as `settings.yaml:12`.
    let place: String
    let content: Content

    /// An error that names the file and the line of this value.
    func fault(_ cause: String) -> Failure {
        Failure(.configuration, "\(place): \(YAMLSyntax.revealing(cause))")
    }

    /// The entries of a map; a key without a value counts as an empty one.
    func entries(of name: String) throws(Failure) -> [(key: String, value: FileValue)] {
        switch content {
        case .nothing: return []
        case .map(let entries): return entries
        case .text(let text):
            throw fault("`\(name)` must have `key: value` entries" + YAMLSyntax.hint(for: text))
        case .list: throw fault("`\(name)` must have `key: value` entries")
        }
    }

    /// The value of a setting.
    func json(of name: String) throws(Failure) -> JSONValue {
        switch content {
        // `color: #7a1f5c` is a comment, and must not clear the color.
        case .nothing:
            throw fault(
                "`\(name)` has no value; quote a value that begins with #, or write \"\" to clear "
                    + "the setting"
            )
        case .text(let text): return .string(text)
        case .list(let items):
            return .array(try items.map { item throws(Failure) in try item.json(of: name) })
        case .map(let entries):
            return .object(
                try entries.map { entry throws(Failure) in
                    JSONMember(name: entry.key, value: try entry.value.json(of: entry.key))
                }
            )
        }
    }
}

/// Reads YAML, and therefore JSON.
struct FileReader {
    private let name: String
    private var remainingValuesCount: Int = Limits.aliasedValuesCount

    /// Reads a file; `-` is standard input.
    static func read(_ path: String) throws(Failure) -> FileValue {
        var reader = FileReader(name: path == "-" ? "standard input" : path)
        let text: String
        do { text = try TextFile.read(path, limitBytes: Limits.fileBytes) } catch {
            let cause: String =
                error == .tooLarge ? "larger than 1 GiB; use a file for each tenant" : "\(error)"
            throw Failure(.configuration, "\(reader.name): \(cause)")
        }
        reader.remainingValuesCount += text.utf8.count
        let root: Yams.Node?
        do throws(ConfigError) { root = try YAMLSyntax.parse(text, name: reader.name) } catch {
            throw Failure(.configuration, error.description)
        }
        guard let root else { return FileValue(place: reader.name, content: .nothing) }
        return try reader.value(root, line: root.mark?.line, depth: 0)
    }

    private mutating func value(
        _ node: Yams.Node,
        line: Int?,
        depth: Int
    ) throws(Failure) -> FileValue {
        let here = FileValue(place: "\(name):\(line ?? 1)", content: .nothing)
        remainingValuesCount -= 1
        guard remainingValuesCount >= 0, depth <= Limits.depthCount else {
            throw here.fault("too many values, or too deeply nested")
        }
        switch node {
        case .scalar(let scalar):
            let isNull: Bool = ["", "~", "null", "Null", "NULL"].contains(scalar.string)
            if isNull, scalar.style == .plain { return here }
            return FileValue(place: here.place, content: .text(scalar.string))
        case .sequence(let items):
            var values: [FileValue] = []
            for item in items {
                values.append(try value(item, line: item.mark?.line, depth: depth + 1))
            }
            return FileValue(place: here.place, content: .list(values))
        case .mapping(let mapping):
            let entries = try entries(of: mapping, at: here, depth: depth)
            return FileValue(place: here.place, content: .map(entries))
        default: throw here.fault("an alias cannot be resolved")
        }
    }

    private mutating func entries(
        of mapping: Yams.Node.Mapping,
        at here: FileValue,
        depth: Int
    ) throws(Failure) -> [(key: String, value: FileValue)] {
        var entries: [(key: String, value: FileValue)] = []
        var merged: [FileValue] = []
        var seen: Set<[UInt8]> = []
        for (keyNode, valueNode) in mapping {
            guard case .scalar(let key) = keyNode else { throw here.fault("a key must be text") }
            let found: FileValue = try value(valueNode, line: key.mark?.line, depth: depth + 1)
            if key.string == "<<", key.style == .plain {
                if case .list(let maps) = found.content {
                    merged += maps
                } else {
                    merged += [found]
                }
            } else if seen.insert(Array(key.string.utf8)).inserted {
                entries.append((key.string, found))
            } else {
                throw found.fault("`\(key.string)` is set twice; keep one")
            }
        }
        for map in merged {
            entries += try map.entries(of: "<<").filter { seen.insert(Array($0.key.utf8)).inserted }
        }
        return entries
    }
}
