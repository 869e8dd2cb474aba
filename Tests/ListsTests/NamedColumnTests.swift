// A property of every list: its other columns, and the order of all columns, never change how the
// columns that the caller names are read.

import Lists
import Suppression
import Testing

@Suite struct NamedColumnTests {
    private struct Column {
        let name: String
        let cells: [String]
    }

    /// A list with only named columns, the options that name them, and what must be read.
    private struct Sample {
        var columns: [Column] = []
        var options: ListOptions = ListOptions()
        var expected: [String] = []
    }

    private static let rowsCount: Int = 4

    /// Columns whose values look like streams, reasons, times, answers or addresses.
    private static let unrelated: [(name: String, values: [String])] = [
        ("group_id", ["41", "42"]), ("source", ["import", "manual"]), ("tags", ["*", "vip"]),
        ("medium", ["marketing", "transactional"]), ("tax_exempt", ["yes", "no"]),
        ("seen", ["2026-03-01T09:00:00.000Z"]), ("city", ["Bern", "Köln, Süd", ""]),
        ("owner", ["staff@example.org"]), ("unused", [""]),
    ]

    private func column(_ names: [String], _ values: [String], _ dice: inout SplitMix) -> Column {
        Column(
            name: names.randomElement(using: &dice) ?? "",
            cells: (0..<Self.rowsCount).map { _ in values.randomElement(using: &dice) ?? "" }
        )
    }

    private func sample(_ dice: inout SplitMix) -> Sample {
        var made: Sample = Sample()
        var rows: [String] = (0..<Self.rowsCount).map { "p\($0)@example.com" }
        made.columns = [Column(name: Bool.random(using: &dice) ? "email" : "who", cells: rows)]
        made.options.column = made.columns[0].name
        made.options.isAudience = Int.random(in: 0..<4, using: &dice) == 0
        func add(_ names: [String], _ values: [String]) -> String {
            let added: Column = column(names, values, &dice)
            made.columns.append(added)
            rows = zip(rows, added.cells).map { "\($0) \($1)" }
            return added.name
        }
        if made.options.isAudience {
            let name: String = add(["country", "opt_in", "tier"], ["single", "double", "DE"])
            made.options.attributeColumns = [name]
        } else {
            made.options.stream = "marketing"
            if Bool.random(using: &dice) {
                let name: String = add(["channel", "stream"], ["partners", "alerts", "*"])
                made.options.streamColumn = name
            } else {
                rows = rows.map { "\($0) marketing" }
            }
            let topic: String = add(["list", "group_name", "topic", "type"], ["news", "offers"])
            made.options.topicColumn = topic
            if Bool.random(using: &dice) {
                let name: String = add(["customer", "ref", "id"], ["c-1", "c-2", "17"])
                made.options.ref = name
            }
        }
        let state: Column = column(["code", "status", "segment"], ["a", "b"], &dice)
        made.columns.append(state)
        made.options.conditions = [ListCondition("\(state.name)=b")].compactMap { $0 }
        made.options.isExclusive = true
        for (row, cell) in zip(rows, state.cells) where made.options.isAudience || cell == "b" {
            made.expected.append(made.options.isAudience && cell == "b" ? "\(row) left" : row)
        }
        return made
    }

    private func csv(_ columns: [Column]) -> String {
        var lines: [[String]] = [columns.map(\.name)]
        for row in 0..<Self.rowsCount { lines.append(columns.map { "\"\($0.cells[row])\"" }) }
        return lines.map { $0.joined(separator: ",") + "\n" }.joined()
    }

    private func json(_ columns: [Column]) -> String {
        (0..<Self.rowsCount).map { (row: Int) -> String in
            let members: [String] = columns.map { "\"\($0.name)\":\"\($0.cells[row])\"" }
            return "{\(members.joined(separator: ","))}\n"
        }.joined()
    }

    /// The named cells of each row, and then the refusals.
    private func read(_ list: String, _ options: ListOptions) -> [String] {
        var parser: ListParser = ListParser(options: options)
        var batch: ListBatch = ListBatch()
        let bytes: [UInt8] = list.bytes
        var at: Int = 0
        while at < bytes.count {
            at += parser.parse(bytes.span.extracting(at..<bytes.count), limit: .max, into: &batch)
        }
        parser.finish(into: &batch)
        var found: [String] = []
        for row in batch.rows {
            let places: [Range<Int>?] = [row.address, row.scope?.stream, row.scope?.topic, row.ref]
            var cells: [String] = places.compactMap { place in
                place.map { String(decoding: batch.text[$0], as: UTF8.self) }
            }
            let attributes: [UInt8] = Array(batch.text[row.attributes ?? 0..<0])
            cells += AttributeCells.values(attributes.span).map { $0 ?? "absent" }
            found.append((cells + (row.isStopped ? ["left"] : [])).joined(separator: " "))
        }
        return found + batch.refusals.map(\.fault.description)
    }

    @Test("unrelated columns and the order of columns change no named column")
    func namedColumns() throws {
        for seed in UInt64(1)...300 {
            var dice: SplitMix = SplitMix(seed: seed)
            let made: Sample = sample(&dice)
            var columns: [Column] = made.columns
            let count: Int = Int.random(in: 0...3, using: &dice)
            for (name, values) in Self.unrelated.shuffled(using: &dice).prefix(count) {
                columns.append(column([name], values, &dice))
            }
            columns.shuffle(using: &dice)
            for list in [csv(columns), json(columns)] {
                try #require(read(list, made.options) == made.expected, "seed \(seed):\n\(list)")
            }
        }
    }
}
