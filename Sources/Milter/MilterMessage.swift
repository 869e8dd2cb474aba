// A message as the mail server has passed it to the milter: envelope, header and body.

/// One header field.
package struct HeaderField: Equatable, Sendable {
    /// In lower case.
    let name: String
    /// Unfolded, without the white space around it.
    let value: [UInt8]

    init(name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
        self.name = name.trimmed.lowered
        self.value = value.filter { $0 != .cr && $0 != .lf }.trimmed
    }
}

extension [HeaderField] {
    /// The value of the first field with this lower-case name.
    subscript(name: String) -> [UInt8]? { first { $0.name == name }?.value }
}

/// Why a message must stay in the queue until an operator changes something.
package struct MilterError: Error, Equatable, Sendable {
    /// The cause and the fix, for the mail server's log.
    package let text: String

    init(_ text: String) { self.text = text }
}

/// One message.
package struct MilterMessage: Equatable, Sendable {
    /// The envelope sender without angle brackets; empty for a bounce.
    var sender: [UInt8] = []
    /// The SASL login name, if the SMTP client has authenticated to this very server.
    var login: [UInt8] = []
    /// The first envelope recipient, without angle brackets.
    var recipient: [UInt8] = []
    var recipientsCount: Int = 0
    var fields: [HeaderField] = []
    var body: [UInt8] = []
    /// Bytes of header and body.
    package internal(set) var sizeBytes: Int = 0
    /// Set if the message cannot be processed; then header and body are not kept.
    var fault: MilterError?
    package internal(set) var options: MilterOptions = MilterOptions()

    /// The address in `From`.
    var author: [UInt8] { fields.first { $0.name == "from" }?.addresses.last ?? [] }

    /// Whether the envelope recipient is the only address in `To`.
    var isForAddressee: Bool {
        let named: [[UInt8]] = fields.filter { $0.name == "to" }.flatMap(\.addresses)
        return named.map(\.lowered) == [recipient.lowered]
    }

    /// The SASL login name, also after the message was queued and split.
    ///
    /// The shipped configuration has Postfix prepend `X-Quell-User` above its own `Received`. What
    /// an SMTP client writes is below that field, and does not count.
    var user: [UInt8] {
        guard login.isEmpty, let received = fields.firstIndex(where: { $0.name == "received" })
        else { return login }
        return Array(fields[..<received])["x-quell-user"] ?? []
    }

    /// Whether this is a bounce or an automatic reply; an empty sender alone does not make it one.
    var isAutomaticResponse: Bool {
        guard sender.isEmpty else { return false }
        return ContentType(fields).name == "multipart/report"
            || ContentType.token(fields["auto-submitted"] ?? []) == "auto-replied"
    }

    /// The same in each delivery attempt, so that a frequency cap counts the message once.
    ///
    /// `Received` has the queue ID, which tells apart messages that reuse a `Message-ID`.
    var identity: [UInt8]? {
        let bytes: [UInt8] = (fields["received"] ?? []) + (fields["message-id"] ?? [])
        return bytes.isEmpty ? nil : bytes
    }
}
