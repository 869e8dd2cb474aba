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
    func withRepeatedBounces(_ drafts: [Draft]) -> [Draft] {
        // The records do not show the request's own earlier bounces yet.
        var earlier: [Person: [SuppressingDot]] = [:]
        return drafts.map { withRepeatedBounces($0, &earlier) }
    }

    private func withRepeatedBounces(
        _ draft: Draft,
        _ earlier: inout [Person: [SuppressingDot]]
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
            guard let history = try bounceHistory(of: key, with: earlier[key.person] ?? []),
                rule.isReached(byBounceExpiring: expires, nowSeconds: seconds, after: history)
            else { return draft }
            return .suppress(key, source: source, expiresSeconds: 0, resolution)
        } catch {
            log.warning("a recipient's earlier soft bounces cannot be read", error)
            return draft
        }
    }

    /// The recipient's soft bounces in every scope; nil if one of their records is damaged.
    ///
    /// Inbound mail stores a bounce for all mail, and the API for the stream that it names. A
    /// consent to any of these records restarts the count.
    private func bounceHistory(
        of key: MarkKey,
        with unwritten: [SuppressingDot]
    ) throws(StorageError) -> BounceHistory? {
        var records: [(key: MarkKey, mark: Mark?)] = []
        try view.forEachMark(of: key.person) { other, mark in
            if other.reason == .softBounce { records.append((other, mark)) }
        }
        var own = Mark()
        var bounces: [SuppressingDot] = unwritten
        var consentTimes: [UInt64] = []
        for (other, mark) in records {
            guard let mark else { return nil }
            let past: RecordPast = try view.past(of: other)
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
