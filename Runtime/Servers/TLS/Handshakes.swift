// The unfinished TLS handshakes of one server, oldest first.
//
// When there are too many, the server closes the oldest. Refusing the newest would let clients that
// stall their handshakes keep all others out.

internal import EventLoop

/// Tracks the handshakes of one server, on its loop.
final class Handshakes {
    let acceptor: TLSAcceptor
    let results: Mailbox<HandshakeResult>
    /// The buffer into which all connections of the server decrypt.
    var plaintext: [UInt8] = [UInt8](repeating: 0, count: Limits.plaintextBytes)
    /// How many are unfinished.
    var count: Int = 0
    /// It may also name connections whose handshakes have ended since.
    private var order: ArraySlice<Exchange> = []
    private var arrived: [HandshakeResult] = []

    init(_ acceptor: TLSAcceptor, on loop: Loop) throws(LoopError) {
        self.acceptor = acceptor
        // Twice: results may still arrive for connections that were closed to make room.
        results = try Mailbox(loop: loop, bound: 2 * Limits.handshakesCount)
    }

    /// Registers a new connection, and closes the oldest handshake if there are too many.
    func begin(_ connection: Connection, on server: Server) {
        count += 1
        order.append(connection.exchange)
        if order.count > 2 * Limits.handshakesCount {
            order = order.filter { server.connection(of: $0)?.handshake != nil }[...]
        }
        if count > Limits.handshakesCount { _ = closeOldest(on: server) }
    }

    /// Returns false if no handshake is unfinished.
    func closeOldest(on server: Server) -> Bool {
        while let oldest = order.popFirst() {
            guard let connection = server.connection(of: oldest), connection.handshake != nil
            else { continue }
            connection.abortHandshake(.evicted)
            return true
        }
        return false
    }

    /// Passes the results of the handshake threads to their connections.
    func deliver(on server: Server) {
        results.drain(into: &arrived)
        for result in arrived {
            server.connection(of: result.connection)?.continueHandshake(result.progress)
        }
    }
}
