// Reads the pages of an LMDB 0.9 file without LMDB, which trusts them and crashes on a bad one.
//
// Pages are read with pread, so a truncated file or a bad sector raises no signal, and every offset
// is checked before it is used. The layouts are MDB_meta, MDB_db, MDB_page and MDB_node of mdb.c,
// on a little-endian 64-bit machine.

internal import Glibc
internal import Suppression
internal import Synchronization

extension [UInt8] {
    /// A little-endian number; one of 2^63 or more is negative.
    func littleEndian(at offset: Int, width: Int) -> Int {
        var (value, at): (Int, Int) = (0, offset + width)
        while at > offset {
            at -= 1
            value = value << 8 | Int(self[at])
        }
        return value
    }
}

/// The description of one B-tree.
struct TreeRoot {
    static let byteCount: Int = 48

    let flags: Int
    let depth: Int
    let rowsCount: Int
    /// The number of the root page; -1 for an empty tree.
    let page: Int

    init(_ bytes: [UInt8], at offset: Int) {
        flags = bytes.littleEndian(at: offset + 4, width: 2)
        depth = bytes.littleEndian(at: offset + 6, width: 2)
        rowsCount = bytes.littleEndian(at: offset + 32, width: 8)
        page = bytes.littleEndian(at: offset + 40, width: 8)
    }
}

/// Page 0 or 1 of a file; they describe the last two commits.
struct FileHeader {
    static let byteCount: Int = 152

    let pageBytes: Int
    let freeList: TreeRoot
    let tableList: TreeRoot
    let lastPage: Int
    let commit: Int

    init?(_ bytes: [UInt8]?) {
        guard let bytes, bytes[10] == 8, bytes.littleEndian(at: 16, width: 4) == 0xBEEF_C0DE
        else { return nil }
        pageBytes = bytes.littleEndian(at: 40, width: 4)
        freeList = TreeRoot(bytes, at: 40)
        tableList = TreeRoot(bytes, at: 88)
        lastPage = bytes.littleEndian(at: 136, width: 8)
        commit = bytes.littleEndian(at: 144, width: 8)
        guard PageFile.pageSizes.contains(pageBytes), lastPage > 0,
            lastPage <= Limits.stateMapBytes / pageBytes
        else { return nil }
    }
}

/// A branch or leaf page whose entries all lie within it.
struct TreePage {
    static let headerBytes: Int = 16

    struct Entry {
        let key: Range<Int>
        /// In a branch, the number of the child page; in a leaf, the length of the value.
        let number: Int
        /// In a leaf: 1 if the value is on overflow pages, 2 if it describes a table, else 0.
        let flags: Int
    }

    let bytes: [UInt8]
    let isLeaf: Bool
    private(set) var entries: [Entry] = []
    /// Whether every entry could be read, and they fill exactly the used part of the page.
    private(set) var isComplete: Bool = false

    /// The number that the page was written under.
    var number: Int { bytes.littleEndian(at: 0, width: 8) }

    init?(_ bytes: [UInt8]?) {
        guard let bytes else { return nil }
        let kind: Int = bytes.littleEndian(at: 10, width: 2)
        let lower: Int = bytes.littleEndian(at: 12, width: 2)
        let upper: Int = bytes.littleEndian(at: 14, width: 2)
        guard kind == 1 || kind == 2, lower > TreePage.headerBytes, lower % 2 == 0, lower <= upper,
            upper <= bytes.count
        else { return nil }
        self.bytes = bytes
        isLeaf = kind == 2
        var usedBytes: Int = 0
        for slot in stride(from: TreePage.headerBytes, to: lower, by: 2) {
            let at: Int = bytes.littleEndian(at: slot, width: 2)
            guard at >= upper, at + 8 <= bytes.count else { continue }
            let number: Int = bytes.littleEndian(at: at, width: isLeaf ? 4 : 6)
            let flags: Int = isLeaf ? bytes.littleEndian(at: at + 4, width: 2) : 0
            let keyEnd: Int = at + 8 + bytes.littleEndian(at: at + 6, width: 2)
            let end: Int = keyEnd + (!isLeaf ? 0 : flags == 1 ? 8 : number)
            guard end <= bytes.count, flags <= 2 else { continue }
            entries.append(Entry(key: (at + 8)..<keyEnd, number: number, flags: flags))
            usedBytes += (end - at + 1) & ~1
        }
        isComplete =
            usedBytes == bytes.count - upper && TreePage.headerBytes + 2 * entries.count == lower
    }
}

/// A key and its value, copied from a leaf.
struct PageRow {
    let key: [UInt8]
    /// With its checksum.
    let value: [UInt8]
    /// The overflow pages that hold the value.
    var pages: Range<Int> = 0..<0

    var hasValidChecksum: Bool {
        let (key, value, count) = (key, value, value.count - 8)
        guard count >= 0 else { return false }
        let expected: UInt64 = SipHash.checksum.hash(key.span, then: value.span, count: count)
        return value.span.word(at: count) == expected
    }

    /// The row for the decoders of values; nil if its checksum is wrong.
    var unsealed: Unsealed? {
        let (key, value) = (key, value)
        var buffer = Unsealed()
        do { try buffer.open(key: key.span, value: value.span) } catch { return nil }
        return buffer
    }
}

/// An LMDB file, opened only for reading.
final class PageFile: Sendable {
    static let pageSizes: [Int] = [4_096, 8_192, 16_384, 32_768]

    let name: String
    let pageBytes: Int
    private let descriptor: Int32
    /// The blocks that `newNeighbours` has returned.
    private let warmedBlocks: Mutex<Set<Int>> = Mutex([])

    /// Returns nil if the file is missing or empty; LMDB then creates it.
    static func open(_ name: String, in directory: String) throws(StorageError) -> PageFile? {
        try open(path: directory + "/" + name, name: name)
    }

    /// The same for a whole path; findings use `name`.
    static func open(path: String, name: String) throws(StorageError) -> PageFile? {
        let descriptor: Int32 = unsafe Glibc.open(path, O_RDONLY | O_CLOEXEC)
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw systemError("open", path: path) }
        _ = posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM)  // advice only
        let file = PageFile(name, descriptor)
        return file.byteCount > 0 ? file : nil
    }

    private init(_ name: String, _ descriptor: Int32) {
        self.name = name
        self.descriptor = descriptor
        let headers: [FileHeader] = ([0] + PageFile.pageSizes).compactMap {
            FileHeader(PageFile.read(descriptor, at: $0, count: FileHeader.byteCount))
        }
        pageBytes = headers.first?.pageBytes ?? Int(getpagesize())
    }

    deinit { close(descriptor) }

    var byteCount: Int { lseek(descriptor, 0, SEEK_END) }

    /// The intact headers, the newest first; an undamaged file has two.
    var headers: [FileHeader] {
        var found: [FileHeader] = []
        for number in 0...1 {
            guard let header = FileHeader(read(number)), header.pageBytes == pageBytes,
                header.commit == 0 || header.commit & 1 == number
            else { continue }
            found.append(header)
        }
        return found.sorted { $0.commit > $1.commit }
    }

    /// Reads a page; nil if the disk cannot return it.
    func read(_ number: Int) -> [UInt8]? {
        guard number >= 0, number <= Limits.stateMapBytes / pageBytes else { return nil }
        return PageFile.read(descriptor, at: number * pageBytes, count: pageBytes)
    }

    /// Starts reading pages into the page cache, and does not wait for them.
    func prefetch(_ numbers: [Int]) {
        let lastPage: Int = Limits.stateMapBytes / pageBytes
        var rest: ArraySlice<Int> = numbers.filter { $0 >= 0 && $0 <= lastPage }.sorted()[...]
        while let first = rest.popFirst() {
            var last: Int = first
            while let next = rest.first, next <= last + 1, next < first + blockPagesCount {
                last = rest.removeFirst()
            }
            let bytes: Int = (last + 1 - first) * pageBytes
            _ = posix_fadvise(descriptor, first * pageBytes, bytes, POSIX_FADV_WILLNEED)
        }
    }

    /// All pages of the blocks that contain these pages.
    ///
    /// Each block is returned once, so a file that is larger than memory is not read many times.
    func newNeighbours(of numbers: [Int]) -> [Int] {
        let count: Int = blockPagesCount
        let blocks: [Int] = warmedBlocks.withLock { warmed in
            numbers.map { $0 / count }.filter { warmed.insert($0).inserted }
        }
        return blocks.flatMap { ($0 * count)..<(($0 + 1) * count) }
    }

    private var blockPagesCount: Int { max(1, Limits.prefetchBlockBytes / pageBytes) }

    /// Copies an entry of a leaf; nil if its overflow pages are damaged.
    func row(_ entry: TreePage.Entry, of page: TreePage) -> PageRow? {
        let (key, at): ([UInt8], Int) = (Array(page.bytes[entry.key]), entry.key.upperBound)
        guard entry.flags == 1 else {
            return PageRow(key: key, value: Array(page.bytes[at..<(at + entry.number)]))
        }
        let first: Int = page.bytes.littleEndian(at: at, width: 8)
        guard let head = read(first), head.littleEndian(at: 0, width: 8) == first,
            head.littleEndian(at: 10, width: 2) == 4
        else { return nil }
        let end: Int = first + head.littleEndian(at: 12, width: 4)
        let start: Int = first * pageBytes + TreePage.headerBytes
        guard start + entry.number <= end * pageBytes, end * pageBytes <= byteCount,
            let value = PageFile.read(descriptor, at: start, count: entry.number)
        else { return nil }
        return PageRow(key: key, value: value, pages: first..<end)
    }

    private static func read(_ descriptor: Int32, at offset: Int, count: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        let found: Int = unsafe pread(descriptor, &bytes, count, offset)
        return found == count ? bytes : nil
    }
}
