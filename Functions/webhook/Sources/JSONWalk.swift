// A JSON text that is walked through, not taken apart: nothing is copied until somebody is named.
//
// Two passes. `isWhole` is strict about structure, so that a cut body is refused before anything is
// staged. It accepts any content of a string and any depth, because one event's subject or metadata
// must not fail its batch. The steps of the second pass may then trust the text. The arena gives
// nothing back before the call's end, so no step allocates but `text`.

import FunctionKit

/// A position in a JSON text.
struct JSONWalk {
    /// Levels of objects and lists whose syntax is checked; the second pass must stay within them.
    private static var depthMost: Int { 16 }

    let bytes: [UInt8]
    private(set) var at = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    // MARK: the first pass

    /// Whether the text is an object or a list, and nothing else; ends at its begin.
    mutating func isWhole() -> Bool {
        defer { at = 0 }
        guard sees(0x5b) || sees(0x7b), passesValue(JSONWalk.depthMost) else { return false }
        skipBlank()
        return at == bytes.count
    }

    /// Steps over a value of any kind; false for what is none.
    private mutating func passesValue(_ depth: Int) -> Bool {
        skipBlank()
        guard at < bytes.count else { return false }
        let isObject = bytes[at] == 0x7b
        if bytes[at] == 0x22 { return passesString() }
        if isObject || bytes[at] == 0x5b {
            guard depth > 0 else { return passesBrackets() }
            at += 1
            let end: UInt8 = isObject ? 0x7d : 0x5d
            if takes(end) { return true }
            repeat {
                if isObject {
                    skipBlank()
                    guard passesString(), takes(0x3a) else { return false }
                }
                guard passesValue(depth - 1) else { return false }
            } while takes(0x2c)
            return takes(end)
        }
        let start = at
        while at < bytes.count, JSONWalk.isWordly(bytes[at]) { at += 1 }
        return at > start
    }

    /// Steps over an object or a list by its brackets alone, which needs no stack.
    private mutating func passesBrackets() -> Bool {
        var open: Int = 0
        while at < bytes.count {
            switch bytes[at] {
            case 0x22:
                guard passesString() else { return false }
                continue
            case 0x5b, 0x7b: open += 1
            case 0x5d, 0x7d: open -= 1
            default: break
            }
            at += 1
            if open == 0 { return true }
        }
        return false
    }

    /// What names of events are made of.
    static func isNaming(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x20, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }

    /// Letters and signs of numbers, true, false, null and NaN.
    static func isWordly(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x61...0x7a, 0x41...0x5a, 0x2b, 0x2d, 0x2e: true
        default: false
        }
    }

    /// Steps over a string; false for what is none.
    private mutating func passesString() -> Bool {
        guard at < bytes.count, bytes[at] == 0x22 else { return false }
        at += 1
        while true {
            at = plainTextEnd()
            guard at < bytes.count else { return false }
            let byte = bytes[at]
            at += 1
            if byte == 0x22 { return true }
            if byte == 0x5c { at += 1 }
        }
    }

    /// The position of the next quote, backslash or control character, or one near the end.
    ///
    /// It tests eight bytes at once: most of a batch is strings, and a call has a deadline.
    @inline(__always)
    private func plainTextEnd() -> Int {
        let raw = unsafe bytes.span.bytes
        let ones: UInt64 = 0x0101_0101_0101_0101
        var place = at
        while place &+ 8 <= raw.byteCount {
            let word = unsafe UInt64(
                littleEndian: raw.unsafeLoadUnaligned(
                    fromUncheckedByteOffset: place,
                    as: UInt64.self
                )
            )
            // Subtracting sets the top bit of the first byte that is smaller than the subtrahend.
            let quote = (word ^ (ones &* 0x22)) &- ones
            let backslash = (word ^ (ones &* 0x5c)) &- ones
            let found = (quote | backslash | (word &- ones &* 0x20)) & ~word & (ones &* 0x80)
            if found != 0 {
                place &+= found.trailingZeroBitCount &>> 3
                break
            }
            place &+= 8
        }
        return place
    }

    // MARK: the second pass

    /// Whether this byte comes next; blanks before it are stepped over.
    mutating func sees(_ byte: UInt8) -> Bool {
        skipBlank()
        return at < bytes.count && bytes[at] == byte
    }

    /// Steps over this byte if it comes next.
    mutating func takes(_ byte: UInt8) -> Bool {
        guard sees(byte) else { return false }
        at += 1
        return true
    }

    /// Steps over a member's name and its colon.
    ///
    /// - Returns: where the name stands.
    mutating func name() -> Int {
        skipBlank()
        let start = at
        _ = passesString()
        _ = takes(0x3a)
        return start
    }

    /// Steps over a value.
    ///
    /// - Returns: where it stands.
    mutating func value() -> Int {
        skipBlank()
        let start = at
        _ = passesValue(0)
        return start
    }

    /// The same text, to be walked from another place on.
    func moved(to start: Int) -> JSONWalk {
        var walk = self
        walk.at = start
        return walk
    }

    /// After an element: whether another follows; its object or list is left where none does.
    mutating func goesOn() -> Bool {
        if takes(0x2c) { return true }
        at += 1
        return false
    }

    /// The bytes of a number, or of a string without its quotes; empty for a negative position.
    func content(at start: Int) -> Range<Int> {
        guard start >= 0 else { return 0..<0 }
        var reader = moved(to: start)
        _ = reader.value()
        return bytes[start] == 0x22 ? start + 1..<reader.at - 1 : start..<reader.at
    }

    /// The string that stands somewhere, its escapes resolved; empty for what is none.
    func text(at start: Int) -> [UInt8] {
        guard start >= 0, start < bytes.count, bytes[start] == 0x22 else { return [] }
        var reader = self
        reader.at = start
        _ = reader.passesString()
        let end = reader.at - 1
        var text: [UInt8] = []
        text.reserveCapacity(end - start)
        reader.at = start + 1
        while reader.at < end {
            let byte = bytes[reader.at]
            reader.at += 1
            if byte == 0x5c {
                text.append(scalar: reader.escape() ?? 0xfffd)
            } else {
                text.append(byte)
            }
        }
        return text
    }

    // MARK: both

    /// What stands behind a backslash; nil for what JSON does not have.
    private mutating func escape() -> UInt32? {
        guard at < bytes.count else { return nil }
        let byte = bytes[at]
        at += 1
        switch byte {
        case 0x22, 0x5c, 0x2f: return UInt32(byte)
        case 0x62, 0x66, 0x6e, 0x72, 0x74: return 0x20
        case 0x75: break
        default: return nil
        }
        guard let high = unit() else { return nil }
        guard high >= 0xd800, high < 0xe000 else { return high }
        guard high < 0xdc00, at + 1 < bytes.count, bytes[at] == 0x5c, bytes[at + 1] == 0x75 else {
            return nil
        }
        at += 2
        guard let low = unit(), low >= 0xdc00, low < 0xe000 else { return nil }
        return 0x10000 + ((high - 0xd800) << 10 | (low - 0xdc00))
    }

    /// Four hexadecimal digits.
    private mutating func unit() -> UInt32? {
        guard at + 4 <= bytes.count else { return nil }
        var value: UInt32 = 0
        for _ in 0..<4 {
            guard let digit = Percent.digit(bytes[at]) else { return nil }
            value = value << 4 | UInt32(digit)
            at += 1
        }
        return value
    }

    private mutating func skipBlank() {
        while at < bytes.count {
            switch bytes[at] {
            case 0x20, 0x09, 0x0a, 0x0d: at += 1
            default: return
            }
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(scalar: UInt32) {
        func tail(_ shift: UInt32) -> UInt8 {
            0x80 | UInt8(truncatingIfNeeded: scalar >> shift) & 0x3f
        }
        switch scalar {
        case 0..<0x80: append(UInt8(truncatingIfNeeded: scalar))
        case 0x80..<0x800:
            append(0xc0 | UInt8(truncatingIfNeeded: scalar >> 6))
            append(tail(0))
        case 0x800..<0x10000:
            append(0xe0 | UInt8(truncatingIfNeeded: scalar >> 12))
            append(tail(6))
            append(tail(0))
        default:
            append(0xf0 | UInt8(truncatingIfNeeded: scalar >> 18))
            append(tail(12))
            append(tail(6))
            append(tail(0))
        }
    }
}
