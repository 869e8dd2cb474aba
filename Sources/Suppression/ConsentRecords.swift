// Records that hold only consents, since format 4. Their reason byte tells them apart:
//
//     10                       a first consent, which covers its own write ID
//     0x40 | reason            an exception to the stream's record of that reason
//     0x40 | 0x20 | reason     an exception to the all-mail record of that reason
//
// An exception lies at the scope that the recipient took back. Its key names exactly one wider
// record, so a consent to one opt-out never covers another that has a lower write ID.

extension Reason {
    /// The reason byte of a first consent.
    public static var consent: Reason { Reason(raw: 10) }

    /// Whether this is the reason byte of an exception.
    public var isException: Bool { raw & 0xC0 == 0x40 }

    /// Whether records with this reason byte never suppress.
    public var holdsOnlyConsents: Bool { isException || self == .consent }

    /// The word in answers, also for records that no caller can write by naming a reason.
    public var word: String {
        name ?? (isException ? "exception" : self == .consent ? "consent" : "newer")
    }

    /// The reason of the suppressions that consents under this reason byte answer.
    public var answered: Reason {
        isException ? Reason(raw: raw & 0x1F) : self == .consent ? .unsubscribe : self
    }

    /// The reason byte of an exception to a record of this reason.
    public func exception(toAllMail: Bool) -> Reason {
        Reason(raw: 0x40 | (toAllMail ? 0x20 : 0) | raw & 0x1F)
    }
}

extension Scope {
    /// Whether all mail of another scope belongs to this one.
    public func includes(_ other: Scope) -> Bool {
        stream == .any || stream == other.stream && (topic == .any || topic == other.topic)
    }
}

extension MarkKey {
    /// The key of the exception to this record for a narrower scope.
    public func exception(at narrower: Scope) -> MarkKey {
        let byte: Reason = reason.exception(toAllMail: scope.stream == .any)
        return MarkKey(person: person, scope: narrower, reason: byte)
    }

    /// The record that this exception overrides; nil for any other record.
    public var overridden: MarkKey? {
        guard reason.isException else { return nil }
        let stream: StreamID = reason.raw & 0x20 == 0 ? scope.stream : .any
        let wide = Scope(stream: stream, topic: .any)
        return MarkKey(person: person, scope: wide, reason: reason.answered)
    }

    /// The key under which the recipient filter lists this record; nil for a first consent.
    ///
    /// An exception takes the entry of the record that it overrides. Its entry always asks for a
    /// lookup, so the filter no longer denies that record's mail by itself.
    @inline(__always)
    public var filterKey: MarkKey? { reason.holdsOnlyConsents ? overridden : self }
}
