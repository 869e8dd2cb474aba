// TLS as a machine of bytes: what the socket brings goes in, what is for the socket comes out.
//
//     socket ─► take(cipher) ─► read(into:)          write(plain) ─► takeOutput() ─► socket
//
// OpenSSL never sees the socket. So each wait stays poll() with the call's deadline, and a node
// that has gone ends in an errno and not in SIGPIPE.

internal import CTLS
internal import Glibc

/// One side of a TLS connection; the certificate must be the host's, and from somebody trusted.
@safe final class TLSSession {
    private let context: OpaquePointer
    private let session: OpaquePointer
    private let incoming: OpaquePointer
    private let outgoing: OpaquePointer
    /// What `hasSomethingToSay` found; OpenSSL reports an alert only once.
    private var alert: Broken?

    /// Begins a session; nothing has been said yet.
    ///
    /// - Parameters:
    ///   - host: letters, digits, `.`, `-`, `_`, or an IP address.
    ///   - files: without a CA file, it trusts whom this machine trusts, or SSL_CERT_FILE.
    /// - Throws: `.invalidAddress` for a file that cannot be used.
    init(host: String, _ files: ClientTLS) throws(ClientError) {
        guard let context = unsafe quell_tls_context() else {
            preconditionFailure("a context needs nothing but memory")
        }
        do { unsafe try TLSSession.load(files, into: context) } catch {
            unsafe SSL_CTX_free(context)
            throw error
        }
        guard let session = unsafe quell_tls_session(context, files.isPinned ? "" : host),
            let incoming = unsafe BIO_new(BIO_s_mem()), let outgoing = unsafe BIO_new(BIO_s_mem())
        else { preconditionFailure("a session needs nothing but memory") }
        unsafe SSL_set_bio(session, incoming, outgoing)
        unsafe self.context = context
        unsafe self.session = session
        unsafe self.incoming = incoming
        unsafe self.outgoing = outgoing
    }

    private static func load(_ files: ClientTLS, into context: OpaquePointer) throws(ClientError) {
        func require(_ result: Int32, _ path: String, _ expected: String) throws(ClientError) {
            guard result != 1 else { return }
            ERR_clear_error()
            guard !path.contains("-----BEGIN") else {
                throw .invalidAddress("a certificate or key is given as a file name, not as text")
            }
            let isReadable: Bool = unsafe access(path, R_OK) == 0
            throw .invalidAddress("\(path): \(isReadable ? expected : errorText(errno))")
        }
        if files.caFile == nil || files.includesSystem {
            unsafe quell_tls_trust_system(context)
        }
        let noCertificate: String = "contains no usable PEM certificate"
        if let path = files.caFile {
            let result: Int32 =
                unsafe files.isPinned
                ? quell_tls_pin(context, path) : quell_tls_trust(context, path)
            try require(result, path, noCertificate)
        }
        guard let chain = files.certificateFile else {
            guard let key = files.keyFile else { return }
            return try require(0, key, "a client key needs its client certificate")
        }
        try require(unsafe SSL_CTX_use_certificate_chain_file(context, chain), chain, noCertificate)
        let key: String = files.keyFile ?? chain
        let noKey: String = "contains no unencrypted PEM key that matches \(chain)"
        try require(unsafe quell_tls_use_key(context, key), key, noKey)
    }

    deinit {
        // The buffers belong to the session.
        unsafe SSL_free(session)
        unsafe SSL_CTX_free(context)
    }

    /// Goes on with the handshake as far as it can; true once it is done.
    func shakeHands() throws(Broken) -> Bool {
        ERR_clear_error()
        let code = unsafe SSL_do_handshake(session)
        if code == 1 { return true }
        try mayGoOn(after: code)
        return false
    }

    /// Days for which the certificate that was shown is still good.
    var certificateDays: Int { Int(unsafe quell_tls_days(session)) }

    /// Takes what the socket brought.
    func take(_ bytes: ArraySlice<UInt8>) {
        let count = unsafe bytes.withUnsafeBytes {
            unsafe BIO_write(incoming, $0.baseAddress, Int32($0.count))
        }
        precondition(count == bytes.count, "a buffer in memory takes all")
    }

    /// What is to be sent.
    func takeOutput() -> [UInt8] {
        let count = unsafe BIO_ctrl_pending(outgoing)
        var bytes = [UInt8](repeating: 0, count: count)
        guard count > 0 else { return [] }
        let read = unsafe bytes.withUnsafeMutableBytes {
            unsafe BIO_read(outgoing, $0.baseAddress, Int32($0.count))
        }
        precondition(read == count, "a buffer in memory gives what it has")
        return bytes
    }

    /// Seals bytes into the output.
    func write(_ bytes: [UInt8]) throws(Broken) {
        guard !bytes.isEmpty else { return }
        ERR_clear_error()
        let code = unsafe bytes.withUnsafeBytes {
            unsafe SSL_write(session, $0.baseAddress, Int32($0.count))
        }
        guard code == bytes.count else { throw words() }
    }

    /// Opens what has come.
    ///
    /// - Returns: how many bytes; 0 when the other side has ended; nil when more must come first.
    func read(into buffer: inout [UInt8]) throws(Broken) -> Int? {
        if let alert { throw alert }
        ERR_clear_error()
        let code = unsafe buffer.withUnsafeMutableBytes {
            unsafe SSL_read(session, $0.baseAddress, Int32($0.count))
        }
        if code > 0 { return Int(code) }
        if unsafe SSL_get_error(session, code) == SSL_ERROR_ZERO_RETURN { return 0 }
        try mayGoOn(after: code)
        return nil
    }

    /// Whether bytes wait to be read, or the other side has ended; tickets are neither.
    func hasSomethingToSay() -> Bool {
        var byte: UInt8 = 0
        ERR_clear_error()
        let code = unsafe SSL_peek(session, &byte, 1)
        guard code <= 0 else { return true }
        let error: Int32 = unsafe SSL_get_error(session, code)
        if error == SSL_ERROR_SSL, alert == nil { alert = words() }
        return error != SSL_ERROR_WANT_READ
    }

    private func mayGoOn(after code: Int32) throws(Broken) {
        let error = unsafe SSL_get_error(session, code)
        guard error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE else { throw words() }
    }

    /// Why it cannot go on.
    private func words() -> Broken {
        let verdict = unsafe SSL_get_verify_result(session)
        guard verdict == X509_V_OK else {
            let why = unsafe String(cString: X509_verify_cert_error_string(verdict))
            let isUnknown: Bool = why.contains("issuer") || why.contains("self-signed")
            let causes: String =
                "; a private authority needs its CA file, or the server's certificate file lacks "
                + "an intermediate certificate"
            let advice: String = isUnknown ? causes : ""
            return .untrusted("\(ClientError.refusedCertificateWords): \(why)\(advice)")
        }
        let number = ERR_peek_last_error()
        let why = unsafe ERR_reason_error_string(number).map { unsafe String(cString: $0) }
        return .untrusted("TLS: \(why ?? "the other side ended it")")
    }
}
