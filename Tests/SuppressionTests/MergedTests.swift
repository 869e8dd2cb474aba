// What a pull brings, as bytes: the brief form is read where it may be there, and nowhere else.

import Suppression
import Testing

private func point(_ node: UInt64, _ sequence: UInt64) -> Dot {
    Dot(origin: Origin(node: NodeID(raw: node), epoch: Epoch(raw: 1)), sequence: sequence)
}

private let key = MarkKey(
    person: Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2)),
    scope: .tenant,
    reason: .unsubscribe
)

private func mark(_ dots: Dot...) -> Mark {
    var mark = Mark()
    for dot in dots {
        mark.merge(Mark(SuppressingDot(dot: dot, time: HybridTime(raw: 9), source: .oneClick)))
    }
    return mark
}

private func bytes(_ merged: Merged) -> [UInt8] {
    var bytes: [UInt8] = []
    merged.encode(into: &bytes)
    return bytes
}

private func read(_ bytes: [UInt8], isStrict: Bool = false) throws -> Merged {
    var cursor = ByteCursor()
    let merged = try Merged(bytes.span, at: &cursor, isStrict: isStrict)
    #expect(cursor.offset == bytes.count)
    return merged
}

@Suite("a state that was pulled, as bytes") struct MergedTests {
    @Test("the brief form says a write once that the mark names, and comes back whole")
    func brief() throws {
        let merged = Merged(.mark(key, mark(point(1, 7))), dots: [point(1, 7)])
        let short = bytes(merged)
        #expect(short[0] == 3)
        // As a log of format 1 has it, with a count and the dot.
        var written: [UInt8] = [1] + short.dropFirst() + [0, 1]
        point(1, 7).encode(into: &written)
        let long = written
        #expect(try read(short) == merged)
        #expect(try read(long) == merged)
        #expect(try read(short, isStrict: true) == merged)
        #expect(throws: DecodeError.self, "a message has one spelling") {
            try read(long, isStrict: true)
        }
    }

    @Test("other writes than the mark names are said, and none is made up")
    func others() throws {
        let both = mark(point(1, 7), point(2, 3))
        for dots in [[point(1, 7)], [point(1, 6), point(2, 3)], [point(2, 3), point(1, 7)]] {
            let merged = Merged(.mark(key, both), dots: dots)
            let written = bytes(merged)
            #expect(written[0] == 1)
            #expect(try read(written, isStrict: true) == merged)
        }
        let all = Merged(.mark(key, both), dots: [point(1, 7), point(2, 3)])
        #expect(bytes(all)[0] == 3)
        #expect(try read(bytes(all)) == all)
    }

    @Test("a mark that names nothing, or a write of nobody, has no brief form")
    func nobody() {
        var empty: [UInt8] = [3]
        key.encode(into: &empty)
        Mark().encode(into: &empty)
        #expect(throws: DecodeError.self) { try read(empty) }
        var nobody: [UInt8] = [3]
        key.encode(into: &nobody)
        mark(point(0, 1)).encode(into: &nobody)
        #expect(throws: DecodeError.self) { try read(nobody) }
    }
}
