// POST /v1/import?undo=TIME: a wrong list is taken back.
//
// The same rows, read by the same reader, name the same people. Of each, a consent covers the marks
// that stand for `import` alone, that a list has written, and that are not older than TIME. So
// whoever clicked, complained or bounced stays suppressed, and so does everybody whom an earlier
// list has named: a list that names them again leaves their marks their date.
//
// No other reason will do. Under `unsubscribe` a person's own click may lie behind the mark of a
// list that came in the same instant, and would be lifted with it (Docs/decisions/0014-undo.md).

import Cluster
import Lists
import Suppression
import Wire

extension ServingLoop {
    /// From when on marks are taken back, in milliseconds since 1970; nil for an import.
    func undoMoment(_ call: Call, by asker: RecognisedKey, _ scope: Scope?) throws -> UInt64? {
        guard let text = call.parameter("undo") else { return nil }
        try needMarks()
        guard asker.key.scopes.contains(.consent) else {
            throw Refused(
                .forbidden,
                "Undoing an import removes suppressions: the key also needs the scope consent."
            )
        }
        let day = text.count == 10 ? text + Array("T00:00:00Z".utf8) : text
        guard let millis = Timestamp.parse(day.span) else {
            throw Refused(
                .badRequest,
                "`undo` must be the time when the import began, such as 2030-01-31T12:00:00Z."
            )
        }
        guard let scope else {
            throw Refused(.badRequest, "`stream` is missing: name it as the import did.")
        }
        let reason = call.parameter("reason") ?? Array("import".utf8)
        guard reason.span.equals("import"), asker.tenant.heard(.imported, in: scope) == .imported
        else {
            throw Refused(
                .badRequest,
                "Only suppressions with the reason `import` can be undone as a list. Remove others "
                    + "one by one with POST /v1/consents."
            )
        }
        // Their marks cannot be listed before the state has them.
        if view.memory().isBehindImports {
            throw Refused(.unavailable, "An import is still being written to disk; try again.")
        }
        return millis
    }

    /// Stages the consent for one person of a list that is taken back.
    func takeBack(
        _ recipient: Recipient,
        since millis: UInt64,
        _ row: ListRow,
        _ session: ImportSession
    ) -> RowOutcome {
        guard let scope = session.plan.scope, row.person == nil else { return .refused(.exported) }
        let person = Person(tenant: session.plan.tenant, recipient: recipient)
        let key = MarkKey(person: person, scope: scope, reason: .imported)
        let found: Mark?
        do { found = try view.mark(key) } catch { return .refused(.unreadable) }
        guard let mark = found else { return .refused(.unreadable) }
        let written = mark.suppressions.filter {
            $0.source == .imported && $0.time.wallMillis >= millis
        }
        if !written.isEmpty { session.takeBack(key, written.map(\.dot)) }
        if written.count < mark.suppressions.count { return .already }
        return written.isEmpty ? .skipped : .accepted
    }
}
