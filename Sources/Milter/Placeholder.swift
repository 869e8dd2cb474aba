// Replaces QUELL_UNSUBSCRIBE_URL in the text parts of a body with the recipient's link.
//
// The word has no braces or percent signs, so templates and URL encoders leave it alone. A part
// that contains it is decoded, changed and encoded again; all other bytes of the body stay as they
// are. If the word is anywhere else, the message is deferred, because its link would not work.

/// The parts of one message that contain the placeholder.
struct Placeholder {
    static let name: String = "QUELL_UNSUBSCRIBE_URL"
    private static let word: [UInt8] = name.utf8.map(\.folded)

    /// Each with its decoded text unless that is large, and what the link replaces in that text.
    private(set) var parts: [(part: MIMEPart, text: [UInt8]?, links: [Range<Int>])] = []
    /// The bytes of those texts.
    private(set) var keptBytes: Int = 0

    /// Finds the parts; throws if a placeholder cannot be replaced.
    init(in message: MilterMessage) throws(MilterError) {
        let body: [UInt8] = message.body
        var count: Int = 0
        var at: Int = 0
        func refuse(in range: Range<Int>) throws(MilterError) {
            if Self.occurs(in: Array(body[range])) {
                throw Self.cannotReplace("outside the MIME parts' text")
            }
        }
        for part in try MIMEParts(fields: message.fields, body: body).leaves {
            try refuse(in: at..<part.range.lowerBound)
            at = part.range.upperBound
            guard Self.mayBeText(part) else { continue }
            let text: [UInt8] = part.encoding.decode(body[part.range])
            let links: [Range<Int>] = try Self.links(in: text)
            guard !links.isEmpty else { continue }
            if let obstacle = part.obstacle { throw Self.cannotReplace("in \(obstacle)") }
            count += links.count
            guard count <= Limits.placeholdersCount else { throw Self.tooMany }
            let fits: Bool = keptBytes + text.count <= Limits.keptTextBytes
            if fits { keptBytes += text.count }
            parts.append((part, fits ? text : nil, links))
        }
        try refuse(in: at..<body.count)
    }

    /// Puts the link into the body, and changes the transfer encoding where a line gets too long.
    func replace(with url: String, in message: MilterMessage, _ edits: inout MessageEdits) {
        guard !parts.isEmpty else { return }
        let old: [UInt8] = message.body
        var body: [UInt8] = []
        var at: Int = 0
        for (part, kept, links) in parts {
            let decoded: [UInt8] = kept ?? part.encoding.decode(old[part.range])
            let link: [UInt8] = part.type.hasSuffix("html") ? Self.escaped(url) : Array(url.utf8)
            let text: [UInt8] = Self.replace(links, in: decoded, by: link)
            let isRecoded: Bool = part.encoding == .identity && Self.hasLongLine(text)
            let field: String = "content-transfer-encoding"
            body += old[at..<(part.header?.range ?? part.range).lowerBound]
            if let header = part.header {
                for (own, place) in zip(header.fields, header.places)
                where !isRecoded || own.name != field {
                    body += old[place]
                }
                body +=
                    (isRecoded ? "Content-Transfer-Encoding: quoted-printable\r\n\r\n" : "\r\n")
                    .utf8
            } else if isRecoded {
                edits.delete(from: message.fields) { $0 == field }
                if message.fields["mime-version"] == nil {
                    edits.added.append(("MIME-Version", "1.0"))
                }
                edits.added.append(("Content-Transfer-Encoding", "quoted-printable"))
            }
            let encoding: TransferEncoding = isRecoded ? .quotedPrintable : part.encoding
            body += encoding.encode(text, endsLine: old[part.range].last == .lf)
            at = part.range.upperBound
        }
        body += old[at...]
        edits.body = body
    }

    static func occurs(in text: [UInt8]) -> Bool { next(in: text, from: 0) != nil }

    static func cannotReplace(_ place: String) -> MilterError {
        MilterError("cannot replace \(name) \(place)")
    }

    private static var tooMany: MilterError {
        cannotReplace("more than \(Limits.placeholdersCount) times")
    }

    /// Binary attachments are most of the bytes of large messages, and are not searched.
    private static func mayBeText(_ part: MIMEPart) -> Bool {
        part.encoding != .base64 || part.type.hasPrefix("text/") || part.type.hasPrefix("message/")
            || part.type.hasSuffix("pkcs7-mime") || part.type.hasSuffix("html+xml")
    }

    /// The next placeholder, in any case and even if a line break or UTF-16 has split it.
    private static func next(in text: [UInt8], from start: Int) -> Range<Int>? {
        let word: [UInt8] = word
        let bytes: Span<UInt8> = text.span
        var first: Int = start
        while let found = bytes.offset(ofLetter: word[0], from: first) {
            var (at, matched): (Int, Int) = (found, 0)
            while at < text.count, matched < word.count {
                if text[at].folded == word[matched] {
                    matched += 1
                } else if !text[at].isBlank, text[at] != 0 {
                    break
                }
                at += 1
            }
            if matched == word.count { return found..<at }
            first = found + 1
        }
        return nil
    }

    /// What the link replaces: each placeholder, with the `http://` and `/` that editors add.
    private static func links(in text: [UInt8]) throws(MilterError) -> [Range<Int>] {
        let slash: UInt8 = UInt8(ascii: "/")
        var ranges: [Range<Int>] = []
        while let found = next(in: text, from: ranges.last?.upperBound ?? 0) {
            guard ranges.count < Limits.placeholdersCount else { throw tooMany }
            guard !text[found].contains(0) else { throw cannotReplace("in UTF-16 text; use UTF-8") }
            var (start, end): (Int, Int) = (found.lowerBound, found.upperBound)
            let before: ArraySlice<UInt8> = text[(ranges.last?.upperBound ?? 0)..<start]
            if let scheme = ["http://", "https://"].first(where: before.ends) {
                start -= scheme.utf8.count
                if end < text.count, text[end] == slash { end += 1 }
            } else if before.last == slash {
                throw cannotReplace("at the end of another URL; it must be the whole link")
            } else if before.last?.isWordByte == true {
                throw cannotReplace("inside a longer word or an encoded URL")
            }
            guard end == text.count || !text[end].isWordByte else {
                throw cannotReplace("inside a longer word")
            }
            ranges.append(start..<end)
        }
        return ranges
    }

    private static func replace(_ links: [Range<Int>], in text: [UInt8], by link: [UInt8])
        -> [UInt8]
    {
        var result: [UInt8] = []
        result.reserveCapacity(text.count + links.count * link.count)
        var at: Int = 0
        for range in links {
            result += text[at..<range.lowerBound]
            result += link
            at = range.upperBound
        }
        result += text[at...]
        return result
    }

    /// A public URL has no `"`, `<` or `>`, but may have the other two characters that HTML reads.
    private static func escaped(_ url: String) -> [UInt8] {
        Array(url.map { $0 == "&" ? "&amp;" : $0 == "'" ? "&#39;" : String($0) }.joined().utf8)
    }

    private static func hasLongLine(_ text: [UInt8]) -> Bool {
        var start: Int = 0
        while start < text.count {
            let line: Range<Int> = start..<text.endOfLine(from: start, before: text.count)
            start = line.upperBound
            guard line.count > Limits.lineBytes else { continue }
            if text[line].count(where: { $0 != .cr && $0 != .lf }) > Limits.lineBytes {
                return true
            }
        }
        return false
    }
}
