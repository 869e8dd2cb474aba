// A directory that is made of others: what it has, and when it may be opened.

import Foundation
import Suppression
import Testing

@testable import Storage

private let sketchKey = SketchKey(k0: 1, k1: 2)

extension Refill {
    /// Takes every row of a running store.
    fileprivate mutating func copy(_ opened: Opened) throws {
        var reader = try opened.store.reader()
        try reader.renew()
        for table in CopiedTable.allCases {
            var fault: (any Error)?
            let isEnd = try reader.forEachRow(of: table, after: []) { key, value in
                do { try put(table, key, value) } catch { fault = error }
                return fault == nil
            }
            if let fault { throw fault }
            #expect(isEnd)
        }
    }
}

@Suite(.serialized) struct RefillTests {
    /// A directory with some opt-outs in its marks.
    private func filled(_ scratch: Scratch, _ numbers: ClosedRange<UInt64>) throws -> Opened {
        let recorder = Recorder()
        let opened = try scratch.open(recorder)
        let first = opened.nextLocalSequence
        let changes = numbers.map { suppress($0, dot($0)) }
        #expect(opened.store.append(LogBatch(firstSequence: first, changes: changes)))
        try #require(recorder.waitCommitted(first + UInt64(numbers.count) - 1))
        #expect(opened.store.close(deadlineMillis: 10_000))
        return try scratch.open()
    }

    @Test("two directories make one that suppresses whom either did, under a new id")
    func merged() throws {
        let (one, two, target) = (try Scratch(), try Scratch(), try Scratch())
        let first = try filled(one, 1...20)
        let second = try filled(two, 15...40)
        var refill = try Refill(directory: target.path)
        try refill.copy(first)
        try refill.copy(second)
        #expect(throws: StorageError.self) {
            _ = try refill.finish(sketchKey, expecting: MarkDigest(sum: 1, check: 1))
        }
        #expect(try refill.finish(sketchKey, expecting: nil) == 40)
        let id = refill.nodeID
        refill = try Refill(directory: target.file("other"))  // gives the first one up

        let made = try target.open()
        #expect(made.restored == nil)
        #expect(!made.isJoining)
        #expect(!made.isCopied)
        #expect(made.nodeID == id)
        #expect(made.marksCount == 40)
        #expect(!made.damage.isUnequal)
        for n in UInt64(1)...40 {
            #expect(try made.suppresses(n))
            #expect(made.heldSet.contains(dot(n)))
        }
        for opened in [first, second, made] { _ = opened.store.close(deadlineMillis: 0) }
    }

    @Test("a directory whose filling did not end is opened by nobody, and none with data is filled")
    func unfinished() throws {
        let (source, target) = (try Scratch(), try Scratch())
        let opened = try filled(source, 1...3)
        do {
            var refill = try Refill(directory: target.path)
            try refill.copy(opened)
        }
        #expect(throws: StorageError.self) { try target.open() }
        #expect(throws: StorageError.self) { try Refill(directory: source.path) }
        _ = opened.store.close(deadlineMillis: 0)
    }

    @Test("a row whose checksum is wrong ends the copy")
    func damaged() throws {
        let source = try Scratch()
        let before = try filled(source, 1...3)
        _ = before.store.close(deadlineMillis: 10_000)
        var encoded: [UInt8] = []
        key(2).encode(into: &encoded)
        #expect(try corrupt(source.file("state.mdb"), after: encoded, skipping: 4) > 0)
        let opened = try source.open()
        var reader = try opened.store.reader()
        try reader.renew()
        #expect(throws: StorageError.self) {
            for table in CopiedTable.allCases {
                _ = try reader.forEachRow(of: table, after: []) { _, _ in true }
            }
        }
        _ = opened.store.close(deadlineMillis: 0)
    }
}
