// Which backups add to which: up to when they are whole, what comes next, and what may go.

import Cluster
import Suppression
import Testing

@testable import Backups
@testable import Node

/// A backup of a day, whole until then unless another is named.
private func backup(
    _ day: UInt64,
    after parent: BackupChains.Link? = nil,
    whole: UInt64? = nil
) -> BackupChains.Link {
    let head = BackupHead(
        clusterID: 1,
        madeMillis: day * 86_400_000,
        wholeMillis: whole ?? day,
        marksCount: 0,
        parent: parent.map { .init(identity: $0.head.identity, madeMillis: $0.head.madeMillis) },
        witness: [],
        sealedKey: [UInt8(day)]
    )
    return ("\(day)", head)
}

@Suite struct BackupChainsTests {
    /// 1 and 4 are full ones; each of the others adds to the one before.
    private let week: [BackupChains.Link] = (2...6).reduce(into: [backup(1)]) { week, day in
        week.append(backup(day, after: day == 4 ? nil : week.last))
    }

    @Test("a later increment does not hide that an earlier one is missing")
    func hole() throws {
        #expect(BackupChains(week).wholeMillis == 6 && BackupChains(week).holes.isEmpty)
        let broken = BackupChains(week.filter { $0.path != "5" })
        #expect(broken.wholeMillis == 4 && broken.newestWhole?.path == "4")
        #expect(broken.holes.count == 1 && broken.holes[0].contains("1970-01-06"))
        #expect(broken.latest.links.map(\.path) == ["4", "6"])
        #expect(BackupChains(Array(week.suffix(2))).wholeMillis == 0)
        #expect(try BackupHead(whole: week[1].head.encoded) == week[1].head)
    }

    @Test("increments stay and go with their full backup")
    func expired() {
        #expect(BackupChains(week).expired(keeping: 2).isEmpty)
        #expect(BackupChains(week).expired(keeping: 1) == ["3", "2", "1"])
        let orphans = BackupChains(week.filter { $0.path != "1" && $0.path != "5" })
        #expect(orphans.expired(keeping: 1) == ["3", "2"])
    }

    @Test("newer backups of a node that was cut off neither hide the best chain nor remove it")
    func stale() {
        let chains = BackupChains(week + [backup(7, whole: 2), backup(8, whole: 0)])
        #expect(chains.latest.links.map(\.path) == ["4", "5", "6", "7", "8"])
        #expect(chains.latest.wholeMillis == 6)
        #expect(chains.expired(keeping: 1) == ["7", "3", "2", "1"])
        let mended = BackupChains(chains.links + [backup(9, whole: 6)])
        #expect(mended.latest.links.map(\.path) == ["9"] && mended.expired(keeping: 1).count == 8)
    }

    @Test("an increment made during a full backup is restored until the new chain has passed it")
    func interim() {
        func proved(_ day: UInt64, after parent: BackupChains.Link? = nil) -> BackupChains.Link {
            backup(day, after: parent, whole: day * 86_400_000)
        }
        let (old, new) = (proved(1), proved(2))
        let during: [BackupChains.Link] = [old, new, proved(3, after: old)]
        #expect(BackupChains(during).tip()?.path == "2")
        #expect(BackupChains(during).tip(ofFull: old.head.identity)?.path == "3")
        #expect(BackupChains(during).latest.links.map(\.path) == ["1", "2", "3"])
        let next: BackupChains.Link = proved(4, after: new)
        #expect(BackupChains(during + [next]).latest.links.map(\.path) == ["2", "4"])
        let cutOff: BackupChains.Link = backup(3, after: old, whole: 86_400_000)
        #expect(BackupChains([old, new, cutOff, next]).latest.links.count == 4)
    }

    @Test("a head with a moment that no clock shows is damaged", arguments: [15, 23, 71])
    func bounded(at: Int) {
        var bytes = week[1].head.encoded
        bytes[at] = 0xFF
        #expect(throws: BackupFault.damaged) { try BackupHead(whole: bytes) }
    }

    @Test("the schedule adds to the newest, at once after a revocation, until a full one is due")
    func due() {
        let day: UInt64 = 86_400_000
        var place = BackupPlace(
            folder: "",
            keepCount: 1,
            everyMillis: 7 * day,
            incrementMillis: day,
            nodeName: "n1"
        )
        let chains = BackupChains(week)
        #expect(place.due(after: chains, nowMillis: 6 * day + 1) == .young(millis: 6 * day))
        #expect(place.due(after: chains, nowMillis: 7 * day) == .increment(week[5].head))
        #expect(place.due(after: chains, nowMillis: 11 * day) == .full)
        place.isUrgent = true
        #expect(place.due(after: chains, nowMillis: 6 * day + 1) == .increment(week[5].head))
    }

    @Test("testimony opens under its own key and cluster alone, and with no bit changed")
    func sealed() {
        let key = [UInt8](1...16)
        let seal = WitnessSeal(key: key, clusterID: 1)
        var held = HeldSet()
        let origin = Origin(node: NodeID(raw: 3), epoch: Epoch(raw: 4))
        held.insert(Dot(origin: origin, sequence: 5))
        let said = Testimony(era: Era(number: 1), millis: 2, durable: held)
        let covered: BackupCoverage = BackupCoverage(named: held, earlierRuns: 7)
        let lock: [UInt8] = [UInt8](repeating: 3, count: 32)
        let bytes = seal.seal(said, held: covered, lock: lock)
        #expect(seal.open(bytes) == WitnessSeal.Kept(testimony: said, held: covered, lock: lock))
        for runs in [nil, 7] as [UInt64?] {
            let coverage: BackupCoverage = BackupCoverage(named: held, earlierRuns: runs)
            let kept = WitnessSeal.Kept(testimony: said, held: coverage, lock: lock, purges: 9)
            #expect(seal.open(seal.seal(said, held: coverage, lock: lock, purges: 9)) == kept)
        }
        #expect(seal.seal(said).count == 60, "what a cursor has room for")
        #expect(WitnessSeal(key: key, clusterID: 2).open(bytes) == nil)
        #expect(WitnessSeal(key: key.reversed(), clusterID: 1).open(bytes) == nil)
        for at in bytes.indices {
            var changed = bytes
            changed[at] ^= 1
            #expect(seal.open(changed) == nil && seal.open(Array(bytes.prefix(at))) == nil)
        }
    }
}
