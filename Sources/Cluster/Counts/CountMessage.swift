// What nodes tell each other about counts. Any of these messages may be lost or repeated.
//
//     96 rows        count u16; each: key (u16 length) | value u64
//     97 summary     after (u16 length) | digest u64 of the page of rows after that key
//     98 want        after (u16 length)
//     99 functions   count u8; each: name, digest (u16 length each) | calls u64 | failed u64

public import Suppression

/// How often the active version of a function has run on one node since the node started.
public struct FunctionFigures: Equatable, Sendable {
    /// The function.
    public let name: String
    /// The version, in hexadecimal digits.
    public let digest: String
    /// All calls.
    public let calls: UInt64
    /// The calls that failed.
    public let failed: UInt64

    /// Creates the figures of one version.
    public init(name: String, digest: String, calls: UInt64, failed: UInt64) {
        self.name = name
        self.digest = digest
        self.calls = calls
        self.failed = failed
    }
}

/// A message of the exchange of counts.
public enum CountMessage: Equatable, Sendable {
    /// Rows to merge.
    case rows([CountRow])
    /// The digest of the sender's page of rows after this key.
    case summary(after: [UInt8], digest: UInt64)
    /// Asks for that page.
    case want(after: [UInt8])
    /// The sender's figures of its deployed functions.
    case functions([FunctionFigures])

    static let kinds: ClosedRange<UInt8> = 96...99

    func encode(into out: inout [UInt8]) {
        switch self {
        case .rows(let rows):
            out.append(96)
            out.append(bigEndian: UInt16(rows.count))
            for row in rows { out.append(row: row) }
        case .summary(let after, let digest):
            out.append(97)
            out.append(field: after)
            out.append(bigEndian: digest)
        case .want(let after):
            out.append(98)
            out.append(field: after)
        case .functions(let all):
            out.append(99)
            out.append(UInt8(all.count))
            for figures in all {
                out.append(field: Array(figures.name.utf8))
                out.append(field: Array(figures.digest.utf8))
                out.append(bigEndian: figures.calls)
                out.append(bigEndian: figures.failed)
            }
        }
    }

    init(kind: UInt8, _ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        switch kind {
        case 96:
            let count = Int(try cursor.u16(bytes))
            guard count <= Limits.countRowsCount else { throw .malformed }
            var rows: [CountRow] = []
            for _ in 0..<count {
                let key: [UInt8] = try cursor.field(bytes, limit: Limits.countKeyBytes)
                rows.append(CountRow(key: key, value: try cursor.sequence(bytes)))
            }
            self = .rows(rows)
        case 97:
            let after: [UInt8] = try cursor.field(bytes, limit: Limits.countKeyBytes)
            self = .summary(after: after, digest: try cursor.u64(bytes))
        case 98: self = .want(after: try cursor.field(bytes, limit: Limits.countKeyBytes))
        default:
            var all: [FunctionFigures] = []
            for _ in 0..<(try cursor.u8(bytes)) {
                all.append(
                    FunctionFigures(
                        name: try cursor.asciiName(bytes),
                        digest: try cursor.asciiName(bytes),
                        calls: try cursor.u64(bytes),
                        failed: try cursor.u64(bytes)
                    )
                )
            }
            self = .functions(all)
        }
    }
}

extension [UInt8] {
    mutating func append(row: CountRow) {
        append(field: row.key)
        append(bigEndian: row.value)
    }
}

extension ByteCursor {
    fileprivate mutating func asciiName(_ bytes: Span<UInt8>) throws(DecodeError) -> String {
        let text: [UInt8] = try field(bytes, limit: Limits.nameBytes)
        guard text.allSatisfy({ (0x21...0x7E).contains($0) }) else { throw .malformed }
        return String(decoding: text, as: UTF8.self)
    }
}
