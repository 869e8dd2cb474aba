// A ledger reads what a sealing wrote, and a sealing finds what differs from it.

import Suppression
import Testing

@testable import Client
@testable import ClientProof

/// The seals of a test, kept in memory.
private struct Seals {
    var chain: LedgerChain = LedgerChain()
    var records: [UInt8] = []

    /// The bytes of a seal stand in for its hash, cut to that length.
    mutating func take(_ seal: [UInt8]) throws(LedgerFault) {
        try chain.begin(Array(seal.prefix(LedgerChain.openingBytes)))
        records += try chain.records(of: Array(seal.dropFirst(LedgerChain.openingBytes)))
        chain.end(head: Array(seal.suffix(32)))
    }

    mutating func add(_ sealing: Sealing, atMillis millis: UInt64, isWhole: Bool = true) throws {
        try take(chain.opening(atMillis: millis, isWhole: isWhole) + sealing.sealEntries)
    }
}

struct LedgerTests {
    /// A fact as a node tells it: a suppression, or a consent where it has a time.
    private func fact(_ person: UInt8, saying: UInt8 = 1, millis: UInt64 = 0) -> [UInt8] {
        var bytes: [UInt8] = [millis > 0 ? 3 : 1] + [UInt8](repeating: 0, count: 8)
        bytes += [UInt8](repeating: person, count: 32) + [1] + [UInt8](repeating: 1, count: 24)
        bytes.append(bigEndian: millis)
        return bytes + [UInt8](repeating: saying, count: 16)
    }

    private func round(
        _ seals: Seals,
        _ page: [UInt8],
        isWhole: Bool = true,
        permitting permitted: PermittedDeletions = PermittedDeletions()
    ) throws -> Sealing {
        var ledger = Ledger(of: seals.chain)
        try ledger.take(seals.records)
        var sealing = Sealing(after: ledger, permitting: permitted)
        try sealing.take(try LedgerRecords.records(ofFacts: hexText(page)), of: "n1")
        sealing.finish(read: [1: "n1"], isWhole: isWhole)
        return sealing
    }

    @Test("what no node has is missing, but not while a node is unread")
    func missing() throws {
        var ledger = Seals()
        try ledger.add(try round(ledger, fact(1) + fact(2)), atMillis: 1)
        #expect(try round(ledger, fact(1)).findings.map(\.kind) == [.missing])
        #expect(try round(ledger, fact(1), isWhole: false).findings.isEmpty)
        #expect(try round(ledger, fact(1) + fact(2, saying: 2)).findings.map(\.kind) == [.changed])
    }

    @Test("a consent is backdated by the last seal that read every node, less ten minutes")
    func backdated() throws {
        var ledger = Seals()
        try ledger.add(try round(ledger, []), atMillis: 1_000_000)
        try ledger.add(try round(ledger, []), atMillis: 9_000_000, isWhole: false)
        #expect(try round(ledger, fact(1, millis: 400_000)).findings.isEmpty)
        #expect(try round(ledger, fact(1, millis: 399_999)).findings.map(\.kind) == [.backdated])
    }

    /// A fact about one person's unsubscribe, or their erasure.
    private func told(
        _ kind: LedgerFact.Kind,
        _ sequence: UInt64,
        _ reason: Reason = .unsubscribe,
        millis: UInt64 = 0
    ) -> [UInt8] {
        var bytes: [UInt8] = [kind.rawValue]
        bytes.append(bigEndian: UInt64(kind.rawValue > 3 ? 1 : 0))
        bytes += [UInt8](repeating: 1, count: 32)
        bytes.append(reason.raw)
        bytes += [UInt8](repeating: 1, count: 16)
        bytes.append(bigEndian: sequence)
        bytes.append(bigEndian: millis)
        return bytes + [UInt8](repeating: 1, count: 16)
    }

    /// The findings of the last round; those before it are sealed, a day apart.
    private func found(_ rounds: [[UInt8]]...) throws -> [LedgerFinding.Kind] {
        var ledger = Seals()
        var kinds: [LedgerFinding.Kind] = []
        for (day, facts) in rounds.enumerated() {
            #expect(kinds.isEmpty)
            let sealing = try round(ledger, Array(facts.joined()))
            kinds = sealing.findings.map(\.kind)
            try ledger.add(sealing, atMillis: UInt64(day + 1) * 86_400_000)
        }
        return kinds
    }

    @Test("an opt-out ends by a consent since the last seal, and an older one does not do")
    func lifted() throws {
        let before: [[UInt8]] = [told(.dated, 1, millis: 5), told(.suppression, 2)]
        let ended: [[UInt8]] = before + [told(.covered, 2), told(.pastRow, 2)]
        let agreed: [[UInt8]] = ended + [told(.dated, 3, millis: 86_400_001)]
        let replaced: [[UInt8]] = before + [told(.standing, 3), told(.pastRow, 2)]
        #expect(try found(before, ended) == [.lifted])
        #expect(try found(before, agreed, agreed, agreed).isEmpty)
        #expect(try found(before, replaced).isEmpty)
    }

    @Test("an erasure permitted no opt-out that stood, and nothing once its end is sealed")
    func erased() throws {
        let erasure: [[UInt8]] = [told(.suppression, 5, .erasure)]
        let over: [[UInt8]] = erasure + [told(.pastRow, 5, .erasure)]
        let consent: [[UInt8]] = [told(.dated, 7, millis: 86_400_001)]
        #expect(try found([told(.suppression, 2)], erasure) == [.missing])
        #expect(try found([told(.suppression, 2)], erasure + [told(.covered, 2)]).isEmpty)
        #expect(try found(consent, over, over).isEmpty)
        #expect(try found(over, over + consent, over) == [.missing])
    }

    @Test("a node's row may become what another node's was sealed as, and nothing else")
    func copied() throws {
        func row(of node: UInt8, saying: UInt8) -> [UInt8] {
            var bytes: [UInt8] = fact(1, saying: saying)
            (bytes[0], bytes[8]) = (LedgerFact.Kind.datedRow.rawValue, node)
            return bytes
        }
        let before: [[UInt8]] = [row(of: 1, saying: 1), row(of: 2, saying: 2)]
        let copied: [[UInt8]] = [row(of: 1, saying: 2), row(of: 2, saying: 2)]
        #expect(try found(before, copied, copied).isEmpty)
        #expect(try found(before, [row(of: 3, saying: 3), row(of: 1, saying: 3)]) == [.changed])
    }

    @Test("a row that was copied to a node expires with the fact that it records")
    func copiedAndExpired() throws {
        let day: UInt64 = 86_400_000
        let kept: [UInt8] = told(.dated, 2, millis: 6)
        let old: [UInt8] = told(.dated, 1, millis: 5) + kept
        var ledger = Seals()
        for (days, page) in [(1, old), (40, old), (41, old + told(.datedRow, 1, millis: 5))] {
            let millis: UInt64 = UInt64(days) * day
            try ledger.add(try round(ledger, page), atMillis: millis)
        }
        var permitted = PermittedDeletions()
        permitted.horizons = [0x0101_0101_0101_0101: [Reason.unsubscribe.raw: 10 * day]]
        let sealing = try round(ledger, kept, permitting: permitted)
        #expect(sealing.findings.isEmpty && sealing.expiredCount == 2)
    }

    @Test("after its rows expire, an omitted repeat is excused only by a later active opt-out")
    func repeatAfterExpiry() throws {
        let day: UInt64 = 86_400_000
        let first: [UInt8] = told(.imported, 1)
        let stored: [UInt8] = first + told(.importedRow, 1)
        let consent: [UInt8] = told(.dated, 4, millis: 2 * day)
        let pages: [[UInt8]] = [
            told(.standing, 2) + stored + told(.imported, 2),
            told(.standing, 3) + told(.covered, 1) + stored + told(.imported, 3) + consent,
        ]
        var ledger = Seals()
        for (days, page) in zip(UInt64(1)..., pages) {
            let sealing = try round(ledger, page)
            #expect(sealing.findings.isEmpty)
            try ledger.add(sealing, atMillis: days * day)
        }
        var permitted = PermittedDeletions()
        permitted.horizons = [0x0101_0101_0101_0101: [Reason.unsubscribe.raw: 10 * day]]
        func missing(_ page: [UInt8]) throws -> [UInt64] {
            try round(ledger, page, permitting: permitted).findings.map(\.fact.place.dot.sequence)
        }
        #expect(try missing(told(.imported, 3) + consent).isEmpty)
        #expect(try missing(consent).sorted() == [2, 3])
        let ended: [UInt8] = told(.imported, 5) + told(.importedRow, 5)
        #expect(try missing(ended + consent).sorted() == [2, 3])
    }

    @Test("all facts of a recipient are compared together, and acts of admins each by itself")
    func groups() throws {
        func group(_ fact: [UInt8]) throws -> UInt64 {
            LedgerRecords.group(
                ofRecordAt: 0,
                in: try LedgerRecords.records(ofFacts: hexText(fact))
            )
        }
        #expect(try group(told(.suppression, 1)) == group(told(.pastRow, 2, .erasure)))
        #expect(try group(fact(1)) != group(fact(2)))
        var (act, row) = (fact(0), fact(0))
        (row[0], row[8]) = (LedgerFact.Kind.datedRow.rawValue, 1)
        #expect(try group(act) == group(row))
        act[65] += 1
        #expect(try group(act) != group(row))
    }

    @Test("a seal with a seeded change or cut is refused, or can be compared")
    func changes() throws {
        let seal: [UInt8] =
            try LedgerChain().opening(atMillis: 1, isWhole: true)
            + round(Seals(), fact(1) + fact(2, millis: 5)).sealEntries
        for seed in 0..<2_000 as Range<UInt64> {
            let mixed = SplitMix.mixed(seed)
            let at = Int(mixed % UInt64(seal.count))
            var other = seal
            other[at] ^= UInt8(truncatingIfNeeded: mixed >> 32) | 1
            if seed % 2 == 0 { other.removeLast(seal.count - at) }
            var ledger = Seals()
            do { try ledger.take(other) } catch { continue }
            #expect(throws: Never.self) { try round(ledger, fact(1)) }
        }
    }
}
