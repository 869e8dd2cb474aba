// Changes, one after the other, whichever node tells them.
//
//     thread: a node ──lines──► room for some hundred ──► next()
//               └── it ends, or refuses ──► the next node, behind the last cursor

internal import Client
internal import Foundation
internal import Synchronization

/// What holds for a mark now.
public struct Change: Decodable, Sendable {
    /// Store it once the change is dealt with, and go on there.
    public let cursor: String
    /// A digest, which `POST /v1/people` gives of each address.
    public let person: String
    /// What you call the person, if you have said so.
    public let ref: String?
    /// The domain of a domain rule, whose hash is then in `person`; nil for one recipient.
    public let domain: String?
    /// Which mail; `*` is all of it, nil one whose name the node does not know.
    public let stream: String?
    /// Of the stream; `*` is all of it.
    public let topic: String?
    /// Why.
    public let reason: String
    /// Do not write; false when a consent has lifted this mark, and others may stand.
    public let suppressed: Bool
    /// Since when, RFC 3339.
    public let since: String?
    /// When it ends by itself, RFC 3339.
    public let until: String?
    /// Through which door it came.
    public let source: String?
    /// What the recipient said about the opt-out, if a page asked.
    public let feedback: String?
    /// The stored address, if the reader asked for addresses and Quell has this one.
    public let address: String?
}

/// Changes without an end; `next` waits for each.
public final class Changes: Sequence, IteratorProtocol, Sendable {
    private struct State {
        var changes: [Change] = []
        var fault: String?
        var isOver = false
    }

    private static let roomCount = 512
    private static let waitSeconds = 30

    private final class Queue: Sendable {
        let state = Mutex(State())
        let arrived = DispatchSemaphore(value: 0)
        /// Begins at 0: libdispatch ends a program that frees one below its first value.
        let room = DispatchSemaphore(value: 0)

        /// Nobody reads any more.
        var isOver: Bool { state.withLock { $0.isOver } }

        init() { for _ in 0..<Changes.roomCount { room.signal() } }

        /// False when nobody reads any more.
        func put(_ change: Change) -> Bool {
            room.wait()
            let isOver = state.withLock { state in
                state.changes.append(change)
                return state.isOver
            }
            arrived.signal()
            return !isOver
        }
    }

    private let queue = Queue()

    init(_ order: NodeOrder, key: String, after cursor: String, stream: String?, addresses: Bool) {
        let queue = queue
        Thread { Changes.follow(order, key, cursor, stream, addresses, queue) }.start()
    }

    deinit {
        queue.state.withLock { $0.isOver = true }
        // Whoever waits for room goes on, and sees it.
        queue.room.signal()
    }

    /// Why there is no next one: the key or the question is wrong.
    public var fault: String? { queue.state.withLock { $0.fault } }

    /// Waits for the next change; nil when nodes refuse the question, as `fault` says.
    public func next() -> Change? {
        queue.arrived.wait()
        let found = queue.state.withLock { state in
            state.changes.isEmpty ? nil : state.changes.removeFirst()
        }
        if found == nil { queue.arrived.signal() } else { queue.room.signal() }
        return found
    }

    private static func follow(
        _ order: NodeOrder,
        _ key: String,
        _ start: String,
        _ stream: String?,
        _ addresses: Bool,
        _ queue: Queue
    ) {
        var limits = ClientLimits()
        limits.answerMillis = (waitSeconds + 5) * 1_000
        var cursor = start
        while true {
            for node in order.next() {
                if queue.isOver { return }
                var lines = Lines(queue, from: cursor)
                do throws(ClientError) {
                    let client =
                        try QuellClient(address: node, key: key, limits: limits, tls: order.tls)
                    while !queue.isOver {
                        lines = Lines(queue, from: lines.cursor)
                        let (reader, after) = (lines, lines.cursor)
                        try client.changes(
                            after: after,
                            stream: stream,
                            waitSeconds: waitSeconds,
                            includesAddresses: addresses
                        ) { reader.take($0) }
                    }
                    return
                } catch {
                    cursor = lines.cursor
                    order.failed(node)
                    guard error.isOfQuestion else { continue }
                    queue.state.withLock { $0.fault = "\(error)" }
                    queue.arrived.signal()
                    return
                }
            }
            Thread.sleep(forTimeInterval: 1)
        }
    }

    /// Cuts an answer into lines.
    private final class Lines {
        private struct Place: Decodable { let cursor: String }

        private let queue: Queue
        private var line = Data()
        private(set) var cursor: String
        private var isOver = false

        init(_ queue: Queue, from cursor: String) {
            self.queue = queue
            self.cursor = cursor
        }

        func take(_ bytes: [UInt8]) {
            for byte in bytes where !isOver {
                guard byte == 0x0A else {
                    line.append(byte)
                    continue
                }
                read(line)
                line.removeAll(keepingCapacity: true)
            }
        }

        private func read(_ line: Data) {
            let decoder = JSONDecoder()
            do {
                let change = try decoder.decode(Change.self, from: line)
                cursor = change.cursor
                isOver = !queue.put(change)
            } catch {
                // The last line of an answer is about a place alone.
                do { cursor = try decoder.decode(Place.self, from: line).cursor } catch {
                    isOver = queue.isOver
                }
            }
        }
    }
}

extension ClientError {
    /// Every node would say the same.
    fileprivate var isOfQuestion: Bool {
        switch self {
        case .invalidAddress, .notPermitted: true
        case .refused(let status, _, _):
            (400..<429).contains(status) && status != 408 && !isProxyNotFound
        case .unreachable, .malformedAnswer: false
        }
    }
}
