// What an HTTP server does with the calls that wait for an overloaded function.
//
// RequestQueue.swift decides their order. This file tells the queues who has left, and refuses or
// drops what they give back.

internal import EventLoop
internal import Wire

/// What became of a call that waited for its function.
public enum OverloadEvent: Sendable {
    /// The caller closed its connection; the call stays in the queue.
    case left
    /// The call waited too long behind newer ones, or too many calls waited; it did not run.
    case refused
    /// The caller had left, and the server needed its connection back; the call did not run.
    case dropped
}

extension Server {
    /// Finds the callers that have left, and those that have waited too long.
    ///
    /// - Returns: the bytes that the calls of departed callers hold.
    final func reviewCalls() -> Int {
        let queues: [RequestQueue<Connection>] = backlog.callQueues
        let now: UInt64 = loop.clock.nanoseconds()
        for queue in queues {
            for left in queue.setAside(nowNanos: now, where: \.hasPeerFinished) {
                (left as? HTTPConnection)?.report(.left)
            }
            while let overdue = queue.removeOverdue(nowNanos: now) {
                (overdue as? HTTPConnection)?.refuseCall()
            }
        }
        var bytes: Int = 0
        for connection in queues.lazy.flatMap(\.departed) {
            connection.leavePeer()
            bytes += connection.kept
        }
        return bytes
    }

    /// Frees the connections of the longest queues' newest calls, until only so many calls wait.
    final func refuseCalls(beyond mostCount: Int) {
        let queues: [RequestQueue<Connection>] = backlog.callQueues
        let excess: Int = queues.reduce(0) { $0 + $1.count } - mostCount
        for _ in 0..<max(excess, 0) {
            let newest: Connection? = queues.max { $0.count < $1.count }?.removeNewest()
            guard let call = newest as? HTTPConnection else { continue }
            if call.hasPeerFinished {
                call.report(.dropped)
                call.close()
            } else {
                call.refuseCall(closes: true)
            }
        }
    }

    /// The waiting function calls, including those whose callers have left.
    public final var queuedCallsCount: Int { backlog.callQueues.reduce(0) { $0 + $1.count } }

    /// The waiting function calls whose callers have left.
    public final var departedCallsCount: Int {
        backlog.callQueues.reduce(0) { $0 + $1.departedCount }
    }
}

extension HTTPConnection {
    fileprivate func report(_ event: OverloadEvent) {
        guard phase == .ready else { return }
        let bytes: [UInt8] = input  // shared, not copied
        server.service.noteOverload(event, head: framing.head, bytes: bytes.span)
    }

    fileprivate func refuseCall(closes: Bool = false) {
        guard phase == .ready else { return }
        report(.refused)
        unlist()
        refuseForLoad(
            "This function gets more calls than it can run, and did not run this one. "
                + "Send it again.",
            closes: closes
        )
    }

    /// Refuses a request whose tenant already has its share of the connections.
    func refuseCrowding() {
        refuseForLoad(
            "Too many requests of this tenant are waiting at this node. Send this one again.",
            closes: true
        )
    }

    private func refuseForLoad(_ detail: String, closes: Bool) {
        request += 1
        server.counters.requests += 1
        let (isLast, bytes): (Bool, [UInt8]) = (closes || closesAfterAnswer, input)
        recordRequest(bytes.span)
        var answer: HTTPAnswer = startAnswer(closes: isLast)
        answer.retryLater(server.service.busyStatus(head: framing.head, bytes: bytes.span), detail)
        keep(answer, .answered)
        endExchange(isLast: isLast)
        if phase == .ready { list() }
        settle()
    }

    /// Whether a large body would join a queue whose departed callers already hold too much.
    var joinsFullQueue: Bool {
        guard server.hasManyDepartedBytes, framing.expectedBytes > Limits.unfinishedFreeBytes
        else { return false }
        let bytes: [UInt8] = input  // shared, not copied
        let lane: Lane = server.service.lane(head: framing.head, bytes: bytes.span)
        return server.backlog.queue(of: lane)?.departedCount ?? 0 > 0
    }

    /// The status for a request whose body the server has no room for.
    var statusWithoutRoom: HTTPStatus {
        var head: RequestHead = framing.head
        head.body = .absent
        let bytes: [UInt8] = input  // shared, not copied
        return server.service.busyStatus(head: head, bytes: bytes.span)
    }
}

extension HTTPAnswer {
    mutating func retryLater(_ status: HTTPStatus, _ detail: String) {
        start(status)
        field("Retry-After", "2")
        problem(status, detail: detail)
    }
}
