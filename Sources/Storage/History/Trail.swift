// The audit log: every write of a register, and the entries of RecipientAct.swift.
//
//     key     33 zeros | dot of the write 24 B                      in the table `history`
//     value   milliseconds since 1970 u64, 0 for not known | register, without its signature
//
// A register keeps its last value alone, as a mark does. No tenant has the id 0, so these rows lie
// ahead of everybody's history, and backups and seals have them without knowing of them.

public import Suppression

/// One write of a register.
public struct Act: Equatable, Sendable {
    /// When, in milliseconds since 1970; 0 where a pull brought it.
    public let millis: UInt64
    /// What was written; the value is empty where it may hold a secret.
    public let register: Register
    /// The write ID; nil if the row's key has no valid one.
    public let dot: Dot?

    package static let prefix: [UInt8] = [UInt8](repeating: 0, count: MarkKey.encodedBytes)
    /// Registers whose values are kept: a secret that was replaced must not stay for ever.
    private static let plainKinds: [String] = [
        "key/", "admin/", "deployer/", "voters", "function/", "ban/", "grant/", "stream/", "topic/",
        "format", "ledger", "undo", "signers/", "recovery/", "era/", "retention/", "erased/",
        "action/", "key-limits/", "domains/", "recovery-claim/", "soft-bounces/", "addresses/",
    ]
    fileprivate static let plain: [[UInt8]] =
        (plainKinds + StreamFlag.allCases.map { "\($0.rawValue)/" }).map { Array($0.utf8) }

    /// The value of an act's row, the same on every node.
    static func row(of register: Register, atMillis millis: UInt64) -> [UInt8] {
        // With several admins a name lies below `by/KEY/`, from whenever a node learns of them.
        let parts = register.name.split(
            separator: 0x2F,
            maxSplits: 2,
            omittingEmptySubsequences: false
        )
        let name =
            parts.count == 3 && parts[0].elementsEqual("by".utf8) ? parts[2] : register.name[...]
        let isPlain = Act.plain.contains { name.starts(with: $0) }
        let kept = Register(
            name: Array(name),
            generation: register.generation,
            final: register.final,
            value: isPlain ? register.value : [],
            author: register.author,
            signature: []
        )
        var row: [UInt8] = []
        row.append(bigEndian: millis)
        kept.encode(into: &row)
        return row
    }
}

extension Act {
    /// Reads a row whose checksum was verified.
    init(_ buffer: Unsealed) throws(DecodeError) {
        let bytes = buffer.bytes.span
        var key = ByteCursor(at: Act.prefix.count)
        var cursor = buffer.cursor
        var found: Dot?
        do { found = try Dot(bytes, at: &key) } catch { found = nil }
        dot = found
        millis = try cursor.u64(bytes)
        register = try Register(bytes, at: &cursor)
    }
}

extension Change {
    /// Whether the checkpoint of this change adds an entry to the audit log.
    public var isAudited: Bool { auditedRegister != nil || RecipientAct(self) != nil }

    fileprivate var auditedRegister: Register? {
        // The fence that precedes the undo of an import is no act; the undo has its own entry.
        guard let register, register.generation > 0, !register.name.starts(with: "undo/".utf8),
            // Nor is the claim that precedes the creation of a tenant.
            !register.name.starts(with: "tenant-claim/".utf8),
            // A purge has its own entry too, and its order replaces many other writes.
            !register.name.starts(with: PurgeOrders.namePrefix),
            // A forwarder reports its status every few minutes.
            !register.name.starts(with: "forwarder-status/".utf8)
        else { return nil }
        return register
    }
}

extension Checkpoint {
    /// Notes the write of a register; a replay finds it there.
    mutating func keepAct(
        _ change: Change,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        guard let register = change.auditedRegister, let dot = change.indexedDots.last
        else { return }
        let row = Act.row(of: register, atMillis: change.time.wallMillis)
        record.begin { $0.append(contentsOf: Act.prefix + dot.key) }
        record.seal { $0.append(contentsOf: row) }
        try transaction.putIfAbsent(record, in: tables.history)
    }
}

extension ReadTransaction {
    /// Some acts behind a place, and where to go on; nil at the end.
    ///
    /// - Throws: `.corrupt` where one cannot be read: a trail with a hole is none.
    public func acts(
        after place: [UInt8],
        limit: Int
    ) throws(StorageError) -> (acts: [Act], next: [UInt8]?) {
        var acts: [Act] = []
        var next: [UInt8]?
        var isDamaged = false
        var buffer = Unsealed()
        _ = try walk(\.history, after: Act.prefix + place) { key, value in
            let bytes = key.copied
            guard bytes.starts(with: Act.prefix) else { return false }
            do throws(DecodeError) {
                try buffer.open(key: key, value: value)
                acts.append(try Act(buffer))
            } catch { isDamaged = true }
            if acts.count >= limit { next = Array(bytes.dropFirst(Act.prefix.count)) }
            return next == nil && !isDamaged
        }
        guard !isDamaged else { throw .corrupt("an entry of the audit log is damaged") }
        return (acts, next)
    }
}
