// Text as phrases are looked for in it.
//
//     550 5.1.1 <ada@example.com>: User unknown (in reply to RCPT TO command)
//     " 550 5.1.1 user unknown in reply to rcpt to command "
//
// Letters of ASCII in lower case, digits, dots within a word; all else is one blank, also at both
// ends. Addresses are left out: `quota.full@example.com` says nothing about a quota.

struct Words: Equatable {
    private(set) var bytes: [UInt8] = [0x20]

    init(_ text: some Sequence<UInt8>) {
        var token: [UInt8] = []
        for byte in text {
            if Words.ends(byte) {
                take(token)
                token.removeAll(keepingCapacity: true)
            } else {
                token.append(byte)
            }
        }
        take(token)
    }

    /// Where an address may end.
    private static func ends(_ byte: UInt8) -> Bool {
        byte <= 0x20 || [0x22, 0x28, 0x29, 0x2c, 0x3a, 0x3b, 0x3c, 0x3e, 0x5b, 0x5d].contains(byte)
    }

    private mutating func take(_ token: [UInt8]) {
        guard !token.contains(0x40) else { return }
        for byte in token {
            switch byte {
            case 0x41...0x5a: bytes.append(byte | 0x20)
            case 0x30...0x39, 0x61...0x7a: bytes.append(byte)
            case 0x2e where bytes.last != 0x20: bytes.append(byte)
            case 0x2e: break
            default: end()
            }
        }
        end()
    }

    private mutating func end() {
        while bytes.last == 0x2e { bytes.removeLast() }
        if bytes.last != 0x20 { bytes.append(0x20) }
    }

    /// How many words there are.
    var count: Int { bytes.count { $0 == 0x20 } - 1 }

    var list: [String] { bytes.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) } }

    /// Those that are the status of a refusal, as `5.1.1` (RFC 3463).
    var statuses: [String] {
        list.filter { word in
            let numbers = word.split(separator: ".")
            return numbers.count == 3 && (numbers[0] == "4" || numbers[0] == "5")
                && numbers.allSatisfy { $0.count <= 3 && $0.allSatisfy(\.isNumber) }
        }
    }

    /// The last words before a phrase; none where it is not said.
    func before(_ phrase: Phrase, most: Int) -> [String] {
        guard let at = place(of: phrase) else { return [] }
        return Array(Words(bytes[..<at]).list.suffix(most))
    }

    /// Where a phrase begins; nil where it is not said.
    func place(of phrase: Phrase) -> Int? {
        guard let first = phrase.bytes.first, phrase.bytes.count <= bytes.count else { return nil }
        for at in 0...(bytes.count - phrase.bytes.count) where bytes[at] == first {
            if bytes[at..<at + phrase.bytes.count].elementsEqual(phrase.bytes) { return at }
        }
        return nil
    }

    /// The same with a dash in the place of each of these whole words.
    func without(_ phrases: [Phrase]) -> Words {
        var rest = self
        for phrase in phrases {
            guard let at = rest.place(of: phrase) else { continue }
            rest.bytes.replaceSubrange(at..<at + phrase.bytes.count, with: " - ".utf8)
        }
        return rest
    }

    func say(_ phrases: [Phrase]) -> Bool { phrases.contains { place(of: $0) != nil } }

    func end(with phrase: Phrase) -> Bool { bytes.suffix(phrase.bytes.count) == phrase.bytes[...] }
}

/// Words in a row; a blank at an end of it is the end of a word.
struct Phrase: ExpressibleByStringLiteral {
    let bytes: [UInt8]

    init(stringLiteral text: String) { bytes = Array(text.utf8) }
}
