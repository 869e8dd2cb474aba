// The frame of a page: HTML that needs nothing, no script, no image, no font, no cookie.
//
// WCAG 2.2 AA: a language and a direction, one h1, a landmark, buttons of 44 px and more (2.5.8
// asks for 24), contrast of at least 6:1, a focus ring of 3 px. The style is a convenience: the
// order of the text is the order of reading, so the page works without it.

/// A whole HTML page around its content.
public enum Document {
    /// CSS with which a page ignores the pointer for its first 0.7 seconds.
    ///
    /// Without it, the second click of a double click presses what the new page has in that place.
    public static var clickDelay: StaticString {
        "@keyframes wait{from,to{pointer-events:none}}body{animation:wait .7s}"
    }

    /// An HTML comment without effect: the node delays clicks on every recipient page itself.
    public static var delayAfterLink: StaticString { "<!--delay-after-link-->" }

    /// Builds an answer.
    ///
    /// - Parameters:
    ///   - status: 200, or 404 for a link that does not open.
    ///   - language: BCP 47 tag of the text.
    ///   - isRightToLeft: the text's direction.
    ///   - title: also the page's one h1; HTML.
    ///   - style: CSS of your own, which counts above that of the frame.
    ///   - banner: what stands above the title, such as a logo as inline SVG; HTML.
    ///   - delaysClicks: adds `clickDelay`, for an `http` function's response to a `POST`.
    ///   - content: what follows the title; HTML.
    public static func answer(
        _ status: UInt16,
        language: [UInt8],
        isRightToLeft: Bool = false,
        title: [UInt8],
        style own: StaticString = "",
        banner: StaticString = "",
        delaysClicks: Bool = false,
        _ content: [UInt8]
    ) -> Response {
        var out: [UInt8] = []
        out.reserveCapacity(2_400 + 2 * title.count + content.count)
        out.append("<!doctype html>\n<html lang=\"")
        out.append(contentsOf: language)
        if isRightToLeft { out.append("\" dir=\"rtl") }
        out.append(
            """
            "><head><meta charset="utf-8"><meta name="viewport" content="width=device-width,\
            initial-scale=1"><meta name="robots" content="noindex"><title>
            """
        )
        out.append(contentsOf: title)
        out.append("</title><style>")
        out.append(style)
        // A page with colours of its own was made for a light background.
        if own.utf8CodeUnitCount == 0, banner.utf8CodeUnitCount == 0 { out.append(darkStyle) }
        if delaysClicks { out.append(clickDelay) }
        out.append(own)
        out.append("</style></head><body><main>")
        out.append(banner)
        out.append("<h1>")
        out.append(contentsOf: title)
        out.append("</h1>")
        out.append(contentsOf: content)
        out.append("</main></body></html>\n")
        var type: [UInt8] = []
        type.append("text/html; charset=utf-8")
        return Response(status: status, contentType: type, body: out)
    }

    private static var style: StaticString {
        """
        :root{color-scheme:light}body{margin:0;padding:1rem;background:#f4f5f7;color:#1b1f24;\
        font:1.0625rem/1.5 system-ui,sans-serif}main{max-width:32rem;margin:4vh auto;\
        padding:1.75rem min(2rem,5vw);background:#fff;border-radius:.75rem;\
        box-shadow:0 1px 4px #0002}h1{font-size:1.625rem;line-height:1.25;margin:.5rem 0 1rem}\
        h2{font-size:1.125rem;margin:2rem 0 .5rem}b,bdi,label{overflow-wrap:anywhere}\
        form{margin:1rem 0}fieldset{border:0;margin:0 0 1rem;padding:0;min-width:0}\
        legend{font-weight:700;padding:0 0 .5rem}label{display:block;padding:.6rem 0}\
        input{width:1.5rem;height:1.5rem;margin:0;margin-inline-end:.75rem;vertical-align:middle;\
        accent-color:#0b4fb3}.topic{display:flex;padding:.75rem 0;border-top:1px solid #8884}\
        .topic input{flex:none}small{display:block;font-size:.9375rem}\
        button{min-height:2.75rem;width:100%;padding:.6rem 1rem;font:inherit;font-weight:600;\
        color:#1b1f24;background:#fff;border:2px solid #4a5361;border-radius:.5rem;cursor:pointer;\
        overflow-wrap:anywhere}button.first{color:#fff;background:#0b4fb3;border-color:#0b4fb3}\
        a{color:#0b4fb3}:focus-visible{outline:3px solid #1b1f24;outline-offset:3px}\
        .note{color:#4a5361;font-size:.9375rem}\
        .state{padding:.75rem 1rem;background:#f4f5f7;border-radius:.5rem}
        """
    }

    private static var darkStyle: StaticString {
        """
        @media(prefers-color-scheme:dark){:root{color-scheme:dark}\
        body{background:#111418;color:#e8eaed}main{background:#1c2128}.state{background:#111418}\
        button{color:#e8eaed;background:#1c2128;border-color:#9aa4b2}a{color:#8ab8ff}\
        button.first{color:#111418;background:#8ab8ff;border-color:#8ab8ff}\
        input{accent-color:#8ab8ff}:focus-visible{outline-color:#e8eaed}.note{color:#b4bcc8}}
        """
    }
}

extension [UInt8] {
    /// Appends a name so that it stands out and cannot be read as markup.
    public mutating func append(name: [UInt8]) {
        append("<b>")
        append(escaped: name)
        append("</b>")
    }
}
