// Starts the disk reads for pages that a reader is about to need.
//
// The kernel's read-ahead is off (Mapping.swift): neighbours in the file are rarely neighbours in a
// table, so a lookup would read hundreds of pages to use one. A reader that needs many pages finds
// their numbers in the table's branch pages instead, and the disk reads them in parallel.
//
// All of this is advice. It reads with pread, ignores what it cannot parse, and changes no result.

internal import CLMDB
internal import Glibc
internal import Suppression
internal import Synchronization

/// Tells whether prefetching is worth its system calls; with cached files it is not.
package enum DiskReads {
    private static let count: Atomic<Int> = Atomic<Int>(0)
    private static let nextCheckNanos: Atomic<UInt64> = Atomic<UInt64>(0)
    private static let recentUntilNanos: Atomic<UInt64> = Atomic<UInt64>(0)

    /// Whether this process has just read from a disk.
    package static var areRecent: Bool {
        let now: UInt64 = monotonicNanoseconds()
        if now >= nextCheckNanos.load(ordering: .relaxed) {
            nextCheckNanos.store(now + Limits.diskReadsCheckNanos, ordering: .relaxed)
            let found: Int = quell_disk_reads()
            if count.exchange(found, ordering: .relaxed) != found {
                recentUntilNanos.store(now + Limits.diskReadsRecentNanos, ordering: .relaxed)
            }
        }
        return now < recentUntilNanos.load(ordering: .relaxed)
    }
}

/// Prefetches for one cursor.
final class Prefetcher {
    /// Also reads the pages around each leaf, unless it has done so before in this file.
    var warmsFile: Bool = false

    private let file: PageFile?
    private let table: String
    private let pageBytes: UInt
    /// The last two pages of memory that held a key; a changed leaf can lie across both.
    private var recent: (UInt, UInt) = (0, 0)
    /// The leaves that the cursor has entered since its last seek.
    private var enteredCount: Int = 0
    /// The leaves after the cursor's that have been requested.
    private var aheadCount: Int = 0
    private var hasRequestedValues: Bool = false

    init(_ file: PageFile?, _ table: Table) {
        self.file = file
        self.table = table.name
        pageBytes = UInt(file?.pageBytes ?? 1)
    }

    /// Calls mdb_cursor_get, and requests more leaves the longer the cursor moves forward.
    func move(
        _ cursor: OpaquePointer,
        _ key: inout MDB_val,
        _ value: inout MDB_val,
        _ operation: MDB_cursor_op
    ) -> Int32 {
        let code: Int32 = unsafe mdb_cursor_get(cursor, &key, &value, operation)
        guard code == 0 else { return code }
        let page: UInt = unsafe UInt(bitPattern: key.mv_data) & ~(pageBytes - 1)
        guard operation == MDB_NEXT else {
            (recent, enteredCount, aheadCount, hasRequestedValues) = ((page, page), 0, 0, false)
            return code
        }
        if page != recent.0, page != recent.1 {
            recent = (page, recent.0)
            unsafe enterLeaf(cursor, key)
        }
        if unsafe value.mv_size > Int(pageBytes / 2), !hasRequestedValues {
            hasRequestedValues = true
            if DiskReads.areRecent, let bytes = unsafe Prefetcher.copy(key) {
                var tree: TreeSearch? = unsafe search(cursor)
                if let leaf = tree?.leaves(from: bytes, count: 1).first {
                    file?.prefetchValues(of: TreePage(file?.read(leaf)), from: bytes)
                }
            }
        }
        return code
    }

    /// Requests the leaves in which the keys are, or would be.
    func prefetch(_ cursor: OpaquePointer, keys: () -> [[UInt8]]) {
        guard DiskReads.areRecent, var tree = unsafe search(cursor) else { return }
        var leaves: [Int] = []
        for key in keys() { leaves += tree.leaves(from: key, count: 1) }
        file?.prefetch(leaves)
    }

    private func enterLeaf(_ cursor: OpaquePointer, _ key: MDB_val) {
        enteredCount += 1
        aheadCount = max(0, aheadCount - 1)
        hasRequestedValues = false
        // The rows of one recipient can cross into a second leaf; that is not a long walk yet.
        let wanted: Int = min(Limits.prefetchGrowth * (enteredCount - 1), Limits.prefetchPagesCount)
        guard 2 * aheadCount < wanted, DiskReads.areRecent, let file else { return }
        defer { aheadCount = wanted }
        guard let bytes = unsafe Prefetcher.copy(key), var tree = unsafe search(cursor) else {
            return
        }
        let leaves = Array(tree.leaves(from: bytes, count: 1 + wanted).dropFirst(1 + aheadCount))
        file.prefetch(warmsFile ? leaves + file.newNeighbours(of: leaves) : leaves)
    }

    /// Nil if the key's length is corrupt.
    private static func copy(_ key: MDB_val) -> [UInt8]? {
        guard unsafe key.mv_size <= Limits.prefetchKeyBytes else { return nil }
        return unsafe Array(UnsafeBufferPointer<UInt8>(key))
    }

    /// The table as it was last committed before the cursor's transaction.
    private func search(_ cursor: OpaquePointer) -> TreeSearch? {
        guard let file else { return nil }
        var value = unsafe MDB_val()
        let code: Int32 = unsafe Array(table.utf8).withUnsafeBytes { bytes -> Int32 in
            var name = unsafe MDB_val(bytes)
            return unsafe mdb_get(mdb_cursor_txn(cursor), Table.main.dbi, &name, &value)
        }
        guard code == 0, unsafe value.mv_size == TreeRoot.byteCount else { return nil }
        let bytes: [UInt8] = unsafe Array(UnsafeBufferPointer<UInt8>(value))
        return TreeSearch(file, TreeRoot(bytes, at: 0))
    }
}

/// Finds the numbers of leaves without reading them.
struct TreeSearch {
    private let file: PageFile
    private let root: TreeRoot
    /// The branch page that was last read at each level.
    private var branches: [BranchPage?]

    init?(_ file: PageFile, _ root: TreeRoot) {
        guard (1...Limits.treeLevelsCount).contains(root.depth) else { return nil }
        self.file = file
        self.root = root
        branches = Array(repeating: nil, count: root.depth + 1)
    }

    /// The leaf of a key and those that follow it; fewer at the table's end or at a damaged page.
    mutating func leaves(from key: [UInt8], count: Int) -> [Int] {
        var found: [Int] = []
        _ = collect(root.page, level: root.depth, from: key, count: count, into: &found)
        return found
    }

    /// Returns whether the search goes on.
    private mutating func collect(
        _ number: Int,
        level: Int,
        from key: [UInt8],
        count: Int,
        into found: inout [Int]
    ) -> Bool {
        guard level > 1 else {
            found.append(number)
            return found.count < count
        }
        if branches[level]?.number != number { branches[level] = BranchPage(file.read(number)) }
        guard let page = branches[level] else { return false }
        for at in (found.isEmpty ? page.position(of: key) : 0)..<page.childrenCount {
            guard let child = page.child(at),
                collect(child.page, level: level - 1, from: key, count: count, into: &found)
            else { return false }
        }
        return true
    }
}

/// A branch page that is parsed on demand; `TreePage` takes ten times as long to verify all of it.
private struct BranchPage {
    private let bytes: [UInt8]
    let number: Int
    let childrenCount: Int

    init?(_ bytes: [UInt8]?) {
        guard let bytes, bytes.littleEndian(at: 10, width: 2) == 1 else { return nil }
        let end: Int = bytes.littleEndian(at: 12, width: 2)
        guard end >= TreePage.headerBytes + 2, end <= bytes.count else { return nil }
        self.bytes = bytes
        number = bytes.littleEndian(at: 0, width: 8)
        childrenCount = (end - TreePage.headerBytes) / 2
    }

    /// A child's page and lowest key; the first child has no such key.
    func child(_ position: Int) -> (page: Int, key: ArraySlice<UInt8>)? {
        let at: Int = bytes.littleEndian(at: TreePage.headerBytes + 2 * position, width: 2)
        guard at + 8 <= bytes.count else { return nil }
        let end: Int = at + 8 + bytes.littleEndian(at: at + 6, width: 2)
        guard end <= bytes.count else { return nil }
        return (bytes.littleEndian(at: at, width: 6), bytes[(at + 8)..<end])
    }

    /// The position of the child that covers a key.
    func position(of key: [UInt8]) -> Int {
        var (low, high): (Int, Int) = (0, childrenCount)
        while high - low > 1 {
            let middle: Int = (low + high) / 2
            guard let lowest = child(middle)?.key else { break }
            if key.lexicographicallyPrecedes(lowest) { high = middle } else { low = middle }
        }
        return low
    }
}

extension PageFile {
    /// Requests the overflow pages of a leaf's rows, from a key on.
    func prefetchValues(of leaf: TreePage?, from key: [UInt8] = []) {
        guard let leaf, leaf.isLeaf else { return }
        var pages: [Int] = []
        for entry in leaf.entries where entry.flags == 1 && entry.number <= Limits.markMostBytes {
            guard !leaf.bytes[entry.key].lexicographicallyPrecedes(key) else { continue }
            let first: Int = leaf.bytes.littleEndian(at: entry.key.upperBound, width: 6)
            pages += first...(first + (TreePage.headerBytes + entry.number - 1) / pageBytes)
            if pages.count >= Limits.prefetchValuePagesCount { break }
        }
        prefetch(pages)
    }
}
