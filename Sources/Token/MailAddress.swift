// Addresses that say whom they are about: where a mail may only be sent to, there is no link.
//
//     u + 61 characters     in List-Unsubscribe's mailto: whoever writes there opts out
//     b + 61 characters     the return path of a message: its bounces arrive there
//
//     key u32 | tag 10 | sealed: recipient 16 B, stream u32, topic u32 or day      in base32
//
// A return path with a label has two more characters. In place of the day it has 40 bits: the tag
// hash (24), the provider (3) and the day's low 13 bits.
//
// A mailbox has 64 characters at most, and some servers write it in lower case; so a link's token
// cannot stand there. The tag is the first 80 bits of an HMAC over purpose, key id and plain text,
// and makes the key stream: sealing is deterministic as that of links (compare RFC 5297). The
// purpose is under the tag, so nobody makes a return path out of the address for opting out.
//
// Opting out works for years, as links do. A bounce stops receipts, too, and comes within a week or
// two of its message; so a return path names its day and counts for 35, and expires early when
// its key is retired. Mail to an expired one is accepted, and the link that it quotes decides.

internal import Cipher
internal import Crypto
import Suppression

/// What an address of ours is for.
public enum MailPurpose: UInt8, CaseIterable, Sendable {
    /// `u`: to opt out.
    case unsubscribe = 0x75
    /// `b`: where bounces go.
    case returnPath = 0x62
}

/// What such an address says.
public struct MailClaims: Equatable, Sendable {
    /// What it is for.
    public let purpose: MailPurpose
    /// Whom it is about, and which mail.
    public let claims: LinkClaims
}

/// The part of an address before its `@`.
public enum SealedMailbox {
    /// Characters of each.
    public static let characterCount = 62
    /// Characters of a return path with a label, which has one more byte.
    private static let labelledCount: Int = 64
    /// Days after which the short day of such a return path repeats: 22 years.
    static let dayCycle: UInt64 = 1 << 13
    static let tagBytes = 10
    static let plainBytes = 24
    private static let byteCount = 4 + tagBytes + plainBytes
    private static let alphabet: StaticString = "abcdefghijklmnopqrstuvwxyz234567"

    /// Which key sealed it; nil for what is no such mailbox.
    public static func key(of text: [UInt8]) -> UInt32? {
        read(text).map { $0.bytes[..<4].reduce(0) { $0 << 8 | UInt32($1) } }
    }

    static func write(_ purpose: MailPurpose, _ bytes: Span<UInt8>, onto text: inout [UInt8]) {
        text.append(atMost: labelledCount) { out in
            out.put(byte: purpose.rawValue)
            let whole: Int = bytes.count / 5 * 5
            // Five bytes make eight characters.
            for first in stride(from: 0, to: whole, by: 5) {
                var (group, characters): (Int, UInt64) = (0, 0)
                for at in 0..<5 { group = group << 8 | Int(bytes[first + at]) }
                for at in 0..<8 {
                    let character: UInt8 = alphabet.byte(at: group >> (35 - 5 * at) & 31)
                    characters = characters << 8 | UInt64(character)
                }
                out.put(bigEndian: characters)
            }
            var (pending, bits): (Int, Int) = (0, 0)
            for at in whole..<bytes.count {
                pending = pending << 8 | Int(bytes[at])
                bits += 8
                while bits >= 5 {
                    bits -= 5
                    out.put(byte: alphabet.byte(at: pending &>> bits & 31))
                }
            }
            if bits > 0 { out.put(byte: alphabet.byte(at: pending << (5 - bits) & 31)) }
        }
    }

    static func read(_ text: [UInt8]) -> (purpose: MailPurpose, bytes: [UInt8])? {
        guard let first = text.first, let purpose = MailPurpose(rawValue: first | 0x20) else {
            return nil
        }
        let hasLabel: Bool = purpose == .returnPath && text.count == labelledCount
        guard text.count == characterCount || hasLabel else { return nil }
        var bytes: [UInt8] = []
        var pending: UInt32 = 0
        var bits: UInt32 = 0
        for character in text.dropFirst() {
            let value: UInt8
            switch character {
            case 0x41...0x5a: value = character - 0x41
            case 0x61...0x7a: value = character - 0x61
            case 0x32...0x37: value = character - 0x32 + 26
            default: return nil
            }
            pending = pending << 5 | UInt32(value)
            bits += 5
            if bits >= 8 {
                bits -= 8
                bytes.append(UInt8(truncatingIfNeeded: pending >> bits))
            }
        }
        guard pending & (1 << bits - 1) == 0, bytes.count == byteCount + (hasLabel ? 1 : 0) else {
            return nil
        }
        return (purpose, bytes)
    }
}

/// The key of one purpose: a tag over everything, and a key stream out of the tag.
struct MailboxKey: Sendable {
    /// The purpose and the key's ID, which are authenticated and not hidden.
    static let headerBytes: Int = 5

    private let tagging: HMACKey
    private let hiding: HMACKey

    init(master: [UInt8], context: [UInt8]) {
        self.init(parts: MailboxKey.parts(master, context)[...])
    }

    /// Takes the 64 bytes that `parts` returned.
    init(parts: ArraySlice<UInt8>) {
        tagging = HMACKey(SymmetricKey(data: Array(parts.prefix(32))))
        hiding = HMACKey(SymmetricKey(data: Array(parts.suffix(32))))
    }

    static func parts(_ master: [UInt8], _ context: [UInt8]) -> [UInt8] {
        SealingKey.bytes(master, context, "quell-mailbox-1")
            + SealingKey.bytes(master, context, "quell-mailbox-1-stream")
    }

    /// Writes the tag of a header and its plain text, and then the hidden text.
    func seal(_ whole: Span<UInt8>, into out: inout ByteWriter) {
        let code: InlineArray<32, UInt8> = tagging.code(of: whole)
        let tag: Span<UInt8> = code.span.extracting(first: SealedMailbox.tagBytes)
        out.put(tag)
        mask(whole.extracting(droppingFirst: MailboxKey.headerBytes), tag, into: &out)
    }

    /// Nil for what this key has not sealed under this header.
    func open(_ sealed: [UInt8], header: [UInt8]) -> [UInt8]? {
        let tag: Span<UInt8> = sealed.span.extracting(first: SealedMailbox.tagBytes)
        let hidden: Span<UInt8> = sealed.span.extracting(droppingFirst: SealedMailbox.tagBytes)
        var whole: [UInt8] = header
        whole.append(atMost: hidden.count) { mask(hidden, tag, into: &$0) }
        let code: InlineArray<32, UInt8> = tagging.code(of: whole.span)
        guard constantTimeEqual(tag, code.span.extracting(first: SealedMailbox.tagBytes)) else {
            return nil
        }
        return Array(whole[header.count...])
    }

    private func mask(_ bytes: Span<UInt8>, _ tag: Span<UInt8>, into out: inout ByteWriter) {
        let stream: InlineArray<32, UInt8> = hiding.code(of: tag)
        for at in bytes.indices { out.put(byte: bytes[at] ^ stream[at]) }
    }
}

extension TokenKeyRing {
    /// Opens a mailbox that any key of this ring has sealed.
    ///
    /// - Throws: `.unknownKey` in a ring without secret, `.forged` for another tenant's or a
    ///   changed one, `.expired` for a return path of more than 35 days ago or of a retired key,
    ///   `.unlistedKey` for an authentic return path whose key is not in the ring and had to be
    ///   derived from a link secret, `.malformed` for all else.
    public func openMailbox(_ text: [UInt8], nowMillis: UInt64) throws(TokenError) -> MailClaims {
        guard let (purpose, bytes) = SealedMailbox.read(text) else { throw .malformed }
        let id = bytes[..<4].reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        let keys: [TokenKey] = try linkKeys(id)
        let header = [purpose.rawValue] + bytes[..<4]
        let opened = keys.compactMap { $0.mailbox.open(Array(bytes[4...]), header: header) }
        guard let plain = opened.first else { throw .forged }
        if purpose == .returnPath {
            do { _ = try trusted(id) } catch {
                throw error == .unknownKey ? .unlistedKey : .expired
            }
        }
        var cursor = ByteCursor()
        do {
            let high = try cursor.u64(plain.span)
            let recipient = Recipient(high: high, low: try cursor.u64(plain.span))
            let stream = StreamID(raw: try cursor.u32(plain.span))
            let last = try cursor.u32(plain.span)
            var label = CountLabel()
            if plain.count > SealedMailbox.plainBytes {
                label = CountLabel(raw: last & ~0xFF | last >> 5 & 7)
                let short: UInt64 = UInt64(last & 31) << 8 | UInt64(try cursor.u8(plain.span))
                let tomorrow: UInt64 = nowMillis / Limits.dayMillis + 1
                let age: UInt64 = (tomorrow &- short) % SealedMailbox.dayCycle
                guard age <= Limits.returnPathDays + 1 else { throw TokenError.expired }
            } else if purpose == .returnPath {
                let day = nowMillis / Limits.dayMillis
                // A clock that is a day ahead has made some.
                guard UInt64(last) <= day + 1, day <= UInt64(last) + Limits.returnPathDays else {
                    throw TokenError.expired
                }
            }
            let topic = purpose == .unsubscribe ? TopicID(raw: last) : .any
            return MailClaims(
                purpose: purpose,
                claims: LinkClaims(
                    person: Person(tenant: tenant, recipient: recipient),
                    scope: Scope(stream: stream, topic: topic),
                    label: label
                )
            )
        } catch let error as TokenError {
            throw error
        } catch {
            throw .malformed
        }
    }
}
