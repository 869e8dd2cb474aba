// Appends groups to the log: one write, flushed once, and then it counts.
//
//     head, flushed  ->  group  ->  group  ->  ...  ->  the segment is full: the next head
//
// A new generation begins at each start, with each segment, and after a write that a full disk
// refused: what arrived of that must not come back after a crash, and the next head, which says
// where the log ended, makes it void. Only then is the refusal said. If even that head cannot be
// written, the store latches. After any other error nothing is tried again, flushes least of all.
//
// log.mdb is told of each generation before the first group goes there. So a start misses the
// newest segment when it is gone, empty or an older copy, which the others cannot know.

internal import Glibc
internal import Suppression

/// Writes the segments, one thread at a time.
struct SegmentWriter: Sendable {
    private let log: LogFile
    private var shelf: SegmentShelf { log.segments }
    /// Where groups go, and how far they have come; nil when a head must come first.
    private var current: SegmentShelf.Kept?
    /// The last number that the log accounts for.
    private var last: UInt64

    /// The present generation, or the last one; the caller of `init` tells log.mdb of the first.
    private(set) var generation: UInt64 = 0

    /// Begins a generation behind `last`, which everything older must have reached.
    init(_ log: LogFile, after last: UInt64) throws(StorageError) {
        self.log = log
        self.last = last
        try begin()
    }

    /// Bytes of a group at most; one change more fits as well.
    var groupBytes: Int { min(Limits.commitBytes, shelf.segmentBytes / 4) }

    /// Writes a group; it is stored when this returns.
    ///
    /// It accounts for all numbers up to `through`; `committed` is the last change in it, nil when
    /// it only says what was refused. `.full` means that nothing of it will ever count.
    mutating func append(
        _ group: SegmentGroup,
        through: UInt64,
        committed: UInt64?
    ) throws(StorageError) {
        let room = shelf.segmentBytes / Sector.byteCount
        let count = group.paddedCount
        precondition(count + Sector.perBlock <= room, "a group fits a segment")
        if (current?.end ?? room) + count > room { try rotate() }
        guard var entry = current else { throw .other(call: "segment", code: 0) }
        do throws(StorageError) {
            let bytes = group.sealed(shelf.store, entry.generation, at: entry.end)
            try entry.file.write(bytes, at: entry.end)
        } catch .full {
            current = nil
            do throws(StorageError) { try rotate() } catch .full {
                throw .other(call: "pwrite", code: ENOSPC)
            }
            throw .full
        }
        entry.end += count
        entry.last = through
        last = through
        current = entry
        shelf.wrote(entry, committed: committed)
    }

    private mutating func rotate() throws(StorageError) {
        try begin()
        do {
            try log.write(generation: generation)
        } catch {
            // On a full disk the next one says it: until then a start may miss less.
            guard case .full = error else { throw error }
        }
    }

    /// Flushes the head of another segment, which ends the one before.
    private mutating func begin() throws(StorageError) {
        let file = try shelf.takeFree()
        let head = SegmentHead(
            generation: try shelf.nextGeneration(),
            life: shelf.life,
            after: last
        )
        // Whatever becomes of this write, the head may be there and say that the log ended here.
        current = nil
        try file.write(head.sealed(shelf.store), at: 0)
        shelf.began(file, head)
        generation = head.generation
        current = SegmentShelf.Kept(
            file: file,
            generation: head.generation,
            last: last,
            end: Sector.perBlock
        )
    }
}
