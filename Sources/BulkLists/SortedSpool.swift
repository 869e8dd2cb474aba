// Sorts any number of entries by key in little memory: an external merge sort.
//
//     entries ──► 4 MiB, sorted ──► a run in a nameless file ──► all runs, merged through a heap
//
// An entry in a run is key u128 | length u32 | bytes. Entries with equal keys keep their order.
// A single run needs no file, and runs that the file cannot take stay in memory.

import CommandSupport
import Scratch
import Suppression

/// Takes entries, and then becomes a `SortedEntries`.
struct SortedSpool {
    /// Bytes of a run: ten million entries of 100 bytes make 240 runs.
    private static let runBytes: Int = 4 << 20
    /// Bytes of each run that are in memory while the runs are merged.
    fileprivate static let readBytes: Int = 16 << 10
    fileprivate static let headerBytes: Int = 20

    private var bytes: [UInt8] = []
    private var entries: [(key: UInt128, place: Range<Int>)] = []
    private var runs: [SortedRun] = []
    private var file: SpoolFile?
    private var hasFailed: Bool = false

    /// Adds the entry that `body` writes.
    @inline(__always)
    mutating func add(key: UInt128, atMost count: Int, _ body: (inout ByteWriter) -> Void) {
        let start: Int = bytes.count
        bytes.append(atMost: count, body)
        entries.append((key, start..<bytes.count))
        if bytes.count + entries.count * Self.headerBytes >= Self.runBytes { spill() }
    }

    /// Returns the entries in order, and leaves the spool empty.
    mutating func finish() -> SortedEntries {
        defer { self = SortedSpool() }
        let last: SortedRun = SortedRun(bytes: sorted())
        return SortedEntries(runs + [last], in: file)
    }

    private mutating func spill() {
        let run: [UInt8] = sorted()
        guard !hasFailed else { return runs.append(SortedRun(bytes: run)) }
        do throws(Failure) {
            let open: SpoolFile
            if let file { open = file } else { open = try SpoolFile() }
            file = open
            try open.append(run)
            runs.append(SortedRun(unread: open.bytesCount - run.count..<open.bytesCount))
        } catch {
            note("warning: \(error); the command uses memory instead")
            hasFailed = true
            runs.append(SortedRun(bytes: run))
        }
    }

    private mutating func sorted() -> [UInt8] {
        entries.sort { $0.key < $1.key }
        var run: [UInt8] = []
        run.append(atMost: bytes.count + entries.count * Self.headerBytes) { [bytes, entries] out in
            for (key, place) in entries {
                out.put(littleEndian: key)
                out.put(littleEndian: UInt32(place.count))
                out.put(bytes.span.extracting(place))
            }
        }
        bytes.removeAll(keepingCapacity: true)
        entries.removeAll(keepingCapacity: true)
        return run
    }
}

/// Sorted entries: some in memory, and the rest in the file.
private struct SortedRun {
    var bytes: [UInt8] = []
    var unread: Range<Int> = 0..<0
    /// Where the bytes of the current entry are.
    var entry: Range<Int> = 0..<0

    /// Moves to the next entry, and returns its key; nil after the last.
    mutating func advance(in file: SpoolFile?) throws(Failure) -> UInt128? {
        while true {
            let start: Int = entry.upperBound + SortedSpool.headerBytes
            if start <= bytes.count {
                let key: UInt128 = bytes.span.number(at: entry.upperBound)
                let end: Int = start + Int(bytes.span.number(at: start - 4) as UInt32)
                if end <= bytes.count {
                    entry = start..<end
                    return key
                }
            }
            guard let file, !unread.isEmpty else { return nil }
            bytes.removeFirst(entry.upperBound)
            let count: Int = SortedSpool.readBytes
            bytes += try file.read(unread.prefix(count))
            (entry, unread) = (0..<0, unread.dropFirst(count))
        }
    }
}

/// Reads the entries of a `SortedSpool` once.
struct SortedEntries {
    private let file: SpoolFile?
    private var runs: [SortedRun]
    /// The current key of each unfinished run; the smallest is first.
    private var heap: [(key: UInt128, run: Int)] = []
    private var hasBegun: Bool = false

    fileprivate init(_ runs: [SortedRun], in file: SpoolFile?) {
        self.runs = runs
        self.file = file
    }

    /// Moves to the next entry, and returns its key; nil after the last.
    mutating func next() throws(Failure) -> UInt128? {
        if !hasBegun {
            hasBegun = true
            for run in runs.indices {
                if let key = try runs[run].advance(in: file) { heap.append((key, run)) }
            }
            heap.sort(by: <)
        } else if let run = heap.first?.run {
            if let key = try runs[run].advance(in: file) {
                sink((key, run))
            } else if let last = heap.popLast(), !heap.isEmpty {
                sink(last)
            }
        }
        return heap.first?.key
    }

    /// Lends the bytes of the current entry.
    @inline(__always)
    func withEntry(_ body: (Span<UInt8>) -> Void) {
        let run: SortedRun = runs[heap[0].run]
        body(run.bytes.span.extracting(run.entry))
    }

    /// Replaces the heap's first element.
    private mutating func sink(_ moved: (key: UInt128, run: Int)) {
        var at: Int = 0
        while 2 * at + 1 < heap.count {
            var child: Int = 2 * at + 1
            if child + 1 < heap.count, heap[child + 1] < heap[child] { child += 1 }
            guard heap[child] < moved else { break }
            heap[at] = heap[child]
            at = child
        }
        heap[at] = moved
    }
}

extension Span<UInt8> {
    /// What `ByteWriter.put(littleEndian:)` wrote at this offset.
    @inline(__always)
    func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number {
        Number(
            littleEndian: unsafe bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: Number.self)
        )
    }
}
