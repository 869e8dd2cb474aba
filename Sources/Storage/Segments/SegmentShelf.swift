// The segments of a data directory: which are in use, up to where, and which may be written over.
//
//     log writer      begins a segment, and says how far each group has brought it
//     checkpointer    reads what was not handed over, frees what the marks show, keeps a spare
//
// A segment is free once the state's committed watermark covers it, but for the newest: until a
// later head is flushed, that alone knows how far the numbers have come.

internal import Glibc
internal import Suppression
internal import Synchronization

/// All segments, shared by both threads of the store.
final class SegmentShelf: Sendable {
    /// A segment and what it is used for.
    struct Kept {
        let file: SegmentFile
        /// 0 when nothing in it counts.
        var generation: UInt64 = 0
        /// The last number that it accounts for.
        var last: UInt64 = 0
        /// Sectors that were written and flushed.
        var end = 0
    }

    private struct Work {
        var entries: [Kept] = []
        /// Numbers of files that exist, or are being made.
        var numbers: Set<Int> = []
        /// The counter of the newest generation that any segment has seen.
        var counter: UInt32 = 0
        /// What the marks show.
        var watermark: UInt64 = 0
        /// The last change that was committed here; gaps do not count.
        var committed: UInt64 = 0

        /// A segment that may be written over.
        var free: Int? {
            let newest = entries.max { $0.generation < $1.generation }?.generation ?? 0
            return entries.indices.first { at in
                let entry = entries[at]
                return entry.generation == 0
                    || entry.generation != newest && entry.last <= watermark
            }
        }
    }

    let directory: String
    /// Of this data directory; keys every sum.
    let store: UInt64
    /// The present one; every head names it.
    let life: UInt64
    let segmentBytes: Int
    /// Segments at most.
    let bound: Int
    private let work = Mutex(Work())

    /// An empty shelf.
    init(_ directory: String, store: UInt64, life: UInt64, _ options: StoreOptions) {
        precondition(options.segmentBytes % Sector.blockBytes == 0)
        self.directory = directory
        self.store = store
        self.life = life
        segmentBytes = options.segmentBytes
        bound = max(2, options.logMapBytes / options.segmentBytes)
    }

    /// Takes in what the last life left.
    func add(_ entries: [Kept], numbers: [Int], counter: UInt32) {
        work.withLock { work in
            work.entries += entries
            work.numbers.formUnion(numbers)
            work.counter = max(work.counter, counter)
        }
    }

    /// A generation above all before it.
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

    /// A segment to write over, made when there is none.
    func takeFree() throws(StorageError) -> SegmentFile {
        let free = work.withLock { work in work.free.map { work.entries[$0].file } }
        if let free { return free }
        return try create()
    }

    /// Makes a spare when nothing is free, so that the log writer need not wait for one.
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

    /// A head was flushed: this segment is the newest.
    func began(_ file: SegmentFile, _ head: SegmentHead) {
        set(Kept(file: file, generation: head.generation, last: head.after, end: Sector.perBlock))
    }

    /// A group was flushed; `committed` is the last change in it, if there is one.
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

    /// The marks show all up to here, and that is committed.
    func free(through watermark: UInt64) {
        work.withLock { $0.watermark = max($0.watermark, watermark) }
    }

    /// Whether the marks show every change.
    func isShown(through watermark: UInt64) -> Bool {
        work.withLock { $0.committed <= watermark }
    }

    /// The first segment that has anything above `after`, and whether it is the only one.
    func next(after: UInt64) -> (entry: Kept?, isLast: Bool) {
        work.withLock { work in
            let rest = work.entries.filter { $0.generation > 0 && $0.last > after }
            return (rest.min { $0.generation < $1.generation }, rest.count <= 1)
        }
    }

    /// Reads the rest of a segment above `after`.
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
