// The rules by which suppressions are labelled, counted and listed.
//
// Every replica counts every write for itself, and reports the largest count of any replica
// (Docs/decisions/0051-counts.md). The Core and the checkpointer call these rules, and the
// simulator runs them with each seeded bug.

/// Pure decisions about counts and the event index.
public struct CountRules: Sendable {
    /// One rule left out, for the simulator.
    public enum Bug: CaseIterable, Sendable {
        /// A repeated opt-out is labelled like the first.
        case repeatKeepsLabel
        /// A labelled write counts although the record was already suppressed.
        case countsEveryWrite
        /// Replicas add their counts.
        case countsSummedByOrigin
        /// A replica increments the largest count instead of its own.
        case countsIncrementMerged
        /// An erasure deletes the events of the history, but not those of the records.
        case eventSurvivesErasure
    }

    private let bug: Bug?

    /// The rules; a release build ignores `bug`.
    public init(bug: Bug? = nil) {
        #if DEBUG
            self.bug = bug
        #else
            self.bug = nil
        #endif
    }

    /// The label that the accepting node gives to a new suppression.
    ///
    /// - Parameters:
    ///   - asked: the request's tag and provider.
    ///   - source: where the request came from.
    ///   - record: the record before the write; nil if it cannot be read.
    ///   - now: seconds since 1970.
    /// - Returns: a label that is counted only if the record was not suppressed.
    public func label(
        _ asked: CountLabel,
        source: Source,
        onto record: Mark?,
        atSeconds now: UInt64
    ) -> CountLabel {
        guard !source.isBulk else { return CountLabel() }
        let isFirst: Bool = record?.isSuppressed(atSeconds: now) == false
        guard isFirst || bug == .repeatKeepsLabel else { return CountLabel(tag: asked.tag) }
        return CountLabel(tag: asked.tag, provider: asked.provider, isFirst: true)
    }

    /// The labelled suppression of `arrival` that changes `record` to suppressed, if any.
    ///
    /// Expiry is judged at the time of the write, so a late merge gives the same result.
    public func counted(_ arrival: Mark, onto record: Mark) -> SuppressingDot? {
        var first: SuppressingDot?
        for one in arrival.suppressions where one.label.isFirst && !record.hasSeen(one.dot) {
            if one.time < first?.time ?? HybridTime(raw: .max) { first = one }
        }
        guard let first else { return nil }
        let seconds: UInt64 = first.time.wallMillis / 1_000
        let wasSuppressed: Bool = record.suppressions.contains {
            $0.isLive(atSeconds: seconds) && !arrival.covers($0.dot)
        }
        return wasSuppressed && bug != .countsEveryWrite ? nil : first
    }

    /// Adds writes that this replica has counted.
    public func increment(_ value: inout CountValue, by count: UInt64) {
        value.own = (bug == .countsIncrementMerged ? value.reported : value.own) &+ count
        value.reported = max(value.reported, value.own)
    }

    /// Takes the count that another replica reports.
    public func merge(_ value: inout CountValue, reported: UInt64) {
        let total: UInt64 = bug == .countsSummedByOrigin ? value.own &+ reported : reported
        value.reported = max(value.reported, total)
    }

    /// Whether the event index lists a suppression, unless its recipient is erased.
    public func isListed(_ suppression: SuppressingDot, of key: MarkKey) -> Bool {
        suppression.kind == SuppressingDot.currentKind && !suppression.source.isBulk
            && key.reason != .erasure
    }

    /// The suppressions of a recipient whose events an erasure deletes.
    public func erased(records: [Mark], history: [SuppressingDot]) -> [SuppressingDot] {
        bug == .eventSurvivesErasure ? history : history + records.flatMap { $0.suppressions }
    }
}

extension Source {
    /// Whether writes of this source are lists, which carry no label for each recipient.
    public var isBulk: Bool { self == .imported || self == .resp || shownByImport != nil }
}
