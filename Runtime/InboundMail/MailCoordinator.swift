// How serving loops have mails read: a queue, a thread that waits for one process, and the answer
// into the loop's mailbox.
//
//     loop ─► queue ─► thread ─► pipe ─► `quell mail-child` ─► pipe ─► thread ─► loop's mailbox
//
// The process takes mails apart with a library in C (decision 0023). It holds no key and can open
// nothing once it has begun, a mail that ends it costs that mail alone, and one that keeps it busy
// ends it. The thread begins with the first mail, so a node without any has neither.
//
// Another thread stores mails for review, so that a folder that hangs delays no mailed opt-out.

import EventLoop
import Foundation
import Mail
import NodeAPI
package import NodeConfig
import NodeShared
import Servers
import Synchronization

/// A task for the mail thread.
struct MailOrder: Sendable {
    enum Purpose { case read, keepForReview(cause: String) }

    let door: LoopDoor
    let exchange: Exchange
    let mail: LMTPMail
    let task: Purpose
    /// Whose share of the queues and of the review folder the mail takes.
    let owner: UInt64
}

/// The queue of the thread that has mails read.
package final class MailCoordinator: Sendable {
    private struct Content {
        var orders: [MailOrder] = []
        var hasThread = false
    }

    private let content = Mutex(Content())
    private let bell = DispatchSemaphore(value: 0)
    private let log: NodeLog
    private let review: ReviewFolder
    let reviewed: ReviewIndex
    private let reviews: DispatchQueue
    /// The owners of the mails in that queue.
    private let reviewOwners: Mutex<[UInt64]> = Mutex([])

    package init(log: NodeLog, review: ReviewFolder) {
        self.log = log
        self.review = review
        let queue: DispatchQueue = DispatchQueue(label: "review")
        reviews = queue
        reviewed = ReviewIndex(review, on: queue, log: log)
    }

    private static func hasRoom(for order: MailOrder, among owners: [UInt64]) -> Bool {
        TenantPlaces(count: Limits.mailOrdersCount).hasRoom(for: order.owner, takers: owners)
    }

    /// Leaves a mail; false when too many wait.
    func post(_ order: MailOrder) -> Bool {
        if case .keepForReview(let cause) = order.task { return postReview(order, cause: cause) }
        let (isTaken, isFirst) = content.withLock { content in
            guard Self.hasRoom(for: order, among: content.orders.map(\.owner)) else {
                return (false, false)
            }
            content.orders.append(order)
            defer { content.hasThread = true }
            return (true, !content.hasThread)
        }
        if isFirst { begin() }
        if isTaken { bell.signal() }
        return isTaken
    }

    /// Lasts as long as the node: its child ends with the pipe.
    private func begin() {
        let thread = Thread { [self] in
            nameThread("mail")
            var reader = MailChild()
            var complaint: String?
            var failedOnce: [Int] = []
            while true {
                bell.wait()
                let order: MailOrder? = content.withLock { content in
                    content.orders.isEmpty ? nil : content.orders.removeFirst()
                }
                guard let order else { continue }
                if let result = read(order, with: &reader, &failedOnce) { answer(order, result) }
                if reader.complaint != complaint, let why = reader.complaint {
                    log.warning(
                        "inbound mail cannot be parsed and stays queued on the mail server",
                        ["cause": why, "help": "install libgmime-3.0-0"]
                    )
                }
                complaint = reader.complaint
            }
        }
        thread.start()
    }

    private func answer(_ order: MailOrder, _ result: MailResult) {
        // Where the mailbox is full, the loop itself puts the mail off after its deadline.
        _ = order.door.mailbox.post(.mailRead(order.exchange, result))
    }

    /// Has a mail stored for review and answered; false when too many wait.
    private func postReview(_ order: MailOrder, cause: String) -> Bool {
        let hasRoom: Bool = reviewOwners.withLock { owners in
            guard Self.hasRoom(for: order, among: owners) else { return false }
            owners.append(order.owner)
            return true
        }
        guard hasRoom else { return false }
        reviews.async { [self] in
            answer(order, keep(order, cause: cause))
            reviewOwners.withLock { owners in
                if let at = owners.firstIndex(of: order.owner) { owners.remove(at: at) }
            }
        }
        return true
    }

    /// Reads a mail; nil for one that goes to review, because it made the reader fail twice.
    private func read(
        _ order: MailOrder,
        with reader: inout MailChild,
        _ failedOnce: inout [Int]
    ) -> MailResult? {
        let mail: LMTPMail = order.mail
        if let reading = reader.read(mail.content, isFromNobody: mail.sender.isEmpty) {
            return .read(reading)
        }
        // A reader that cannot start is not this mail's fault.
        guard reader.complaint == nil else { return .failed }
        let hash = mail.content.hashValue
        let isRepeated = failedOnce.contains(hash)
        log.warning(
            "the mail parser crashed or timed out on a message",
            ["bytes": "\(mail.content.count)", "next": isRepeated ? "review" : "retry"]
        )
        if isRepeated { return postReview(order, cause: "unreadable") ? nil : .failed }
        failedOnce = failedOnce.suffix(Limits.failedMailsCount - 1) + [hash]
        return .failed
    }

    private func keep(_ order: MailOrder, cause: String) -> MailResult {
        do throws(ReviewError) {
            try review.store(order.mail, of: order.owner, cause: cause)
            return .kept(true)
        } catch {
            log.warning(
                "inbound mail cannot be stored for review",
                ["folder": review.path, "cause": error.text]
            )
            return .kept(false)
        }
    }
}
