// The key of a recipient's stored address, since format 5.
//
// An address is written and stored like an external ID (RefList.swift), under a reason byte that no
// record has. So replication, repair, backups and erasure handle it, and checks never read it.

extension Reason {
    /// The reason byte in the key of a stored address.
    public static var storedAddress: Reason { Reason(raw: 0x1F) }
}

extension MarkKey {
    /// Whether the text under this key expires by its own time, as feedback and addresses do.
    public var hasExpiringText: Bool { feedbackSubject != nil || reason == .storedAddress }
}

extension Person {
    /// The key under which this recipient's address is stored.
    public var addressKey: MarkKey { MarkKey(person: self, scope: .tenant, reason: .storedAddress) }
}
