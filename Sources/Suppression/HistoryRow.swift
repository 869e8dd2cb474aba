// Rows of the tables `history` and `evidence`, as storage reads them and repair exchanges them.
//
// Repair treats both tables as one ordered list. A row's position in that list is one byte for the
// table (0 `history`, 1 `evidence`) followed by the row's key. Values are as on disk, without the
// checksum (Docs/internals/formats.md).

/// What a node knows about the erasures of a recipient that have all ended.
public struct EndedErasures: Equatable, Sendable {
    /// A hash of the write IDs that consents removed from the erasure record; 0 for none.
    public let fingerprint: UInt64
    /// When the last erasure ended, in milliseconds since 1970; 0 if the node does not know.
    public let endMillis: UInt64

    /// The default describes a recipient who was never erased.
    public init(fingerprint: UInt64 = 0, endMillis: UInt64 = 0) {
        self.fingerprint = fingerprint
        self.endMillis = endMillis
    }
}

/// One row of either table.
public struct HistoryRow: Equatable, Sendable {
    /// What a row stores.
    public enum Kind: Sendable {
        /// A suppression that was replaced or removed.
        case pastSuppression
        /// An entry of the audit log.
        case auditEntry
        /// A consent and its evidence.
        case consent
        /// An external ID.
        case externalID
    }

    /// Bytes of the longest position: table, record key and write ID.
    public static var positionBytes: Int { 1 + MarkKey.encodedBytes + Dot.encodedBytes }

    /// The table byte of the rows in which repair exchanges settings; they are not stored so.
    public static var settingsTable: UInt8 { 0x80 }

    /// The table's byte, then the key.
    public let position: [UInt8]
    /// The stored value.
    public let value: [UInt8]
    /// The recipient's erasures, in the snapshot from which the row was read.
    public let erasures: EndedErasures

    /// Creates a row.
    ///
    /// The position must satisfy `isKnown`.
    public init(position: [UInt8], value: [UInt8], erasures: EndedErasures = EndedErasures()) {
        self.position = position
        self.value = value
        self.erasures = erasures
    }

    /// Whether this version writes keys of this length to the table.
    ///
    /// Repair ignores other rows.
    public static func isKnown(table: UInt8, keyBytes: Int) -> Bool {
        table <= 1 && keyBytes == positionBytes - 1
            || table == 1 && keyBytes == MarkKey.encodedBytes
    }

    /// What this row stores.
    public var kind: Kind {
        guard position[0] == 0 else {
            return position.count == HistoryRow.positionBytes ? .consent : .externalID
        }
        let isZero: Bool = position[1...MarkKey.encodedBytes].allSatisfy { $0 == 0 }
        return isZero ? .auditEntry : .pastSuppression
    }

    /// The key prefix of the rows that are merged together: those of one suppression record.
    ///
    /// An entry of the audit log is a group of its own.
    public var group: ArraySlice<UInt8> {
        if position[0] == HistoryRow.settingsTable { return position[1...] }
        return kind == .auditEntry ? position[1...] : position[1...MarkKey.encodedBytes]
    }

    /// Bytes of the row in a message.
    public var byteCount: Int { position.count + value.count + 21 }
}

/// The positions from `start` up to, but not including, `end`.
public struct HistoryRange: Equatable, Sendable {
    /// The first position.
    public let start: [UInt8]
    /// The first position that is not included.
    public let end: [UInt8]

    /// Neither position may be empty.
    public init(start: [UInt8], end: [UInt8]) {
        self.start = start
        self.end = end
    }

    /// All settings.
    public static var settings: HistoryRange {
        HistoryRange(start: [HistoryRow.settingsTable], end: [HistoryRow.settingsTable + 1])
    }

    /// Both tables.
    public static var all: HistoryRange { HistoryRange(start: [0], end: [2]) }
}

/// The intact rows of a range, reduced to what a comparison needs.
public struct HistorySummary: Equatable, Sendable {
    /// The range that was read.
    public let range: HistoryRange
    /// The number of rows.
    public let count: Int
    /// The sum of their checksums.
    public let digest: UInt64

    /// Creates a summary.
    public init(range: HistoryRange, count: Int, digest: UInt64) {
        self.range = range
        self.count = count
        self.digest = digest
    }
}

/// What a node stores for one group of rows.
public struct HistoryGroup: Sendable {
    /// The key of the suppression record.
    public let key: MarkKey
    /// The suppression record; empty if it is missing or unreadable.
    public var mark: Mark = Mark()
    /// The intact rows of both tables.
    public var rows: [HistoryRow] = []
    /// Nil while an erasure is active, or the erasure record is unreadable.
    public var erasures: EndedErasures? = EndedErasures()
    /// The node has reached its limit of past suppressions for this record.
    public var isFull: Bool = false

    /// Creates a group for which nothing is stored.
    public init(key: MarkKey) { self.key = key }
}

/// The result of merging a peer's rows.
public struct HistoryCounts: Equatable, Sendable {
    /// Rows that the node should have had and did not.
    public var missing: UInt64 = 0
    /// Rows that the merge writes: the missing ones, and those that only add detail.
    public var written: UInt64 = 0
    /// Rows that contradict the node's own.
    ///
    /// Neither version is changed.
    public var conflicts: UInt64 = 0

    /// All zero.
    public init() {}

    /// Adds another result.
    public mutating func add(_ other: HistoryCounts) {
        missing &+= other.missing
        written &+= other.written
        conflicts &+= other.conflicts
    }
}
