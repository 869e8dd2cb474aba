// The messages of history repair, and their bytes (Docs/internals/formats.md, Peer messages).
//
// The node that runs the repair sends one request at a time. The answer repeats its number, and the
// peer keeps no state between requests.

public import Suppression

/// A request of history repair, or its answer.
public enum HistoryMessage: Equatable, Sendable {
    /// Asks the peer to checkpoint. The sender's history is complete from `fromMillis`, 0 for
    /// unknown, and it has committed `held`.
    case open(fromMillis: UInt64, held: HeldSet)
    /// The peer's history of those writes is complete from this time; 0 if it cannot say so.
    case opened(fromMillis: UInt64)
    /// Asks which of these ranges differ on the peer.
    case compare([HistorySummary], isDry: Bool)
    /// Their indices, ascending.
    case differing([UInt16])
    /// Asks for the rows of these ranges, which ascend.
    case fetch([HistoryRange], isDry: Bool)
    /// All requested rows before `end`, and the writes that the peer's state shows.
    case rows([HistoryRow], end: [UInt8], held: HeldSet)
    /// Asks the peer to merge these rows once its state shows `held`.
    case offer([HistoryRow], held: HeldSet, isDry: Bool)
    /// The result. It is not exact if some of those writes did not arrive.
    case merged(HistoryCounts, isExact: Bool)
    /// The peer could not read or write its tables.
    case failed

    static let kinds: ClosedRange<UInt8> = 64...72

    private var kind: UInt8 {
        switch self {
        case .open: 64
        case .opened: 65
        case .compare: 66
        case .differing: 67
        case .fetch: 68
        case .rows: 69
        case .offer: 70
        case .merged: 71
        case .failed: 72
        }
    }

    func encode(_ number: UInt32, into out: inout [UInt8]) {
        out.append(kind)
        out.append(bigEndian: number)
        switch self {
        case .open(let fromMillis, let held):
            out.append(bigEndian: fromMillis)
            held.encode(into: &out)
        case .opened(let fromMillis): out.append(bigEndian: fromMillis)
        case .compare(let summaries, let isDry):
            out.append(isDry ? 1 : 0)
            for summary in summaries {
                out.append(range: summary.range)
                out.append(bigEndian: UInt16(summary.count))
                out.append(bigEndian: summary.digest)
            }
        case .differing(let indices): for index in indices { out.append(bigEndian: index) }
        case .fetch(let ranges, let isDry):
            out.append(isDry ? 1 : 0)
            for range in ranges { out.append(range: range) }
        case .rows(let rows, let end, let held):
            out.append(position: end)
            held.encode(into: &out)
            for row in rows { out.append(row: row) }
        case .offer(let rows, let held, let isDry):
            out.append(isDry ? 1 : 0)
            held.encode(into: &out)
            for row in rows { out.append(row: row) }
        case .merged(let counts, let isExact):
            out.append(isExact ? 1 : 0)
            for count in [counts.missing, counts.written, counts.conflicts] {
                out.append(bigEndian: UInt32(clamping: count))
            }
        case .failed: break
        }
    }

    init(kind: UInt8, _ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        switch kind {
        case 64:
            let fromMillis: UInt64 = try cursor.u64(bytes)
            self = .open(fromMillis: fromMillis, held: try cursor.heldSet(bytes))
        case 65: self = .opened(fromMillis: try cursor.u64(bytes))
        case 66:
            let isDry: Bool = try cursor.flag(bytes)
            self = .compare(try cursor.summaries(bytes), isDry: isDry)
        case 67:
            guard cursor.remaining(bytes) <= 2 * Limits.historySummariesCount else {
                throw .malformed
            }
            var indices: [UInt16] = []
            while cursor.remaining(bytes) > 0 { indices.append(try cursor.u16(bytes)) }
            self = .differing(indices)
        case 68:
            let isDry: Bool = try cursor.flag(bytes)
            var ranges: [HistoryRange] = []
            repeat {
                guard ranges.count < Limits.historyFetchRangesCount else { throw .malformed }
                ranges.append(try cursor.historyRange(bytes))
            } while cursor.remaining(bytes) > 0
            self = .fetch(ranges, isDry: isDry)
        case 69:
            let end: [UInt8] = try cursor.position(bytes)
            let held: HeldSet = try cursor.heldSet(bytes)
            self = .rows(try cursor.historyRows(bytes), end: end, held: held)
        case 70:
            let isDry: Bool = try cursor.flag(bytes)
            let held: HeldSet = try cursor.heldSet(bytes)
            self = .offer(try cursor.historyRows(bytes), held: held, isDry: isDry)
        case 71:
            let isExact: Bool = try cursor.flag(bytes)
            var counts: HistoryCounts = HistoryCounts()
            counts.missing = UInt64(try cursor.u32(bytes))
            counts.written = UInt64(try cursor.u32(bytes))
            counts.conflicts = UInt64(try cursor.u32(bytes))
            self = .merged(counts, isExact: isExact)
        case 72: self = .failed
        default: throw .malformed
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(position: [UInt8]) {
        append(UInt8(position.count))
        append(contentsOf: position)
    }

    fileprivate mutating func append(range: HistoryRange) {
        append(position: range.start)
        append(position: range.end)
    }

    fileprivate mutating func append(row: HistoryRow) {
        append(position: row.position)
        append(bigEndian: row.erasures.fingerprint)
        append(bigEndian: row.erasures.endMillis)
        append(bigEndian: UInt32(row.value.count))
        append(contentsOf: row.value)
    }
}

extension ByteCursor {
    fileprivate mutating func position(_ bytes: Span<UInt8>) throws(DecodeError) -> [UInt8] {
        let count: Int = Int(try u8(bytes))
        guard (1...HistoryRow.positionBytes).contains(count) else { throw .malformed }
        return try take(count, of: bytes)
    }

    fileprivate mutating func historyRange(
        _ bytes: Span<UInt8>
    ) throws(DecodeError) -> HistoryRange {
        let start: [UInt8] = try position(bytes)
        let end: [UInt8] = try position(bytes)
        guard start.lexicographicallyPrecedes(end) else { throw .malformed }
        return HistoryRange(start: start, end: end)
    }

    fileprivate mutating func summaries(
        _ bytes: Span<UInt8>
    ) throws(DecodeError) -> [HistorySummary] {
        var summaries: [HistorySummary] = []
        while remaining(bytes) > 0 {
            let range: HistoryRange = try historyRange(bytes)
            let count: Int = Int(try u16(bytes))
            guard count <= Limits.historyCoarseRowsCount,
                summaries.count < Limits.historySummariesCount
            else { throw .malformed }
            summaries.append(HistorySummary(range: range, count: count, digest: try u64(bytes)))
        }
        return summaries
    }

    fileprivate mutating func historyRows(
        _ bytes: Span<UInt8>
    ) throws(DecodeError) -> [HistoryRow] {
        var rows: [HistoryRow] = []
        while remaining(bytes) > 0 {
            let position: [UInt8] = try self.position(bytes)
            let fingerprint: UInt64 = try u64(bytes)
            let erasures = EndedErasures(fingerprint: fingerprint, endMillis: try u64(bytes))
            let count: Int = Int(try u32(bytes))
            let isSetting: Bool = position[0] == HistoryRow.settingsTable
            guard isSetting || HistoryRow.isKnown(table: position[0], keyBytes: position.count - 1),
                count <= Suppression.Limits.changeBytes
            else { throw .malformed }
            let value: [UInt8] = try take(count, of: bytes)
            rows.append(HistoryRow(position: position, value: value, erasures: erasures))
        }
        return rows
    }
}
