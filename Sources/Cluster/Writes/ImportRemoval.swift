// Decides what undoing an import removes from one suppression record.
//
// A consent removes a suppression together with every write that it replaced. If other imports are
// among those writes, their suppressions are written again first, so each can still be undone by
// itself. If anything else is among them, or may be, the suppression stays.

public import Suppression

/// The writes that undo one import in one record.
public struct ImportRemoval: Equatable, Sendable {
    /// The suppressions that a consent removes.
    public private(set) var covers: [Dot] = []
    /// The imports whose suppression must be durable again before that consent is written.
    public private(set) var restated: [ImportID] = []
    /// Whether the record has an active suppression from the import.
    public private(set) var isListed: Bool = false
    /// Whether the record still suppresses afterwards.
    public private(set) var remains: Bool = false

    /// Undoes the import with this ID.
    ///
    /// Keeps a suppression that also stands for an import that started after this undo did.
    /// Writes that earlier undos had to leave are removed with the import's own.
    package init(
        of id: ImportID,
        in mark: Mark,
        fence: UndoFence,
        undone: UndoneImports = .none,
        nowSeconds: UInt64
    ) {
        let live: [SuppressingDot] = mark.suppressions.filter { $0.isLive(atSeconds: nowSeconds) }
        // A list cannot carry an expiry, and must not replace a recipient's own opt-out.
        let mayRestate: Bool = live.allSatisfy { suppression in
            suppression.writes.allSatisfy { $0.importID != nil && $0.expiresSeconds == 0 }
        }
        for suppression in live {
            let writes: [SuppressingWrite] = suppression.liveWrites(atSeconds: nowSeconds)
            let rest: [SuppressingWrite] = writes.filter { $0.importID != id }
            let others: [SuppressingWrite] = rest.filter {
                !undone.contains($0, of: suppression.dot.origin)
            }
            let mayHideOthers: Bool = others.count < rest.count && suppression.mayHaveReplacedMore
            if !others.isEmpty || mayHideOthers || rest.count == writes.count { remains = true }
            guard rest.count < writes.count else { continue }
            isListed = true
            let isComplete: Bool =
                !suppression.mayHaveReplacedMore
                && others.compactMap(\.importID).allSatisfy(fence.includes)
            guard others.isEmpty && !mayHideOthers || mayRestate && isComplete else { continue }
            covers.append(suppression.dot)
            for other in others.compactMap(\.importID) where !restated.contains(other) {
                restated.append(other)
            }
        }
    }

    /// Undoes the import that started at `millis` or later.
    ///
    /// `records` are the recipient's records in the import's scope, by reason. A time cannot choose
    /// between two such imports, so a recipient who has both is left alone. Nothing is restated:
    /// repeating the undo would then remove the other import. `now` is in seconds.
    /// Imports that started after this undo stay, and so do those that others have `repeated`.
    package init(
        since millis: UInt64,
        of reason: Reason,
        in records: [Reason: Mark],
        fence: UndoFence,
        repeated: Set<ImportID>,
        now: UInt64
    ) {
        func live(_ reason: Reason) -> [SuppressingDot] {
            records[reason]?.suppressions.filter { $0.isLive(atSeconds: now) } ?? []
        }
        // All that is known of imports without an ID, and of the later pieces of a resumed one.
        func isDatedSince(_ suppression: SuppressingDot, _ reason: Reason) -> Bool {
            reason == .imported && suppression.source == .imported
                && suppression.dateMillis >= millis
        }
        var recent: Set<ImportID> = []
        for each in records.keys {
            for suppression in live(each) {
                var ids: [ImportID] = suppression.writes.compactMap(\.importID)
                ids.removeAll { $0.startMillis < millis }
                if let id = suppression.importID, isDatedSince(suppression, each) { ids.append(id) }
                recent.formUnion(ids)
                if each == reason, !ids.isEmpty { isListed = true }
            }
        }
        for suppression in live(reason) {
            let isMeant: Bool =
                if let id = suppression.importID {
                    recent == [id] && suppression.liveWrites(atSeconds: now).count == 1
                        && id != .several && fence.includes(id) && !repeated.contains(id)
                } else {
                    isDatedSince(suppression, reason)
                }
            if isMeant { covers.append(suppression.dot) } else { remains = true }
        }
        if !covers.isEmpty { isListed = true }
    }
}

extension SuppressingDot {
    fileprivate func liveWrites(atSeconds now: UInt64) -> [SuppressingWrite] {
        writes.filter { $0.isLive(atSeconds: now) }
    }
}
