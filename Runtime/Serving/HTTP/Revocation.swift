// Stops the requests that an API key has open when the key is revoked or expires, or its tenant is
// deleted.
//
// A key is checked when a request starts, but an import, an export or a RESP session can stay open
// for hours. So each worker thread checks their keys again whenever the settings change. This also
// reaches requests that are waiting for a slow client. Writes that were already sent to the log
// are not taken back.

import ChangeFeed
import Cluster
import Imports
import NodeAPI
import NodeCatalog
import NodeShared
import Records
import Servers
import Suppression
import Wire
import WorkerCore

extension PublicService {
    /// Remembers the key of a request that continues as an import or a job.
    func remember(_ key: KnownKey, for exchange: Exchange) {
        if isRunning(exchange) { requestKeys[exchange] = key.principal }
    }

    /// Forgets the keys of requests that have finished.
    func forgetFinishedRequests() {
        requestKeys = requestKeys.filter { isRunning($0.key) }
    }

    /// Stops the requests of keys that have just expired, and records the others as uses.
    func reviewRunningRequests() {
        let now: Instant = worker.now()
        let since: UInt64 = expiriesCheckedMillis
        expiriesCheckedMillis = now.wallMillis
        if worker.catalog.keyExpiries.contains(where: { $0 > since && $0 <= now.wallMillis }) {
            stopRevokedRequests()
        }
        let readers: [UInt64] = feed.followers.readers.values.map(\.principal)
        for principal in Set(requestKeys.values).union(readers) {
            worker.unexpiredKey(principal)?.meter.noteUse(at: now)
        }
    }

    /// Stops everything that was opened with a key that is no longer valid.
    func stopRevokedRequests() {
        for (exchange, principal) in requestKeys where !isValid(principal) {
            if imports.cancel(exchange) {
                stopRevoked(exchange, hasBegun: false)
            } else if let job = jobs[exchange] {
                jobs[exchange] = nil
                stopRevoked(exchange, hasBegun: (job as? StateJob)?.hasBegun ?? false)
            }
        }
        // A blocked XREAD gets its error from `answerEntries`.
        for (caller, reader) in feed.followers.readers
        where caller.door == .http && !isValid(reader.principal) {
            feed.followers.readers[caller] = nil
            stopRevoked(caller.exchange, hasBegun: reader.hasBegun)
        }
        worker.resp?.endSessions { !isValid($0) }
    }

    private func isRunning(_ exchange: Exchange) -> Bool {
        jobs[exchange] != nil || imports.isRunning(exchange)
    }

    private func isValid(_ principal: UInt64) -> Bool {
        guard let key = worker.unexpiredKey(principal) else { return false }
        return key.tenant == .everybody || worker.catalog.tenant(key.tenant)?.isDeleted == false
    }

    /// A response that has begun is cut off, so that the client cannot take it for complete.
    private func stopRevoked(_ exchange: Exchange, hasBegun: Bool) {
        guard !hasBegun else { return worker.abortHTTP(exchange, hasBegun: true) }
        let detail: String =
            "This API key was revoked or expired, or its tenant was deleted, while the request was "
            + "running. What the request had already stored remains."
        worker.completeHTTP(exchange) { $0.refuse(Refused(.unauthorized, detail)) }
    }
}
