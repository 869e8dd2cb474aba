// Retention: rows of `history` and `evidence` go once what they tell has been over for long enough.
//
//     a past suppression    counts from when it was lifted, or ended by itself; one that stands,
//                           such as the first of several clicks, never goes
//     a consent             counts from the next consent or opt-out for good: until then it is why
//                           mail was allowed. A list's date does not say when it came
//     feedback              counts from when it was given
//     a stored address      goes when its tenant stops storing addresses
//
// Marks never go. What cannot be read stays, and so does a row of which nobody knows the end.

public import Suppression

/// What has expired, and how far a pass over it has come.
public struct Expiry: Sendable {
    /// By tenant and reason: what ended before this, in milliseconds since 1970.
    private let horizons: [TenantID: [Reason: UInt64]]
    /// Tenants that are left, the last one first.
    private var tenants: [TenantID]
    /// Of that tenant: where to go on; empty at its beginning.
    private var place: [UInt8] = []

    /// By tenant: stored addresses dated after this time are deleted too.
    public var futureHorizons: [TenantID: UInt64] = [:]

    /// Dates the removal of a replaced write from its record's consents, which are encrypted.
    public var removedMillis: @Sendable (PastSuppression, [Proof]) -> UInt64? = { _, _ in nil }

    /// Begins a pass.
    public init(horizons: [TenantID: [Reason: UInt64]]) {
        self.horizons = horizons
        tenants = Array(horizons.keys)
    }

    /// Looks at some marks, and deletes in one transaction; false when the pass has ended.
    mutating func step(_ state: StateFile, limit: Int) throws(StorageError) -> Bool {
        guard let tenant = tenants.last else { return false }
        var prefix: [UInt8] = []
        prefix.append(bigEndian: tenant.raw)
        var from: [UInt8] = place.isEmpty ? prefix : place
        let transaction = try WriteTransaction(state.environment)
        var isAnyGone: Bool = false
        var isThrough: Bool = false
        for _ in 0..<limit {
            let next: [UInt8]? = try transaction.nextKeptKey(from: from, state.tables)
            guard let bytes = next, bytes.starts(with: prefix) else {
                isThrough = true
                break
            }
            // Behind every key that begins so.
            from = bytes + [UInt8](repeating: 0xFF, count: Dot.encodedBytes + 1)
            let key: MarkKey
            do { key = try MarkKey(decoding: bytes.span) } catch { continue }
            let subject: MarkKey? = key.feedbackSubject
            guard let horizon = horizons[tenant]?[(subject ?? key).reason] else { continue }
            let future: UInt64? = key.reason == .storedAddress ? futureHorizons[tenant] : nil
            if key.hasExpiringText,
                try transaction.expireText(bytes, before: horizon, after: future, state.tables)
            {
                isAnyGone = true
            }
            if try transaction.expire(bytes, before: horizon, state.tables, removedMillis) {
                isAnyGone = true
            }
        }
        if isAnyGone { try transaction.commit() }
        place = isThrough ? [] : from
        if isThrough { tenants.removeLast() }
        return !tenants.isEmpty
    }
}

extension WriteTransaction {
    /// The first key of a mark, from one on, that has a row in either table.
    fileprivate func nextKeptKey(
        from start: [UInt8],
        _ tables: StateTables
    ) throws(StorageError) -> [UInt8]? {
        let keys: [[UInt8]?] = [
            try firstKey(from: start, in: tables.history),
            try firstKey(from: start, in: tables.evidence),
        ]
        let first: [UInt8]? = keys.compactMap { $0 }.min { $0.lexicographicallyPrecedes($1) }
        return first.map { Array($0.prefix(MarkKey.encodedBytes)) }
    }

    /// Deletes a text that has expired; false if it has not.
    fileprivate func expireText(
        _ key: [UInt8],
        before horizon: UInt64,
        after future: UInt64?,
        _ tables: StateTables
    ) throws(StorageError) -> Bool {
        var buffer: Unsealed = Unsealed()
        guard case .intact = try read(key, in: tables.evidence, into: &buffer),
            let text = KeptRef(buffer),
            text.time.wallMillis < horizon || text.time.wallMillis > (future ?? UInt64.max)
        else { return false }
        try delete(key, in: tables.evidence)
        return true
    }

    /// Deletes what has expired of one mark; false where nothing has.
    fileprivate func expire(
        _ key: [UInt8],
        before horizon: UInt64,
        _ tables: StateTables,
        _ removedMillis: (PastSuppression, [Proof]) -> UInt64?
    ) throws(StorageError) -> Bool {
        let past: [PastSuppression] = try rows(of: key, in: tables.history, PastSuppression.init)
        let proofs: [Proof] = try rows(of: key, in: tables.evidence, Proof.init)
        var buffer: Unsealed = Unsealed()
        guard !past.isEmpty || !proofs.isEmpty,
            case .intact = try read(key, in: tables.marks, into: &buffer),
            let mark = decodedMark(buffer)
        else { return false }
        let old: [Proof] = proofs.filter { $0.millis < horizon }
        var isAnyGone: Bool = false
        for one in past {
            let ends: [UInt64] = [
                past.lifted(one), min(one.suppression.expiresSeconds, .max / 1_000) * 1_000,
                mark.covers(one.suppression.dot) ? removedMillis(one, old) ?? 0 : 0,
            ]
            guard ends.contains(where: { $0 > 1 && $0 < horizon }) else { continue }
            try delete(key + one.suppression.dot.key, in: tables.history)
            try noteExpired(one.suppression, tables)
            if !mark.suppressions.contains(where: { $0.dot == one.suppression.dot }) {
                try delete(one.suppression.eventKey(one.key.person.tenant), in: tables.events)
            }
            isAnyGone = true
        }
        let stops: [UInt64] = (mark.suppressions + past.map(\.suppression))
            .filter { $0.source != .imported && $0.expiresSeconds == 0 }.map(\.time.wallMillis)
        let last: UInt64 = (stops + proofs.map(\.millis)).filter { $0 < horizon }.max() ?? 0
        for one in proofs where one.millis > 0 && one.millis < last {
            try delete(key + one.dot.key, in: tables.evidence)
            isAnyGone = true
        }
        return isAnyGone
    }

    /// The rows under a mark's key and a dot that can be read.
    func rows<Row>(
        of key: [UInt8],
        keyBytes: Int = Proof.keyBytes,
        in table: Table,
        _ row: (Unsealed) -> Row?
    ) throws(StorageError) -> [Row] {
        var rows: [Row] = []
        var buffer: Unsealed = Unsealed()
        var from: [UInt8] = key + [0]
        while let next = try firstKey(from: from, in: table), next.starts(with: key) {
            from = next + [0]
            guard next.count == keyBytes,
                case .intact = try read(next, in: table, into: &buffer), let one = row(buffer)
            else { continue }
            rows.append(one)
        }
        return rows
    }
}

extension Store {
    /// Deletes what has expired, when nothing else is due; nothing answers.
    public func expire(_ expiry: Expiry) { handover.ask(.expire(expiry)) }
}
