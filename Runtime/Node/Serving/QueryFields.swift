// The fields of a query string, in order, read in place.
//
//     stream=marketing&Topic=news&address=a+b@c.d&address=%2B15550100@e.f
//
// A form of a link's page is small and means a click, so FunctionKit's `Form` refuses what is long
// or odd. A query is a program's question: it may repeat `address` as often as a request line has
// room, and people write names in any case. Whoever reads `Topic` as a name of nothing would answer
// about more than was asked.
//
// A `+` in an address is a plus. HTML forms write blanks so, but no address that can be reached
// holds a blank, and many hold a plus, which few programs think of writing as `%2B`. Only before a
// letter that begins the address it is the blank that a program did not trim.

import FunctionKit

/// Names and values of a query string; values are decoded when asked for.
struct QueryFields {
    private let text: [UInt8]
    private var places: [(name: Range<Int>, value: Range<Int>)] = []

    /// Reads what follows the `?`; nil if some `%` is not followed by two hexadecimal digits.
    init?(_ text: [UInt8]) {
        self.text = text
        var start = 0
        while start < text.count {
            var at = start
            var equals: Int?
            while at < text.count, text[at] != UInt8(ascii: "&") {
                if text[at] == UInt8(ascii: "="), equals == nil { equals = at }
                if text[at] == UInt8(ascii: "%"), !isEscape(text, at) { return nil }
                at += 1
            }
            if at > start {
                let end = equals ?? at
                places.append((start..<end, min(end + 1, at)..<at))
            }
            start = at + 1
        }
    }

    /// The first value of a name, in any case; nil when there is none.
    func value(of name: StaticString) -> [UInt8]? {
        for place in places where isNamed(place.name, name) { return value(place) }
        return nil
    }

    /// How often a name stands here, in any case.
    func count(of name: StaticString) -> Int { places.count { isNamed($0.name, name) } }

    /// Calls `body` with each name in lower case and its value, in order.
    func forEach(_ body: ([UInt8], [UInt8]) throws -> Void) rethrows {
        for place in places { try body(name(place.name), value(place)) }
    }

    private func isNamed(_ place: Range<Int>, _ name: StaticString) -> Bool {
        guard place.count >= name.utf8CodeUnitCount else { return false }
        if place.count == name.utf8CodeUnitCount {
            return text.holds(ignoringCase: name, at: place.lowerBound)
        }
        return place.contains { text[$0] == UInt8(ascii: "%") } && self.name(place).equals(name)
    }

    private func name(_ place: Range<Int>) -> [UInt8] {
        decoded(place, plusIsSpace: true).map { $0.lowercasedASCII }
    }

    private func value(_ place: (name: Range<Int>, value: Range<Int>)) -> [UInt8] {
        guard isNamed(place.name, "address") else { return decoded(place.value, plusIsSpace: true) }
        let first = place.value.first { text[$0] != UInt8(ascii: "+") } ?? place.value.upperBound
        let isBlank = first < place.value.upperBound && text[first].isLetter
        let start = isBlank ? first : place.value.lowerBound
        return decoded(start..<place.value.upperBound, plusIsSpace: false)
    }

    private func decoded(_ place: Range<Int>, plusIsSpace: Bool) -> [UInt8] {
        // `init` has looked at every escape.
        Percent.decode(text.span, in: place, plusIsSpace: plusIsSpace) ?? []
    }
}

private func isEscape(_ text: [UInt8], _ at: Int) -> Bool {
    at + 2 < text.count && isHexDigit(text[at + 1]) && isHexDigit(text[at + 2])
}

private func isHexDigit(_ byte: UInt8) -> Bool {
    switch byte {
    case 0x30...0x39, 0x41...0x46, 0x61...0x66: true
    default: false
    }
}

extension UInt8 {
    fileprivate var isLetter: Bool { (0x61...0x7A).contains(lowercasedASCII) }

    /// The letter in lower case; any other byte as it is.
    var lowercasedASCII: UInt8 { self >= 0x41 && self <= 0x5A ? self | 0x20 : self }
}
