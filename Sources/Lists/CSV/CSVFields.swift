// The fields of one row: between separators, plain or in quotes.
//
//     a@example.org,"Smith, Joe",unsubscribe        "say ""hi""" -> say "hi"
//
// Read as spreadsheets do: blanks before and behind the quotes do not count, and a quote inside a
// plain field is a letter. Where a quoted field goes on behind its closing quote, readers do not
// agree on what it means; such a field says so, and is never taken for an address.

/// How the quotes of a field are.
enum Quoting: Sendable {
    case sound
    /// It goes on behind its closing quote.
    case goesOn
    /// It is not closed.
    case isOpen
}

/// Where a field lies in its row.
struct CSVField {
    /// Its bytes, without the quotes around them.
    var range: Range<Int>
    /// It has quotes, each of them twice.
    var hasQuotes = false
    var quoting = Quoting.sound
}

/// The fields of a row, one after the other.
struct CSVFields {
    private var at: Int
    private let end: Int
    private let separator: UInt8
    private var isDone = false

    init(_ row: Range<Int>, separator: UInt8) {
        at = row.lowerBound
        end = row.upperBound
        self.separator = separator
    }

    /// The next field, of which a row has at least one; nil behind the last one.
    mutating func next(_ bytes: Span<UInt8>) -> CSVField? {
        if isDone { return nil }
        let start = at
        if at < end, bytes[at] == 0x20 || bytes[at] == UInt8(ascii: "\"") {
            var first = at
            while first < end, bytes[first] == 0x20 { first += 1 }
            if first < end, bytes[first] == UInt8(ascii: "\"") {
                at = first
                return quoted(bytes)
            }
        }
        return CSVField(range: start..<findSeparator(bytes))
    }

    /// Where the field ends; goes on behind the separator.
    private mutating func findSeparator(_ bytes: Span<UInt8>) -> Int {
        while at < end {
            if bytes[at] == separator {
                at += 1
                return at - 1
            }
            at += 1
        }
        isDone = true
        return end
    }

    /// Whether the quotes around this text belong to an address, as in `"a,b"@example.org`.
    private func isLocalPart(_ bytes: Span<UInt8>, _ text: Range<Int>) -> Bool {
        let sign: UInt8 = UInt8(ascii: "@")
        guard !text.isEmpty, text.upperBound + 1 < end, bytes[text.upperBound + 1] == sign else {
            return false
        }
        for place in text where bytes[place] == sign || bytes[place] < 0x20 { return false }
        return true
    }

    private mutating func quoted(_ bytes: Span<UInt8>) -> CSVField {
        let open = at
        at += 1
        var hasQuotes = false
        while at < end {
            if bytes[at] != UInt8(ascii: "\"") {
                at += 1
            } else if at + 1 < end, bytes[at + 1] == UInt8(ascii: "\"") {
                hasQuotes = true
                at += 2
            } else {
                let close = at
                at += 1
                let behind = findSeparator(bytes)
                if isLocalPart(bytes, open + 1..<close) { return CSVField(range: open..<behind) }
                for place in close + 1..<behind where bytes[place] != 0x20 {
                    return CSVField(range: open..<behind, quoting: .goesOn)
                }
                return CSVField(range: open + 1..<close, hasQuotes: hasQuotes)
            }
        }
        // A quote that nothing closes is a letter.
        at = open
        return CSVField(range: open..<findSeparator(bytes), quoting: .isOpen)
    }
}
