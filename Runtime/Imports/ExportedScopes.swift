// The streams in which an import stores the rows of `quell export --addresses`.
//
// Each row keeps the stream and topic that it names. With `copy_to_stream`, the request's marketing
// stream gets the opt-out as well.

import Lists
import NodeCatalog
import Suppression
import WorkerCore

extension KnownTenant {
    /// The scope that a row names; `text` is that of the row's batch.
    func scope(named names: ExportedScope, in text: [UInt8]) throws(UnknownPlace) -> Scope {
        try recordPlace(
            stream: text.span.extracting(names.stream),
            topic: text.span.extracting(names.topic)
        ).scope
    }
}

extension ImportSession {
    fileprivate func warnOnce(_ warning: String) {
        if !warnings.contains(warning) { warnings.append(warning) }
    }

    /// Adds a stream to those that the response lists.
    func noteWritten(_ stream: StreamID, of tenant: KnownTenant) {
        guard writtenStreams[stream] == nil else { return }
        let name: [UInt8]? = tenant.streams.first(where: { $0.id == stream })?.name
        writtenStreams[stream] = name.map { String(decoding: $0, as: UTF8.self) } ?? "*"
    }
}

extension ImportService {
    /// Where a row with unknown names is stored, if they may be another system's; nil rejects it.
    ///
    /// The guess must neither block transactional mail, nor pass for a block of such mail.
    func guessedScope(of row: ListRow, _ session: ImportSession, _ tenant: KnownTenant) -> Scope? {
        guard let names = row.scope, worker.isInContact,
            row.reason ?? session.plan.reason != .manual
        else { return nil }
        let stream: [UInt8] = Array(session.batch.text[names.stream])
        let own: Scope? = try? tenant.recordScope(stream: stream, topic: [])
        guard let target: Scope = session.plan.scope,
            tenant.isStopped(by: .unsubscribe, in: own ?? target)
        else { return nil }
        return own ?? target
    }

    /// Stores the row that was just counted in the request's scope too, or warns that it does not.
    func copyToStream(
        _ row: ListRow,
        _ recipient: Recipient?,
        _ session: ImportSession,
        _ tenant: KnownTenant,
        atSeconds seconds: UInt64
    ) {
        guard let names = row.scope, let target = session.plan.scope else { return }
        if !names.isCertain, row.reason?.isException != true,
            (try? tenant.scope(named: names, in: session.batch.text)) == nil
        {
            return session.warnOnce(
                "some rows name a stream or topic that this tenant does not have; unless they were "
                    + "rejected, they were stored for their whole stream or the import's"
            )
        }
        guard !names.isFromRequest else { return }
        guard session.plan.copiesRows == true else {
            return session.warnOnce(
                "`stream` has no effect, because the rows name their own streams; with "
                    + "`copy_to_stream=true`, a marketing stream gets the opt-outs as well"
            )
        }
        // An exception allows mail, so it stays in its own scope.
        guard row.reason?.isException != true else { return }
        var staysRejected: Bool = false
        do throws(UnknownPlace) {
            // A suppression of all mail covers the stream already.
            if try tenant.scope(named: names, in: session.batch.text) == .tenant { return }
        } catch {
            // The copy is enough only for an opt-out of marketing whose whole stream is missing.
            staysRejected = error == .topic || row.reason?.blocks(.transactional) != false
            session.warnOnce("some rows name a stream or topic that this tenant does not have")
        }
        // Like a second spelling, the copy does not count as another row.
        var second: ListRow = row
        second.isAlternative = true
        let outcome: RowOutcome = stage(
            second,
            recipient,
            session,
            tenant,
            atSeconds: seconds,
            copyScope: target
        )
        if !staysRejected { session.count(outcome, of: second) }
    }
}
