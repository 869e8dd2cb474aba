// An address as text to 128 bits, IPv4 as IPv6 maps it.
//
//     203.0.113.9    203.0.113.9:1234    [2001:db8::9]:1234    2001:db8::9    ::ffff:203.0.113.9
//
// Our own loop writes the text of a peer's address, proxies write those of their clients, and
// operators name networks of them; all are read here.

/// One IPv4 or IPv6 address; a plain value.
struct IPAddress: Hashable, Sendable {
    /// An IPv4 address stands behind ::ffff:0:0/96, as a listener on :: sees it.
    let bits: UInt128

    /// The 32 bits of an IPv4 address; nil for IPv6.
    var four: UInt32? { bits >> 32 == 0xFFFF ? UInt32(truncatingIfNeeded: bits) : nil }

    init(bits: UInt128) { self.bits = bits }

    /// Reads an address, and passes over a port behind it; nil if it is none.
    init?(_ text: Span<UInt8>) {
        guard !text.isEmpty else { return nil }
        var colons = 0
        for at in text.indices where text[at] == 0x3A { colons += 1 }
        if text[0] == 0x5B {
            var end = 1
            while end < text.count, text[end] != 0x5D { end += 1 }
            guard end < text.count, let six = IPAddress.six(text.extracting(1..<end)) else {
                return nil
            }
            bits = six
        } else if colons > 1 {
            guard let six = IPAddress.six(text) else { return nil }
            bits = six
        } else {
            var at = 0
            guard let four = IPAddress.four(text, &at), at == text.count || text[at] == 0x3A else {
                return nil
            }
            bits = 0xFFFF << 32 | UInt128(four)
        }
    }

    /// Four decimal numbers with points between.
    private static func four(_ text: Span<UInt8>, _ at: inout Int) -> UInt32? {
        var address: UInt32 = 0
        for part in 0..<4 {
            if part > 0 {
                guard at < text.count, text[at] == 0x2E else { return nil }
                at += 1
            }
            let first = at
            var number: UInt32 = 0
            while at < text.count, at - first < 3, text[at] >= 0x30, text[at] <= 0x39 {
                number = number * 10 + UInt32(text[at] - 0x30)
                at += 1
            }
            guard at > first, number <= 255 else { return nil }
            address = address << 8 | number
        }
        return address
    }

    /// Up to eight groups of hex digits, one run of zeros left out as `::`, and perhaps an IPv4
    /// address in place of the last two.
    private static func six(_ text: Span<UInt8>) -> UInt128? {
        var groups: [8 of UInt16] = .init(repeating: 0)
        var count = 0
        var gap: Int?
        var at = 0
        while at < text.count {
            if text[at] == 0x3A {
                if at + 1 < text.count, text[at + 1] == 0x3A {
                    guard gap == nil else { return nil }
                    gap = count
                    at += 1
                }
                at += 1
                continue
            }
            guard count < 8 else { return nil }
            let first = at
            if let number = group(text, &at) {
                groups[count] = number
                count += 1
            } else {
                at = first
                guard count <= 6, let address = four(text, &at) else { return nil }
                groups[count] = UInt16(address >> 16)
                groups[count + 1] = UInt16(truncatingIfNeeded: address)
                count += 2
            }
        }
        guard count == 8 || gap != nil else { return nil }
        var bits: UInt128 = 0
        for index in 0..<8 {
            // Groups behind the gap stand at the end.
            let from = index < gap ?? 8 ? index : index - (8 - count)
            let isZero = from < gap ?? 0 && index >= gap ?? 8
            bits = bits << 16 | UInt128(isZero ? 0 : groups[from])
        }
        return bits
    }

    /// One to four hex digits that no point follows.
    private static func group(_ text: Span<UInt8>, _ at: inout Int) -> UInt16? {
        var number: UInt16 = 0
        let first = at
        while at < text.count, at - first < 4 {
            switch text[at] {
            case 0x30...0x39: number = number << 4 | UInt16(text[at] - 0x30)
            case 0x41...0x46: number = number << 4 | UInt16(text[at] - 0x37)
            case 0x61...0x66: number = number << 4 | UInt16(text[at] - 0x57)
            default: return at > first && text[at] != 0x2E ? number : nil
            }
            at += 1
        }
        return at < text.count && text[at] == 0x2E ? nil : number
    }
}

/// Some networks, as `10.0.0.0/8`, `2001:db8::/32` or single addresses; a plain value.
public struct Networks: Equatable, Sendable {
    private struct Network: Equatable {
        let address: UInt128
        let mask: UInt128
    }

    private var all: [Network] = []

    /// No network.
    public init() {}

    /// This machine: 127.0.0.0/8 and ::1.
    public static let loopback = Networks("127.0.0.0/8", "::1")

    private init(_ words: String...) { for word in words { precondition(add(word)) } }

    /// Adds one; false if the text names none.
    public mutating func add(_ text: String) -> Bool {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let bytes = Array(parts[0].utf8)
        guard let address = IPAddress(bytes.span), bytes.last != 0x5D,
            address.four == nil || !bytes.contains(0x3A) || bytes.first == 0x3A
        else { return false }
        var prefix = 128
        if parts.count == 2 {
            let bound = address.four == nil ? 128 : 32
            guard let length = Int(parts[1]), (0...bound).contains(length) else { return false }
            prefix = 128 - bound + length
        }
        let mask: UInt128 = prefix == 0 ? 0 : .max << UInt128(128 - prefix)
        all.append(Network(address: address.bits & mask, mask: mask))
        return true
    }

    /// Whether an address is in one of them.
    func contains(_ address: IPAddress) -> Bool {
        all.contains { address.bits & $0.mask == $0.address }
    }
}
