// One mark as one line of an export: NDJSON, the fields that `show` gives and who it is about.
//
//     {"recipient":"00112233445566778899aabbccddeeff","stream":"news","topic":"*",
//      "reason":"unsubscribe","suppressed":true,"since":"2026-11-21T03:51:00.123Z",
//      "ids":["..."],"source":"one-click","pepper":"8f0c2a5e7b9d1346"}
//
// `until` follows `since` where the mark ends by itself: a pause, a soft bounce. `ref` stands at
// the end where the sender has said what it calls the person, and `domain` in a domain rule. An
// exception has `overrides_stream`, `overrides_reason` and `active`.
//
// Without an `address`, a person is the digest under the tenant's pepper, in hex: whoever
// has the list of addresses and the pepper can join the two, nobody else can. Under another pepper
// the same digest means nobody at all. So each row names its pepper by a fingerprint, and an import
// refuses the rows of another one; in each row, because exports are cut, sorted and put together.

public import Suppression

/// A mark to be written.
public struct ExportRow: Sendable {
    /// Who it is about.
    public let recipient: Recipient
    /// Name of the stream, or `*`; nil for a stream whose name this node does not know.
    public let stream: [UInt8]?
    /// Name of the topic, or `*`; nil as for the stream.
    public let topic: [UInt8]?
    /// Why; a reason of a newer version is written as `newer`.
    public let reason: Reason
    /// False for a mark that a consent has lifted, or that has expired.
    public let isSuppressed: Bool
    /// When the oldest live opt-out was made, in milliseconds since 1970; nil when not known.
    public let sinceMillis: UInt64?
    /// When it ends by itself, in milliseconds since 1970; nil, and left out, when it does not.
    public let untilMillis: UInt64?
    /// What a consent would have to name; nil leaves the field out.
    public let ids: [[UInt8]]?
    /// Through which door the last opt-out came; nil when not known.
    public let source: Source?
    /// Names the pepper of the digest, `Digester.fingerprint`; nil leaves the field out.
    public let pepper: UInt64?
    /// What the sender calls the person; nil leaves the field out.
    ///
    /// Of a domain rule, `@` and the domain.
    public let ref: [UInt8]?
    /// Of an exception: the record that it overrides, and whether it does so now.
    public var overrides: (stream: [UInt8]?, reason: Reason, isActive: Bool)?
    /// When an import stopped the mail again, if a consent is later than the imported date.
    public var stoppedSinceMillis: UInt64?
    /// When the newest opt-out in effect was written, and whether an import gave it an older date.
    public var latest: (millis: UInt64, isImport: Bool)?
    /// The stored address; empty is written as null, and nil leaves the field out.
    public var address: [UInt8]?

    /// Puts a row together.
    public init(
        recipient: Recipient,
        stream: [UInt8]?,
        topic: [UInt8]?,
        reason: Reason,
        isSuppressed: Bool,
        sinceMillis: UInt64?,
        untilMillis: UInt64? = nil,
        ids: [[UInt8]]?,
        source: Source?,
        pepper: UInt64? = nil,
        ref: [UInt8]? = nil
    ) {
        self.recipient = recipient
        self.stream = stream
        self.topic = topic
        self.reason = reason
        self.isSuppressed = isSuppressed
        self.sinceMillis = sinceMillis
        self.untilMillis = untilMillis
        self.ids = ids
        self.source = source
        self.pepper = pepper
        self.ref = ref
    }
}

extension [UInt8] {
    /// Appends a row and its LF: at most some 890 bytes and 90 an id.
    public mutating func appendExportRow(_ row: ExportRow) {
        appendJSON { $0.exportRow(row) }
        append(0x0A)
    }
}

extension JSONWriter {
    /// A row as one object.
    public mutating func exportRow(_ row: ExportRow) {
        beginObject()
        key("recipient")
        hex(high: row.recipient.high, low: row.recipient.low)
        members(ofRecord: row)
        if let (millis, isImport) = row.latest {
            key("latest")
            time(millis: millis)
            if isImport { field("latest_is_import", true) }
        }
        endObject()
    }

    /// The members of a row after `recipient`.
    public mutating func members(ofRecord row: ExportRow) {
        name("stream", row.stream)
        name("topic", row.topic)
        field("reason", row.reason.word)
        field("suppressed", row.isSuppressed)
        key("since")
        if let since = row.sinceMillis { time(millis: since) } else { null() }
        if let until = row.untilMillis {
            key("until")
            time(millis: until)
        }
        if let millis = row.stoppedSinceMillis {
            key("stopped_since")
            time(millis: millis)
        }
        if let ids = row.ids {
            key("ids")
            beginArray()
            for id in ids { string(id.span) }
            endArray()
        }
        field("source", row.source?.name)
        if let pepper = row.pepper { field("pepper", hexText(pepper)) }
        if let ref = row.ref { reference(ref) }
        if let address = row.address { name("address", address.isEmpty ? nil : address) }
        if let (stream, reason, isActive) = row.overrides {
            overrides(stream: stream, reason)
            field("active", isActive)
        }
    }

    /// A record's stored reference: `domain` for a domain rule, `ref` for any other.
    public mutating func reference(_ text: [UInt8]) {
        let isDomain: Bool = text.first == UInt8(ascii: "@")
        name(isDomain ? "domain" : "ref", Array(text.dropFirst(isDomain ? 1 : 0)))
    }

    /// The members of an exception that name the record it overrides, whose topic is always `*`.
    public mutating func overrides(stream: [UInt8]?, _ reason: Reason) {
        name("overrides_stream", stream)
        field("overrides_reason", reason.word)
    }

    fileprivate mutating func name(_ name: StaticString, _ bytes: [UInt8]?) {
        key(name)
        if let bytes { string(bytes.span) } else { null() }
    }
}
