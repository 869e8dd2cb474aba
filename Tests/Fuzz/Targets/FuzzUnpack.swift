// Worksheets and files of hashes: the result must not depend on how the bytes are cut into blocks.

import Lists

@testable import Unpack

/// The readers that turn other files into lists.
enum FuzzUnpack {
    /// The input is the XML of a worksheet.
    static func sheet(_ bytes: [UInt8]) -> String? {
        let whole: [UInt8]? = csv(of: [bytes[...]])
        for cuts in cuttings(of: bytes) where csv(of: blocks(bytes, cuts)) != whole {
            return "differs when cut at \(cuts)"
        }
        return (whole ?? []).count { $0 == 0x22 } % 2 == 0 ? nil : "a quote is left open"
    }

    /// The input is a file of hashes.
    static func hashes(_ bytes: [UInt8]) -> String? {
        let whole: [[UInt8]]? = rows(of: [bytes[...]])
        for cuts in cuttings(of: bytes) where rows(of: blocks(bytes, cuts)) != whole {
            return "differs when cut at \(cuts)"
        }
        let sizes: [Int] = (whole ?? []).flatMap(HashField.all).map(\.place.count)
        return sizes.allSatisfy([32, 34, 64, 66].contains) ? nil : "a hash of another length"
    }

    private static func blocks(_ bytes: [UInt8], _ cuts: [Int]) -> [ArraySlice<UInt8>] {
        zip([0] + cuts, cuts + [bytes.count]).map { bytes[$0..<$1] }
    }

    /// Nil for a sheet that is refused.
    private static func csv(of blocks: [ArraySlice<UInt8>]) -> [UInt8]? {
        let context: CellContext = CellContext(
            strings: ["ann@example.com", "Lee, \"Ann\""],
            formats: [.plain, .day, .time, .dayAndTime, .padded(5)]
        )
        let budget: ByteBudget = ByteBudget.expansion(of: 0)
        var sheet: Sheet = Sheet(context, expansion: budget, memory: ByteBudget.memory())
        let reader: XMLReader = XMLReader()
        var text: [UInt8] = []
        do throws(UnpackError) {
            for block in blocks {
                for event in try reader.read(block, isLast: false) { try sheet.take(event) }
            }
            for event in try reader.read([], isLast: true) { try sheet.take(event) }
            try sheet.write { part throws(UnpackError) in
                try budget.spend(part.count)
                text += part
            }
        } catch { return nil }
        return text
    }

    /// Nil for a file that is refused.
    private static func rows(of blocks: [ArraySlice<UInt8>]) -> [[UInt8]]? {
        var table: LogTable = LogTable()
        table.separate(by: UInt8(ascii: ","))
        var found: [[UInt8]] = []
        do throws(RowFault) {
            for block in blocks.map({ Array($0) }) {
                var at: Int = 0
                var isTaken: Bool = false
                while !isTaken {
                    isTaken = try table.take(block.span, from: &at)
                    while let row = table.next() { found.append(row.bytes ?? []) }
                }
            }
            try table.finish()
            while let row = table.next() { found.append(row.bytes ?? []) }
        } catch { return nil }
        return found
    }
}
