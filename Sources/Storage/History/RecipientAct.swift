// Resubscriptions and erasures in the audit log, since format 4.
//
// Each node derives the entry from the write itself, so a consent costs no second write. It is
// stored like the write of a register named `resubscribe` or `erase` (Trail.swift), with the value
//
//     actor u64 | tenant u64 | stream u32 | topic u32 | reason u8 | source u8 | count u16
//     | import ID u64, 0 for none
//
// The entry does not name the recipient, so neither an erasure nor a retention rule deletes it.

public import Suppression

/// A resubscription or an erasure, without its recipients.
public struct RecipientAct: Equatable, Sendable {
    /// True for an erasure, false for a resubscription.
    public let isErasure: Bool
    /// The leading 64 bits of the hash of the key that asked; 0 for none.
    public let actor: UInt64
    /// The recipients' tenant.
    public let tenant: TenantID
    /// The scope of the record.
    public let scope: Scope
    /// The reason of the record.
    public let reason: Reason
    /// Where the request came from.
    public let source: Source
    /// The number of recipients.
    public private(set) var count: UInt16 = 1
    /// The import that erased them, if any.
    public private(set) var importID: ImportID?

    private static let erase: [UInt8] = Array("erase".utf8)
    private static let resubscribe: [UInt8] = Array("resubscribe".utf8)

    /// The entry for a write; nil for most writes, also those of a bulk undo, which has its own.
    init?(_ change: Change) {
        switch change.body {
        case .consent(let key, _, let evidence):
            guard let author = ConsentAuthor(of: evidence), !author.isBulk else { return nil }
            self.init(isErasure: false, key, .api, actor: author.actor)
        case .suppress(let key, let suppression) where key.reason == .erasure:
            self.init(isErasure: true, key, suppression.source, actor: suppression.evidence)
        case .list(let list) where list.reason == .erasure:
            guard let origin = list.origin, !origin.isRestated else { return nil }
            self.init(isErasure: true, list.key(0), .imported, actor: origin.actor)
            count = UInt16(list.count)
            importID = origin.id
        default: return nil
        }
    }

    private init(isErasure: Bool, _ key: MarkKey, _ source: Source, actor: UInt64) {
        self.isErasure = isErasure
        self.actor = actor
        self.source = source
        tenant = key.person.tenant
        scope = key.scope
        reason = key.reason
    }

    /// Reads an entry of the audit log; nil if it is of another kind.
    public init?(_ register: Register) {
        isErasure = register.name == RecipientAct.erase
        guard isErasure || register.name == RecipientAct.resubscribe else { return nil }
        let value: [UInt8] = register.value
        do {
            let bytes = value.span
            var cursor = ByteCursor()
            actor = try cursor.u64(bytes)
            tenant = TenantID(raw: try cursor.u64(bytes))
            let stream = StreamID(raw: try cursor.u32(bytes))
            scope = Scope(stream: stream, topic: TopicID(raw: try cursor.u32(bytes)))
            reason = Reason(raw: try cursor.u8(bytes))
            source = Source(raw: try cursor.u8(bytes))
            count = try cursor.u16(bytes)
            importID = ImportID(raw: try cursor.u64(bytes))
        } catch { return nil }
    }

    /// The form in which the audit log stores it.
    var register: Register {
        var value: [UInt8] = []
        value.append(bigEndian: actor)
        value.append(bigEndian: tenant.raw)
        value.append(bigEndian: scope.stream.raw)
        value.append(bigEndian: scope.topic.raw)
        value.append(reason.raw)
        value.append(source.raw)
        value.append(bigEndian: count)
        value.append(bigEndian: importID?.raw ?? 0)
        return Register(
            name: isErasure ? RecipientAct.erase : RecipientAct.resubscribe,
            generation: 1,
            final: false,
            value: value,
            author: [],
            signature: []
        )
    }
}

extension Checkpoint {
    /// Adds a resubscription or an erasure to the audit log; a replay finds it there.
    mutating func keepRecipientAct(
        _ change: Change,
        _ transaction: borrowing WriteTransaction
    ) throws(StorageError) {
        guard let act = RecipientAct(change) else { return }
        record.begin { $0.append(contentsOf: Act.prefix + change.dot.key) }
        record.seal {
            $0.append(bigEndian: change.time.wallMillis)
            act.register.encode(into: &$0)
        }
        try transaction.putIfAbsent(record, in: tables.history)
    }
}

extension ReadTransaction {
    /// The entry of the audit log for a write; nil if there is none, or it is damaged.
    public func recipientAct(of dot: Dot) throws(StorageError) -> RecipientAct? {
        var buffer = Unsealed()
        guard try read(Act.prefix + dot.key, in: tables.history, into: &buffer) == .intact else {
            return nil
        }
        do { return RecipientAct(try Act(buffer).register) } catch { return nil }
    }
}
