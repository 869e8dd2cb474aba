// Decides what the index forgets about an erased recipient, and when.
//
// The index leads from each write to its record, so that a peer can fetch it. That also tells which
// past opt-outs and consents were one recipient's, and a list in it has the dates of its rows. The
// record itself stays after an erasure, and so does every entry that tells no more than the record:
//
//     a single write that the record does not name    becomes `Change.erased`
//     a row of a list that a consent has removed      becomes a copy of its neighbor: notes and
//                                                     feed cursors count positions in a list
//     a row that a later write has replaced           loses its date
//     the row of an external ID                       is dropped
//
// A peer that fetches such an entry holds the write without its effect. That is safe once the
// writes that replaced it are in every lease, which is what `mayRewrite` waits for.

package import Suppression

/// The rules for index entries of erased recipients.
package struct IndexErasure: Sendable {
    /// A rule that a simulation leaves out.
    package enum Bug: CaseIterable, Sendable {
        /// An entry is forgotten although its suppression is active.
        case forgetsActiveWrite
        /// Entries are rewritten before the writes that replaced them are durable.
        case rewritesBeforeDurable
        /// Entries are rewritten while a member that lacks them may still have an older lease.
        case rewritesUnderOldLeases
    }

    /// Nanoseconds to wait for members that lack the writes: six times the longest staleness bound.
    ///
    /// A member that returns later learns of an erased recipient's consents by repair.
    package static let patienceNanos: UInt64 = 3_600_000_000_000

    private let bug: Bug?

    /// The rules; a release build ignores `bug`.
    package init(bug: Bug? = nil) {
        #if DEBUG
            self.bug = bug
        #else
            self.bug = nil
        #endif
    }

    /// Whether the entry of a single write is forgotten; `mark` is its record.
    package func forgets(_ dot: Dot, in mark: Mark) -> Bool {
        !mark.isOverfull && !mark.covered.contains(dot)
            && (!mark.suppressions.contains { $0.dot == dot } || bug == .forgetsActiveWrite)
    }

    /// A list or a write of external IDs without what is erased; nil if nothing changes.
    ///
    /// - Parameters:
    ///   - change: as the index has it.
    ///   - erased: returns a key's record if its recipient was erased and has no history of this
    ///     write, or no external ID if the write ID is nil.
    /// - Returns: what takes its place in the index.
    /// - Throws: what `erased` throws.
    package func rewritten(
        _ change: Change,
        erased: (MarkKey, Dot?) throws -> Mark?
    ) rethrows -> Change? {
        let body: Change.Body?
        switch change.body {
        case .list(let list):
            body = try rest(of: list, at: change.dot, erased).map { .list($0) }
        case .refs(let refs):
            let kept: [RefList.Entry] = try refs.entries.filter { try erased($0.key, nil) == nil }
            body = kept.isEmpty ? nil : .refs(RefList(kept, isAmendment: refs.isAmendment))
        default: return nil
        }
        guard let body else { return .erased(change.dot) }
        guard body != change.body else { return nil }
        return Change(dot: change.dot, time: change.time, request: change.request, body: body)
    }

    /// Whether entries may be replaced that were chosen when this node held certain writes.
    ///
    /// - Parameters:
    ///   - durableNanos: for how long those writes have been durable; nil if they are not.
    ///   - isEverywhere: every member that stores records is known to hold them.
    /// - Returns: false while a node could still hold a lease that does not include them.
    package func mayRewrite(durableNanos: UInt64?, isEverywhere: Bool) -> Bool {
        guard let durableNanos else { return bug == .rewritesBeforeDurable }
        return isEverywhere || durableNanos >= IndexErasure.patienceNanos
            || bug == .rewritesUnderOldLeases
    }

    /// Nil if no row is left.
    private func rest(
        of list: SuppressionList,
        at dot: Dot,
        _ erased: (MarkKey, Dot?) throws -> Mark?
    ) rethrows -> SuppressionList? {
        var (recipients, millis): ([Recipient], [UInt64]) = (list.recipients, list.millis)
        var sources: [Source] = list.shownSources
        var removed: Set<Int> = []
        for row in 0..<list.count {
            guard let mark = try erased(list.key(row), dot), !mark.isOverfull else { continue }
            if mark.covers(dot) || bug == .forgetsActiveWrite {
                removed.insert(row)
            } else if !millis.isEmpty, mark.hasSeen(dot), forgets(dot, in: mark) {
                millis[row] = 0
                if !sources.isEmpty { sources[row] = .imported }
            }
        }
        guard let first = (0..<list.count).first(where: { !removed.contains($0) }) else {
            return nil
        }
        for row in removed.sorted() {
            let other: Int = max(row - 1, first)
            recipients[row] = recipients[other]
            if !millis.isEmpty { millis[row] = millis[other] }
            if !sources.isEmpty { sources[row] = sources[other] }
        }
        return SuppressionList(
            tenant: list.tenant,
            scope: list.scope,
            reason: list.reason,
            source: list.source,
            recipients: recipients,
            millis: millis,
            origin: list.origin,
            shownSources: sources
        )
    }
}
