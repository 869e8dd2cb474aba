// The link token `u1`: what stands in a mail, works for years, and says nothing to anybody.
//
//     0         1            9         13       25                                50    66
//     +---------+------------+---------+--------+---------------------------------+-----+
//     | version | tenant u64 | key u32 | nonce  | stream u32, topic u32,          | tag |
//     | 1       |            |         | 12     | recipient 16 B, flags u8        | 16  |
//     +---------+------------+---------+--------+---------------------------------+-----+
//      clear, authenticated              sealed by SealingKey "quell-link-1"
//
// With a reference of the sender's it is `u2`: 132 bytes, and 66 more are sealed, length u8 and the
// reference with zeros behind it. So all links of one kind are of one length, and tell nothing of
// what is in them.
//
// Versions 3 and 4 are versions 1 and 2 with the 3-byte hash of a campaign tag sealed at the end.
// Versions 5 to 8 are versions 1 to 4 with the address (PaddedAddress.swift) before that hash.
// In all versions, the low three bits of the flags are the recipient's mailbox provider.
//
// 66 bytes are 88 characters and 132 are 176, with no bit to spare, so there is no character that
// could be changed unnoticed. The clear header leads to the key: the tenant (a hash of the sender's
// name, who signs the mail anyway) and one of its keys. Key ids are random and belong to a tenant,
// so two nodes that make a key at the same time make two keys; nobody's links die of it.
//
// There is no issue time: an unsubscribe link never expires, the same inputs give the same token (a
// sender may compute it again), and a time would be one more thing to tell about a person. The
// recipient inside is the keyed digest: even with the token key, versions 1 to 4 give no address.

public import Suppression

/// What a link may do: suppress for one person, as wide as the list it was made for.
public struct LinkClaims: Equatable, Sendable {
    /// The legal sender and the person.
    public let person: Person
    /// The topic or stream that the link stops.
    public let scope: Scope
    /// 0; the high five bits are reserved for what a link may show.
    public let flags: UInt8
    /// What the sender calls the person, at most `Limits.refBytes` of Suppression; empty for
    /// nothing.
    public let ref: [UInt8]
    /// The campaign tag and the mailbox provider.
    public let label: CountLabel
    /// The recipient's address; empty unless the tenant stores addresses.
    public var address: [UInt8] = []

    /// Puts claims together.
    public init(
        person: Person,
        scope: Scope,
        flags: UInt8 = 0,
        ref: [UInt8] = [],
        label: CountLabel = CountLabel()
    ) {
        precondition(ref.count <= Suppression.Limits.refBytes)
        self.person = person
        self.scope = scope
        self.flags = flags
        self.ref = ref
        self.label = label
    }
}

/// The clear part of a link token.
public enum LinkToken {
    /// Length of every link token of version 1.
    public static let characterCount = 88
    static let byteCount = 66
    static let headerBytes = 13
    private static let tenantCharacters = 12
    static let version: UInt8 = 1
    /// Length of a link token of version 2, which has a reference.
    public static let longCharacterCount = 176
    static let longVersion: UInt8 = 2
    /// Sealed behind the claims: a length, and room for one byte more than the longest reference.
    static let refPartBytes = 66

    /// Characters that a tag adds to a token.
    public static let tagCharacterCount: Int = 4
    /// What a tag adds to the version.
    static let tagVersions: UInt8 = 2
    /// What an address adds to the version.
    static let addressVersions: UInt8 = 4
    private static let versions: ClosedRange<UInt8> =
        version...(longVersion + tagVersions + addressVersions)

    /// How long the token is that begins so: the first two characters have the version.
    ///
    /// A token with an address has one of several lengths; this is the first that holds the text.
    static func length(of text: Span<UInt8>) -> Int {
        guard text.count > 1 else { return characterCount }
        if text[0] != UInt8(ascii: "A"), let count = lengthWithAddress(of: text) { return count }
        if text[0] == UInt8(ascii: "B") { return longCharacterCount + tagCharacterCount }
        guard text[0] == UInt8(ascii: "A") else { return characterCount }
        return switch text[1] {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "f"):
            characterCount
        case UInt8(ascii: "g")...UInt8(ascii: "v"): longCharacterCount
        default: characterCount + tagCharacterCount
        }
    }

    private static func lengthWithAddress(of text: Span<UInt8>) -> Int? {
        let found: Int = Base64URL.value(of: text[0]) << 2 | Base64URL.value(of: text[1]) >> 4
        let base: Int = found - Int(addressVersions)
        guard (1...Int(addressVersions)).contains(base) else { return nil }
        var bytes: Int = byteCount + (base.isMultiple(of: 2) ? refPartBytes : 0)
        if base > longVersion { bytes += 3 }
        var count: Int = 0
        for blocks in 1...PaddedAddress.blocksCount where count < text.count {
            count = ((bytes + blocks * PaddedAddress.blockBytes) * 4 + 2) / 3
        }
        return count
    }

    /// Whose keys may open this text; nil when it cannot be a token at all.
    ///
    /// The first 12 characters are version and tenant to the bit; `open` reads the others, and
    /// reading all of them twice would cost a click 0.3 us.
    public static func tenant(of text: Span<UInt8>) -> TenantID? {
        text.count == length(of: text) ? tenant(ofBeginning: text) : nil
    }

    /// The same of a text that may be cut or changed further on.
    public static func tenant(ofBeginning text: Span<UInt8>) -> TenantID? {
        guard text.count >= tenantCharacters,
            let bytes = Base64URL.decode(text.extracting(0..<tenantCharacters))
        else { return nil }
        var cursor = ByteCursor()
        do {
            let found = try cursor.u8(bytes.span)
            guard versions.contains(found) else { return nil }
            return TenantID(raw: try cursor.u64(bytes.span))
        } catch {
            return nil
        }
    }

    static func header(
        _ text: Span<UInt8>
    ) throws(TokenError) -> (tenant: TenantID, key: UInt32, bytes: [UInt8]) {
        guard text.count == length(of: text), let bytes = Base64URL.decode(text) else {
            throw .malformed
        }
        var cursor = ByteCursor()
        do {
            let found = try cursor.u8(bytes.span)
            guard versions.contains(found) else { throw TokenError.malformed }
            let tenant = TenantID(raw: try cursor.u64(bytes.span))
            return (tenant, try cursor.u32(bytes.span), bytes)
        } catch {
            throw .malformed
        }
    }
}
