// Lists tells an address from a text without the C libraries that Address has; both must agree.

import Address
import Foundation
import Testing

@testable import Lists

@Suite struct CellAgreementTests {
    /// What libunistring 1.0 knows; newer characters are none to Address.
    private static let unicodeVersion = 14

    private func isTaken(_ bytes: [UInt8]) -> Bool {
        var canonical = CanonicalAddress()
        do {
            try canonical.read(bytes.span)
            return true
        } catch {
            return false
        }
    }

    private func found(_ cell: String) -> [FoundAddress] {
        var found: [FoundAddress] = []
        AddressCell.read(cell.utf8.span, into: &found)
        return found
    }

    @Test("what Address takes is found, and what is found Address takes, for every character")
    func everyCharacter() {
        var missed: [UInt32] = []
        var refused: [UInt32] = []
        // The short form takes every 17th of the East Asian and supplementary characters.
        let isFull = ProcessInfo.processInfo.environment["QUELL_LIVE"] == "full"
        for value in UInt32(0x21)...0x1FFFF
        where isFull || value < 0x3100 || (0xFE00...0xFFFF).contains(value) || value % 17 == 0 {
            guard let scalar = Unicode.Scalar(value), let age = scalar.properties.age,
                age.major <= Self.unicodeVersion
            else { continue }
            for cell in ["a\(scalar)b@example.com", "\(scalar)a@example.com"] {
                let found = found(cell)
                if isTaken(Array(cell.utf8)), found.isEmpty { missed.append(value) }
                if found.contains(where: { !isTaken($0.bytes) }) { refused.append(value) }
            }
        }
        #expect(missed.isEmpty)
        #expect(refused.isEmpty)
    }
}
