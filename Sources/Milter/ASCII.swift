// Operations on the ASCII text of headers, which is kept as bytes because it may not be UTF-8.

import Wire

extension UInt8 {
    static let cr: UInt8 = 0x0d
    static let lf: UInt8 = 0x0a

    var isBlank: Bool { self == 0x20 || self == 0x09 || self == .cr || self == .lf }
    var folded: UInt8 { self >= 0x41 && self <= 0x5a ? self | 0x20 : self }
    var isWordByte: Bool {
        folded >= 0x61 && folded <= 0x7a || self >= 0x30 && self <= 0x39 || self == 0x5f
    }
}

extension BidirectionalCollection<UInt8> {
    var trimmed: [UInt8] {
        guard let first = firstIndex(where: { !$0.isBlank }),
            let last = lastIndex(where: { !$0.isBlank })
        else { return [] }
        return Array(self[first...last])
    }

    /// The text with its ASCII letters in lower case.
    var lowered: String { String(decoding: map(\.folded), as: UTF8.self) }

    /// Whether the text ends with this lower-case ASCII, in any case.
    func ends(with ending: String) -> Bool {
        suffix(ending.utf8.count).map(\.folded).elementsEqual(ending.utf8)
    }
}

extension [UInt8] {
    /// The index after the line that includes `start`, and at most `end`.
    func endOfLine(from start: Int, before end: Int) -> Int {
        span.extracting(first: end).offset(of: .lf, from: start).map { $0 + 1 } ?? end
    }
}

extension Span<UInt8> {
    /// The first index from `start` on that has this lower-case letter, in either case.
    func offset(ofLetter letter: UInt8, from start: Int) -> Int? {
        // In windows, so that a text with only one of the two cases is not searched again and
        // again.
        for first in stride(from: start, to: count, by: 256) {
            let window: Span<UInt8> = extracting(first: first + 256)
            let lower: Int? = window.offset(of: letter, from: first)
            let before: Span<UInt8> = window.extracting(first: lower ?? window.count)
            if let found = before.offset(of: letter & ~0x20, from: first) ?? lower { return found }
        }
        return nil
    }
}
