// Finds the position at which a reader from another node resumes.
//
// A cut is the set of writes that a voter had committed at some moment. For each cut, this node
// keeps a row with two positions in its own feed:
//
//     low    all writes up to here are in the cut, so a reader that has seen the cut resumes here
//     high   all writes of the cut come up to here, so a reader that gets here has seen the cut
//
// Once a reader passes `high`, its cursor names the cut. Other nodes heard from the same voter at
// about that time, and have a similar row. Old rows are thinned out until neighbours are up to 1/16
// of their age apart. A reader that was away for a week thus gets some hours twice, and a year
// takes a few hundred rows per voter. CouchDB moves readers between copies of a shard in the same
// way (mem3_rep.erl, `find_source_seq`).

import Suppression

/// One set of writes, as two places in this node's feed.
public struct FeedCut: Equatable, Sendable {
    /// The set.
    public let name: CutName
    /// The voter had every write up to this log number.
    public let low: UInt64
    /// This node had all of the voter's writes by this log number.
    public let high: UInt64
    /// When this node heard of it, in milliseconds since 1970.
    public let millis: UInt64

    /// Puts a row together.
    public init(_ name: CutName, low: UInt64, high: UInt64, millis: UInt64) {
        self.name = name
        self.low = low
        self.high = high
        self.millis = millis
    }
}

/// All rows that a node keeps.
public struct FeedCuts: Equatable, Sendable {
    /// Sorted by voter, and then by number of writes.
    public private(set) var rows: [FeedCut] = []

    /// Creates an empty table.
    public init() {}

    /// Adds a row, and thins out older ones.
    public mutating func add(_ row: FeedCut) {
        let at =
            rows.firstIndex { ($0.name.voter, $0.name.count) >= (row.name.voter, row.name.count) }
            ?? rows.count
        if at < rows.count, rows[at].name == row.name {
            rows[at] = FeedCut(
                row.name,
                low: max(rows[at].low, row.low),
                high: min(rows[at].high, row.high),
                millis: rows[at].millis
            )
            return
        }
        rows.insert(row, at: at)
        thin(row.name.voter, now: row.millis)
        if rows.count > Limits.feedCutsCount,
            let oldest = rows.indices.min(by: { rows[$0].millis < rows[$1].millis })
        {
            rows.remove(at: oldest)
        }
    }

    /// Thins out a run's rows, but keeps the last, and the first, which shows the run's age.
    private mutating func thin(_ voter: UInt32, now: UInt64) {
        guard let first = rows.firstIndex(where: { $0.name.voter == voter }) else { return }
        var at = first + 1
        while at + 1 < rows.count, rows[at + 1].name.voter == voter {
            let apart = rows[at + 1].millis - min(rows[at - 1].millis, rows[at + 1].millis)
            let age = now - min(rows[at].millis, now)
            if apart * Limits.feedCutAgeShare <= age { rows.remove(at: at) } else { at += 1 }
        }
    }

    /// Of the cuts that a reader at `sequence` has seen, the one that causes the fewest repeats.
    ///
    /// A run that is younger than a minute is a last resort, because a node that has not heard of
    /// it would send all records again.
    public func known(through sequence: UInt64, nowMillis: UInt64) -> FeedCut? {
        var best: (isOld: Bool, row: FeedCut)?
        var (voter, isOld): (UInt32?, Bool) = (nil, false)
        for row in rows {
            if row.name.voter != voter {
                voter = row.name.voter
                isOld = row.millis + Limits.feedLifeMillis <= nowMillis
            }
            guard row.high <= sequence else { continue }
            if let best, (best.isOld ? 1 : 0, best.row.low) >= (isOld ? 1 : 0, row.low) { continue }
            best = (isOld, row)
        }
        return best?.row
    }

    /// The newest row that this cut contains; nil if the reader must list all current records.
    public func find(_ name: CutName) -> FeedCut? {
        rows.last { $0.name.voter == name.voter && $0.name.count <= name.count }
    }

    /// Appends the rows: 36 bytes each.
    public func encode(into out: inout [UInt8]) {
        for row in rows {
            out.append(bigEndian: row.name.voter)
            out.append(bigEndian: row.name.count)
            out.append(bigEndian: row.low)
            out.append(bigEndian: row.high)
            out.append(bigEndian: row.millis)
        }
    }

    /// Decodes the rows, and drops those outside the feed, which a crash may have shortened.
    public init(decoding bytes: [UInt8], from start: UInt64, through end: UInt64) {
        var cursor = ByteCursor()
        do throws(DecodeError) {
            while cursor.remaining(bytes.span) > 0 {
                let voter = try cursor.u32(bytes.span)
                let name = CutName(voter: voter, count: try cursor.u64(bytes.span))
                let low = try cursor.u64(bytes.span)
                let high = try cursor.u64(bytes.span)
                let row = FeedCut(name, low: low, high: high, millis: try cursor.u64(bytes.span))
                if low >= start, low <= high, high <= end { rows.append(row) }
            }
        } catch { rows = [] }  // readers get the present state
    }
}
