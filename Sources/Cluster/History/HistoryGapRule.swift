// Decides whether a gap in a node's history is closed, so that `history_from` may move back.
//
// The rule reads only what the node itself stores. It takes no peer's word, so a gap stays open if
// every copy of its row was lost, or if a limit kept the row out of every node's history.

public import Suppression

/// The rule that closes gaps.
public struct HistoryGapRule: Sendable {
    /// A wrong rule, to show that the model in the tests notices it.
    package enum Bug: CaseIterable, Sendable {
        /// A write counts as present once the node holds it, even without a row.
        case heldWriteSuffices
        /// A suppression's row suffices although the time of its removal is unknown.
        case acceptsUnknownRemoval
        /// The time of a removal suffices without the consent's row.
        case acceptsRemovalWithoutConsent
        /// A repeated opt-out suffices before the node has the writes that precede it.
        case acceptsRepeatAhead
        /// A retention rule closes gaps of any age.
        case retentionClosesAll
    }

    private let bug: Bug?

    /// The rule.
    public init() { bug = nil }

    /// A release build ignores `bug`.
    package init(bug: Bug?) {
        #if DEBUG
            self.bug = bug
        #else
            self.bug = nil
        #endif
    }

    /// Whether the node's history no longer lacks what the gap names.
    ///
    /// - Parameters:
    ///   - gap: what may be missing.
    ///   - own: what the node stores for the gap's record.
    ///   - held: the writes that the node has stored.
    ///   - horizonMillis: retention deletes what ended before this time; 0 without a rule.
    /// - Returns: false in case of doubt.
    public func closes(
        _ gap: HistoryGap,
        in own: HistoryGroup,
        held: HeldSet,
        horizonMillis: UInt64
    ) -> Bool {
        // A recipient's history is never reported as complete before the horizon.
        if gap.foundMillis < horizonMillis { return true }
        if bug == .retentionClosesAll, horizonMillis > 0 { return true }
        if bug == .heldWriteSuffices, held.contains(gap.dot) { return true }
        var id: [UInt8] = []
        gap.dot.encode(into: &id)
        let consents: [HistoryRow] = own.rows.filter { $0.kind == .consent && $0.time > 0 }
        if consents.contains(where: { $0.position.suffix(id.count) == id[...] }) { return true }
        // An exception covers writes of another record, and its row does not say which. The history
        // reports an exception as undated if none of these consents can have made it.
        if gap.key.reason.isException { return gap.isRemoval && !consents.isEmpty }
        if own.mark.suppressions.contains(where: { $0.dot == gap.dot }) {
            return !gap.isRemoval && (held.contains(gap.dot) || bug == .acceptsRepeatAhead)
        }
        guard let past = own.rows.compactMap(\.past).first(where: { $0.dot == gap.dot }) else {
            return false
        }
        if past.removedMillis == 1 { return bug == .acceptsUnknownRemoval }
        guard gap.isRemoval else { return true }
        if bug == .acceptsRemovalWithoutConsent { return past.removedMillis > 1 }
        return consents.contains { $0.time == past.removedMillis }
    }
}
