// Restores the exceptions of an export, once the suppressions of the same import are durable.
//
// An exception covers only what this import wrote, so it never overrides an opt-out that the
// cluster has from another source. Such a row is rejected, and the mail stays stopped.

import Cluster
import Lists
import NodeAPI
import NodeCatalog
import NodeShared
import Storage
import Suppression
import Wire
import WorkerCore

extension ImportService {
    /// Exceptions in one request, 48 bytes each; `quell import` sends a tenth of that.
    private static let exceptionsCount: Int = 100_000

    /// The evidence of restored exceptions; nil if this key or this node may not write any.
    func exceptionEvidence(by asker: RecognisedKey) -> [UInt8]? {
        guard asker.key.scopes.contains(.consent), worker.cache == nil else { return nil }
        let evidence: [UInt8] = Array("{\"method\":\"imported exception\"}".utf8)
        return worker.catalog.attributed(evidence, to: asker.key, isBulk: true)
    }

    /// Keeps the row of an exception for the end of the import.
    func postpone(exception key: MarkKey, line: Int, _ session: ImportSession) -> RowOutcome {
        guard session.plan.exceptionEvidence != nil else { return .refused(.mayNotExcept) }
        guard session.exceptions.count < ImportService.exceptionsCount else {
            return .refused(.tooManyExceptions(ImportService.exceptionsCount))
        }
        session.exceptions.append((key, line))
        return .postponed
    }

    /// Writes the next part of the exceptions, unless the state does not show their records yet.
    func restoreExceptions(_ session: ImportSession) {
        for _ in 0..<Limits.importPartCount {
            guard let (key, line) = session.exceptions.last,
                !worker.view.memory().hasSeenRecently(key.person)
            else { break }
            session.exceptions.removeLast()
            guard let drafts = try? drafts(restoring: key, session) else {
                session.reject(line, .otherOptOut)
                continue
            }
            session.add(drafts)
            session.restoredExceptions.add(line: line)
        }
        sendPart(session)
    }

    /// Nil if the exception would not be in effect afterwards.
    private func drafts(restoring key: MarkKey, _ session: ImportSession) throws -> [Draft]? {
        let known: RecipientRecords = try worker.view.records(of: key.person, now: worker.now())
        if known.isInEffect(key) { return [] }
        guard !known.isErased, let id = session.plan.origin?.id,
            let evidence = session.plan.exceptionEvidence, let wide = key.overridden,
            key.scope.width < wide.scope.width,
            PreferenceCaller.key(lift: PreferenceCaller.listedReasons).mayRemove(wide.reason)
        else { return nil }
        // The suppression has expired since the export.
        guard let mark = known.records.first(where: { $0.key == wide })?.mark,
            mark.isSuppressed(atSeconds: known.nowSeconds)
        else { return wide.reason.mayExpire ? [] : nil }
        let before: Mark = known.exceptions(to: wide).first { $0.key == key }?.mark ?? Mark()
        let covers: [Dot] = UndoneImports.none.writes(after: before, in: mark, restated: [id])
        var after: Mark = mark
        after.merge(Mark(covering: before.covered + covers))
        guard !covers.isEmpty, !after.isSuppressed(atSeconds: known.nowSeconds) else { return nil }
        let all: [Dot] = known.coveringErasures(covers, of: wide)
        return [.consent(key, covers: all, evidence: evidence)]
    }
}
