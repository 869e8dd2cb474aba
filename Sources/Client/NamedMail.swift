// Applies the one rule (Suppression's RecipientRecords) to records that an API response names.
//
// A client knows streams and topics by name, and the rule knows them by ID. The rule only asks
// whether a record's stream and topic are the mail's, so two IDs stand for all names.

package import Suppression
package import Wire

/// A suppression as an export, the change feed or a history names it.
public struct NamedRecord: Sendable {
    /// The stream, or `*`; nil if the node lacks the name, which may then be any.
    let stream: String?
    /// The topic, in the same way.
    let topic: String?
    /// The reason; one that this version does not know stops all mail.
    package let reason: Reason
    /// When it expires, in seconds since 1970; 0 for never.
    var expiresSeconds: UInt64 = 0
    /// The scopes of the exceptions that cover it.
    package var exceptions: [(stream: String?, topic: String?)] = []

    /// Takes the members of a row; `until` is an RFC 3339 time.
    public init(stream: String?, topic: String?, reason: String, until: String? = nil) {
        self.stream = stream
        self.topic = topic
        self.reason = Reason(named: reason) ?? Reason(raw: 0x1F)
        expiresSeconds = (until.flatMap(Timestamp.parse) ?? 0) / 1_000
    }

    /// Reads a row of JSON.
    package init(_ row: JSONValue) {
        self.init(
            stream: row["stream"]?.string,
            topic: row["topic"]?.string,
            reason: row["reason"]?.string ?? "",
            until: row["until"]?.string
        )
    }

    /// Whether a record of this reason can be written with an expiry.
    public var mayExpire: Bool { reason.mayExpire }
}

/// The mail of a stream and topic; `*` means any.
public struct NamedMail: Sendable {
    private static let person: Person = Person(
        tenant: TenantID(raw: 1),
        recipient: Recipient(high: 0, low: 0)
    )

    private let stream: String
    private let topic: String
    private let streamClass: StreamClass

    /// Names the mail.
    public init(stream: String, topic: String, isTransactional: Bool = false) {
        self.stream = stream
        self.topic = topic
        streamClass = isTransactional ? .transactional : .marketing
    }

    /// Whether a record stops any of this mail at a time, in milliseconds since 1970.
    ///
    /// By default the time is before every expiry.
    public func isStopped(by record: NamedRecord, atMillis millis: UInt64 = 0) -> Bool {
        stop(by: record, atMillis: millis) != nil
    }

    /// Whether a record stops all of this mail until it expires.
    public func isWhollyStopped(by record: NamedRecord) -> Bool {
        stop(by: record, atMillis: 0)?.isWhole == true
    }

    /// Whether a record stops any of this mail until a consent removes it.
    public func isPermanentlyStopped(by record: NamedRecord) -> Bool {
        stop(by: record, atMillis: 0).map { $0.untilSeconds == nil } ?? false
    }

    private func stop(by record: NamedRecord, atMillis millis: UInt64) -> ActiveStop? {
        let dot = Dot(origin: Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1)), sequence: 1)
        let write = SuppressingDot(
            dot: dot,
            time: HybridTime(raw: 0),
            source: .api,
            expiresSeconds: record.expiresSeconds
        )
        let key = MarkKey(
            person: NamedMail.person,
            scope: scope(record.stream, record.topic),
            reason: record.reason
        )
        var records: [KeyedMark] = [KeyedMark(key: key, mark: Mark(write))]
        for case (let stream?, let topic?) in record.exceptions {
            let exception: MarkKey = key.exception(at: scope(stream, topic))
            records.append(KeyedMark(key: exception, mark: Mark(covering: [dot])))
        }
        return RecipientRecords(records, of: NamedMail.person, nowSeconds: millis / 1_000)
            .ruling(on: scope(stream, topic), streamClass).cause
    }

    private func scope(_ otherStream: String?, _ otherTopic: String?) -> Scope {
        func id(_ name: String?, own: String) -> UInt32 {
            name == "*" ? 0 : name == nil || name == own ? 1 : 2
        }
        return Scope(
            stream: StreamID(raw: id(otherStream, own: stream)),
            topic: TopicID(raw: id(otherTopic, own: topic))
        )
    }
}
