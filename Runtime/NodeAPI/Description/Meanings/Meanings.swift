// What each field of the API means, for the OpenAPI description and the manual's API pages.
//
// The meanings are plain text, which costs the compiler nothing and is parsed only when a client
// first requests the description. Blank lines separate its sections:
//
//     CheckRequest PrepareRequest *Fault    schemas, as NamedSchemas.swift names them
//       first, second: A sentence.          fields that have this meaning in those schemas
//         It can continue.
//
// `*Fault` stands for every name that ends in `Fault`, and `*` for all. The longest match wins, and
// the later one of two equal matches. A shape's own description (`Shape.described`) comes before
// all of them. The section `Operations` has notes on whole operations, by operation ID, and
// `Path` has the parameters that are part of a path.

/// The descriptions of fields and operations.
enum Meanings {
    private typealias Entry = (schema: Substring, text: String)

    private static let byField: [Substring: [Entry]] = parse([
        common, sending, suppression, list, tenant, key, function, cluster,
    ])

    /// The meaning of a field in a named schema; nil if none is written.
    static func of(_ field: String, in schema: String) -> String? {
        var best: Entry?
        for entry in byField[field[...]] ?? [] {
            let matches: Bool =
                entry.schema.first == "*"
                ? schema.hasSuffix(String(entry.schema.dropFirst())) : entry.schema == schema
            if matches, entry.schema.count >= (best?.schema.count ?? 0) { best = entry }
        }
        return best?.text
    }

    /// What a caller must know about an operation beyond its summary and its fields.
    static func notes(on operationID: String) -> String? { of(operationID, in: "Operations") }

    private static func parse(_ texts: [String]) -> [Substring: [Entry]] {
        var byField: [Substring: [Entry]] = [:]
        for section in texts.flatMap({ $0.split(separator: "\n\n") }) {
            var schemas: [Substring] = []
            var entries: [String] = []
            for line in section.split(separator: "\n") {
                if line.hasPrefix("    ") {
                    entries[entries.count - 1] += line.dropFirst(3)
                } else if line.hasPrefix("  ") {
                    entries.append(String(line.dropFirst(2)))
                } else {
                    schemas += line.split(separator: " ")
                }
            }
            for entry in entries {
                let fields: Substring = entry.prefix { $0 != ":" }
                let text: String = String(entry.dropFirst(fields.count + 2))
                for field in fields.split(whereSeparator: { $0 == "," || $0 == " " }) {
                    for schema in schemas { byField[field, default: []].append((schema, text)) }
                }
            }
        }
        return byField
    }
}
