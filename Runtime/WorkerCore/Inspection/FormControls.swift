// Reads what the forms of an HTML response let a recipient post to the page's own URL.
//
// This is no full HTML parser. Both versions' pages go through it, and only a difference counts.

import FunctionKit

/// The requests that a page's buttons can make.
struct FormControls {
    /// Stands for a button that stops what the link stops.
    static let optOut: String = "an opt-out"

    private struct Tag {
        let name: String
        var attributes: [String: String] = [:]

        subscript(word key: String) -> String? { attributes[key]?.lowercased() }

        var submits: Bool {
            let type: String = self[word: "type"] ?? (name == "button" ? "submit" : "")
            return type == "submit" || type == "image"
        }
    }

    /// `optOut`, `scope=all`, `undo`, and `choice=` with each value.
    private(set) var all: Set<String> = []

    init(_ response: Response, to request: Request) {
        guard response.contentType.holds(ignoringCase: "text/html", at: 0) else { return }
        var fields: [Tag]?
        for tag in FormControls.tags(in: response.body) + [Tag(name: "/form")] {
            if tag.name == "form", fields == nil {
                fields = [tag]
            } else if tag.name == "/form" {
                if let fields, FormControls.posts(fields[0], to: request) { add(fields) }
                fields = nil
            } else if tag.attributes["disabled"] == nil {
                fields?.append(tag)
            }
        }
    }

    /// Follows `Intent.of`, which decides what the node does with the posted fields.
    private mutating func add(_ fields: [Tag]) {
        guard fields.contains(where: \.submits) else { return }
        func named(_ name: String) -> [Tag] { fields.filter { $0.attributes["name"] == name } }
        if !named("undo").isEmpty { all.insert("undo") }
        for tag in named("choice") { all.insert("choice=\(tag.attributes["value"] ?? "")") }
        let confirms: Bool = !named("confirm").isEmpty
        let wide: [Tag] = confirms ? named("scope").filter { $0.attributes["value"] == "all" } : []
        if !wide.isEmpty { all.insert("scope=all") }
        guard confirms || ["undo", "choice", "quell-form"].allSatisfy({ named($0).isEmpty }),
            !wide.contains(where: { $0[word: "type"] == "hidden" })
        else { return }
        all.insert(FormControls.optOut)
    }

    private static func posts(_ form: Tag, to request: Request) -> Bool {
        func plain(_ text: [UInt8]) -> [UInt8] {
            Percent.decode(text.span, in: text.indices, plusIsSpace: false) ?? text
        }
        let action: Substring = (form.attributes["action"] ?? "").prefix { $0 != "#" }
        guard form[word: "method"] == "post" else { return false }
        guard !action.isEmpty else { return true }
        let path: Substring = action.prefix { $0 != "?" }
        let query: [UInt8] = Array(
            action.dropFirst(path.count + 1).replacing("&amp;", with: "&").utf8
        )
        // A link's token is in its path, which a page does not know.
        if request.outcome != .direct { return path.isEmpty }
        return plain(query) == plain(request.query)
            && (path.isEmpty || plain(Array(path.utf8)) == plain(request.base + request.path))
    }

    private static func tags(in html: [UInt8]) -> [Tag] {
        var (tags, at): ([Tag], Int) = ([], 0)
        func take(while matches: (UInt8) -> Bool) -> String {
            let start: Int = at
            while at < html.count, matches(html[at]) { at += 1 }
            return String(decoding: html[start..<at], as: UTF8.self)
        }
        func skip(_ text: StaticString) -> Bool {
            guard html.holds(text, at: at) else { return false }
            at += text.utf8CodeUnitCount
            return true
        }
        let close: UInt8 = UInt8(ascii: ">")
        while let open = html[at...].firstIndex(of: UInt8(ascii: "<")) {
            at = open + 1
            if skip("!--") {
                while at < html.count, !skip("-->") { at += 1 }
                continue
            }
            var tag: Tag = Tag(name: take { $0 > 0x20 && $0 != close }.lowercased())
            guard !tag.name.isEmpty else { continue }
            while at < html.count, !skip(">") {
                let key: String = take { $0 > 0x20 && $0 != close && $0 != UInt8(ascii: "=") }
                _ = take { $0 <= 0x20 }
                var value: String = ""
                if skip("=") {
                    _ = take { $0 <= 0x20 }
                    let quote: UInt8? = skip("\"") ? 0x22 : skip("'") ? 0x27 : nil
                    value = take { byte in
                        quote.map { byte != $0 } ?? (byte > 0x20 && byte != close)
                    }
                    if quote != nil, at < html.count { at += 1 }
                }
                tag.attributes[key.lowercased()] = value
            }
            if ["form", "/form", "input", "button"].contains(tag.name) { tags.append(tag) }
        }
        return tags
    }
}
