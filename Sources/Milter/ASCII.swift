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
        var at: Int = skip(start..<count) { ($0 | .each(0x20)).marks(of: letter) }
        while at < count, self[at].folded != letter { at += 1 }
        return at < count ? at : nil
    }

    /// Skips bytes eight at a time, up to the first one whose high bit `marks` sets.
    ///
    /// The last seven bytes of the range may be left for the caller to test.
    @inline(__always)
    func skip(_ range: Range<Int>, until marks: (UInt64) -> UInt64) -> Int {
        var at: Int = range.lowerBound
        while at &+ 8 <= range.upperBound {
            let word: UInt64 = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: at, as: UInt64.self)
            let found: UInt64 = marks(word.littleEndian) & .each(0x80)
            if found != 0 { return at + found.trailingZeroBitCount / 8 }
            at &+= 8
        }
        return at
    }
}

// Tests of eight bytes at once. They set the high bit of the lowest byte that matches, and of no
// byte below it.
extension UInt64 {
    @inline(__always)
    static func each(_ byte: UInt8) -> UInt64 { 0x0101_0101_0101_0101 &* UInt64(byte) }

    @inline(__always)
    func marks(below byte: UInt8) -> UInt64 { (self &- .each(byte)) & ~self }

    @inline(__always)
    func marks(of byte: UInt8) -> UInt64 { (self ^ .each(byte)).marks(below: 1) }
}
