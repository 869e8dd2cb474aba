// The version of a recipient's preferences, and the manage link that carries one.
//
//     version       1 | key u32 | sealed(0 | items)
//                       authenticated beside it: person 24 B | stream u32
//     manage link   tenant u64 | 1 | key u32 | sealed(0 | recipient 16 B | stream u32
//                       | expiry u64 ms | issuer u64 | external ID as a field | items)
//                       authenticated beside it: tenant u64
//     item          stream u32 | topic u32 | reason u8 | write ID 24 B
//
// Since format 5, a manage link whose sealed part begins with 1 has one item for each record:
//
//     item          stream u32 | topic u32 | reason u8 | hash of the record's write IDs u64
//
// Also since format 5, 2 is added to that first byte if an address follows the external ID.
//
// Both allow suppressions to be removed, so a retired key opens neither.

public import Suppression

/// What a manage link says.
public struct ManageClaims: Equatable, Sendable {
    /// The recipient.
    public let person: Person
    /// The stream whose topics the link manages.
    public let stream: StreamID
    /// When the link stops working, in milliseconds since 1970.
    public let expiresMillis: UInt64
    /// The leading 64 bits of the hash of the API key that issued the link.
    public let issuer: UInt64
    /// The recipient's external ID; empty for none.
    public let ref: [UInt8]
    /// The suppressions that were active when the link was issued.
    public fileprivate(set) var seen: [UndoItem]
    /// Takes the place of `seen` if that is too long: a hash of the write IDs of each record.
    public var seenRecords: [MarkKey: UInt64] = [:]
    /// The recipient's address; empty unless the tenant stores addresses.
    public var address: [UInt8] = []

    /// Puts the claims together.
    public init(
        person: Person,
        stream: StreamID,
        expiresMillis: UInt64,
        issuer: UInt64,
        ref: [UInt8],
        seen: [UndoItem]
    ) {
        self.person = person
        self.stream = stream
        self.expiresMillis = expiresMillis
        self.issuer = issuer
        self.ref = ref
        self.seen = seen
    }
}

extension TokenKeyRing {
    private static let tenantBytes: Int = 8

    /// Seals the suppressions that a caller is shown, for one recipient and stream.
    public func sealVersion(
        _ seen: [UndoItem],
        of person: Person,
        in stream: StreamID
    ) throws(TokenError) -> [UInt8] {
        Base64URL.encode(try seal(seen.encoded, beside: TokenKeyRing.subject(person, stream)))
    }

    /// Reads a version back.
    ///
    /// - Throws: `.forged` for another recipient's or stream's, and for one of a retired key.
    public func openVersion(
        _ text: Span<UInt8>,
        of person: Person,
        in stream: StreamID
    ) throws(TokenError) -> [UndoItem] {
        guard let bytes = Base64URL.decode(text, limit: Limits.versionCharacters) else {
            throw .malformed
        }
        let plain: [UInt8] = try unseal(bytes, beside: TokenKeyRing.subject(person, stream))
        var cursor = ByteCursor(at: 1)
        do { return try [UndoItem](plain.span, at: &cursor, of: person) } catch { throw .malformed }
    }

    /// The token of a manage link.
    public func sealManageLink(_ claims: ManageClaims) throws(TokenError) -> [UInt8] {
        precondition(claims.person.tenant == tenant)
        var owner: [UInt8] = []
        owner.append(bigEndian: tenant.raw)
        var plain: [UInt8] = []
        plain.append(bigEndian: claims.person.recipient.high)
        plain.append(bigEndian: claims.person.recipient.low)
        plain.append(bigEndian: claims.stream.raw)
        plain.append(bigEndian: claims.expiresMillis)
        plain.append(bigEndian: claims.issuer)
        plain.append(field: claims.ref)
        if !claims.address.isEmpty {
            plain.append(atMost: PaddedAddress.mostBytes) {
                PaddedAddress.put(claims.address, into: &$0)
            }
        }
        if claims.seenRecords.isEmpty { plain += claims.seen.encoded }
        for (key, hash) in claims.seenRecords.sorted(by: { $0.key < $1.key }) {
            plain.append(placeOf: key)
            plain.append(bigEndian: hash)
        }
        let form: UInt8 = (claims.seenRecords.isEmpty ? 0 : 1) | (claims.address.isEmpty ? 0 : 2)
        return Base64URL.encode(owner + (try seal(plain, form: form, beside: owner)))
    }

    /// The tenant that the token of a manage link names; nothing is verified.
    public static func tenant(ofManageLink text: Span<UInt8>) -> TenantID? {
        guard let bytes = Base64URL.decode(text, limit: Limits.versionCharacters),
            bytes.count > tenantBytes
        else { return nil }
        return TenantID(raw: bytes.prefix(tenantBytes).reduce(0) { $0 << 8 | UInt64($1) })
    }

    /// Reads a manage link back, also one that has expired.
    public func openManageLink(_ text: Span<UInt8>) throws(TokenError) -> ManageClaims {
        guard let bytes = Base64URL.decode(text, limit: Limits.versionCharacters) else {
            throw .malformed
        }
        var owner: [UInt8] = []
        owner.append(bigEndian: tenant.raw)
        guard bytes.starts(with: owner) else { throw .forged }
        let plain: [UInt8] = try unseal(Array(bytes.dropFirst(owner.count)), beside: owner)
        let form: UInt8 = plain.first ?? 0
        var cursor = ByteCursor(at: 1)
        do throws(DecodeError) {
            let high: UInt64 = try cursor.u64(plain.span)
            let recipient = Recipient(high: high, low: try cursor.u64(plain.span))
            let person = Person(tenant: tenant, recipient: recipient)
            var claims = ManageClaims(
                person: person,
                stream: StreamID(raw: try cursor.u32(plain.span)),
                expiresMillis: try cursor.u64(plain.span),
                issuer: try cursor.u64(plain.span),
                ref: try cursor.field(plain.span, limit: Suppression.Limits.refBytes),
                seen: []
            )
            if form & 2 != 0 { claims.address = try PaddedAddress.read(plain.span, at: &cursor) }
            if form & 1 == 0 { claims.seen = try [UndoItem](plain.span, at: &cursor, of: person) }
            while cursor.remaining(plain.span) > 0 {
                let key: MarkKey = try cursor.place(plain.span, of: person)
                claims.seenRecords[key] = try cursor.u64(plain.span)
            }
            return claims
        } catch { throw .malformed }
    }

    private static func subject(_ person: Person, _ stream: StreamID) -> [UInt8] {
        var bytes: [UInt8] = []
        person.encode(into: &bytes)
        bytes.append(bigEndian: stream.raw)
        return bytes
    }

    private func seal(
        _ plain: [UInt8],
        form: UInt8 = 0,
        beside subject: [UInt8]
    ) throws(TokenError) -> [UInt8] {
        let key: TokenKey = try newest()
        let head: [UInt8] = TokenKeyRing.head(key.id)
        // The leading byte keeps an empty list from being an empty plaintext.
        return try head + key.preferences.held().seal([form] + plain, header: head + subject)
    }

    private func unseal(_ bytes: [UInt8], beside subject: [UInt8]) throws(TokenError) -> [UInt8] {
        let (head, id, sealed) = try TokenKeyRing.split(bytes)
        return Array(try trusted(id).preferences.held().open(sealed, header: head + subject))
    }
}

extension [UndoItem] {
    fileprivate var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for item in self {
            bytes.append(placeOf: item.key)
            item.dot.encode(into: &bytes)
        }
        return bytes
    }

    /// Reads items up to the end of the bytes.
    init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor, of person: Person) throws(DecodeError) {
        self = []
        while cursor.remaining(bytes) > 0 {
            let key: MarkKey = try cursor.place(bytes, of: person)
            append(UndoItem(key: key, dot: try Dot(bytes, at: &cursor)))
        }
    }
}

extension [UInt8] {
    /// Appends the stream, topic and reason of a key.
    fileprivate mutating func append(placeOf key: MarkKey) {
        append(bigEndian: key.scope.stream.raw)
        append(bigEndian: key.scope.topic.raw)
        append(key.reason.raw)
    }
}

extension ByteCursor {
    /// Reads what `append(placeOf:)` has written.
    fileprivate mutating func place(
        _ bytes: Span<UInt8>,
        of person: Person
    ) throws(DecodeError) -> MarkKey {
        let stream = StreamID(raw: try u32(bytes))
        let scope = Scope(stream: stream, topic: TopicID(raw: try u32(bytes)))
        return MarkKey(person: person, scope: scope, reason: Reason(raw: try u8(bytes)))
    }
}
