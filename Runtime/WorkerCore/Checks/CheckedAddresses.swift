// The canonical addresses of a run of checks, kept only if a rule may ask for them.
//
// The function gets the same text that is hashed, so every spelling of a mailbox gets one verdict.

import Address

/// One address for each query of a run; empty if they are not kept.
struct CheckedAddresses {
    private var bytes: [UInt8] = []
    private var ends: [Int] = []

    var count: Int { ends.count }

    mutating func append(_ address: borrowing CanonicalAddress) {
        address.append(to: &bytes)
        ends.append(bytes.count)
    }

    /// Holds the place of a malformed address, about which no function is asked.
    mutating func skip() { ends.append(bytes.count) }

    /// Keeps only the first addresses, and the room of the others.
    mutating func truncate(to kept: Int) {
        guard kept < ends.count else { return }
        ends.removeLast(ends.count - kept)
        bytes.removeLast(bytes.count - (ends.last ?? 0))
    }

    /// The addresses of some of the queries; none if none were kept.
    func piece(_ range: Range<Int>) -> CheckedAddresses {
        var piece: CheckedAddresses = CheckedAddresses()
        guard !range.isEmpty, range.upperBound <= ends.count else { return piece }
        let start: Int = range.lowerBound > 0 ? ends[range.lowerBound - 1] : 0
        piece.bytes = Array(bytes[start..<ends[range.upperBound - 1]])
        piece.ends = ends[range].map { $0 - start }
        return piece
    }

    /// Calls `body` with the address of a query; it is empty if none was kept.
    func with(_ index: Int, _ body: (Span<UInt8>) -> Void) {
        guard index < ends.count else { return body(bytes.span.extracting(first: 0)) }
        body(bytes.span.extracting((index > 0 ? ends[index - 1] : 0)..<ends[index]))
    }
}
