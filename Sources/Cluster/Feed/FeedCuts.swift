// Where readers that come from another node go on.
//
// A voter has said what it had committed. This node keeps two places of its own feed for that set:
//
//     low    nothing before it that the voter lacked: whoever knows the set goes on here
//     high   everything that the voter had lies before it: whoever has read so far knows the set
//
// A reader that has passed `high` is given the set's name, and any node that heard the same voter
// at about that time finds a row of its own for it. Two rows that are neighbours are at most 1/16
// of their age apart, so somebody who was away for a week hears of some hours twice, and a year of
// rows is some hundred a voter. CouchDB moves readers between copies of a shard by the same means
// (mem3_rep.erl, `find_source_seq`).

import Suppression

/// One set of writes, as two places in this node's feed.
public struct FeedCut: Equatable, Sendable {
    /// The set.
    public let name: CutName
    /// Nothing up to this local sequence that the voter lacked.
    public let low: UInt64
    /// Everything that it had came up to here.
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
    /// By voter, then by what it held.
    public private(set) var rows: [FeedCut] = []

    /// Knows nothing.
    public init() {}

    /// Adds a row; some others may go.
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

    /// The first and the last of a life stay: the first says that everybody has heard of it.
    private mutating func thin(_ voter: UInt32, now: UInt64) {
        guard let first = rows.firstIndex(where: { $0.name.voter == voter }) else { return }
        var at = first + 1
        while at + 1 < rows.count, rows[at + 1].name.voter == voter {
            let apart = rows[at + 1].millis - min(rows[at - 1].millis, rows[at + 1].millis)
            let age = now - min(rows[at].millis, now)
            if apart * Limits.feedCutAgeShare <= age { rows.remove(at: at) } else { at += 1 }
        }
    }

    /// The set to name to a reader that has read up to here: the one that repeats least elsewhere.
    ///
    /// A life that is younger than a minute is named only where there is no other: a node that has
    /// not heard of it would send everything.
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

    /// The newest row that has nothing beyond this set; nil: the reader needs the present state.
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

    /// Reads them back, but for rows that lead nowhere: before the start of the feed, or behind the
    /// end that a crash has left.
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
