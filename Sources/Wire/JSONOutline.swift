// Where the values of one JSON text are, for readers of millions of lines.
//
//     {"a":"x","b":[true]}   ──►   depth 0: object    depth 1: a, plain    depth 1: b, array
//                                  depth 2: true
//
// Unlike `JSONValue`, an outline copies nothing and reuses its memory. It does not notice a
// repeated name. Numbers, escapes and text beyond ASCII are rare, so `JSONValue` checks those.

/// The values of a text, each before those that it contains.
public struct JSONOutline: Sendable {
    /// What a value is.
    public enum Kind: Sendable {
        case object, array, null, yes, no, number
        /// A string of ASCII without escapes.
        case plain
        /// Any other string.
        case escaped
    }

    /// One value.
    public struct Item: Sendable {
        /// The member's name as it is written, without quotes; empty outside of an object.
        public let name: Range<Int>
        /// The bytes of a scalar; those of a string do not include its quotes.
        public let value: Range<Int>
        public let kind: Kind
        /// The number of objects and arrays around it.
        public let depth: Int

        public var isString: Bool { kind == .plain || kind == .escaped }

        /// Whether this is the member with that name.
        @inlinable @inline(__always)
        public func isNamed(_ word: StaticString, in bytes: Span<UInt8>) -> Bool {
            guard name.count == word.utf8CodeUnitCount else { return false }
            for at in 0..<word.utf8CodeUnitCount
            where unsafe bytes[name.lowerBound + at] != word.utf8Start[at] {
                return false
            }
            return true
        }

        /// The text of a string; nil for any other value.
        public func string(in bytes: Span<UInt8>) -> String? {
            guard isString else { return nil }
            let quoted: Range<Int> = value.lowerBound - 1..<value.upperBound + 1
            return (try? JSONValue(parsing: bytes.extracting(quoted)))?.string
        }
    }

    public private(set) var items: [Item] = []

    public init() {}

    /// Replaces the items by those of another text; false if that is not JSON.
    public mutating func read(_ bytes: Span<UInt8>) -> Bool {
        items.removeAll(keepingCapacity: true)
        var at: Int = 0
        return value(bytes, &at, name: 0..<0, depth: 0) && Self.next(bytes, &at) == 0
            && at == bytes.count
    }

    private mutating func value(
        _ bytes: Span<UInt8>,
        _ at: inout Int,
        name: Range<Int>,
        depth: Int
    ) -> Bool {
        let first: UInt8 = Self.next(bytes, &at)
        let isObject: Bool = first == UInt8(ascii: "{")
        guard isObject || first == UInt8(ascii: "[") else {
            let isString: Bool = first == UInt8(ascii: "\"")
            guard let (place, kind) = isString ? Self.string(bytes, &at) : Self.word(bytes, &at)
            else { return false }
            items.append(Item(name: name, value: place, kind: kind, depth: depth))
            return true
        }
        guard depth < JSONWriter.depthLimit else { return false }
        items.append(
            Item(name: name, value: 0..<0, kind: isObject ? .object : .array, depth: depth)
        )
        at += 1
        let closing: Unicode.Scalar = isObject ? "}" : "]"
        if Self.take(closing, bytes, &at) { return true }
        repeat {
            var inner: Range<Int> = 0..<0
            if isObject {
                guard Self.next(bytes, &at) == UInt8(ascii: "\""),
                    let (place, _) = Self.string(bytes, &at), Self.take(":", bytes, &at)
                else { return false }
                inner = place
            }
            guard value(bytes, &at, name: inner, depth: depth + 1) else { return false }
        } while Self.take(",", bytes, &at)
        return Self.take(closing, bytes, &at)
    }

    /// Skips white space, and returns the byte after it; 0 at the end.
    @inline(__always)
    private static func next(_ bytes: Span<UInt8>, _ at: inout Int) -> UInt8 {
        while at < bytes.count {
            let byte: UInt8 = bytes[at]
            if byte > 0x20 || byte != 0x20 && byte != 0x09 && byte != 0x0A && byte != 0x0D {
                return byte
            }
            at += 1
        }
        return 0
    }

    @inline(__always)
    private static func take(_ sign: Unicode.Scalar, _ bytes: Span<UInt8>, _ at: inout Int) -> Bool
    {
        guard next(bytes, &at) == UInt8(ascii: sign) else { return false }
        at += 1
        return true
    }

    @inline(__always)
    private static func string(_ bytes: Span<UInt8>, _ at: inout Int) -> (Range<Int>, Kind)? {
        let start: Int = at + 1
        guard var end = bytes.offset(of: UInt8(ascii: "\""), from: start) else { return nil }
        var kind: Kind = .plain
        if !bytes.extracting(start..<end).isPlainInJSON {
            (kind, end) = (.escaped, start)
            while end < bytes.count, bytes[end] != UInt8(ascii: "\"") {
                end += bytes[end] == UInt8(ascii: "\\") ? 2 : 1
            }
            guard end < bytes.count, isJSON(bytes.extracting(at..<end + 1)) else { return nil }
        }
        at = end + 1
        return (start..<end, kind)
    }

    private static func word(_ bytes: Span<UInt8>, _ at: inout Int) -> (Range<Int>, Kind)? {
        let start: Int = at
        // The ASCII codes of `null`, `true` or `false`, as one number.
        var letters: UInt64 = 0
        while at < bytes.count, bytes[at] > 0x22, bytes[at] != UInt8(ascii: ","),
            bytes[at] | 0x20 != UInt8(ascii: "}"), bytes[at] | 0x20 != UInt8(ascii: "{")
        {
            letters = letters << 8 | UInt64(bytes[at])
            at += 1
        }
        switch letters {
        case 0x6E75_6C6C: return (start..<at, .null)
        case 0x7472_7565: return (start..<at, .yes)
        case 0x66_616C_7365: return (start..<at, .no)
        default: return isJSON(bytes.extracting(start..<at)) ? (start..<at, .number) : nil
        }
    }

    private static func isJSON(_ bytes: Span<UInt8>) -> Bool {
        (try? JSONValue(parsing: bytes)) != nil
    }
}
