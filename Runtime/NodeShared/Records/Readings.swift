// What cache nodes are told of people, read by whichever loop has time.
//
//     question ──► node loop: what takes up to 5 ms a turn is read at once
//                     └── more ──► the serving loops in turn, each by its own view ──► node loop
//
// The node loop has taken the age of its lease before. A serving loop hears of a question after all
// that this lease counts, through the same mailbox, so what it reads is not older. An answer may
// overtake news: cache nodes join the two. What finds no room on the way is read here after all.

package import Cluster
import EventLoop
import Storage
package import Suppression

/// What a cache node wants to know.
package enum GuestQuestion: Sendable {
    case records([Person])
    case verdicts(Scan)
}

extension View {
    /// Answers the question that `Holder` has given this number.
    package mutating func answer(
        _ question: GuestQuestion,
        number: UInt64,
        _ imports: RecentImports,
        now: Instant
    ) -> HolderEvent {
        switch question {
        case .records(let people): .read(number, readings(of: people, imports, now: now))
        case .verdicts(let scan): .decided(number, verdicts(of: scan, now: now))
        }
    }

    /// Decides a scan as this node's own checks, without functions: the cache node runs those.
    package mutating func verdicts(of scan: Scan, now: Instant) -> VerdictList {
        let filter: RecipientFilter = memory().filter
        // Few enough that their lines of the filter stay in the processor's first cache.
        let pieceCount: Int = 128
        var piece: [Query?] = []
        var decided: [Decision] = []
        var decisions: [Decision] = []
        piece.reserveCapacity(pieceCount)
        decisions.reserveCapacity(scan.queries.count)
        for first in stride(from: 0, to: scan.queries.count, by: pieceCount) {
            piece.removeAll(keepingCapacity: true)
            for at in first..<min(first + pieceCount, scan.queries.count) {
                filter.prefetch(scan.queries[at].person.recipient)
                piece.append(scan.queries[at])
            }
            decide(piece, now: now, into: &decided)
            decisions += decided
        }
        var verdicts: VerdictList = VerdictList(decisions)
        guard scan.wantsReasons else { return verdicts }
        for at in decisions.indices where decisions[at] == .deny {
            verdicts[at] = verdict(scan.queries[at], now: now)
        }
        return verdicts
    }

    /// All that is shown here of some people, in their order: of the first ones, as far as one
    /// answer goes.
    ///
    /// Marks of a large import may stand in memory alone, which knows people and scopes (see
    /// RecentImports): there is nothing to read then, and that suppresses as it does here.
    package mutating func readings(
        of people: [Person],
        _ imports: RecentImports,
        now: Instant
    ) -> [PersonReading] {
        let memory = memory()
        // A checkpointer far behind leaves changes that neither state nor overlay show.
        let isComplete = mayAllow(now)
        var found: [PersonReading] = []
        var marksCount: Int = 0
        // The rest is asked for again: others wait for this loop.
        for person in people.prefix(Limits.checksPerTurnCount) {
            let imported = imports.keys(of: person, in: memory)
            var marks = (imported ?? []).map { KeyedMark(key: $0, mark: nil) }
            var isWhole = isComplete && imported != nil
            var isCorrupt = false
            do {
                try forEachMark(of: person) {
                    marks.append(KeyedMark(key: $0, mark: $1))
                    if $1 == nil { isCorrupt = true }
                }
            } catch { isWhole = false }
            if isWhole {
                let all = Query(person: person, stream: .any, topic: .any, streamClass: .marketing)
                let keys = marks.map(\.key)
                let state = state(of: all, keys: keys, hasCorruptRecord: isCorrupt, now: now)
                isWhole = state == .complete
            }
            found.append(PersonReading(marks: marks, isWhole: isWhole))
            marksCount += marks.count
            if marksCount > Cluster.Limits.keyedMarksCount { break }
        }
        return found
    }
}

/// Questions that serving loops read for; a plain value.
package struct ReadingsAway {
    private var sent: [UInt64: (question: GuestQuestion, nanos: UInt64)] = [:]
    private var next = 0

    package init() {}

    /// Which loop reads for this question; nil when all of them have enough.
    package mutating func send(
        _ number: UInt64,
        _ question: GuestQuestion,
        of loops: Int,
        now: UInt64
    ) -> Int? {
        guard sent.count < loops * Limits.readingsPerLoopCount else { return nil }
        sent[number] = (question, now)
        next = (next + 1) % loops
        return next
    }

    /// False when it was read here meanwhile.
    package mutating func returned(_ number: UInt64) -> Bool {
        sent.removeValue(forKey: number) != nil
    }

    /// Those that found no room on their way, or whose loop has ended.
    package mutating func lost(now: UInt64) -> [(number: UInt64, question: GuestQuestion)] {
        let late = sent.filter { now > $0.value.nanos + Limits.readingAwayNanos }
        for number in late.keys { sent[number] = nil }
        return late.map { ($0.key, $0.value.question) }
    }
}
