// What mail programs do to a link on its way into a request, undone.
//
//     TOKEN>  TOKEN).  TOKEN%20  TOKEN=        something behind it, taken for a part of it
//     TOK%0D%0A%20EN  TOK=%0AEN  TOK%20EN      a header folded, a line wrapped
//     TOKE                                     its last - or _, taken for the text's
//     TOK%2DEN  TOK%252DEN                     spelled in another way, once or twice
//
// A token is sealed: a text either opens as what it is or does not open, so trying a few costs
// microseconds and admits nobody. The walk below puts together the characters that a token may
// have, leaves out all between them, and looks at what it has wherever something else follows:
//
//     characters so far   88: the token      87, 86: it without its last one or two - and _
//                         of one with a reference, as its second character says, 176, 175, 174
//
// Each length is passed once, and gives at most 1 + 2 + 4 texts to try. A token with a letter too
// many, or with another in its place, gives none. One with an address has eight possible lengths.

import Suppression

/// Reads links that are not spelled as they were made.
public enum MangledLink {
    /// Texts that there may be to try, for each length that the token can have.
    public static let candidatesCount = 7

    /// What the token may have been; empty where the text cannot come from one.
    ///
    /// - Parameter text: what stands behind `/u/`, as it was requested.
    /// - Returns: at most `candidatesCount` texts of each possible length, none of them `text`.
    public static func candidates(_ text: Span<UInt8>) -> [[UInt8]] {
        var raw: [UInt8] = []
        for i in 0..<min(text.count, Limits.mangledCharacters) { raw.append(text[i]) }
        var found: [[UInt8]] = []
        var kept: [UInt8] = []
        var isOpen = false
        for byte in decoded(decoded(raw)) + [0x20] {
            if Base64URL.isCharacter(byte) {
                kept.append(byte)
                guard kept.count <= LinkToken.length(of: kept.span) else { break }
                isOpen = true
            } else {
                // Mail programs fold; other control characters are nobody's.
                guard byte >= 0x20 || [0x09, 0x0a, 0x0d].contains(byte) else { return [] }
                if isOpen { found += completed(kept) }
                isOpen = false
            }
        }
        return found.filter { $0 != raw }
    }

    /// The text with as many last `-` and `_` as it lacks, if these are few.
    private static func completed(_ text: [UInt8]) -> [[UInt8]] {
        let missing = LinkToken.length(of: text.span) - text.count
        guard missing <= Limits.lostCharacters else { return [] }
        var texts = [text]
        for _ in 0..<missing { texts = texts.flatMap { [$0 + [0x2d], $0 + [0x5f]] } }
        return texts
    }

    /// Percent-codes become what they stand for; what is none stays.
    private static func decoded(_ text: [UInt8]) -> [UInt8] {
        var out: [UInt8] = []
        var at = 0
        while at < text.count {
            if text[at] == 0x25, at + 2 < text.count, let high = text[at + 1].hexValue,
                let low = text[at + 2].hexValue
            {
                out.append(high << 4 | low)
                at += 3
            } else {
                out.append(text[at])
                at += 1
            }
        }
        return out
    }
}
