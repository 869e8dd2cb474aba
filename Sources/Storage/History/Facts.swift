// The history as facts: what, once written, is never other, for whoever seals it.
//
//     marks, history     a suppression: the same bytes in both, and on every node
//     evidence, trail    a consent or an act whose time is known: the same on every node
//     rows of both       each once more as it lies there, which holds for this node alone
//     marks as they are  never sealed: they tell whether what left a mark was replaced or lifted
//
// Marks are read first: a suppression only ever moves from there to `history`, so pages of several
// snapshots miss none (Docs/decisions/0032).

internal import Suppression

/// One thing that must not change.
public struct Fact: Equatable, Sendable {
    /// What it is; numbers as in a ledger.
    public enum Kind: UInt8, Sendable {
        /// A suppression.
        case suppression = 1
        /// One that an import brought.
        case imported = 2
        /// A consent, or an act of an admin.
        case dated = 3
        /// This node's row of a suppression that its mark names no more.
        case pastRow = 4
        /// The same of one that an import brought.
        case importedRow = 5
        /// This node's row of a consent or an act.
        case datedRow = 6
        /// What cannot be read.
        case damaged = 7
        /// Not to be sealed: this node's mark has that suppression now.
        case standing = 8
        /// Not to be sealed: this node's mark has lifted all up to that dot.
        case covered = 9

        /// Whether other nodes may have it otherwise.
        public var isOwn: Bool { rawValue >= Kind.pastRow.rawValue }
    }

    /// What it is.
    public let kind: Kind
    /// Mark key and dot, 57 bytes.
    public let place: [UInt8]
    /// Of what is dated, in milliseconds since 1970; else 0.
    public let millis: UInt64
    /// All that it says besides.
    public let content: [UInt8]
}

extension Fact {
    fileprivate init(_ key: ArraySlice<UInt8>, _ suppression: SuppressingDot) {
        var content: [UInt8] = []
        content.append(bigEndian: suppression.time.raw)
        content.append(suppression.storedSource.raw)
        content.append(bigEndian: suppression.evidence)
        content.append(bigEndian: suppression.expiresSeconds)
        if suppression.keepsWriteTime { content.append(bigEndian: suppression.repeatsSinceMillis) }
        self.init(
            kind: suppression.source == .imported ? .imported : .suppression,
            place: Array(key.prefix(MarkKey.encodedBytes)) + suppression.dot.key,
            millis: 0,
            content: content
        )
    }

    fileprivate init(damaged key: [UInt8]) {
        let padded = key + [UInt8](repeating: 0, count: Proof.keyBytes)
        self.init(
            kind: .damaged,
            place: Array(padded.prefix(Proof.keyBytes)),
            millis: 0,
            content: []
        )
    }

    /// How a mark is now.
    fileprivate static func state(of mark: Mark, under key: MarkKey) -> [Fact] {
        var bytes: [UInt8] = []
        key.encode(into: &bytes)
        let standing: [Fact] = mark.suppressions.map {
            Fact(kind: .standing, place: bytes + $0.dot.key, millis: 0, content: [])
        }
        let covered: [Fact] = mark.covered.map {
            Fact(kind: .covered, place: bytes + $0.key, millis: 0, content: [])
        }
        return standing + covered
    }

    /// What a row of one of the three tables says; nil where no version could have written it.
    fileprivate static func all(in row: Unsealed, of table: CopiedTable) -> [Fact]? {
        let key = row.bytes[..<row.keyCount]
        if table == .marks {
            guard key.count == MarkKey.encodedBytes else { return nil }
            return decodedMark(row)?.suppressions
                .filter { $0.kind == SuppressingDot.currentKind }.map { Fact(key, $0) }
        }
        // A reference may change, and is no history.
        guard key.count == Proof.keyBytes else { return table == .evidence ? [] : nil }
        if table == .history, !key.starts(with: Act.prefix) {
            guard let past = PastSuppression(row)?.suppression else { return nil }
            let kind: Kind = past.source == .imported ? .importedRow : .pastRow
            return [
                Fact(key, past), Fact(kind: kind, place: Array(key), millis: 0, content: row.value),
            ]
        }
        let millis: UInt64 = row.value.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        let kinds: [Kind] = millis > 0 ? [.dated, .datedRow] : [.datedRow]
        return kinds.map { Fact(kind: $0, place: Array(key), millis: millis, content: row.value) }
    }
}

extension ReadTransaction {
    /// The facts of some rows behind a place, and where to go on; nil at the end.
    ///
    /// A place is the number of a table and a key in it; the first one is empty.
    public func facts(
        after place: [UInt8],
        limit: Int
    ) throws(StorageError) -> (facts: [Fact], next: [UInt8]?) {
        let order: [CopiedTable] = [.marks, .history, .evidence]
        let number: UInt8 = place.first ?? 0
        guard Int(number) < order.count else { return ([], nil) }
        let table = order[Int(number)]
        var facts: [Fact] = []
        var next: [UInt8]? = Int(number) + 1 < order.count ? [number + 1] : nil
        var count = 0
        var buffer = Unsealed()
        _ = try walk(table.path, after: Array(place.dropFirst())) { key, value in
            var found: [Fact]?
            do throws(DecodeError) {
                try buffer.open(key: key, value: value)
                found = Fact.all(in: buffer, of: table)
            } catch { found = nil }
            let bytes = key.copied
            facts += found ?? [Fact(damaged: bytes)]
            count += 1
            if count >= limit { next = [number] + bytes }
            return count < limit
        }
        return (try states(beside: facts) + facts, next)
    }

    /// The marks that have past rows among these facts, and all marks of who was ever erased.
    private func states(beside facts: [Fact]) throws(StorageError) -> [Fact] {
        var states: [Fact] = []
        var last: MarkKey?
        for fact in facts {
            var cursor = ByteCursor()
            let key: MarkKey
            do { key = try MarkKey(fact.place.span, at: &cursor) } catch { continue }
            let isPast = fact.kind == .pastRow || fact.kind == .importedRow
            guard key != last, isPast || key.reason == .erasure else { continue }
            last = key
            try forEachMark(of: key.person) { other, mark in
                guard let mark, other == key || key.reason == .erasure else { return }
                states += Fact.state(of: mark, under: other)
            }
        }
        return states
    }
}
