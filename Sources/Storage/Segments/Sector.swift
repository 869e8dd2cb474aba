// A sector of the log: 512 bytes, with a checksum that covers their content, position and
// generation.
//
// A sector holds, in order: the number of sectors written together (u16), its index among them
// (u16), the offset of its first record (u16), the generation (u64), 490 bytes of payload and the
// checksum (u64). A generation identifies one use of a segment file.
//
// A power cut can leave any mixture of old and new sectors, and segments are reused. Each sector
// therefore stores its segment's generation. The checksum is keyed with that generation, the
// store's ID and the sector's position. Data from an earlier use of the segment, or data that the
// disk wrote to the wrong position, thus never counts as written. Docs/internals/formats.md shows
// the bytes, under `N.log`.

internal import Glibc
internal import Suppression

/// The layout of a sector, and the functions that validate one.
enum Sector {
    static let byteCount = 512
    /// The unit of writing, because a disk may rewrite a whole block to change a part of it.
    static let blockBytes = 4_096
    static let perBlock = blockBytes / byteCount
    static let generationOffset = 6
    static let payloadOffset = 14
    static let payloadCount = 490
    static let sumOffset = 504
    /// The value that a sector's header stores as the offset of its first record if no record
    /// begins in that sector.
    static let noRecord = 0xFFFF

    /// The result of validating a sector.
    enum State {
        /// The sector is valid, and was written during the current use of the segment file.
        case written
        /// The sector is valid, but is left over from another use of the segment file.
        case old
        /// The sector contains only zeros, so it was never written.
        case blank
        /// The sector is damaged.
        case broken
    }

    /// Returns the checksum of the sector at `offset` in `bytes`; `place` is its sector number.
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

    /// Returns the generation of a sector if its checksum is valid, and nil otherwise.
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

    /// Classifies a sector as written, old, blank or damaged; `generation` identifies the current
    /// use of the file.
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

    /// Returns the number of sectors in this sector's group, which is the data of one write to the
    /// log.
    static func count(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount, width: 2))
    }

    /// Returns this sector's index among the sectors that were written together (its group).
    static func index(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount + 2, width: 2))
    }

    /// Returns the payload offset of the first record that begins in this sector, or `noRecord`.
    static func firstRecord(_ segment: Span<UInt8>, _ place: Int) -> Int {
        Int(segment.number(at: place * byteCount + 4, width: 2))
    }
}

extension Span<UInt8> {
    /// Reads a big-endian number of `width` bytes, which must be within bounds.
    func number(at offset: Int, width: Int) -> UInt64 {
        var value: UInt64 = 0
        for at in offset..<(offset + width) { value = value << 8 | UInt64(self[at]) }
        return value
    }

    /// Whether all bytes in the range are zero.
    func isZero(_ range: Range<Int>) -> Bool {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        if range.isEmpty { return true }
        // The first byte is zero, and each equals the next. A new segment is 16 MiB of zeros, for
        // which a Swift loop takes seconds in the quick build.
        return unsafe withUnsafeBytes { (raw: UnsafeRawBufferPointer) -> Bool in
            guard let start = unsafe raw.baseAddress?.advanced(by: range.lowerBound),
                unsafe raw[range.lowerBound] == 0
            else { return false }
            return unsafe memcmp(start, start + 1, range.count - 1) == 0
        }
    }
}
