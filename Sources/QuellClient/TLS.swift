// The files with which the client connects to nodes over TLS.

internal import Client

/// A private certificate authority, a client certificate, or both.
public struct TLS: Sendable {
    let files: ClientTLS

    /// Names PEM files; each new connection reads them again.
    ///
    /// - Parameters:
    ///   - caFile: the authorities to trust instead of the system's.
    ///   - certificateFile: the client's certificate chain, for listeners that require one.
    ///   - keyFile: its key, unless that is in `certificateFile`.
    public init(caFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil) {
        files = ClientTLS(caFile: caFile, certificateFile: certificateFile, keyFile: keyFile)
    }
}
