// POST /v1/undo with `tag`: removes the page opt-outs of one campaign in a time window.
//
// This is for the day when a mail scanner has pressed every button on the pages.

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
struct TagUndo: WriteSelection {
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

    /// Whether a write came from a page of the campaign within the time window.
    func isSelected(_ one: SuppressingDot) -> Bool {
        one.source == .page && one.label.tag == tag && millis.contains(one.time.wallMillis)
    }
}
