// Many people suppressed by one write: a part of an import, the members of one SADD.
//
//     tenant u64 | stream u32 | topic u32 | reason u8 | source u8 | count u16 | flags u8
//     | recipients 16 B each | with flag 1: times u64 each, milliseconds since 1970
//     | with flag 2, since format 4: import ID u64 | actor u64; flag 4: restated
//     | flag 8, since format 5: rows keep the write's time; with flag 16: shown sources u8 each
//
// One dot stands for all of them. A dot is the identity of a write, and marks compare dots key by
// key, so nothing is lost by sharing it: a consent names the dot under one person's key and leaves
// everybody else's alone. What is gained is a log record and an index entry a write instead of one
// a person: 16 bytes a row instead of 220 before the marks themselves.

/// The import that a list is part of.
public struct ListOrigin: Equatable, Sendable {
    /// The import.
    public let id: ImportID
    /// The leading 64 bits of the hash of the API key that wrote the list.
    public let actor: UInt64
    /// Whether the undo of another import wrote the list again.
    ///
    /// Such a list never takes the fast path for imports, where the change feed would see it later
    /// than the consents that follow it.
    public let isRestated: Bool
    /// Whether each row keeps the time of the write apart from its date, which needs format 5.
    public let keepsWriteTime: Bool

    /// Names an import.
    public init(
        id: ImportID,
        actor: UInt64,
        isRestated: Bool = false,
        keepsWriteTime: Bool = false
    ) {
        self.keepsWriteTime = keepsWriteTime
        self.id = id
        self.actor = actor
        self.isRestated = isRestated
    }
}

/// People who are suppressed in the same place for the same reason by one write.
public struct SuppressionList: Equatable, Sendable {
    /// The legal sender.
    public let tenant: TenantID
    /// Where; as wide as the reason demands.
    public let scope: Scope
    /// Why.
    public let reason: Reason
    /// Through which door.
    public let source: Source
    /// Who; 1 to `Limits.listPeopleCount`.
    public let recipients: [Recipient]
    /// When each opted out, in milliseconds since 1970, 0 for the change's own time; empty when
    /// that holds for all.
    public let millis: [UInt64]
    /// Nil unless the list is part of an import with an ID.
    public let origin: ListOrigin?
    /// The source that each row displays; empty if all display the import.
    ///
    /// Only a list that keeps its write time has them.
    public let shownSources: [Source]

    /// Puts a list together; the scope is widened where the reason demands it.
    ///
    /// - Parameter millis: empty, or one a recipient.
    public init(
        tenant: TenantID,
        scope: Scope,
        reason: Reason,
        source: Source,
        recipients: [Recipient],
        millis: [UInt64] = [],
        origin: ListOrigin? = nil,
        shownSources: [Source] = []
    ) {
        precondition(shownSources.isEmpty || shownSources.count == recipients.count)
        precondition(shownSources.isEmpty || origin?.keepsWriteTime == true)
        self.shownSources = shownSources.contains { $0 != .imported } ? shownSources : []
        precondition((1...Limits.listPeopleCount).contains(recipients.count))
        precondition(millis.isEmpty || millis.count == recipients.count)
        self.tenant = tenant
        self.scope = reason.widened(scope)
        self.reason = reason
        self.source = source
        self.recipients = recipients
        self.millis = millis
        self.origin = origin
    }

    /// How many people.
    public var count: Int { recipients.count }

    /// The key of the n-th person's mark.
    public func key(_ n: Int) -> MarkKey {
        MarkKey(
            person: Person(tenant: tenant, recipient: recipients[n]),
            scope: scope,
            reason: reason
        )
    }

    /// When the n-th person opted out.
    ///
    /// - Parameter own: the change's own time.
    public func time(_ n: Int, own: HybridTime) -> HybridTime {
        guard !millis.isEmpty, millis[n] > 0 else { return own }
        return HybridTime(raw: millis[n] << 16)
    }

    /// The suppression of the n-th person, given the ID and the time of the list's write.
    func suppression(_ n: Int, dot: Dot, time own: HybridTime) -> SuppressingDot {
        guard source == .imported, let origin else {
            return SuppressingDot(dot: dot, time: time(n, own: own), source: source)
        }
        guard origin.keepsWriteTime else {
            let date: HybridTime = time(n, own: own)
            return SuppressingDot(dot: dot, time: date, source: source, evidence: origin.id.raw)
        }
        return SuppressingDot(
            dot: dot,
            time: own,
            source: (shownSources.isEmpty ? source : shownSources[n]).repeatedByImport,
            evidence: origin.id.raw,
            repeatsSinceMillis: millis.isEmpty ? 0 : millis[n]
        )
    }

    /// Appends the bytes above.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: tenant.raw)
        out.append(bigEndian: scope.stream.raw)
        out.append(bigEndian: scope.topic.raw)
        out.append(reason.raw)
        out.append(source.raw)
        out.append(bigEndian: UInt16(recipients.count))
        let originFlags: UInt8 = origin.map { $0.isRestated ? 6 : 2 } ?? 0
        let timeFlags: UInt8 = origin?.keepsWriteTime != true ? 0 : shownSources.isEmpty ? 8 : 24
        out.append(originFlags | timeFlags | (millis.isEmpty ? 0 : 1))
        out.reserveCapacity(out.count + recipients.count * 24)
        for recipient in recipients {
            out.append(bigEndian: recipient.high)
            out.append(bigEndian: recipient.low)
        }
        for time in millis { out.append(bigEndian: time) }
        guard let origin else { return }
        out.append(bigEndian: origin.id.raw)
        out.append(bigEndian: origin.actor)
        for source in shownSources { out.append(source.raw) }
    }

    /// Reads a list.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        tenant = TenantID(raw: try cursor.u64(bytes))
        let stream = StreamID(raw: try cursor.u32(bytes))
        scope = Scope(stream: stream, topic: TopicID(raw: try cursor.u32(bytes)))
        reason = Reason(raw: try cursor.u8(bytes))
        source = Source(raw: try cursor.u8(bytes))
        let count = Int(try cursor.u16(bytes))
        let flags = try cursor.u8(bytes)
        let hasTimes = flags & 1
        let areFlagsValid: Bool = flags < 2 || flags < 32 && flags & 2 != 0 && flags & 24 != 16
        guard (1...Limits.listPeopleCount).contains(count), areFlagsValid,
            cursor.remaining(bytes) >= count * (hasTimes == 1 ? 24 : 16),
            reason.widened(scope) == scope
        else { throw .malformed }
        var recipients: [Recipient] = []
        recipients.reserveCapacity(count)
        for _ in 0..<count {
            recipients.append(
                Recipient(high: try cursor.u64(bytes), low: try cursor.u64(bytes))
            )
        }
        self.recipients = recipients
        var millis: [UInt64] = []
        if hasTimes == 1 {
            for _ in 0..<count { millis.append(try cursor.u64(bytes)) }
        }
        self.millis = millis
        guard flags & 2 != 0 else {
            origin = nil
            shownSources = []
            return
        }
        guard let id = ImportID(raw: try cursor.u64(bytes)) else { throw .malformed }
        origin = ListOrigin(
            id: id,
            actor: try cursor.u64(bytes),
            isRestated: flags & 4 != 0,
            keepsWriteTime: flags & 8 != 0
        )
        shownSources = try cursor.take(flags & 16 == 0 ? 0 : count, of: bytes).map(Source.init)
        guard flags & 16 == 0 || shownSources.contains(where: { $0 != .imported }) else {
            throw .malformed
        }
    }
}
