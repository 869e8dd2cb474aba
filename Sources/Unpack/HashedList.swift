// Resolves a suppression file of MD5 or SHA-256 hashes against addresses that the user knows.
//
//     collect the file's hashes ──► hash each known address ──► write the file with addresses
//
// A hash is replaced in its place, so the list reader still sees the header and the other columns,
// such as a reason or a status. Rows whose hash matches no known address are left out.

import Crypto
import Foundation
import Lists
public import Scratch

/// A suppression file of hashes, and the addresses found for them so far.
public struct HashedList {
    /// The file with addresses in place of hashes.
    public struct Resolved {
        /// The rows that name a recipient, and all rows without a hash.
        public let text: ScratchFile
        /// Rows whose hash was replaced.
        public internal(set) var matchedCount: Int = 0
        /// Rows with a hash of no known address, which were left out.
        public internal(set) var unmatchedCount: Int = 0
        /// Rows that have an address of their own.
        public internal(set) var plainCount: Int = 0
        /// The first line after the first hash that has neither a hash nor an address.
        public internal(set) var firstInvalidLine: Int?
    }

    private let path: String
    /// Keeps standard input for the second reading.
    private let copy: ScratchFile?
    private var hashes: Set<AddressHash> = []
    private var hasMD5: Bool = false
    private var hasSHA256: Bool = false
    private var addresses: [AddressHash: String] = [:]

    /// Collects the hashes of a file; `-` is standard input.
    public init(path: String) throws(UnpackError) {
        copy = path == "-" ? try ScratchFile.ofStandardInput() : nil
        self.path = copy?.path ?? path
        guard regularFileBytes(self.path) != nil else {
            throw .system("is not a file; check the path, or pass - for standard input")
        }
        var found: Set<AddressHash> = []
        try HashedList.readRows(self.path) { row, line throws(UnpackError) in
            if found.isEmpty, HashedList.beginsJSONDocument(row) {
                throw .unreadable("is a JSON document; save the hashes as CSV, or one per line")
            }
            let fields: [HashField] = HashField.all(in: row)
            // The list reader would have two columns of addresses, and could take the wrong one.
            guard fields.isEmpty || !row.contains(0x40) else {
                throw .unreadable(
                    "has both a hash and an address in line \(line); leave out --match if the "
                        + "addresses are the recipients, or else remove their column"
                )
            }
            for field in fields { found.insert(field.hash) }
        }
        guard !found.isEmpty else {
            throw .unreadable("contains no MD5 or SHA-256 hash in hexadecimal digits")
        }
        hashes = found
        hasMD5 = found.contains { $0.isMD5 }
        hasSHA256 = found.contains { !$0.isMD5 }
    }

    /// Looks for the hashes of an address: in lower case, in upper case and as it is written.
    public mutating func offer(_ address: String) {
        let written: [UInt8] = Array(address.utf8)
        // Only ASCII letters: `ß` in upper case is `SS`, which names another mailbox.
        let upper: [UInt8] = written.map { (0x61...0x7A).contains($0) ? $0 - 0x20 : $0 }
        let lower: [UInt8] = written.map { (0x41...0x5A).contains($0) ? $0 + 0x20 : $0 }
        let forms: Set<[UInt8]> = [written, upper, lower, Array(address.lowercased().utf8)]
        for form in forms {
            if hasMD5 { note(AddressHash(Array(Insecure.MD5.hash(data: form))), address) }
            if hasSHA256 { note(AddressHash(Array(SHA256.hash(data: form))), address) }
        }
    }

    /// Writes the file again, with the addresses that were offered in place of their hashes.
    public func resolved() throws(UnpackError) -> Resolved {
        var result: Resolved = Resolved(text: try ScratchFile())
        try HashedList.readRows(path) { row, line throws(UnpackError) in
            var row: [UInt8] = row
            let fields: [HashField] = HashField.all(in: row)
            var isMatched: Bool = false
            for field in fields.reversed() {
                guard let address = addresses[field.hash] else { continue }
                let isQuoted: Bool = row[..<field.place.lowerBound].last == 0x22
                row.replaceSubrange(field.place, with: HashedList.field(address, isQuoted))
                isMatched = true
            }
            if isMatched {
                result.matchedCount += 1
            } else if row.contains(0x40) {
                result.plainCount += 1
            } else if !fields.isEmpty {
                result.unmatchedCount += 1
                return
            } else if row.allSatisfy(HashField.isBoundary) {
                return
            } else if result.matchedCount + result.unmatchedCount > 0 {
                result.firstInvalidLine = result.firstInvalidLine ?? line
            }
            row.append(0x0A)
            try result.text.append(row[...])
        }
        try result.text.flush()
        return result
    }

    /// Passes each row of a file to `take`, with the number of its first line.
    private static func readRows(
        _ path: String,
        _ take: ([UInt8], Int) throws(UnpackError) -> Void
    ) throws(UnpackError) {
        guard let file = InputFile(path) else { throw .system("cannot be read") }
        var table: LogTable = LogTable()
        table.separate(by: UInt8(ascii: ","))
        var hasColumns: Bool = false
        var block: [UInt8] = []
        var at: Int = 0
        var (isTaken, isLast): (Bool, Bool) = (true, false)
        while !isLast {
            if isTaken {
                guard let next = file.read(upTo: Limits.blockBytes) else {
                    throw .system("cannot be read")
                }
                (block, at, isLast) = (next, 0, next.isEmpty)
            }
            do {
                if isLast {
                    try table.finish()
                } else {
                    isTaken = try table.take(block.span, from: &at)
                }
            } catch { throw .unreadable("cannot be read: \(error)") }
            while let (line, bytes) = table.next() {
                guard let row = bytes else {
                    throw .unreadable("has a row of more than 64 KiB at line \(line)")
                }
                // A quoted cell may span lines, and begins only after the file's separator.
                if !hasColumns, let separator = row.first(where: ",;\t|".utf8.contains) {
                    table.separate(by: separator)
                    hasColumns = true
                }
                try take(row, line)
            }
        }
    }

    private mutating func note(_ hash: AddressHash, _ address: String) {
        if hashes.contains(hash) { addresses[hash] = address }
    }

    /// Whether a line opens JSON that is not one object per line, from which no line can be left
    /// out.
    private static func beginsJSONDocument(_ row: [UInt8]) -> Bool {
        let marks: [UInt8] = row.filter { $0 > 0x20 }
        if marks.first == 0x7B { return marks.last != 0x7D }
        return marks.first == 0x5B && (marks.count == 1 || marks[1] == 0x22 || marks[1] == 0x7B)
    }

    /// An address as a CSV field.
    private static func field(_ address: String, _ isQuoted: Bool) -> [UInt8] {
        let escaped: [UInt8] = address.utf8.flatMap { $0 == 0x22 ? [0x22, 0x22] : [$0] }
        let needsQuotes: Bool = escaped.contains { [0x22, 0x2C, 0x3B, 0x7C].contains($0) }
        return needsQuotes && !isQuoted ? [0x22] + escaped + [0x22] : escaped
    }
}
