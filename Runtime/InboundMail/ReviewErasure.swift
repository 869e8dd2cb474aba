// Finds the messages in the review folder whose authors have been erased since.
//
// One worker thread goes round the folder and looks up each author. So nothing has to tell it of an
// erasure, and a node that was offline deletes the messages once it has the record.

import EventLoop
import Mail
import NodeCatalog
import NodeConfig
import NodeShared
import Suppression
import Token
import WorkerCore

/// The state of the walk through the review folder.
struct ReviewRound {
    var unexamined: [ReviewedMail] = []
    /// By file; opening a message's links and mailboxes again in each round would be costly.
    var authors: [String: [Person]] = [:]
    /// The files that are deleted when the round ends.
    var erased: Set<String> = []
}

extension InboundMailService {
    /// Examines the next few messages.
    package func eraseReviewedMails() {
        guard worker.index == 0, worker.config.lmtpHost != nil, worker.catalog.isUsable,
            worker.isInContact
        else { return }
        if round.unexamined.isEmpty {
            guard let mails = desk.reviewed.refresh(deleting: round.erased) else { return }
            var next: ReviewRound = ReviewRound(unexamined: mails)
            for mail in mails { next.authors[mail.path] = round.authors[mail.path] }
            round = next
        }
        let end: UInt64 = worker.clock.nanoseconds() + Limits.reviewSliceNanos
        while worker.clock.nanoseconds() < end, let mail = round.unexamined.popLast() {
            let authors: [Person] =
                round.authors[mail.path]
                ?? tenants(of: mail).compactMap { author(mail.reading, $0) }
            round.authors[mail.path] = authors
            examine(mail, by: authors)
            for person in authors {
                worker.cache?.fetch(person) { [unowned self] in self.examine(mail, by: authors) }
            }
        }
    }

    /// A message to several tenants stays until each has erased its author.
    private func examine(_ mail: ReviewedMail, by authors: [Person]) {
        let isErased: Bool = authors.allSatisfy { (person: Person) -> Bool in
            if worker.catalog.tenant(person.tenant)?.isErased == true { return true }
            let key: MarkKey = MarkKey(person: person, scope: .tenant, reason: .erasure)
            // If the record cannot be read, the next round tries again.
            guard let erasure = try? worker.known(key) else { return false }
            return erasure.suppressions.contains { $0.time.wallMillis >= mail.storedMillis }
        }
        if isErased, !authors.isEmpty { round.erased.insert(mail.path) }
    }

    /// The tenants that its recipients name; else those of its links, or the only one.
    private func tenants(of mail: ReviewedMail) -> [TenantID] {
        let named: [TenantID] = mail.recipients.compactMap { (recipient: [UInt8]) -> TenantID? in
            let mailbox: [UInt8] = MailPlace.mailbox(of: recipient)
            if let found = sealed(mailbox) { return found.claims.person.tenant }
            guard let end = mailbox.firstIndex(of: UInt8(ascii: "=")) else { return nil }
            return worker.catalog.tenant(named: Array(mailbox[..<end]))?.id
        }
        guard named.isEmpty else { return named }
        let linked: [TenantID] = quoted(in: mail.reading).map(\.person.tenant)
        guard linked.isEmpty, let only = worker.catalog.onlyTenant else { return linked }
        return [only.id]
    }
}
