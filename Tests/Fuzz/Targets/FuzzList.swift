// Lists of people: cut anywhere and read in batches of any size, the same rows; and what was read,
// written as the plainest CSV, is read the same again, as the command line sends it to a node.
//
// Behind a first byte 0x1A the next one stands for 65,500 letters, so that a short input reaches
// the longest row.

import Lists
import Suppression
import Wire

enum FuzzList {
    static func finding(_ input: [UInt8], _ format: ListFormat?) -> String? {
        let bytes = expanded(input)
        let options = ListOptions(format: format)
        let whole = read(bytes, options, cuts: [], limit: .max)
        for cuts in cuttings(of: bytes) {
            let limit = 1 + cuts.count % 3
            if read(bytes, options, cuts: cuts, limit: limit) != whole {
                return "cut at \(cuts.prefix(8)), \(limit) at a time, the rows differ"
            }
        }
        let people = whole.rows.filter { !$0.isAlternative && !$0.address.isEmpty }
        for row in people where String(validating: row.address, as: UTF8.self) == nil {
            return "an address of line \(row.line) is not UTF-8"
        }
        var literal = ListOptions()
        literal.takesDomainRules = true
        let again = read(canonical(people), literal, cuts: [], limit: .max)
        if again.rows.filter({ !$0.isAlternative }).map(\.said) != people.map(\.said) {
            return "written and read again, the rows differ"
        }
        return nil
    }

    /// A row with copies of what it points to.
    struct Row: Equatable {
        struct Said: Equatable {
            var address: [UInt8]
            var reason: Reason?
            var millis: [UInt64?]
        }

        var line: Int
        var said: Said
        var isAlternative: Bool
        var person: Recipient?

        var address: [UInt8] { said.address }
    }

    private struct Reading: Equatable {
        var rows: [Row] = []
        var refused: [Int] = []
        var faults: [RowFault] = []
        var skipped = ListTally()
    }

    /// The people as the command line writes them.
    private static func canonical(_ people: [Row]) -> [UInt8] {
        var text = Array("address,reason,created_at,until\n".utf8)
        for row in people {
            text.append(0x22)
            for byte in row.address {
                text.append(contentsOf: byte == 0x22 ? [0x22, 0x22] : [byte])
            }
            text.append(contentsOf: "\",\(row.said.reason?.name ?? "")".utf8)
            for millis in row.said.millis {
                text.append(0x2C)
                if let millis { Timestamp.append(millis: millis, to: &text) }
            }
            text.append(0x0A)
        }
        return text
    }

    private static func expanded(_ input: [UInt8]) -> [UInt8] {
        guard input.first == 0x1A else { return input }
        let bytes = input.dropFirst()
        guard let at = bytes.firstIndex(of: 0x1A) else { return Array(bytes) }
        return bytes[..<at] + [UInt8](repeating: 0x78, count: 65_500) + bytes[(at + 1)...]
    }

    private static func read(
        _ bytes: [UInt8],
        _ options: ListOptions,
        cuts: [Int],
        limit: Int
    ) -> Reading {
        var parser = ListParser(options: options)
        var batch = ListBatch()
        var reading = Reading()
        var start = 0
        for end in cuts + [bytes.count] {
            while start < end {
                let piece = bytes.span.extracting(start..<end)
                start += parser.parse(piece, limit: limit, into: &batch)
                take(&batch, &reading)
            }
        }
        while !parser.finish(limit: limit, into: &batch) { take(&batch, &reading) }
        take(&batch, &reading)
        return reading
    }

    private static func take(_ batch: inout ListBatch, _ reading: inout Reading) {
        for row in batch.rows {
            let said = Row.Said(
                address: Array(batch.text[row.address]),
                reason: row.reason,
                millis: [row.createdAtMillis, row.untilMillis]
            )
            reading.rows.append(
                Row(
                    line: row.line,
                    said: said,
                    isAlternative: row.isAlternative,
                    person: row.person?.recipient
                )
            )
        }
        for refusal in batch.refusals {
            reading.refused.append(refusal.line)
            reading.faults.append(refusal.fault)
        }
        reading.skipped.add(batch.skipped)
        batch.removeAll()
    }
}
