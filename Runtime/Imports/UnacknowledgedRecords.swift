// The records that an import has counted as new, and that the view may not show yet.
//
// Every row of an import passes through here. A `Set` would hash each key three times, which costs
// a quarter of the import's time. Digests are random already, so a multiplication picks the bucket.

import Suppression

/// A set of records that forgets them in the order of the import's parts.
struct UnacknowledgedRecords {
    private struct Entry {
        let key: MarkKey
        let part: UInt32
        /// The number of the previous entry in the same bucket.
        let previous: Int
    }

    /// 8,192 buckets: twice the rows that an import has on their way.
    private static let bucketBits: Int = 13

    /// Random, because an export can name any digests.
    private let multiplier: UInt64 = .random(in: .min ... .max) | 1
    /// The number of each bucket's newest entry; numbers below `firstNumber` are forgotten.
    private var newest: [Int] = Array(repeating: -1, count: 1 << bucketBits)
    private var entries: [Entry] = []
    private var firstNumber: Int = 0

    /// Adds a record of the newest part; false if the set has it already.
    mutating func insert(_ key: MarkKey, part: UInt32) -> Bool {
        let bucket: Int = Int((key.person.recipient.low &* multiplier) >> (64 - Self.bucketBits))
        var number: Int = newest[bucket]
        while number >= firstNumber {
            let entry: Entry = entries[number - firstNumber]
            if entry.key == key { return false }
            number = entry.previous
        }
        entries.append(Entry(key: key, part: part, previous: newest[bucket]))
        newest[bucket] = firstNumber + entries.count - 1
        return true
    }

    /// Forgets the records of all earlier parts.
    mutating func forget(before part: UInt32) {
        let count: Int = entries.firstIndex { $0.part >= part } ?? entries.count
        entries.removeFirst(count)
        firstNumber += count
    }
}
