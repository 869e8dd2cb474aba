// The door for mails (DESIGN 10.4): what people, providers and servers write back.
//
//     mail ─► parse (MailCoordinator) ─► identify each recipient ─► write ─► gate ─► answer
//
//     250     durable on a majority of voters, stored for review, or nothing in it for us
//     451     not durable, not read, nobody knows: the mail server keeps the mail and comes again
//     550     somebody wants to stop, and nothing proves who: the answer goes back to them
//
// A node may lack a token's key or tenant. So it gives up on a token in a message only with a lease
// that is newer than the message, and on a token in a recipient address only while in contact.
//
// Always strict, whatever the node's policy: a click comes once, a mail comes again by itself.

package import Cluster
import Mail
import NodeAPI
import NodeCatalog
package import NodeShared
package import Servers
import Suppression
import Token
package import Wire
package import WorkerCore

/// A mail whose recipients wait for their answers.
struct HandedMail {
    let recipients: [[UInt8]]
    let deadline: Deadline
    let mail: LMTPMail
    /// What the reader found; nil until then, and if it failed.
    var reading: MailReading?
    /// Nil while it is read, or written.
    var replies: [LMTPReply?]
    /// The mark that each waits for.
    var keys: [MarkKey?]
    /// For a provisional verdict, which needs a lease that is newer than the mail.
    var leaseWait: LeaseWait
    var isAwaitingLease: Bool = false

    init(_ mail: LMTPMail, now: Instant) {
        self.mail = mail
        recipients = mail.recipients
        deadline = Deadline(after: Limits.mailAnswerNanos, from: now.running)
        leaseWait = LeaseWait(askedNanos: now.bootNanos)
        replies = Array(repeating: nil, count: recipients.count)
        keys = Array(repeating: nil, count: recipients.count)
    }
}

/// Receives mail over LMTP, and writes the suppressions that it asks for.
package final class InboundMailService: LMTPService {
    let worker: WorkerContext
    private let writes: WriteQueue
    let desk: MailCoordinator
    private let door: LoopDoor
    /// Mails that are being read, or whose suppressions are being written.
    private var letters: [Exchange: HandedMail] = [:]
    var round: ReviewRound = ReviewRound()

    package init(worker: WorkerContext, writes: WriteQueue, desk: MailCoordinator, door: LoopDoor) {
        self.worker = worker
        self.writes = writes
        self.desk = desk
        self.door = door
    }

    package func refuses(_ recipient: [UInt8]) -> LMTPReply? {
        let mailbox = MailPlace.mailbox(of: recipient)
        guard let id = SealedMailbox.key(of: mailbox) else { return nil }
        guard worker.catalog.isUsable else { return .later("this node has no keys yet") }
        do throws(TokenError) {
            _ = try claims(of: mailbox, id)
            return nil
        } catch {
            // An expired return path proves nothing, but the mail may quote a valid link.
            guard error != .expired else { return nil }
            guard knowsAllKeys else { return .later(MailVerdict.behind) }
            // The key is new, or a restore lost it. The verdict waits for a lease to tell which.
            guard error != .unlistedKey else { return nil }
            return LMTPReply(550, "5.1.1", "Quell: no such mailbox")
        }
    }

    package func take(_ mail: LMTPMail, _ exchange: Exchange) -> LMTPReply? {
        guard worker.catalog.isUsable else { return .later("this node has no keys yet") }
        guard post(mail, exchange, .read) else { return .later("too many messages are waiting") }
        letters[exchange] = HandedMail(mail, now: worker.now())
        return nil
    }

    /// A mail belongs to the tenant of its first recipient's token, or else to that one's domain.
    private func post(_ mail: LMTPMail, _ exchange: Exchange, _ task: MailOrder.Purpose) -> Bool {
        let first: [UInt8] = mail.recipients.first ?? []
        let owner: UInt64 =
            sealed(MailPlace.mailbox(of: first))?.claims.person.tenant.raw
            ?? TenantPlaces.party(ofAddress: first)
        return desk.post(
            MailOrder(door: door, exchange: exchange, mail: mail, task: task, owner: owner)
        )
    }

    /// The mail thread has finished a task.
    package func mailWasRead(_ exchange: Exchange, _ result: MailResult) {
        guard let waiting = letters[exchange] else { return }
        switch result {
        case .read(let reading):
            letters[exchange]?.reading = reading
            if let cause: String = reviewCause(of: reading, to: waiting.recipients),
                post(waiting.mail, exchange, .keepForReview(cause: cause))
            {
                return
            }
            act(on: reading, exchange, isKept: false)
        case .kept(let isKept):
            if waiting.reading == nil { countUnreadable(waiting) }
            // Mail to an opt-out address unsubscribes even if it cannot be parsed.
            act(on: waiting.reading ?? MailReading(kind: .other), exchange, isKept: isKept)
        case .failed:
            countUnreadable(waiting)
            for part in waiting.recipients.indices {
                answer(exchange, part, .later("the mail cannot be read now"))
            }
        }
    }

    /// Why a person must read a mail; nil if there is no need.
    private func reviewCause(of reading: MailReading, to recipients: [[UInt8]]) -> String? {
        guard reading.kind == .other || reading.kind == .stop else { return nil }
        let outcomes: [MailOutcome?] = recipients.map { recipient in
            let verdict: MailVerdict = judge(reading, for: recipient)
            guard case .provisional(let likely) = verdict, knowsAllKeys else {
                return verdict.outcome
            }
            return likely.outcome == .unproven ? .unproven : nil
        }
        if outcomes.contains(.review) { return "not-understood" }
        // The folder must not delay an opt-out at another of the mail's recipients.
        return outcomes.contains(.unproven) && !outcomes.contains(.optOut) ? "unverified" : nil
    }

    private func countUnreadable(_ waiting: HandedMail) {
        for _ in waiting.recipients { worker.metrics.mails[MailOutcome.unreadable.rawValue].add() }
    }

    /// Answers each recipient, or starts its write.
    private func act(on reading: MailReading, _ exchange: Exchange, isKept: Bool) {
        guard let recipients = letters[exchange]?.recipients else { return }
        let verdicts: [MailVerdict] = recipients.map { judge(reading, for: $0) }
        let lease: LeaseWait.Outcome? =
            verdicts.contains(where: \.isProvisional) && knowsAllKeys
            ? letters[exchange]?.leaseWait.step(worker.lease, now: worker.clock.now) : nil
        letters[exchange]?.isAwaitingLease = lease == .waiting
        guard lease != .waiting else { return }
        for (part, found) in verdicts.enumerated() {
            var verdict: MailVerdict = found
            if case .provisional(let confirmed) = found, lease == .current { verdict = confirmed }
            if verdict.outcome == .review, !isKept {
                verdict = .later("the message cannot be stored for review")
            }
            if let outcome = verdict.outcome { worker.metrics.mails[outcome.rawValue].add() }
            switch verdict {
            case .nothing(let why):
                if reading.isRefusal, isAboutOwnMail(reading, to: recipients[part]) {
                    worker.metrics.senderRefusals.add()
                }
                answer(exchange, part, LMTPReply(250, "2.0.0", "Quell: \(why)"))
            case .review:
                let text = "Quell: no opt-out request found; stored for review"
                answer(exchange, part, LMTPReply(250, "2.0.0", text))
            case .unproven(let why):
                answer(exchange, part, LMTPReply(550, "5.7.1", "Quell: \(why)"))
            case .later(let why): answer(exchange, part, .later(why))
            case .provisional: answer(exchange, part, .later(MailVerdict.behind))
            case .suppress(let record, let ref, let people, let label):
                let key: MarkKey = record.key(of: people[0])
                letters[exchange]?.keys[part] = key
                let tenant = worker.catalog.tenant(key.person.tenant)
                var named = tenant.map { worker.drafts(naming: [(key, ref)], $0) } ?? []
                if let tenant, tenant.storesAddresses {
                    let addresses: [[UInt8]] =
                        quoted(in: reading).map(\.address) + [reading.author] + reading.bounced
                    for own in people.map(record.key(of:)) {
                        named += worker.drafts(storing: addresses, with: own, tenant)
                    }
                }
                if let tenant {
                    named += worker.drafts(bounceStatus: reading.bounceStatus, of: key, tenant)
                }
                writes.send(
                    named + people.map { worker.draft(record, of: $0, .mail) },
                    policy: .strict,
                    isOptOut: true,
                    caller: Caller(door: .lmtp, exchange: exchange, part: UInt32(part)),
                    about: tenant.flatMap { worker.domain(of: key, among: reading.bounced, $0) },
                    label: label,
                    pending: .mailed
                )
            }
        }
    }

    /// Retries the mails that wait for a newer lease; none of them has the verdict `review`.
    package func resumeMails() {
        for (exchange, mail) in letters where mail.isAwaitingLease {
            if let reading = mail.reading { act(on: reading, exchange, isKept: false) }
        }
    }

    /// The gate has decided about one recipient's write.
    package func mailAnswered(_ caller: Caller, _ outcome: WriteOutcome) {
        let part = Int(caller.part)
        switch outcome {
        case .durable:
            let promise = letters[caller.exchange]?.keys[part].map(written) ?? ""
            answer(caller.exchange, part, LMTPReply(250, "2.0.0", "Quell: \(promise)"))
        case .refused: answer(caller.exchange, part, .later("not on enough disks yet"))
        }
    }

    /// What has become of a mark: the node loop may have put a bounce on probation.
    private func written(_ key: MarkKey) -> String {
        func stands(_ key: MarkKey) -> Bool {
            do {
                return try worker.known(key)?.isSuppressed(
                    atSeconds: worker.now().wallMillis / 1_000
                ) == true
            } catch { return false }
        }
        if key.reason != .hardBounce || stands(key) {
            return "suppressed, \(key.reason.name ?? "")"
        }
        // A cache node may know neither.
        return stands(key.probation)
            ? "suppressed, soft_bounce: its domain is on probation" : "suppressed, for a bounce"
    }

    /// Notes an answer; all of them leave together, in the order of the recipients.
    private func answer(_ exchange: Exchange, _ part: Int, _ reply: LMTPReply) {
        letters[exchange]?.replies[part] = reply
        guard let replies = letters[exchange]?.replies, !replies.contains(nil) else { return }
        letters[exchange] = nil
        worker.lmtp?.complete(exchange, replies.compactMap { $0 })
    }

    /// Mails that nobody has answered for stay with the mail server.
    package func refuseOverdueMails(now: RunningTime) {
        let overdue = letters.filter { $0.value.deadline.hasPassed(at: now) }
        for (exchange, mail) in overdue {
            letters[exchange] = nil
            let late = LMTPReply.later("this node is too busy")
            worker.lmtp?.complete(exchange, mail.replies.map { $0 ?? late })
        }
    }
}

extension LMTPReply {
    /// The mail server keeps the mail.
    fileprivate static func later(_ why: String) -> LMTPReply {
        LMTPReply(451, "4.3.0", "Quell: \(why)")
    }
}
