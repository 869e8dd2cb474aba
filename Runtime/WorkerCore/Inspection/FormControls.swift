// Reads what the forms of an HTML response let a recipient post to the page's own URL.
//
// This is no full HTML parser. Both versions' pages go through it, and only a difference counts.

import FunctionKit

/// The requests that a page's buttons can make.
struct FormControls {
    /// Stands for a button that stops what the link stops.
    static let optOut: String = "unsubscribe"

    private struct Tag {
        let name: String
        var attributes: [String: String] = [:]

        subscript(key: String) -> String? { attributes[key] }
        subscript(word key: String) -> String? { attributes[key]?.lowercased() }

        var submits: Bool {
            let type: String = self[word: "type"] ?? (name == "button" ? "submit" : "")
            return type == "submit" || type == "image"
        }

        /// Whether the recipient decides if it is posted.
        var isOptional: Bool { ["checkbox", "radio"].contains(self[word: "type"]) }
    }

    /// `optOut`, `scope=all`, `undo`, and `choice=` with each value.
    private(set) var all: Set<String> = []
    /// Some button does not post to the page's own URL.
    private(set) var hasStrayButton: Bool = false
    /// Unticking some topic's box stops nothing, because `had` does not list it.
    private(set) var hasUnlistedBox: Bool = false

    /// Whether one of these controls stops mail for good.
    static func hasOptOut(_ controls: Set<String>) -> Bool {
        !controls.isDisjoint(with: [optOut, "scope=all", "choice=all", "choice=topics"])
    }

    /// A way to stop mail that the active version's page offers, and the new one's does not.
    ///
    /// The result is one of a few fixed words, so it reveals nothing about the request. With
    /// `isFirst`, the active version is the built-in page, so one opt-out button is enough.
    static func lostButton(
        from active: Response,
        to new: Response,
        on request: Request,
        isFirst: Bool
    ) -> String? {
        guard active != new else { return nil }
        let old: Set<String> = FormControls(active, to: request).all
        let page: FormControls = FormControls(new, to: request)
        let own: Set<String> = page.all
        if isFirst, hasOptOut(own) { return page.hasUnlistedBox ? "choice=topics" : nil }
        // The buttons of one group have the same effect.
        let groups: [[String]] = [
            [optOut], ["scope=all", "choice=all"], ["choice=topics"], ["choice=pause"],
        ]
        return groups.filter { own.isDisjoint(with: $0) }.joined().first { old.contains($0) }
    }

    init(_ response: Response, to request: Request) {
        guard response.contentType.holds(ignoringCase: "text/html", at: 0) else { return }
        var fields: [Tag]?
        for tag in FormControls.tags(in: response.body) + [Tag(name: "/form")] {
            if tag.name == "form", fields == nil {
                fields = [tag]
            } else if tag.name == "/form" {
                if let fields { press(in: fields, request) }
                fields = nil
            } else if tag.attributes["disabled"] == nil {
                fields?.append(tag)
            }
        }
    }

    /// Presses each button of a form, whose first tag is the form's own.
    private mutating func press(in form: [Tag], _ request: Request) {
        let inputs: [Tag] = form.filter { $0.name == "input" && !$0.submits }
        for button in form where button.submits {
            let action: String = button["formaction"] ?? form[0]["action"] ?? ""
            guard button[word: "formmethod"] ?? form[0][word: "method"] == "post",
                FormControls.isOwnURL(action.prefix { $0 != "#" }, of: request)
            else {
                hasStrayButton = true
                continue
            }
            let hasChoices: Bool = !action.contains("?") || action.contains("?preferences")
            post(inputs + [button], toLink: request.outcome != .direct, hasChoices: hasChoices)
        }
    }

    /// Follows `Intent.of` and `Choice`, which decide what the node does with the posted fields.
    private mutating func post(_ fields: [Tag], toLink: Bool, hasChoices: Bool) {
        func named(_ name: String) -> [Tag] { fields.filter { $0["name"] == name } }
        if let undo = named("undo").first {
            if !toLink || undo["value"] == "\(Response.undoPlace)" { all.insert("undo") }
        } else if !named("confirm").isEmpty {
            let wide: [Tag] = named("scope").filter { $0["value"] == "all" }
            if !wide.isEmpty { all.insert("scope=all") }
            if wide.allSatisfy(\.isOptional) { all.insert(FormControls.optOut) }
        } else if !named("choice").isEmpty, hasChoices {
            let had: String = named("had").compactMap { $0["value"] }.joined()
            // Without `had`, the node reads the boxes named `topic`.
            let usesTopic: Bool = named("had").isEmpty && !named("topic").isEmpty
            let ticked: [Tag] = usesTopic ? [] : named("send").filter { $0["checked"] != nil }
            let listsAll: Bool = ticked.allSatisfy {
                had.count % 8 == 0 && $0["value"]?.count == 8 && had.contains($0["value"] ?? "")
            }
            let hasTopics: Bool = listsAll && !(had.isEmpty ? named("topic") : ticked).isEmpty
            for value in named("choice").map({ $0["value"] ?? "" }) {
                if !toLink || value != "topics" || hasTopics {
                    all.insert("choice=" + value)
                } else if !listsAll {
                    hasUnlistedBox = true
                }
            }
        } else if !named("choice").isEmpty || named("quell-form").isEmpty {
            all.insert(FormControls.optOut)
        }
    }

    private static func isOwnURL(_ action: Substring, of request: Request) -> Bool {
        func plain(_ text: [UInt8]) -> [UInt8] {
            Percent.decode(text.span, in: text.indices, plusIsSpace: false) ?? text
        }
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
