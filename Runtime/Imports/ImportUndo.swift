// The parameters `id` and `undo` of POST /v1/import, and undoing an import by its start time.
//
// `undo=ID` needs no list (ImportUndoJob.swift). `undo=TIME` reads the list again and looks at the
// records that its rows name; it also works for imports that have no ID. `ImportRemoval` decides
// what is removed in both cases.

import Cluster
import Lists
package import NodeAPI
import NodeCatalog
import NodeShared
import Records
package import Servers
import Suppression
package import Wire
package import WorkerCore

/// An undo by time.
struct ImportUndoPlan {
    /// When the import started, in milliseconds since 1970.
    let millis: UInt64
    let note: ImportUndoNote
}

extension ImportID {
    /// Reads the 16 hexadecimal digits of an ID.
    fileprivate init?(text: [UInt8]) {
        let digits = String(decoding: text, as: UTF8.self)
        guard text.count == 16, digits.allSatisfy(\.isHexDigit),
            let raw = UInt64(digits, radix: 16),
            raw != ImportID.several.raw
        else { return nil }
        self.init(raw: raw)
    }
}

extension ImportSession {
    /// Names the import in an error that comes after some of its rows were stored.
    var idSentence: String {
        plan.origin.map { " The import's ID is \(hexText($0.id.raw))." } ?? ""
    }
}

extension ImportService {
    /// The ID that an import continues, or a new one; nil for an undo.
    func importOrigin(_ call: Call, by asker: RecognisedKey) throws -> ListOrigin? {
        guard call.parameter("undo") == nil else { return nil }
        var id = ImportID(startMillis: worker.now().wallMillis, random: .random(in: .min ... .max))
        if let text = call.parameter("id") {
            guard let given = ImportID(text: text) else {
                throw Refused(.badRequest, "`id` must be the `id` of an earlier import's response.")
            }
            try refuseFuture(given)
            id = given
        }
        return ListOrigin(id: id, actor: asker.key.principal, keepsWriteTime: true)
    }

    /// An undo's fence includes its import and never moves back, so a mistyped ID must not set it.
    private func refuseFuture(_ id: ImportID) throws(Refused) {
        let dayMillis: UInt64 = 86_400_000
        guard id.startMillis > worker.now().wallMillis + dayMillis else { return }
        throw Refused(
            .badRequest,
            "No import has the ID \(hexText(id.raw)): it would start in the future. Check the ID."
        )
    }

    private func needUndoRights(_ asker: RecognisedKey) throws(Refused) {
        try worker.needMarks()
        guard asker.key.scopes.contains(.consent) else {
            throw Refused(
                .forbidden,
                "Undoing an import removes suppressions: the key also needs the scope consent."
            )
        }
        try worker.requireContact()
    }

    /// Starts an undo by ID; nil if the request is none.
    package func beginUndoByID(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition? {
        try undoByID(call, by: asker, exchange).map { jobs.begin($0(), into: &answer) }
    }

    /// Checks an undo by ID, and returns what creates its job; nil for any other request.
    func undoByID(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange
    ) throws -> (() -> ImportUndoJob)? {
        try call.refuseRepeated("undo")
        guard let id = call.parameter("undo").flatMap({ ImportID(text: $0) }) else { return nil }
        try needUndoRights(asker)
        try refuseFuture(id)
        let note = ImportUndoNote(undo: hexText(id.raw), by: asker, worker.catalog)
        return { [writes, worker, tenant = asker.tenant.id] in
            ImportUndoJob(exchange, tenant, id, note, writes: writes, on: worker)
        }
    }

    /// Starts an undo by ID whose body has ended, unless that asks for a dry run.
    func beginWaitingUndo(_ exchange: Exchange) {
        guard let undo = waitingUndos.removeValue(forKey: exchange) else { return }
        if undo.body.isFound {
            return worker.completeHTTP(exchange) {
                $0.problem(.badRequest, detail: "Nothing was changed: \(DryRunScan.refusal).")
            }
        }
        var unsent: HTTPAnswer =
            HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
        guard jobs.begin(undo.job(), into: &unsent) != .later else { return }
        worker.completeHTTP(exchange) { $0.unavailable("This node is too busy; try again later.") }
    }

    /// Reads an undo by time; nil for an import.
    func undoPlan(_ call: Call, by asker: RecognisedKey, _ scope: Scope?) throws -> ImportUndoPlan?
    {
        guard let text = call.parameter("undo") else { return nil }
        try needUndoRights(asker)
        let day = text.count == 10 ? text + Array("T00:00:00Z".utf8) : text
        guard let millis = Timestamp.parse(day.span) else {
            throw Refused(
                .badRequest,
                "`undo` must be the time when the import began, such as 2030-01-31T12:00:00Z, or "
                    + "the import's ID."
            )
        }
        guard let scope else {
            throw Refused(.badRequest, "`stream` is missing: name it as the import did.")
        }
        let reason = call.parameter("reason") ?? Array("import".utf8)
        guard reason.span.equals("import"), asker.tenant.isStopped(by: .imported, in: scope)
        else {
            throw Refused(
                .badRequest,
                "Only suppressions with the reason `import` or with their row's own reason can be "
                    + "undone by time. Pass the import's ID, or remove them one by one with "
                    + "POST /v1/consents."
            )
        }
        // Their marks cannot be listed before the state has them.
        if worker.view.memory().isBehindImports {
            throw Refused(.unavailable, "An import is still being written to disk; try again.")
        }
        let note = ImportUndoNote(undo: Timestamp.text(millis: millis), by: asker, worker.catalog)
        return ImportUndoPlan(millis: millis, note: note)
    }

    /// Stages the consents for one row of a list that is undone by time.
    func takeBack(
        _ recipient: Recipient,
        _ undo: ImportUndoPlan,
        _ row: ListRow,
        _ session: ImportSession
    ) -> RowOutcome {
        guard let scope = session.plan.scope, !row.isExported else { return .refused(.exported) }
        let person = Person(tenant: session.plan.tenant, recipient: recipient)
        let millis: UInt64 = worker.now().wallMillis
        var records: [Reason: Mark] = [:]
        var isDamaged: Bool = false
        do {
            try worker.view.forEachMark(of: person) { key, mark in
                guard key == MarkKey(person: person, scope: scope, reason: key.reason) else {
                    return
                }
                records[key.reason] = mark
                if mark == nil { isDamaged = true }
            }
        } catch { return .refused(.unreadable) }
        if isDamaged { return .refused(.unreadable) }
        var outcome: RowOutcome = .skipped
        for reason in Set<Reason>([.imported, row.reason ?? .imported]) {
            let key = MarkKey(person: person, scope: scope, reason: reason)
            let removal = ImportRemoval(
                since: undo.millis,
                of: reason,
                in: records,
                fence: session.fence,
                repeated: session.repeatedImports ?? [],
                now: millis / 1_000
            )
            if !removal.covers.isEmpty {
                if !session.isUndoLogged {
                    session.add([undo.note.auditEntry(atMillis: millis)])
                }
                session.isUndoLogged = true
                session.add([.consent(key, covers: removal.covers, evidence: undo.note.evidence)])
                if case .skipped = outcome { outcome = .accepted }
            }
            if removal.remains { outcome = .already }
        }
        return outcome
    }
}
