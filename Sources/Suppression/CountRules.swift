// The rules by which suppressions are labelled, counted and listed.
//
// Every replica counts every write for itself, and reports the largest count of any replica
// (Docs/decisions/0051). The Core and the checkpointer call these rules, and the
// simulator runs them with each seeded bug.

/// Pure decisions about counts and the event index.
public struct CountRules: Sendable {
    /// One rule left out, for the simulator.
    public enum Bug: CaseIterable, Sendable {
        /// A repeated opt-out is labelled like the first.
        case repeatKeepsLabel
        /// A labelled write counts although the record was already suppressed.
        case countsEveryWrite
        /// A first suppression that arrives after its repeat or its removal is not counted.
        case skipsLateFirst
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

    /// The suppressions of `arrival` that this replica counts when it merges them into `record`.
    ///
    /// Expiry is judged at the time of the write, so a late merge gives the same result.
    public func counted(
        _ arrival: Mark,
        onto record: Mark,
        known: inout KnownFirsts
    ) -> [SuppressingDot] {
        counted(among: arrival.suppressions, of: record, arrival: arrival, known: &known)
    }

    /// The suppressions that this replica counts when repair or a restore adds them to a history.
    public func counted(
        past: [SuppressingDot],
        of record: Mark,
        known: inout KnownFirsts
    ) -> [SuppressingDot] {
        counted(among: past, of: record, arrival: nil, known: &known)
    }

    /// A new first suppression counts unless a known one was in effect at the same time.
    private func counted(
        among offered: [SuppressingDot],
        of record: Mark,
        arrival: Mark?,
        known: inout KnownFirsts
    ) -> [SuppressingDot] {
        func isCovered(_ dot: Dot) -> Bool { record.covers(dot) || arrival?.covers(dot) == true }
        var found: [SuppressingDot] = []
        for one in offered.filter({ $0.label.isFirst }).sorted(by: { $0.time < $1.time }) {
            if known.entries.contains(where: { $0.suppression.dot == one.dot }) { continue }
            let new: KnownFirsts.Entry = known.entry(for: one)
            defer { known.entries.append(new) }
            let millis: UInt64 = one.time.wallMillis
            // Late: it comes as a history row, or the record has already replaced or removed it.
            let isLate: Bool = arrival == nil || record.hasSeen(one.dot)
            if isLate {
                let mayBeInactive: Bool = isCovered(one.dot) || one.expiresSeconds > 0
                let mayBeDeleted: Bool = mayBeInactive && millis <= known.expiredMillis
                if mayBeDeleted || !known.isComplete || bug == .skipsLateFirst { continue }
            } else if !known.isComplete {
                // Any active suppression may be the repeat of a first one that was deleted.
                let wasSuppressed: Bool = record.suppressions.contains {
                    $0.isLive(atSeconds: millis / 1_000) && !isCovered($0.dot)
                }
                if wasSuppressed { continue }
            }
            let isSeparate: Bool = known.entries.allSatisfy { other in
                // This needs no clock: the write suppresses a record that a consent had cleared.
                if !isLate, isCovered(other.suppression.dot) { return true }
                return other.wasInactive(before: new, isCovered: isCovered)
                    || new.wasInactive(before: other, isCovered: isCovered)
            }
            if isSeparate || bug == .countsEveryWrite { found.append(one) }
        }
        return found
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
