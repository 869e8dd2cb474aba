// The addresses of one check, as ranges of a single buffer.
//
// A `text/plain` body is that buffer, so a batch of 10,000 addresses is read without copying or
// allocating anything for each address.

import NodeAPI
import Wire

/// Addresses as the client spelled them, in request order.
package struct AddressList {
    private(set) var bytes: [UInt8] = []
    /// Where each address is in `bytes`, indexed by its position in the whole request.
    private(set) var ranges: ArraySlice<Range<Int>> = []

    package var count: Int { ranges.count }
    var isEmpty: Bool { ranges.isEmpty }

    mutating func append(_ address: some Collection<UInt8>) {
        let start: Int = bytes.count
        bytes.append(contentsOf: address)
        ranges.append(start..<bytes.count)
    }

    /// Up to `count` addresses from a position on; they keep their positions.
    func piece(from first: Int, count: Int) -> AddressList {
        AddressList(bytes: bytes, ranges: ranges[first...].prefix(count))
    }

    /// Calls `body` with the position and the text of each address.
    @inline(__always)
    func each<Failure>(_ body: (Int, Span<UInt8>) throws(Failure) -> Void) throws(Failure) {
        let buffer: [UInt8] = bytes
        let all: Span<UInt8> = buffer.span
        for at in ranges.indices { try body(at, all.extracting(ranges[at])) }
    }
}

extension AddressList: ExpressibleByArrayLiteral {
    package init(arrayLiteral addresses: [UInt8]...) {
        self.init(bytes: [], ranges: [])
        for address in addresses { append(address) }
    }

    /// Reads one address per line; accepts a byte order mark, CRLF and a missing last LF.
    init(lines body: [UInt8]) throws(Refused) {
        let most: Int = NodeAPI.Limits.batchAddressesCount
        let text: Span<UInt8> = body.span
        var lines: [Range<Int>] = []
        var start: Int = body.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
        while start < text.count, lines.count <= most {
            let feed: Int? = text.offset(of: 0x0A, from: start)
            let next: Int = feed ?? text.count
            let end: Int = next > start && text[next - 1] == 0x0D ? next - 1 : next
            if feed != nil || end > start { lines.append(start..<end) }
            start = next + 1
        }
        guard (1...most).contains(lines.count) else {
            throw Refused(.badRequest, "Send 1 to \(most) addresses, one per line.")
        }
        self.init(bytes: body, ranges: lines[...])
    }
}
