// The page reader against files that LMDB wrote.

import Foundation
import Suppression
import Testing

@testable import Storage

@Suite struct PagesTests {
    private func file(_ name: String, _ scratch: Scratch) throws -> PageFile {
        try #require(try PageFile.open(name, in: scratch.path))
    }

    private func filled() throws -> Scratch {
        let scratch = try Scratch()
        let store: Store = try scratch.open().store
        let changes: [Change] = (1...500).map { (n: UInt64) in suppress(n, dot(n)) }
        #expect(store.append(LogBatch(firstSequence: 1, changes: changes)))
        #expect(store.close(deadlineMillis: 30_000))
        _ = try ExpiringFile(directory: scratch.path, bytes: 1 << 30)
        return scratch
    }

    private func zero(_ page: Int, of file: PageFile, _ scratch: Scratch) throws {
        let handle = try FileHandle(forWritingTo: URL(fileURLWithPath: scratch.file(file.name)))
        try handle.seek(toOffset: UInt64(page * file.pageBytes))
        try handle.write(contentsOf: Data(count: file.pageBytes))
        try handle.close()
    }

    @Test("every LMDB table is verified, and only the declared ones are disposable")
    func everyTable() throws {
        let scratch: Scratch = try filled()
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: scratch.path)
        #expect(Set(names.filter { $0.hasSuffix(".mdb") }) == Set(TableRule.all.keys))
        for (name, rules) in TableRule.all {
            let pages: PageFile = try file(name, scratch)
            #expect(Set(PageWalk(pages).tables.keys) == Set(rules.keys), "\(name)")
            for (table, rule) in rules {
                let other = try Scratch()
                let rows = try RowCopy(path: other.file(name), tables: [table])
                let key = [UInt8](repeating: 1, count: rule.keyBytes.lowerBound)
                rows.add(PageRow(key: key, value: [UInt8](repeating: 0, count: 9)), to: table)
                try rows.flush()
                let single: PageFile = try file(name, other)
                #expect(PageWalk.verify(single).damaged.isEmpty)
                try zero(try #require(PageWalk(single).tables[table]).page, of: single, other)
                let findings: PageFindings = PageWalk.verify(single)
                #expect(findings.damaged == [table])
                #expect(findings.hasLoss != rule.isDisposable)
            }
        }
        for table in CopiedTable.allCases {
            #expect(TableRule.all[Opening.stateFile]?[table.name]?.isDisposable == false)
        }
    }

    @Test("a walk in slices reads each row once")
    func slices() throws {
        let scratch: Scratch = try filled()
        let state: PageFile = try file(Opening.stateFile, scratch)
        func keys(leavesCount: Int) -> [[UInt8]] {
            var keys: [[UInt8]] = []
            var position: PageWalk.Position?
            repeat {
                var walk = PageWalk(state)
                var count: Int = 0
                walk.take = { _, row in keys.append(row.key) }
                walk.stops = { _ in
                    count += 1
                    return count > leavesCount
                }
                walk.run(from: position)
                #expect(walk.findings.damaged.isEmpty)
                position = walk.next
            } while position != nil && keys.count < 10_000
            return keys
        }
        let all: [[UInt8]] = keys(leavesCount: .max)
        #expect(all.count > 1_000)
        for count in [1, 3] { #expect(keys(leavesCount: count) == all) }
    }

    @Test("a prefetch finds the leaf of each key and the leaves after it, up to a damaged page")
    func leavesToPrefetch() throws {
        let scratch = try Scratch()
        let rows = try RowCopy(path: scratch.file("long.mdb"), tables: ["long"])
        let keys: [[UInt8]] = (0..<600).map { (n: Int) -> [UInt8] in
            [UInt8(n / 256), UInt8(n % 256)] + [UInt8](repeating: 0, count: 500)
        }
        for key in keys { rows.add(PageRow(key: key, value: keys[0]), to: "long") }
        try rows.flush()
        let pages: PageFile = try file("long.mdb", scratch)
        let root: TreeRoot = try #require(PageWalk(pages).tables["long"])
        func leaves(from key: [UInt8], count: Int) -> [Int] {
            var search: TreeSearch? = TreeSearch(pages, root)
            return search?.leaves(from: key, count: count) ?? []
        }
        func stored(in number: Int) -> [[UInt8]] {
            guard let leaf = TreePage(pages.read(number)) else { return [] }
            return leaf.entries.map { Array(leaf.bytes[$0.key]) }
        }
        let all: [Int] = leaves(from: [], count: .max)
        #expect(all.flatMap(stored) == keys)
        for (at, leaf) in all.enumerated() {
            let expected: [Int] = Array(all[at...].prefix(3))
            for key in stored(in: leaf) { #expect(leaves(from: key, count: 3) == expected) }
        }
        let top: TreePage = try #require(TreePage(pages.read(root.page)))
        try zero(top.entries[1].number, of: pages, scratch)
        let rest: [Int] = leaves(from: [], count: .max)
        #expect(!rest.isEmpty && all.starts(with: rest) && (rest != all || root.depth == 2))
    }

    @Test("damaged function state is refused before LMDB reads it")
    func functionState() throws {
        let scratch: Scratch = try filled()
        let pages: PageFile = try file(ExpiringFile.name, scratch)
        try zero(try #require(PageWalk(pages).tables["notes"]).page, of: pages, scratch)
        #expect(throws: StorageError.corrupt("handlers.mdb has damaged pages (notes)")) {
            _ = try ExpiringFile(directory: scratch.path, bytes: 1 << 30)
        }
    }
}
