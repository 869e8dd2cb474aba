// What a suppression is counted under: its campaign tag and its recipient's mailbox provider.
//
//     tag hash 24 bits | first 1 bit | late days 4 bits | provider 3 bits
//
// Only a label with the `first` bit is counted. The accepting node sets that bit if the record was
// not already suppressed. A repeat keeps its tag without the bit, so that an undo by tag can tell a
// scanner's second press from a click in another campaign.
//
// A soft bounce that is reported after a newer one takes over that one's expiry, which then no
// longer tells its day. Since format 5, the late days say by how much the expiry was moved.

/// The company that hosts a mailbox, as far as the address's domain shows it.
public enum MailProvider: UInt8, CaseIterable, Sendable {
    /// The node did not see the address, as with a link from an earlier release.
    case unknown
    case gmail, microsoft, yahoo, apple, gmx, proton
    /// Any other domain, including custom domains that one of the above hosts.
    case other

    /// The word used in the API.
    public var name: String {
        switch self {
        case .unknown: "unknown"
        case .gmail: "gmail"
        case .microsoft: "microsoft"
        case .yahoo: "yahoo"
        case .apple: "apple"
        case .gmx: "gmx"
        case .proton: "proton"
        case .other: "other"
        }
    }
}

/// The 24-bit hash of a campaign tag.
public struct TagHash: Hashable, Sendable {
    /// Below 2^24.
    public let raw: UInt32

    /// Takes the low 24 bits.
    public init(raw: UInt32) { self.raw = raw & 0xFF_FFFF }

    /// Hashes a tag; the result is neither `untagged` nor `other`.
    public init(name: Span<UInt8>) {
        raw = max(UInt32(SipHash.checksum.hash(name) & 0xFF_FFFF), 2)
    }

    /// No tag.
    public static var untagged: TagHash { TagHash(raw: 0) }
    /// Stands for every tag beyond a node's daily limit.
    public static var other: TagHash { TagHash(raw: 1) }
}

/// A tag hash and a provider, and whether the suppression that carries them is counted.
public struct CountLabel: Hashable, Sendable {
    /// The bits on disk and between nodes; 0 is not stored.
    public let raw: UInt32

    /// Wraps stored bits.
    public init(raw: UInt32) { self.raw = raw }

    /// Creates a label; the default has no tag and no provider.
    public init(
        tag: TagHash = .untagged,
        provider: MailProvider = .unknown,
        isFirst: Bool = false
    ) {
        raw = tag.raw << 8 | (isFirst ? 0x80 : 0) | UInt32(provider.rawValue)
    }

    /// The same label for a soft bounce whose expiry was moved; more than 15 days are not stored.
    public func late(byDays days: UInt64) -> CountLabel {
        days < 16 ? CountLabel(raw: raw & ~0x78 | UInt32(days) << 3) : self
    }

    /// The UTC days by which a soft bounce's expiry was moved to that of an earlier write.
    public var lateDays: UInt64 { UInt64(raw >> 3 & 0xF) }
    /// The campaign.
    public var tag: TagHash { TagHash(raw: raw >> 8) }
    /// The recipient's mailbox provider.
    public var provider: MailProvider { MailProvider(rawValue: UInt8(raw & 7)) ?? .unknown }
    /// Whether the accepting node found the record not suppressed.
    public var isFirst: Bool { raw & 0x80 != 0 }
    /// Bytes that the label adds to a suppression.
    public var byteCount: Int { raw == 0 ? 0 : 4 }

    /// Appends the label, unless it is empty.
    public func encode(into out: inout [UInt8]) {
        if raw != 0 { out.append(bigEndian: raw) }
    }

    /// Reads a label that `encode` has written.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        raw = try cursor.u32(bytes)
        guard raw != 0 else { throw .malformed }
    }
}

extension SuppressingDot {
    /// The UTC day on which a soft bounce would have expired by itself; nil if it never expires.
    public var bounceExpiryDay: UInt64? {
        expiresSeconds > 0 ? expiresSeconds / 86_400 &- label.lateDays : nil
    }
}
