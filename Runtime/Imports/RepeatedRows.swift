// The rows of an import whose recipients are suppressed already, on their way to being skipped.
//
//     collected ──► noted, durably ──► a newer lease ──► each row is skipped, or written after all
//
// `RepeatRules` makes every decision. The rows are settled a batch at a time while the import reads
// on, and the response waits for the last batch. Whatever goes wrong, the rows are written.

import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
package import NodeShared
import Servers
import Storage
package import Suppression
import WorkerCore

/// One record that a row of an import suppresses.
struct ImportRow {
    let key: MarkKey
    /// The row's date in milliseconds since 1970, 0 for none.
    let millis: UInt64
    /// When the suppression expires, in seconds since 1970; 0 for never.
    var end: UInt64 = 0
    /// The external ID; empty for none.
    var ref: [UInt8] = []
    /// The address to store; empty for none.
    var address: [UInt8] = []
}

/// Repeated rows that are settled together.
final class RepeatBatch {
    /// What the batch waits for once it is complete.
    fileprivate enum Phase {
        /// The parts up to this one, which has the notes, must be durable.
        case noting(part: UInt32)
        /// The node loop must say which bases are durable.
        case asking
        case confirming(notedNanos: UInt64, LeaseWait)
        /// External IDs are compared with the state, which must first have this local sequence.
        case checkpointing(through: UInt64?)
        case settling
    }

    /// Rows of a full batch, about 2 MB: a whole piece of `quell import`.
    static let rowsCount: Int = 10_240
    /// A list of which fewer rows are repeated is not noted.
    ///
    /// Its rows are written again, into one new list, so that a list that gains a few rows every
    /// night is not noted row by row for ever.
    fileprivate static let notedRowsCount: Int = 16

    fileprivate var phase: Phase = .settling
    /// A row without a basis is written.
    fileprivate var rows: [(row: ImportRow, basis: RepeatBasis?)] = []
    /// The position of each record's row.
    fileprivate var places: [MarkKey: Int] = [:]
    /// When each candidate for a basis was written; nil if it is no list.
    fileprivate var listMillis: [Dot: UInt64?] = [:]
    fileprivate var durable: HeldSet = HeldSet()
    fileprivate var settledCount: Int = 0
    /// The node loop must have answered by then.
    fileprivate var deadline: Deadline = Deadline(after: 0, from: .distantPast)

    /// Rows that are neither skipped nor written yet.
    var openCount: Int { rows.count - settledCount }

    /// The last external ID in a list counts, whichever of its rows is written first.
    func rename(_ key: MarkKey, to ref: [UInt8]) {
        if !ref.isEmpty, let at = places[key] { rows[at].row.ref = ref }
    }
}

extension ImportService {
    /// Takes a row that may need no write; false if it must be written.
    func postpone(_ row: ImportRow, _ standing: StandingMark?, _ session: ImportSession) -> Bool {
        guard var mark = standing?.mark, session.maySkipRows, !row.key.reason.mayExpire else {
            return false
        }
        let batch: RepeatBatch = session.collecting
        if mark.suppressions.count > 1 {
            // An exception may cover one of them, and another one can still be the basis.
            guard let rest = try? worker.view.markWithExceptions(row.key) else { return false }
            mark = rest
        }
        let basis: RepeatBasis? = RepeatRules().basis(
            in: mark,
            rowMillis: row.millis,
            fence: session.fence
        ) { dot in
            if let known = batch.listMillis[dot] { return known }
            let millis: UInt64? = list(at: dot)?.millis
            if batch.listMillis.count < RepeatBatch.rowsCount { batch.listMillis[dot] = millis }
            return millis
        }
        guard let basis else { return false }
        // Of a repeated row only the external ID counts, and the batch has that already.
        guard batch.places[row.key] == nil else { return true }
        batch.places[row.key] = batch.rows.count
        batch.rows.append((row, basis))
        return true
    }

    /// Moves the repeated rows of every import on; true if some can go on at once.
    package func settleRepeats() -> Bool {
        var hasMore: Bool = false
        for session in imports.values where session.openRepeatsCount > 0 {
            while advance(session) {}
            if case .settling? = session.settling?.phase, session.hasRoomForParts { hasMore = true }
            finishIfDone(session)
        }
        return hasMore
    }

    /// The node loop says which bases were durable at a moment.
    package func heard(durable writes: HeldSet, atNanos nanos: UInt64, for caller: Caller) {
        guard let batch = batch(of: caller), case .asking = batch.phase else { return }
        batch.durable = writes
        batch.phase = .confirming(notedNanos: nanos, LeaseWait(askedNanos: nanos))
    }

    /// The node loop says from when on the state has every external ID that it has shown.
    package func heard(checkpoint through: UInt64, for caller: Caller) {
        guard let batch = batch(of: caller), case .checkpointing(nil) = batch.phase else { return }
        batch.phase = .checkpointing(through: through)
    }

    private func caller(of session: ImportSession) -> Caller {
        Caller(door: .imports, exchange: session.exchange, part: session.batchesCount)
    }

    private func batch(of caller: Caller) -> RepeatBatch? {
        guard let session = imports[caller.exchange], caller == self.caller(of: session) else {
            return nil
        }
        return session.settling
    }

    /// Does the next step; false if there is none in this turn.
    private func advance(_ session: ImportSession) -> Bool {
        guard let batch = session.settling else { return beginBatch(session) }
        let now: RunningTime = worker.now().running
        switch batch.phase {
        case .noting(let part):
            guard session.inFlight.keys.allSatisfy({ $0 > part }) else { return false }
            var bases: HeldSet = HeldSet()
            for case (_, let basis?) in batch.rows { bases.insert(basis.dot) }
            _ = worker.node.post(.durability(loop: worker.index, caller(of: session), bases))
            batch.phase = .asking
            batch.deadline = Deadline(after: NodeShared.Limits.answerDeadlineNanos, from: now)
        case .confirming(let notedNanos, var wait):
            guard RepeatRules().isCurrent(worker.view.lease, notedNanos: notedNanos) else {
                let outcome: LeaseWait.Outcome = wait.step(worker.view.lease, now: now)
                batch.phase = .confirming(notedNanos: notedNanos, wait)
                return outcome == .stale && giveUp(batch, session)
            }
            batch.phase = .settling
            guard batch.rows.contains(where: { !$0.row.ref.isEmpty || !$0.row.address.isEmpty })
            else { return true }
            _ = worker.node.post(.checkpoint(loop: worker.index, caller(of: session)))
            batch.phase = .checkpointing(through: nil)
            batch.deadline = Deadline(after: Limits.importSilenceNanos / 2, from: now)
        case .checkpointing(let through?) where (try? worker.view.shows(through)) == true:
            batch.phase = .settling
        case .asking, .checkpointing:
            return batch.deadline.hasPassed(at: now) && giveUp(batch, session)
        case .settling: return settle(batch, session)
        }
        return true
    }

    /// Writes the rows of this batch, and all further rows of the import.
    private func giveUp(_ batch: RepeatBatch, _ session: ImportSession) -> Bool {
        session.maySkipRows = false
        batch.durable = HeldSet()
        batch.phase = .settling
        return true
    }

    /// Closes the batch that is being collected, and notes which rows of which lists it repeats.
    private func beginBatch(_ session: ImportSession) -> Bool {
        let batch: RepeatBatch = session.collecting
        guard !batch.rows.isEmpty, session.hasEnded || batch.rows.count >= RepeatBatch.rowsCount,
            let id = session.plan.origin?.id
        else { return false }
        (session.settling, session.collecting) = (batch, RepeatBatch())
        session.batchesCount += 1
        var groups: [RepeatBasis: [Int]] = [:]
        for at in batch.rows.indices {
            guard let basis = batch.rows[at].basis, basis.importID != nil else { continue }
            groups[basis, default: []].append(at)
        }
        var entries: [ImportRepeats.Entry] = []
        for (basis, places) in groups {
            guard places.count >= RepeatBatch.notedRowsCount, let other = basis.importID,
                let list = list(at: basis.dot)?.list
            else {
                for at in places { batch.rows[at].basis = nil }
                continue
            }
            let people: Set<Recipient> = Set(places.map { batch.rows[$0].row.key.person.recipient })
            let rows: ListRows = ListRows(of: list, among: people)
            entries.append(ImportRepeats.Entry(dot: basis.dot, importID: other, rows: rows))
        }
        guard batch.rows.contains(where: { $0.basis != nil }) else { return true }
        // With the rows staged before, whose external IDs must be stored before these are compared.
        session.add(ImportRepeats.drafts(noting: entries, by: id, of: session.plan.tenant))
        sendPart(session)
        batch.phase = .noting(part: session.lastPart)
        return true
    }

    /// Skips or writes as many rows as this turn allows; true when the batch is done.
    private func settle(_ batch: RepeatBatch, _ session: ImportSession) -> Bool {
        let tenant: TenantID = session.plan.tenant
        let now: Instant = worker.now()
        // A thread that missed a change or a setting cannot tell.
        let durable: HeldSet = worker.view.mayAllow(now) ? batch.durable : HeldSet()
        session.fence = UndoFence(of: tenant) { worker.catalog.registers[$0] }
        let first: Int = batch.settledCount
        let end: Int = min(batch.rows.count, first + importRows.left(tenant))
        while batch.settledCount < end, session.hasRoomForParts {
            let (row, basis) = batch.rows[batch.settledCount]
            batch.settledCount += 1
            if let basis, let mark = try? worker.view.markWithExceptions(row.key),
                RepeatRules().maySkip(basis, in: mark, durable: durable, fence: session.fence),
                row.ref.isEmpty || (try? isStored(row)) == true,
                row.address.isEmpty || storedAddress(of: row.key.person) == row.address
            {
                continue
            }
            let standing = worker.view.standing(row.key, atSeconds: now.wallMillis / 1_000)
            _ = session.stage(row, standing: standing)
            if session.staged >= Limits.importPartCount { sendPart(session) }
        }
        importRows.take(batch.settledCount - first, of: tenant)
        guard batch.openCount == 0 else { return false }
        session.settling = nil
        if session.hasEnded { sendPart(session) }
        return true
    }

    /// Whether writing a row's external ID would change nothing.
    private func isStored(_ row: ImportRow) throws -> Bool {
        guard let tenant = worker.catalog.tenant(row.key.person.tenant) else { return false }
        if let stored = try worker.view.ref(of: row.key) {
            return tenant.text(of: stored, row.key) == row.ref
        }
        return try worker.view.mark(row.key.person.erasure)?.suppressions.isEmpty == false
    }

    private func storedAddress(of person: Person) -> [UInt8]? {
        worker.catalog.tenant(person.tenant).flatMap { try? worker.storedAddress(of: person, $0) }
    }

    /// The list that a write is, and when it was written; nil if the state does not show one.
    private func list(at dot: Dot) -> (list: SuppressionList, millis: UInt64)? {
        guard case .whole(let bytes)? = try? worker.view.target(of: dot),
            let change = try? Change(decoding: bytes.span), case .list(let list) = change.body
        else { return nil }
        return (list, change.time.wallMillis)
    }
}
