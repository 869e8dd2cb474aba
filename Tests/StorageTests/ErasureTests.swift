// An erasure takes what is kept beside the marks, in whichever order things come.

import Suppression
import Testing

@testable import Storage

@Suite(.serialized) struct ErasureTests {
    private let erasure = SuppressingDot(dot: dot(4), time: HybridTime(raw: 1), source: .api)

    private var story: [Change] {
        let entries = [1, 2].map { RefList.Entry(key: key($0), sealed: [9, 9]) }
        return [
            Change(dot: dot(1), time: HybridTime(raw: 1), body: .refs(RefList(entries))),
            suppress(1, dot(2)), consent(1, dot(3), covers: [dot(2)]),
            Change(dot: dot(4), time: erasure.time, body: .suppress(person(1).erasure, erasure)),
        ]
    }

    /// Merges each batch by itself, and reads the state.
    private func merged(_ batches: [[Change]], _ body: (borrowing ReadTransaction) throws -> Void)
        throws
    {
        let scratch = try Scratch()
        let opening = try Opening.begin(scratch.path, lazyOptions)
        var checkpoint = Checkpoint(opening.state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        for batch in batches {
            let first = checkpoint.watermark + 1
            let logged = batch.enumerated().map {
                LoggedChange(sequence: first + UInt64($0.offset), change: $0.element)
            }
            try checkpoint.merge(logged[...], through: first + UInt64(batch.count) - 1)
        }
        var reader = try ReadTransaction(opening.state)
        try reader.renew()
        try body(reader)
    }

    @Test("last, first or in one checkpoint: nothing stays, and a pull gets the others' references")
    func orders() throws {
        for batches in [story.map { [$0] }, story.reversed().map { [$0] }, [story]] {
            try merged(batches) { reader in
                let isErased = try reader.isErased(person(1))
                #expect(isErased)
                guard case .whole(let bytes) = try reader.target(of: dot(1)) else {
                    throw StorageError.corrupt("the references are not in the index")
                }
                let pulled = try Change(decoding: bytes.span)
                #expect(pulled.refs?.entries.map(\.sealed) == [[0], [9, 9]])
            }
        }
    }

    @Test("a node that learns of an erasure and of its end at once erases")
    func missed() throws {
        let sum = Merged(.mark(person(1).erasure, Mark(covering: [dot(4)])), dots: [dot(4)])
        try merged([Array(story.prefix(3)), [.note(.merged(sum))]]) { reader in
            let left = try reader.proofs(of: person(1)).count + reader.past(of: person(1)).count
            let ref = try reader.ref(of: key(1))
            #expect(left == 0 && ref == nil)
        }
    }
}
