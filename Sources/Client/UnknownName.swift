// Adds the name to an error such as "Unknown stream". Nodes do not repeat a request's text, so the
// client takes the name from its own request.

import Wire

extension Request {
    private static let namingFields: [(noun: String, field: String)] = [
        ("tenant", "tenant"), ("stream", "stream"), ("topic", "topic"), ("key", "id"),
        ("key", "name"), ("secret", "id"), ("secret", "name"),
    ]

    /// The detail of a 404, with the name that this request asked for.
    func naming(in detail: String) -> String {
        for (noun, field) in Request.namingFields {
            let start: String = "Unknown \(noun)"
            guard detail.hasPrefix(start), !detail.hasPrefix(start + " `"),
                let name = value(of: field)
            else { continue }
            // Arguments in the wrong order must not put an address or a key into a log.
            let isKey: Bool = ["qa_", "qk_", "qr_"].contains { name.hasPrefix($0) }
            guard !isKey, name.count < 64, !name.contains("@"), !name.contains("%40") else { break }
            return "\(start) `\(name)`\(detail.dropFirst(start.count))"
        }
        return detail
    }

    private func value(of field: String) -> String? {
        let pairs: [Substring] = path.split { $0 == "?" || $0 == "&" }
        if let pair = pairs.first(where: { $0.hasPrefix(field + "=") }) {
            return String(pair.dropFirst(field.count + 1))
        }
        guard let body, let json = try? JSONValue(parsing: body) else { return nil }
        return json[field]?.string
    }
}
