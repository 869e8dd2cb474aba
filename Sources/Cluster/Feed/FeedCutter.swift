// Builds the rows of `FeedCuts` from the lease confirmations that voters send four times a second.
//
// The node keeps notes of its own held set at recent log numbers. A row's `low` is the newest note
// whose writes the voter has too. Its `high` is the log number at which this node has received all
// of the voter's writes.

public import Suppression

/// Tracks the voters' held sets until they become rows.
public struct FeedCutter: Sendable {
    private struct Voter {
        let origin: Origin
        var known: UInt64 = 0
        var held = HeldSet()
        /// A cut that becomes a row once this node has all of its writes.
        var waiting: (held: HeldSet, low: UInt64)?
        var isNews = false
    }

    private struct Note {
        let sequence: UInt64
        let held: HeldSet
    }

    private let own: Origin
    private var voters: [Voter] = []
    private var notes: [Note] = []
    /// Writes whose records are already in the feed, but that are not yet in the held set.
    private var loose = HeldSet()
    /// The rows.
    public private(set) var cuts: FeedCuts

    /// Continues with the rows of the previous run.
    public init(own: Origin, cuts: FeedCuts) {
        self.own = own
        self.cuts = cuts
    }

    /// Notes that a pull or a repair has delivered a record that includes these writes.
    public mutating func brought(_ dots: [Dot]) {
        for dot in dots { loose.insert(dot) }
    }

    /// Updates a voter's held set from its confirmation.
    public mutating func heard(_ answer: Confirmation, by origin: Origin) {
        voters.removeAll { $0.origin.node == origin.node && $0.origin != origin }
        let at = voters.firstIndex { $0.origin == origin } ?? voters.count
        if at == voters.count { voters.append(Voter(origin: origin)) }
        if answer.since == 0 {
            voters[at].held = answer.delta
        } else {
            guard answer.since <= voters[at].known else { return }
            voters[at].held.formUnion(answer.delta)
        }
        voters[at].known = answer.counter
        voters[at].isNews = true
    }

    /// Whether a majority of the voters has a write.
    public func isSafe(_ dot: Dot, held: HeldSet, among set: VoterSet) -> Bool {
        var mask = SlotMask()
        if let slot = set.slot(of: own), held.contains(dot) { mask.insert(slot) }
        for voter in voters where voter.held.contains(dot) {
            if let slot = set.slot(of: voter.origin) { mask.insert(slot) }
        }
        return set.isMajority(mask)
    }

    /// Adds the rows that are complete now; called after a commit, a confirmation or a tick.
    ///
    /// `held` has exactly the writes that this node has committed up to `sequence`. `late` lists
    /// the consents among them that the feed has not yet reported.
    /// - Returns: whether the rows have changed.
    public mutating func settle(
        held: HeldSet,
        through sequence: UInt64,
        late: [Dot],
        among set: VoterSet,
        nowMillis: UInt64
    ) -> Bool {
        if !loose.isEmpty, held.isSuperset(of: loose) { loose = HeldSet() }
        let before = cuts
        if loose.isEmpty, notes.last?.sequence != sequence {
            notes.append(Note(sequence: sequence, held: held))
            if notes.count > Limits.feedNotesCount { notes.removeFirst() }
            if set.slot(of: own) != nil, late.isEmpty {
                let name = CutName(own, held)
                cuts.add(FeedCut(name, low: sequence, high: sequence, millis: nowMillis))
            }
        }
        for at in voters.indices {
            if voters[at].isNews, voters[at].waiting == nil, set.slot(of: voters[at].origin) != nil
            {
                let theirs = voters[at].held
                voters[at].isNews = false
                if let note = notes.last(where: { theirs.isSuperset(of: $0.held) }) {
                    voters[at].waiting = (theirs, note.sequence)
                }
            }
            guard let row = voters[at].waiting, held.isSuperset(of: row.held),
                !late.contains(where: { row.held.contains($0) })
            else { continue }
            let name = CutName(voters[at].origin, row.held)
            cuts.add(FeedCut(name, low: row.low, high: sequence, millis: nowMillis))
            voters[at].waiting = nil
        }
        return cuts != before
    }
}
