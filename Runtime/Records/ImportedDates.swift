// From when an imported suppression stopped mail.
//
// An import displays the date of its row, or of the suppression that it repeats. If the recipient
// consented after that date, mail was allowed until the import wrote the row.

import NodeCatalog
import NodeShared
import Storage
import Suppression

extension SuppressingDot {
    /// The date of this write, or the time of the write if a consent lies between the two.
    func dateMillis(of key: MarkKey, after consents: [Proof]) -> UInt64 {
        let isInterrupted: Bool = consents.contains { consent in
            consent.millis >= dateMillis && consent.millis <= writtenMillis
                && (consent.key.scope.includes(key.scope) || key.scope.includes(consent.key.scope))
        }
        return isInterrupted ? writtenMillis : dateMillis
    }
}

extension View {
    /// When an import stopped a record's mail again after a consent; nil if `since` says when.
    mutating func stoppedAgain(_ key: MarkKey, _ mark: Mark?, atSeconds now: UInt64) throws
        -> UInt64?
    {
        let live: [SuppressingDot] = mark?.suppressions.filter { $0.isLive(atSeconds: now) } ?? []
        guard live.contains(where: { $0.dateMillis < $0.writtenMillis }) else { return nil }
        let consents: [Proof] = try proofs(of: key.person)
        let starts: [UInt64] = live.map { write in
            write.source == .imported
                ? write.dateMillis(of: key, after: consents) : write.since.wallMillis
        }
        return starts.min().flatMap { $0 > mark?.since(atSeconds: now)?.wallMillis ?? 0 ? $0 : nil }
    }
}
