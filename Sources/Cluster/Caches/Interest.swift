// The subscriptions of cache nodes: which connections have recently looked up which recipients.
//
// The hash table has buckets (lines) of eight subscriptions (notes). For each write, the node reads
// the one bucket that the recipient hash selects. A subscription has 8 bytes:
//
//     fingerprint u32 | connection u16 | expiry u16, in units of 67 ms
//
// The table may cause needless notifications, but never omits one. Two recipients with the same
// fingerprint share their subscriptions. When a fourth connection subscribes to a recipient, the
// recipient's subscriptions are replaced by one for all connections. A bucket that overflows gets a
// wildcard subscription, for all its recipients and all connections, until the wildcard expires. A
// needless notification costs 90 bytes, whereas a missing one would hide a change until the cache
// entry expires.

import Suppression

/// A hash table of the connections that have recently looked up each recipient.
struct Interest: Sendable {
    private static let slotsCount = 8
    /// The most connections that can subscribe to one recipient individually; with more, all
    /// connections are notified of that recipient's changes.
    private static let linksCount = 3
    private static let allLinks = UInt16.max
    /// The wildcard fingerprint, which matches every recipient in a bucket of the table.
    private static let everybody = UInt32.max

    private struct Note {
        let fingerprint: UInt32
        let link: UInt16
        let end: UInt16

        init(fingerprint: UInt32, link: UInt16, end: UInt16) {
            self.fingerprint = fingerprint
            self.link = link
            self.end = end
        }

        init(raw: UInt64) {
            fingerprint = UInt32(truncatingIfNeeded: raw >> 32)
            link = UInt16(truncatingIfNeeded: raw >> 16)
            end = UInt16(truncatingIfNeeded: raw)
        }

        var raw: UInt64 { UInt64(fingerprint) << 32 | UInt64(link) << 16 | UInt64(end) }

        /// Whether the subscription is still active.
        ///
        /// Expiry times wrap around after 73 minutes. An expired subscription that stays in the
        /// table for half that time looks active again, which only causes needless notifications.
        func isLive(_ unit: UInt16) -> Bool { raw != 0 && end &- unit < 1 << 15 }
    }

    /// The encoded subscriptions, with 0 for a free slot.
    private var slots: [UInt64]
    private var mask: UInt64

    /// The number of buckets in the hash table.
    var linesCount: Int { Int(mask) + 1 }

    /// Creates an empty table.
    ///
    /// - Parameter linesCount: a power of two.
    init(linesCount: Int) {
        precondition(linesCount > 0 && linesCount & (linesCount - 1) == 0)
        slots = Array(repeating: 0, count: linesCount * Self.slotsCount)
        mask = UInt64(linesCount - 1)
    }

    /// Doubles the table, copying each bucket to both buckets that replace it.
    mutating func grow() {
        slots += slots
        mask = mask << 1 | 1
    }

    private func unit(_ nanos: UInt64) -> UInt16 { UInt16(truncatingIfNeeded: nanos >> 26) }

    /// Returns a recipient's bucket and fingerprint; the recipient hash is already evenly
    /// distributed.
    private func place(_ person: Person) -> (line: Range<Int>, fingerprint: UInt32) {
        let mixed = person.recipient.low ^ person.tenant.raw &* 0x9e37_79b9_7f4a_7c15
        let first = Int((mixed ^ mixed >> 32) & mask) * Self.slotsCount
        let fingerprint = UInt32(truncatingIfNeeded: person.recipient.high ^ mixed >> 40)
        return (first..<first + Self.slotsCount, min(max(fingerprint, 1), Self.everybody - 1))
    }

    /// Subscribes a connection to the changes of a recipient.
    ///
    /// - Parameters:
    ///   - person: the recipient.
    ///   - link: the connection's index in `Holder.guests`.
    ///   - now: CLOCK_BOOTTIME.
    ///   - untilNanos: the CLOCK_BOOTTIME at which the subscription may end.
    mutating func note(_ person: Person, link: Int, now: UInt64, untilNanos: UInt64) {
        let (line, fingerprint) = place(person)
        let (now, end) = (unit(now), unit(untilNanos) &+ 1)
        var mine: [Int] = []
        var free: Int?
        for at in line {
            let note = Note(raw: slots[at])
            guard note.isLive(now) else {
                free = free ?? at
                continue
            }
            guard note.fingerprint == fingerprint else { continue }
            if note.link == UInt16(link) || note.link == Self.allLinks {
                slots[at] = Note(fingerprint: fingerprint, link: note.link, end: end).raw
                return
            }
            mine.append(at)
        }
        if mine.count == Self.linksCount {
            for at in mine { slots[at] = 0 }
            slots[mine[0]] = Note(fingerprint: fingerprint, link: Self.allLinks, end: end).raw
        } else if let free {
            slots[free] = Note(fingerprint: fingerprint, link: UInt16(link), end: end).raw
        } else {
            // The bucket is full. Replace its first subscription with a wildcard for all recipients
            // and connections, which must last at least as long as the replaced subscription.
            let older = Note(raw: slots[line.lowerBound]).end
            let last = older &- end < 1 << 15 ? older : end
            let note = Note(fingerprint: Self.everybody, link: Self.allLinks, end: last)
            slots[line.lowerBound] = note.raw
        }
    }

    /// Finds the connections to notify of a change.
    ///
    /// - Parameters:
    ///   - person: the recipient whose record has changed.
    ///   - now: CLOCK_BOOTTIME.
    ///   - links: receives the indices of the connections.
    ///   - earliestEnd: when a subscription that a connection made as it opened would end; nil to
    ///     include those of earlier connections with its index.
    /// - Returns: true if all connections must be notified; `links` is then meaningless.
    func isForAll(
        _ person: Person,
        now: UInt64,
        links: inout [Int],
        earliestEnd: (Int) -> UInt64? = { _ in nil }
    ) -> Bool {
        links.removeAll(keepingCapacity: true)
        let (line, fingerprint) = place(person)
        let now = unit(now)
        for at in line {
            let note = Note(raw: slots[at])
            guard note.fingerprint == fingerprint || note.fingerprint == Self.everybody,
                note.isLive(now)
            else { continue }
            if note.link == Self.allLinks { return true }
            if let end = earliestEnd(Int(note.link)), !note.isLive(unit(end) &+ 1) { continue }
            links.append(Int(note.link))
        }
        return false
    }
}
