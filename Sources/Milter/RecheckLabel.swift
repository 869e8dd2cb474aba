// Lets Postfix repeat a message's check at delivery, although its lookups know no stream.
//
//     label      quell-recheck.HEX.      HEX: [TENANT@]STREAM[/TOPIC], a space, the recipient
//
// The milter puts the label into a header. Postfix looks it up in the socketmap table `@recheck`,
// and removes it as it delivers (Deploy/postfix/main.cf).

/// The check of one queued message.
package struct RecheckLabel: Equatable, Sendable {
    /// The name of the socketmap table, which no stream can have.
    package static let table: [UInt8] = Array("@recheck".utf8)
    /// How long the table's connection remembers a denial.
    package static let denialMilliseconds: UInt64 = Limits.denialMilliseconds
    static let header: String = "X-Quell-Recheck"
    private static let start: String = "quell-recheck."
    private static let digits: [UInt8] = Array("0123456789abcdef".utf8)

    package let streamAndTopic: [UInt8]
    package let recipient: [UInt8]

    init(_ check: MilterCheck) {
        streamAndTopic = check.streamAndTopic
        recipient = check.recipient
    }

    /// Reads the label that begins a text.
    package init?(startOf text: [UInt8]) {
        guard text.starts(with: Self.start.utf8) else { return nil }
        let rest: ArraySlice<UInt8> = text.dropFirst(Self.start.utf8.count)
        guard let end = rest.firstIndex(of: UInt8(ascii: ".")) else { return nil }
        var bytes: [UInt8] = []
        for at in stride(from: rest.startIndex, to: end, by: 2) {
            guard let high = Self.digits.firstIndex(of: rest[at]),
                let low = Self.digits.firstIndex(of: rest[at + 1])
            else { return nil }
            bytes.append(UInt8(high << 4 | low))
        }
        guard let space = bytes.firstIndex(of: 0x20) else { return nil }
        streamAndTopic = Array(bytes[..<space])
        recipient = Array(bytes[(space + 1)...])
    }

    var text: String {
        var hex: [UInt8] = []
        for byte in streamAndTopic + [0x20] + recipient {
            hex += [Self.digits[Int(byte >> 4)], Self.digits[Int(byte & 15)]]
        }
        return Self.start + String(decoding: hex, as: UTF8.self) + "."
    }
}
