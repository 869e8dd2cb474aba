// Makes the rows of FeedCuts out of what voters say anyway, four times a second, for the lease.
//
//     heard    a voter's answer: what it has committed since its last one
//     settle   after a commit, an answer or a tick: notes where the feed is, adds the rows that are
//              whole by now, and says which consents a majority has
//
// `low` of a row is the newest note whose writes the voter has all; `high` is where the feed is
// once everything that the voter had has entered it.

public import Suppression

/// The voters' sets, as far as they are not rows yet.
public struct FeedCutter: Sendable {
    private struct Voter {
        let origin: Origin
        var known: UInt64 = 0
        var held = HeldSet()
        /// A row that waits until this node has all of it.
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
    /// Writes that marks in the feed stand for and that this node does not call held yet.
    private var loose = HeldSet()
    /// The rows.
    public private(set) var cuts: FeedCuts

    /// Goes on with the rows of the life before.
    public init(own: Origin, cuts: FeedCuts) {
        self.own = own
        self.cuts = cuts
    }

    /// A pull or a repair has brought a mark that stands for these writes.
    public mutating func brought(_ dots: [Dot]) {
        for dot in dots { loose.insert(dot) }
    }

    /// A voter has answered.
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

    /// Looks at what has changed.
    ///
    /// `held` is what the own log has committed, up to `sequence` and no further; `late` are the
    /// consents in it that readers are not told of yet.
    /// - Returns: whether there are other rows now.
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
