// Decides which of a peer's history and evidence rows a node stores, and which count as missing.
//
// Nodes keep the union of their rows, with two exceptions. Deletions leave no tombstone, so the
// receiver works out whether erasure or retention may have deleted a row, and then refuses it.
//
// Healthy nodes can also differ in details, because writes reach them in different orders: in the
// time at which a suppression was removed, or in which repeats they kept. Those rows are merged but
// not counted (Docs/decisions/0019).

public import Suppression

/// The merge of a peer's rows of one group into this node's.
public struct HistoryMerge: Sendable {
    /// The rows to write.
    public private(set) var rows: [HistoryRow] = []
    /// What was found.
    public private(set) var counts: HistoryCounts = HistoryCounts()

    /// - Parameters:
    ///   - offered: the peer's rows; those that this node has unchanged may be left out.
    ///   - own: what this node stores.
    ///   - horizonMillis: retention deletes what ended before this time; 0 without a rule.
    public init(_ offered: [HistoryRow], into own: HistoryGroup, horizonMillis: UInt64) {
        guard let erasures = own.erasures else { return }
        var union: [[UInt8]: HistoryRow] = [:]
        for row in own.rows { union[row.position] = row }
        var added: [HistoryRow] = []
        for row in offered where row.survives(erasures) {
            guard let stored = union[row.position] else {
                union[row.position] = row
                added.append(row)
                continue
            }
            if row.contradicts(stored) {
                counts.conflicts += 1
            } else if row.improves(on: stored) {
                union[row.position] = row
                let isOtherID: Bool = row.value.dropFirst(8) != stored.value.dropFirst(8)
                write(row, isMissing: row.kind == .externalID && isOtherID)
            }
        }
        let expiry = RowExpiry(Array(union.values), own.mark, horizonMillis: horizonMillis)
        let keepsImport: Bool = own.rows.contains { $0.past?.isRepeatedImport == true }
        for row in added where !expiry.mayHaveDeleted(row) {
            if own.key.hasExpiringText, row.writtenMillis < horizonMillis { continue }
            let isRepeat: Bool = row.past.map { own.isFull || keepsImport && $0.isImport } ?? false
            write(row, isMissing: !isRepeat)
        }
    }

    private mutating func write(_ row: HistoryRow, isMissing: Bool) {
        rows.append(row)
        counts.written += 1
        if isMissing { counts.missing += 1 }
    }
}

/// The fields of a past suppression that the merge needs.
struct PastFields {
    let dot: Dot
    let millis: UInt64
    let isImport: Bool
    let expiresSeconds: UInt64
    /// 0 if a later suppression replaced it, 1 if it was removed at an unknown time.
    let removedMillis: UInt64

    var isRepeatedImport: Bool { isImport && removedMillis == 0 }

    /// Lower is better: the earliest known time, then "replaced", then "unknown".
    var rank: UInt64 { removedMillis > 1 ? removedMillis : .max - 1 + removedMillis }
}

extension HistoryRow {
    /// Bytes of a past suppression's value before the time of its removal.
    private static let suppressionBytes: Int = 25

    var past: PastFields? {
        guard kind == .pastSuppression else { return nil }
        do throws(DecodeError) {
            var key = ByteCursor(at: 1 + MarkKey.encodedBytes)
            var cursor = ByteCursor()
            let dot = try Dot(position.span, at: &key)
            let time = HybridTime(raw: try cursor.u64(value.span))
            let source = Source(raw: try cursor.u8(value.span))
            _ = try cursor.u64(value.span)
            let expiresSeconds: UInt64 = try cursor.u64(value.span)
            return PastFields(
                dot: dot,
                millis: time.wallMillis,
                isImport: source == .imported || source.shownByImport != nil,
                expiresSeconds: expiresSeconds,
                removedMillis: try cursor.u64(value.span)
            )
        } catch { return nil }
    }

    /// Every value begins with a time: hybrid, or in milliseconds with 0 for unknown.
    var time: UInt64 { value.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

    /// When the row was written, at the earliest.
    fileprivate var writtenMillis: UInt64 {
        switch kind {
        case .pastSuppression: past.map { max($0.millis, $0.removedMillis) } ?? 0
        case .externalID: HybridTime(raw: time).wallMillis
        case .consent, .auditEntry: time
        }
    }

    /// Whether the row is newer than every erasure of its recipient.
    ///
    /// The sender must have carried out the same erasures, which needs no clock. That is not
    /// enough: a node that learns of an erasure late can write a row about an older suppression.
    fileprivate func survives(_ own: EndedErasures) -> Bool {
        guard erasures.fingerprint == own.fingerprint else { return false }
        let end: UInt64 = max(own.endMillis, erasures.endMillis)
        return own.fingerprint == 0 || end > 0 && writtenMillis >= end
    }

    /// Whether the two rows differ in a part that is the same on every honest node.
    fileprivate func contradicts(_ stored: HistoryRow) -> Bool {
        let count: Int = HistoryRow.suppressionBytes
        switch kind {
        case .pastSuppression: return value.prefix(count) != stored.value.prefix(count)
        case .consent: return time > 0 && stored.time > 0 && value != stored.value
        // Releases differ in which values of settings they keep in the audit log.
        case .auditEntry, .externalID: return false
        }
    }

    /// Whether this version replaces the stored one.
    ///
    /// At most one of two versions does.
    fileprivate func improves(on stored: HistoryRow) -> Bool {
        switch kind {
        case .pastSuppression: return past?.rank ?? .max < stored.past?.rank ?? .max
        // As `KeptRef.wins(over:)`: by time, then by content.
        case .externalID: return stored.value.lexicographicallyPrecedes(value)
        case .consent, .auditEntry:
            return stored.time == 0 && (time > 0 || value.lexicographicallyPrecedes(stored.value))
        }
    }
}

/// The rules of Storage/History/Expiry.swift, applied to rows that are not stored yet.
private struct RowExpiry {
    private let past: [PastFields]
    private let mark: Mark
    private let horizonMillis: UInt64
    /// Consents before this time were superseded before the horizon.
    private let supersededMillis: UInt64
    /// The time of the last consent before the horizon; 0 without one.
    private let consentMillis: UInt64

    init(_ rows: [HistoryRow], _ mark: Mark, horizonMillis: UInt64) {
        past = rows.compactMap(\.past)
        self.mark = mark
        self.horizonMillis = horizonMillis
        var times: [UInt64] = rows.filter { $0.kind == .consent }.map(\.time)
        consentMillis = times.filter { $0 < horizonMillis }.max() ?? 0
        times += past.filter { !$0.isImport && $0.expiresSeconds == 0 }.map(\.millis)
        times += mark.suppressions.filter { $0.source != .imported && $0.expiresSeconds == 0 }
            .map(\.time.wallMillis)
        supersededMillis = times.filter { $0 < horizonMillis }.max() ?? 0
    }

    func mayHaveDeleted(_ row: HistoryRow) -> Bool {
        if row.kind == .consent { return row.time > 0 && row.time < supersededMillis }
        guard let one = row.past else { return false }
        if one.expiresSeconds > 0, min(one.expiresSeconds, .max / 1_000) * 1_000 < horizonMillis {
            return true
        }
        // Only its encrypted evidence says whether that consent removed a replaced write.
        if one.removedMillis == 0, mark.covers(one.dot), consentMillis > one.millis { return true }
        let later: [PastFields] = past.filter {
            $0.dot.origin == one.dot.origin && $0.dot.sequence >= one.dot.sequence
        }
        let removed: UInt64 = later.map(\.removedMillis).filter { $0 > 0 }.min() ?? 0
        if removed > 1 { return removed < horizonMillis }
        // A node that was offline keeps rows whose end it never saw. The others knew the end, and
        // may have deleted them.
        let isActive: Bool = mark.hasSeen(one.dot) && !mark.covers(one.dot)
        return !isActive && one.millis < horizonMillis
    }
}
