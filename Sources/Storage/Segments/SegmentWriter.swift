// Appends groups of records to the log. Each group is committed with one write and one flush.
//
// The writer flushes a segment's header (its head), and then appends groups until the segment is
// full. Each head has a new, higher number, called its generation.
//
// A new generation begins at each start, in each new segment, and after a full disk has refused a
// write. Parts of a refused write may be on disk, and must not reappear after a crash. The next
// head invalidates them, because it records where the log ended. The writer reports the refusal
// only after that head is flushed. If it cannot write the head either, the store fails permanently.
// No other error is retried, especially not a failed flush.
//
// The writer stores each generation in log.mdb before it writes the first group. A starting node
// can then detect that the newest segment is missing, empty or an older copy, which the other
// segments would not reveal.

internal import Glibc
internal import Suppression

/// Appends records to the log's segment files; only one thread may use it at a time.
struct SegmentWriter: Sendable {
    private let log: LogFile
    private var shelf: SegmentShelf { log.segments }
    /// The segment to which the writer appends; nil if it must first begin a new segment.
    private var current: SegmentShelf.Kept?
    /// The last log number that was written, including the numbers of refused writes.
    private var last: UInt64

    /// The ID (generation) of the newest segment; after `init`, the caller must store it in
    /// log.mdb.
    private(set) var generation: UInt64 = 0

    /// Starts a new segment after the log number `last`; all records up to `last` must already be
    /// merged into state.mdb.
    init(_ log: LogFile, after last: UInt64) throws(StorageError) {
        self.log = log
        self.last = last
        try begin()
    }

    /// The size in bytes at which the caller must stop adding records to one write.
    ///
    /// The limit is at most a quarter of a segment, so the write still fits if its last record
    /// overshoots the limit.
    var groupBytes: Int { min(Limits.commitBytes, shelf.segmentBytes / 4) }

    /// Writes a group, and returns when it is on disk.
    ///
    /// The group covers all log numbers up to `through`. `committed` is the number of its last
    /// change, or nil if it only marks refused writes. The error `.full` guarantees that no part of
    /// the group will be replayed.
    mutating func append(
        _ group: SegmentGroup,
        through: UInt64,
        committed: UInt64?
    ) throws(StorageError) {
        let room = shelf.segmentBytes / Sector.byteCount
        let count = group.paddedCount
        precondition(count + Sector.perBlock <= room, "a group fits a segment")
        try replaceLostSegment()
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

    /// Continues in another segment if another program has removed the current one.
    mutating func replaceLostSegment() throws(StorageError) {
        if current?.file.isLost == true { try rotate() }
    }

    private mutating func rotate() throws(StorageError) {
        try begin()
        do {
            try log.write(generation: generation)
        } catch {
            // Ignore a full disk: the writer tries to update log.mdb again when it begins the next
            // segment. Until then, a starting node could not detect the loss of this segment.
            guard case .full = error else { throw error }
        }
    }

    /// Writes and flushes the head of another segment, which ends the previous segment.
    private mutating func begin() throws(StorageError) {
        let file = try shelf.takeFree()
        let head = SegmentHead(
            generation: try shelf.nextGeneration(),
            life: shelf.life,
            after: last
        )
        // Stop using the old segment before writing the new segment's header. Even if that write
        // fails, the header may be on disk, and it says that the old segment ends at `last`.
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
