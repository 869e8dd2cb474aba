// An HTTP/1.1 server on one loop: framing, streamed bodies and answers; policy is its service's.

public import EventLoop
public import Wire

/// An HTTP server on one loop; framing only, policy is its service's.
public final class HTTPServer: Server {
    /// What has been counted since the start, beside `traffic`.
    public internal(set) var counters = HTTPCounters()

    let service: any HTTPService
    private(set) var options: HTTPOptions

    private var budget = PeerBudget()

    /// Makes a server that listens nowhere yet.
    ///
    /// The loop keeps the server until `close`.
    /// - Parameter service: retained as long as the server is.
    public init(
        loop: Loop,
        service: any HTTPService,
        options: HTTPOptions = HTTPOptions()
    ) throws(LoopError) {
        self.service = service
        self.options = options
        try super.init(loop, options.bounds)
    }

    override func connection(at place: Place, _ stream: Stream) -> Connection {
        HTTPConnection(self, place, stream)
    }

    /// Changes the idle timeout; an open connection uses it after its next response.
    package func setIdleTimeout(milliseconds: UInt64) { options.idleMilliseconds = milliseconds }

    /// Answers a request that was promised `.later`; before `flush` in a turn.
    ///
    /// - Returns: false if the connection is gone; then `body` was not called.
    @discardableResult
    public func complete(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool {
        guard let connection = waiting(exchange) else { return false }
        connection.complete(body)
        return true
    }

    /// Begins a streamed answer to a request that was promised `.later`, once its body has ended.
    ///
    /// `body` writes status and fields and ends with `HTTPAnswer.openStream`. Then `send` and, in
    /// the end, `finish`; or the service hears `abandoned`.
    /// - Returns: false if the connection is gone; then `body` was not called.
    @discardableResult
    public func begin(_ exchange: Exchange, _ body: (inout HTTPAnswer) -> Void) -> Bool {
        guard let connection = waiting(exchange) else { return false }
        connection.begin(body)
        return true
    }

    /// Sends a piece of a streamed answer, as a chunk; before `flush` in a turn.
    ///
    /// - Returns: false if the connection is gone, or if the writer should wait for `drained`; the
    ///   bytes are taken anyway.
    @discardableResult
    public func send(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Bool {
        waiting(exchange)?.send(bytes) ?? false
    }

    /// Ends the connection of a streamed answer that cannot be finished: without its last chunk no
    /// reader of HTTP/1.1 takes it for whole. The service hears `abandoned`.
    public func abort(_ exchange: Exchange) { waiting(exchange)?.abort() }

    /// Whether a request's connection is gone, or the client has closed its side and the request
    /// arrived at least `millis` ago.
    package func isAbandoned(_ exchange: Exchange, afterMillis millis: UInt32) -> Bool {
        guard let connection = connection(of: exchange) else { return true }
        return connection.stream.closedPeerSilenceMillis ?? 0 >= millis
    }

    /// Reserves memory for a large response until it is sent; false if it does not fit.
    public func reserve(_ bytes: Int, for exchange: Exchange, of tenant: UInt64) -> Bool {
        guard let connection = connection(of: exchange) else { return true }
        let total: Int = bytes + (connection.reservation?.bytes ?? 0)
        return reserve(total, in: &connection.reservation, for: tenant)
    }

    /// Whether the caller of a waiting request is still there to read the response.
    public func hasCaller(_ exchange: Exchange) -> Bool {
        waiting(exchange)?.hasPeerFinished == false
    }

    /// Ends a streamed answer.
    public func finish(_ exchange: Exchange) { waiting(exchange)?.finish() }

    /// Has the rest of a body offered to a service that took less than it was offered.
    public func resume(_ exchange: Exchange) {
        waiting(exchange)?.resumeBody()
        wake()
    }

    /// Who sends a request: the client where a proxy has named it, else the peer; nil if gone.
    public func peer(of exchange: Exchange) -> PeerKey? {
        connection(of: exchange).flatMap { $0.client ?? $0.place.peer }
    }

    /// Whether a request comes from loopback, and has no sign that a proxy forwarded it.
    package func isLocal(_ exchange: Exchange) -> Bool {
        guard let connection = connection(of: exchange) as? HTTPConnection else { return false }
        return connection.place.peer?.isLoopback == true && !connection.framing.isForwarded
    }

    /// Counts a fault that only the service can see, such as an invalid token, against the peer of
    /// an exchange, beside its malformed requests.
    ///
    /// - Returns: false if the peer is over its budget: answer as shortly as can be.
    public func spend(_ exchange: Exchange) -> Bool {
        spend(connection(of: exchange)?.client)
    }

    /// Counts a fault; true for who is not counted. A sweep's time is fine enough for 20 seconds.
    func spend(_ peer: PeerKey?) -> Bool {
        guard let peer, options.countsLoopbackFaults || !peer.isLoopback else { return true }
        return budget.spend(peer, now: now * 1_000_000)
    }

    private func waiting(_ exchange: Exchange) -> HTTPConnection? {
        guard let connection = connection(of: exchange), connection.awaits(exchange) else {
            return nil
        }
        return connection as? HTTPConnection
    }
}
