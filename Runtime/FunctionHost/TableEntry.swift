// A lookup table's line in a manifest.
//
//     table: NAME KEYS BYTES SHA-256
//
// The manifest is signed, so the signature covers each table through its digest. A node can
// therefore identify and authorise a version without reading its tables.

import Crypto
import Foundation
import Suppression

/// What a manifest says about one table.
public struct TableEntry: Equatable, Sendable {
    /// The name by which the function finds it.
    public let name: String
    /// What its keys are.
    public let keys: TableKeys
    /// Its size in the artifact.
    public let bytesCount: Int
    /// SHA-256 of these bytes, in hexadecimal digits.
    let digest: String

    static let prefix: String = "table: "

    /// The most tables that one version may have.
    public static var mostCount: Int { Limits.tablesCount }

    init(name: String, keys: TableKeys, bytes: ArraySlice<UInt8>) {
        self.name = name
        self.keys = keys
        bytesCount = bytes.count
        digest = hexText(unsafe bytes.withUnsafeBytes { unsafe Array(SHA256.hash(data: $0)) })
    }

    /// Reads a line; nil if it is not one of a table.
    init?(line: Substring) {
        let words: [Substring] = line.split(separator: " ")
        guard line.hasPrefix(TableEntry.prefix), words.count == 5,
            Manifest.isName(String(words[1])), let keys = TableKeys(rawValue: String(words[2])),
            let bytesCount = UInt32(words[3])
        else { return nil }
        name = String(words[1])
        self.keys = keys
        self.bytesCount = Int(bytesCount)
        digest = String(words[4])
    }

    var line: String { "\(TableEntry.prefix)\(name) \(keys.rawValue) \(bytesCount) \(digest)\n" }
}

extension Manifest {
    /// The size of all its tables.
    public var tablesBytes: Int { tables.reduce(0) { $0 + $1.bytesCount } }

    /// Why a function of this kind cannot have these tables; nil if it can.
    public static func fault(of tables: [TableEntry], _ kind: FunctionKind) -> String? {
        guard tables.count <= Limits.tablesCount, Set(tables.map(\.name)).count == tables.count
        else { return "a version can have \(Limits.tablesCount) tables, with different names" }
        let bytes: Int = tables.reduce(0) { $0 + $1.bytesCount }
        let most: Int = kind == .forward ? Limits.forwardTablesBytes : Limits.tablesBytes
        guard bytes > most else { return nil }
        return "the tables take \(bytes) bytes, and a function of kind \(kind.rawValue) can have "
            + "\(most)"
    }
}
