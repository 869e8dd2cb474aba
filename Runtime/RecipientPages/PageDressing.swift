// The reader's language and a tenant's look, put on a page after its function has made it.
//
//     </style>    the colours             <h1>       the logo above it
//     texts       translated              </main>    whom to ask
//
// So one setting holds for the built-in pages and for each deployed one that uses FunctionKit's
// document, and no function has to know of it. Any other HTML gets only the click guard.

package import FunctionKit
package import NodeAPI
package import NodeCatalog
import Suppression
import Wire

extension Response {
    /// The page in its reader's language, and in the look of its tenant.
    package func dressed(
        for tenant: KnownTenant?,
        _ call: Call,
        page content: LinkPage?
    ) -> Response {
        guard body.holds(PageLanguage.pageStart, at: 0) else { return delayed(after: call) }
        let look: PageLook? = tenant?.settings.look
        var translator = PageTranslator(PageLanguage(call.acceptLanguage, look), look)
        translator.know(names: content?.names ?? [])
        let english: [UInt8] = translator.reworded(body, content?.wordings(for: call) ?? [])
        let page: [UInt8] = translator.translated(english)
        let shown: [UInt8] = look?.branded(page, of: tenant?.name ?? []) ?? page
        return Response(status: status, contentType: contentType, body: shown).delayed(after: call)
    }

    /// Outranks a page's own animations, and its rules for reduced motion.
    private static let clickGuard: StaticString = """
        <style>@keyframes quell-wait{from,to{pointer-events:none}}\
        :root{animation:quell-wait .7s!important}</style>
        """

    /// Makes a page that follows a click on another of Quell's pages ignore a double click.
    private func delayed(after call: Call) -> Response {
        guard call.method == .post || call.followsOwnLink,
            contentType.holds(ignoringCase: "text/html", at: 0),
            body.offset(of: Document.clickDelay) == nil
        else { return self }
        var style: [UInt8] = []
        style.append(Response.clickGuard)
        var page: [UInt8] = body
        page.insert(contentsOf: style, at: body.offset(of: "</head>") ?? body.count)
        return Response(status: status, contentType: contentType, body: page, headers: headers)
    }
}

extension PageTranslator {
    /// The page for a choice that may not be stored.
    package func tryAgain(_ look: PageLook?) -> Response {
        notice(503, PageSentences.tryAgain, PageSentences.notCertain, look)
    }

    /// A page of the node's own, with a title and one paragraph.
    package func notice(
        _ status: UInt16,
        _ title: String,
        _ text: String,
        _ look: PageLook?
    ) -> Response {
        let content: [UInt8] = Array("<p role=\"alert\">\(text)</p>".utf8)
        let english: [UInt8] = Array("en".utf8)
        let frame: Response = Document.answer(
            status,
            language: english,
            title: Array(title.utf8),
            delaysClicks: status != 404,
            content
        )
        let page: [UInt8] = translated(frame.body)
        let shown: [UInt8] = look?.branded(page, of: []) ?? page
        return Response(status: status, contentType: frame.contentType, body: shown)
    }
}

extension PageLook {
    private static let darkMode: StaticString = "@media(prefers-color-scheme:dark)"
    /// The usual ways in which a page's styles declare a dark mode.
    private static let darkSigns: [StaticString] = [
        "prefers-color-scheme:dark", "prefers-color-scheme: dark", "color-scheme:light dark",
        "color-scheme: light dark",
    ]

    /// The page with this tenant's logo, colours and contact.
    fileprivate func branded(_ plain: [UInt8], of tenant: [UInt8]) -> [UInt8] {
        var page: [UInt8] = plain
        if let contact { page = page.inserting(footer(contact, of: plain), before: "</main>") }
        if let logo {
            var image: [UInt8] = []
            image.append("<img class=\"logo\" src=\"")
            image += logo
            image.append("\" alt=\"")
            image.append(escaped: name ?? tenant)
            image.append("\">")
            page = page.inserting(image, before: "<h1>")
        }
        let hasDarkMode: Bool = PageLook.darkSigns.contains { plain.offset(of: $0) != nil }
        let style: String = style(hasDarkMode: hasDarkMode)
        return page.inserting(Array(style.utf8), before: "</style>")
    }

    /// A function that was built before dark mode, or with colours of its own, stays light.
    private func style(hasDarkMode: Bool) -> String {
        var light: String =
            ".logo{max-width:100%;max-height:4rem;box-sizing:border-box}b{unicode-bidi:isolate}"
            + "a{overflow-wrap:anywhere}"
        // Most logos are drawn for a white background.
        var dark: String = ".logo{background:#fff;padding:.4rem;border-radius:.4rem}"
        if let color {
            func rules(_ readable: BrandColor) -> String {
                "button.first{color:\(color.own.label.text);background:\(color.own.text);"
                    + "border-color:\(readable.text)}a{color:\(readable.text)}"
                    + "input{accent-color:\(readable.text)}"
            }
            light += rules(color.light)
            dark += rules(color.dark)
        }
        return hasDarkMode ? "\(light)\(PageLook.darkMode){\(dark)}" : light
    }

    private func footer(_ contact: [UInt8], of page: [UInt8]) -> [UInt8] {
        var out: [UInt8] = []
        out.append("<p class=\"note\">")
        out += PageTranslator(ofPage: page, self).sentence(PageSentences.help)
        out.append(" <a dir=\"ltr\" href=\"")
        if !contact.holds("https://", at: 0) { out.append("mailto:") }
        out.append(escaped: contact)
        out.append("\">")
        out.append(escaped: contact)
        out.append("</a></p>")
        return out
    }
}

extension [UInt8] {
    /// Where a text first stands.
    package func offset(of text: StaticString) -> Int? { indices.first { holds(text, at: $0) } }

    /// The same with more in front of a text; as it is where that is missing.
    package func inserting(_ more: [UInt8], before text: StaticString) -> [UInt8] {
        guard let at = offset(of: text) else { return self }
        var joined = self
        joined.insert(contentsOf: more, at: at)
        return joined
    }
}
