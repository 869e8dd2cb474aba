// The TLS state of one connection.
//
// One thread uses a session at a time. The connection's loop passes it to a handshake thread, and
// does not touch it again until that thread has returned it through a mailbox.

internal import CTLSServer
internal import EventLoop
internal import Synchronization

/// Encrypts and decrypts the bytes of one connection.
final class TLSSession: Sendable {
    /// The result of one step of the handshake.
    enum Progress: Sendable {
        case needsMore
        /// With the bytes that followed the handshake.
        case finished(rest: [UInt8])
        case failed(cause: String)
    }

    /// The state of the client's half of the connection after a read.
    enum Input { case open, closed, broken }

    /// The connection has closed, so a handshake thread can skip the session.
    let isAbandoned = Atomic<Bool>(false)
    private let context: TLSContext
    private let address: UInt

    /// Fails if memory is short.
    init?(_ context: TLSContext, requiresCertificate: Bool) {
        guard let raw = unsafe quell_session_new(context.raw, requiresCertificate) else {
            return nil
        }
        self.context = context
        address = UInt(bitPattern: raw)
    }

    deinit { withExtendedLifetime(context) { unsafe quell_session_free(raw) } }

    private var raw: OpaquePointer? { unsafe OpaquePointer(bitPattern: address) }

    /// Continues the handshake, which can take milliseconds; call it on a handshake thread.
    func handshake(_ input: [UInt8]) -> Progress {
        var unused: Int = 0
        switch Int(unsafe quell_session_handshake(raw, input, input.count, &unused)) {
        case QUELL_TLS_DONE: return .finished(rest: Array(input.suffix(unused)))
        case QUELL_TLS_MORE: return .needsMore
        default: return .failed(cause: unsafe String(cString: quell_session_cause(raw)))
        }
    }

    /// Decrypts all complete records into the front of `plain`, and keeps an incomplete one.
    func decrypt(_ input: Span<UInt8>, into plain: inout [UInt8]) -> (count: Int, input: Input) {
        var count: Int = 0
        let room: Int = plain.count
        let result: Int32 = unsafe input.withUnsafeBufferPointer {
            unsafe quell_session_decrypt(raw, $0.baseAddress, $0.count, &plain, room, &count)
        }
        switch Int(result) {
        case QUELL_TLS_MORE: return (count, .open)
        case QUELL_TLS_CLOSED: return (count, .closed)
        default: return (0, .broken)
        }
    }

    /// Encrypts and sends bytes; closes the stream if that fails.
    func write(_ plain: Span<UInt8>, to stream: Stream) {
        guard !plain.isEmpty else { return }
        let isEncrypted: Bool = unsafe plain.withUnsafeBufferPointer {
            unsafe quell_session_encrypt(raw, $0.baseAddress, $0.count)
        }
        guard isEncrypted else { return stream.close() }
        flush(to: stream)
    }

    /// Sends close_notify, which tells the client that no response was cut short.
    func close(_ stream: Stream) {
        unsafe quell_session_close(raw)
        flush(to: stream)
    }

    /// Sends what OpenSSL has written.
    func flush(to stream: Stream) {
        var count: Int = 0
        guard let start = unsafe quell_session_output(raw, &count) else { return }
        let bytes = unsafe UnsafeBufferPointer(start: start, count: count)
        stream.write(unsafe bytes.span)
        unsafe quell_session_sent(raw)
    }
}
