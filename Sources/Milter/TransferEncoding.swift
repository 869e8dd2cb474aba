// Base64 and quoted-printable (RFC 2045).
//
// Decoding is lenient, as in mail programs: what is not an escape is taken as it is.

import Suppression
import Wire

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
        if self == .identity || self == .unknown { return Array(bytes) }
        var text: [UInt8] = []
        text.append(atMost: bytes.count) { out in
            if self == .base64 { return Self.decodeBase64(bytes.span, into: &out) }
            Self.decodeQuoted(bytes.span, into: &out)
        }
        return text
    }

    /// Encodes a text; with `endsLine`, the result ends with a line break that adds no content.
    func encode(_ text: [UInt8], endsLine: Bool) -> [UInt8] {
        if self == .identity || self == .unknown { return text }
        var bytes: [UInt8] = []
        // At most three bytes for each, and a line break for every 24 of them.
        bytes.append(atMost: 3 * text.count + text.count / 4 + 8) { out in
            if self == .base64 { return Self.encodeBase64(text.span, into: &out) }
            Self.encodeQuoted(text.span, into: &out)
        }
        if endsLine, bytes.last != .lf { bytes += (self == .base64 ? "\r\n" : "=\r\n").utf8 }
        return bytes
    }

    private static func decodeQuoted(_ bytes: Span<UInt8>, into out: inout ByteWriter) {
        let nibbles: [Int] = nibbles
        var at: Int = 0
        while at < bytes.count {
            let escape: Int = bytes.offset(of: equals, from: at) ?? bytes.count
            out.put(bytes.extracting(at..<escape))
            guard escape < bytes.count else { return }
            at = escape + 1
            if at + 1 < bytes.count {
                let (high, low): (Int, Int) = (nibbles[Int(bytes[at])], nibbles[Int(bytes[at + 1])])
                if high >= 0, low >= 0 {
                    out.put(byte: UInt8(high << 4 | low))
                    at += 2
                    continue
                }
            }
            // A soft line break, which may have white space before it.
            var end: Int = at
            while end < bytes.count, bytes[end].isBlank, bytes[end] != .lf { end += 1 }
            if end == bytes.count || bytes[end] == .lf {
                at = end + 1
            } else {
                out.put(byte: equals)
            }
        }
    }

    private static func encodeQuoted(_ text: Span<UInt8>, into out: inout ByteWriter) {
        let digits: [UInt8] = digits
        var (column, at): (Int, Int) = (0, 0)
        while at < text.count {
            if isBreak(in: text, at: at) {
                out.put("\r\n")
                (column, at) = (0, at + 2)
                continue
            }
            // Room for an escape and for the `=` of a soft break.
            if column + 4 > Limits.encodedLineBytes {
                out.put("=\r\n")
                column = 0
            }
            let last: Int = min(text.count, at + Limits.encodedLineBytes - 3 - column)
            // A line that begins with a hyphen could be read as a MIME boundary.
            let mayCopy: Bool = column > 0 || text[at] != UInt8(ascii: "-")
            let end: Int = mayCopy ? endOfLiterals(in: text, at..<last) : at
            if end > at {
                out.put(text.extracting(at..<end))
                (column, at) = (column + end - at, end)
            } else {
                out.put(byte: equals)
                out.put(byte: digits[Int(text[at] >> 4)])
                out.put(byte: digits[Int(text[at] & 15)])
                (column, at) = (column + 3, at + 1)
            }
        }
    }

    @inline(__always)
    private static func endOfLiterals(in text: Span<UInt8>, _ range: Range<Int>) -> Int {
        var end: Int = text.skip(range) {
            $0 | $0.marks(below: 0x20) | $0.marks(of: 0x7f) | $0.marks(of: equals)
        }
        // Of the bytes that were skipped, only a last space can be one that ends a line.
        if end > range.lowerBound { end -= 1 }
        while end < range.upperBound, isLiteral(in: text, at: end) { end += 1 }
        return end
    }

    @inline(__always)
    private static func isBreak(in text: Span<UInt8>, at: Int) -> Bool {
        at + 1 < text.count && text[at] == .cr && text[at + 1] == .lf
    }

    /// Whether quoted-printable keeps a byte as it is; it keeps no white space that ends a line.
    @inline(__always)
    private static func isLiteral(in text: Span<UInt8>, at: Int) -> Bool {
        let byte: UInt8 = text[at]
        if byte > 0x20 { return byte < 0x7f && byte != equals }
        return (byte == 0x20 || byte == 0x09) && at + 1 < text.count
            && !isBreak(in: text, at: at + 1)
    }

    private static func decodeBase64(_ bytes: Span<UInt8>, into out: inout ByteWriter) {
        let sextets: [Int] = sextets
        var (bits, count): (Int, Int) = (0, 0)
        for at in bytes.indices {
            if bytes[at] == equals { count = 0 }
            let sextet: Int = sextets[Int(bytes[at])]
            guard sextet >= 0 else { continue }
            bits = (bits << 6 | sextet) & 0xffff
            count += 6
            guard count >= 8 else { continue }
            count -= 8
            out.put(byte: UInt8(truncatingIfNeeded: bits &>> count))
        }
    }

    private static func encodeBase64(_ text: Span<UInt8>, into out: inout ByteWriter) {
        let alphabet: [UInt8] = alphabet
        let lineBytes: Int = Limits.encodedLineBytes / 4 * 3
        var start: Int = 0
        while start < text.count {
            if start > 0, start % lineBytes == 0 { out.put("\r\n") }
            let count: Int = min(3, text.count - start)
            var (bits, characters): (Int, UInt32) = (0, 0)
            for at in 0..<3 { bits = bits << 8 | (at < count ? Int(text[start + at]) : 0) }
            for at in 0..<4 {
                let character: UInt8 = at <= count ? alphabet[bits >> (18 - 6 * at) & 63] : equals
                characters = characters << 8 | UInt32(character)
            }
            out.put(bigEndian: characters)
            start += 3
        }
    }
}
