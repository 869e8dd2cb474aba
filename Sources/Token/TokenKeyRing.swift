// The token keys of one tenant: links are made with the newest and opened with any.
//
// Every key is 32 secret bytes with an id; what is used are keys derived from it, one pair a
// purpose, so that a consent id can never be read as an undo token. Derivation costs some
// microseconds and happens once, when a key is added; opening a link is then one HMAC-free pass of
// about 2 us. A newer key takes over the sealing, and one that leaked is retired. Old ones stay for
// years: a link in a mail has no expiry.

public import Suppression

/// 32 random bytes from which all keys of one id are derived.
public struct TokenMaster: Equatable, Sendable {
    /// Bytes of a master.
    public static let byteCount = 32

    /// The secret itself: for sealing into a register, never for a log.
    public let bytes: [UInt8]

    /// Takes 32 bytes; nil for any other count.
    public init?(_ bytes: [UInt8]) {
        guard bytes.count == TokenMaster.byteCount else { return nil }
        self.bytes = bytes
    }

    /// A fresh secret from the system's generator.
    public static func random() -> TokenMaster {
        TokenMaster(unchecked: randomBytes(byteCount))
    }

    private init(unchecked bytes: [UInt8]) { self.bytes = bytes }
}

/// One key of a tenant with everything derived from it.
public struct TokenKey: Sendable {
    /// Unique within the tenant.
    public let id: UInt32
    /// When it was made, by the wall clock of whoever made it; orders keys for minting.
    public let createdSeconds: UInt64
    /// Opens links and reads evidence, and nothing else any more: somebody else may have it.
    public let isRetired: Bool
    let tenant: TenantID
    let link: SealingKey
    /// A site lacks these four, with which it could remove suppressions or read evidence.
    let consent: SealingKey?
    let undo: SealingKey?
    let preferences: SealingKey?
    let evidence: SealingKey?
    let ref: SealingKey
    let address: SealingKey
    let mailbox: MailboxKey

    /// Derives the keys of all purposes.
    public init(
        id: UInt32,
        createdSeconds: UInt64,
        isRetired: Bool = false,
        master: TokenMaster,
        tenant: TenantID
    ) {
        self.id = id
        self.createdSeconds = createdSeconds
        self.isRetired = isRetired
        self.tenant = tenant
        let context: [UInt8] = TokenKey.context(tenant, id)
        let bytes = master.bytes
        link = SealingKey(master: bytes, context: context, purpose: "quell-link-1")
        consent = SealingKey(master: bytes, context: context, purpose: "quell-consent-1")
        undo = SealingKey(master: bytes, context: context, purpose: "quell-undo-1")
        preferences = SealingKey(master: bytes, context: context, purpose: "quell-preferences-1")
        evidence = SealingKey(master: bytes, context: context, purpose: "quell-evidence-1")
        ref = SealingKey(master: bytes, context: context, purpose: "quell-ref-1")
        address = SealingKey(master: bytes, context: context, purpose: "quell-address-1")
        mailbox = MailboxKey(master: bytes, context: context)
    }

    /// A site's key, from the result of `siteParts`; nil for any other length.
    public init?(
        id: UInt32,
        createdSeconds: UInt64,
        isRetired: Bool,
        siteParts parts: [UInt8],
        tenant: TenantID
    ) {
        guard parts.count == 256 else { return nil }
        self.id = id
        self.createdSeconds = createdSeconds
        self.isRetired = isRetired
        self.tenant = tenant
        link = SealingKey(parts: parts[..<64])
        ref = SealingKey(parts: parts[64..<128])
        address = SealingKey(parts: parts[128..<192])
        mailbox = MailboxKey(parts: parts[192...])
        (consent, undo, preferences, evidence) = (nil, nil, nil, nil)
    }

    /// The derived keys with which a site makes and reads links.
    public static func siteParts(of master: TokenMaster, tenant: TenantID, id: UInt32) -> [UInt8] {
        let context: [UInt8] = TokenKey.context(tenant, id)
        return ["quell-link-1", "quell-ref-1", "quell-address-1"]
            .flatMap { SealingKey.parts(master.bytes, context, $0) }
            + MailboxKey.parts(master.bytes, context)
    }

    private static func context(_ tenant: TenantID, _ id: UInt32) -> [UInt8] {
        var context: [UInt8] = []
        context.append(bigEndian: tenant.raw)
        context.append(bigEndian: id)
        return context
    }

    /// Returns an ID for a tenant's next key: the tenant's hint, followed by random bits.
    ///
    /// A `mailto:` address has room for its key's ID but not for its tenant. If a restore loses the
    /// key, the hint tells which few tenants to try.
    public static func randomID(for tenant: TenantID) -> UInt32 {
        let randomBits: Int = UInt32.bitWidth - Limits.tenantHintBits
        return hint(of: tenant) << randomBits | UInt32.random(in: 1..<(UInt32(1) << randomBits))
    }

    /// The leading bits of a tenant's ID.
    public static func hint(of tenant: TenantID) -> UInt32 {
        UInt32(tenant.raw >> (UInt64.bitWidth - Limits.tenantHintBits))
    }

    /// The hint in a key's ID; these bits are random in keys from before release 0.6.0.
    public static func hint(in id: UInt32) -> UInt32 {
        id >> (UInt32.bitWidth - Limits.tenantHintBits)
    }
}

/// All token keys of one tenant.
public struct TokenKeyRing: Sendable {
    /// Whose keys these are.
    public let tenant: TenantID
    /// Oldest first.
    public private(set) var keys: [TokenKey] = []
    /// What made the keys; none where only those that were added open links.
    private let secrets: [ClusterSecret]

    /// A ring without keys makes nothing.
    ///
    /// - Parameters:
    ///   - tenant: whose keys it takes.
    ///   - secret: opens links of keys that no register names: they were made after the backup from
    ///     which this cluster began again, or their register is still on its way.
    ///   - later: link secrets, which do the same.
    public init(tenant: TenantID, secret: ClusterSecret? = nil, later: [ClusterSecret] = []) {
        self.tenant = tenant
        secrets = secret.map { [$0] + later } ?? later
    }

    /// Whether nothing can be made or opened.
    public var isEmpty: Bool { keys.isEmpty }

    /// Adds a key; one whose id is held already is ignored.
    ///
    /// - Precondition: the key was derived for this ring's tenant.
    public mutating func add(_ key: TokenKey) {
        precondition(key.tenant == tenant)
        guard !keys.contains(where: { $0.id == key.id }) else { return }
        keys.append(key)
        keys.sort { ($0.createdSeconds, $0.id) < ($1.createdSeconds, $1.id) }
    }

    /// The key that seals.
    func newest() throws(TokenError) -> TokenKey {
        for at in keys.indices.reversed() where !keys[at].isRetired { return keys[at] }
        throw .unknownKey
    }

    /// A key whose word lifts marks: with a retired one a thief would seal such words.
    func trusted(_ id: UInt32) throws(TokenError) -> TokenKey {
        let key = try key(id)
        guard !key.isRetired else { throw .forged }
        return key
    }

    func key(_ id: UInt32) throws(TokenError) -> TokenKey {
        guard let key = keys.last(where: { $0.id == id }) else { throw .unknownKey }
        return key
    }

    /// The keys that may open a link, and nothing else where no register names one.
    func linkKeys(_ id: UInt32) throws(TokenError) -> [TokenKey] {
        if let key = keys.last(where: { $0.id == id }) { return [key] }
        guard !secrets.isEmpty else { throw .unknownKey }
        return secrets.map { secret in
            let master = secret.tokenMaster(of: tenant, id: id)
            return TokenKey(id: id, createdSeconds: 0, master: master, tenant: tenant)
        }
    }

    /// What one of those keys has sealed.
    private func openLink(_ bytes: [UInt8], id: UInt32) throws(TokenError) -> [UInt8] {
        let sealed = bytes.span.extracting(droppingFirst: LinkToken.headerBytes)
        let header = bytes.span.extracting(first: LinkToken.headerBytes)
        for at in keys.indices where keys[at].id == id {
            return try keys[at].link.open(sealed, header: header)
        }
        var fault = TokenError.forged
        for key in try linkKeys(id) {
            do { return try key.link.open(sealed, header: header) } catch { fault = error }
        }
        throw fault
    }

    /// Makes one link token; `LinkSealer` makes many.
    ///
    /// - Throws: `.unknownKey` when the ring is empty.
    public func mint(_ claims: LinkClaims) throws(TokenError) -> [UInt8] {
        var sealer: LinkSealer = try LinkSealer(self)
        var token: [UInt8] = []
        sealer.token(for: claims, replacing: &token)
        return token
    }

    /// Opens a link token made with any key of this ring, however old.
    ///
    /// - Throws: `.unknownKey` for a key that is not here, in a ring without secret, `.forged` for
    ///   another tenant's token or any change, `.malformed` for what is no token.
    public func open(_ text: Span<UInt8>) throws(TokenError) -> LinkClaims {
        let (owner, id, bytes) = try LinkToken.header(text)
        guard owner == tenant else { throw .forged }
        let plain = try openLink(bytes, id: id)
        var cursor = ByteCursor()
        do {
            let stream = StreamID(raw: try cursor.u32(plain.span))
            let topic = TopicID(raw: try cursor.u32(plain.span))
            let high = try cursor.u64(plain.span)
            let recipient = Recipient(high: high, low: try cursor.u64(plain.span))
            let flags = try cursor.u8(plain.span)
            var ref: [UInt8] = []
            if bytes[0].isMultiple(of: LinkToken.longVersion) {
                let count = Int(try cursor.u8(plain.span))
                guard count <= Suppression.Limits.refBytes else { throw TokenError.malformed }
                ref = try cursor.take(count, of: plain.span)
                cursor = ByteCursor(at: cursor.offset + LinkToken.refPartBytes - 1 - count)
            }
            let hasAddress: Bool = bytes[0] > LinkToken.addressVersions
            let base: UInt8 = bytes[0] - (hasAddress ? LinkToken.addressVersions : 0)
            let hasTag: Bool = base > LinkToken.longVersion
            let tag: UInt32 = hasTag ? plain.suffix(3).reduce(0) { $0 << 8 | UInt32($1) } : 0
            var claims = LinkClaims(
                person: Person(tenant: tenant, recipient: recipient),
                scope: Scope(stream: stream, topic: topic),
                flags: flags & ~7,
                ref: ref,
                label: CountLabel(raw: tag << 8 | UInt32(flags & 7))
            )
            if hasAddress { claims.address = try PaddedAddress.read(plain.span, at: &cursor) }
            return claims
        } catch {
            throw .malformed
        }
    }
}
