// What one write of the log carries: a group of records, or the head of a segment.
//
//     record    length u32 | number u64 | a change, or 00 and the last number u64: a gap
//     group     the records behind one another, cut into the payloads of sectors; length 0 ends it
//     head      `quell-log` | store u64 | life u64 | after u64: the last number before the segment
//
// Both end at a whole block, so that nothing is written twice in a generation: a drive that writes
// a block over again may spoil what was acknowledged beside it when the power goes.

internal import Suppression

/// Records on their way into a segment; the buffer is reused.
struct SegmentGroup {
    private var payload: [UInt8] = []
    /// Where each record begins.
    private var starts: [Int] = []

    /// Begins again.
    mutating func removeAll() {
        payload.removeAll(keepingCapacity: true)
        starts.removeAll(keepingCapacity: true)
    }

    /// Adds a record; numbers rise.
    mutating func add(_ number: UInt64, _ encode: (inout [UInt8]) -> Void) {
        let start = payload.count
        starts.append(start)
        payload.append(bigEndian: UInt32(0))
        payload.append(bigEndian: number)
        let value = payload.count
        encode(&payload)
        let length = UInt32(payload.count - value)
        for byte in 0..<4 {
            payload[start + byte] = UInt8(truncatingIfNeeded: length >> (24 - 8 * UInt32(byte)))
        }
    }

    /// Adds numbers that were refused.
    mutating func add(gap numbers: ClosedRange<UInt64>) {
        add(numbers.lowerBound) { out in
            out.append(0)
            out.append(bigEndian: numbers.upperBound)
        }
    }

    /// Sectors that it takes.
    var sectorCount: Int { (payload.count + Sector.payloadCount - 1) / Sector.payloadCount }

    /// The same up to the end of a block.
    var paddedCount: Int {
        (sectorCount + Sector.perBlock - 1) / Sector.perBlock * Sector.perBlock
    }

    /// The bytes to write at `place` of a segment, whole blocks.
    func sealed(_ store: UInt64, _ generation: UInt64, at place: Int) -> [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(paddedCount * Sector.byteCount)
        var later = starts[...]
        for index in 0..<sectorCount {
            let from = index * Sector.payloadCount
            let end = min(from + Sector.payloadCount, payload.count)
            later = later.drop { $0 < from }
            let first = later.first.map { $0 < end ? $0 - from : Sector.noRecord }
            let header = Header(
                count: sectorCount,
                index: index,
                firstRecord: first ?? Sector.noRecord,
                generation: generation
            )
            out.append(header, payload[from..<end], store, at: place)
        }
        out.padToBlock()
        return out
    }
}

/// What stands before a sector's payload.
private struct Header {
    let count: Int
    let index: Int
    let firstRecord: Int
    let generation: UInt64
}

extension [UInt8] {
    /// Appends a sector; `place` is that of the group's first.
    fileprivate mutating func append(
        _ header: Header,
        _ payload: ArraySlice<UInt8>,
        _ store: UInt64,
        at place: Int
    ) {
        let start = count
        append(bigEndian: UInt16(header.count))
        append(bigEndian: UInt16(header.index))
        append(bigEndian: UInt16(header.firstRecord))
        append(bigEndian: header.generation)
        append(contentsOf: payload)
        append(contentsOf: repeatElement(0, count: Sector.payloadCount - payload.count))
        let sum = Sector.sum(span, from: start, at: place + header.index, store, header.generation)
        append(bigEndian: sum)
    }

    fileprivate mutating func padToBlock() {
        let rest = count % Sector.blockBytes
        if rest > 0 { append(contentsOf: repeatElement(0, count: Sector.blockBytes - rest)) }
    }
}

/// The first sector of a segment: since when it is used, and what lay before it.
struct SegmentHead: Equatable {
    private static let name = Array("quell-log".utf8)

    /// Counter u32, random u32; the newest segment has the highest.
    let generation: UInt64
    /// The life that wrote it.
    let life: UInt64
    /// The last number before this segment; what an older one says of later numbers is void.
    let after: UInt64

    /// Puts one together.
    init(generation: UInt64, life: UInt64, after: UInt64) {
        self.generation = generation
        self.life = life
        self.after = after
    }

    /// Reads the head of a segment; nil when it proves nothing, or not for this store.
    init?(_ segment: Span<UInt8>, _ store: UInt64) {
        guard segment.count >= Sector.byteCount,
            let generation = Sector.provenGeneration(segment, at: 0, store)
        else { return nil }
        var at = Sector.payloadOffset
        for byte in SegmentHead.name {
            guard segment[at] == byte else { return nil }
            at += 1
        }
        guard segment.number(at: at, width: 8) == store else { return nil }
        self.generation = generation
        life = segment.number(at: at + 8, width: 8)
        after = segment.number(at: at + 16, width: 8)
    }

    /// The bytes of the first block.
    func sealed(_ store: UInt64) -> [UInt8] {
        var payload = SegmentHead.name
        for number in [store, life, after] { payload.append(bigEndian: number) }
        let header = Header(
            count: 1,
            index: 0,
            firstRecord: Sector.noRecord,
            generation: generation
        )
        var out: [UInt8] = []
        out.append(header, payload[...], store, at: 0)
        out.padToBlock()
        return out
    }

    /// Which store a segment names that is not ours, if its head proves under that.
    static func foreignStore(_ segment: Span<UInt8>, _ store: UInt64) -> UInt64? {
        guard segment.count >= Sector.byteCount else { return nil }
        let at = Sector.payloadOffset + name.count
        let named = segment.number(at: at, width: 8)
        return named != store && SegmentHead(segment, named) != nil ? named : nil
    }
}
