// From when an imported suppression stopped mail, and which consent came after which write.
//
// An import displays the date of its row, or of the suppression that it repeats. If the recipient
// consented after that date, mail was allowed until the import wrote the row.

import NodeCatalog
import NodeShared
import Storage
import Suppression
import Token
import Wire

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

extension Proof {
    /// The IDs of the writes that this consent covers; nil if its evidence does not name them.
    func namedWrites(_ ring: TokenKeyRing?) -> [JSONValue]? {
        let undo: JSONValue? = try? JSONValue(parsing: ConsentAuthor.removed(from: evidence))
        if undo?["import"] != nil, let covers = undo?["covers"] { return covers.array }
        return ring.flatMap { lines($0).dropFirst().first?.array }
    }

    /// Whether this consent can be the one that removed a write, or made its exception cover it.
    func mayCover(_ write: SuppressingDot, _ ring: TokenKeyRing?) -> Bool {
        guard millis >= write.writtenMillis else { return false }
        guard let covers = namedWrites(ring) else { return true }
        let run: Substring = Dot(origin: write.dot.origin, sequence: 0).historyID.dropLast()
        return covers.compactMap(\.string).contains { id in
            id.hasPrefix(run) && UInt64(id.dropFirst(run.count)) ?? 0 >= write.dot.sequence
        }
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
