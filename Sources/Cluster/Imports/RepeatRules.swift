// Decides when a row of an import needs no write, because its recipient is suppressed already.
//
//     basis ──► note of the repeat is durable ──► a lease newer than that ──► maySkip, or write
//
// A row is skipped because of an earlier write, its basis. That must be durable, and no undo may
// remove it while this import counts:
//
//     written by another import    the import notes which rows it repeats (ImportRepeats.swift),
//                                  and an undo writes them under this import's ID first
//     `ImportID.several`, or a     no undo removes it, so nothing is noted
//     list that repeated a click
//
// An undo makes its `UndoFence` durable, waits for a newer lease and then reads the notes. Two
// majorities share a voter, so the import sees the fence or the undo sees the note. The same lease
// shows the import every consent that was durable before it
// (Docs/decisions/0060).

package import Suppression

/// The earlier write because of which a row is skipped.
package struct RepeatBasis: Hashable, Sendable {
    /// The write, always a list.
    package let dot: Dot
    /// The import whose undo would remove it; nil if no undo does.
    package let importID: ImportID?
}

/// Announces an undo: no row is skipped because of an import of this tenant that started by then.
package struct UndoFence: Equatable, Sendable {
    /// The registers of all tenants' fences begin with this.
    package static let namePrefix: [UInt8] = Array("undo/".utf8)

    /// In milliseconds since 1970; 0 if the tenant has never undone an import.
    package let millis: UInt64

    /// A fence that includes the imports that started up to this time.
    package init(millis: UInt64) { self.millis = millis }

    /// The highest fence of a tenant among a node's registers.
    package init(of tenant: TenantID, in register: ([UInt8]) -> Register?) {
        millis = register(UndoFence.name(tenant))?.generation ?? 0
    }

    /// Whether an undo under this fence may remove what an import wrote.
    package func includes(_ id: ImportID) -> Bool { id.startMillis <= millis }

    /// The write that announces it; the highest generation wins, so a fence never moves back.
    package func draft(for tenant: TenantID) -> Draft {
        .register(
            Register(
                name: UndoFence.name(tenant),
                generation: millis,
                final: false,
                value: [],
                author: [],
                signature: []
            )
        )
    }

    private static func name(_ tenant: TenantID) -> [UInt8] {
        namePrefix + Array(hexText(tenant.raw).utf8)
    }
}

/// The rules for rows that an import repeats.
package struct RepeatRules: Sendable {
    /// A rule that a simulation leaves out.
    package enum Bug: CaseIterable, Sendable {
        /// A row is skipped because of a write that no majority holds.
        case restsOnUndurableWrite
        /// Any valid lease counts, also one that is older than the import.
        case skipsUnderOldLease
        /// A row is skipped because of a write that a consent has removed meanwhile.
        case skipIgnoresConsent
        /// A row is skipped because of a click, which its page can still undo.
        case restsOnClick
        /// A row is skipped because of an import whose undo has begun.
        case skipIgnoresFence
        /// An undo does not write the rows that other imports repeated.
        case undoIgnoresRepeats
        /// An undo looks only at repeats of its own lists, not of those that they replaced.
        case undoIgnoresReplacedBasis
    }

    /// Imports that one record tells apart; a further one is written as `ImportID.several`.
    package static let separateImportsCount: Int = 4

    let bug: Bug?

    /// The rules; a release build ignores `bug`.
    package init(bug: Bug? = nil) {
        #if DEBUG
            self.bug = bug
        #else
            self.bug = nil
        #endif
    }

    /// The write because of which a row could be skipped; nil if the row must be written.
    ///
    /// - Parameters:
    ///   - mark: the row's record, in which what its exceptions cover counts as removed.
    ///   - millis: the row's date, 0 for none.
    ///   - fence: the tenant's, as far as this node knows.
    ///   - listMillis: when a write was made, if it is a list.
    /// - Returns: a write that no undo removes if there is one, else that of the latest import.
    package func basis(
        in mark: Mark,
        rowMillis millis: UInt64,
        fence: UndoFence,
        listMillis: (Dot) -> UInt64?
    ) -> RepeatBasis? {
        let lasting: [SuppressingDot] = mark.suppressions.filter {
            $0.kind == SuppressingDot.currentKind && $0.expiresSeconds == 0
        }
        // An earlier date is news: the suppression began before the record says.
        guard millis == 0 || lasting.contains(where: { $0.since.wallMillis <= millis }) else {
            return nil
        }
        var latest: RepeatBasis?
        for one in lasting {
            // A later date is a new opt-out, which a delayed consent must not remove.
            if let id = one.importID, id != .several {
                guard millis <= id.startMillis, allows(id, fence),
                    id.startMillis > latest?.importID?.startMillis ?? 0
                else { continue }
                latest = RepeatBasis(dot: one.dot, importID: id)
            } else if one.importID == .several || one.source != .imported && one.evidence == 0 {
                let written: UInt64? = bug == .restsOnClick ? .max : listMillis(one.dot)
                guard let written, millis <= written else { continue }
                return RepeatBasis(dot: one.dot, importID: nil)
            }
        }
        return latest
    }

    /// Whether a row that is written to this record gets `ImportID.several` as its ID.
    package func hasTooManyImports(_ mark: Mark, for id: ImportID) -> Bool {
        var others: Set<ImportID> = []
        for one in mark.suppressions where one.importID != nil {
            for write in one.writes where write.expiresSeconds == 0 {
                if let other = write.importID, other != id { others.insert(other) }
            }
        }
        return others.count >= RepeatRules.separateImportsCount
    }

    /// Whether a lease is newer than the moment at which notes and bases were known to be durable.
    package func isCurrent(_ lease: Lease, notedNanos: UInt64) -> Bool {
        guard let asOf = lease.current.asOfNanos else { return false }
        return asOf >= notedNanos || bug == .skipsUnderOldLease
    }

    /// Whether a row needs no write, by its record and the fence under a current lease.
    ///
    /// - Parameters:
    ///   - basis: the earlier write.
    ///   - mark: the row's record, in which what its exceptions cover counts as removed.
    ///   - durable: writes that a majority of the voters is known to hold.
    ///   - fence: the tenant's.
    /// - Returns: false if the row must be written after all.
    package func maySkip(
        _ basis: RepeatBasis,
        in mark: Mark,
        durable: HeldSet,
        fence: UndoFence
    ) -> Bool {
        (durable.contains(basis.dot) || bug == .restsOnUndurableWrite)
            && mark.hasSeen(basis.dot) && (!mark.covers(basis.dot) || bug == .skipIgnoresConsent)
            && basis.importID.map { allows($0, fence) } ?? true
    }

    private func allows(_ id: ImportID, _ fence: UndoFence) -> Bool {
        !fence.includes(id) || bug == .skipIgnoresFence
    }
}
