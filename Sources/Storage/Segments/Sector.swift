// A sector of the log: 512 bytes that prove what they are, where they belong and since when.
//
//     0 count u16 | 2 index u16 | 4 first record u16 | 6 generation u64 | 14 payload | 504 sum u64
//
// A power cut leaves each sector of a write old or new, in any mixture, and a segment is written
// over again and again. So each carries the generation of its segment, and that, the store and its
// place are the key of its sum: what an earlier use left there, or a disk put in the wrong place,
// never counts as written. Docs/formats.md, `N.log`, shows the bytes.

internal import Suppression

/// Where things lie in a sector, and what one that was read is worth.
enum Sector {
    static let byteCount = 512
    /// What is written at once: no smaller piece of a disk is certain to be left alone.
    static let blockBytes = 4_096
    static let perBlock = blockBytes / byteCount
    static let generationOffset = 6
    static let payloadOffset = 14
    static let payloadCount = 490
    static let sumOffset = 504
    /// In the place of an offset: no record begins here.
    static let noRecord = 0xFFFF

    /// What was found in the place of a sector.
    enum State {
        /// Proves, under the generation that is read.
        case written
        /// Proves under another one: not written since.
        case old
        /// Zeros: never written.
        case blank
        /// None of these: damage.
        case broken
    }

    /// The sum of the sector that begins at `offset` of `bytes` and belongs at `place`.
    static func sum(
        _ bytes: Span<UInt8>,
        from offset: Int,
        at place: Int,
        _ store: UInt64,
        _ generation: UInt64
    ) -> UInt64 {
        SipHash(k0: store, k1: generation ^ UInt64(place))
            .hash(bytes, in: offset..<(offset + sumOffset))
    }

    /// The generation under which a sector of a segment proves; nil for none.
    static func provenGeneration(
        _ segment: Span<UInt8>,
        at place: Int,
        _ store: UInt64
    ) -> UInt64? {
        let offset = place * byteCount
        let generation = segment.number(at: offset + generationOffset, width: 8)
        let sum = segment.number(at: offset + sumOffset, width: 8)
        guard sum == Sector.sum(segment, from: offset, at: place, store, generation) else {
            return nil
        }
        return generation
    }

    /// What a sector is worth to whoever reads this generation.
    static func state(
        _ segment: Span<UInt8>,
        at place: Int,
        _ store: UInt64,
        _ generation: UInt64
    ) -> State {
        if let proven = provenGeneration(segment, at: place, store) {
            guard proven == generation else { return .old }
            return index(segment, place) < count(segment, place) ? .written : .broken
        }
        let offset = place * byteCount
        return segment.isZero(offset..<(offset + byteCount)) ? .blank : .broken
    }

    /// Sectors in the group.
    static func count(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount, width: 2))
    }

    /// Which of them this one is.
    static func index(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount + 2, width: 2))
    }

    /// Where in the payload the first record begins that begins here.
    static func firstRecord(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount + 4, width: 2))
    }
}

extension Span<UInt8> {
    /// A big-endian number that lies within.
    func number(at offset: Int, width: Int) -> UInt64 {
        var value: UInt64 = 0
        for at in offset..<(offset + width) { value = value << 8 | UInt64(self[at]) }
        return value
    }

    /// Whether nothing was written there.
    func isZero(_ range: Range<Int>) -> Bool {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        let raw = unsafe bytes
        var at = range.lowerBound
        while at + 8 <= range.upperBound {
            // Bounds are checked above; a prepared segment is 16 MiB of zeros.
            let word = unsafe raw.unsafeLoadUnaligned(fromByteOffset: at, as: UInt64.self)
            if word != 0 { return false }
            at += 8
        }
        while at < range.upperBound {
            if self[at] != 0 { return false }
            at += 1
        }
        return true
    }
}
