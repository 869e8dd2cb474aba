// Classifies a failed delivery. Inbound mail and provider webhooks both use it (decision 0034).
//
// A hard bounce blocks all mail permanently, so it needs evidence about the recipient and no sign
// of another cause. The status codes (RFC 3463) limit what the wording can prove: under 5.7.1,
// "no such user" is a hard bounce but "user unknown" is not. Nor is 5.1.1 about the sender.
// Whatever the wording, a doubtful bounce is soft: see `isDoubtful`.

public import Suppression

/// What a failed delivery says about the recipient.
public enum BounceClass: UInt8, Sendable {
    /// The mailbox or its domain does not exist.
    case hard
    /// The mailbox is full or suspended, or the report that it does not exist is doubtful.
    case soft
    /// The cause is the sender, the message or the network.
    case notAboutRecipient
    /// The status and the text name no cause, or contradict each other.
    case unknown

    /// The suppression to write once delivery has finally failed; nil for none.
    public var reason: Reason? {
        switch self {
        case .hard: .hardBounce
        case .soft, .unknown: .softBounce
        case .notAboutRecipient: nil
        }
    }
}

/// Classifies failed deliveries by status code and diagnostic text.
public struct BounceClassifier: Sendable {
    private var scanner = BounceScanner()
    /// The status code of the failure that was classified last; nil if it had none.
    public private(set) var lastStatus: BounceStatus?

    /// Builds the phrase table; reuse one classifier for all the reports in a request.
    public init() {}

    /// Classifies one failure without allocating.
    ///
    /// - Parameters:
    ///   - status: the reporter's code, such as `5.1.1` or `550`; may be empty.
    ///   - diagnostic: the remote server's reply or the reporter's text; may be empty, and may
    ///     contain JSON escapes.
    /// - Returns: the class; `BounceClass.reason` gives its effect.
    public mutating func classify(status: Span<UInt8>, diagnostic: Span<UInt8>) -> BounceClass {
        classify(status: status, diagnostic: diagnostic, recipient: status.extracting(0..<0))
    }

    /// Classifies the failure of one recipient; a bounce about another host or mailbox is not hard.
    ///
    /// - Parameters:
    ///   - status: the reporter's code; may be empty.
    ///   - diagnostic: the remote server's reply or the reporter's text; may be empty.
    ///   - recipient: the address that was mailed; may be empty.
    ///   - presumed: the class if neither names a cause, as from a provider's label.
    /// - Returns: the class; `BounceClass.reason` gives its effect.
    public mutating func classify(
        status: Span<UInt8>,
        diagnostic: Span<UInt8>,
        recipient: Span<UInt8>,
        presumed: BounceClass = .unknown
    ) -> BounceClass {
        var evidence: BounceEvidence = scanner.scan(diagnostic)
        let reported: BounceEvidence = scanner.scan(status)
        lastStatus = BounceStatus.clearer(evidence.status, reported.status)
        // Sendmail and others derive a status from a reply that has none: 5.1.1 from any 550.
        let isStatusGuessed: Bool = evidence.reply != 0 && !evidence.has(.goneCode)
        // What they derive from 553 is arbitrary, so only the reply counts.
        if evidence.reply != 553 { evidence.add(reported, withWording: !evidence.has(.words)) }
        var found: BounceClass = evidence.classified(isStatusGuessed: isStatusGuessed)
        if found == .unknown { found = presumed }
        if found == .unknown, BounceClassifier.blamesRelay(diagnostic, recipient: recipient) {
            return .notAboutRecipient
        }
        guard found == .hard else { return found }
        if !recipient.isEmpty, BounceClassifier.blamesOtherHost(diagnostic, recipient: recipient) {
            return .notAboutRecipient
        }
        return isDoubtful(evidence, recipient) || isDoubtful(reported, recipient) ? .soft : .hard
    }

    /// Whether a reply cannot prove that the recipient's mailbox does not exist.
    ///
    /// A 4xx code is temporary. Another address may be one member of an alias. After `DATA`, some
    /// servers call a recipient unknown to reject the message.
    public mutating func isDoubtful(_ reply: Span<UInt8>, recipient: Span<UInt8>) -> Bool {
        let evidence: BounceEvidence = scanner.scan(reply)
        return isDoubtful(evidence, recipient)
    }

    private mutating func isDoubtful(_ evidence: BounceEvidence, _ recipient: Span<UInt8>) -> Bool {
        if evidence.has(.temporaryCode) || evidence.has(.afterData) { return true }
        guard evidence.mailbox != 0 else { return false }
        let mailed: UInt64 = scanner.scan(recipient).mailbox
        return mailed != 0 && (mailed != evidence.mailbox || evidence.has(.severalMailboxes))
    }
}

extension BounceEvidence {
    fileprivate func classified(isStatusGuessed: Bool) -> BounceClass {
        if has(.sender) { return .notAboutRecipient }
        if has(.full) || has(.fullCode) { return .soft }
        if has(.filter) || has(.blocklist) || has(.fault) { return .notAboutRecipient }
        if has(.otherCode) { return has(.suspended) ? .soft : .notAboutRecipient }
        let found: BounceClass = classifiedMailbox(isStatusGuessed: isStatusGuessed)
        guard has(.afterData), found != .hard else { return found }
        // A refusal after DATA is about the message, unless it speaks of the mailbox.
        return has(.noUser) || has(.suspended) ? .soft : .notAboutRecipient
    }

    /// The class of a failure that shows no cause outside the recipient's mailbox or domain.
    private func classifiedMailbox(isStatusGuessed: Bool) -> BounceClass {
        let isRefused =
            has(.policy) || has(.accessDenied) || has(.messageRefused) && !has(.noSuchUser)
        if has(.policyCode) {
            if has(.suspended) { return .soft }
            // Yandex and some qmail servers report a missing mailbox with the status of a policy.
            return has(.noSuchUser) && !isRefused && !has(.temporaryCode) ? .hard : contradicted
        }
        let hasGoneCode = has(.goneCode) && !has(.temporaryCode)
        if has(.noUser), hasGoneCode { return .hard }
        // Microsoft 365 answers this for an address that is not in the domain's directory.
        if has(.accessDenied), has(.noAnswerCode), !has(.temporaryCode) { return .hard }
        if has(.suspended) { return hasGoneCode && !isStatusGuessed && !isRefused ? .hard : .soft }
        if isRefused { return contradicted }
        // NTT Docomo's filters cause "unknown user" with 5.2.0, a status of an existing mailbox.
        if has(.noUser) { return has(.mailboxCode) && !has(.noSuchUser) ? .unknown : .hard }
        if has(.noDomain) || has(.someDomainMissing) { return missingDomain }
        if has(.lookup) { return .notAboutRecipient }
        if hasGoneCode, !isStatusGuessed || !has(.refusal) { return .hard }
        if isBareRejection, !has(.temporaryCode) { return .hard }
        return has(.disabledCode) ? .soft : .unknown
    }

    /// The class of a refusal by policy, whose text may still call the user unknown.
    private var contradicted: BounceClass { has(.noUser) ? .unknown : .notAboutRecipient }

    /// A remote server that calls a domain invalid usually means the sender's, or the HELO name.
    private var missingDomain: BounceClass {
        if has(.temporaryCode) { return .unknown }
        if reply == 0 || has(.goneCode) || has(.noRouteCode) { return .hard }
        if reply == 501 { return .notAboutRecipient }
        return has(.noDomain) ? .hard : .unknown
    }

    /// The replies with which gateways reject an address that is not in their directory.
    private var isBareRejection: Bool {
        has(.endsWithRecipientRejected) || has(.addressRejected) && has(.addressCode)
            || reply == 542 && has(.refusal)
    }
}
