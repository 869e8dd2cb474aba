// What the milter does with one message: what it asks the node, and how it applies the answer.
//
// Everything that can be wrong with the message itself is found before the check, so that a message
// which cannot be sent is not counted against a frequency cap or a campaign.

/// The check that a message needs.
package struct MilterCheck: Equatable, Sendable {
    /// `[TENANT@]STREAM[/TOPIC]`.
    package let streamAndTopic: [UInt8]
    package let recipient: [UInt8]
    /// The campaign; empty for none.
    package let tag: [UInt8]
    /// Identifies the message for frequency caps.
    package let message: [UInt8]?
    /// The external ID in the message; empty for none.
    package let ref: [UInt8]
    /// Whether that ID is this recipient's.
    package let ownsRef: Bool
    /// Whether the mail server would send the message during an outage.
    package let failsOpen: Bool
    /// The value of X-Quell-Attributes; empty for none.
    package var attributes: [UInt8] = []

    /// Whether the stream has the name `marketing`, for a node that cannot look up its class.
    package var namesMarketing: Bool {
        MilterRules.Place(streamAndTopic).stream.lowered == "marketing"
    }
}

/// What an allowed message gets.
package struct MilterLink: Sendable {
    /// Nil for transactional mail on a node without a public URL.
    let url: String?
    let headers: [(name: String, value: String)]
    let returnPath: String?

    /// Without `headers`, the message keeps the unsubscribe headers that it has.
    package init(url: String?, headers: [(name: String, value: String)], returnPath: String?) {
        self.url = url
        self.headers = headers
        self.returnPath = returnPath
    }
}

/// A message that can be sent if its check allows it.
package struct MessagePlan {
    private static let prefix: String = "x-quell-"
    private static let instructions: [String] = [
        "stream", "topic", "tag", "message", "ref", "user", "attributes",
    ]

    /// Nil if the message passes without a check.
    package let check: MilterCheck?
    private let message: MilterMessage
    private let placeholder: Placeholder?

    /// Chooses the stream and examines the message.
    package init(_ message: MilterMessage, rules: MilterRules) throws(MilterError) {
        if let fault = message.fault ?? message.options.fault { throw fault }
        self.message = message
        for field in message.fields where field.name.hasPrefix(Self.prefix) {
            guard Self.instructions.contains(String(field.name.dropFirst(Self.prefix.count))) else {
                throw MilterError(
                    "unknown header \(field.name.prefix(40)); use X-Quell-Stream, X-Quell-Topic, "
                        + "X-Quell-Tag, X-Quell-Attributes, X-Quell-Ref or X-Quell-Message"
                )
            }
        }
        guard let place = try rules.place(of: message) else {
            // A bounce may quote a message that never got its link.
            if !message.isAutomaticResponse, try !Placeholder(in: message).parts.isEmpty {
                throw Placeholder.cannotReplace("in a message that milter_rules skip")
            }
            (check, placeholder) = (nil, nil)
            return
        }
        guard message.recipientsCount == 1 else {
            throw MilterError(
                "the message has \(message.recipientsCount) recipients; split it first with a "
                    + "content filter whose destination_recipient_limit is 1"
            )
        }
        // Quell's own List-Unsubscribe replaces the message's.
        for field in message.fields where field.name != "list-unsubscribe" {
            guard Placeholder.occurs(in: HeaderText(field.value).bytes) else { continue }
            throw Placeholder.cannotReplace("in the header \(field.name.prefix(40))")
        }
        placeholder = try Placeholder(in: message)
        let messageID: [UInt8] = try message.instruction("x-quell-message") ?? []
        check = MilterCheck(
            streamAndTopic: place,
            recipient: message.recipient,
            tag: try message.instruction("x-quell-tag") ?? [],
            message: messageID.isEmpty ? message.identity : messageID,
            ref: try message.instruction("x-quell-ref") ?? [],
            ownsRef: message.isForAddressee,
            failsOpen: message.options.failsOpen,
            attributes: try message.instruction("x-quell-attributes") ?? []
        )
    }

    /// Bytes that the plan keeps.
    package var sizeBytes: Int { message.sizeBytes + (placeholder?.keptBytes ?? 0) }

    /// Whether the message is sent if the node cannot decide; it then gets no link.
    package var failsOpen: Bool { message.options.failsOpen && placeholder?.parts.isEmpty != false }

    /// The changes to the message; `link` is nil for one that passes without a check.
    package func edits(
        _ link: MilterLink?,
        queue: DeliveryQueue = .marketing
    ) throws(MilterError) -> MessageEdits {
        var edits: MessageEdits = MessageEdits()
        let options: MilterOptions = message.options
        let enforced: MilterLink? = options.mode == .enforce ? link : nil
        // Recipients filter by List-Id, so the application's own stays.
        edits.added = (enforced?.headers ?? []).filter {
            $0.name != "List-Id" || message.fields["list-id"] == nil
        }
        let replaced: [String] = edits.added.map { $0.name.lowercased() }
        for field in message.fields where field.name == "list-unsubscribe" && replaced.isEmpty {
            guard Placeholder.occurs(in: HeaderText(field.value).bytes) else { continue }
            throw Placeholder.cannotReplace(
                "in List-Unsubscribe of transactional or skipped mail, or in suppress mode"
            )
        }
        edits.delete(from: message.fields) { $0.hasPrefix(Self.prefix) || replaced.contains($0) }
        guard let link else { return edits }
        // An empty sender prevents mail loops, and must stay empty (RFC 5321, 4.5.5).
        edits.sender = message.sender.isEmpty || options.keepsSender ? nil : enforced?.returnPath
        if options.uses(queue), let check {
            edits.added.append((RecheckLabel.header, RecheckLabel(check).text))
            let sender: [UInt8] = edits.sender.map { Array($0.utf8) } ?? message.sender
            edits.sender = queue.applied(to: sender) ?? edits.sender
        }
        if let url: String = link.url {
            placeholder?.replace(with: url, in: message, &edits)
        } else if placeholder?.parts.isEmpty == false {
            throw Placeholder.cannotReplace("on a node without `public_url`")
        }
        return edits
    }
}
