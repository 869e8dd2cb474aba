// Joins suppression records with a list of addresses, in memory that does not depend on either.
//
//     records ──► sorted by hash ──┐
//                                  ├──► rows ──► sorted by their place in the list ──► CSV
//     list ─────► sorted by hash ──┘
//
// An address is looked up under its own hash and under its domain's. The lookup of its own hash
// meets every earlier row of that recipient, so it is the one that notices a repeated spelling.

import CommandSupport
import Suppression

/// Takes the records and the addresses, and then writes a row for each pair.
struct AddressJoin {
    /// What the join has found.
    struct Counts {
        /// Suppressed hashes, with those of domains.
        var hashes: Int = 0
        var recipients: Int = 0
        var matchedRecipients: Int = 0
        var rows: Int = 0
        var bracketedRows: Int = 0
        /// Rows for a second reading of an ambiguous address.
        var respelledRows: Int = 0
    }

    /// The bits of an entry's first byte.
    private enum Flag {
        static let domainRule: UInt8 = 1
        static let respelled: UInt8 = 2
        static let bracketed: UInt8 = 4
        static let hasDomainHash: UInt8 = 8
        /// Instead of a row: the address came earlier in the list too.
        static let repeated: UInt8 = 16
    }

    /// Bytes of output that are written at once.
    private static let outputBytes: Int = 256 << 10

    /// By hash: flags u8 | length u32 | overridden fields | fields.
    private var records: SortedSpool = SortedSpool()
    /// By hash: flags u8 | place in the list u64 | number of the hash, from 1, u32 | address.
    private var lookups: SortedSpool = SortedSpool()
    /// By place in the list and number of the hash: flags u8 | length u32 | overridden | row.
    ///
    /// The number 0 has what decides about those rows: a repetition, or a domain rule's fields.
    private var rows: SortedSpool = SortedSpool()
    private(set) var addressCount: Int = 0
    private(set) var counts: Counts = Counts()

    /// Adds a record.
    ///
    /// - Parameters:
    ///   - hash: of its recipient or domain.
    ///   - fields: what follows the address in its row.
    ///   - overridden: of an exception, how the fields of a record that it overrides begin.
    ///   - isDomainRule: the record names a domain.
    mutating func add(hash: UInt128, fields: [UInt8], overridden: [UInt8], isDomainRule: Bool) {
        records.add(key: hash, atMost: 5 + overridden.count + fields.count) { out in
            out.put(byte: isDomainRule ? Flag.domainRule : 0)
            out.put(littleEndian: UInt32(overridden.count))
            out.put(overridden.span)
            out.put(fields.span)
        }
    }

    /// Adds the list's next address; its own hash is the first.
    mutating func add(address: String, hashes: [String], isRespelled: Bool) {
        let flags: UInt8 =
            (isRespelled ? Flag.respelled : 0) | (hashes.count > 1 ? Flag.hasDomainHash : 0)
            | (CSVText.isFormula(address) ? Flag.bracketed : 0)
        let field: String = CSVText.address(address)
        let place: UInt64 = UInt64(addressCount)
        addressCount += 1
        for (number, text) in hashes.enumerated() {
            guard let hash = UInt128(hash: text.utf8.span) else { continue }
            lookups.add(key: hash, atMost: 13 + field.utf8.count) { out in
                out.put(byte: flags)
                out.put(littleEndian: place)
                out.put(littleEndian: UInt32(number + 1))
                out.put(field.utf8.span)
            }
        }
    }

    /// Passes the rows to `write`, in the order of the list.
    mutating func finish(_ write: ([UInt8]) throws(Failure) -> Void) throws(Failure) {
        try match()
        var sorted: SortedEntries = rows.finish()
        var text: [UInt8] = []
        var (place, isRepeated): (UInt128, Bool) = (0, false)
        var rules: [[UInt8]] = []
        while let key = try sorted.next() {
            if key >> 64 != place {
                (place, isRepeated) = (key >> 64, false)
                if !rules.isEmpty { rules = [] }
            }
            sorted.withEntry { entry in
                if entry[0] & Flag.repeated != 0 { isRepeated = true }
                if isRepeated { return }
                let start: Int = 5 + Int(entry.number(at: 1) as UInt32)
                let row: Span<UInt8> = entry.extracting(start..<entry.count)
                if key == place << 64 { return rules.append([UInt8](row)) }
                if start > 5 {
                    // A domain rule's row is imported into the recipient's own record. No
                    // exception applies to the rule, so none may apply to that record.
                    let overridden: [UInt8] = [UInt8](entry.extracting(5..<start))
                    if rules.contains(where: { $0.starts(with: overridden) }) { return }
                }
                text.append(row)
                counts.rows += 1
                if entry[0] & Flag.bracketed != 0 { counts.bracketedRows += 1 }
                if entry[0] & Flag.respelled != 0 { counts.respelledRows += 1 }
            }
            guard text.count >= Self.outputBytes else { continue }
            try write(text)
            text.removeAll(keepingCapacity: true)
        }
        try write(text)
    }

    /// Walks through the records and the lookups, one hash at a time.
    private mutating func match() throws(Failure) {
        var (stored, wanted): (SortedEntries, SortedEntries) = (records.finish(), lookups.finish())
        var (storedHash, wantedHash): (UInt128?, UInt128?) = (try stored.next(), try wanted.next())
        var bytes: [UInt8] = []
        var places: [Range<Int>] = []
        var spellings: Spellings = Spellings()
        while let either = storedHash ?? wantedHash {
            let hash: UInt128 = min(either, wantedHash ?? either)
            bytes.removeAll(keepingCapacity: true)
            places.removeAll(keepingCapacity: true)
            spellings.removeAll()
            while storedHash == hash {
                stored.withEntry { record in
                    places.append(bytes.count..<bytes.count + record.count)
                    bytes.append(record)
                }
                storedHash = try stored.next()
            }
            if !places.isEmpty { counts.hashes += 1 }
            if !places.isEmpty, places.allSatisfy({ bytes[$0.lowerBound] != Flag.domainRule }) {
                counts.recipients += 1
                if wantedHash == hash { counts.matchedRecipients += 1 }
            }
            while wantedHash == hash {
                wanted.withEntry { addRows(of: $0, bytes.span, places, &spellings) }
                wantedHash = try wanted.next()
            }
        }
    }

    /// Adds the rows of one lookup, whose hash has the records at `places`.
    private mutating func addRows(
        of lookup: Span<UInt8>,
        _ bytes: Span<UInt8>,
        _ places: [Range<Int>],
        _ spellings: inout Spellings
    ) {
        let flags: UInt8 = lookup[0]
        let key: UInt128 = UInt128(lookup.number(at: 1) as UInt64) << 64
        let number: UInt32 = lookup.number(at: 9)
        let address: Span<UInt8> = lookup.extracting(13..<lookup.count)
        if number == 1, !spellings.insert(address) {
            guard flags & Flag.hasDomainHash != 0 else { return }
            return rows.add(key: key, atMost: 1) { $0.put(byte: Flag.repeated) }
        }
        for place in places {
            let record: Span<UInt8> = bytes.extracting(place)
            let start: Int = 5 + Int(record.number(at: 1) as UInt32)
            rows.add(key: key | UInt128(number), atMost: record.count + address.count) { out in
                out.put(byte: flags)
                out.put(record.extracting(1..<start))
                out.put(address)
                out.put(record.extracting(start..<record.count))
            }
            if number > 1 { rows.add(key: key, atMost: record.count) { $0.put(record) } }
        }
    }
}

/// The spellings of one recipient, of which there is usually one.
private struct Spellings {
    private var first: [UInt8] = []
    private var all: Set<String> = []

    mutating func removeAll() {
        first.removeAll(keepingCapacity: true)
        if !all.isEmpty { all = [] }
    }

    /// False if it was there already.
    mutating func insert(_ address: Span<UInt8>) -> Bool {
        guard !first.isEmpty else {
            first.append(address)
            return true
        }
        if all.isEmpty { all = [String(decoding: first, as: UTF8.self)] }
        return all.insert(String(decoding: [UInt8](address), as: UTF8.self)).inserted
    }
}
