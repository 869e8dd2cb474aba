// Whom a client trusts, and how it identifies itself, when it connects to a node over TLS.

internal import Synchronization

/// The files with which a client connects to `https://` and `rediss://` addresses.
public struct ClientTLS: Equatable, Sendable {
    /// A PEM file with the authorities to trust instead of the system's.
    public var caFile: String?
    /// A PEM file with the client's certificate chain, for a listener that requires one.
    public var certificateFile: String?
    /// A PEM file with its key; nil if the key is in `certificateFile`.
    public var keyFile: String?
    /// Accepts only the first certificate of `caFile`, under any name: the node's own file, for a
    /// command on its machine.
    package var isPinned: Bool = false
    /// The authorities that the user named, which a pinned connection does not use.
    package var unusedCAFile: String?
    /// Trusts the system's authorities as well as `caFile`.
    var includesSystem: Bool = false

    /// Names the files; each new connection reads them again.
    public init(caFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil) {
        self.caFile = caFile
        self.certificateFile = certificateFile
        self.keyFile = keyFile
    }

    /// Reads the files once.
    ///
    /// - Throws: `.invalidAddress`, with the file and the cause.
    public func check() throws(ClientError) {
        if self != ClientTLS() { _ = try TLSSession(host: "localhost", self) }
    }

    private static let registered = Mutex<[String: ClientTLS]>([:])

    /// Applies to every client of these addresses that this process creates from now on.
    ///
    /// Commands register their cluster's nodes. Other servers that they call, such as webhooks,
    /// keep the system's authorities and never see the client certificate.
    package func register(for addresses: [String]) {
        // An invalid address is reported when a client is created for it.
        for case let endpoint? in addresses.map({ try? Endpoint($0) }) {
            ClientTLS.registered.withLock { $0[endpoint.authority] = self }
        }
    }

    /// What was registered for an endpoint, or the defaults.
    static func of(_ endpoint: Endpoint) -> ClientTLS {
        registered.withLock { $0[endpoint.authority] } ?? ClientTLS()
    }

    /// The same for looking at a certificate: the link domain may be signed by the cluster's
    /// private authority or by a public one.
    static func forInspecting(_ endpoint: Endpoint) -> ClientTLS {
        registered.withLock { all in
            if let own = all[endpoint.authority] { return own }
            let files: [String] = all.values.compactMap {
                $0.isPinned ? $0.unusedCAFile : $0.caFile
            }
            var found = ClientTLS(caFile: files.first)
            found.includesSystem = true
            return found
        }
    }
}
