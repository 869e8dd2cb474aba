// The cells of a row that become attributes of its check.
//
// They follow each other in the row's text, each ended by a byte that UTF-8 never has. So a row
// needs one range for all of them, and rows without attributes cost nothing.

/// The encoding of a row's attribute cells.
public enum AttributeCells {
    /// Ends a cell.
    static let end: UInt8 = 0xFF
    /// Stands for a member that a JSON row does not have.
    static let absent: UInt8 = 0xFE

    /// The cells in `ListRow.attributes`, in the order of `ListOptions.attributeColumns`.
    ///
    /// A member that a JSON row does not have is nil.
    public static func values(_ text: Span<UInt8>) -> [String?] {
        var values: [String?] = []
        var start: Int = 0
        for at in text.indices where text[at] >= absent {
            values.append(text[at] == end ? text.extracting(start..<at).string : nil)
            start = at + 1
        }
        return values
    }
}
