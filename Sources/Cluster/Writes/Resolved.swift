// Decides which scope and reason are stored for what happened to a recipient.
//
// A `Draft` cannot be made without a result of this one function. Only a caller's own choice, an
// unedited export and a record that is written again use `stated`, which changes nothing. A guess
// may stop marketing mail, but never transactional mail. Docs/sending/provider-webhooks.md has the
// same table.

public import Suppression

/// What happened, as a link, a request, a function or a list reports it.
public enum ReportedFact: Equatable, Sendable {
    /// The recipient left the mail of the scope, which may be all mail.
    case left
    /// The recipient reported spam.
    case complaint
    /// The mailbox does not exist.
    case deadMailbox
    /// A bounce that does not prove that.
    case doubtfulBounce
    /// The sender's staff or software blocked the address.
    case staffBlock
    /// The sender stops the mail of the scope without giving a reason.
    case stopWithoutReason
    /// The address is on a list that does not say why.
    case listEntry
    /// The caller chose this reason for this scope.
    case stated(Reason)

    /// The fact that a function, a mail or a row reports with a reason.
    public init(_ reason: Reason) {
        self =
            switch reason {
            case .unsubscribe: .left
            case .complaint: .complaint
            case .manual: .staffBlock
            case .imported: .listEntry
            default: .stated(reason)
            }
    }
}

/// How the suppressions of a stream are stored.
public enum StreamKind: CaseIterable, Sendable {
    case marketing
    case transactional
    /// A transactional stream that recipients cannot leave as a whole.
    case essential

    /// Whether a guess may name a stream of this kind, or of an unknown one (nil).
    ///
    /// If not, the guess stops all marketing mail instead, and never transactional mail.
    public static func mayBeGuessed(_ kind: StreamKind?) -> Bool { kind == .marketing }
}

/// The scope and reason of a suppression record.
public struct Resolved: Hashable, Sendable {
    /// Where the record is stored.
    public let scope: Scope
    /// Why.
    public let reason: Reason

    private init(_ reason: Reason, _ scope: Scope) {
        self.scope = reason.widened(scope)
        self.reason = reason
    }

    /// Decides what to store.
    ///
    /// - Parameters:
    ///   - fact: what happened.
    ///   - scope: the mail that it is about.
    ///   - isInferred: Quell or a function picked the scope, and no request or setting named it.
    ///   - stream: nil for all mail, and for a stream that this node has not received yet.
    public init(
        _ fact: ReportedFact,
        in scope: Scope,
        isInferred: Bool = false,
        stream: StreamKind?
    ) {
        let isTransactional: Bool = stream == .transactional || stream == .essential
        let isWholeEssential: Bool = stream == .essential && scope.topic == .any
        let isSpared: Bool = isInferred && !StreamKind.mayBeGuessed(stream)
        switch fact {
        case .left where !isTransactional, .stopWithoutReason where !isTransactional:
            self.init(.unsubscribe, scope)
        case .left where isSpared || isWholeEssential, .staffBlock where isSpared,
            .stopWithoutReason where isSpared || isWholeEssential:
            self.init(.unsubscribe, .tenant)
        // An unsubscribe does not stop transactional mail.
        case .left, .staffBlock, .stopWithoutReason: self.init(.manual, scope)
        case .listEntry: self.init(.imported, isTransactional || isInferred ? .tenant : scope)
        case .complaint: self.init(.complaint, .tenant)
        case .deadMailbox: self.init(.hardBounce, .tenant)
        case .doubtfulBounce: self.init(.softBounce, .tenant)
        case .stated(let reason): self.init(reason, scope)
        }
    }

    /// A reason that its caller chose, or that of a record which is written again.
    public static func stated(_ reason: Reason, in scope: Scope) -> Resolved {
        Resolved(.stated(reason), in: scope, stream: nil)
    }

    /// The key of one recipient's record.
    public func key(of person: Person) -> MarkKey {
        MarkKey(person: person, scope: scope, reason: reason)
    }
}

/// Marks a draft that was made from a `Resolved`, or decoded from a peer's message.
///
/// Other modules cannot create one, and so must use the functions below.
public struct Resolution: Equatable, Sendable {}

extension Draft {
    /// Suppresses one recipient; `expiresSeconds` is 0 for never.
    public static func suppression(
        of person: Person,
        _ resolved: Resolved,
        source: Source,
        expiresSeconds: UInt64 = 0
    ) -> Draft {
        let key: MarkKey = resolved.key(of: person)
        return .suppress(key, source: source, expiresSeconds: expiresSeconds, Resolution())
    }

    /// Writes a record whose key is given, as when it is written again.
    public static func stated(_ key: MarkKey, source: Source, expiresSeconds: UInt64 = 0) -> Draft {
        let record: Resolved = .stated(key.reason, in: key.scope)
        return .suppression(of: key.person, record, source: source, expiresSeconds: expiresSeconds)
    }

    /// Suppresses many recipients with one write; the other arguments are `SuppressionList`'s.
    public static func suppressions(
        of recipients: [Recipient],
        tenant: TenantID,
        _ resolved: Resolved,
        source: Source,
        millis: [UInt64] = [],
        origin: ListOrigin? = nil,
        shownSources: [Source] = []
    ) -> Draft {
        let list: SuppressionList = SuppressionList(
            tenant: tenant,
            scope: resolved.scope,
            reason: resolved.reason,
            source: source,
            recipients: recipients,
            millis: millis,
            origin: origin,
            shownSources: shownSources
        )
        return .list(list, Resolution())
    }
}
