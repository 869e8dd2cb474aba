// One record of a page of recipients, read back.

internal import Wire

/// A suppression record as `GET /v1/recipients` lists it.
public struct ExportedRecord: Sendable {
    /// The hash of the recipient, or of the domain of a domain rule.
    public let hash: String
    /// The stored address, if the export includes addresses.
    public let address: String?
    /// False once the suppression was removed or has expired.
    public let isSuppressed: Bool
    /// Nil if the node does not know the stream's name.
    public let stream: String?
    /// Nil if the node does not know the topic's name.
    public let topic: String?
    /// Why the mail is stopped.
    public let reason: String
    /// When the suppression began, RFC 3339.
    public let since: String?
    /// When it expires, RFC 3339.
    public let until: String?
    /// The sender's external ID for the recipient.
    public let ref: String?
    /// The domain of a domain rule.
    public let domain: String?
    /// Of an exception that is in effect: the suppression that it overrides.
    public let overrides: (stream: String?, reason: String?)?

    init?(_ json: JSONValue, hash: String?) {
        guard let hash, let reason = json["reason"]?.string,
            let isSuppressed = json["suppressed"]?.bool
        else { return nil }
        self.hash = hash
        address = json["address"]?.string
        self.isSuppressed = isSuppressed
        self.reason = reason
        stream = json["stream"]?.string
        topic = json["topic"]?.string
        since = json["since"]?.string
        until = json["until"]?.string
        ref = json["ref"]?.string
        domain = json["domain"]?.string
        overrides =
            json["active"]?.bool == true
            ? (json["overrides_stream"]?.string, json["overrides_reason"]?.string) : nil
    }
}
