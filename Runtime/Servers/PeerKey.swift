// Whom a connection is counted against: one IPv4 address, or 2^72 IPv6 addresses.
//
//     203.0.113.9:1234                -> 203.0.113.9
//     [2001:db8:1:2ff::9]:1234        -> 2001:db8:1:200::/56
//     [::ffff:203.0.113.9]:1234       -> 203.0.113.9, as a listener on :: sees IPv4
//
// An IPv6 customer is given a /64 at least and a /56 most often (RIPE-690), so a count by address
// would count nobody twice. IPAddress.swift reads the text.

/// The part of a peer's address that is counted; a plain value of 8 bytes.
public struct PeerKey: Hashable, Sendable {
    /// The address or the first 56 bits of it, above a byte that tells the families apart.
    private let bits: UInt64

    /// 127.0.0.0/8 or ::1, where load generators and proxies sit.
    public var isLoopback: Bool { bits == 6 || bits & 0xFF == 4 && bits >> 32 == 127 }

    /// The IPv4 address or the IPv6 network, for the log.
    var text: String {
        if bits & 0xFF == 4 {
            return [32, 24, 16, 8].map { String(bits >> $0 & 0xFF) }.joined(separator: ".")
        }
        guard !isLoopback else { return "::1" }
        let groups = [48, 32, 16, 0].map { String((bits & ~0xFF) >> $0 & 0xFFFF, radix: 16) }
        return groups.joined(separator: ":") + "::/56"
    }

    /// Reads `address:port`, as streams tell their peer; nil if it is none.
    public init?(_ text: Span<UInt8>) {
        guard let address = IPAddress(text) else { return nil }
        self.init(address)
    }

    init(_ address: IPAddress) {
        if let four = address.four {
            bits = UInt64(four) << 8 | 4
        } else {
            bits = UInt64(truncatingIfNeeded: address.bits >> 64) & ~0xFF | 6
        }
    }
}
