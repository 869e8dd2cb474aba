// Finds where the parts of a body are (RFC 2046), so that one can change and the rest stay as is.

/// A value of Content-Type.
struct ContentType {
    /// In lower case, such as `text/html`.
    let name: String
    let boundary: [UInt8]?

    init(_ fields: [HeaderField]) {
        let value: [UInt8] = fields["content-type"] ?? []
        let token: String = Self.token(value)
        name = token.contains("/") ? token : "text/plain"
        boundary = Self.parameter("boundary", in: value)
    }

    /// The first word of a value in lower case, without parameters or a comment.
    static func token(_ value: [UInt8]) -> String {
        value.prefix { !$0.isBlank && $0 != UInt8(ascii: ";") && $0 != UInt8(ascii: "(") }.lowered
    }

    private static func parameter(_ name: String, in value: [UInt8]) -> [UInt8]? {
        let quote: UInt8 = UInt8(ascii: "\"")
        var isQuoted: Bool = false
        let parameters: [ArraySlice<UInt8>] = value.split { byte in
            if byte == quote { isQuoted.toggle() }
            return byte == UInt8(ascii: ";") && !isQuoted
        }
        for parameter in parameters {
            guard let equals = parameter.firstIndex(of: UInt8(ascii: "=")),
                parameter[..<equals].trimmed.lowered == name
            else { continue }
            let text: [UInt8] = parameter[(equals + 1)...].trimmed
            guard text.first == quote else { return Array(text.prefix { !$0.isBlank }) }
            return Array(text.dropFirst().prefix { $0 != quote })
        }
        return nil
    }
}

/// The header of a part within a body.
struct PartHeader {
    private(set) var fields: [HeaderField] = []
    /// Where each field is, with its line breaks.
    private(set) var places: [Range<Int>] = []
    /// The fields and the empty line after them.
    let range: Range<Int>

    /// Reads fields up to an empty line, or up to a line that is not a field.
    init(_ body: [UInt8], in part: Range<Int>) throws(MilterError) {
        var at: Int = part.lowerBound
        while at < part.upperBound {
            var end: Int = body.endOfLine(from: at, before: part.upperBound)
            if body[at..<end].allSatisfy({ $0 == .cr || $0 == .lf }) {
                at = end
                break
            }
            guard let colon = body[at..<end].firstIndex(of: UInt8(ascii: ":")), !body[at].isBlank,
                body[at..<colon].trimmed.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
            else { break }
            while end < part.upperBound, body[end] == 0x20 || body[end] == 0x09 {
                end = body.endOfLine(from: end, before: part.upperBound)
            }
            guard fields.count < Limits.fieldsCount else {
                throw MilterError("a MIME part has more than \(Limits.fieldsCount) header fields")
            }
            fields.append(HeaderField(name: body[at..<colon], value: body[(colon + 1)..<end]))
            places.append(at..<end)
            at = end
        }
        range = part.lowerBound..<at
    }
}

/// A part that contains no further parts.
struct MIMEPart {
    /// Nil if the part is the whole body, so that its header is the message's.
    let header: PartHeader?
    /// The encoded content.
    let range: Range<Int>
    let type: String
    let encoding: TransferEncoding
    /// What the part is or belongs to, if that forbids changing it.
    let obstacle: String?

    /// The `obstacle` of an attachment.
    static let attachment: String = "an attachment"
}

/// The parts of one message, in order.
struct MIMEParts {
    private(set) var leaves: [MIMEPart] = []
    private let body: [UInt8]
    private var count: Int = 0

    init(fields: [HeaderField], body: [UInt8]) throws(MilterError) {
        self.body = body
        try add(nil, fields, body.indices, depth: 0, obstacle: nil)
    }

    private mutating func add(
        _ header: PartHeader?,
        _ fields: [HeaderField],
        _ content: Range<Int>,
        depth: Int,
        obstacle: String?
    ) throws(MilterError) {
        guard depth <= Limits.nestingCount else {
            throw MilterError("MIME parts are nested more than \(Limits.nestingCount) deep")
        }
        let type: ContentType = ContentType(fields)
        let encoding: TransferEncoding = TransferEncoding(fields)
        let obstacle: String? = obstacle ?? Self.obstacle(type.name, encoding, fields)
        let children: [Range<Int>]
        if type.name.hasPrefix("multipart/") {
            guard let boundary = type.boundary, !boundary.isEmpty else {
                throw MilterError("a multipart has no plain boundary parameter")
            }
            children = try split(content, at: Array("--".utf8) + boundary)
        } else if type.name == "message/rfc822", encoding == .identity {
            children = [content]
        } else {
            return leaves.append(
                MIMEPart(
                    header: header,
                    range: content,
                    type: type.name,
                    encoding: encoding,
                    obstacle: obstacle
                )
            )
        }
        for child in children {
            let header: PartHeader = try PartHeader(body, in: child)
            let content: Range<Int> = header.range.upperBound..<child.upperBound
            try add(header, header.fields, content, depth: depth + 1, obstacle: obstacle)
        }
    }

    private static func obstacle(
        _ type: String,
        _ encoding: TransferEncoding,
        _ fields: [HeaderField]
    ) -> String? {
        if type == "multipart/signed" || type.hasSuffix("pkcs7-mime") { return "a signed part" }
        if type.hasPrefix("multipart/") { return nil }
        let disposition: String = ContentType.token(fields["content-disposition"] ?? [])
        if disposition == "attachment" || !type.hasPrefix("text/") { return MIMEPart.attachment }
        return encoding == .unknown ? "a part with an unknown transfer encoding" : nil
    }

    /// The parts between the delimiter lines; the line break before one belongs to it.
    private mutating func split(
        _ content: Range<Int>,
        at delimiter: [UInt8]
    ) throws(MilterError) -> [Range<Int>] {
        var parts: [Range<Int>] = []
        var start: Int?
        var at: Int = content.lowerBound
        while at < content.upperBound {
            let line: Range<Int> = at..<body.endOfLine(from: at, before: content.upperBound)
            at = line.upperBound
            guard body[line].starts(with: delimiter) else { continue }
            let rest: [UInt8] = body[line].dropFirst(delimiter.count).trimmed
            guard rest.isEmpty || rest.elementsEqual("--".utf8) else { continue }
            if let start {
                var end: Int = line.lowerBound
                if end > start, body[end - 1] == .lf { end -= 1 }
                if end > start, body[end - 1] == .cr { end -= 1 }
                parts.append(start..<end)
            }
            guard rest.isEmpty else { return parts }
            start = at
            count += 1
            guard count <= Limits.partsCount else {
                throw MilterError("the message has more than \(Limits.partsCount) MIME parts")
            }
        }
        if let start { parts.append(start..<content.upperBound) }
        return parts
    }
}
