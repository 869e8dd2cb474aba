// Who answers "may I write to this person?" on a serving loop: what checks ask, and nothing more.
//
// A node that holds all marks answers from its View. These calls name no mark, so a node that holds
// only what it has fetched can answer them as well. None of them waits: whatever must be fetched is
// here before the question is put.

import Cluster
import Suppression

/// Whatever decides about messages.
protocol Judge: ~Copyable {
    /// Decides a run, one decision a query in the same order; nil, a malformed address, is denied.
    ///
    /// `now` is read after the request's last byte, here and below, never a loop's cached time.
    mutating func decide(_ queries: [Query?], now: Instant, into decisions: inout [Decision])

    /// The decision about one message, with reason and time.
    mutating func verdict(_ query: Query, now: Instant) -> Verdict

    /// Whether a person without a mark would be allowed now.
    mutating func mayAllow(_ now: Instant) -> Bool

    /// How old the proof is that an `allow` rests on; nil without one.
    func stalenessNanos(now: Instant) -> UInt64?
}

extension Judge where Self: ~Copyable {
    /// Asks again about what was allowed a while ago: somebody may have said stop meanwhile, and
    /// the lease of then proves nothing now.
    mutating func confirm(
        _ queries: [Query?],
        now: Instant,
        _ verdicts: inout ArraySlice<(Verdict, isValid: Bool)>
    ) {
        for (query, place) in zip(queries, verdicts.indices) {
            guard let query, verdicts[place].0.decision == .allow else { continue }
            verdicts[place].0 = verdict(query, now: now)
        }
    }

    /// The same for decisions.
    mutating func confirm(_ queries: [Query?], now: Instant, _ decisions: inout [Decision]) {
        for (query, place) in zip(queries, decisions.indices) {
            guard let query, decisions[place] == .allow else { continue }
            decisions[place] = verdict(query, now: now).decision
        }
    }
}
