// What a mail means to a suppression list, whoever it is about.
//
//     a report of a provider      complaint (RFC 5965, Microsoft's own form)     not: a failed
//                                                                                  check of DMARC
//     a bounce                    deadAddress, or bounce for every other cause
//     a person, or the button     stop: the subject or the first line says so, and nothing else
//     of a mail program
//     out of office, lists        noise
//     the rest                    other
//
// A reading names nobody: links and addresses are those of the mail, and the node finds out who is
// meant and whether the mail may say so. So reading needs no keys and runs in a process apart.

/// What a mail is.
public enum MailKind: UInt8, CaseIterable, Sendable {
    /// A mail of a person that says nothing about lists.
    case other = 0
    /// An automatic answer, a mail of a list, a report about no person.
    case noise = 1
    /// "Unsubscribe".
    case stop = 2
    /// A provider's word that somebody called the mail spam.
    case complaint = 3
    /// A bounce: the address is dead.
    case deadAddress = 4
    /// A bounce of any other cause.
    case bounce = 5
}

/// What a mail says, and what it names.
public struct MailReading: Equatable, Sendable {
    /// What it is.
    public var kind: MailKind
    /// Texts that may be links of ours, the likeliest first; as they stand in the mail.
    public var links: [[UInt8]] = []
    /// The address in From where it names one person, else empty.
    public var author: [UInt8] = []
    /// Servers that say the mail is really of the author's domain, in lower case.
    public var vouchers: [[UInt8]] = []
    /// Addresses that the bounce of a dead address may be about, the likeliest first.
    public var bounced: [[UInt8]] = []

    /// A mail that names nothing.
    public init(kind: MailKind) { self.kind = kind }

    /// Reads a mail.
    ///
    /// - Parameters:
    ///   - letter: after its MIME was read.
    ///   - isFromNobody: the envelope names no sender, as that of bounces.
    public init(_ letter: Letter, isFromNobody: Bool = false) {
        kind = letter.kind(isFromNobody: isFromNobody)
        links = letter.links
        author = letter.author.count <= Limits.addressBytes ? letter.author : []
        vouchers = author.isEmpty ? [] : letter.vouchers
        if kind == .deadAddress { bounced = Bounce.addresses(in: letter) }
    }
}

extension Letter {
    fileprivate func kind(isFromNobody: Bool) -> MailKind {
        if let report = parts.first(where: { $0.type == "message/feedback-report" }) {
            return Letter.kind(ofReport: LetterField.blocks(report.text).joined())
        }
        let subject = value("subject")
        // Microsoft's reports are the message alone, under this subject.
        let complaint: Phrase = "complaint about message from"
        if Words(subject).place(of: complaint) == 1, parts.contains(where: \.isMessage) {
            return .complaint
        }
        // Before all that is automatic: Apple's button answers as `auto-replied`.
        // A machine that answers puts its own word and a colon before the subject that it answers.
        let isBounce = self.isBounce(isFromNobody)
        let isAnswered = subject.contains(0x3a) && (isBounce || isAutomatic || isFromNobody)
        if !isAnswered, StopWords.isStop(subject: subject) { return .stop }
        if isBounce { return Bounce.isDead(self) ? .deadAddress : .bounce }
        if isAutomatic || isFromNobody { return .noise }
        return StopWords.isStop(text: ownText) ? .stop : .other
    }

    /// RFC 5965, 7.3: `not-spam` is the opposite, `auth-failure` about nobody.
    private static func kind(ofReport fields: some Sequence<LetterField>) -> MailKind {
        let type = fields.first { $0.name == "feedback-type" }.map { Words($0.value) }
        let complaints: [Phrase] = [" abuse ", " fraud ", " other ", " virus ", " miscategorized "]
        guard let type else { return .noise }
        if type.say([" opt out "]) { return .stop }
        return type.say(complaints) ? .complaint : .noise
    }

    private func isBounce(_ isFromNobody: Bool) -> Bool {
        if parts.contains(where: { $0.type == "message/delivery-status" }) { return true }
        let name = String(decoding: author.prefix { $0 != 0x40 }, as: UTF8.self).lowercased()
        let isServer = ["mailer-daemon", "postmaster", "poostmaster"].contains(name)
        let isReturned = value("return-path")[...].trimmed == Array("<>".utf8)[...]
        guard isServer || isFromNobody || isReturned else { return false }
        // An automatic answer names no sender either.
        return isServer || !Words(value("auto-submitted")).say([" auto "])
    }

    /// RFC 3834, and what came before it.
    private var isAutomatic: Bool {
        let submitted = Words(value("auto-submitted"))
        if submitted.count > 0, !submitted.say([" no "]) { return true }
        if Words(value("precedence")).say([" bulk ", " junk ", " list ", " auto reply "]) {
            return true
        }
        let signs = [
            "list-id", "list-unsubscribe", "x-autoreply", "x-autorespond", "x-apple-action",
        ]
        return fields.contains { signs.contains($0.name) }
    }
}

extension LetterPart {
    fileprivate var isMessage: Bool { type == "message/rfc822" }
}
