// Makes a lookup table from keys and values (LookupTable.swift has the layout).
//
// The salt is derived from the set of keys. The same rows therefore give the same version in any
// order, spelling or encoding, and every change of the keys changes every hash.

import Suppression

/// Why a row cannot be added to a table; no text repeats a key or a value.
public enum TableFault: Error, Equatable, CustomStringConvertible {
    /// The key is not an address or a domain.
    case invalidKey(TableKeys)
    /// The key or the value is too long.
    case tooLong
    /// The key or the value contains a control character.
    case control
    /// An earlier line gives the same key another value.
    case conflict(line: Int)
    /// The version's tables have too many keys or bytes.
    case full

    /// What is wrong, and what to do.
    public var description: String {
        switch self {
        case .invalidKey(.domain):
            "the key is not a domain; write one such as example.com, without wildcards"
        case .invalidKey: "the key is not a valid e-mail address"
        case .tooLong:
            "a key can have \(Limits.tableKeyBytes) bytes, and a value \(Limits.tableValueBytes)"
        case .control: "the row contains a control character; save the file as UTF-8 text"
        case .conflict(let line): "line \(line) has the same key with another value; keep one"
        case .full:
            "the tables of a version can have \(Limits.tableKeysCount) keys and "
                + "\(Limits.tablesBytes >> 20) MiB in all; remove rows or shorten the values"
        }
    }
}

/// Collects the rows of one table.
public struct TableBuilder {
    private let name: String
    private let keys: TableKeys
    private let hasValues: Bool
    /// What the version's earlier tables have left.
    private let room: (keysCount: Int, bytes: Int)
    private var rows: [[UInt8]: (line: Int, value: Int)] = [:]
    /// The distinct values, each with its number.
    private var values: [[UInt8]: Int] = [:]
    private var valuesBytes: Int = 0

    /// Begins a table that shares its version's limits with `others`.
    public init(name: String, keys: TableKeys, hasValues: Bool, after others: [LookupTable] = []) {
        self.name = name
        self.keys = keys
        self.hasValues = hasValues
        room = (
            others.reduce(Limits.tableKeysCount) { $0 - $1.keysCount },
            others.reduce(Limits.tablesBytes) { $0 - $1.entry.bytesCount }
        )
    }

    /// Adds a row, unless an earlier one has the same key and value.
    public mutating func add(key: [UInt8], value: [UInt8], line: Int) throws(TableFault) {
        guard key.count <= Limits.tableKeyBytes, value.count <= Limits.tableValueBytes else {
            throw .tooLong
        }
        guard !TableBuilder.hasControl(value), keys != .text || !TableBuilder.hasControl(key) else {
            throw .control
        }
        guard let canonical = keys.canonical(key.span),
            keys != .domain || TableBuilder.isDomain(key, canonical)
        else { throw .invalidKey(keys) }
        var number: Int = 0
        if hasValues {
            number = values[value] ?? values.count
            if values.updateValue(number, forKey: value) == nil { valuesBytes += 2 + value.count }
        }
        if let earlier = rows[canonical] {
            guard earlier.value == number else { throw .conflict(line: earlier.line) }
            return
        }
        rows[canonical] = (line, number)
        let slotsBytes: Int = (homesCount + Limits.tableProbesCount) * (hasValues ? 12 : 8)
        guard rows.count <= room.keysCount,
            LookupTable.headerBytes + slotsBytes + valuesBytes <= room.bytes
        else { throw .full }
    }

    private static func hasControl(_ text: [UInt8]) -> Bool {
        text.contains { $0 < 0x20 && $0 != 0x09 && $0 != 0x0A || $0 == 0x7F }
    }

    /// Whether a row names a domain, as `example.com` or `@example.com`, and not one mailbox.
    private static func isDomain(_ key: [UInt8], _ canonical: [UInt8]) -> Bool {
        !key.dropFirst().contains(UInt8(ascii: "@")) && canonical.contains(UInt8(ascii: "."))
    }

    /// Five slots for four keys, which keeps a key within a few slots of its home.
    private var homesCount: Int { rows.count + rows.count / 4 + 1 }

    /// The finished table.
    public func table() throws(LoadError) -> LookupTable {
        var salt: (UInt64, UInt64) = (0, 0)
        let other: SipHash = SipHash(k0: 0, k1: 1)
        for key in rows.keys {
            salt.0 &+= SipHash.checksum.hash(key.span)
            salt.1 &+= other.hash(key.span)
        }
        for attempt in 0..<Limits.tableSaltsCount {
            guard let bytes = bytes(salt.0, salt.1 &+ UInt64(attempt)) else { continue }
            let entry: TableEntry = TableEntry(name: name, keys: keys, bytes: bytes[...])
            return try LookupTable(entry, in: bytes, at: 0)
        }
        throw .artifact("the keys of its table \(name) cannot be hashed apart")
    }

    /// The table's bytes; nil if two keys collide under this salt, or one is far from its home.
    private func bytes(_ k0: UInt64, _ k1: UInt64) -> [UInt8]? {
        let hasher: SipHash = SipHash(k0: k0, k1: k1)
        var hashed: [(hash: UInt64, value: Int)] = []
        hashed.reserveCapacity(rows.count)
        for (key, row) in rows {
            hashed.append((min(hasher.hash(key.span), LookupTable.gap - 1), row.value))
        }
        hashed.sort { $0.hash < $1.hash }
        // The first value is the empty one, so that a table without rows still has values.
        var heap: [UInt8] = hasValues ? [0, 0] : []
        var places: [UInt32] = Array(repeating: 0, count: max(values.count, 1))
        for (value, number) in values.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            places[number] = UInt32(heap.count)
            heap += [UInt8(value.count & 0xFF), UInt8(value.count >> 8)] + value
        }
        let most: Int = homesCount + Limits.tableProbesCount
        var slots: [UInt64] = Array(repeating: LookupTable.gap, count: most)
        var offsets: [UInt32] = Array(repeating: 0, count: most)
        var next: Int = 0
        for (hash, value) in hashed {
            let home: Int = LookupTable.home(of: hash, among: homesCount)
            let slot: Int = max(home, next)
            guard slot - home < Limits.tableProbesCount, next == 0 || slots[next - 1] != hash
            else { return nil }
            (slots[slot], offsets[slot], next) = (
                hash.littleEndian, places[value].littleEndian, slot + 1
            )
        }
        let count: Int = max(next, homesCount)
        let sizes: [UInt32] = [rows.count, homesCount, count, heap.count].map {
            UInt32($0).littleEndian
        }
        var out: [UInt8] = unsafe [k0.littleEndian, k1.littleEndian].withUnsafeBytes {
            unsafe Array($0)
        }
        unsafe sizes.withUnsafeBytes { unsafe out.append(contentsOf: $0) }
        unsafe slots[..<count].withUnsafeBytes { unsafe out.append(contentsOf: $0) }
        if hasValues {
            unsafe offsets[..<count].withUnsafeBytes { unsafe out.append(contentsOf: $0) }
        }
        return out + heap
    }
}
