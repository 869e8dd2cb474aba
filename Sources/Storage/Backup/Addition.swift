// What a snapshot has beyond some writes, row by row: for a backup that adds to another one.
//
//     held - known ──index──► keys of marks ──► these marks as they are now, their evidence and
//                                               their history; and all registers, which are few
//
// The rows of `held` name the added writes and no others. So whoever merges such rows without those
// before them calls nothing held whose mark it lacks, and pulls the rest from who still has it.

public import Suppression

/// The writes of a snapshot that an earlier copy lacks, and the marks that they lead to.
public struct Addition: Sendable {
    fileprivate let writes: HeldSet
    /// Rising, each once.
    fileprivate let keys: [MarkKey]
    /// How many of these keys have a mark.
    public fileprivate(set) var marksCount = 0
    /// What those marks amount to.
    public fileprivate(set) var digest = MarkDigest()
    /// Counts of earlier days are left out.
    public var firstCountDay: UInt16 = 0
}

extension ReadTransaction {
    /// What this snapshot has beyond `known`.
    ///
    /// - Returns: nil where that is more than `mostCount` keys, or a write leads nowhere: then only
    ///   a copy of everything will do.
    public func addition(
        beyond known: HeldSet,
        mostCount: Int,
        _ sketchKey: SketchKey
    ) throws(StorageError) -> Addition? {
        let writes = try heldSet().subtracting(known)
        guard writes.count <= mostCount else { return nil }
        var keys: [MarkKey] = []
        var last: Dot?
        while let dot = writes.first(after: last) {
            last = dot
            switch try target(of: dot) {
            case .mark(let key): keys.append(key)
            case .register: break
            case .whole(let bytes):
                let change: Change
                do { change = try Change(decoding: bytes.span) } catch { return nil }
                // Nobody can tell any more which record it changed.
                if change.isErased { return nil }
                for n in 0..<change.markCount { keys.append(change.markKey(n)) }
                for entry in change.refs?.entries ?? [] { keys.append(entry.key) }
            case .damaged, nil: return nil
            }
            guard keys.count <= mostCount else { return nil }
        }
        var addition = Addition(writes: writes, keys: Set(keys).sorted())
        var buffer = Unsealed()
        for key in addition.keys where try isThere(key.bytes, in: .marks, &buffer) {
            let (record, hash) = (buffer.bytes, sketchKey.hash)
            addition.digest.toggle(
                MarkDigest.id(record: record.span, count: record.count, hash: hash)
            )
            addition.marksCount += 1
        }
        return addition
    }

    /// Calls `body` with each row of an addition, table by table, keys rising.
    public func forEachRow(
        of addition: Addition,
        _ body: (CopiedTable, _ key: [UInt8], _ value: [UInt8]) throws -> Void
    ) throws {
        for entry in addition.writes.entries {
            var (key, value) = ([UInt8](), [UInt8]())
            key.append(bigEndian: entry.origin.node.raw)
            key.append(bigEndian: entry.origin.epoch.raw)
            for interval in entry.intervals {
                value.append(bigEndian: interval.first)
                value.append(bigEndian: interval.last)
            }
            try body(.held, key, value)
        }
        for row in try rows(of: .registers, under: []) { try body(.registers, row.key, row.value) }
        var buffer = Unsealed()
        for key in addition.keys where try isThere(key.bytes, in: .marks, &buffer) {
            try body(.marks, key.bytes, buffer.value)
        }
        var last: Dot?
        while let dot = addition.writes.first(after: last) {
            last = dot
            if try isThere(dot.key, in: .index, &buffer) { try body(.index, dot.key, buffer.value) }
        }
        for table in [CopiedTable.evidence, .history] {
            // The trail lies ahead of everybody's history, and is as short as the registers.
            let trail = table == .history ? [Act.prefix] : []
            for prefix in trail + addition.keys.map(\.bytes) {
                for row in try rows(of: table, under: prefix) {
                    try body(table, row.key, row.value)
                }
            }
        }
        for row in try counts(from: addition.firstCountDay) {
            try body(.counts, row.key, row.value)
        }
    }

    /// The rows of `counts` from a day on; it skips each tenant's earlier counts unread.
    private func counts(from first: UInt16) throws(StorageError) -> [(key: [UInt8], value: [UInt8])]
    {
        var found: [(key: [UInt8], value: [UInt8])] = []
        var next: [UInt8]? = []
        while let start = next {
            next = nil
            _ = try forEachRow(of: .counts, after: start) { key, value in
                if let count = CountKey(decoding: key), count.day < first {
                    next = CountKey.start(of: count.tenant, day: first)
                    return false
                }
                let row = CountRow(key: key.copied, value: CountValue(value.copied).reported)
                if row.day ?? 0 >= first { found.append((row.key, value.copied)) }
                return true
            }
        }
        return found
    }

    private func isThere(
        _ key: [UInt8],
        in table: CopiedTable,
        _ buffer: inout Unsealed
    ) throws(StorageError) -> Bool {
        switch try read(key, in: tables[keyPath: table.path], into: &buffer) {
        case .intact: return true
        case .absent: return false
        case .damaged: throw .corrupt("a value of the table `\(table)` does not match its checksum")
        }
    }

    /// All rows whose key begins so.
    private func rows(
        of table: CopiedTable,
        under prefix: [UInt8]
    ) throws(StorageError) -> [(key: [UInt8], value: [UInt8])] {
        var found: [(key: [UInt8], value: [UInt8])] = []
        var buffer = Unsealed()
        if !prefix.isEmpty, try isThere(prefix, in: table, &buffer) {
            found.append((prefix, buffer.value))
        }
        _ = try forEachRow(of: table, after: prefix) { key, value in
            let bytes = key.copied
            guard bytes.starts(with: prefix) else { return false }
            found.append((bytes, value.copied))
            return true
        }
        return found
    }
}

extension MarkKey {
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }
}
