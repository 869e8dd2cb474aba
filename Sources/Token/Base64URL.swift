// Base64url without padding (RFC 4648, 5), strictly canonical.
//
// One token has one spelling. Padding, the other alphabet, blanks and non-zero bits behind the last
// byte are refused, so that every change of any character of a token makes it fail, and so that
// nobody can make a second token out of a first one to slip past a log or a cache.

import Suppression

enum Base64URL {
    private static let alphabet: StaticString =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

    static func encode(_ bytes: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        encode(bytes.span, replacing: &text)
        return text
    }

    static func encode(_ bytes: Span<UInt8>, replacing text: inout [UInt8]) {
        text.rewrite(atMost: (bytes.count * 4 + 2) / 3) { out in
            var first: Int = 0
            while first + 3 <= bytes.count {
                let group: Int =
                    Int(bytes[first]) << 16 | Int(bytes[first + 1]) << 8 | Int(bytes[first + 2])
                out.put(bigEndian: characters(of: group))
                first += 3
            }
            guard first < bytes.count else { return }
            let hasTwo: Bool = first + 1 < bytes.count
            let last: UInt32 = characters(
                of: Int(bytes[first]) << 16 | (hasTwo ? Int(bytes[first + 1]) << 8 : 0)
            )
            out.put(bigEndian: UInt16(last >> 16))
            if hasTwo { out.put(byte: UInt8(truncatingIfNeeded: last >> 8)) }
        }
    }

    /// The four characters for three bytes, the first in the highest byte.
    @inline(__always)
    private static func characters(of group: Int) -> UInt32 {
        var text: UInt32 = 0
        for at in 0..<4 {
            text = text << 8 | UInt32(alphabet.byte(at: group >> (18 - 6 * at) & 63))
        }
        return text
    }

    /// The bytes, or nil when the text is not what `encode` writes.
    static func decode(_ text: Span<UInt8>, limit: Int = Limits.tokenCharacters) -> [UInt8]? {
        guard text.count % 4 != 1, text.count <= limit else { return nil }
        var out: [UInt8] = []
        var seen: UInt8 = 0
        var rest: UInt32 = 0
        let table = values
        precondition(table.count == 256)
        out.append(atMost: text.count * 3 / 4) { out in
            for first in stride(from: 0, to: text.count, by: 4) {
                let count = min(4, text.count - first)
                var group: UInt32 = 0
                for at in 0..<4 {
                    let value = at < count ? table[Int(text[first + at])] : 0
                    seen |= value
                    group = group << 6 | UInt32(value & 63)
                }
                out.put(byte: UInt8(truncatingIfNeeded: group >> 16))
                if count > 2 { out.put(byte: UInt8(truncatingIfNeeded: group >> 8)) }
                if count > 3 { out.put(byte: UInt8(truncatingIfNeeded: group)) }
                rest = group & (count == 4 ? 0 : count == 3 ? 0xFF : 0xFFFF)
            }
        }
        return rest == 0 && seen < 64 ? out : nil
    }

    /// Whether a text of this alphabet may hold it.
    static func isCharacter(_ byte: UInt8) -> Bool { values[Int(byte)] < 64 }

    /// The six bits of a character; 255 for any other byte.
    static func value(of byte: UInt8) -> Int { Int(values[Int(byte)]) }

    /// What each character stands for; 255 for what is none. Comparing with the ranges instead, a
    /// token's random characters are guessed wrong every other time: 0.6 us a token.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: .max, count: 256)
        for value in 0..<64 { values[Int(alphabet.byte(at: value))] = UInt8(value) }
        return values
    }()
}
