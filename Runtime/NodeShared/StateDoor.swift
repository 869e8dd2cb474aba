// How serving loops and links reach the thread that keeps handlers' state.
//
//     serving loops ── questions of a turn ──┐
//     node loop ────── frames of peers ──────┴─► queue ─► state thread ─► loops' mailboxes
//
// The door is always there, so nobody has to be told when the thread begins or ends. While no
// function keeps anything it is closed, and a closed door says no.

package import Cluster
import Foundation
package import Suppression
import Synchronization

/// Something for the state thread.
package enum StateOrder: Sendable {
    /// A loop's questions of one turn.
    case take(loop: Int, number: UInt64, [StateTake])
    /// Asks how many messages to a recipient are counted, for an access report.
    case count(loop: Int, Caller, Person)
    /// What happened between nodes, or on the disk.
    case event(StateEvent)
    /// A frame of a peer, as it came.
    case frame(NodeID, [UInt8])
    /// Write down what there is, and end.
    case end

    /// Whether it may be lost: then it is asked or said again.
    var mayBeLost: Bool {
        switch self {
        case .take, .frame: true
        case .count, .event, .end: false
        }
    }
}

/// The queue of the state thread.
package final class StateDoor: Sendable {
    private struct Content {
        var orders: [StateOrder] = []
        var isOpen = false
        /// For each loop, the last number for which it no longer waits.
        var abandoned: [Int: UInt64] = [:]
    }

    private let content = Mutex(Content())
    private let bell = DispatchSemaphore(value: 0)

    package init() {}

    /// Lets orders in, or no more.
    package func open() { content.withLock { $0 = Content(isOpen: true) } }

    /// Refuses all from now on.
    package func close() { content.withLock { $0 = Content() } }

    /// Leaves an order; false when it is closed, or full for what may be lost.
    package func post(_ order: StateOrder) -> Bool {
        let (isTaken, rings) = content.withLock { content in
            guard content.isOpen,
                !order.mayBeLost || content.orders.count < Limits.stateOrdersCount
            else { return (false, false) }
            content.orders.append(order)
            return (true, content.orders.count == 1)
        }
        if rings { bell.signal() }
        return isTaken
    }

    /// Notes that a loop no longer waits for its questions up to this number.
    package func abandon(loop: Int, through number: UInt64) {
        content.withLock { $0.abandoned[loop] = max($0.abandoned[loop] ?? 0, number) }
    }

    /// Whether a loop still waits for the questions with this number.
    package func isAwaited(loop: Int, number: UInt64) -> Bool {
        content.withLock { number > $0.abandoned[loop] ?? 0 }
    }

    /// Waits for orders up to a time of the boot clock, and takes them all.
    package func take(into orders: inout [StateOrder], until nanos: UInt64, now: UInt64) {
        orders.removeAll(keepingCapacity: true)
        let wait = nanos > now ? nanos - now : 0
        _ = bell.wait(timeout: .now() + .nanoseconds(Int(wait)))
        content.withLock { swap(&$0.orders, &orders) }
    }
}
