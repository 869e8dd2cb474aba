// Verifies every B-tree of one commit of an LMDB file.
//
//     zeroed, truncated, swapped   the page cannot be read, or has another number or kind
//     stale                        its keys do not belong there, the table has another number of
//                                  rows, or it leads to a page that is free or used twice
//
// A stale leaf with the right keys and older values passes. The digests of the records and of the
// settings find those, and so do TableSums.swift and repair.

internal import Suppression

/// What the verification of one file found.
struct PageFindings {
    let file: String
    /// The tables with a damaged page, which LMDB must not read.
    var damaged: Set<String> = []
    /// For each table, the rows with a wrong checksum or position; LMDB can read these safely.
    var corruptRows: [String: Int] = [:]

    /// Whether a disposable table has a fault.
    var needsRebuild: Bool { damaged.union(corruptRows.keys).contains(where: isDisposable) }

    /// Whether a damaged page held rows that the node cannot do without.
    var hasLoss: Bool { !damaged.allSatisfy(isDisposable) }

    var text: String { "\(file) has damaged pages (\(damaged.sorted().joined(separator: ", ")))" }

    var error: StorageError { .corrupt(text) }

    func isDisposable(_ table: String) -> Bool { TableRule.of(table, in: file).isDisposable }
}

/// A set of page numbers, with one bit for each page of a file.
struct PageSet {
    private var words: [UInt64]
    private let lastPage: Int

    init(lastPage: Int) {
        self.lastPage = lastPage
        words = [UInt64](repeating: 0, count: lastPage / 64 + 1)
    }

    func contains(_ page: Int) -> Bool {
        page >= 0 && page <= lastPage && words[page / 64] >> UInt64(page % 64) & 1 == 1
    }

    /// Returns false if the page is already in the set, or the file has no such page.
    mutating func insert(_ page: Int) -> Bool {
        guard page >= 2, page <= lastPage, !contains(page) else { return false }
        words[page / 64] |= 1 << UInt64(page % 64)
        return true
    }

    func overlaps(_ other: PageSet) -> Bool { zip(words, other.words).contains { $0 & $1 != 0 } }
}

/// One walk over the pages of a commit.
struct PageWalk {
    /// The names under which LMDB's own structures appear in the findings.
    static let freeList: String = "list of free pages"
    static let tableList: String = "list of tables"

    /// Where an interrupted walk continues: a table, and the index of the child at each level.
    struct Position {
        let table: String
        var path: [Int] = []
    }

    /// The keys that a page may have; `end` is excluded.
    private struct KeyRange {
        var start: [UInt8] = []
        var end: [UInt8]?

        func contains(_ key: [UInt8]) -> Bool {
            !key.lexicographicallyPrecedes(start)
                && end.map { key.lexicographicallyPrecedes($0) } ?? true
        }
    }

    let file: PageFile
    private let header: FileHeader?
    private var used: PageSet
    private var meta: [String: PageRow] = [:]
    /// The sum of the checksums in the table that is being read.
    private var sum: UInt64 = 0
    private(set) var free: PageSet
    private(set) var findings: PageFindings
    private(set) var tables: [String: TreeRoot] = [:]
    private(set) var rowsCount: Int = 0
    /// The pages that the walk has read, including those of large values.
    private(set) var pagesCount: Int = 0
    /// Set when the walk was interrupted.
    private(set) var next: Position?
    /// Called before each leaf with `pagesCount`; true interrupts the walk.
    var stops: (Int) -> Bool = { _ in false }
    /// Receives each intact row that the walk reaches, with the name of its table.
    var take: ((String, PageRow) -> Void)?

    /// Reads the list of tables; pass `headers` for a file that is being written.
    init(_ file: PageFile, headers: [FileHeader]? = nil) {
        let headers: [FileHeader] = headers ?? file.headers
        self.file = file
        header = headers.first
        used = PageSet(lastPage: headers.first?.lastPage ?? 1)
        free = used
        findings = PageFindings(file: file.name)
        if headers.count < 2 { findings.damaged.insert(PageWalk.tableList) }
        if let header { read(PageWalk.tableList, header.tableList) }
    }

    /// Verifies a whole file that no process writes.
    static func verify(_ file: PageFile) -> PageFindings {
        var walk = PageWalk(file)
        walk.run()
        return walk.findings
    }

    /// Reads the tables in the order of their names, and the list of free pages.
    mutating func run(from position: Position? = nil) {
        var reader: PageWalk = self
        meta = reader.readMeta()
        for (name, root) in tables.sorted(by: { $0.key < $1.key })
        where next == nil && name >= position?.table ?? "" {
            read(name, root, from: name == position?.table ? position?.path ?? [] : [])
        }
        guard let header, next == nil else { return }
        stops = { _ in false }
        read(PageWalk.freeList, header.freeList)
        // Either the list or some table is stale, and nothing shows which.
        if findings.damaged != [PageWalk.freeList], free.overlaps(used) {
            findings.damaged.insert(PageWalk.tableList)
        }
    }

    /// Returns the intact rows of the table `meta`; the walk cannot be used afterwards.
    mutating func readMeta() -> [String: PageRow] {
        var rows: [String: PageRow] = [:]
        stops = { _ in false }
        take = { _, row in rows[String(decoding: row.key, as: UTF8.self)] = row }
        if let root = tables["meta"] { read("meta", root) }
        return rows
    }

    /// Whether the node finds wrong rows in `registers` by their sum, and fetches them again.
    private var mendsSettings: Bool { meta[MetaName.settingsSum.rawValue] != nil }

    /// Reads one tree; its number of rows is compared only if the walk has seen them all.
    mutating func read(_ table: String, _ root: TreeRoot, from path: [Int] = []) {
        let before: Int = rowsCount
        sum = 0
        var isIntact: Bool = root.flags == 0 || table == PageWalk.freeList
        if root.page != -1 {
            isIntact = visit(root.page, of: table, root.depth, KeyRange(), path[...]) && isIntact
        }
        let isWhole: Bool = next == nil && path.allSatisfy { $0 == 0 }
        if isWhole, findings.corruptRows[table] == nil, let name = TableSum.names[table],
            let stored: [UInt8] = meta[name.rawValue]?.value
        {
            let expected: UInt64 = stored.span.word(at: 0)
            if expected != sum { isIntact = false }
        }
        guard !isIntact || isWhole && rowsCount - before != root.rowsCount else { return }
        if isIntact, table == "registers", mendsSettings {
            findings.corruptRows[table, default: 0] += 1
        } else {
            findings.damaged.insert(table)
        }
    }

    /// Returns whether the page and all pages below it are intact.
    private mutating func visit(
        _ number: Int,
        of table: String,
        _ level: Int,
        _ range: KeyRange,
        _ path: ArraySlice<Int>
    ) -> Bool {
        if level == 1, stops(pagesCount) {
            next = Position(table: table)
            return true
        }
        guard (1...Limits.treeLevelsCount).contains(level), used.insert(number),
            let page = TreePage(file.read(number)), page.number == number, page.isComplete,
            page.isLeaf == (level == 1)
        else { return false }
        pagesCount += 1
        if DiskReads.areRecent {
            file.prefetchValues(of: page)
            if level == 2 { file.prefetch(page.entries.dropFirst(path.first ?? 0).map(\.number)) }
        }
        if page.isLeaf { return visit(leaf: page, of: table, range) }
        var isIntact: Bool = true
        for at in page.entries.indices.dropFirst(path.first ?? 0) where next == nil {
            var below: KeyRange = range
            if at > 0 { below.start = Array(page.bytes[page.entries[at].key]) }
            if at + 1 < page.entries.count {
                below.end = Array(page.bytes[page.entries[at + 1].key])
            }
            let rest: ArraySlice<Int> = at == path.first ? path.dropFirst() : []
            if !visit(page.entries[at].number, of: table, level - 1, below, rest) {
                isIntact = false
            }
            next?.path.insert(at, at: 0)
        }
        return isIntact
    }

    private mutating func visit(leaf: TreePage, of table: String, _ range: KeyRange) -> Bool {
        let keyBytes: ClosedRange<Int> = TableRule.of(table, in: file.name).keyBytes
        let (isTableList, isFreeList) = (table == PageWalk.tableList, table == PageWalk.freeList)
        // RowVerifier checks the checksums and the order of these rows, and the node mends them.
        let isMarks: Bool = table == "marks"
        var (corruptCount, misplacedCount): (Int, Int) = (0, 0)
        rowsCount += leaf.entries.count
        for entry in leaf.entries {
            guard keyBytes.contains(entry.key.count), (entry.flags == 2) == isTableList else {
                return false
            }
            if isMarks, entry.flags == 0, take == nil { continue }
            guard let row = file.row(entry, of: leaf) else { return false }
            pagesCount += row.pages.count
            for page in row.pages where !used.insert(page) { return false }
            if isTableList {
                guard row.value.count == TreeRoot.byteCount else { return false }
                tables[String(decoding: row.key, as: UTF8.self)] = TreeRoot(row.value, at: 0)
            } else if isFreeList {
                guard addFreePages(row.value) else { return false }
            } else if row.hasValidChecksum {
                if !range.contains(row.key) { misplacedCount += 1 }
                let value: [UInt8] = row.value
                sum ^= TableSum.term(value.span)
                take?(table, row)
            } else {
                corruptCount += 1
            }
        }
        guard !isMarks, corruptCount + misplacedCount > 0 else { return true }
        findings.corruptRows[table, default: 0] += corruptCount + misplacedCount
        return misplacedCount < leaf.entries.count || table == "registers" && mendsSettings
    }

    /// Reads a value of the list of free pages: a count, and that many page numbers.
    private mutating func addFreePages(_ value: [UInt8]) -> Bool {
        let count: Int = value.count < 8 ? -1 : value.littleEndian(at: 0, width: 8)
        guard count >= 0, count < value.count / 8 else { return false }
        for at in 0..<count where !free.insert(value.littleEndian(at: 8 + 8 * at, width: 8)) {
            return false
        }
        return true
    }
}
