// A dictionary by recipient, for the tables that every check on a cache node reads.
//
// A recipient hash is evenly distributed already. Swift's `Dictionary` would hash it again with
// SipHash and copy the value out, which cost a fifth of a cached check over RESP.
//
// Keys and values are dense arrays. `slots` is an index into them with linear probing, at most half
// full; a removal shifts later slots back, so there are no tombstones.

import Suppression

/// A hash table that maps each recipient to a value.
struct PersonTable<Value: Sendable>: Sendable {
    /// The recipients, in no particular order.
    private(set) var keys: [Person] = []
    /// One value for each key, at the same index.
    private(set) var values: [Value] = []
    /// The hash index: each slot holds a position in `keys` plus one, or 0 if it is free.
    ///
    /// The number of slots is a power of two.
    private var slots: [UInt32] = Array(repeating: 0, count: 16)
    /// A placeholder that the table stores while a caller modifies a value, to avoid a
    /// copy-on-write of the value's arrays.
    private let vacant: Value

    init(vacant: Value) { self.vacant = vacant }

    var count: Int { keys.count }

    var isEmpty: Bool { keys.isEmpty }

    /// The position of a recipient in `values`; valid until the next removal.
    @inline(__always)
    func position(of person: Person) -> Int? {
        guard !keys.isEmpty else { return nil }
        let found: UInt32 = slots[slot(of: person)]
        return found == 0 ? nil : Int(found) - 1
    }

    subscript(person: Person) -> Value? {
        get { position(of: person).map { values[$0] } }
        _modify {
            let at: Int? = position(of: person)
            var value: Value? = nil
            if let at {
                value = values[at]
                values[at] = vacant
            }
            defer { store(value, of: person, at: at) }
            yield &value
        }
    }

    private mutating func store(_ value: Value?, of person: Person, at position: Int?) {
        guard let value else {
            if let position { remove(at: position) }
            return
        }
        if let position { return values[position] = value }
        if (keys.count + 1) * 2 > slots.count {
            slots = Array(repeating: 0, count: slots.count * 2)
            for at in keys.indices { slots[slot(of: keys[at])] = UInt32(at + 1) }
        }
        slots[slot(of: person)] = UInt32(keys.count + 1)
        keys.append(person)
        values.append(value)
    }

    private mutating func remove(at position: Int) {
        let mask: Int = slots.count - 1
        var hole: Int = slot(of: keys[position])
        var next: Int = (hole + 1) & mask
        while slots[next] != 0 {
            // Move a key back into the freed slot only if a search, which starts at the key's hash
            // position, would still find it there.
            let first: Int = firstSlot(of: keys[Int(slots[next]) - 1])
            if (next - first) & mask >= (next - hole) & mask {
                slots[hole] = slots[next]
                hole = next
            }
            next = (next + 1) & mask
        }
        slots[hole] = 0
        let last: Int = keys.count - 1
        if position != last {
            slots[slot(of: keys[last])] = UInt32(position + 1)
            keys.swapAt(position, last)
            values.swapAt(position, last)
        }
        keys.removeLast()
        values.removeLast()
    }

    /// The slot that has this recipient, or the free one where the search ends.
    @inline(__always)
    private func slot(of person: Person) -> Int {
        var at: Int = firstSlot(of: person)
        while slots[at] != 0, keys[Int(slots[at]) - 1] != person {
            at = (at + 1) & (slots.count - 1)
        }
        return at
    }

    @inline(__always)
    private func firstSlot(of person: Person) -> Int {
        Int(truncatingIfNeeded: person.mixedBits >> 32) & (slots.count - 1)
    }
}

extension Person {
    /// A hash for the tables of a cache node; its upper bits are the most evenly distributed.
    @inline(__always)
    var mixedBits: UInt64 {
        (recipient.low ^ recipient.high ^ tenant.raw) &* 0x9e37_79b9_7f4a_7c15
    }
}
