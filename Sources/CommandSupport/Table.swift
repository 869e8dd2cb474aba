// The table that commands print: aligned under headers at a terminal, separated by tabs in a pipe.
//
// Scripts read the piped form, so it never changes. A row therefore has two forms where the
// terminal's words or columns differ from it.

package struct Table {
    private enum Row {
        case cells([String])
        case remark(String)
    }

    private let headers: [String]
    private let empty: String?
    private var rows: [Row] = []
    /// The lines for a pipe.
    package private(set) var pipedLines: [String] = []

    /// `empty` is the sentence that a terminal shows for a table without rows.
    package init(_ headers: [String], empty: String? = nil) {
        self.headers = headers
        self.empty = empty
    }

    /// Adds a row; a pipe gets the line `piped`, or else the cells separated by tabs.
    package mutating func add(_ cells: [String], piped: String? = nil) {
        rows.append(.cells(cells))
        pipedLines.append(piped ?? cells.map(Terminal.column).joined(separator: "\t"))
    }

    /// Adds an indented line below the last row; a nil form is left out.
    package mutating func add(remark: String?, piped: String?) {
        if let remark { rows.append(.remark(remark)) }
        if let piped { pipedLines.append(piped) }
    }

    /// Prints the form that suits standard output.
    package func write() {
        for line in Terminal.isInteractive ? alignedLines : pipedLines { Terminal.write(line) }
    }

    /// The lines for a terminal, without the columns that are empty in every row.
    package var alignedLines: [String] {
        guard !rows.isEmpty else { return empty.map { [$0] } ?? [] }
        var widths: [Int] = headers.map { _ in 0 }
        for case .cells(let cells) in rows {
            for (at, cell) in zip(headers.indices, cells) where !cell.isEmpty {
                widths[at] = max(widths[at], headers[at].count, Table.shown(cell).count)
            }
        }
        let used: [Int] = headers.indices.filter { widths[$0] > 0 }
        func line(_ cells: [String]) -> String {
            var text: String = ""
            for at in used {
                let cell: String = Table.shown(at < cells.count ? cells[at] : "")
                text += cell
                if at != used.last {
                    text += String(repeating: " ", count: widths[at] - cell.count + 2)
                }
            }
            return text
        }
        var lines: [String] = used.isEmpty ? [] : [line(headers.map { $0.uppercased() })]
        for row in rows {
            switch row {
            case .cells(let cells): lines.append(line(cells))
            case .remark(let text): lines.append("  " + Table.shown(text))
            }
        }
        return lines
    }

    /// An RFC 3339 time in UTC as `2026-01-31 09:30:00 UTC`; other text stays as it is.
    package static func time(_ text: String?) -> String {
        guard let text else { return "" }
        guard text.count >= 20, text.dropFirst(10).first == "T", text.hasSuffix("Z") else {
            return text
        }
        return "\(text.prefix(10)) \(text.dropFirst(11).prefix(8)) UTC"
    }

    /// A sentence with each RFC 3339 time in the form of `time`.
    package static func times(in text: String) -> String {
        text.replacing(#/\d{4}-\d\d-\d\dT[\d:.]+Z/#) { time(String($0.0)) }
    }

    private static func shown(_ cell: String) -> String {
        cell.isEmpty ? "-" : Terminal.escaped(Terminal.column(cell))
    }
}
