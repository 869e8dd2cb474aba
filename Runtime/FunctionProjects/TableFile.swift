// The section `tables` of function.yaml, and the tables that its files become.

import CommandSupport
import Foundation
import FunctionHost
import Lists
import NodeConfig

/// One item of `tables`.
struct TableFile {
    private let name: String
    private let file: String
    private let keys: TableKeys
    private let list: KeyedList
    private let hasValues: Bool
    private let leastKeysCount: Int
    private let section: ManifestSection

    /// Reads the section, but not the files.
    static func all(in top: ManifestSection) throws(ConfigError) -> [TableFile] {
        var all: [TableFile] = []
        let allowed: [String] = ["name", "file", "keys", "column", "value", "min_keys"]
        for section in try top.sections("tables", allowed: allowed) {
            let one: TableFile = try TableFile(section)
            guard !all.contains(where: { $0.name == one.name }) else {
                throw section.wrong("name", "is `\(one.name)` twice", "rename one table")
            }
            all.append(one)
        }
        guard all.count <= TableEntry.mostCount else {
            throw top.wrong("tables", "has \(all.count) items", "keep \(TableEntry.mostCount)")
        }
        return all
    }

    private init(_ section: ManifestSection) throws(ConfigError) {
        let name: String = try section.text("name")
        guard Manifest.isName(name) else {
            throw section.wrong("name", "is `\(name)`", "use 1 to 32 of a-z 0-9 -, a letter first")
        }
        let file: String = try section.text("file")
        let keys: TableKeys = try section.word("keys", TableKeys.allCases, otherwise: nil)
        let column: String? = try section.optionalText("column")
        let value: String? = try section.optionalText("value")
        // Each whole line would be a key, and no lookup would find it.
        let isCSV: Bool = [".csv", ".tsv", ".csv.gz", ".tsv.gz"].contains {
            file.lowercased().hasSuffix($0)
        }
        if keys == .text, isCSV, column == nil, value == nil {
            throw section.wrong(
                "column",
                "is missing",
                "name the column of the keys, or use a .txt file with one key on each line"
            )
        }
        let shape: KeyedList.Shape =
            switch keys {
            case .text: .lines
            case .address: .addresses
            case .domain: .domains
            }
        list = KeyedList(shape, keyColumn: column, valueColumn: value)
        hasValues = value != nil
        leastKeysCount = try section.number("min_keys", 0...Int(Int32.max), otherwise: 1)
        self.name = name
        self.file = file
        self.keys = keys
        self.section = section
    }

    /// Reads the files; the error names the file and the line.
    static func tables(
        _ files: [TableFile],
        in folder: String,
        for kind: FunctionKind
    ) throws(ConfigError) -> [LookupTable] {
        var tables: [LookupTable] = []
        for file in files {
            tables.append(try file.table(in: folder, after: tables))
            if let fault = Manifest.fault(of: tables.map(\.entry), kind) {
                throw file.section.wrong("file", "is too large", fault)
            }
        }
        return tables
    }

    private func table(
        in folder: String,
        after others: [LookupTable]
    ) throws(ConfigError) -> LookupTable {
        let path: String = file.hasPrefix("/") ? file : "\(folder)/\(file)"
        let bytes: [UInt8] = try content(of: path)
        var builder: TableBuilder = TableBuilder(
            name: name,
            keys: keys,
            hasValues: hasValues,
            after: others
        )
        let warnings: [KeyedListFault]
        do throws(KeyedListFault) {
            warnings = try list.read(bytes) { key, value, line throws(KeyedListFault) in
                do throws(TableFault) { try builder.add(key: key, value: value, line: line) } catch
                {
                    let isInvalid: Bool = error == .invalidKey(keys)
                    throw KeyedListFault(line: line, error.description, isSkippable: isInvalid)
                }
            }
        } catch { throw ConfigError("\(path):\(error.line): \(error.text)") }
        for warning in warnings {
            Terminal.noteOnce("\(path):\(warning.line): warning: \(warning.text)")
        }
        let table: LookupTable
        do throws(LoadError) { table = try builder.table() } catch {
            throw ConfigError("\(path): \(error.description)")
        }
        // A failed or truncated download must not empty a block list.
        guard table.keysCount >= leastKeysCount else {
            throw ConfigError(
                "\(path): has \(table.keysCount) keys, and `min_keys` requires \(leastKeysCount); "
                    + "check that the file is the whole list, or lower `min_keys`"
            )
        }
        return table
    }

    private func content(of path: String) throws(ConfigError) -> [UInt8] {
        let most: Int = KeyedList.mostBytes
        guard let handle = FileHandle(forReadingAtPath: path),
            let read = try? handle.read(upToCount: most + 1) ?? Data()
        else { throw section.wrong("file", "\(file) cannot be read", "name a file in the folder") }
        guard read.count <= most else {
            throw section.wrong("file", "\(file) exceeds \(most >> 20) MiB", "remove other columns")
        }
        return Array(read)
    }
}
