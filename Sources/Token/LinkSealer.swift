// Encrypts link tokens (LinkToken.swift) and mailboxes (MailAddress.swift) with a tenant's newest
// key. It copies the key once and reuses its buffers, so a batch allocates nothing per recipient.

import Suppression

/// Makes tokens and mailboxes; the same claims and key always give the same text.
struct LinkSealer {
    private let tenant: TenantID
    private let keyID: UInt32
    private let linkKey: SealingKey
    private let mailboxKey: MailboxKey
    private var plain: [UInt8] = []
    private var scratch: [UInt8] = []
    private var sealed: [UInt8] = []

    /// - Throws: `.unknownKey` when the ring is empty.
    init(_ ring: TokenKeyRing) throws(TokenError) {
        let key: TokenKey = try ring.newest()
        (tenant, keyID, linkKey, mailboxKey) = (ring.tenant, key.id, key.link, key.mailbox)
    }

    /// Makes a link token.
    ///
    /// It has 88 characters, or 176 with a reference, and 4 more with a tag. An address adds
    /// 43 to 342.
    ///
    /// It ends in a letter or digit: a `-` or `_` at the end of a link is often taken for the
    /// text's, and one in 32 would end so. Sealing is deterministic, so the attempts are, too.
    mutating func token(for claims: LinkClaims, replacing token: inout [UInt8]) {
        precondition(claims.person.tenant == tenant)
        let (ref, tag, keyID): ([UInt8], TagHash, UInt32) = (claims.ref, claims.label.tag, keyID)
        var version: UInt8 = ref.isEmpty ? LinkToken.version : LinkToken.longVersion
        if tag != .untagged { version += LinkToken.tagVersions }
        if !claims.address.isEmpty { version += LinkToken.addressVersions }
        let most: Int = LinkToken.byteCount + LinkToken.refPartBytes + PaddedAddress.mostBytes
        plain.rewrite(atMost: most) { out in
            out.put(byte: version)
            out.put(bigEndian: claims.person.tenant.raw)
            out.put(bigEndian: keyID)
            out.put(bigEndian: claims.scope.stream.raw)
            out.put(bigEndian: claims.scope.topic.raw)
            out.put(bigEndian: claims.person.recipient.high)
            out.put(bigEndian: claims.person.recipient.low)
            out.put(byte: claims.flags | claims.label.provider.rawValue)
            if !ref.isEmpty {
                out.put(byte: UInt8(ref.count))
                out.put(ref.span)
                for _ in (1 + ref.count)..<LinkToken.refPartBytes { out.put(byte: 0) }
            }
            if !claims.address.isEmpty { PaddedAddress.put(claims.address, into: &out) }
            if tag != .untagged {
                out.put(byte: UInt8(tag.raw >> 16))
                out.put(bigEndian: UInt16(truncatingIfNeeded: tag.raw))
            }
        }
        let whole: [UInt8] = plain
        let header: Span<UInt8> = whole.span.extracting(first: LinkToken.headerBytes)
        let hidden: Span<UInt8> = whole.span.extracting(droppingFirst: LinkToken.headerBytes)
        for attempt in UInt8.min...UInt8.max {
            sealed.rewrite(atMost: whole.count + SealingKey.overheadBytes) { $0.put(header) }
            linkKey.seal(hidden, header: header, attempt: attempt, scratch: &scratch, onto: &sealed)
            Base64URL.encode(sealed.span, replacing: &token)
            if token.last != UInt8(ascii: "-"), token.last != UInt8(ascii: "_") { break }
        }
    }

    /// Appends the mailbox for opting out.
    mutating func mailbox(for claims: LinkClaims, onto text: inout [UInt8]) {
        mailbox(.unsubscribe, claims, claims.scope.topic.raw, onto: &text)
    }

    /// Appends the mailbox for the bounces of a message that is sent within a few days.
    mutating func returnPath(for claims: LinkClaims, nowMillis: UInt64, onto text: inout [UInt8]) {
        let day: UInt32 = UInt32(truncatingIfNeeded: nowMillis / Limits.dayMillis)
        let label: CountLabel = claims.label
        guard label != CountLabel() else { return mailbox(.returnPath, claims, day, onto: &text) }
        let short: UInt32 = UInt32(UInt64(day) % SealedMailbox.dayCycle)
        let last: UInt32 = label.tag.raw << 8 | UInt32(label.provider.rawValue) << 5 | short >> 8
        mailbox(.returnPath, claims, last, UInt8(truncatingIfNeeded: short), onto: &text)
    }

    private mutating func mailbox(
        _ purpose: MailPurpose,
        _ claims: LinkClaims,
        _ last: UInt32,
        _ extra: UInt8? = nil,
        onto text: inout [UInt8]
    ) {
        precondition(claims.person.tenant == tenant)
        let (keyID, key): (UInt32, MailboxKey) = (keyID, mailboxKey)
        plain.rewrite(atMost: MailboxKey.headerBytes + SealedMailbox.plainBytes + 1) { out in
            out.put(byte: purpose.rawValue)
            out.put(bigEndian: keyID)
            out.put(bigEndian: claims.person.recipient.high)
            out.put(bigEndian: claims.person.recipient.low)
            out.put(bigEndian: claims.scope.stream.raw)
            out.put(bigEndian: last)
            if let extra { out.put(byte: extra) }
        }
        let whole: [UInt8] = plain
        sealed.rewrite(atMost: whole.count + SealedMailbox.tagBytes) { out in
            out.put(bigEndian: keyID)
            key.seal(whole.span, into: &out)
        }
        SealedMailbox.write(purpose, sealed.span, onto: &text)
    }
}
