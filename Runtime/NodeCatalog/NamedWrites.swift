// Which consent removed which write, read from the consent's evidence.

package import Storage
package import Suppression
package import Token
package import Wire

extension Proof {
    /// The evidence, and then perhaps the covered write IDs; empty if it cannot be opened.
    package func lines(_ ring: TokenKeyRing) -> [JSONValue] {
        guard let text = try? ring.openEvidence(evidence, of: key) else { return [] }
        return text.split(separator: 0x0A).compactMap { try? JSONValue(parsing: Array($0)) }
    }

    /// The IDs of the writes that this consent covers; nil if its evidence does not name them.
    func namedWrites(_ ring: TokenKeyRing?) -> [JSONValue]? {
        let undo: JSONValue? = try? JSONValue(parsing: ConsentAuthor.removed(from: evidence))
        if undo?["import"] != nil, let covers = undo?["covers"] { return covers.array }
        return ring.flatMap { lines($0).dropFirst().first?.array }
    }

    /// Whether this consent can be the one that removed a write, or made its exception cover it.
    package func mayCover(_ write: SuppressingDot, _ ring: TokenKeyRing?) -> Bool {
        guard millis >= write.writtenMillis else { return false }
        guard let covers = namedWrites(ring) else { return true }
        let run: Substring = Dot(origin: write.dot.origin, sequence: 0).historyID.dropLast()
        return covers.compactMap(\.string).contains { id in
            id.hasPrefix(run) && UInt64(id.dropFirst(run.count)) ?? 0 >= write.dot.sequence
        }
    }
}

extension PastSuppression {
    /// When a consent removed this write after a repeat had replaced it; nil if that is unknown.
    ///
    /// The consent does not rewrite the row, because a ledger may have sealed it.
    package func removedMillis(by consents: [Proof], _ ring: TokenKeyRing) -> UInt64? {
        guard liftedMillis == 0 else { return nil }
        let first: Proof? = consents.filter { $0.key == key && $0.mayCover(suppression, ring) }
            .min { $0.millis < $1.millis }
        return first?.namedWrites(ring) == nil ? nil : first?.millis
    }
}
