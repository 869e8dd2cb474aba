// Tracks the segments of a data directory: how far each is written, and which can be reused.
//
// The log writer begins a segment, and reports the segment's new end after each write. The
// checkpointer, which merges the log into state.mdb, normally receives changes through memory, and
// reads from the segments only those that were not passed to it that way. It also frees merged
// segments, and keeps a spare segment ready.
//
// A segment can be reused once all its records are committed to state.mdb. The newest segment is
// the exception: until the next segment's header is flushed, it is the only record of the last log
// number.

internal import Glibc
internal import Suppression
internal import Synchronization

/// All segments of a store, shared by the log writer and the checkpointer.
final class SegmentShelf: Sendable {
    /// A segment file and the state of its contents.
    struct Kept {
        let file: SegmentFile
        /// Identifies the current use of this segment file; 0 if the file holds nothing valid.
        var generation: UInt64 = 0
        /// The last log number in the segment, including the numbers of refused writes.
        var last: UInt64 = 0
        /// The number of sectors that are written and flushed.
        var end = 0
    }

    private struct Work {
        var entries: [Kept] = []
        /// The N of each segment file `N.log` that exists or is being created.
        var numbers: Set<Int> = []
        /// Counts how often a segment was begun; it forms the upper 32 bits of each new generation,
        /// the ID of one use of a segment file.
        var counter: UInt32 = 0
        /// The last log number that is merged into state.mdb.
        var watermark: UInt64 = 0
        /// The log number of the last committed change; refused writes do not count.
        var committed: UInt64 = 0

        /// The index of a segment that can be reused; nil if there is none.
        var free: Int? {
            let newest = entries.max { $0.generation < $1.generation }?.generation ?? 0
            return entries.indices.first { at in
                let entry = entries[at]
                return entry.generation == 0
                    || entry.generation != newest && entry.last <= watermark
            }
        }

        /// Forgets free segments whose files were deleted or replaced, so that new files can reuse
        /// their names.
        mutating func removeLost() {
            while let at = free, entries[at].file.isLost {
                let file: SegmentFile = entries.remove(at: at).file
                if unsafe unlink(file.path) == 0 || errno == ENOENT { numbers.remove(file.number) }
            }
        }
    }

    let directory: String
    /// The ID of this data directory, which is part of every checksum's key.
    let store: UInt64
    /// Identifies the node's current run (its epoch), and is stored in every new segment header.
    let life: UInt64
    let segmentBytes: Int
    /// The maximum number of segments.
    let bound: Int
    private let work = Mutex(Work())

    /// Creates an empty list of segments for a data directory.
    init(_ directory: String, store: UInt64, life: UInt64, _ options: StoreOptions) {
        precondition(options.segmentBytes % Sector.blockBytes == 0)
        self.directory = directory
        self.store = store
        self.life = life
        segmentBytes = options.segmentBytes
        bound = max(2, options.logMapBytes / options.segmentBytes)
    }

    /// Registers the segment files that the node found on disk at startup.
    func add(_ entries: [Kept], numbers: [Int], counter: UInt32) {
        work.withLock { work in
            work.entries += entries
            work.numbers.formUnion(numbers)
            work.counter = max(work.counter, counter)
        }
    }

    /// Returns the ID (generation) for the next use of a segment file, which is higher than all
    /// earlier ones.
    func nextGeneration() throws(StorageError) -> UInt64 {
        let random = UInt32(truncatingIfNeeded: try randomBits())
        let counter = work.withLock { work -> UInt32? in
            guard work.counter < .max else { return nil }
            work.counter += 1
            return work.counter
        }
        guard let counter else { throw .unsupported("the log was begun 2^32 times") }
        return UInt64(counter) << 32 | UInt64(random)
    }

    /// Returns a segment that can be reused, or creates one if there is none.
    func takeFree() throws(StorageError) -> SegmentFile {
        let free = work.withLock { work -> SegmentFile? in
            work.removeLost()
            return work.free.map { work.entries[$0].file }
        }
        if let free { return free }
        return try create()
    }

    /// Creates a spare segment if none is free, so that the log writer need not wait for one.
    func prepare() throws(StorageError) {
        let isDue = work.withLock { !$0.entries.isEmpty && $0.free == nil }
        if isDue { _ = try create() }
    }

    private func create() throws(StorageError) -> SegmentFile {
        let bound = bound
        let number = work.withLock { work -> Int? in
            let number = (1...bound).first { !work.numbers.contains($0) }
            if let number { work.numbers.insert(number) }
            return number
        }
        guard let number else { throw .full }
        do throws(StorageError) {
            let file = try SegmentFile.create(directory, number, byteCount: segmentBytes)
            work.withLock { $0.entries.append(Kept(file: file)) }
            return file
        } catch {
            _ = work.withLock { $0.numbers.remove(number) }
            throw error
        }
    }

    /// Records that a segment's header was flushed, which makes this segment the newest.
    func began(_ file: SegmentFile, _ head: SegmentHead) {
        set(Kept(file: file, generation: head.generation, last: head.after, end: Sector.perBlock))
    }

    /// Records that a group of records was flushed; `committed` is the log number of its last
    /// change, if it has one.
    func wrote(_ entry: Kept, committed: UInt64?) {
        set(entry)
        if let committed { work.withLock { $0.committed = committed } }
    }

    private func set(_ entry: Kept) {
        work.withLock { work in
            let at = work.entries.firstIndex { $0.file === entry.file }
            if let at { work.entries[at] = entry }
        }
    }

    /// Records that all changes up to `watermark` are committed to state.mdb.
    func free(through watermark: UInt64) {
        work.withLock { $0.watermark = max($0.watermark, watermark) }
    }

    /// Whether every change committed to the log has a log number of at most `watermark`, so that a
    /// database merged up to that number is up to date.
    func isShown(through watermark: UInt64) -> Bool {
        work.withLock { $0.committed <= watermark }
    }

    /// Returns the oldest segment that has records after the log number `after`, and whether it is
    /// the last such segment.
    func next(after: UInt64) -> (entry: Kept?, isLast: Bool) {
        work.withLock { work in
            let rest = work.entries.filter { $0.generation > 0 && $0.last > after }
            return (rest.min { $0.generation < $1.generation }, rest.count <= 1)
        }
    }

    /// Reads the records above `after` from the segment that `next(after:)` returned.
    func page(
        _ next: (entry: Kept?, isLast: Bool),
        after: UInt64
    ) throws(StorageError) -> LogPage {
        var page = LogPage(through: after)
        page.isLast = next.isLast
        guard let entry = next.entry else { return page }
        var walk = SegmentWalk(after: after, store, segmentBytes: 0)
        try entry.file.read(entry.end * Sector.byteCount).withSpan { bytes in
            let survey = SegmentSurvey(bytes, file: entry.file.number, store)
            let step = SegmentStep(survey: survey, until: entry.last, isNewest: true)
            if walk.enters(step) { walk.read(step, bytes) { page.take($0, $1) } }
        }
        page.through = max(walk.last, entry.last)
        page.missingCount = walk.lostCount + (page.through - walk.last)
        return page
    }
}
