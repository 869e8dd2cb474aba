// What a function answers: status, content type and body, and at /f/NAME/ headers of its own.

/// One answer.
public struct Response: Equatable, Sendable {
    /// HTTP status.
    public let status: UInt16
    /// Value of Content-Type.
    public let contentType: [UInt8]
    /// Body; with `undoPlace` where an undo token belongs.
    public private(set) var body: [UInt8]
    /// Further headers, only at /f/NAME/; those that frame an answer are the host's.
    public let headers: NamedValues

    /// Puts an answer together.
    public init(
        status: UInt16,
        contentType: [UInt8],
        body: [UInt8],
        headers: NamedValues = NamedValues()
    ) {
        self.headers = headers
        self.status = status
        self.contentType = contentType
        self.body = body
    }

    /// The same with constant text for the content type, as in `"text/html; charset=utf-8"`.
    public init(
        status: UInt16,
        contentType: StaticString,
        body: [UInt8],
        headers: NamedValues = NamedValues()
    ) {
        var type: [UInt8] = []
        type.append(contentType)
        self.init(status: status, contentType: type, body: body, headers: headers)
    }

    /// Sends whoever asks to a constant place.
    public static func redirect(to place: StaticString, status: UInt16 = 303) -> Response {
        var url: [UInt8] = []
        url.append(place)
        return redirect(to: url, status: status)
    }

    /// Sends whoever asks elsewhere.
    ///
    /// - Parameters:
    ///   - place: a URL, or a path of this host.
    ///   - status: 303 to look at something, 307 to ask the same there, 301 and 308 for ever.
    public static func redirect(to place: [UInt8], status: UInt16 = 303) -> Response {
        var (type, name): ([UInt8], [UInt8]) = ([], [])
        type.append("text/plain; charset=utf-8")
        name.append("Location")
        let headers = NamedValues([(name: name, value: place)])
        return Response(status: status, contentType: type, body: place, headers: headers)
    }

    /// Marks where the host puts the sealed undo token.
    ///
    /// The token names dots, and dots are minted only after the function has run. Escaped text
    /// holds no `<`, so no name of a list can look like this.
    public static var undoPlace: StaticString { "<undo-token-of-this-answer/>" }

    /// Whether the answer has room for an undo token.
    public var hasUndoPlace: Bool { undoOffset() != nil }

    /// Replaces every `undoPlace` by the token.
    ///
    /// - Parameter token: empty when there is nothing to take back: then the form around the place
    ///   goes, with its button, or the place alone where no form is around it.
    public mutating func fillUndo(_ token: [UInt8]) {
        let width = Response.undoPlace.utf8CodeUnitCount
        while let place = undoOffset() {
            let form = token.isEmpty ? form(around: place) : nil
            body.replaceSubrange(form ?? place..<(place + width), with: token)
        }
    }

    /// The form that a place stands in, from `<form` to behind `</form>`; nil outside of forms.
    private func form(around place: Int) -> Range<Int>? {
        let end: StaticString = "</form>"
        var start = place
        while !body.holds("<form", at: start) {
            guard start > 0, !body.holds(end, at: start) else { return nil }
            start -= 1
        }
        var at = place
        while at < body.count, !body.holds(end, at: at) { at += 1 }
        return at < body.count ? start..<(at + end.utf8CodeUnitCount) : nil
    }

    private func undoOffset() -> Int? {
        for at in 0..<body.count where body.holds(Response.undoPlace, at: at) { return at }
        return nil
    }
}

/// One header that the host sends.
public struct PageHeader: Sendable {
    /// Field name.
    public let name: StaticString
    /// Field value.
    public let value: StaticString
}

/// The headers of every answer below `/u/`, whoever made it.
public enum PageHeaders {
    /// Nothing is stored, indexed, framed, sniffed, loaded or told to another site.
    ///
    /// Style stands inside the page, and a deployed function may bring its own, so its hash is not
    /// known here: `unsafe-inline` for style alone. An embedded image loads nothing, and a browser
    /// runs no script inside one.
    public static var all: [PageHeader] {
        [
            PageHeader(name: "Cache-Control", value: "no-store"),
            PageHeader(name: "Referrer-Policy", value: "no-referrer"),
            PageHeader(name: "X-Robots-Tag", value: "noindex"),
            PageHeader(name: "X-Content-Type-Options", value: "nosniff"),
            PageHeader(name: "Content-Security-Policy", value: policy),
        ]
    }

    private static var policy: StaticString {
        """
        default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; \
        frame-ancestors 'none'; base-uri 'none'; img-src data:
        """
    }
}
