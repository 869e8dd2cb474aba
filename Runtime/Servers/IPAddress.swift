// An address as text to 128 bits, IPv4 as IPv6 maps it.
//
//     203.0.113.9    203.0.113.9:1234    [2001:db8::9]:1234    2001:db8::9    ::ffff:203.0.113.9
//
// Our own loop writes the text of a peer's address, proxies write those of their clients, and
// operators name networks of them; all are read here.

internal import Glibc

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
        let isBracketed: Bool = text[0] == 0x5B
        let isSix: Bool = isBracketed || colons > 1
        let stop: UInt8? = isBracketed ? 0x5D : isSix ? nil : 0x3A
        // On the stack, because each request through a proxy has an address. 46 is
        // INET6_ADDRSTRLEN.
        var name: [46 of CChar] = .init(repeating: 0)
        let start: Int = isBracketed ? 1 : 0
        var end: Int = start
        while end < text.count, text[end] != stop {
            guard end - start < name.count - 1, text[end] != 0 else { return nil }
            name[end - start] = CChar(truncatingIfNeeded: text[end])
            end += 1
        }
        guard !isBracketed || end < text.count else { return nil }
        var parsed: UInt128 = 0
        let code: Int32 = unsafe name.span.withUnsafeBufferPointer {
            unsafe inet_pton(isSix ? AF_INET6 : AF_INET, $0.baseAddress, &parsed)
        }
        guard code == 1 else { return nil }
        bits = isSix ? parsed.bigEndian : 0xFFFF << 32 | parsed.bigEndian >> 96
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
