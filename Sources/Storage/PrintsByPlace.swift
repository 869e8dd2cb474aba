// Prints on their way into a large filter, gathered by the part of it that they go to.
//
// In the order in which they came, each print lies on another page of memory, and finding the page
// takes three times as long as the rest, on a virtual machine above all. A 256th of a table of
// 100 M marks has few enough pages for the processor to remember.

internal import Suppression

/// Holds prints back; the filter has all of them after `finish`.
struct PrintsByPlace {
    private let filter: RecipientFilter
    /// Prints that one part holds.
    private let room: Int
    /// The parts one after the other, in one block that goes back to the system.
    private var prints: [Print]
    private var counts: InlineArray<256, Int> = InlineArray(repeating: 0)

    /// For about so many prints.
    init(_ filter: RecipientFilter, count: Int) {
        self.filter = filter
        room = min(count / 256 + 1, Limits.printsGatheredCount)
        prints = Array(repeating: 0, count: 256 * room)
    }

    /// Takes the prints of a row as they lie on the disk.
    mutating func add(_ row: Span<UInt8>) {
        let (filter, room): (RecipientFilter, Int) = (filter, room)
        var counts: InlineArray<256, Int> = counts
        // As a span: an array would ask for each print whether it is shared.
        var prints: MutableSpan<Print> = self.prints.mutableSpan
        for at in stride(from: 0, to: row.count, by: MemoryLayout<Print>.size) {
            let print: Print = row.word(at: at)
            let part: Int = Int(print >> 56)
            prints[part * room + counts[part]] = print
            counts[part] += 1
            guard counts[part] == room else { continue }
            filter.insert(prints.span.extracting((part * room)..<(part * room + room)))
            counts[part] = 0
        }
        self.counts = counts
    }

    /// Inserts what is still held.
    mutating func finish() {
        let held: [Print] = prints
        for part in counts.indices {
            filter.insert(held.span.extracting((part * room)..<(part * room + counts[part])))
            counts[part] = 0
        }
    }
}
