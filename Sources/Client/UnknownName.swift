// Adds the name to an error such as "Unknown stream". Nodes do not repeat a request's text, so the
// client takes the name from its own request.

import Wire

extension Request {
    private static let namingFields: [ErrorCode: (noun: String, fields: [String])] = [
        .unknownTenant: ("tenant", ["tenant"]), .unknownStream: ("stream", ["stream"]),
        .unknownTopic: ("topic", ["topic"]), .unknownKey: ("key", ["id", "name"]),
        .unknownSecret: ("secret", ["id", "name"]),
    ]

    /// The detail of an error, with the unknown name that this request asked for.
    func naming(in detail: String, code: ErrorCode?) -> String {
        guard let code, let named = Request.namingFields[code],
            let name = named.fields.compactMap({ value(of: $0) }).first
        else { return detail }
        // Arguments in the wrong order must not put an address or a key into a log.
        let isKey: Bool = ["qa_", "qk_", "qr_"].contains { name.hasPrefix($0) }
        guard !isKey, name.count < 64, !name.contains("@"), !name.contains("%40") else {
            return detail
        }
        return NodeTexts.inserting(name, afterUnknown: named.noun, in: detail)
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
