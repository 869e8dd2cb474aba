// Base64 and quoted-printable (RFC 2045).
//
// Decoding is lenient, as in mail programs: what is not an escape is taken as it is.

/// A value of Content-Transfer-Encoding.
enum TransferEncoding: Equatable, Sendable {
    case identity, quotedPrintable, base64, unknown

    private static let alphabet: [UInt8] = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8
    )
    private static let digits: [UInt8] = Array("0123456789ABCDEF".utf8)
    /// The value of each byte in base64 and as a hex digit; -1 if it has none.
    private static let sextets: [Int] = (0...255).map { alphabet.firstIndex(of: $0) ?? -1 }
    private static let nibbles: [Int] = (0...255).map { (byte: UInt8) in
        digits.firstIndex { $0.folded == byte.folded } ?? -1
    }
    private static let equals: UInt8 = UInt8(ascii: "=")

    init(_ fields: [HeaderField]) {
        switch ContentType.token(fields["content-transfer-encoding"] ?? []) {
        case "", "7bit", "8bit", "binary": self = .identity
        case "quoted-printable": self = .quotedPrintable
        case "base64": self = .base64
        default: self = .unknown
        }
    }

    func decode(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        switch self {
        case .identity, .unknown: Array(bytes)
        case .quotedPrintable: Self.decodeQuoted(Array(bytes))
        case .base64: Self.decodeBase64(bytes)
        }
    }

    /// Encodes a text; with `endsLine`, the result ends with a line break that adds no content.
    func encode(_ text: [UInt8], endsLine: Bool) -> [UInt8] {
        switch self {
        case .identity, .unknown: return text
        case .base64: return Self.encodeBase64(text) + (endsLine ? [.cr, .lf] : [])
        case .quotedPrintable:
            let encoded: [UInt8] = Self.encodeQuoted(text)
            return endsLine && encoded.last != .lf ? encoded + "=\r\n".utf8 : encoded
        }
    }

    private static func decodeQuoted(_ bytes: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count)
        var at: Int = 0
        while at < bytes.count {
            let byte: UInt8 = bytes[at]
            at += 1
            guard byte == equals else {
                text.append(byte)
                continue
            }
            if at + 1 < bytes.count {
                let (high, low): (Int, Int) = (nibbles[Int(bytes[at])], nibbles[Int(bytes[at + 1])])
                if high >= 0, low >= 0 {
                    text.append(UInt8(high << 4 | low))
                    at += 2
                    continue
                }
            }
            // A soft line break, which may have white space before it.
            var end: Int = at
            while end < bytes.count, bytes[end].isBlank, bytes[end] != .lf { end += 1 }
            if end == bytes.count || bytes[end] == .lf { at = end + 1 } else { text.append(byte) }
        }
        return text
    }

    private static func encodeQuoted(_ text: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        var column: Int = 0
        var at: Int = 0
        func isBreak(_ at: Int) -> Bool {
            at + 1 < text.count && text[at] == .cr && text[at + 1] == .lf
        }
        while at < text.count {
            if isBreak(at) {
                bytes += [.cr, .lf]
                (column, at) = (0, at + 2)
                continue
            }
            // Room for an escape and for the `=` of a soft break.
            if column + 4 > Limits.encodedLineBytes {
                bytes += [equals, .cr, .lf]
                column = 0
            }
            let byte: UInt8 = text[at]
            at += 1
            let isLiteral: Bool =
                switch byte {
                case 0x20, 0x09: at < text.count && !isBreak(at)
                // A line that begins with a hyphen could be read as a MIME boundary.
                case 0x2d: column > 0
                default: byte > 0x20 && byte < 0x7f && byte != equals
                }
            if isLiteral {
                bytes.append(byte)
            } else {
                bytes += [equals, digits[Int(byte >> 4)], digits[Int(byte & 15)]]
            }
            column += isLiteral ? 1 : 3
        }
        return bytes
    }

    private static func decodeBase64(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count)
        var (bits, count): (Int, Int) = (0, 0)
        for byte in bytes {
            if byte == equals { count = 0 }
            let sextet: Int = sextets[Int(byte)]
            guard sextet >= 0 else { continue }
            bits = (bits << 6 | sextet) & 0xffff
            count += 6
            guard count >= 8 else { continue }
            count -= 8
            text.append(UInt8(truncatingIfNeeded: bits >> count))
        }
        return text
    }

    private static func encodeBase64(_ text: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        for start in stride(from: 0, to: text.count, by: 3) {
            if start > 0, start % (Limits.encodedLineBytes / 4 * 3) == 0 { bytes += [.cr, .lf] }
            let count: Int = min(3, text.count - start)
            var bits: Int = 0
            for at in 0..<3 { bits = bits << 8 | (at < count ? Int(text[start + at]) : 0) }
            for at in 0..<4 {
                bytes.append(at <= count ? alphabet[bits >> (18 - 6 * at) & 63] : equals)
            }
        }
        return bytes
    }
}
