// A read-only table that a function can query: salted hashes of its keys, and optional values.
//
//     salt 16 B | keys u32 | homes u32 | slots u32 | bytes of values u32
//     slots × hash u64        ascending, with gaps of all ones
//     slots × offset u32      only with values: the position of each key's value
//     values                  each: length u16 | UTF-8
//
// Numbers are little-endian. A hash h belongs in slot h × homes / 2^64, or in the next free slot,
// so a lookup is one SipHash and usually one cache line. A lookup checks its own bounds, which
// makes any bytes of the right size safe to query.
//
// A table is a range of its artifact's bytes, which the node verifies once and keeps in memory for
// all threads. It is not a view of the file, where damage would change answers.

import Address
import Suppression

/// What the keys of a table are, and so how they are compared.
public enum TableKeys: String, CaseIterable, Sendable {
    /// Compared byte for byte.
    case text
    /// Compared in the canonical form that checks use.
    case address
    /// Compared as the domain of such an address.
    case domain

    /// The form in which a key is hashed; nil if it is not valid.
    ///
    /// In a table of domains, an address stands for its domain.
    func canonical(_ key: Span<UInt8>) -> [UInt8]? {
        var text: [UInt8] = unsafe key.withUnsafeBufferPointer { unsafe Array($0) }
        guard self != .text else { return text }
        let sign: UInt8 = UInt8(ascii: "@")
        if self == .domain {
            let start: Int = text.lastIndex(of: sign).map { $0 + 1 } ?? 0
            text = [UInt8(ascii: "a"), sign] + text[start...].drop { $0 == 0x20 }
        }
        var address = CanonicalAddress()
        do { try address.read(text.span) } catch { return nil }
        return self == .domain ? Array(address.copy().dropFirst(2)) : address.copy()
    }

    /// The part of a key that can be hashed as it is; nil if the key must be normalised first.
    ///
    /// A key of these characters is either canonical or invalid, and no table has an invalid key.
    @inline(__always)
    fileprivate func plainPart(of key: Span<UInt8>) -> Range<Int>? {
        guard self != .text else { return 0..<key.count }
        var (isPlain, start): (Bool, Int) = (true, 0)
        for at in key.indices {
            let byte: UInt8 = key[at]
            // `!` to `~`, without capitals, quotes and brackets.
            let allowed: UInt64 = byte < 0x40 ? 0xAFFF_FFFA_0000_0000 : 0x7FFF_FFFF_C000_0001
            if allowed &>> UInt64(byte & 0x3F) & 1 == 0 || byte >= 0x80 { isPlain = false }
            if byte == UInt8(ascii: "@") { start = at + 1 }
        }
        guard isPlain, key.isEmpty || key[key.count - 1] != UInt8(ascii: ".") else { return nil }
        return (self == .domain ? start : 0)..<key.count
    }
}

/// One table of a function's version; all threads share it.
public final class LookupTable: Sendable {
    static let headerBytes: Int = 32
    /// The hash in a slot without a key.
    static let gap: UInt64 = .max

    /// Its line in the manifest.
    public let entry: TableEntry
    /// The number of its keys.
    public let keysCount: Int
    /// Whether its keys have values.
    let hasValues: Bool
    private let name: [UInt8]
    private let keys: TableKeys
    private let file: [UInt8]
    private let start: Int
    private let hasher: SipHash
    private let homesCount: Int
    private let slotsCount: Int
    private let values: Range<Int>

    /// Takes the table that begins at `start` of a file, whose digest the caller has compared.
    init(_ entry: TableEntry, in file: [UInt8], at start: Int) throws(LoadError) {
        let damaged: LoadError = .artifact("its table \(entry.name) is malformed")
        guard entry.bytesCount >= LookupTable.headerBytes, entry.bytesCount <= file.count - start
        else { throw damaged }
        func number(_ offset: Int, _ count: Int) -> UInt64 {
            (0..<count).reduce(0) { $0 | UInt64(file[start + offset + $1]) << UInt64(8 * $1) }
        }
        let (slots, valuesBytes): (Int, Int) = (Int(number(24, 4)), Int(number(28, 4)))
        let valuesStart: Int = LookupTable.headerBytes + slots * (valuesBytes > 0 ? 12 : 8)
        guard valuesStart + valuesBytes == entry.bytesCount, number(20, 4) <= number(24, 4)
        else { throw damaged }
        hasher = SipHash(k0: number(0, 8), k1: number(8, 8))
        keysCount = Int(number(16, 4))
        homesCount = Int(number(20, 4))
        slotsCount = slots
        hasValues = valuesBytes > 0
        values = start + valuesStart..<start + entry.bytesCount
        name = Array(entry.name.utf8)
        keys = entry.keys
        self.entry = entry
        self.file = file
        self.start = start
    }

    /// Its bytes in an artifact.
    var bytes: ArraySlice<UInt8> { file[start..<values.upperBound] }

    /// The first slot in which a hash may be.
    @inline(__always)
    static func home(of hash: UInt64, among homesCount: Int) -> Int {
        Int(truncatingIfNeeded: hash.multipliedFullWidth(by: UInt64(homesCount)).high)
    }

    func isNamed(_ other: Span<UInt8>) -> Bool {
        guard other.count == name.count else { return false }
        for at in other.indices where other[at] != name[at] { return false }
        return true
    }

    /// The slot of a key in any spelling; nil if the table lacks it.
    ///
    /// Allocates nothing for text, or for a lower-case ASCII address such as a check passes.
    func slot(of key: Span<UInt8>) -> Int? {
        guard key.count <= Limits.tableKeyBytes else { return nil }
        if let part = keys.plainPart(of: key) { return slot(hash: hasher.hash(key, in: part)) }
        guard let canonical = keys.canonical(key) else { return nil }
        return slot(hash: hasher.hash(canonical.span))
    }

    private func slot(hash: UInt64) -> Int? {
        let wanted: UInt64 = min(hash, LookupTable.gap - 1)
        let home: Int = LookupTable.home(of: wanted, among: homesCount)
        for slot in home..<min(home + Limits.tableProbesCount, slotsCount) {
            let offset: Int = start + LookupTable.headerBytes + 8 * slot
            // `init` has checked that all slots are inside the file.
            let found: UInt64 = unsafe file.withUnsafeBytes {
                unsafe $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self).littleEndian
            }
            if found >= wanted { return found == wanted ? slot : nil }
        }
        return nil
    }

    /// The value in a slot; nil if the table has no values, or is malformed.
    func value(in slot: Int) -> ArraySlice<UInt8>? {
        guard hasValues else { return nil }
        let entry: Int = start + LookupTable.headerBytes + 8 * slotsCount + 4 * slot
        let at: Int = (0..<4).reduce(values.lowerBound) { $0 + Int(file[entry + $1]) << (8 * $1) }
        guard at + 2 <= values.upperBound else { return nil }
        let count: Int = Int(file[at]) | Int(file[at + 1]) << 8
        guard count <= Limits.tableValueBytes, at + 2 + count <= values.upperBound else {
            return nil
        }
        return file[at + 2..<at + 2 + count]
    }
}
