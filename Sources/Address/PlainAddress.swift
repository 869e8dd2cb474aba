// The address nearly everybody has: ASCII, a dot-string, a host name. One pass, no allocation.
//
// This path never judges. Whatever is not plainly fine (quotes, brackets, an `xn--` label, any byte
// from 0x80, any error at all) is left to UnusualAddress, so the two can only differ by being slow.

enum PlainAddress {
    /// Of each byte: its lower case, and above it the bits of its classes. Looked up and gathered
    /// without a branch, a byte costs a third of what comparing does.
    private static let classes: [UInt16] = (0...255).map { (byte: UInt8) -> UInt16 in
        let lower: UInt8 = Ascii.lowered(byte)
        let local: UInt16 = Ascii.isAtext(byte) ? inLocal : 0
        let host: UInt16 = Ascii.isHost(lower) ? inHost : 0
        let own: UInt16 = byte == 0x2e ? inLocal | inHost | dot | joint : byte == 0x2d ? joint : 0
        return UInt16(lower) | local | host | own
    }
    private static let inLocal: UInt16 = 0x100
    private static let inHost: UInt16 = 0x200
    private static let dot: UInt16 = 0x400
    /// A dot or a hyphen. Two in a row are an empty label, a hyphen at its end, or `xn--`.
    private static let joint: UInt16 = 0x800

    /// Writes the canonical form behind the tag; nil when the address needs a closer look.
    ///
    /// - Returns: octets written.
    static func write(
        _ raw: Span<UInt8>,
        _ bounds: Range<Int>,
        into block: inout [UInt8]
    ) -> Int? {
        var text = raw.extracting(bounds)
        guard text.count <= Limits.addressBytes, !text.isEmpty else { return nil }
        if text[text.count - 1] == 0x2e { text = text.extracting(droppingLast: 1) }
        let table = classes
        var whole = block.mutableSpan
        var out = whole._mutatingExtracting(droppingFirst: CanonicalAddress.tagBytes)
        precondition(table.count == 256 && text.count <= out.count)
        var at = 0
        var (all, twice, last) = (inLocal, 0 as UInt16, dot)
        while at < text.count, text[at] != 0x40 {
            let found = table[Int(text[at])]
            (all, twice, last) = (all & found, twice | last & found, found)
            out[at] = UInt8(truncatingIfNeeded: found)
            at += 1
        }
        guard at < text.count, at <= Limits.localBytes, all != 0, (twice | last) & dot == 0
        else { return nil }
        // A host that is no longer than a label may be has no label that is too long.
        guard text.count - at - 1 <= Limits.labelBytes else { return nil }
        out[at] = 0x40
        (all, twice, last) = (inHost, 0, joint)
        for place in (at + 1)..<text.count {
            let found = table[Int(text[place])]
            (all, twice, last) = (all & found, twice | last & found, found)
            out[place] = UInt8(truncatingIfNeeded: found)
        }
        return all != 0 && (twice | last) & joint == 0 ? text.count : nil
    }
}

/// Classes of ASCII bytes.
enum Ascii {
    /// RFC 5322 atext: what a dot-string is made of.
    static func isAtext(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x61...0x7a, 0x41...0x5a, 0x30...0x39: true
        case 0x21, 0x23...0x27, 0x2a, 0x2b, 0x2d, 0x2f, 0x3d, 0x3f, 0x5e...0x60, 0x7b...0x7e: true
        default: false
        }
    }

    /// Lower-case letters, digits, hyphen; and the underscore that some hosts carry all the same.
    static func isHost(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x61...0x7a, 0x30...0x39, 0x2d, 0x5f: true
        default: false
        }
    }

    static func lowered(_ byte: UInt8) -> UInt8 {
        byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte
    }
}
