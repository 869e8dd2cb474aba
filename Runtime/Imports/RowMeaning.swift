// What a row of a list says about its recipient, unless it is from an unedited export.

import Cluster
import Lists
import NodeCatalog
import Suppression
import WorkerCore

extension ImportSession {
    /// The scope and reason to store for a row.
    func resolve(_ reason: Reason, in scope: Scope, _ tenant: KnownTenant) -> Resolved {
        if let last = lastResolved, last.reason == reason, last.scope == scope {
            return last.record
        }
        // An operator who imports a list into a transactional stream means to block that mail.
        let isBlock: Bool =
            reason == .imported && !plan.isInferred && !tenant.isStopped(by: .imported, in: scope)
        var fact: ReportedFact = isBlock ? .staffBlock : ReportedFact(reason)
        // Only the reason `manual` makes a list block an essential stream.
        if isBlock, plan.reason != .manual, tenant.isWholeEssential(scope) {
            fact = plan.reason == .imported || plan.reason == .unsubscribe ? .left : .listEntry
        }
        let record: Resolved = tenant.resolve(fact, in: scope, isInferred: plan.isInferred)
        lastResolved = (reason, scope, record)
        return record
    }

    /// Whether a row is for a whole essential stream, and neither it nor the request says why.
    func lacksReason(_ reason: Reason, in scope: Scope, _ tenant: KnownTenant) -> Bool {
        reason == .imported && plan.reason == .imported && !plan.isInferred
            && tenant.isWholeEssential(scope)
    }

    /// A complaint stops no transactional mail, so its recipient also leaves such a stream.
    func block(besideComplaintIn row: ListRow, _ tenant: KnownTenant) -> Resolved? {
        guard plan.isOfTransactional, row.reason ?? plan.reason == .complaint, !row.isExported,
            let scope: Scope = plan.scope
        else { return nil }
        let record: Resolved = tenant.resolve(.left, in: scope, isInferred: plan.isInferred)
        return record.scope == scope ? record : nil
    }
}
