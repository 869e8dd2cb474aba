// What nodes tell each other about counts. Any of these messages may be lost or repeated.
//
//     96 rows        count u16; each: key (u16 length) | value u64
//     97 summary     after (u16 length) | digest u64 of the page of rows after that key
//     98 want        after (u16 length)

public import Suppression

/// A message of the exchange of counts.
public enum CountMessage: Equatable, Sendable {
    /// Rows to merge.
    case rows([CountRow])
    /// The digest of the sender's page of rows after this key.
    case summary(after: [UInt8], digest: UInt64)
    /// Asks for that page.
    case want(after: [UInt8])

    static let kinds: ClosedRange<UInt8> = 96...98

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
        default: self = .want(after: try cursor.field(bytes, limit: Limits.countKeyBytes))
        }
    }
}

extension [UInt8] {
    mutating func append(row: CountRow) {
        append(field: row.key)
        append(bigEndian: row.value)
    }
}
