// Decides whether an undo that selects single writes may remove a whole record.
//
// A consent also covers the earlier writes of the same node, so a record is changed only if every
// active write in it and in its history is selected. The other records are counted as `kept`.

import Cluster
import NodeCatalog
import NodeShared
import Storage
import Suppression
import WorkerCore

/// What an undo does with a record.
enum UndoDecision {
    case unrelated, remove, keep
}

/// The writes that an undo is about.
protocol WriteSelection {
    func isSelected(_ one: SuppressingDot) -> Bool
}

extension WriteSelection {
    func decide(_ key: MarkKey, _ record: Mark, on worker: WorkerContext) throws -> UndoDecision {
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let active: [SuppressingDot] = record.suppressions.filter { $0.isLive(atSeconds: seconds) }
        // A write that is no longer in the record was replaced by a repeat.
        let mayHideWrites: Bool = active.contains { $0.repeatsSinceMillis > 0 }
        guard active.contains(where: isSelected) || mayHideWrites else { return .unrelated }
        let past: RecordPast = try worker.view.past(of: key)
        let earlier: [SuppressingDot] = past.suppressions.map(\.suppression)
            .filter { $0.isLive(atSeconds: seconds) }
        let writes: [SuppressingDot] = active + earlier.filter { !record.covers($0.dot) }
        guard writes.contains(where: isSelected) else { return .unrelated }
        let undone: UndoneImports = worker.catalog.undoneImports(of: key.person.tenant)
        // The history keeps every import only if it keeps its write time.
        let isUndone = { (one: SuppressingDot) -> Bool in
            one.keepsWriteTime && undone.contains(one.writes[0], of: one.dot.origin)
        }
        guard writes.allSatisfy({ isSelected($0) || isUndone($0) }) else { return .keep }
        // Erasure, retention or an absence may have left gaps in the history of repeats. The first
        // write shows that the history reaches back far enough, even if a consent has removed it.
        // But the row of a removed write is dated by its removal, so it can outlast an erasure.
        let wasErased: Bool = try worker.view.mark(key.person.erasure) != Mark()
        let isComplete: Bool = active.allSatisfy { one in
            let withRemoved: [SuppressingDot] =
                writes + earlier.filter { !wasErased && $0.dot.origin == one.dot.origin }
            return one.repeatsSinceMillis == 0
                || past.suppressions.count < PastSuppression.perRecordCount
                    && past.wholeSinceMillis ?? .max <= one.repeatsSinceMillis
                    && withRemoved.contains { $0.writtenMillis == one.repeatsSinceMillis }
        }
        return isComplete ? .remove : .keep
    }
}
