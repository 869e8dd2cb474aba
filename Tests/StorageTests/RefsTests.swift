// What a sender calls people, where a lot of it comes at once or from two sides.

import Suppression
import Testing

@testable import Storage

private let sketchKey = SketchKey(k0: 1, k1: 2)

@Suite(.serialized) struct RefsTests {
    @Test("names of a large import are written slice by slice, and the last of each counts")
    func run() throws {
        let scratch = try Scratch()
        let opening = try Opening.begin(scratch.path, lazyOptions)
        // Each person twice, in changes far apart.
        let logged = (0..<10 as Range<UInt64>).map { n in
            let entries = (0..<400 as Range<UInt64>).map { at in
                RefList.Entry(key: key(n % 5 * 400 + at + 1), sealed: [UInt8(n)])
            }
            let change = Change(
                dot: dot(n + 1),
                time: HybridTime(raw: (n + 1) << 16),
                body: .refs(RefList(entries))
            )
            return LoggedChange(sequence: n + 1, change: change)
        }
        var checkpoint = Checkpoint(opening.state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        checkpoint.sliceCount = 1_000
        try checkpoint.adopt(sketchKey)
        func merge(_ most: Int) throws -> Int {
            var asked = 0
            let isDone = try checkpoint.merge(logged[...], through: 10) {
                asked += 1
                return asked > most
            }
            #expect(isDone == (most == .max) && checkpoint.watermark == (isDone ? 10 : 0))
            return asked
        }
        #expect(try merge(3) == 4)
        #expect(try merge(.max) >= 4)
        let tables = opening.state.tables
        #expect(try Snapshot(opening.state.environment).count(tables.evidence) == 2_000)
        var encoded: [UInt8] = []
        key(1).encode(into: &encoded)
        var buffer = Unsealed()
        let transaction = try WriteTransaction(opening.state.environment)
        #expect(try transaction.read(encoded, in: tables.evidence, into: &buffer) == .intact)
        #expect(KeptRef(buffer)?.sealed == [5])
        try transaction.commit()
    }

    @Test("of two backups the later name counts, whichever comes first", arguments: [false, true])
    func merged(isLaterFirst: Bool) throws {
        let target = try Scratch()
        var refill = try Refill(directory: target.path)
        var encoded: [UInt8] = []
        key(1).encode(into: &encoded)
        for number in isLaterFirst ? [2, 1] : [1, 2] as [UInt8] {
            let value = [0, 0, 0, 0, 0, 0, 0, number] + [number]
            try refill.put(.evidence, encoded.span, value.span)
        }
        _ = try refill.finish(sketchKey, expecting: nil)
        refill = try Refill(directory: target.file("other"))  // gives the first one up
        let made = try target.open()
        var reader = try made.store.reader()
        try reader.renew()
        #expect(try reader.ref(of: key(1))?.sealed == [2])
        reader.reset()
        _ = made.store.close(deadlineMillis: 0)
    }
}
