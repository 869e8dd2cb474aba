// The scanner passes eight bytes at once where they have come; one by one it must find the same.

import Testing

@testable import Servers

@Suite struct HeadScannerTests {
    private func scan(_ bytes: [UInt8], step: Int) -> HeadScanner.Found {
        var scanner = HeadScanner(at: 0)
        for end in stride(from: step, to: bytes.count + step, by: step) {
            let found = scanner.scan(bytes.span.extracting(first: end))
            if found != .more { return found }
        }
        return .more
    }

    @Test("any byte at any place of a head is judged alike, whole or byte by byte")
    func everyByte() {
        let head = Array("GET /abcdefghijklmnopq HTTP/1.1\r\nA-b: abcdefghijklmnopq\r\n\r\n".utf8)
        #expect(scan(head, step: head.count) == .end)
        for place in head.indices {
            for byte in UInt8.min...UInt8.max {
                var changed = head
                changed[place] = byte
                let whole = scan(changed, step: head.count)
                #expect(whole == scan(changed, step: 1), "\(byte) at \(place)")
            }
        }
    }
}
