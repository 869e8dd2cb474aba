// The reasons that `denial_memory` keeps, compared with the records.

import Suppression
import Testing

@testable import Storage

@Suite struct DenialTableTests {
    private func query(_ number: UInt64, _ streamClass: StreamClass = .marketing) -> Query {
        let scope = key(number).scope
        let topic = scope.topic == .any ? TopicID(raw: 9) : scope.topic
        let who = person(number)
        return Query(person: who, stream: scope.stream, topic: topic, streamClass: streamClass)
    }

    @Test("names the strongest reason or none, at any load", arguments: [128, 16_384, 1 << 21])
    func strongestReason(bytes: Int) throws {
        let table = try DenialTable(bytes: bytes)
        for number in UInt64(1)...1_000 { table.insert(key(number, .imported), needsRecord: false) }
        #expect(table.reason(against: query(1)) == nil)
        table.finishFilling()
        for number in UInt64(1)...300 {
            let wide = MarkKey(person: person(number), scope: .tenant, reason: .complaint)
            table.insert(wide, needsRecord: false)
            table.insert(key(number + 300, .imported), needsRecord: true)
        }
        for number in UInt64(1)...2_000 {
            let expected: Reason? =
                number <= 300 ? .complaint : (601...1_000).contains(number) ? .imported : nil
            let found = table.reason(against: query(number))
            #expect(found == expected || found == nil && bytes < 1 << 21)
            #expect(table.reason(against: query(number, .transactional)) == nil)
        }
        #expect(table.retire())
        table.finishFilling()
        #expect(table.reason(against: query(1)) == nil)
    }

    @Test("a start fills it from the stored records")
    func filledAtStart() throws {
        let scratch = try Scratch()
        let first = try scratch.open()
        let changes = [
            suppress(1, dot(1)), suppress(2, dot(2)), consent(2, dot(3), covers: [dot(2)]),
        ]
        #expect(first.filter.denials == nil)
        #expect(first.store.append(LogBatch(firstSequence: 1, changes: changes)))
        _ = first.store.close(deadlineMillis: 10_000)
        var options = lazyOptions
        options.denialBytes = 1 << 20
        let second = try scratch.open(options: options)
        let reasons = [1, 2, 3].map { second.filter.denials?.reason(against: query($0)) }
        #expect(reasons == [.unsubscribe, nil, nil])
        _ = second.store.close(deadlineMillis: 0)
    }
}
