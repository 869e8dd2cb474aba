// POST /v1/import?undo=ID: removes the suppressions that one import wrote.
//
//     prepare (FencedUndoJob) ──► write what other imports repeated ──► walk the records ──► answer
//
// The records name their imports, so the list is not needed, and its columns, dates and reasons do
// not matter. Sending the request again is safe, and finishes an undo that was interrupted.

package import Cluster
import NodeAPI
package import NodeCatalog
import NodeShared
package import Servers
import Storage
package import Suppression
import Wire
package import WorkerCore

/// One undo of an import by its ID.
package final class ImportUndoJob: FencedUndoJob {
    /// The records that one import's restated suppressions have in common.
    private struct Restated: Hashable {
        /// Lower turns are written first.
        let turn: Int
        let id: ImportID
        let scope: Scope
        let reason: Reason
    }

    private typealias RestatedRow = (recipient: Recipient, millis: UInt64, shown: Source)

    private let id: ImportID
    private let note: ImportUndoNote
    /// The repeated lists that are left to look at; nil before the first.
    private var lists: [Dot]?
    private var isWalking: Bool = false
    private var last: MarkKey?
    private var isRead: Bool = false
    private var isLogged: Bool = false
    /// What other imports wrote, and the consents must not remove.
    private var restated: [Restated: [RestatedRow]] = [:]
    /// Skipped rows of records with exceptions, which the walk writes together with the others.
    private var skipped: [MarkKey: [KeptExceptions.SkippedRow]] = [:]
    /// The records whose exceptions are extended once `restated` is durable.
    private var kept: [(MarkKey, KeptExceptions, UndoneImports, removed: [Dot])] = []
    private var isRecorded: Bool = false
    private var consents: [Draft] = []
    /// The recipient that was counted last; a recipient's records lie side by side.
    private var counted: (person: Person, remains: Bool)?
    private var removedCount: Int = 0
    private var keptCount: Int = 0
    private var damagedCount: Int = 0

    package init(
        _ exchange: Exchange,
        _ tenant: TenantID,
        _ id: ImportID,
        _ note: ImportUndoNote,
        writes: WriteQueue,
        on worker: WorkerContext
    ) {
        self.id = id
        self.note = note
        super.init(exchange, tenant, undoing: id, writes: writes, on: worker)
    }

    override func undo(on worker: WorkerContext) throws -> Bool {
        if lists == nil { lists = repeated.lists }
        if !part.isEmpty {
            offerPart()
        } else if !isWalking {
            if !restated.isEmpty {
                part = try nextPart(on: worker)
            } else if let dot = lists?.popLast() {
                try restateRepeats(of: dot, on: worker)
            } else {
                part = repeated.withdrawals
                isWalking = true
            }
        } else if !isRead, consents.count + kept.count < Limits.exportPerTurnCount {
            try walk(on: worker)
        } else if !consents.isEmpty || !kept.isEmpty {
            part = try nextPart(on: worker)
        } else if !isRecorded, !lastLists.isEmpty {
            isRecorded = true
            let dots: [Dot] = lastLists.map { Dot(origin: $0.key, sequence: $0.value) }
            part = [UndoneImports.draft(id, of: tenant, lastWrites: dots, atMillis: fence.millis)]
        } else {
            worker.completeHTTP(exchange) { self.write(into: &$0) }
            return true
        }
        return false
    }

    /// Writes the rows that other imports skipped, before this import's suppressions are removed.
    private func restateRepeats(of dot: Dot, on worker: WorkerContext) throws {
        let stored: Change? = try change(at: dot, on: worker)
        guard case .list(let list)? = stored?.body else {
            // No row was skipped because of a list that was never durable, or is wholly erased.
            if try stored?.isErased == true || !worker.view.read({ try $0.heldSet().contains(dot) })
            {
                return
            }
            throw StorageError.corrupt("a list that another import repeated is not in the index")
        }
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        for (recipient, imports) in repeated.imports(repeating: list, at: dot) {
            let person = Person(tenant: tenant, recipient: recipient)
            let key = MarkKey(person: person, scope: list.scope, reason: list.reason)
            guard let mark = try worker.view.mark(key) else {
                // If repair mended it later, the undo would remove rows that others skipped.
                throw StorageError.corrupt("a suppression record is damaged")
            }
            let outcome = repeated.outcome(
                for: imports,
                restingOn: dot,
                isOwnList: list.origin?.id == id,
                in: mark
            )
            if outcome.isKept { keptCount += 1 }
            guard !outcome.restated.isEmpty else { continue }
            if try exceptions(to: key, on: worker).isEmpty {
                restate(outcome.restated, key, mark, atSeconds: seconds)
            } else {
                skipped[key, default: []] += outcome.restated.map { ($0, dot) }
            }
        }
    }

    /// Queues the suppressions of other imports; with `inOrder`, each follows the one before it.
    private func restate(
        _ ids: [ImportID],
        _ key: MarkKey,
        _ mark: Mark,
        inOrder: Bool = false,
        atSeconds now: UInt64
    ) {
        let millis: UInt64 = mark.since(atSeconds: now)?.wallMillis ?? 0
        for (place, other) in ids.enumerated() {
            let turn: Int = inOrder ? place : 0
            let group = Restated(turn: turn, id: other, scope: key.scope, reason: key.reason)
            restated[group, default: []].append((key.person.recipient, millis, mark.shownSource))
        }
    }

    /// The exceptions to a record that an erasure has not ended.
    private func exceptions(to key: MarkKey, on worker: WorkerContext) throws
        -> [(key: MarkKey, mark: Mark)]
    {
        guard key.scope.topic == .any else { return [] }
        return try worker.view.records(of: key.person, now: worker.now()).exceptions(to: key)
    }

    private func walk(on worker: WorkerContext) throws {
        var marks: [(key: MarkKey, mark: Mark?)] = []
        try worker.view.forEachMark(of: tenant, after: last, limit: Limits.exportPerTurnCount) {
            marks.append(($0, $1))
        }
        last = marks.last?.key
        isRead = marks.count < Limits.exportPerTurnCount
        let seconds: UInt64 = worker.now().wallMillis / 1_000
        let undone: UndoneImports = worker.catalog.undoneImports(of: tenant)
        for (key, stored) in marks {
            let rows: [KeptExceptions.SkippedRow] = skipped.removeValue(forKey: key) ?? []
            if rows.isEmpty, stored?.suppressions.contains(where: { $0.importID != nil }) == false {
                continue
            }
            // Includes consents since the checkpoint, whose recipients must not be restated.
            let known: RecipientRecords = try worker.view.records(of: key.person, now: worker.now())
            guard let mark = known.records.first(where: { $0.key == key })?.mark else {
                guard rows.isEmpty else { throw StorageError.corrupt("a record is damaged") }
                damagedCount += 1
                continue
            }
            let removal: ImportRemoval = removal(in: mark, undone, atSeconds: seconds)
            guard removal.isListed || !rows.isEmpty else { continue }
            let isKept: Bool = removal.remains || !rows.isEmpty
            if removal.isListed {
                let stream: KnownStream? = worker.catalog.tenant(tenant)?.streams.first {
                    $0.id == key.scope.stream
                }
                let mail: StreamClass = stream?.streamClass ?? .marketing
                let remains: Bool = isKept || isStopped(mail, beside: key, in: known, undone)
                count(key.person, remains: remains)
            }
            let exceptions: [(key: MarkKey, mark: Mark)] = known.exceptions(to: key)
            if exceptions.isEmpty, rows.isEmpty {
                restate(removal.restated, key, mark, atSeconds: seconds)
            } else {
                let gone: UndoneImports = undone.adding(id, in: mark)
                let plan = KeptExceptions(
                    mark,
                    exceptions: exceptions,
                    restating: removal.restated,
                    skipped: rows.filter { !mark.covers($0.basis) },
                    undone: gone
                )
                restate(plan.restated, key, mark, inOrder: true, atSeconds: seconds)
                kept.append((key, plan, gone, removal.covers))
            }
            if !removal.covers.isEmpty {
                let evidence: [UInt8] =
                    isKept ? note.evidence(covering: removal.covers) : note.evidence
                consents.append(.consent(key, covers: removal.covers, evidence: evidence))
            }
        }
        if isRead, !skipped.isEmpty { throw StorageError.corrupt("a record has vanished") }
    }

    private func removal(in mark: Mark, _ undone: UndoneImports, atSeconds now: UInt64)
        -> ImportRemoval
    {
        ImportRemoval(of: id, in: mark, fence: fence, undone: undone, nowSeconds: now)
    }

    /// Whether another record, such as a click, still stops some of the mail that this one stops.
    private func isStopped(
        _ streamClass: StreamClass,
        beside key: MarkKey,
        in known: RecipientRecords,
        _ undone: UndoneImports
    ) -> Bool {
        var after: RecipientRecords = known
        for record in known.records {
            guard let mark = record.mark else { continue }
            let removal: ImportRemoval = removal(in: mark, undone, atSeconds: known.nowSeconds)
            if !removal.remains { after = after.removing(removal.covers, from: record.key) }
        }
        return after.ruling(on: key.scope, streamClass).isStopped
    }

    /// Extends the exceptions to the writes that replaced those which they covered.
    private func extendExceptions(on worker: WorkerContext) throws -> [Draft] {
        defer { kept = [] }
        var drafts: [Draft] = []
        for (key, plan, undone, removed) in kept {
            guard var mark = try worker.view.mark(key) else { continue }
            mark.merge(Mark(covering: removed))
            for (exception, covers) in plan.extensions(in: mark, undone: undone) {
                let evidence: [UInt8] = note.evidence(covering: covers)
                drafts.append(.consent(exception, covers: covers, evidence: evidence))
            }
        }
        return drafts
    }

    private func count(_ person: Person, remains: Bool) {
        if let counted, counted.person == person {
            guard remains, !counted.remains else { return }
            removedCount -= 1
        }
        counted = (person, remains)
        if remains { keptCount += 1 } else { removedCount += 1 }
    }

    /// The consents come last, so that no replica allows mail that another import stopped.
    private func nextPart(on worker: WorkerContext) throws -> [Draft] {
        if let group = restated.keys.min(by: { $0.turn < $1.turn }),
            let people = restated.removeValue(forKey: group)
        {
            let list: Draft = .suppressions(
                of: people.map(\.recipient),
                tenant: tenant,
                .stated(group.reason, in: group.scope),
                source: .imported,
                millis: people.map(\.millis),
                origin: ListOrigin(
                    id: group.id,
                    actor: note.actor,
                    isRestated: true,
                    keepsWriteTime: true
                ),
                shownSources: people.map(\.shown)
            )
            return [list]
        }
        consents += try extendExceptions(on: worker)
        guard !consents.isEmpty else { return [] }
        let entry: [Draft] = isLogged ? [] : [note.auditEntry(atMillis: worker.now().wallMillis)]
        isLogged = true
        let next: [Draft] = Array(consents.prefix(2 * Limits.exportPerTurnCount))
        consents.removeFirst(next.count)
        return entry + next
    }

    private func write(into answer: inout HTTPAnswer) {
        answer.json { json in
            json.beginObject()
            json.field("accepted", removedCount)
            json.field("already", keptCount)
            json.field("invalid", damagedCount)
            json.key("rejected")
            json.beginArray()
            json.endArray()
            json.field("id", hexText(id.raw))
            json.endObject()
        }
    }
}

/// What an undo records in each recipient's history and in the audit log.
package struct ImportUndoNote {
    /// The API key, as `KnownKey.principal`.
    let actor: UInt64
    /// The evidence of each consent.
    package let evidence: [UInt8]
    private let summary: [UInt8]

    /// `undo` is the ID or the time, as text.
    package init(undo: String, by asker: RecognisedKey, _ catalog: Catalog) {
        var json: [UInt8] = []
        json.appendJSON { json in
            json.beginObject()
            json.field("method", "import taken back")
            json.field("import", undo)
            json.field("key", asker.key.name)
            json.field("tenant", String(decoding: asker.tenant.name, as: UTF8.self))
            json.endObject()
        }
        actor = asker.key.principal
        evidence = catalog.attributed(json, to: asker.key, isBulk: true)
        summary = json
    }

    /// The evidence of a consent or an exception that names these writes, if they fit.
    ///
    /// A history needs them wherever the undo leaves another write uncovered.
    func evidence(covering writes: [Dot]) -> [UInt8] {
        var member: [UInt8] = []
        member.appendJSON { json in
            json.beginObject()
            json.key("covers")
            json.beginArray()
            for write in writes { json.string(write.historyID) }
            json.endArray()
            json.endObject()
        }
        let whole: [UInt8] = evidence.dropLast() + [UInt8(ascii: ",")] + member.dropFirst()
        return whole.count <= Suppression.Limits.evidenceBytes ? whole : evidence
    }

    package func auditEntry(atMillis millis: UInt64) -> Draft {
        .undoAct(summary, atMillis: millis)
    }
}
