// How serving loops have mails read: a queue, a thread that waits for one process, and the answer
// into the loop's mailbox.
//
//     loop ─► queue ─► thread ─► pipe ─► `quell mail-child` ─► pipe ─► thread ─► loop's mailbox
//
// The process takes mails apart with a library in C (decision 0023). It holds no key and can open
// nothing once it has begun, a mail that ends it costs that mail alone, and one that keeps it busy
// ends it. The thread begins with the first mail, so a node without any has neither.

import EventLoop
import Foundation
import Mail
import Servers
import Synchronization

/// A mail that is to be read.
struct MailOrder: Sendable {
    let door: LoopDoor
    let exchange: Exchange
    /// The envelope names no sender.
    let isFromNobody: Bool
    let content: [UInt8]
}

/// The queue of the thread that has mails read.
final class MailDesk: Sendable {
    private struct Content {
        var orders: [MailOrder] = []
        var hasThread = false
    }

    private let content = Mutex(Content())
    private let bell = DispatchSemaphore(value: 0)
    private let log: NodeLog

    init(log: NodeLog) { self.log = log }

    /// Leaves a mail; false when too many wait.
    func post(_ order: MailOrder) -> Bool {
        let (isTaken, isFirst) = content.withLock { content in
            guard content.orders.count < Limits.mailOrdersCount else { return (false, false) }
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
            while true {
                bell.wait()
                let order: MailOrder? = content.withLock { content in
                    content.orders.isEmpty ? nil : content.orders.removeFirst()
                }
                guard let order else { continue }
                let reading = reader.read(order.content, isFromNobody: order.isFromNobody)
                // Where the mailbox is full, the loop itself puts the mail off after its deadline.
                _ = order.door.mailbox.post(.mailRead(order.exchange, reading))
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
}
