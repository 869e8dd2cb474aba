// The handshake threads of one TLS listener, and the certificates that they use.
//
//     event loop ──(session, bytes)──► queue ──► handshake thread ──(progress)──► loop's mailbox
//
// A signature can take milliseconds, as long as hundreds of checks. No event loop computes one, so
// requests on open connections never wait behind a handshake. Each listener has its own queue, so a
// flood on the public port does not delay an operator's connection either.
//
// A connection has at most one step in the queue, and `Limits.handshakesCount` bounds connections.

internal import EventLoop
internal import Foundation
internal import Synchronization

/// How a handshake ended.
package enum HandshakeOutcome: Int, CaseIterable, Sendable {
    case completed, failed, timedOut, evicted
}

/// A finished step of a handshake, on its way back to the connection's loop.
struct HandshakeResult: Sendable {
    let connection: Exchange
    let progress: TLSSession.Progress
}

/// Runs the handshakes of one listener; any thread may use it.
package final class TLSAcceptor: Sendable {
    struct Step: Sendable {
        let session: TLSSession
        let input: [UInt8]
        let connection: Exchange
        let results: Mailbox<HandshakeResult>
    }

    private let current = Mutex<(context: TLSContext, requiresCertificate: Bool)?>(nil)
    private let queue = Mutex<ArraySlice<Step>>([])
    private let queued = DispatchSemaphore(value: 0)
    private let outcomes = InlineArray<4, Atomic<UInt64>> { _ in Atomic<UInt64>(0) }

    /// Starts the threads, which run until the process exits.
    package init(threadsCount: Int) {
        for _ in 0..<threadsCount {
            Thread { [self] in
                nameThread("handshakes")
                while true { runNext() }
            }.start()
        }
    }

    /// Sets the certificates for new connections.
    ///
    /// Until the first call, every handshake fails.
    package func use(_ context: TLSContext, requiresCertificate: Bool) {
        current.withLock { $0 = (context, requiresCertificate) }
    }

    /// How many handshakes have ended in this way.
    package func total(_ outcome: HandshakeOutcome) -> UInt64 {
        outcomes[outcome.rawValue].load(ordering: .relaxed)
    }

    func count(_ outcome: HandshakeOutcome) {
        outcomes[outcome.rawValue].wrappingAdd(1, ordering: .relaxed)
    }

    /// A session for a new connection; nil without a certificate.
    func newSession() -> TLSSession? {
        current.withLock { $0 }.flatMap {
            TLSSession($0.context, requiresCertificate: $0.requiresCertificate)
        }
    }

    func submit(_ step: Step) {
        queue.withLock { $0.append(step) }
        queued.signal()
    }

    private func runNext() {
        queued.wait()
        let next: Step? = queue.withLock { queue in
            // An empty slice would keep the sessions of all earlier steps alive.
            defer { if queue.isEmpty { queue = [] } }
            return queue.popFirst()
        }
        guard let step = next, !step.session.isAbandoned.load(ordering: .relaxed) else { return }
        let progress: TLSSession.Progress = step.session.handshake(step.input)
        // If the mailbox is closed or full, the handshake's deadline closes the connection.
        _ = step.results.post(HandshakeResult(connection: step.connection, progress: progress))
    }
}
