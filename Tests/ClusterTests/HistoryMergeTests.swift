// Which rows of a peer a node stores: the union, except what erasure or retention deleted.

import Cluster
import Suppression
import Testing

/// Rows of one recipient's suppression record.
struct HistoryRows {
    let key: MarkKey
    var erasures: EndedErasures = EndedErasures()

    init(_ recipient: UInt64 = 1) {
        let person = Person(tenant: TenantID(raw: 5), recipient: Recipient(high: recipient, low: 0))
        key = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
    }

    static func dot(_ sequence: UInt64) -> Dot {
        let origin = Origin(node: NodeID(raw: 1), epoch: Epoch(counter: 1, random: 1))
        return Dot(origin: origin, sequence: sequence)
    }

    private func row(_ table: UInt8, _ sequence: UInt64?, _ value: [UInt8]) -> HistoryRow {
        var position: [UInt8] = [table]
        key.encode(into: &position)
        if let sequence { HistoryRows.dot(sequence).encode(into: &position) }
        return HistoryRow(position: position, value: value, erasures: erasures)
    }

    func past(
        _ sequence: UInt64,
        at millis: UInt64,
        removed: UInt64,
        source: Source = .api,
        expiresSeconds: UInt64 = 0
    ) -> HistoryRow {
        var value: [UInt8] = []
        value.append(bigEndian: millis << 16)
        value.append(source.raw)
        for number: UInt64 in [0, expiresSeconds, removed] { value.append(bigEndian: number) }
        return row(0, sequence, value)
    }

    func consent(_ sequence: UInt64, at millis: UInt64, evidence: [UInt8] = [7]) -> HistoryRow {
        var value: [UInt8] = []
        value.append(bigEndian: millis)
        return row(1, sequence, value + evidence)
    }

    func externalID(_ id: UInt8, at millis: UInt64) -> HistoryRow {
        var value: [UInt8] = []
        value.append(bigEndian: millis << 16)
        return row(1, nil, value + [id])
    }
}

struct HistoryMergeTests {
    private let one: HistoryRows = HistoryRows()

    private func merge(
        _ offered: [HistoryRow],
        into rows: [HistoryRow] = [],
        horizon: UInt64 = 0,
        _ change: (inout HistoryGroup) -> Void = { _ in }
    ) -> HistoryMerge {
        var own = HistoryGroup(key: one.key)
        own.rows = rows
        change(&own)
        return HistoryMerge(offered, into: own, horizonMillis: horizon)
    }

    @Test("rows that a node lacks are stored and counted, once")
    func union() {
        let all = [
            one.past(1, at: 10, removed: 20), one.consent(2, at: 20), one.externalID(1, at: 9),
        ]
        #expect(merge(all).rows == all && merge(all).counts.missing == 3)
        #expect(merge(all, into: all).counts == HistoryCounts())
    }

    @Test("of two versions of a row, both nodes keep the better one, and neither counts it")
    func details() {
        let bestFirst: [[HistoryRow]] = [
            [20, 30, 0, 1].map { one.past(1, at: 10, removed: $0) },
            [one.consent(2, at: 20), one.consent(2, at: 0)],
            [one.externalID(1, at: 20), one.externalID(1, at: 10)],
        ]
        for versions in bestFirst {
            for (better, worse) in zip(versions, versions.dropFirst()) {
                #expect(merge([better], into: [worse]).rows == [better])
                #expect(merge([better], into: [worse]).counts.missing == 0)
                #expect(merge([worse], into: [better]).counts == HistoryCounts())
            }
        }
        let newer = merge([one.externalID(1, at: 20)], into: [one.externalID(2, at: 10)])
        #expect(newer.counts.missing == 1)
    }

    @Test("repeats that a node had the right to drop are stored but not counted")
    func repeats() {
        let beyond = merge([one.past(40, at: 10, removed: 0)]) { $0.isFull = true }
        #expect(beyond.counts.written == 1 && beyond.counts.missing == 0)
        let imports = [1, 2].map { one.past($0, at: 10, removed: 0, source: .imported) }
        #expect(merge([imports[1]], into: [imports[0]]).counts.missing == 0)
        #expect(merge([imports[1]]).counts.missing == 1)
    }

    @Test("contradicting evidence overwrites nothing")
    func conflicts() {
        let result = merge(
            [one.consent(2, at: 20, evidence: [8]), one.past(1, at: 11, removed: 15)],
            into: [one.consent(2, at: 20), one.past(1, at: 10, removed: 20)]
        )
        #expect(result.rows.isEmpty && result.counts.conflicts == 2)
    }

    @Test("an erasure refuses every row, and after its end every row from before")
    func erasure() {
        #expect(merge([one.consent(2, at: 200)]) { $0.erasures = nil }.rows.isEmpty)
        let ended = EndedErasures(fingerprint: 3, endMillis: 100)
        // The sender has not carried out the erasure; its clock does not matter.
        #expect(merge([one.consent(2, at: 200)]) { $0.erasures = ended }.rows.isEmpty)

        var informed: HistoryRows = one
        informed.erasures = ended
        let old = [informed.past(1, at: 10, removed: 1), informed.externalID(1, at: 99)]
        let new = [informed.consent(3, at: 100), informed.past(2, at: 10, removed: 150)]
        let undated = EndedErasures(fingerprint: 3)
        #expect(merge(old + new) { $0.erasures = ended }.rows == new)
        #expect(merge(old + new) { $0.erasures = undated }.rows == new)
        informed.erasures = undated
        #expect(merge([informed.consent(3, at: 100)]) { $0.erasures = undated }.rows.isEmpty)
    }

    @Test("retention refuses what has expired or may have, and nothing that is in force")
    func retention() {
        let gone: [HistoryRow] = [
            one.past(1, at: 10, removed: 0), one.past(2, at: 20, removed: 30),
            one.consent(3, at: 30),
        ]
        let kept: [HistoryRow] = [
            one.consent(4, at: 40), one.past(5, at: 5_000, removed: 6_000),
            one.consent(6, at: 6_000),
        ]
        #expect(merge(gone + kept, horizon: 2_000).rows == kept)
        #expect(merge(gone, into: kept, horizon: 2_000).counts == HistoryCounts())

        func stores(_ row: HistoryRow, _ mark: Mark) -> Bool {
            merge([row], horizon: 2_000) { $0.mark = mark }.rows == [row]
        }
        let time = HybridTime(raw: 50 << 16)
        let active = Mark(SuppressingDot(dot: HistoryRows.dot(9), time: time, source: .api))
        let removed = Mark(covering: [HistoryRows.dot(9)])
        #expect(stores(one.past(1, at: 10, removed: 0), active))
        #expect(!stores(one.past(1, at: 10, removed: 0, expiresSeconds: 1), active))
        #expect(!stores(one.consent(3, at: 30), active))
        #expect(!stores(one.past(1, at: 10, removed: 0), removed))
        #expect(!stores(one.past(1, at: 10, removed: 1), removed))
        #expect(stores(one.past(1, at: 3_000, removed: 1), removed))
        #expect(stores(one.past(1, at: 10, removed: 3_000), removed))
    }

    @Test("retention refuses a replaced write that a consent may have removed before the horizon")
    func replacedAndRemoved() {
        func isStored(consentAt millis: UInt64) -> Bool {
            let own: [HistoryRow] = [
                one.past(2, at: 20, removed: 3_000), one.consent(3, at: millis),
                one.consent(4, at: 3_000),
            ]
            return !merge([one.past(1, at: 10, removed: 0)], into: own, horizon: 2_000) {
                $0.mark = Mark(covering: [HistoryRows.dot(2)])
            }.rows.isEmpty
        }
        #expect(!isStored(consentAt: 30))
        #expect(isStored(consentAt: 5))
        #expect(isStored(consentAt: 2_500))
    }
}
