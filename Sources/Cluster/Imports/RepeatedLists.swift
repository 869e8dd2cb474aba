// What the notes of a tenant's imports add up to, and what an undo must write because of them.
//
//     survey every note ──► take those that are not withdrawn ──► decide each repeated row
//
// An undo first gives every other import that skipped an affected record a suppression of its own
// there. From then on the record names all its imports, and `ImportRemoval` needs no notes.

package import Suppression

/// The lists of one tenant that later imports have repeated, as one undo sees them.
package struct RepeatedLists: Sendable {
    /// The rows of one list that each import repeated.
    private typealias Repeats = [(id: ImportID, rows: ListRows)]

    /// What an undo does about one row of a repeated list.
    package struct Outcome: Equatable, Sendable {
        /// The imports whose suppression must be durable before the undo removes anything.
        package var restated: [ImportID] = []
        /// The undone import only repeated this row, so it stays suppressed.
        package var isKept: Bool = false
    }

    private let tenant: TenantID
    /// Nil for an undo by time.
    private let undone: ImportID?
    private let rules: RepeatRules
    private var notes: HeldSet = HeldSet()
    private var withdrawn: HeldSet = HeldSet()
    private var ownNotes: HeldSet = HeldSet()
    private var repeats: [Dot: Repeats] = [:]
    /// The imports of which another import has repeated a row.
    package private(set) var repeatedImports: Set<ImportID> = []

    /// Begins without any note.
    package init(of tenant: TenantID, undoing id: ImportID?, rules: RepeatRules = RepeatRules()) {
        self.tenant = tenant
        undone = id
        self.rules = rules
    }

    /// Learns of a note, in any order.
    package mutating func survey(_ note: ImportRepeats, at dot: Dot) {
        guard note.tenant == tenant else { return }
        withdrawn.formUnion(note.withdrawn)
        if !note.entries.isEmpty { notes.insert(dot) }
    }

    /// The surveyed notes that count.
    package var activeNotes: HeldSet { notes.subtracting(withdrawn) }

    /// Takes one of `activeNotes`.
    package mutating func take(_ note: ImportRepeats, at dot: Dot) {
        if note.importID == undone { ownNotes.insert(dot) }
        for entry in note.entries {
            if entry.importID != note.importID { repeatedImports.insert(entry.importID) }
            guard undone != nil else { continue }
            var known: Repeats = repeats.removeValue(forKey: entry.dot) ?? []
            // With the import that wrote the list, a record has room for so many others.
            let hasRoom: Bool =
                known.count { $0.id != undone } < RepeatRules.separateImportsCount - 1
            let isKnown: Bool = note.importID == undone || known.contains { $0.id == note.importID }
            let id: ImportID = hasRoom || isKnown ? note.importID : .several
            if let at = known.firstIndex(where: { $0.id == id }) {
                known[at].rows.formUnion(entry.rows)
            } else {
                known.append((id, entry.rows))
            }
            repeats[entry.dot] = known
        }
    }

    /// The lists that have repeated rows.
    package var lists: [Dot] { repeats.keys.sorted() }

    /// The writes that keep the undone import's own notes from counting in later undos.
    package var withdrawals: [Draft] {
        undone.map { ImportRepeats.drafts(withdrawing: ownNotes, of: $0, tenant) } ?? []
    }

    /// The imports that repeated each recipient of a list; the others are left out.
    package func imports(repeating list: SuppressionList, at dot: Dot) -> [Recipient: [ImportID]] {
        var found: [Recipient: [ImportID]] = [:]
        for (id, rows) in repeats[dot] ?? [] {
            for recipient in rows.recipients(in: list) { found[recipient, default: []].append(id) }
        }
        return found
    }

    /// Decides about a recipient of the list at `dot` whom these imports repeated.
    ///
    /// `isOwnList` says that the undone import wrote the list. Its write then stops counting even
    /// if a click has replaced it in the record (`UndoneImports`).
    package func outcome(
        for imports: [ImportID],
        restingOn dot: Dot,
        isOwnList: Bool = false,
        in mark: Mark
    ) -> Outcome {
        // A consent to the list's write has removed its repeats with it.
        guard let undone, !mark.covers(dot), rules.bug != .undoIgnoresRepeats else {
            return Outcome()
        }
        let writes: [SuppressingWrite] = mark.suppressions.flatMap(\.writes)
        guard isOwnList || writes.contains(where: { $0.importID == undone }) else {
            return Outcome(isKept: imports.contains(undone))
        }
        if rules.bug == .undoIgnoresReplacedBasis,
            !writes.contains(where: { $0.importID == undone && $0.sequence == dot.sequence })
        {
            return Outcome()
        }
        // Also where the record names the import already: that write may not be durable.
        return Outcome(
            restated: imports.contains(.several) ? [.several] : imports.filter { $0 != undone }
        )
    }
}
