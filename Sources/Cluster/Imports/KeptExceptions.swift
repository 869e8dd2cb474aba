// Keeps the exceptions to a record as they would be without an import that is undone.
//
// An exception names write IDs, and an undo writes the other imports of a record again under new
// ones. So the undo notes which imports each exception covers, writes those first, and extends the
// exception once they are durable. It decides that from the record as it is then: an opt-out that
// arrived in between lies below the new writes, and keeps the exception from passing it.

package import Suppression

/// What an undo does about the exceptions to one record.
package struct KeptExceptions {
    /// An import whose row was skipped, and the write because of which it was.
    package typealias SkippedRow = (id: ImportID, basis: Dot)

    /// The imports to write again, each durable before the next.
    package let restated: [ImportID]
    private let exceptions: [(key: MarkKey, mark: Mark, imports: Set<ImportID>)]

    /// Plans the undo of one record.
    ///
    /// - Parameters:
    ///   - mark: the record.
    ///   - exceptions: the exceptions to it.
    ///   - needed: the imports that `ImportRemoval` writes again.
    ///   - skipped: the rows that must get a write of their own.
    ///   - undone: the undone imports, including this one.
    package init(
        _ mark: Mark,
        exceptions: [(key: MarkKey, mark: Mark)],
        restating needed: [ImportID],
        skipped: [SkippedRow],
        undone: UndoneImports
    ) {
        var writes: [(id: ImportID?, dot: Dot)] = []
        var listed: [SkippedRow] = skipped
        for suppression in mark.suppressions {
            let origin: Origin = suppression.dot.origin
            for write in suppression.writes {
                let dot = Dot(origin: origin, sequence: write.sequence)
                writes.append((write.importID, dot))
                if let id = write.importID, write.expiresSeconds == 0,
                    !undone.contains(write, of: origin)
                {
                    listed.append((id, dot))
                }
            }
        }
        var ids: Set<ImportID> = Set(needed + skipped.map(\.id))
        // With room for more IDs, no concurrent import is written as `several`.
        let isCrowded: Bool = Set(writes.compactMap(\.id)).count >= RepeatRules.separateImportsCount
        let known: [Dot] = writes.map(\.dot) + skipped.map(\.basis)
        let covering = exceptions.filter { known.contains(where: $1.covers) }.map {
            key,
            exception in
            let open: [SkippedRow] = listed.filter { !exception.covers($0.basis) }
            var imports: Set<ImportID> = Set(listed.map(\.id)).subtracting(open.map(\.id))
            if isCrowded || !writes.allSatisfy({ exception.covers($0.dot) }) {
                imports.remove(.several)
            }
            return (key: key, mark: exception, imports: imports)
        }
        // The others go on top, so that their own undo can still restore the exception.
        if covering.contains(where: { !$0.imports.isDisjoint(with: ids) }) {
            ids.formUnion(listed.map(\.id))
        }
        func rank(_ id: ImportID) -> (Int, UInt64) {
            (-covering.count { $0.imports.contains(id) }, id.raw)
        }
        restated = ids.sorted { rank($0) < rank($1) }
        self.exceptions = covering.map { [ids] in ($0.key, $0.mark, $0.imports.intersection(ids)) }
    }

    /// The writes to which each exception is extended, given the record after `restated`.
    package func extensions(in mark: Mark, undone: UndoneImports) -> [(MarkKey, covers: [Dot])] {
        exceptions.compactMap { key, exception, imports in
            let more: [Dot] = undone.writes(after: exception, in: mark, restated: imports)
            return more.isEmpty ? nil : (key, more)
        }
    }
}
