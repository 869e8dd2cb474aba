// A simulated node's records, as the `WritePlanner` of its node loop reads them.

import Suppression

@testable import Cluster

private struct OwnRecords: RecordSource {
    let shell: Shell
    let keys: [MarkKey]
    let nowSeconds: UInt64

    func renewSnapshot() {}

    func records(of person: Person) -> RecipientRecords? {
        let records: [KeyedMark] = keys.map { KeyedMark(key: $0, mark: shell.ownMark($0)) }
        return RecipientRecords(records, of: person, nowSeconds: nowSeconds)
    }

    /// The simulator does not model the start of a repeated opt-out.
    func mayHaveRecord(_ key: MarkKey) -> Bool { false }

    func recentImport(at key: MarkKey) -> RecentImport { .absent }
}

extension Shell {
    /// The planner of a write about a recipient who has no other records than these.
    func planner(reading keys: [MarkKey], nowSeconds: UInt64 = 0) -> WritePlanner {
        let source: OwnRecords = OwnRecords(shell: self, keys: keys, nowSeconds: nowSeconds)
        return WritePlanner(source, nowSeconds: nowSeconds)
    }

    /// Plans a page's write.
    func planPage(
        _ draft: Draft,
        reading keys: [MarkKey],
        nowSeconds: UInt64 = 0
    ) -> (standing: [Standing], isUndoOffered: Bool) {
        var planner: WritePlanner = planner(reading: keys, nowSeconds: nowSeconds)
        guard let core else { return (planner.standing(of: [draft], isNeeded: true), false) }
        let (standing, undoable) = planner.plan([draft], offersUndo: true, core: core)
        return (standing, undoable == [0])
    }
}
