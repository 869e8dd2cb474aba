// TLS between a connection's socket and its protocol.
//
//     accepted ─► PROXY header, if any ─► handshake ─► decrypt ─► HTTP or RESP ─► encrypt
//
// The connection does not read while a handshake thread has its session. After the handshake it
// decrypts each read completely, so no plaintext waits inside OpenSSL while reading is stopped.

internal import EventLoop
internal import Synchronization

/// An unfinished handshake.
struct Handshake {
    /// When it must be complete, in the server's milliseconds.
    let deadline: UInt64
    /// Nil until the client's first byte.
    var session: TLSSession?
    var receivedBytes: Int = 0
}

extension Connection {
    /// The first byte of a TLS handshake record (RFC 8446, 5.1).
    private static let handshakeRecord: UInt8 = 22

    /// Passes the client's next bytes to a handshake thread.
    final func readHandshake(_ bytes: Span<UInt8>) {
        guard let handshakes = home.handshakes, !bytes.isEmpty else { return }
        if handshake?.session == nil {
            guard bytes[0] == Connection.handshakeRecord else {
                output = Array(plaintextRefusal.utf8)
                return failHandshake("the client does not use TLS")
            }
            handshake?.session = handshakes.acceptor.newSession()
        }
        guard let session = handshake?.session else {
            return failHandshake("the node has no certificate yet")
        }
        handshake?.receivedBytes += bytes.count
        stream.stopReading()
        handshakes.acceptor.submit(
            TLSAcceptor.Step(
                session: session,
                input: unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) },
                connection: exchange,
                results: handshakes.results
            )
        )
    }

    /// Takes the session back from the handshake thread.
    final func continueHandshake(_ progress: TLSSession.Progress) {
        guard let handshake, let session = handshake.session, !stream.isClosing else { return }
        session.flush(to: stream)
        switch progress {
        case .needsMore where handshake.receivedBytes > Limits.handshakeBytes:
            failHandshake("the handshake is too large")
        case .needsMore: stream.startReading()
        case .failed(let cause): failHandshake(cause)
        case .finished(let rest):
            endHandshake(.completed)
            tls = session
            stream.writeCap += stream.writeCap / Limits.recordOverheadDivisor
            stream.startReading()
            decrypt(rest.span, with: session)
        }
    }

    /// Closes the connection if its handshake is unfinished.
    final func abortHandshake(_ outcome: HandshakeOutcome) {
        guard handshake != nil else { return }
        endHandshake(outcome)
        stream.close()
    }

    /// Counts the end of the handshake.
    ///
    /// Without an outcome, the client has closed the connection.
    final func endHandshake(_ outcome: HandshakeOutcome?) {
        guard let ended = handshake.take(), let handshakes = home.handshakes else { return }
        handshakes.count -= 1
        ended.session?.isAbandoned.store(true, ordering: .relaxed)
        // A load balancer's TCP health check sends nothing, and is no failure.
        if let outcome = outcome ?? (ended.session == nil ? nil : .failed) {
            handshakes.acceptor.count(outcome)
        }
    }

    /// Closes in order: a reset could discard the alert that tells the client the cause.
    private func failHandshake(_ cause: String) {
        endHandshake(.failed)
        home.recorder?.failedHandshake(cause, client: place.peer)
        leave()
    }

    /// Decrypts what was read, and passes it to the protocol.
    final func decrypt(_ bytes: Span<UInt8>, with session: TLSSession) {
        guard let handshakes = home.handshakes, !hasPeerFinished else { return }
        // Moved out and back, not copied: the protocol's span must not depend on the server.
        var plaintext: [UInt8] = []
        swap(&plaintext, &handshakes.plaintext)
        let (count, state) = session.decrypt(bytes, into: &plaintext)
        session.flush(to: stream)
        if count > 0, !stream.isClosing { receive(plaintext.span.extracting(first: count)) }
        swap(&plaintext, &handshakes.plaintext)
        switch state {
        // Without plaintext the protocol gets no turn in which it would resume reading.
        case .open: if count > 0 { pauseAfterFullRead(bytes.count) }
        case .broken: stream.close()
        case .closed:
            stream.stopReading()
            streamFinished(stream)
        }
    }
}
