// Finds the rows of an import that are older than the recipient's consent.
//
// Last year's list still names people who have resubscribed since. Such a row is skipped if
// its date is known to be the opt-out's. A consent to one topic says nothing about the other
// topics, so a row for the whole stream is skipped only if another opt-out keeps those stopped.

import Cluster
import NodeCatalog
import NodeShared
import Records
import Storage
import Suppression
import WorkerCore

/// How a dated row relates to the recipient's later consents.
enum LaterConsent {
    case absent
    /// A later consent covers a part of the mail that the row stops.
    case partial
    /// Later consents cover all of it that is not stopped already.
    case whole
}

extension ImportService {
    /// Looks for consents that the recipient gave after the latest moment that a row can mean.
    func laterConsent(_ key: MarkKey, after millis: UInt64) throws(StorageError) -> LaterConsent {
        guard millis > 0, worker.cache == nil, let tenant = worker.catalog.tenant(key.person.tenant)
        else { return .absent }
        // Rows arrive as moments, so midnight may stand for a day, and 09:00:00 for a minute.
        let unit: UInt64 = [86_400_000, 60_000, 1_000].first { millis.isMultiple(of: $0) } ?? 1
        let latest: UInt64 = millis + unit - 1
        let stored: [Proof] = try worker.view.proofs(of: key.person)
        var parts: Set<MarkKey> = []
        for proof in stored + (try worker.view.coming(of: key.person).proofs) {
            guard proof.millis > latest, proof.key.reason.answered.isSameOptOut(as: key.reason),
                proof.isRecipientsConsent(tenant.ring)
            else { continue }
            if proof.key.scope.includes(key.scope) { return .whole }
            if key.scope.includes(proof.key.scope) { parts.insert(proof.key) }
        }
        guard !parts.isEmpty else { return .absent }
        return isStopped(key, exceptFor: parts) ? .whole : .partial
    }

    /// Whether writing a row would end an exception, and so stop mail that is allowed now.
    func endsException(_ key: MarkKey) -> Bool {
        guard key.scope.topic == .any, worker.cache == nil,
            !worker.view.memory().hasSeenRecently(key),
            let known = try? worker.view.records(of: key.person, now: worker.now())
        else { return false }
        return !known.exceptionsInEffect(to: key, within: key.scope).isEmpty
    }

    /// Whether a lasting opt-out stops all the mail of a row, apart from some of these exceptions.
    private func isStopped(_ key: MarkKey, exceptFor later: Set<MarkKey>) -> Bool {
        let now: Instant = worker.now()
        guard worker.view.mayAllow(now),
            let known = try? worker.view.records(of: key.person, now: now)
        else { return false }
        return known.ruling(on: key.scope, key.reason.strictestClass).stops.contains { stop in
            stop.key.scope.includes(key.scope) && stop.key.reason.isSameOptOut(as: key.reason)
                && stop.untilSeconds == nil && !stop.exceptions.isEmpty
                && stop.exceptions.allSatisfy(later.contains)
        }
    }
}

extension Reason {
    /// Lists name the same opt-out `unsubscribe` or `import`.
    fileprivate func isSameOptOut(as other: Reason) -> Bool {
        let optOuts: [Reason] = [.unsubscribe, .imported]
        return self == other || optOuts.contains(self) && optOuts.contains(other)
    }
}
