// Whom to tell of a change: the links over which a person was asked about lately.
//
// A write costs one look at one line of eight notes, 64 bytes, chosen by the person:
//
//     fingerprint u32 | link u16 | end u16, in units of 67 ms
//
// It errs towards telling, never towards silence. Two people of one fingerprint are told of
// together. A fourth link for a person becomes "all links"; a line without room says that for
// everybody who belongs to it, until a note ends. What is told needlessly costs 90 bytes; a change
// that is not told stays unseen for as long as an entry lives.

import Suppression

/// Links that asked about people.
struct Interest: Sendable {
    private static let slotsCount = 8
    /// Notes of one person, after which all links are told.
    private static let linksCount = 3
    private static let allLinks = UInt16.max
    /// Stands for everybody of the line.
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

        /// Ends are compared on a circle of 73 minutes: a note that nobody looked at for half of it
        /// seems to live again, and tells too much.
        func isLive(_ unit: UInt16) -> Bool { raw != 0 && end &- unit < 1 << 15 }
    }

    /// Zero is a free slot.
    private var slots: [UInt64]
    private var mask: UInt64

    /// Lines in all.
    var linesCount: Int { Int(mask) + 1 }

    /// An empty table.
    ///
    /// - Parameter linesCount: a power of two.
    init(linesCount: Int) {
        precondition(linesCount > 0 && linesCount & (linesCount - 1) == 0)
        slots = Array(repeating: 0, count: linesCount * Self.slotsCount)
        mask = UInt64(linesCount - 1)
    }

    /// Twice as many lines: each note stands in both that take the place of its own.
    mutating func grow() {
        slots += slots
        mask = mask << 1 | 1
    }

    private func unit(_ nanos: UInt64) -> UInt16 { UInt16(truncatingIfNeeded: nanos >> 26) }

    /// The recipient is a keyed digest already, so its bits are even.
    private func place(_ person: Person) -> (line: Range<Int>, fingerprint: UInt32) {
        let mixed = person.recipient.low ^ person.tenant.raw &* 0x9e37_79b9_7f4a_7c15
        let first = Int((mixed ^ mixed >> 32) & mask) * Self.slotsCount
        let fingerprint = UInt32(truncatingIfNeeded: person.recipient.high ^ mixed >> 40)
        return (first..<first + Self.slotsCount, min(max(fingerprint, 1), Self.everybody - 1))
    }

    /// Somebody asked about a person over a link.
    ///
    /// - Parameters:
    ///   - person: whom.
    ///   - link: its place among the holder's guests.
    ///   - now: CLOCK_BOOTTIME.
    ///   - untilNanos: CLOCK_BOOTTIME up to which it must be told.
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
            // In the place of a note that it covers, and it lives at least as long as that one.
            let older = Note(raw: slots[line.lowerBound]).end
            let last = older &- end < 1 << 15 ? older : end
            let note = Note(fingerprint: Self.everybody, link: Self.allLinks, end: last)
            slots[line.lowerBound] = note.raw
        }
    }

    /// Whom to tell of a change.
    ///
    /// - Parameters:
    ///   - person: who changed.
    ///   - now: CLOCK_BOOTTIME.
    ///   - links: places of links; the caller's buffer.
    /// - Returns: true for all links, and `links` says nothing then.
    func isForAll(_ person: Person, now: UInt64, links: inout [Int]) -> Bool {
        links.removeAll(keepingCapacity: true)
        let (line, fingerprint) = place(person)
        let now = unit(now)
        for at in line {
            let note = Note(raw: slots[at])
            guard note.fingerprint == fingerprint || note.fingerprint == Self.everybody,
                note.isLive(now)
            else { continue }
            if note.link == Self.allLinks { return true }
            links.append(Int(note.link))
        }
        return false
    }
}
