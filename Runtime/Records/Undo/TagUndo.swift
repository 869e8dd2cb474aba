// POST /v1/undo with `tag`: removes the page opt-outs of one campaign in a time window.
//
// This is for the day when a mail scanner has pressed every button on the pages. A consent also
// covers the earlier writes of the same node, so a record is changed only if every active write in
// it and in its history is such a press. All other records of the tag are counted as `kept`.

import Cluster
import NodeAPI
import NodeCatalog
import NodeShared
import Servers
import Storage
import Suppression
import Wire
import WorkerCore

/// Selects the records that an undo by tag removes.
struct TagUndo {
    let tag: TagHash
    let millis: ClosedRange<UInt64>

    /// Refuses a tag that shares its hash with another, whose opt-outs would be removed too.
    init(
        _ name: String,
        _ millis: ClosedRange<UInt64>,
        of tenant: KnownTenant,
        on worker: WorkerContext
    ) throws {
        let tag = try TagHash(validating: Array(name.utf8))
        try worker.catalog.require(.counts)
        let names: [String] = try worker.view.read { try $0.names(of: tag, tenant.id) }
        if let other = names.first(where: { !$0.utf8.elementsEqual(name.utf8) }) {
            throw Refused(
                .conflict,
                "This tag has the same hash as `\(other)`, so their opt-outs cannot be separated."
            )
        }
        self.tag = tag
        self.millis = millis
    }

    /// What the undo does with a record.
    enum Decision {
        case unrelated, remove, keep
    }

    func decide(_ key: MarkKey, _ record: Mark, on worker: WorkerContext) throws -> Decision {
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let active: [SuppressingDot] = record.suppressions.filter { $0.isLive(atSeconds: seconds) }
        // A press that is no longer in the record was replaced by a repeat.
        let mayHideWrites: Bool = active.contains { $0.repeatsSinceMillis > 0 }
        guard active.contains(where: isSelectedPress) || mayHideWrites else { return .unrelated }
        let past: RecordPast = try worker.view.past(of: key)
        let writes: [SuppressingDot] =
            active
            + past.suppressions.map(\.suppression).filter {
                !record.covers($0.dot) && $0.isLive(atSeconds: seconds)
            }
        guard writes.contains(where: isSelectedPress) else { return .unrelated }
        let undone: UndoneImports = worker.catalog.undoneImports(of: key.person.tenant)
        // The history keeps every import only if it keeps its write time.
        let isUndone = { (one: SuppressingDot) -> Bool in
            one.keepsWriteTime && undone.contains(one.writes[0], of: one.dot.origin)
        }
        guard writes.allSatisfy({ isSelectedPress($0) || isUndone($0) }) else { return .keep }
        // Erasure, retention or an absence may have left gaps in the history of repeats.
        let isComplete: Bool = active.allSatisfy { one in
            one.repeatsSinceMillis == 0
                || past.suppressions.count < PastSuppression.perRecordCount
                    && past.wholeSinceMillis ?? .max <= one.repeatsSinceMillis
                    && writes.contains { $0.writtenMillis == one.repeatsSinceMillis }
        }
        return isComplete ? .remove : .keep
    }

    /// Whether a write came from a page of the campaign within the time window.
    private func isSelectedPress(_ one: SuppressingDot) -> Bool {
        one.source == .page && one.label.tag == tag && millis.contains(one.time.wallMillis)
    }
}
