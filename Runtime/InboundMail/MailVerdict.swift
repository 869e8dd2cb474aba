// Whom a mail may suppress.
//
//     to a sealed mailbox     its person: anything to `u...`, a dead address by `b...` alone
//     a complaint             the person of a link or a sealed mailbox that it quotes
//     a bounce elsewhere      the same, but only as a soft bounce, since links get forwarded
//     "unsubscribe"           the author, where our mail server vouches; the person of what it
//                             quotes, unless that may be a copy of somebody else's message

import Cluster
import Mail
import NodeCatalog
import NodeConfig
import NodeShared
import Suppression
import Token
import WorkerCore

/// What becomes of a mail for one recipient.
enum MailVerdict {
    /// With what the sender calls the person, and the same person's other addresses.
    case suppress(Resolved, [UInt8], people: [Person], CountLabel)
    case nothing(String)
    case unproven(String)
    /// A person must read it.
    case review
    /// The mail server keeps it.
    case later(String)
    /// Holds only if the node has all settings that existed when the mail arrived.
    indirect case provisional(MailVerdict)

    var isProvisional: Bool { if case .provisional = self { true } else { false } }

    static let behind = "this node cannot confirm that it has every link key"

    /// Nil while it has none.
    var outcome: MailOutcome? {
        switch self {
        case .suppress(let record, _, _, _):
            switch record.reason {
            case .complaint: .complaint
            case .hardBounce: .bounce
            case .softBounce: .softBounce
            default: .optOut
            }
        case .nothing: .nothing
        case .unproven: .unproven
        case .review: .review
        case .later, .provisional: nil
        }
    }
}

extension InboundMailService {
    /// Whether the node has every link key, except perhaps those of the last 4 seconds.
    var knowsAllKeys: Bool {
        let moment = worker.now()
        return worker.isInContact
            && (worker.cache?.mayAllow(moment) ?? worker.view.mayAllow(moment))
    }

    /// Whom a sealed mailbox is about.
    func claims(of mailbox: [UInt8], _ id: UInt32) throws(TokenError) -> MailClaims {
        // A key that no register names is made from the cluster's secret, once for each tenant.
        let candidates: [KnownTenant] =
            worker.catalog.tenants(.hasLinkKey(id))
            + worker.catalog.tenants(.linkKeyHint(TokenKey.hint(in: id)))
            + worker.catalog.tenants(.exists, atMost: Limits.mailTenantsCount)
        var tried: Set<TenantID> = []
        for tenant in candidates where tried.insert(tenant.id).inserted {
            do throws(TokenError) {
                return try tenant.ring.openMailbox(mailbox, nowMillis: worker.now().wallMillis)
            } catch {
                if error == .expired || error == .unlistedKey { throw error }
            }
        }
        throw .forged
    }

    /// What a mail means for one of its recipients.
    func judge(_ reading: MailReading, for recipient: [UInt8]) -> MailVerdict {
        let mailbox = MailPlace.mailbox(of: recipient)
        guard let id = SealedMailbox.key(of: mailbox) else { return judgeContent(reading, mailbox) }
        do throws(TokenError) {
            return judge(reading, try claims(of: mailbox, id))
        } catch {
            let verdict: MailVerdict = judgeContent(reading, mailbox)
            // A new key may not have arrived yet. These two kinds get the same verdict without it.
            let needsKey: Bool = reading.kind != .noise && reading.kind != .other
            let waits: Bool = error == .unlistedKey && needsKey && !verdict.isProvisional
            return waits ? .provisional(verdict) : verdict
        }
    }

    /// The verdict for a mailbox that identifies no recipient.
    private func judgeContent(_ reading: MailReading, _ mailbox: [UInt8]) -> MailVerdict {
        switch reading.kind {
        case .noise: return .nothing("automatic message, ignored")
        case .other: return .review
        case .deadAddress, .bounce:
            let ignored: MailVerdict = .nothing("unverified bounce, ignored")
            guard reading.kind == .deadAddress || reading.isSoftBounce else { return ignored }
            let links: [LinkClaims] = quoted(in: reading)
            guard let claims = links.first(where: { isAbout($0.person, reading) }) ?? links.first
            else { return unless(reading, ignored) }
            return suppress(claims, .doubtfulBounce)
        case .complaint:
            if let claims = quoted(in: reading).first { return suppress(claims, .complaint) }
            // A 5xx would end the provider's reports.
            return unless(reading, .nothing("no Quell link found"))
        case .stop: return judgeRequest(reading, to: mailbox)
        }
    }

    /// Whether a bounce came to one of Quell's return paths, or quotes one of its links.
    func isAboutOwnMail(_ reading: MailReading, to recipient: [UInt8]) -> Bool {
        sealed(MailPlace.mailbox(of: recipient)) != nil || !quoted(in: reading).isEmpty
    }

    func sealed(_ mailbox: [UInt8]) -> MailClaims? {
        guard let id = SealedMailbox.key(of: mailbox) else { return nil }
        do { return try claims(of: mailbox, id) } catch { return nil }
    }

    /// A mailbox that is sealed says who is meant.
    private func judge(_ reading: MailReading, _ found: MailClaims) -> MailVerdict {
        // The opt-out mailbox has no room for the tag and reference of its link.
        let links: [LinkClaims] = found.purpose == .unsubscribe ? quoted(in: reading) : []
        let own: LinkClaims =
            links.first { $0.person == found.claims.person && $0.scope == found.claims.scope }
            ?? found.claims
        return switch (reading.kind, found.purpose) {
        case (.complaint, _): suppress(own, .complaint)
        case (.noise, .unsubscribe) where reading.isAway: .nothing("automatic reply, ignored")
        case (.stop, _), (.other, .unsubscribe), (.noise, .unsubscribe):
            suppress(own, .left)
        case (.noise, .returnPath): .nothing("automatic message, ignored")
        case (.other, .returnPath): .review
        case (.deadAddress, .returnPath) where isAbout(found.claims.person, reading):
            suppress(found.claims, .deadMailbox)
        case (.deadAddress, .returnPath),
            (.bounce, .returnPath) where reading.isSoftBounce:
            suppress(found.claims, .doubtfulBounce)
        case (.bounce, .returnPath): .nothing("the address may still be valid")
        case (.deadAddress, .unsubscribe), (.bounce, .unsubscribe): .nothing("a bounce")
        }
    }

    /// Whether a bounce reports this recipient's own mailbox as missing, or names no mailbox.
    private func isAbout(_ person: Person, _ reading: MailReading) -> Bool {
        guard let tenant = worker.catalog.tenant(person.tenant) else { return false }
        let dead: [[UInt8]] = reading.deadMailboxes
        return dead.isEmpty
            || dead.contains { worker.recipient($0.span, tenant) == person.recipient }
    }

    /// Somebody asks to stop, at a mailbox that names nobody.
    private func judgeRequest(_ reading: MailReading, to mailbox: [UInt8]) -> MailVerdict {
        let links = quoted(in: reading)
        let isVouched =
            worker.config.authservID.map { reading.vouchers.contains(Array($0.utf8)) } ?? false
        let unproven = MailVerdict.unproven(
            "cannot verify the sender or the list; use the unsubscribe link of the message"
        )
        guard isVouched, reading.tie != .named else {
            return links.first.map { suppress($0, .left) } ?? unless(reading, unproven)
        }
        if let own = links.first(where: { author(reading, $0.person.tenant) == $0.person }) {
            return suppress(own, .left)
        }
        if let link = links.first {
            guard let person = author(reading, link.person.tenant) else { return unproven }
            let label: CountLabel = worker.labelOfLastAddress(link.label.tag)
            let own = LinkClaims(person: person, scope: link.scope, label: label)
            // The message has reached its author under another address: both are to be left alone.
            return reading.tie == .answered
                ? suppress(link, .left, also: person) : suppress(own, .left)
        }
        switch MailPlace.find(MailPlace.name(in: mailbox), in: worker.catalog, isForOptOut: true) {
        case .success(let place):
            guard let person = author(reading, place.tenant.id) else { return unproven }
            let label: CountLabel = worker.labelOfLastAddress()
            // A link that does not open yet may name other mail than the mailbox does.
            return unless(
                reading,
                suppress(LinkClaims(person: person, scope: place.scope, label: label), .left)
            )
        case .failure(let mistake):
            // Nobody but an alias writes to such a mailbox: the mail waits until that is mended.
            if mailbox.contains(0x2f) || mailbox.contains(0x3d) { return .later(mistake.text) }
            return .provisional(
                .unproven("\(mistake.text); use the unsubscribe link of the message")
            )
        }
    }

    /// This verdict, unless the mail quotes what a node that is not behind might open.
    private func unless(_ reading: MailReading, _ verdict: MailVerdict) -> MailVerdict {
        let quotesNothing = reading.links.isEmpty && reading.mailboxes.isEmpty
        return quotesNothing ? verdict : .provisional(verdict)
    }

    private func suppress(
        _ claims: LinkClaims,
        _ fact: ReportedFact,
        also other: Person? = nil
    ) -> MailVerdict {
        // A deleted tenant's opt-outs count again when it is restored.
        guard let tenant = worker.catalog.tenant(claims.person.tenant), !tenant.isErased else {
            return .nothing("the tenant was erased")
        }
        return .suppress(
            tenant.resolve(fact, in: claims.scope),
            claims.ref,
            people: [claims.person] + (other.map { [$0] } ?? []),
            claims.label
        )
    }

    /// Of the links and sealed mailboxes that a mail names, those that are ours.
    func quoted(in reading: MailReading) -> [LinkClaims] {
        reading.links.compactMap { worker.opened($0)?.1 }
            + reading.mailboxes.compactMap { sealed($0)?.claims }
    }

    /// Who the author is to a tenant.
    func author(_ reading: MailReading, _ id: TenantID) -> Person? {
        let address = reading.author
        guard let tenant = worker.catalog.tenant(id),
            let recipient = worker.recipient(address.span, tenant)
        else { return nil }
        return Person(tenant: id, recipient: recipient)
    }
}

extension MailPlace {
    /// What stands before the `@`.
    static func mailbox(of address: [UInt8]) -> [UInt8] {
        Array(address[..<(address.lastIndex(of: 0x40) ?? address.endIndex)])
    }

    /// A mailbox names mail as Postfix's tables do, with `=` for the `@` behind a tenant.
    fileprivate static func name(in mailbox: [UInt8]) -> [UInt8] {
        mailbox.map { $0 == 0x3d ? 0x40 : $0 }
    }
}
