// The order of all tenants' feed entries, so that one reader can follow them without visiting each
// tenant. Since format 7.
//
//     key     0 u64 | local sequence of the last entry u64        in `feed`; no tenant has the ID 0
//     value   for each run of one tenant's entries: tenant u64 | local sequence of its last u64
//
// The entries themselves stay in the tenant's rows (Feed.swift), so the index has nothing about
// recipients and a purge need not rewrite it. It is trimmed like a tenant's rows.

internal import Suppression

/// The index rows of one checkpoint.
struct FeedIndex {
    fileprivate typealias Run = (tenant: TenantID, last: UInt64)

    fileprivate static let prefix: UInt64 = 0

    private var runs: [Run] = []

    mutating func append(_ tenant: TenantID, at sequence: UInt64) {
        if runs.last?.tenant == tenant { runs.removeLast() }
        runs.append((tenant, sequence))
    }

    /// Stores the rows; `watermark` precedes their first entry.
    func write(
        after watermark: UInt64,
        _ transaction: borrowing WriteTransaction,
        _ tables: StateTables
    ) throws(StorageError) {
        if (try? transaction.number(.feedIndexStart, in: tables.meta)) == nil {
            try transaction.set(.feedIndexStart, to: watermark, in: tables.meta)
        }
        for first in stride(from: 0, to: runs.count, by: Limits.feedRunsCount) {
            let end: Int = min(first + Limits.feedRunsCount, runs.count)
            var key: [UInt8] = []
            key.append(bigEndian: FeedIndex.prefix)
            key.append(bigEndian: runs[end - 1].last)
            var value: [UInt8] = []
            for run in runs[first..<end] {
                value.append(bigEndian: run.tenant.raw)
                value.append(bigEndian: run.last)
            }
            try transaction.put(Record(key: key, value: value), in: tables.feed)
        }
    }
}

extension ReadTransaction {
    /// The index has every entry after this local sequence.
    public func feedIndexStart() throws(StorageError) -> UInt64 {
        let start: UInt64 = try number(.feedIndexStart) ?? watermark
        return max(start, try feedStart())
    }

    /// Calls `body` with all tenants' entries from the local sequence `start` on, in log order.
    ///
    /// - Returns: false if `body` ended the walk by returning false.
    /// - Throws: `.corrupt` if a row cannot be read.
    public func forEachFeedEntry(
        from start: UInt64,
        _ body: (UInt64, FeedEntry) -> Bool
    ) throws(StorageError) -> Bool {
        var next: UInt64 = start
        while let runs = try indexRow(from: next) {
            for run in runs where run.last >= next {
                var goesOn: Bool = true
                var reached: UInt64 = 0
                _ = try forEachFeedEntry(of: run.tenant, from: next) { sequence, entry in
                    guard sequence <= run.last else { return false }
                    reached = sequence
                    goesOn = body(sequence, entry)
                    return goesOn && sequence < run.last
                }
                if goesOn, reached < run.last { goesOn = body(run.last, .purged) }
                guard goesOn else { return false }
                next = run.last + 1
            }
        }
        return true
    }

    /// The first index row that ends at or after a local sequence.
    private func indexRow(from start: UInt64) throws(StorageError) -> [FeedIndex.Run]? {
        var after: [UInt8] = []
        after.append(bigEndian: FeedIndex.prefix)
        after.append(bigEndian: max(start, 1) - 1)
        var runs: [FeedIndex.Run] = []
        var isDamaged: Bool = false
        var buffer: Unsealed = Unsealed()
        _ = try walk(\.feed, after: after) { key, value in
            do throws(DecodeError) {
                var place: ByteCursor = ByteCursor()
                guard try place.u64(key) == FeedIndex.prefix else { return false }
                try buffer.open(key: key, value: value)
                place = buffer.cursor
                while place.remaining(buffer.bytes.span) > 0 {
                    let tenant: TenantID = TenantID(raw: try place.u64(buffer.bytes.span))
                    runs.append((tenant, try place.u64(buffer.bytes.span)))
                }
                isDamaged = (runs.last?.last ?? 0) < start
            } catch { isDamaged = true }
            return false
        }
        guard !isDamaged else { throw .corrupt("the index of the feed is damaged") }
        return runs.isEmpty ? nil : runs
    }
}
