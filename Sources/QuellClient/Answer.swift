// An answer that cannot be taken for a yes by mistake.
//
// A sender's program is wrong in one of two ways: it reads "not denied" as allowed, or it goes on
// believing an answer that has grown old. So there is no Bool in here but `maySend`, which is true
// for a fresh `allow` alone, and a switch over `next` has a case for each thing to do.

/// Whether a message may be sent to one address now.
public struct Answer: Sendable {
    /// What to do with the message.
    public enum Next: Equatable, Sendable {
        /// The person may get it now.
        case send
        /// The person may not get it, and why: the reason of the mark, or `invalid`.
        case drop(reason: String)
        /// Nobody can say, or not before a time, RFC 3339: it stays in its queue.
        case keep(until: String?)
    }

    /// Whom it is about, as it was asked.
    public let address: String
    /// What went wrong, and where, while nobody can say; else empty.
    public let cause: String
    /// The check function that denied or postponed the message.
    public internal(set) var rule: String?
    /// That function's reason, or Quell's, such as `frequency_cap`; nil if it gave none.
    public internal(set) var ruleReason: String?
    private let said: Next
    private let freshUntil: ContinuousClock.Instant

    init(_ address: String, _ said: Next, cause: String = "", freshFor: Duration = .zero) {
        self.address = address
        self.cause = cause
        self.said = said
        // Goes on while the machine sleeps, for then the answer grows old as well.
        freshUntil = ContinuousClock.now + freshFor
    }

    /// What to do now; an allow that has grown old is to be asked for again.
    public var next: Next {
        guard said == .send, ContinuousClock.now >= freshUntil else { return said }
        return .keep(until: nil)
    }

    /// True for an allow that is still fresh, and for nothing else.
    public var maySend: Bool { next == .send }
}

/// No node did what was asked.
public struct QuellError: Error, CustomStringConvertible, Sendable {
    /// What went wrong at which node.
    public let description: String
    /// Repeat a suppression with this key, and it is written once.
    public let idempotencyKey: String?
    /// The HTTP status if a node refused the request itself, so that repeating it cannot help.
    ///
    /// It is 403 for any key that is refused, and nil if the nodes were unavailable.
    public let status: Int?

    init(_ causes: [String], idempotencyKey: String? = nil, status: Int? = nil) {
        self.status = status
        description = causes.joined(separator: "; ")
        self.idempotencyKey = idempotencyKey
    }
}
