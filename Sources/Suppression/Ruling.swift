// The answer of `RecipientRecords.ruling(on:)`: whether mail is stopped, why, and until when.

#if !hasFeature(Embedded)
    /// One record that stops the mail in question.
    public struct ActiveStop: Equatable, Sendable {
        /// The record's key.
        public let key: MarkKey
        /// Its writes that have not expired and that no exception covers; none if it is damaged.
        public let writes: [SuppressingDot]
        /// When the record began to suppress; nil if it is damaged.
        public let since: HybridTime?
        /// Whether the record belongs to the recipient's domain.
        public let isDomainRule: Bool
        /// The exceptions that allow a part of the mail in question.
        public let exceptions: [MarkKey]
        /// Whether it stops all the mail in question, and not only some streams or topics.
        public let isWhole: Bool

        /// When its last write expires, in seconds since 1970; nil for never.
        ///
        /// The reason does not tell: a tenant's rule can make a soft bounce permanent. Mail stays
        /// stopped for `Limits.expirySlackSeconds` after this time.
        public var untilSeconds: UInt64? {
            let ends: [UInt64] = writes.map(\.expiresSeconds)
            return ends.contains(0) ? nil : ends.max()
        }

        /// Whether it stops all the mail in question until a consent removes it.
        public var isWholeAndPermanent: Bool { isWhole && untilSeconds == nil }

        /// Smaller is named first: by reason, then the recipient's own record, then the widest.
        fileprivate var rank: (Int, Int, Int) {
            (key.reason.precedence, isDomainRule ? 1 : 0, -key.scope.width)
        }
    }

    /// What a recipient's records say about some mail.
    public struct Ruling: Equatable, Sendable {
        /// The records that stop it, in the order in which they were given.
        public let stops: [ActiveStop]

        /// Whether any of the mail is stopped, so that a check denies.
        public var isStopped: Bool { !stops.isEmpty }

        /// The record that a check names as the reason; nil if none stops the mail.
        public var cause: ActiveStop? { stops.min { $0.rank < $1.rank } }

        /// When the last stop expires, in seconds since 1970; nil for never, and without a stop.
        public var untilSeconds: UInt64? {
            let ends: [UInt64] = stops.compactMap(\.untilSeconds)
            return ends.count == stops.count ? ends.max() : nil
        }

        /// The verdict of a check; nil if no record stops the mail.
        public var denial: Verdict? {
            cause.map { Verdict(decision: .deny, reason: $0.key.reason, since: $0.since) }
        }
    }
#endif

extension Query {
    /// Asks about the mail of a scope.
    public init(person: Person, scope: Scope, streamClass: StreamClass) {
        self.init(
            person: person,
            stream: scope.stream,
            topic: scope.topic,
            streamClass: streamClass
        )
    }

    /// Whether an active record under this key, without exceptions, would stop the mail.
    @inline(__always)
    public func isConcerned(by key: MarkKey) -> Bool {
        touches(key.scope) && key.reason.blocks(streamClass)
    }
}

extension Reason {
    /// The class of mail that is hardest to stop, among those that this reason stops.
    ///
    /// A record that stops mail of this class stops every class that this reason does.
    public var strictestClass: StreamClass { blocks(.transactional) ? .transactional : .marketing }
}
