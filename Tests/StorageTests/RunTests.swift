// A run of the checkpointer: the order of its marks, and how many of them one transaction takes.

import Suppression
import Testing

@testable import Storage

@Suite struct RunTests {
    private func someone(_ high: UInt64, tenant: UInt64 = 7, low: UInt64 = 0) -> Person {
        Person(tenant: TenantID(raw: tenant), recipient: Recipient(high: high, low: low))
    }

    enum Spread: CaseIterable {
        case even, narrow, extremes, onePerson, twoTenants
    }

    @Test(
        "marks are sorted as by comparing, and those of one key keep their order",
        arguments: Spread.allCases
    )
    func sorted(spread: Spread) {
        var dice = SplitMix(seed: 5)
        var marks = (0..<3_000).map { at in
            let (chance, low) = (dice.next(), dice.next() % 2)
            let person =
                switch spread {
                case .even: someone(chance)
                case .narrow: someone(1 << 60 + chance % 900, low: low)
                case .extremes: someone([0, .max, chance][at % 3], low: low)
                case .onePerson: someone(9)
                case .twoTenants: someone(chance, tenant: at == 2_999 ? 1 : 7)
                }
            return (key: MarkKey(person: person, scope: .tenant, reason: .manual), at: at)
        }
        let expected = marks.sorted { ($0.key, $0.at) < ($1.key, $1.at) }
        marks.sortByKey { $0.key }
        #expect(marks.map(\.at) == expected.map(\.at))
    }

    @Test("new marks share a transaction as far as they share leaves; known ones do not")
    func transactions() throws {
        let scratch = try Scratch()
        let state = try Opening.begin(scratch.path, lazyOptions).state
        var checkpoint = Checkpoint(state, watermark: 0, held: HeldSet(), wallMillis: { 1 })
        checkpoint.sliceCount = 300
        /// Transactions of marks for a list with these digests.
        func merge(_ highs: [UInt64]) throws -> Int {
            var sequence = checkpoint.watermark
            let lists = stride(from: 0, to: highs.count, by: 300).map { first in
                let list = SuppressionList(
                    tenant: TenantID(raw: 7),
                    scope: .tenant,
                    reason: .manual,
                    source: .imported,
                    recipients: highs[first..<(first + 300)].map { someone($0).recipient }
                )
                sequence += 1
                let change = Change(dot: dot(sequence), time: HybridTime(raw: 1), body: .list(list))
                return LoggedChange(sequence: sequence, change: change)
            }
            var count = 0
            try checkpoint.merge(lists[...], through: sequence) {
                count += 1
                return false
            }
            return count - 1  // the index
        }
        // About 1,000 leaves, in a narrow range, as a sorted list leaves them.
        #expect((2...8).contains(try merge((0..<30_000).map { $0 * 2 })))
        #expect(try merge((0..<2_100).map { 100_000 + $0 }) == 1)
        #expect((3...7).contains(try merge((0..<2_100).map { $0 * 28 + 1 })))
        #expect(try merge((0..<2_100).map { $0 * 2 }) == 7)
    }
}
