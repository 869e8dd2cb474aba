// From a canonical address to the 16 bytes that stand for a person.
//
//     recipient = first 16 bytes of HMAC-SHA-256(tenant pepper, "c1" | canonical address)
//
// HMAC (RFC 2104) hashes a block made of the key before each of its two messages. Both blocks
// depend on the pepper alone, so their states are computed once per tenant; a digest is then one
// compression for an address of up to 53 bytes and one for the outer message: 131 ns against 593 ns
// through a general HMAC call. This is the only cryptography outside swift-crypto, and tests
// compare the two.

private import CDigest
public import Suppression

/// The secret of a tenant without which nobody can tell whose digest a digest is.
public struct Pepper: Equatable, Sendable {
    /// Bytes of a pepper.
    public static let byteCount = 32

    /// The secret itself: for sealing into a register, never for a log.
    public let bytes: [UInt8]

    /// Takes 32 bytes; nil for any other count.
    public init?(_ bytes: [UInt8]) {
        guard bytes.count == Pepper.byteCount else { return nil }
        self.bytes = bytes
    }
}

/// Digests the recipients of one tenant under one of its peppers.
public final class Digester: Sendable {
    private let inner: SHA256_CTX
    private let outer: SHA256_CTX

    /// Computes both key states, about 300 ns; keep the result.
    public init(_ pepper: Pepper) {
        inner = Digester.keyState(pepper, mask: 0x36)
        outer = Digester.keyState(pepper, mask: 0x5c)
    }

    private static func keyState(_ pepper: Pepper, mask: UInt8) -> SHA256_CTX {
        var block = [UInt8](repeating: mask, count: 64)
        for i in 0..<Pepper.byteCount { block[i] ^= pepper.bytes[i] }
        return Sha256.state(after: block)
    }

    /// The recipient of an address that was just read.
    ///
    /// Allocates nothing.
    /// - Precondition: the last `read` of `address` did not throw.
    public func recipient(of address: borrowing CanonicalAddress) -> Recipient {
        precondition(address.count > 0)
        var state = SHA256_CTX()
        state.h = inner.h
        for at in 0..<address.blockCount { compress(address.words(ofBlock: at), into: &state) }
        return recipient(outerBlock: outerBlock(state))
    }

    /// The hash under which the rules for the domain of an address are stored.
    ///
    /// The first 16 bytes of HMAC(pepper, "d1" | canonical domain). No address has this hash, not
    /// even `*@domain`. Allocates nothing.
    /// - Precondition: the last `read` of `address` did not throw.
    public func domain(of address: borrowing CanonicalAddress) -> Recipient {
        precondition(address.count > 0)
        let tag: InlineArray<2, UInt8> = [0x64, 0x31]
        let block: [UInt8] = address.block
        var state: SHA256_CTX = inner
        Sha256.update(&state, tag.span)
        Sha256.update(&state, block.span.extracting(address.domainRange))
        return recipient(outerBlock: outerBlock(digest: Sha256.finishAsWords(&state)))
    }

    /// Replaces the one block of each address by the block of its outer hash.
    func compressInner(_ blocks: inout MutableSpan<SIMD16<UInt32>>) {
        var state = SHA256_CTX()
        for at in blocks.indices {
            state.h = inner.h
            compress(blocks[at], into: &state)
            blocks[at] = outerBlock(state)
        }
    }

    /// The id of a request, from the API key's hash and the value of `Idempotency-Key` (DESIGN 4).
    ///
    /// - Parameters:
    ///   - apiKey: the 32-byte hash of the key that was presented.
    ///   - header: the value as it came.
    /// - Returns: 16 bytes that do not tell who asked.
    public func requestID(apiKey: Span<UInt8>, header: Span<UInt8>) -> Recipient {
        precondition(apiKey.count == 32)
        var state = inner
        Sha256.update(&state, [0x72, 0x31])
        Sha256.update(&state, apiKey)
        Sha256.update(&state, header)
        var last = outer
        Sha256.update(&last, Sha256.finish(&state))
        var cursor = ByteCursor()
        let digest = Sha256.finish(&last)
        return Recipient(
            high: Sha256.leading64(digest, &cursor),
            low: Sha256.leading64(digest, &cursor)
        )
    }

    /// What may lie on a disk of a request's body: it tells nobody without the pepper what was in
    /// it.
    ///
    /// - Parameters:
    ///   - body: the body's digest.
    ///   - id: the request that it came with: equal bodies of two requests look different.
    /// - Returns: 64 bits of HMAC(pepper, "b1" | id | body).
    public func proof(of body: UInt64, request id: Recipient) -> UInt64 {
        var message: [UInt8] = [0x62, 0x31]
        message.append(bigEndian: id.high)
        message.append(bigEndian: id.low)
        message.append(bigEndian: body)
        var state = inner
        Sha256.update(&state, message)
        var last = outer
        Sha256.update(&last, Sha256.finish(&state))
        var cursor = ByteCursor()
        return Sha256.leading64(Sha256.finish(&last), &cursor)
    }

    /// What may be kept of a name that a sender gives to something of its own, such as a message.
    ///
    /// 64 bits of HMAC(pepper, "m1" | name).
    public func item(_ name: Span<UInt8>) -> UInt64 {
        var state = inner
        Sha256.update(&state, [0x6d, 0x31])
        Sha256.update(&state, name)
        var last = outer
        Sha256.update(&last, Sha256.finish(&state))
        var cursor = ByteCursor()
        return Sha256.leading64(Sha256.finish(&last), &cursor)
    }

    /// Names the pepper without telling it: digests of equal peppers mean the same people.
    ///
    /// 64 bits of HMAC(pepper, "f1"), as an export carries them (Docs/internals/formats.md).
    public var fingerprint: UInt64 {
        var state = inner
        Sha256.update(&state, [0x66, 0x31])
        var last = outer
        Sha256.update(&last, Sha256.finish(&state))
        var cursor = ByteCursor()
        return Sha256.leading64(Sha256.finish(&last), &cursor)
    }

    /// What the outer hash compresses: the inner state's 32 bytes, whose padding never changes.
    @inline(__always)
    private func outerBlock(_ state: borrowing SHA256_CTX) -> SIMD16<UInt32> {
        let words = unsafe unsafeBitCast(state.h, to: SIMD8<UInt32>.self)
        let swapped = words &<< 24 | (words & 0xFF00) &<< 8 | words &>> 8 & 0xFF00 | words &>> 24
        return outerBlock(digest: swapped)
    }

    @inline(__always)
    private func outerBlock(digest: SIMD8<UInt32>) -> SIMD16<UInt32> {
        // 0x80, zeros, and the 768 bits of key block and digest; words of a little-endian machine.
        SIMD16(lowHalf: digest, highHalf: SIMD8(0x80, 0, 0, 0, 0, 0, 0, 0x3_0000))
    }

    @inline(__always)
    func recipient(outerBlock block: SIMD16<UInt32>) -> Recipient {
        var last = SHA256_CTX()
        last.h = outer.h
        compress(block, into: &last)
        return Recipient(
            high: UInt64(last.h.0) << 32 | UInt64(last.h.1),
            low: UInt64(last.h.2) << 32 | UInt64(last.h.3)
        )
    }

    @inline(__always)
    private func compress(_ block: SIMD16<UInt32>, into state: inout SHA256_CTX) {
        unsafe withUnsafeBytes(of: block) { bytes in
            unsafe SHA256_Transform(&state, bytes.baseAddress?.assumingMemoryBound(to: UInt8.self))
        }
    }
}
