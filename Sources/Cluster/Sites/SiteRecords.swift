// Bounds the records that a site can give one recipient, because every write and page reads them.
//
// A site may know a stream or topic before its upstream node does, so a scope that the catalog
// lacks is no fault. The refusal is `busy`: an outbox keeps the opt-out until the scope arrives.

public import Suppression

extension Limits {
    /// One recipient's records in unknown scopes; an honest site adds one or two.
    static let unknownScopeRecordsCount: Int = 32
    /// One write's recipients with such a record: their records are read, as for a page's write.
    static let unknownScopePeopleCount: Int = changesPerWriteCount
}

extension WritePlanner {
    /// Whether a site's write stays within those bounds.
    ///
    /// - Parameters:
    ///   - drafts: what `SiteRights` has passed.
    ///   - core: evaluated only if a scope is unknown.
    ///   - isKnown: whether the catalog has a tenant's scope, deleted or not.
    /// - Returns: true for a write that creates no record in an unknown scope.
    public mutating func hasRoom(
        forSite drafts: [Draft],
        core: @autoclosure () -> Core,
        isKnown: (TenantID, Scope) -> Bool
    ) -> Bool {
        var verdicts: [TenantID: [Scope: Bool]] = [:]
        func isUnknown(_ key: MarkKey) -> Bool {
            guard key.scope != .tenant else { return false }
            if let known: Bool = verdicts[key.person.tenant]?[key.scope] { return !known }
            let known: Bool = isKnown(key.person.tenant, key.scope)
            verdicts[key.person.tenant, default: [:]][key.scope] = known
            return !known
        }
        var asked: [Person: Set<MarkKey>] = [:]
        for draft in drafts {
            if case .list(let list, _) = draft, !isUnknown(list.key(0)) { continue }
            for key in draft.suppressed where isUnknown(key) {
                asked[key.person, default: []].insert(key)
            }
            guard asked.count <= Limits.unknownScopePeopleCount else { return false }
        }
        guard !asked.isEmpty else { return true }
        var unshown: [Person: Set<MarkKey>] = [:]
        for change in core().pending.lazy.map(\.change)
        where change.markCount > 0 && isUnknown(change.markKey(0)) {
            for key in (0..<change.markCount).map(change.markKey) where asked[key.person] != nil {
                unshown[key.person, default: []].insert(key)
            }
        }
        for (person, keys) in asked {
            let stored: [MarkKey] = records(of: person)?.all.records.map(\.key) ?? []
            let existing: Set<MarkKey> = unshown[person, default: []].union(stored)
            let addedCount: Int = keys.subtracting(existing).count
            let room: Int = Limits.unknownScopeRecordsCount - addedCount
            guard addedCount > 0 else { continue }
            var usedCount: Int = 0
            for key in existing where usedCount <= room && isUnknown(key) { usedCount += 1 }
            guard usedCount <= room else { return false }
        }
        return true
    }
}
