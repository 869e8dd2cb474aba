// Which history a backup belongs to, when two histories are rivals, and what `--keep` deletes.

import Cluster
import Suppression
import Testing

@testable import Backups

private let day: UInt64 = 86_400_000
private let original = BackupHistory(beganMillis: 0)

private func era(_ days: UInt64) -> Era { Era(number: UInt32(days * 86_400)) }

private func restored(_ days: UInt64) -> BackupHistory {
    BackupHistory(beganMillis: days * day, eras: [era(days)])
}

private func backup(
    _ days: UInt64,
    _ history: BackupHistory,
    witness: [UInt8] = [],
    isWhole: Bool = true
) -> BackupChains.Link {
    let head = BackupHead(
        clusterID: 1,
        madeMillis: days * day,
        wholeMillis: isWhole ? days * day : 0,
        marksCount: 0,
        parent: nil,
        witness: witness,
        sealedKey: [],
        history: history
    )
    return ("\(days)", head)
}

/// A backup whose header ends after the file key.
private func unstated(_ days: UInt64, in era: Era) throws -> BackupChains.Link {
    var witness: [UInt8] = []
    Testimony(era: era, millis: 0, durable: HeldSet()).encode(into: &witness)
    let whole = backup(days, original, witness: witness).head
    let head = try BackupHead(Array(whole.encoded.dropFirst(BackupHead.openingBytes).dropLast(9)))
    #expect(head.identity == whole.identity)
    return ("\(days)", head)
}

private func isContested(_ links: BackupChains.Link...) throws -> Bool {
    let histories = BackupHistories(links)
    return histories.hasRival(try #require(histories.groups.last))
}

@Suite struct BackupHistoriesTests {
    @Test("the newest history has a rival only if an older one went on after it began")
    func rivals() throws {
        let (drill, real) = (backup(4, restored(2)), backup(6, restored(5)))
        #expect(try !isContested(backup(1, original), drill))
        #expect(try isContested(backup(3, original), drill))
        #expect(try !isContested(backup(3, original), drill, real))
        #expect(try isContested(backup(7, restored(2)), real))
    }

    @Test("a header without a history joins the history that lists its era")
    func eras() throws {
        let (first, second) = (try unstated(1, in: era(0)), try unstated(3, in: era(2)))
        #expect(BackupHistories([first, second]).groups.count == 2)
        #expect(try isContested(unstated(4, in: era(0)), second))
        let recovered = BackupHistory(beganMillis: 0, eras: [era(2)])
        #expect(BackupHistories([first, second, backup(4, recovered)]).groups.count == 1)
        #expect(BackupHistories([first, second], own: recovered).groups.count == 1)
        let head = backup(4, recovered).head
        #expect(try BackupHead(whole: head.encoded) == head)
    }

    @Test("only the own history counts, and another one is deleted after 30 idle days")
    func expired() {
        let old = [backup(1, original), backup(2, original), backup(4, restored(3))]
        func deleted(after new: BackupChains.Link) -> [String] {
            BackupHistories(old + [new]).expired(keeping: 1, after: new.head)
        }
        #expect(deleted(after: backup(31, restored(3))) == ["4"])
        #expect(deleted(after: backup(32, restored(3))) == ["2", "1", "4"])
        #expect(deleted(after: backup(32, restored(3), isWhole: false)).isEmpty)
    }
}
