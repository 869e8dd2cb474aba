// The encodings in which an address turns up in URLs, HTML, mail and logs, each undone by one step.
//
//     ada%40example.com        ada&#64;example.com      ada\u0040example.com
//     ada=40example.com        ada [at] example.com     base64 and hexadecimal
//
// The decoders are lenient, because they see text in which only some parts are encoded. They are
// applied separately: in `email=ada%40example.com`, `=ad` is not quoted-printable.

internal import Suppression

enum TextDecoding {
    /// What the escape at the start of some bytes stands for, and its length.
    private typealias Escape = (bytes: [UInt8], length: Int)

    private static let entities: [(name: String, value: String)] = [
        ("&commat;", "@"), ("&period;", "."), ("&plus;", "+"), ("&lowbar;", "_"), ("&amp;", "&"),
        ("&apos;", "'"), ("&quot;", "\""), ("&percnt;", "%"), ("&equals;", "="), ("&lt;", "<"),
        ("&gt;", ">"),
    ]
    private static let words: [(name: String, value: String)] = [
        ("[at]", "@"), ("(at)", "@"), ("{at}", "@"), ("_at_", "@"), ("\u{FF20}", "@"),
        ("[dot]", "."), ("(dot)", "."), ("{dot}", "."), ("_dot_", "."),
    ]
    private static let wordStarts: [UInt8] = [0x20] + words.flatMap { $0.name.utf8.prefix(1) }

    /// The text after each single decoding that changes it.
    static func forms(of text: [UInt8]) -> [[UInt8]] {
        var forms: [[UInt8]] = []
        let decoders: [(ArraySlice<UInt8>) -> Escape?] = [
            percent, entity, backslash, quotedPrintable, word,
        ]
        for decoder in decoders {
            var last: [UInt8] = text
            for _ in 0..<Limits.escapeRoundsCount {
                let next: [UInt8] = replacing(in: last, decoder)
                if next == last { break }
                forms.append(next)
                last = next
            }
        }
        forms.append(unpacking(text, bits: 6, alignments: 4, digit: base64Digit))
        forms.append(unpacking(text, bits: 4, alignments: 2, digit: hexDigit))
        return forms
    }

    // MARK: Escapes

    private static func replacing(
        in text: [UInt8],
        _ decoder: (ArraySlice<UInt8>) -> Escape?
    ) -> [UInt8] {
        var out: [UInt8] = []
        var at: Int = 0
        while at < text.count {
            if let escape = decoder(text[at...]) {
                out += escape.bytes
                at += escape.length
            } else {
                out.append(text[at])
                at += 1
            }
        }
        return out
    }

    private static func percent(_ rest: ArraySlice<UInt8>) -> Escape? {
        guard rest.first == UInt8(ascii: "%") else { return nil }
        return byte(rest, after: "%") ?? scalar(rest, after: "%u")
    }

    private static func backslash(_ rest: ArraySlice<UInt8>) -> Escape? {
        guard rest.first == UInt8(ascii: "\\") else { return nil }
        if let escape = byte(rest, after: "\\x") ?? scalar(rest, after: "\\u") { return escape }
        guard let sign = rest.dropFirst().first, "\\@.+-\"'/".utf8.contains(sign)
        else { return nil }
        return ([sign], 2)
    }

    private static func quotedPrintable(_ rest: ArraySlice<UInt8>) -> Escape? {
        guard rest.first == UInt8(ascii: "=") else { return nil }
        if rest.starts(with: "=\r\n".utf8) { return ([], 3) }
        if rest.starts(with: "=\n".utf8) { return ([], 2) }
        // Its digits are in upper case, unlike most values in a query.
        return rest.prefix(3).contains { $0 >= 0x61 } ? nil : byte(rest, after: "=")
    }

    private static func entity(_ rest: ArraySlice<UInt8>) -> Escape? {
        guard rest.first == UInt8(ascii: "&") else { return nil }
        guard has(rest, "&#") else { return named(rest, in: entities) }
        let isHex: Bool = has(rest, "&#x")
        let (start, radix): (Int, UInt32) = isHex ? (3, 16) : (2, 10)
        let digits = rest.dropFirst(start).prefix(7).prefix { (hexDigit($0) ?? radix) < radix }
        guard let bytes = utf8(number(digits, radix: radix)) else { return nil }
        let length: Int = start + digits.count
        return (bytes, rest.dropFirst(length).first == UInt8(ascii: ";") ? length + 1 : length)
    }

    /// `[at]` and its like, with a blank on either side or without.
    private static func word(_ rest: ArraySlice<UInt8>) -> Escape? {
        guard let first = rest.first, wordStarts.contains(first) else { return nil }
        if has(rest, " at ") { return ([UInt8(ascii: "@")], 4) }
        if has(rest, " dot ") { return ([UInt8(ascii: ".")], 5) }
        let before: Int = first == 0x20 ? 1 : 0
        guard let found = named(rest.dropFirst(before), in: words) else { return nil }
        let length: Int = before + found.length
        return (found.bytes, rest.dropFirst(length).first == 0x20 ? length + 1 : length)
    }

    private static func named(
        _ rest: ArraySlice<UInt8>,
        in table: [(name: String, value: String)]
    ) -> Escape? {
        guard let row = table.first(where: { has(rest, $0.name) }) else { return nil }
        return (Array(row.value.utf8), row.name.utf8.count)
    }

    /// A prefix and two hexadecimal digits.
    private static func byte(_ rest: ArraySlice<UInt8>, after prefix: String) -> Escape? {
        let digits = rest.dropFirst(prefix.utf8.count).prefix(2)
        guard has(rest, prefix), digits.count == 2, let value = number(digits, radix: 16)
        else { return nil }
        return ([UInt8(value)], prefix.utf8.count + 2)
    }

    /// A prefix and four hexadecimal digits.
    private static func scalar(_ rest: ArraySlice<UInt8>, after prefix: String) -> Escape? {
        let digits = rest.dropFirst(prefix.utf8.count).prefix(4)
        guard has(rest, prefix), digits.count == 4, let bytes = utf8(number(digits, radix: 16))
        else { return nil }
        return (bytes, prefix.utf8.count + 4)
    }

    /// Whether the bytes start with a lower-case prefix, in either case.
    private static func has(_ rest: ArraySlice<UInt8>, _ prefix: String) -> Bool {
        rest.starts(with: prefix.utf8) { (byte: UInt8, wanted: UInt8) -> Bool in
            (byte >= 0x41 && byte <= 0x5A ? byte + 0x20 : byte) == wanted
        }
    }

    /// The value of one to seven digits.
    private static func number(_ digits: ArraySlice<UInt8>, radix: UInt32) -> UInt32? {
        var value: UInt32 = 0
        for byte in digits {
            guard let digit = hexDigit(byte) else { return nil }
            value = value * radix + digit
        }
        return digits.isEmpty ? nil : value
    }

    private static func utf8(_ value: UInt32?) -> [UInt8]? {
        guard let value, let scalar = Unicode.Scalar(value) else { return nil }
        return Array(String(scalar).utf8)
    }

    // MARK: Base64 and hexadecimal

    /// The readable parts of every run of digits, separated by NUL.
    ///
    /// A run may begin with characters that only look like digits, such as the path of a URL, so it
    /// is decoded from each alignment.
    private static func unpacking(
        _ text: [UInt8],
        bits: Int,
        alignments: Int,
        digit: (UInt8) -> UInt32?
    ) -> [UInt8] {
        let unwrapped: [UInt8] = text.filter { $0 != 0x0D && $0 != 0x0A }
        var out: [UInt8] = []
        for run in unwrapped.split(whereSeparator: { digit($0) == nil })
        where run.count * bits >= Limits.shortestAddressBytes * 8 {
            for skipped in 0..<alignments {
                var bytes: [UInt8] = []
                var pending: UInt32 = 0
                var count: Int = 0
                for byte in run.dropFirst(skipped) {
                    pending = pending &<< UInt32(bits) | (digit(byte) ?? 0)
                    count += bits
                    guard count >= 8 else { continue }
                    count -= 8
                    bytes.append(UInt8(truncatingIfNeeded: pending >> UInt32(count)))
                }
                out += readable(bytes)
            }
        }
        return out
    }

    /// Drops what is not text, so that a wrong alignment is not decoded any further.
    private static func readable(_ bytes: [UInt8]) -> [UInt8] {
        let scalars: [Unicode.Scalar] = Array(String(decoding: bytes, as: UTF8.self).unicodeScalars)
        var out: [UInt8] = []
        for part in scalars.split(whereSeparator: { $0.value < 0x20 || $0.value == 0xFFFD })
        where part.count >= Limits.shortestAddressBytes {
            for scalar in part { out += String(scalar).utf8 }
            out.append(0)
        }
        return out
    }

    /// Accepts both alphabets of RFC 4648.
    private static func base64Digit(_ byte: UInt8) -> UInt32? {
        switch byte {
        case 0x41...0x5A: UInt32(byte - 0x41)
        case 0x61...0x7A: UInt32(byte - 0x61) + 26
        case 0x30...0x39: UInt32(byte - 0x30) + 52
        case UInt8(ascii: "+"), UInt8(ascii: "-"): 62
        case UInt8(ascii: "/"), UInt8(ascii: "_"): 63
        default: nil
        }
    }

    private static func hexDigit(_ byte: UInt8) -> UInt32? { byte.hexValue.map { UInt32($0) } }
}
