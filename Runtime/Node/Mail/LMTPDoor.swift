// The door for mails (DESIGN 10.4): what people, providers and servers write back.
//
//     mail ─► read apart (MailDesk) ─► who is meant, for each recipient ─► write ─► gate ─► answer
//
//     250     durable on a majority of voters, or there is nothing in it for us
//     451     not durable, not read, nobody knows: the mail server keeps the mail and comes again
//     550     somebody wants to stop, and nothing proves who: the answer goes back to them
//
// Always strict, whatever the node's policy: a click comes once, a mail comes again by itself.

import Cluster
import Mail
import Servers
import Suppression
import Token
import Wire

/// A mail whose recipients wait for their answers.
struct HandedMail {
    let recipients: [[UInt8]]
    let sinceNanos: UInt64
    /// Nil while it is read, or written.
    var replies: [LMTPReply?]
    /// What each is told once its write is durable.
    var promises: [String]

    init(_ recipients: [[UInt8]], nowNanos: UInt64) {
        self.recipients = recipients
        sinceNanos = nowNanos
        replies = Array(repeating: nil, count: recipients.count)
        promises = Array(repeating: "", count: recipients.count)
    }
}

extension ServingLoop: LMTPService {
    func refuses(_ recipient: [UInt8]) -> LMTPReply? {
        let mailbox = MailPlace.mailbox(of: recipient)
        guard let id = SealedMailbox.key(of: mailbox) else { return nil }
        guard catalog.isUsable else { return .later("this node has no keys yet") }
        do throws(TokenError) {
            _ = try claims(of: mailbox, id)
            return nil
        } catch {
            // A bounce of long ago is taken, and changes nothing.
            return error == .expired ? nil : LMTPReply(550, "5.1.1", "Quell: no such mailbox")
        }
    }

    func take(_ mail: LMTPMail, _ exchange: Exchange) -> LMTPReply? {
        guard catalog.isUsable else { return .later("this node has no keys yet") }
        let order = MailOrder(
            door: door,
            exchange: exchange,
            isFromNobody: mail.sender.isEmpty,
            content: mail.content
        )
        guard desk.post(order) else { return .later("too many mails wait") }
        letters[exchange] = HandedMail(mail.recipients, nowNanos: now().bootNanos)
        return nil
    }

    /// The mail was read, or cannot be.
    func mailWasRead(_ exchange: Exchange, _ reading: MailReading?) {
        guard let waiting = letters[exchange] else { return }
        for (part, recipient) in waiting.recipients.enumerated() {
            guard let reading else {
                answer(exchange, part, .later("the mail cannot be read now"))
                continue
            }
            let verdict = judge(reading, for: recipient)
            door.metrics.mails[verdict.outcome.rawValue].add()
            switch verdict {
            case .nothing(let why):
                answer(exchange, part, LMTPReply(250, "2.0.0", "Quell: \(why)"))
            case .unproven(let why):
                answer(exchange, part, LMTPReply(550, "5.7.1", "Quell: \(why)"))
            case .suppress(let key, let ref):
                letters[exchange]?.promises[part] = "suppressed, \(key.reason.name ?? "")"
                let tenant = catalog.tenant(key.person.tenant)
                send(
                    (tenant.map { drafts(naming: [(key, ref)], $0) } ?? []) + [draft(key, .mail)],
                    policy: .strict,
                    isOptOut: true,
                    caller: Caller(door: .lmtp, exchange: exchange, part: UInt32(part)),
                    about: tenant.flatMap { domain(of: key, among: reading.bounced, $0) },
                    pending: .mailed
                )
            }
        }
    }

    /// The gate has decided about one recipient's write.
    func mailAnswered(_ caller: Caller, _ outcome: WriteOutcome) {
        let part = Int(caller.part)
        switch outcome {
        case .durable:
            let promise = letters[caller.exchange]?.promises[part] ?? ""
            answer(caller.exchange, part, LMTPReply(250, "2.0.0", "Quell: \(promise)"))
        case .refused: answer(caller.exchange, part, .later("not on enough disks yet"))
        }
    }

    /// Notes an answer; all of them leave together, in the order of the recipients.
    private func answer(_ exchange: Exchange, _ part: Int, _ reply: LMTPReply) {
        letters[exchange]?.replies[part] = reply
        guard let replies = letters[exchange]?.replies, !replies.contains(nil) else { return }
        letters[exchange] = nil
        lmtp?.complete(exchange, replies.compactMap { $0 })
    }

    /// Mails that nobody has answered for stay with the mail server.
    func refuseOverdueMails(now: UInt64) {
        let overdue = letters.filter { now > $0.value.sinceNanos + Limits.mailAnswerNanos }
        for (exchange, mail) in overdue {
            letters[exchange] = nil
            let late = LMTPReply.later("this node is too busy")
            lmtp?.complete(exchange, mail.replies.map { $0 ?? late })
        }
    }

    /// Whom a sealed mailbox is about.
    private func claims(of mailbox: [UInt8], _ id: UInt32) throws(TokenError) -> MailClaims {
        let tenants = catalog.allTenants
        let owners = tenants.filter { tenant in tenant.ring.keys.contains { $0.id == id } }
        var fault = TokenError.unknownKey
        // A key that no register names is made from the cluster's secret, once for each tenant.
        let tried = owners.isEmpty ? tenants.prefix(Limits.mailTenantsCount) : owners[...]
        for tenant in tried {
            do throws(TokenError) {
                return try tenant.ring.openMailbox(mailbox, nowMillis: now().wallMillis)
            } catch { fault = error }
        }
        throw fault
    }

    /// What a mail means for one of its recipients.
    private func judge(_ reading: MailReading, for recipient: [UInt8]) -> MailVerdict {
        let mailbox = MailPlace.mailbox(of: recipient)
        if let id = SealedMailbox.key(of: mailbox) {
            let found: MailClaims
            do { found = try claims(of: mailbox, id) } catch {
                return .nothing("a return path of long ago")
            }
            return judge(reading.kind, found)
        }
        switch reading.kind {
        case .noise: return .nothing("automatic, no request")
        case .other: return .nothing("no request in it")
        case .deadAddress, .bounce: return .nothing("a bounce that nothing proves")
        case .complaint:
            // A 5xx would end the provider's reports.
            guard let claims = linked(reading) else { return .nothing("no link of ours in it") }
            return suppress(claims, .complaint)
        case .stop:
            if let claims = linked(reading) { return suppress(claims, .unsubscribe) }
            guard let claims = author(reading, of: mailbox) else {
                return .unproven(
                    "who asks, about which mail? use the unsubscribe link of the message"
                )
            }
            return suppress(claims, .unsubscribe)
        }
    }

    /// A mailbox that is sealed says who is meant.
    private func judge(_ kind: MailKind, _ found: MailClaims) -> MailVerdict {
        switch (kind, found.purpose) {
        case (.noise, _): .nothing("automatic, no request")
        case (.complaint, _): suppress(found.claims, .complaint)
        case (.stop, _), (.other, .unsubscribe): suppress(found.claims, .unsubscribe)
        case (.other, .returnPath): .nothing("no request in it")
        case (.deadAddress, .returnPath): suppress(found.claims, .hardBounce)
        case (.bounce, .returnPath): .nothing("the address may be alive")
        case (.deadAddress, .unsubscribe), (.bounce, .unsubscribe): .nothing("a bounce")
        }
    }

    private func suppress(_ claims: LinkClaims, _ reason: Reason) -> MailVerdict {
        guard let tenant = catalog.tenant(claims.person.tenant), !tenant.isDeleted else {
            return .nothing("the sender is no more")
        }
        // Nobody is there for any mail.
        let scope = reason == .hardBounce ? .tenant : claims.scope
        let heard = tenant.heard(reason, in: scope)
        return .suppress(MarkKey(person: claims.person, scope: scope, reason: heard), claims.ref)
    }

    /// Of the links that a mail names, the first that is ours.
    private func linked(_ reading: MailReading) -> LinkClaims? {
        for link in reading.links { if let (_, claims) = opened(link) { return claims } }
        return nil
    }

    /// The author, where our mail server vouches and the mailbox names the mail that is meant.
    private func author(_ reading: MailReading, of mailbox: [UInt8]) -> LinkClaims? {
        let address = reading.author
        guard let server = config.authservID, reading.vouchers.contains(Array(server.utf8)),
            case .success(let place) = MailPlace.find(MailPlace.name(in: mailbox), in: catalog),
            let recipient = recipient(address.span, place.tenant)
        else { return nil }
        let person = Person(tenant: place.tenant.id, recipient: recipient)
        return LinkClaims(person: person, scope: place.scope)
    }
}

/// What becomes of a mail for one recipient.
private enum MailVerdict {
    /// With what the sender calls the person.
    case suppress(MarkKey, [UInt8])
    case nothing(String)
    case unproven(String)

    var outcome: MailOutcome {
        switch self {
        case .suppress(let key, _):
            switch key.reason {
            case .complaint: .complaint
            case .hardBounce: .bounce
            default: .optOut
            }
        case .nothing: .nothing
        case .unproven: .unproven
        }
    }
}

extension LMTPReply {
    /// The mail server keeps the mail.
    fileprivate static func later(_ why: String) -> LMTPReply {
        LMTPReply(451, "4.3.0", "Quell: \(why)")
    }
}

extension MailPlace {
    /// What stands before the `@`.
    fileprivate static func mailbox(of address: [UInt8]) -> [UInt8] {
        Array(address[..<(address.lastIndex(of: 0x40) ?? address.endIndex)])
    }

    /// A mailbox names mail as Postfix's tables do, with `=` for the `@` behind a tenant.
    fileprivate static func name(in mailbox: [UInt8]) -> [UInt8] {
        mailbox.map { $0 == 0x3d ? 0x40 : $0 }
    }
}
