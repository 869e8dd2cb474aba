// A data directory that begins with rows of another one: what a restore makes.
//
//     begin ──► `filling` is written     a start refuses the directory
//     put, put, ...                      rows in the order of their tables, appended densely; those
//                                        of a second source are merged with what is there
//     finish ──► every mark is read back, its checksum compared; digest and key are written, and
//                `filling` goes, all in one transaction
//
// The directory is a new node's: its id is random, it remembers no life, vote or request of the one
// that the rows come from. Nothing passes through a log, for nobody waits and nothing else writes;
// a crash leaves a directory that no node will open.

public import Suppression

/// An empty directory on its way to a whole one.
public struct Refill {
    private struct Row {
        let table: CopiedTable
        let key: Range<Int>
        let value: Range<Int>
    }

    private let opening: Opening
    private let format: UInt64
    private var bytes: [UInt8] = []
    private var rows: [Row] = []
    /// The highest key of each table so far: LMDB fills pages densely where keys only rise.
    private var highest: [CopiedTable: [UInt8]] = [:]

    /// The new node.
    public var nodeID: NodeID { opening.nodeID }
    /// The life that fills the directory; the first start begins another.
    public var epoch: Epoch { opening.epoch }

    /// Begins in an empty directory, or one that does not exist.
    ///
    /// - Throws: `.unsupported` when it holds data already; nothing of them is touched.
    public init(directory: String, options: StoreOptions = StoreOptions()) throws(StorageError) {
        for name in [Opening.stateFile, Opening.logFile]
        where isThere(directory + "/" + name) {
            throw .unsupported("\(directory) holds data already: name an empty directory")
        }
        format = UInt64(options.format)
        opening = try Opening.begin(directory, options)
        let transaction = try WriteTransaction(opening.state.environment)
        let meta = opening.state.tables.meta
        try transaction.set(.filling, to: 1, in: meta)
        try transaction.set(.format, to: format, in: meta)
        try transaction.commit()
        try opening.log.write(format: format)
    }

    /// Adds a row; it is on the disk once `finish` returns.
    public mutating func put(
        _ table: CopiedTable,
        _ key: Span<UInt8>,
        _ value: Span<UInt8>
    ) throws(StorageError) {
        let start = bytes.count
        for i in key.indices { bytes.append(key[i]) }
        let middle = bytes.count
        for i in value.indices { bytes.append(value[i]) }
        rows.append(Row(table: table, key: start..<middle, value: middle..<bytes.count))
        if bytes.count >= Limits.refillBytes { try flush() }
    }

    /// Adds a register, and the write that leads to it.
    public mutating func put(_ register: Register, as dot: Dot) throws(StorageError) {
        var value: [UInt8] = []
        register.encode(into: &value)
        try put(.registers, register.name.span, value.span)
        var target: [UInt8] = []
        DotTarget.register(name: register.name).encode(into: &target)
        try put(.index, dot.key.span, target.span)
    }

    /// Enters the write of a register in the trail.
    public mutating func putAct(
        _ register: Register,
        as dot: Dot,
        atMillis millis: UInt64
    ) throws(StorageError) {
        let key: [UInt8] = Act.prefix + dot.key
        let value: [UInt8] = Act.row(of: register, atMillis: millis)
        try put(.history, key.span, value.span)
    }

    /// Counts the first writes of the life that fills the directory as held.
    public mutating func hold(through last: UInt64) throws(StorageError) {
        var key: [UInt8] = []
        key.append(bigEndian: nodeID.raw)
        key.append(bigEndian: epoch.raw)
        var value: [UInt8] = []
        value.append(bigEndian: UInt64(1))
        value.append(bigEndian: last)
        try put(.held, key.span, value.span)
    }

    private mutating func flush() throws(StorageError) {
        guard !rows.isEmpty else { return }
        let transaction = try WriteTransaction(opening.state.environment)
        var record = Record()
        var buffer = Unsealed()
        for row in rows {
            let key = Array(bytes[row.key])
            record.begin { $0.append(contentsOf: key) }
            record.seal { $0.append(contentsOf: bytes[row.value]) }
            let isRising = highest[row.table].map { $0.lexicographicallyPrecedes(key) } ?? true
            let table = opening.state.tables[keyPath: row.table.path]
            if isRising {
                highest[row.table] = key
            } else if case .intact = try transaction.read(key, in: table, into: &buffer) {
                // Another source had it as well.
                let both = try row.table.joined(buffer, Array(bytes[row.value]))
                record.begin { $0.append(contentsOf: key) }
                record.seal { $0.append(contentsOf: both) }
            }
            try transaction.put(record, in: table, appending: isRising)
        }
        try transaction.commit()
        rows.removeAll(keepingCapacity: true)
        bytes.removeAll(keepingCapacity: true)
    }

    /// Reads every mark back, and lets the directory be opened.
    ///
    /// - Parameters:
    ///   - key: of the cluster that the rows come from.
    ///   - expected: what its marks amount to; anything else leaves the directory as it is,
    ///     unusable. Nil where several sources were merged, and nobody can know.
    ///   - recounts: also rebuilds the own counts and the event index, for a node that will run.
    /// - Returns: how many marks there are.
    /// - Throws: `.corrupt` for other marks than expected.
    public mutating func finish(
        _ key: SketchKey,
        expecting expected: MarkDigest?,
        recounts: Bool = false
    ) throws(StorageError) -> Int {
        try flush()
        var scan = MarkScan(filter: nil, key: key, verifies: true)
        let count: Int
        do {
            let snapshot = try Snapshot(opening.state.environment)
            _ = try scan.page(snapshot, opening.state.tables.marks)
            count = try snapshot.count(opening.state.tables.marks)
        }
        guard scan.digest == expected ?? scan.digest, scan.damagedCount == 0, scan.strangeCount == 0
        else {
            throw .corrupt("the restored records differ from those in the backup")
        }
        let meta = opening.state.tables.meta
        let erasure = try WriteTransaction(opening.state.environment)
        try erasure.eraseAll(opening.state.tables, isMerged: expected == nil)
        try erasure.commit()
        if recounts { try opening.state.recount() }
        let transaction = try WriteTransaction(opening.state.environment)
        try transaction.set(.sketchKey0, to: key.k0, in: meta)
        try transaction.set(.sketchKey1, to: key.k1, in: meta)
        try transaction.set(scan.digest, in: meta)
        try transaction.set(.joining, to: 0, in: meta)
        try transaction.delete(MetaName.filling.key, in: meta)
        try transaction.commit()
        return count
    }
}

extension CopiedTable {
    /// What two sources say under one key.
    func joined(
        _ stored: Unsealed,
        _ value: [UInt8]
    ) throws(StorageError) -> [UInt8] {
        var out: [UInt8] = []
        switch self {
        case .held:
            guard let (origin, ours) = decodedIntervals(stored),
                let (_, theirs) = decodedIntervals(try sibling(stored, value))
            else { throw .corrupt("the set of stored write IDs cannot be read") }
            var held = HeldSet()
            for interval in ours + theirs { held.insert(interval, of: origin) }
            for interval in held.entries.first?.intervals ?? [] {
                out.append(bigEndian: interval.first)
                out.append(bigEndian: interval.last)
            }
        case .marks:
            guard var mark = decodedMark(stored),
                let other = decodedMark(try sibling(stored, value))
            else { throw .corrupt("a suppression record cannot be read") }
            mark.merge(other)
            mark.encode(into: &out)
        case .registers:
            guard let ours = decodedRegister(stored),
                let theirs = decodedRegister(try sibling(stored, value))
            else { throw .corrupt("a replicated setting cannot be read") }
            (theirs.wins(over: ours) ? theirs : ours).encode(into: &out)
        case .index:
            // A list leads to all its marks, and who was led to one of them alone would take the
            // write for held without the others.
            if case .whole = DotTarget(stored) { return stored.value }
            return value
        case .history: return stored.value
        case .counts:
            let isHigher: Bool = CountValue(value).reported > CountValue(stored.value).reported
            return isHigher ? value : stored.value
        case .evidence:
            // Under a mark alone lies what the sender calls the person: the last word counts.
            guard stored.keyCount == MarkKey.encodedBytes, let ours = KeptRef(stored),
                let theirs = KeptRef(try sibling(stored, value)), theirs.wins(over: ours)
            else { return stored.value }
            return value
        }
        return out
    }

    /// Another value under the same key, as if it had been read.
    private func sibling(_ stored: Unsealed, _ value: [UInt8]) throws(StorageError) -> Unsealed {
        let key = Array(stored.bytes[..<stored.keyCount])
        let record = Record(key: key, value: value)
        var buffer = Unsealed()
        do {
            try buffer.open(key: key.span, value: Array(record.bytes[key.count...]).span)
        } catch { throw .corrupt("a value cannot be read") }
        return buffer
    }
}
