// A note of the rows that an import did not write, because another import's list has them.
//
//     tenant u64 | import ID u64 | withdrawn notes: a held set | lists, up to the end
//     list   u8 1, its import ID u64, node u64, epoch u64; or u8 0 for those of the list before
//            | sequence u64 | length u8 | a bit for each row of the list; none for all rows
//
// It is a change of kind 9 (since format 4), which nodes store in the index and pass on like any
// other write. Only an undo reads it. A list of 512 rows that is repeated whole takes 10 bytes.

package import Suppression

/// Some rows of one list, by their positions in it.
package struct ListRows: Equatable, Sendable {
    /// A bit for each row, the lowest bit first; empty for all rows.
    fileprivate var bits: [UInt8]

    /// The rows of a list whose recipients are among these.
    package init(of list: SuppressionList, among recipients: Set<Recipient>) {
        bits = [UInt8](repeating: 0, count: (list.count + 7) / 8)
        var count: Int = 0
        for (row, recipient) in list.recipients.enumerated()
        where recipients.contains(recipient) {
            bits[row / 8] |= 1 << UInt8(row % 8)
            count += 1
        }
        if count == list.count { bits = [] }
    }

    fileprivate init(bits: [UInt8]) { self.bits = bits }

    /// The recipients of these rows.
    ///
    /// An erasure replaces a row by a copy of the one before, whose bit does not count. At the
    /// start of a list it copies the next row; the original is unknown there, so every bit counts.
    package func recipients(in list: SuppressionList) -> Set<Recipient> {
        var (seen, found): (Set<Recipient>, Set<Recipient>) = ([], [])
        for (row, recipient) in list.recipients.enumerated()
        where seen.insert(recipient).inserted || seen.count == 1 {
            if bits.isEmpty || row / 8 < bits.count && bits[row / 8] & 1 << UInt8(row % 8) != 0 {
                found.insert(recipient)
            }
        }
        return found
    }

    /// Adds other rows of the same list.
    mutating func formUnion(_ other: ListRows) {
        guard !bits.isEmpty, !other.bits.isEmpty else { return bits = [] }
        bits += [UInt8](repeating: 0, count: max(other.bits.count - bits.count, 0))
        for at in other.bits.indices { bits[at] |= other.bits[at] }
    }
}

/// What one import repeated of earlier lists, or the notes that its undo withdraws.
public struct ImportRepeats: Equatable, Sendable {
    /// The repeated rows of one list.
    package struct Entry: Equatable, Sendable {
        /// The write of the list.
        package let dot: Dot
        /// The import that wrote it.
        package let importID: ImportID
        /// The rows.
        package let rows: ListRows

        /// Names rows of a list.
        package init(dot: Dot, importID: ImportID, rows: ListRows) {
            self.dot = dot
            self.importID = importID
            self.rows = rows
        }
    }

    static let kind: UInt8 = Change.repeatsKind
    /// Lists in one note, 162 bytes each at most, or withdrawn intervals, 36 bytes each.
    private static let entriesCount: Int = 256

    let tenant: TenantID
    let importID: ImportID
    private(set) var withdrawn: HeldSet = HeldSet()
    private(set) var entries: [Entry] = []

    private init(_ tenant: TenantID, _ importID: ImportID) {
        self.tenant = tenant
        self.importID = importID
    }

    /// The writes that note these repeats of an import.
    package static func drafts(noting all: [Entry], by id: ImportID, of tenant: TenantID) -> [Draft]
    {
        let sorted: [Entry] = all.sorted { $0.dot < $1.dot }
        return stride(from: 0, to: sorted.count, by: entriesCount).map { first in
            var note: ImportRepeats = ImportRepeats(tenant, id)
            note.entries = Array(sorted[first...].prefix(entriesCount))
            return .repeats(note)
        }
    }

    /// The writes that withdraw the notes of an import that is undone.
    static func drafts(withdrawing all: HeldSet, of id: ImportID, _ tenant: TenantID) -> [Draft] {
        var (drafts, rest): ([Draft], HeldSet) = ([], all)
        while !rest.isEmpty {
            var note: ImportRepeats = ImportRepeats(tenant, id)
            note.withdrawn = rest.prefix(intervals: entriesCount)
            rest = rest.subtracting(note.withdrawn)
            drafts.append(.repeats(note))
        }
        return drafts
    }

    /// Reads the note in a change; nil for a change of another kind.
    package init?(_ change: Change) throws(DecodeError) {
        guard case .opaque(ImportRepeats.kind, let body) = change.body else { return nil }
        let bytes: Span<UInt8> = body.span
        var cursor: ByteCursor = ByteCursor()
        tenant = TenantID(raw: try cursor.u64(bytes))
        guard let id = ImportID(raw: try cursor.u64(bytes)) else { throw .malformed }
        importID = id
        withdrawn = try HeldSet(bytes, at: &cursor)
        var source: (id: ImportID, origin: Origin)?
        while cursor.remaining(bytes) > 0 {
            if try cursor.flag(bytes) {
                guard let other = ImportID(raw: try cursor.u64(bytes)) else { throw .malformed }
                let node: NodeID = NodeID(raw: try cursor.u64(bytes))
                source = (other, Origin(node: node, epoch: Epoch(raw: try cursor.u64(bytes))))
            }
            guard let source else { throw .malformed }
            let dot: Dot = Dot(origin: source.origin, sequence: try cursor.sequence(bytes))
            let length: Int = Int(try cursor.u8(bytes))
            let rows: ListRows = ListRows(bits: try cursor.take(length, of: bytes))
            entries.append(Entry(dot: dot, importID: source.id, rows: rows))
        }
    }

    /// The body of its change.
    var encoded: [UInt8] {
        var out: [UInt8] = []
        out.append(bigEndian: tenant.raw)
        out.append(bigEndian: importID.raw)
        withdrawn.encode(into: &out)
        var last: Entry?
        for entry in entries {
            let isSame: Bool =
                last?.importID == entry.importID && last?.dot.origin == entry.dot.origin
            out.append(isSame ? 0 : 1)
            if !isSame {
                out.append(bigEndian: entry.importID.raw)
                out.append(bigEndian: entry.dot.origin.node.raw)
                out.append(bigEndian: entry.dot.origin.epoch.raw)
            }
            out.append(bigEndian: entry.dot.sequence)
            out.append(UInt8(entry.rows.bits.count))
            out += entry.rows.bits
            last = entry
        }
        return out
    }
}
