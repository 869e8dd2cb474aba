// Finds the evidence in a bounce and passes it to FunctionKit's classifier, in this order:
//
//     1  a delivery report (RFC 3464, RFC 6533), also one that broken MIME has left in the text
//     2  the server replies that the text quotes, or else the text itself
//     3  a bounce that a gateway has wrapped in this one
//
// A report about several recipients is hard only if it is hard for all of them. Whether the bounce
// is genuine, and who was mailed, is decided by the encrypted return path.

internal import FunctionKit

enum Bounce {
    /// The cause of a failed delivery, and for a hard bounce the mailboxes that it calls missing.
    struct Failure {
        let cause: BounceClass
        var deadMailboxes: [[UInt8]] = []
        var status: BounceStatus?
    }

    /// The failure; nil if the mail reports a delay or a success.
    static func classify(_ letter: Letter) -> Failure? {
        let text = BounceText(letter.ownText)
        let reports = letter.parts.filter(\.isDeliveryReport).map(\.text)
        // The subject may end with the sender's own, which can contain any word.
        let title = Words(letter.value("subject").prefix { $0 != 0x3a })
        let own = classify(reports, text, isFinal: !title.say(notFinalTitles))
        guard reports.isEmpty, let cause = own?.cause else { return own }
        // Without a reply, a gateway's own text is usually a disclaimer.
        if letter.wrapsBounce, cause == .unknown || cause == .notAboutRecipient && !text.hasReply {
            return classify(letter.quotedReports, BounceText(letter.quotedTexts.first ?? []))
        }
        guard cause == .unknown else { return own }
        // A postmaster also sends notices that report no failure.
        return text.reportsFailure || text.hasReply || letter.hasBounceTitle ? own : nil
    }

    private static func classify(
        _ reports: [[UInt8]],
        _ text: BounceText,
        isFinal: Bool = true
    ) -> Failure? {
        var recipients = reports.flatMap(DeliveryReport.recipients)
        if recipients.isEmpty { recipients = DeliveryReport.recipients(in: text.bytes) }
        let isSaidToFail = recipients.contains { $0.isFailed }
        guard isSaidToFail || isFinal && !text.isWarning else { return nil }
        let classes: [BounceClass?] =
            recipients.isEmpty ? [text.classified] : recipients.map { $0.classify(text) }
        guard !classes.contains(nil) else { return nil }
        var found = BounceClass.combined(classes.compactMap { $0 })
        if found == .hard || found == .unknown {
            if blamesOtherHost(reports, recipients, text, isHard: found == .hard) {
                let code: BounceStatus? = Bounce.status(of: recipients, text)
                return Failure(cause: .notAboutRecipient, status: code)
            }
            let hasHardStatus: Bool = recipients.contains(where: \.hasHardStatus)
            found = text.reconsidered(found, hasHardStatus: hasHardStatus)
        }
        let status: BounceStatus? = status(of: recipients, text)
        guard found == .hard else { return Failure(cause: found, status: status) }
        guard let dead = BouncedAddresses.dead(recipients, text) else {
            return Failure(cause: .soft, status: status)
        }
        return Failure(cause: .hard, deadMailboxes: dead, status: status)
    }

    /// The sender's and the postmaster's addresses do not count: a relay may have their domain.
    private static func blamesOtherHost(
        _ reports: [[UInt8]],
        _ recipients: [DeliveryReport],
        _ text: BounceText,
        isHard: Bool
    ) -> Bool {
        let parts: [ArraySlice<UInt8>] = reports.map { $0.prefix(Limits.bounceBytes) }
        let words: [ArraySlice<UInt8>] =
            (parts + [text.bytes[...]]).flatMap { $0.split { $0 <= 0x20 } }
        var mailboxes: [[UInt8]] = recipients.map(\.mailbox)
        for (before, word) in zip([[]] + words, words) where word.contains(0x40) {
            let isSender: Bool = Words(before).say([" from ", " sender "])
            if !isSender, !Letter.isDaemon(Array(word)) { mailboxes.append(Array(word)) }
        }
        let all: [UInt8] = Array(words.joined(separator: [0x20]).prefix(Limits.bounceBytes))
        let named: [UInt8] = Array(mailboxes.joined(separator: [0x20]).prefix(Limits.bounceBytes))
        if isHard { return BounceClassifier.blamesOtherHost(all.span, recipient: named.span) }
        return BounceClassifier.blamesRelay(all.span, recipient: named.span)
    }

    /// Nil if a report's recipients have different codes: any of them may be the one mailed.
    private static func status(of recipients: [DeliveryReport], _ text: BounceText) -> BounceStatus?
    {
        var classifier: BounceClassifier = BounceClass.classifier
        func code(_ status: [UInt8], _ reply: [UInt8]) -> BounceStatus? {
            _ = classifier.classify(status: status.span, diagnostic: reply.span)
            return classifier.lastStatus
        }
        let codes: [BounceStatus] = recipients.compactMap { code($0.status, $0.diagnostic) }
        guard let first = codes.first else { return text.refusals.first.flatMap { code([], $0) } }
        return codes.allSatisfy { $0 == first } ? first : nil
    }

    private static let notFinalTitles: [Phrase] = [
        " delay ", " delayed ", " warning ", " success", " relay ", " return receipt ",
    ]
}

extension BounceClass {
    fileprivate static let classifier = BounceClassifier()

    init(status: [UInt8] = [], diagnostic: [UInt8]) {
        var classifier = BounceClass.classifier
        self = classifier.classify(status: status.span, diagnostic: diagnostic.span)
    }

    /// Whether a reply cannot prove that this address does not exist.
    static func isDoubtful(_ reply: [UInt8], address: [UInt8]) -> Bool {
        var classifier: BounceClassifier = BounceClass.classifier
        return classifier.isDoubtful(reply.span, recipient: address.span)
    }

    /// The class with the weakest effect; `unknown` for none.
    static func combined(_ classes: [BounceClass]) -> BounceClass {
        let order: [BounceClass] = [.notAboutRecipient, .soft, .unknown, .hard]
        return order.first(where: classes.contains) ?? .unknown
    }
}

extension Letter {
    /// Whether the attached message is itself a bounce.
    fileprivate var wrapsBounce: Bool {
        !quotedReports.isEmpty
            || quotedFields.first { $0.name == "from" }.map { Letter.isDaemon($0.value) } == true
    }
}
