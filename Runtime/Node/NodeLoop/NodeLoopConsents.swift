// Extends a consent to the writes that the undo of an import had to leave above it.

import Cluster
import NodeCatalog
import NodeShared
import Suppression

extension NodeLoop {
    /// The drafts, in which each consent also covers the undone imports that repeated its writes.
    func withUndoneImports(_ drafts: [Draft]) -> [Draft] {
        let mayHaveUndone: Bool = drafts.contains { draft in
            guard case .consent(let key, _, _) = draft else { return false }
            return UndoFence(of: key.person.tenant) { catalog.registers[$0] }.millis > 0
        }
        guard mayHaveUndone else { return drafts }
        view.endTurn()
        return drafts.map { draft in
            guard case .consent(let key, let covers, let evidence) = draft, !covers.isEmpty,
                let mark = try? view.mark(key)
            else { return draft }
            let more: [Dot] = catalog.undoneImports(of: key.person.tenant)
                .writes(after: Mark(covering: covers), in: mark)
            guard !more.isEmpty else { return draft }
            let all: [Dot] = Mark(covering: covers + more).covered
            let extended: Draft = .consent(key, covers: all, evidence: evidence)
            return core.hasObserved([extended]) ? extended : draft
        }
    }
}
