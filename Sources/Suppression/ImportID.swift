// Which imports a suppression came from, so that one of them can be undone.
//
// A record keeps one suppression for each node run, and a consent that names it also covers every
// earlier write of that run. A suppression written by an import therefore lists the writes that it
// replaced (Docs/decisions/0037).
//
// That list is a function of the set of merged writes, so all replicas get the same bytes: newest
// first, one entry for each import, ending at the first write that no import made or after
// `Limits.replacedWritesCount` entries, and without what a consent covers.

/// Identifies one import: its start in milliseconds (42 bits), 21 random bits and a zero bit.
///
/// The zero bit tells it from the domain hash of a bounce, which is stored in the same field.
public struct ImportID: Hashable, Sendable {
    /// The bits on disk and between nodes; never 0.
    public let raw: UInt64

    /// Wraps stored bits; nil if they cannot be an import ID.
    public init?(raw: UInt64) {
        guard raw != 0, raw & 1 == 0 else { return nil }
        self.raw = raw
    }

    /// Makes the ID of an import that starts now.
    public init(startMillis: UInt64, random: UInt64) {
        raw = max(startMillis << 22 | random & 0x3F_FFFE, 2)
    }

    /// Stands for more imports of one record than can be undone separately; no undo names it.
    public static let several: ImportID = ImportID(startMillis: 0, random: 0)

    /// When the import started, in milliseconds since 1970.
    public var startMillis: UInt64 { raw >> 22 }
}

/// One of the writes that a suppression stands for, all of which have its origin.
public struct SuppressingWrite: Equatable, Sendable {
    /// The sequence number of its write ID.
    public let sequence: UInt64
    /// The import that wrote it; nil for any other source, and for an import without an ID.
    public let importID: ImportID?
    /// Seconds since 1970 after which it expires; 0 for never.
    public let expiresSeconds: UInt64

    static let encodedBytes: Int = 24

    /// Whether it has not expired, with the same slack as a suppression.
    public func isLive(atSeconds now: UInt64) -> Bool {
        expiresSeconds == 0 || now < expiresSeconds
            || now - expiresSeconds < Limits.expirySlackSeconds
    }
}

extension Source {
    private static var importBit: UInt8 { 0x80 }

    /// The stored source of an import's write that displays this one; since format 5.
    public var repeatedByImport: Source { Source(raw: raw | Source.importBit) }

    /// The stored source of a single write of this source that displays another.
    public func showing(_ shown: Source) -> Source { shown == self ? self : shown.repeatedByImport }

    /// The source to display, if this value came from `repeatedByImport`.
    public var shownByImport: Source? {
        raw & Source.importBit == 0 ? nil : Source(raw: raw & ~Source.importBit)
    }
}

extension Mark {
    /// The source that an import displays when it repeats this record.
    public var shownSource: Source {
        suppressions.first { $0.shownSource != .imported }?.shownSource ?? .imported
    }
}

extension SuppressingDot {
    /// The source byte on disk and between nodes.
    public var storedSource: Source { keepsWriteTime ? shownSource.repeatedByImport : source }

    /// The date of this write in a history: an import's may be earlier than the write.
    public var dateMillis: UInt64 { (keepsWriteTime ? since : time).wallMillis }

    /// When it was written; of an import before format 5, the earliest time that is possible.
    public var writtenMillis: UInt64 {
        keepsWriteTime ? time.wallMillis : max(time.wallMillis, importID?.startMillis ?? 0)
    }

    /// The import that wrote this suppression, if it has an ID.
    public var importID: ImportID? { source == .imported ? ImportID(raw: evidence) : nil }

    /// This write and the writes that it replaced, newest first.
    public var writes: [SuppressingWrite] {
        let own = SuppressingWrite(
            sequence: dot.sequence,
            importID: importID,
            expiresSeconds: expiresSeconds
        )
        return [own] + replaced
    }

    /// Whether `replaced` is full, so that earlier writes may be missing from it.
    public var mayHaveReplacedMore: Bool { replaced.count == Limits.replacedWritesCount }

    /// Records that this suppression takes the place of one of the same origin that is not newer.
    mutating func replace(_ other: SuppressingDot) {
        guard importID != nil else { return }
        replaced = canonical(replaced + other.writes)
    }

    /// Forgets the replaced writes that a consent covers.
    mutating func forgetReplaced(through covered: Dot) {
        guard !replaced.isEmpty, covered.origin == dot.origin else { return }
        replaced.removeAll { $0.sequence <= covered.sequence }
    }

    /// The entries of `earlier` that this suppression keeps, in their order on disk.
    func canonical(_ earlier: [SuppressingWrite]) -> [SuppressingWrite] {
        guard let own = importID else { return [] }
        var kept: [SuppressingWrite] = []
        for write in earlier.sorted(by: { $0.sequence > $1.sequence }) {
            guard write.sequence < kept.last?.sequence ?? dot.sequence, write.importID != own,
                !kept.contains(where: { $0.importID == write.importID })
            else { continue }
            kept.append(write)
            if write.importID == nil || kept.count == Limits.replacedWritesCount { break }
        }
        return kept
    }
}
