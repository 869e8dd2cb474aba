// Which past suppressions of a record are kept once it has many, and what may then be missing.
//
//     fewer than 32 rows    every suppression
//     fewer than 512        only changes: a suppression that began or ended a stop
//
// A repeat is a suppression between two others of its origin that tell the same: the earlier one
// was still active when the later one came, and no consent or exception lies between them.

import Suppression

extension MarkPassage {
    /// The suppression of the same origin that replaced each dropped one.
    func successors(of dropped: [PastSuppression]) -> [Dot: SuppressingDot] {
        let all: [SuppressingDot] = (dropped.map(\.suppression) + after.suppressions)
            .sorted { $0.dot < $1.dot }
        var found: [Dot: SuppressingDot] = [:]
        for (one, next) in zip(all, all.dropFirst()) where one.dot.origin == next.dot.origin {
            found[one.dot] = next
        }
        return found
    }
}

extension SuppressingDot {
    /// Whether the history tells the same without this suppression.
    ///
    /// - Parameters:
    ///   - kept: the rows of its record so far.
    ///   - next: the suppression that replaced it.
    ///   - covered: the stored record with its stored exceptions merged in.
    ///   - named: the write IDs that arriving consents and exceptions name.
    /// - Returns: true for a repeat.
    func isRepeat(
        after kept: [SuppressingDot],
        before next: SuppressingDot,
        covered: Mark,
        named: [Dot]
    ) -> Bool {
        let earlier: [SuppressingDot] = kept.filter { $0.dot.origin == dot.origin && $0.dot < dot }
        guard let last = earlier.max(by: { $0.dot < $1.dot }), last.time <= time,
            last.isLive(atSeconds: next.time.wallMillis / 1_000), !covered.covers(last.dot)
        else { return false }
        return !named.contains { last.dot <= $0 && $0 < next.dot }
    }
}

extension [PastSuppression] {
    /// Whether repeats may be missing from these rows of one record.
    public var mayLackRepeats: Bool {
        guard count >= Limits.pastOfMarkCount else { return false }
        // Without repeats, each row of an origin was removed by a consent of its own.
        let ends: Set<Dot> = Set(
            map { Dot(origin: $0.suppression.dot.origin, sequence: $0.liftedMillis) }
        )
        return ends.count < count || contains { $0.liftedMillis <= 1 }
    }

    /// Whether a change may be missing from these rows of one record, given its consents.
    ///
    /// Releases up to 0.3.0 kept nothing beyond 32 rows. Consents have no limit, so one without its
    /// row reveals such a loss. Nothing reveals a lost suppression that expired.
    public func mayLackChanges(consents: [Proof]) -> Bool {
        guard count >= Limits.pastOfMarkCount else { return false }
        guard count < Limits.pastChangesCount, !self[0].key.reason.mayExpire else { return true }
        let removals: Set<UInt64> = Set(map(\.liftedMillis))
        return consents.contains { !removals.contains($0.millis) }
    }
}
