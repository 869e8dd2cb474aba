// Sends a client back to its load balancer when this node cannot serve it.
//
// A balancer such as a Kubernetes Service chooses a node only for new connections. A client that
// keeps its connection would get `unknown` or 503 from the same node on every retry.

internal import EventLoop
internal import Wire

extension Limits {
    /// The age from which a connection is closed for this reason: when no node can serve, each
    /// client makes at most one more TLS handshake a second.
    static let rebalanceAgeNanos: UInt64 = 1_000_000_000
}

extension HTTPConnection {
    /// Adds `Connection: close` to a complete response if the client should try another node.
    ///
    /// If further requests have arrived, the response to the last of them gets the header.
    /// - Returns: whether the connection ends with this response.
    func closesToRebalance(with answer: inout HTTPAnswer) -> Bool {
        if let failure: HTTPAnswer.Failure = answer.failure, !closesWhenIdle {
            closesWhenIdle =
                (failure == .wrongNode || server.service.isUnready)
                && server.loop.clock.nanoseconds() >= acceptedNanos + Limits.rebalanceAgeNanos
        }
        guard closesWhenIdle, framing.cursor == input.count, !stream.hasUnreadBytes else {
            return false
        }
        answer.announceClose()
        return true
    }
}
