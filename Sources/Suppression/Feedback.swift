// Feedback: a text that a recipient's page attaches to an opt-out, such as the answer to a survey.
//
// It is written and stored like an external ID (RefList.swift), under the key of its suppression
// record with the top bit of the reason set. No record has such a key. So replication, repair,
// backups and erasure handle feedback without knowing of it, and a record keeps its latest text.
// Since format 4; see Docs/decisions/0045.
//
// A bounce has no feedback. Since format 8, the same key holds the status code of its last report.

extension Reason {
    /// Whether this is a hard or a soft bounce.
    public var isBounce: Bool { self == .hardBounce || self == .softBounce }
}

extension MarkKey {
    private static var feedbackBit: UInt8 { 0x80 }

    /// The key under which this record's feedback is stored.
    public var feedbackKey: MarkKey {
        MarkKey(person: person, scope: scope, reason: Reason(raw: reason.raw | MarkKey.feedbackBit))
    }

    /// The record whose feedback is stored under this key; nil for any other key.
    public var feedbackSubject: MarkKey? {
        guard reason.raw & MarkKey.feedbackBit != 0 else { return nil }
        let own: Reason = Reason(raw: reason.raw & ~MarkKey.feedbackBit)
        return MarkKey(person: person, scope: scope, reason: own)
    }

    /// The most bytes that an encrypted text under this key has.
    public var sealedTextBytes: Int {
        if reason == .storedAddress { return Limits.storedAddressBytes + Limits.sealingBytes }
        guard feedbackSubject != nil else { return Limits.sealedRefBytes }
        return Limits.feedbackBytes + Limits.sealingBytes
    }
}

extension Change {
    /// The feedback that this write stores, and the record that it belongs to.
    public var feedback: (subject: MarkKey, text: KeptRef)? {
        guard let entry = refs?.entries.first, let subject = entry.key.feedbackSubject else {
            return nil
        }
        return (subject, KeptRef(time: time, sealed: entry.sealed))
    }

    /// The record that got feedback after its opt-out, and so appears in the change feed again.
    public var amendedKey: MarkKey? { refs?.isAmendment == true ? feedback?.subject : nil }
}

extension Mark {
    /// When the opt-out that is in force began, in milliseconds since 1970; nil without one.
    ///
    /// Feedback from before that time belongs to an earlier opt-out. Imports do not count.
    public func optOutMillis(atSeconds now: UInt64) -> UInt64? {
        suppressions.lazy.filter { $0.shownSource != .imported && $0.isLive(atSeconds: now) }
            .map { $0.since.wallMillis }.min()
    }
}
