// What can go wrong, by what the caller does about it.

/// Why a call has no answer.
public enum ClientError: Error, Equatable, CustomStringConvertible {
    /// The address or the key has a form that none has: correct the configuration.
    case invalidAddress(String)
    /// No node, no answer in time, or half an answer: try another node, or later.
    case unreachable(String)
    /// 401 or 403: use another key.
    case notPermitted(String)
    /// The node understood and refused: title and detail of RFC 9457 say why.
    case refused(status: Int, title: String, detail: String)
    /// What came is no answer of Quell: wrong port, wrong server, or a proxy's page.
    case malformedAnswer(String)

    /// A 404 without Quell's problem document: a proxy has no route, and the request may be right.
    package var isProxyNotFound: Bool {
        if case .refused(404, _, let detail) = self { detail.isEmpty } else { false }
    }

    static let refusedCertificateWords: String = "its certificate is refused"

    /// Whether this client did not trust the node's certificate.
    package var isRefusedCertificate: Bool {
        guard case .invalidAddress(let why) = self else { return false }
        return why.firstRange(of: ClientError.refusedCertificateWords) != nil
    }

    /// One line; holds no key, token or address of a person.
    public var description: String {
        switch self {
        case .invalidAddress(let why), .unreachable(let why), .notPermitted(let why),
            .malformedAnswer(let why):
            why
        case .refused(let status, let title, let detail):
            detail.isEmpty ? "\(status) \(title)" : "\(status) \(title): \(detail)"
        }
    }
}

/// Bounds of one client.
public struct ClientLimits: Sendable {
    /// Until a connection stands. A node in the same region answers a SYN within 1 ms; 2 s allows
    /// for one lost SYN (retried after 1 s).
    public var connectMillis = 2_000
    /// A whole call, connecting included: the node's own deadline of 2 s for a write, times five.
    public var answerMillis = 10_000
    /// Body of an answer: 10,000 links of about 600 bytes are 6 MB.
    public var answerBytes = 16_777_216
    /// Head of an answer; ours are below 300 bytes, proxies add some.
    public var headBytes = 16_384
    /// What is read at once, and so the most that a reader of a stream is handed at once.
    public var readBytes = 16_384

    /// The bounds for a worker beside its node.
    public init() {}

    /// Addresses that one check or links call takes (DESIGN 10.2).
    public static let batchAddressesCount = 10_000
    /// How long one address of a name is tried alone: the minimum that RFC 8305 recommends.
    static let dialMillis: Int = 100
    /// What is kept of a header field's name and value: Quell's own are shorter.
    static let fieldBytes: Int = 64
    /// Redirects that one Redis command follows: to the slot's owner, and on during a migration.
    static let redirectsCount: Int = 5
    /// Rows of such a log that are named when they cannot be read: a screen of them.
    package static let sentFaultsCount = 20
}
