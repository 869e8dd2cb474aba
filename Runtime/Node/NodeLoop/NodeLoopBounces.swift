// Applies a tenant's rule for repeated soft bounces to a write (Cluster's SoftBounceRule).
//
// This runs on the node that gives the write its ID, so it covers the API, webhooks, inbound mail
// and cache nodes alike.

import Cluster
import NodeCatalog
import NodeConfig
import NodeShared
import Storage
import Suppression

extension NodeLoop {
    /// The drafts of one request, without the expiry of a soft bounce that reaches its count.
    func withRepeatedBounces(_ drafts: [Draft], _ planner: inout WritePlanner) -> [Draft] {
        // The records do not show the request's own earlier bounces yet.
        var earlier: [Person: [SuppressingDot]] = [:]
        var stored: [Person: [StoredBounces]?] = [:]
        return drafts.map { draft in
            withRepeatedBounces(draft, &earlier) { person in
                if let known: [StoredBounces]? = stored[person] { return known }
                let found: [StoredBounces]? = try storedBounces(in: planner.records(of: person))
                stored[person] = .some(found)
                return found
            }
        }
    }

    private func withRepeatedBounces(
        _ draft: Draft,
        _ earlier: inout [Person: [SuppressingDot]],
        stored: (Person) throws -> [StoredBounces]?
    ) -> Draft {
        guard case .suppress(let key, let source, let expires, let resolution) = draft,
            key.reason == .softBounce,
            !source.isBulk, let rule = catalog.tenant(key.person.tenant)?.settings.softBounces
        else { return draft }
        let seconds: UInt64 = now().wallMillis / 1_000
        let unwritten = SuppressingDot(
            dot: .none,
            time: HybridTime(raw: now().wallMillis << 16),
            source: source,
            expiresSeconds: expires
        )
        defer { earlier[key.person, default: []].append(unwritten) }
        do {
            guard let records: [StoredBounces] = try stored(key.person) else { return draft }
            let history: BounceHistory =
                bounceHistory(of: key, in: records, with: earlier[key.person] ?? [])
            guard rule.isReached(byBounceExpiring: expires, nowSeconds: seconds, after: history)
            else { return draft }
            return .suppress(key, source: source, expiresSeconds: 0, resolution)
        } catch {
            log.warning("a recipient's earlier soft bounces cannot be read", error)
            return draft
        }
    }

    private typealias StoredBounces = (key: MarkKey, mark: Mark, past: RecordPast)

    /// A recipient's records of soft bounces in known scopes; nil if one of them is damaged.
    private func storedBounces(in known: RecordsByScope?) throws(StorageError) -> [StoredBounces]? {
        guard let known else { return nil }
        var found: [StoredBounces] = []
        for record in known.all.records
        where record.key.reason == .softBounce && knows(known.all.person.tenant, record.key.scope) {
            guard let mark: Mark = record.mark else { return nil }
            found.append((record.key, mark, try view.past(of: record.key)))
        }
        return found
    }

    /// The recipient's soft bounces in every scope.
    ///
    /// Inbound mail stores a bounce for all mail, and the API for the stream that it names. A
    /// consent to any of these records restarts the count.
    private func bounceHistory(
        of key: MarkKey,
        in records: [StoredBounces],
        with unwritten: [SuppressingDot]
    ) -> BounceHistory {
        var own = Mark()
        var bounces: [SuppressingDot] = unwritten
        var consentTimes: [UInt64] = []
        for (other, mark, past) in records {
            if other == key { own = mark } else { bounces += mark.suppressions.map(\.datedBounce) }
            bounces += past.suppressions.map(\.suppression).filter { !mark.covers($0.dot) }
            guard !mark.covered.isEmpty else { continue }
            let times: [UInt64] = past.proofs.map(\.millis) + past.suppressions.map(\.liftedMillis)
            consentTimes += times
            // A consent that arrived as part of a merged record has no time, but came before this.
            if past.proofs.isEmpty || times.contains(1) {
                consentTimes.append(past.wholeSinceMillis ?? now().wallMillis)
            }
        }
        return BounceHistory(record: own, past: bounces, consentMillis: consentTimes.max())
    }
}
