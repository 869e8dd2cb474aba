// Fields of the CSV files that commands write, which a spreadsheet must never read as formulas.

package enum CSVText {
    /// Any text; an apostrophe goes before what could begin a formula.
    package static func field(_ text: String) -> String {
        quoted((isFormula(text) ? "'" : "") + text)
    }

    /// An email address; one that could begin a formula gets angle brackets.
    ///
    /// An apostrophe is valid in an address, so adding one would name another mailbox.
    package static func address(_ text: String) -> String {
        if isPlain(text.utf8.span) { return text }
        return quoted(isFormula(text) ? "<\(text)>" : text)
    }

    /// Whether a spreadsheet could evaluate the text.
    package static func isFormula(_ text: String) -> Bool {
        if isPlain(text.utf8.span) { return false }
        let first: Unicode.Scalar? = text.unicodeScalars.first { !$0.properties.isWhitespace }
        return first.map { "=+-@".unicodeScalars.contains($0) } ?? false
    }

    /// A quick test that most texts pass, and only those that are written unchanged.
    @inlinable package static func isPlain(_ text: Span<UInt8>) -> Bool {
        for at in text.indices where text[at] == 0x22 || text[at] == 0x2C || text[at] == 0x3B {
            return false
        }
        guard !text.isEmpty else { return true }
        return text[0] == 0x2A || (0x30...0x39).contains(text[0]) || (0x41...0x7A).contains(text[0])
    }

    private static func quoted(_ text: String) -> String {
        let scalars: String.UnicodeScalarView = text.unicodeScalars
        guard scalars.contains(where: { "\",;".unicodeScalars.contains($0) }) else { return text }
        return "\"" + scalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }
}
