// Reads the fields of an event whose meaning depends on the object around them. Postal's `to`, for
// example, is the recipient in `original_message`, but Postal's own address in `bounce`.

import FunctionKit

extension Event {
    /// Completes the event after the first pass.
    mutating func readNested(_ walk: JSONWalk) {
        let said = words.event(name, in: walk.bytes)
        guard said != .nothing, said != .unknown else { return }
        if !parts.isAddressed {
            readResend(walk)
            readPostal(said, walk)
            readMandrill(walk)
        }
        switch said {
        case .preferences: readPreferences(walk)
        case .unsubscribe, .unsubscribeGroup: readGroups(walk)
        case .unsubscribeAll:
            // Brevo names the lists. SendGrid names the message's group, which the event ignores.
            if parts.group >= 0, walk.bytes[parts.group] == 0x5b { readGroups(walk) }
        default: break
        }
    }

    /// Adds the `bouncedRecipients` of Amazon SES, each with its own reply.
    mutating func addBounced(at start: Int, _ walk: JSONWalk) {
        var items = Items(at: start, in: walk)
        while let item = items.next() {
            var (members, address, reply) = (Members(at: item, in: walk), -1, Reply())
            while let (field, value) = members.next(words) {
                switch field {
                case .emailAddress: address = value
                case .status where walk.bytes.hasText(at: value): reply.status = value
                case .diagnosticCode where walk.bytes.hasText(at: value): reply.diagnostic = value
                case .action: reply.action = value
                default: break
                }
            }
            if address >= 0 { addressees.append(Addressee(address: address, reply: reply)) }
        }
    }

    /// The campaign that the provider returns with the event; empty for none.
    ///
    /// Of a list it is the first. Amazon SES and Resend have named tags; `campaign` is used.
    func campaign(_ walk: JSONWalk) -> [UInt8] {
        func first(_ start: Int) -> Int? {
            var items = Items(at: start, in: walk)
            guard let item = items.next(), walk.bytes[item] == 0x22, walk.bytes.hasText(at: item)
            else { return nil }
            return item
        }
        func named(in object: Int) -> Int {
            member(.campaign, of: member(.tags, of: object, walk), walk)
        }
        func postal(_ message: Field) -> Int {
            member(.tag, of: member(message, of: parts.postal, walk), walk)
        }
        var found: Int? = first(parts.category) ?? first(parts.tags) ?? first(parts.tag)
        found = found ?? first(named(in: parts.mail)) ?? first(named(in: parts.resend))
        found = found ?? first(member(.tags, of: parts.mandrill, walk))
        found = found ?? first(postal(.message)) ?? first(postal(.originalMessage))
        // A tag has at most 64 bytes, and an escape takes six for each.
        guard let found, walk.content(at: found).count <= 6 * 64 else { return [] }
        let text: [UInt8] = walk.text(at: found)
        guard found == parts.tag, text.first == 0x5b else { return text }
        // Brevo's `tag` is a JSON list inside a string. `isWhole` needs an object around it.
        let opening: [UInt8] = [0x7b, 0x22, 0x22, 0x3a]
        var inner: JSONWalk = JSONWalk(opening + text + [0x7d])
        guard inner.isWhole() else { return text }
        var items: Items = Items(at: opening.count, in: inner)
        guard let item = items.next() else { return [] }
        return inner.bytes[item] == 0x22 ? inner.text(at: item) : text
    }

    /// The position of an object's member; -1 if there is none.
    func member(_ wanted: Field, of start: Int, _ walk: JSONWalk) -> Int {
        var members = Members(at: start, in: walk)
        while let (field, value) = members.next(words) { if field == wanted { return value } }
        return -1
    }

    private mutating func addGroups(at start: Int, _ walk: JSONWalk) {
        var items = Items(at: start, in: walk)
        while let item = items.next() { if walk.bytes.hasText(at: item) { groups.append(item) } }
    }

    private mutating func readGroups(_ walk: JSONWalk) {
        guard parts.isMailgun else { return addGroups(at: parts.group, walk) }
        // Mailgun does not say which link was clicked. A message without a mailing list or tags
        // has only the link that unsubscribes from everything.
        addGroups(at: member(.address, of: parts.mailingList, walk), walk)
        if groups.isEmpty { addGroups(at: parts.tags, walk) }
        parts.leavesAll = groups.isEmpty || groups.contains { walk.bytes.holds("\"*\"", at: $0) }
    }

    /// Amazon SES reports all topics, before and after; only a new opt-out counts.
    private mutating func readPreferences(_ walk: JSONWalk) {
        if addressees.isEmpty { addAddresses(at: member(.destination, of: parts.mail, walk), walk) }
        let all = member(.unsubscribeAll, of: parts.newPreferences, walk)
        if walk.bytes.holds("true", at: all) { parts.leavesAll = true }
        let before = optOuts(parts.oldPreferences, walk).map { walk.text(at: $0) }
        for topic in optOuts(parts.newPreferences, walk) {
            if !before.contains(walk.text(at: topic)) { groups.append(topic) }
        }
    }

    private func optOuts(_ preferences: Int, _ walk: JSONWalk) -> [Int] {
        var topics = Items(at: member(.topicSubscriptionStatus, of: preferences, walk), in: walk)
        var names: [Int] = []
        while let topic = topics.next() {
            let status = member(.subscriptionStatus, of: topic, walk)
            if words.reason(status, in: walk.bytes) == .unsubscribe {
                names.append(member(.topicName, of: topic, walk))
            }
        }
        return names
    }

    private mutating func readResend(_ walk: JSONWalk) {
        var members = Members(at: parts.resend, in: walk)
        while let (field, value) = members.next(words) {
            switch field {
            case .to: if addressees.isEmpty { addAddresses(at: value, walk) }
            case .email where walk.bytes[value] != 0x7b && walk.bytes[value] != 0x6e,
                .recipient where walk.bytes.hasText(at: value):
                addressees.removeAll(keepingCapacity: true)
                addAddresses(at: value, walk)
            case .unsubscribed: parts.leavesAll = walk.bytes[value] == 0x74
            case .origin: parts.reason = value
            case .suppressed: parts.reason = member(.reason, of: value, walk)
            case .bounce: readResendBounce(at: value, walk)
            case .topics:
                var topics = Items(at: value, in: walk)
                while let topic = topics.next() {
                    let status = member(.subscription, of: topic, walk)
                    if words.reason(status, in: walk.bytes) == .unsubscribe {
                        groups.append(member(.id, of: topic, walk))
                    }
                }
            default: break
            }
        }
    }

    private mutating func readResendBounce(at start: Int, _ walk: JSONWalk) {
        parts.kind = member(.type, of: start, walk)
        parts.reason = member(.subType, of: start, walk)
        var replies = Items(at: member(.diagnosticCode, of: start, walk), in: walk)
        let message = member(.message, of: start, walk)
        if let reply = replies.next(), walk.bytes.hasText(at: reply) {
            parts.reply.diagnostic = reply
        } else if walk.bytes.hasText(at: message),
            // This is Resend's description of the bounce type, not a mail server's reply.
            !walk.bytes.mentions("email provider sent a", at: message)
        {
            parts.reply.diagnostic = message
        }
    }

    private mutating func readPostal(_ said: Meaning, _ walk: JSONWalk) {
        var members = Members(at: parts.postal, in: walk)
        while let (field, value) = members.next(words) {
            switch field {
            case .message, .originalMessage:
                addAddresses(at: member(.to, of: value, walk), walk)
                let direction = member(.direction, of: value, walk)
                if walk.bytes.holds("\"incoming\"", at: direction) { parts.isIdle = true }
            case .output where walk.bytes.hasText(at: value): parts.reply.diagnostic = value
            case .details: parts.reason = value
            default: break
            }
        }
        // Without a reply, Postal itself gave up; `details` is then about the sender's set-up.
        if parts.postal >= 0, said == .bounce, parts.reply.diagnostic < 0 { parts.isIdle = true }
    }

    private mutating func readMandrill(_ walk: JSONWalk) {
        var members = Members(at: parts.mandrill, in: walk)
        while let (field, value) = members.next(words) {
            switch field {
            case .email: addAddresses(at: value, walk)
            case .diag where walk.bytes.hasText(at: value): parts.reply.diagnostic = value
            case .bounceDescription: parts.cause = value
            case .reject: parts.rejection = value
            default: break
            }
        }
        // Mandrill's unsubscribe link has no groups: it blocks all further mail.
        if parts.mandrill >= 0 { parts.leavesAll = true }
        guard parts.rejection >= 0, parts.reply.diagnostic < 0 else { return }
        parts.leavesAll = true
        parts.reason = member(.reason, of: parts.rejection, walk)
        let detail = member(.detail, of: parts.rejection, walk)
        if walk.bytes.hasText(at: detail) { parts.reply.diagnostic = detail }
        if addressees.isEmpty { addAddresses(at: member(.email, of: parts.rejection, walk), walk) }
    }
}

/// Walks over the members of an object that are a `Field`.
struct Members {
    private var walk: JSONWalk
    private var hasMore: Bool = false

    /// A negative position, or a value that is no object, has no members.
    init(at start: Int, in text: JSONWalk) {
        walk = text.moved(to: max(start, 0))
        if start >= 0, walk.takes(0x7b) { hasMore = !walk.takes(0x7d) }
    }

    mutating func next(_ words: Words) -> (Field, Int)? {
        while hasMore {
            let field = words.field(walk.name(), in: walk.bytes)
            let value = walk.value()
            hasMore = walk.goesOn()
            if let field { return (field, value) }
        }
        return nil
    }

    /// The position of the value of the member with exactly this name; -1 if there is none.
    mutating func value(named name: [UInt8]) -> Int {
        while hasMore {
            let start: Int = walk.name()
            let value: Int = walk.value()
            hasMore = walk.goesOn()
            if walk.bytes[walk.content(at: start)].elementsEqual(name) { return value }
        }
        return -1
    }
}

/// Walks over the items of a list; any other value counts as a list of one.
struct Items {
    private var walk: JSONWalk
    private var isList: Bool = false
    private var hasMore: Bool = false

    /// A negative position has no items.
    init(at start: Int, in text: JSONWalk) {
        walk = text.moved(to: max(start, 0))
        guard start >= 0 else { return }
        isList = walk.takes(0x5b)
        hasMore = !(isList && walk.takes(0x5d))
    }

    mutating func next() -> Int? {
        guard hasMore else { return nil }
        let item = walk.value()
        hasMore = isList && walk.goesOn()
        return item
    }
}
