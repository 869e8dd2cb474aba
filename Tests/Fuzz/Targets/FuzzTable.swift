// Lookup tables: the files that deployers bring, and the tables that artifacts carry.
//
//     input as a file     refused with a line that exists, or each key is found with its value
//     input as a key      the short path for plain keys agrees with normalising them
//     input as a table    a lookup never reads outside it, whatever its header and offsets say

import Lists

@testable import FunctionHost

enum FuzzTable {
    private static let readings: [(TableKeys, KeyedList.Shape, value: String?)] = [
        (.text, .lines, nil), (.text, .lines, "value"), (.address, .addresses, nil),
        (.address, .addresses, "value"), (.domain, .domains, nil), (.domain, .domains, "value"),
    ]

    static func finding(_ bytes: [UInt8]) -> String? {
        for (keys, shape, value) in readings {
            if let finding = file(bytes, keys, shape, value) { return finding }
        }
        return key(bytes, .address) ?? key(bytes, .domain) ?? table(bytes)
    }

    private static func file(
        _ bytes: [UInt8],
        _ keys: TableKeys,
        _ shape: KeyedList.Shape,
        _ column: String?
    ) -> String? {
        var builder = TableBuilder(name: "t", keys: keys, hasValues: column != nil)
        var rows: [(key: [UInt8], value: [UInt8])] = []
        do throws(KeyedListFault) {
            try KeyedList(shape, keyColumn: nil, valueColumn: column).read(bytes) {
                key,
                value,
                line throws(KeyedListFault) in
                do throws(TableFault) { try builder.add(key: key, value: value, line: line) } catch
                {
                    throw KeyedListFault(line: line, error.description)
                }
                rows.append((key, value))
            }
        } catch {
            let isPacked: Bool = bytes.starts(with: [0x1F, 0x8B])
            let most: Int = bytes.count { $0 == 0x0A || $0 == 0x0D } + 1
            return error.line >= 1 && (isPacked || error.line <= most) && !error.text.isEmpty
                ? nil : "line \(error.line): \(error.text)"
        }
        guard let table = try? builder.table() else { return "rows make no table" }
        for (key, value) in rows {
            guard let slot = table.slot(of: key.span) else { return "a row's key is absent" }
            if column != nil, table.value(in: slot) != value[...] { return "a value differs" }
            if String(validating: key + value, as: UTF8.self) == nil { return "a row is not UTF-8" }
        }
        let stranger: [UInt8] = Array("\u{1}@\u{1}.example".utf8)
        return table.slot(of: stranger.span) == nil ? nil : "an invalid key is present"
    }

    private static func key(_ bytes: [UInt8], _ keys: TableKeys) -> String? {
        guard let canonical = keys.canonical(bytes.span) else { return nil }
        var builder = TableBuilder(name: "t", keys: keys, hasValues: false)
        guard (try? builder.add(key: canonical, value: [], line: 1)) != nil,
            bytes.count <= Limits.tableKeyBytes
        else { return nil }
        guard let table = try? builder.table() else { return "a key makes no table" }
        return table.slot(of: bytes.span) == nil ? "a spelling of a key is absent" : nil
    }

    /// Takes the input as it is, and as the body behind a header that fits its size.
    private static func table(_ bytes: [UInt8]) -> String? {
        let slots: Int = bytes.count / 16
        let sizes: [Int] = [slots, slots, slots, bytes.count - 12 * slots]
        let header: [UInt8] = sizes.flatMap { size in
            (0..<4).map { UInt8(truncatingIfNeeded: size >> (8 * $0)) }
        }
        for file in [bytes, [UInt8](repeating: 0, count: 16) + header + bytes] {
            let entry = TableEntry(name: "t", keys: .text, bytes: file[...])
            guard let table = try? LookupTable(entry, in: file, at: 0) else { continue }
            let found: [Int] = [table.slot(of: bytes.span)].compactMap { $0 }
            for slot in found + (file.count > bytes.count ? Array(0..<slots) : []) {
                if table.value(in: slot)?.count ?? 0 > Limits.tableValueBytes {
                    return "a value is too long"
                }
            }
        }
        return nil
    }
}
