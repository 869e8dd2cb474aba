// The PROXY protocol: what a proxy says of its client before the client's first byte.
//
//     version 1    PROXY TCP4 203.0.113.9 10.0.0.1 51234 8100 CR LF
//     version 2    12 fixed bytes | version and command | family | length u16 | addresses | options
//
// Only connections from networks that the operator has named begin with it, and these must: a
// receiver that guesses lets any client pass for another one. A proxy that looks after us by itself
// says so (LOCAL, UNKNOWN), and then there is no client.
//
// Source: haproxy.org, proxy-protocol.txt, sections 2.1 and 2.2.

/// What a connection begins with.
enum ProxyHeader: Equatable {
    /// Not whole yet.
    case more
    /// No PROXY header.
    case invalid
    /// Whole, with so many bytes; nil where the proxy speaks for itself.
    case client(IPAddress?, bytes: Int)

    private static let signature: [12 of UInt8] = [
        0x0D, 0x0A, 0x0D, 0x0A, 0x00, 0x0D, 0x0A, 0x51, 0x55, 0x49, 0x54, 0x0A,
    ]
    private static let word: [6 of UInt8] = [0x50, 0x52, 0x4F, 0x58, 0x59, 0x20]

    /// Reads as far as the bytes go.
    static func read(_ bytes: Span<UInt8>) -> ProxyHeader {
        guard !bytes.isEmpty else { return .more }
        if bytes[0] == signature[0] {
            for at in 0..<min(bytes.count, signature.count) where bytes[at] != signature[at] {
                return .invalid
            }
            return bytes.count < 16 ? .more : binary(bytes)
        }
        for at in 0..<min(bytes.count, word.count) where bytes[at] != word[at] { return .invalid }
        return text(bytes)
    }

    private static func binary(_ bytes: Span<UInt8>) -> ProxyHeader {
        let length = 16 + Int(bytes[14]) << 8 + Int(bytes[15])
        guard bytes[12] >> 4 == 2, bytes[12] & 0xF <= 1, length <= Limits.proxyHeaderBytes else {
            return .invalid
        }
        guard bytes.count >= length else { return .more }
        if bytes[12] & 0xF == 0 { return .client(nil, bytes: length) }
        // The source comes first in both families.
        let size: Int
        switch bytes[13] {
        case 0x11: size = 4
        case 0x21: size = 16
        default: return .client(nil, bytes: length)
        }
        guard length >= 16 + 2 * size + 4 else { return .invalid }
        var bits: UInt128 = size == 4 ? 0xFFFF : 0
        for at in 16..<16 + size { bits = bits << 8 | UInt128(bytes[at]) }
        return .client(IPAddress(bits: bits), bytes: length)
    }

    private static func text(_ bytes: Span<UInt8>) -> ProxyHeader {
        var end = word.count
        while end < bytes.count, bytes[end] != 0x0A, end < Limits.proxyLineBytes { end += 1 }
        guard end < Limits.proxyLineBytes else { return .invalid }
        guard end < bytes.count else { return .more }
        guard bytes[end - 1] == 0x0D else { return .invalid }
        var words: [Range<Int>] = []
        var from = word.count
        for at in word.count..<end where bytes[at] == 0x20 || bytes[at] == 0x0D {
            words.append(from..<at)
            from = at + 1
        }
        let isUnknown = words[0].count == 7 && bytes[words[0].lowerBound] == 0x55
        if isUnknown { return .client(nil, bytes: end + 1) }
        guard words.count == 5, words[0].count == 4,
            let client = IPAddress(bytes.extracting(words[1]))
        else { return .invalid }
        return .client(client, bytes: end + 1)
    }
}
