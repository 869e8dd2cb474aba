// Finds the evidence in a bounce and passes it to FunctionKit's classifier, in this order:
//
//     1  a delivery report (RFC 3464, RFC 6533), also one that broken MIME has left in the text
//     2  the server replies that the text quotes, or else the text itself
//     3  a bounce that a gateway has wrapped in this one
//
// A report about several recipients concerns an address that forwards to them, which is dead only
// if all of them are. Whether the bounce is genuine is decided by the encrypted return path.

internal import FunctionKit

enum Bounce {
    /// The class of the failure; nil if the mail reports a delay or a success.
    static func classify(_ letter: Letter) -> BounceClass? {
        let text = BounceText(letter.ownText)
        let reports = letter.parts.filter(\.isDeliveryReport).map(\.text)
        // The subject may end with the sender's own, which can contain any word.
        let title = Words(letter.value("subject").prefix { $0 != 0x3a })
        let own = classify(reports, text, isFinal: !title.say(notFinalTitles))
        guard reports.isEmpty else { return own }
        // Without a reply, a gateway's own text is usually a disclaimer.
        if letter.wrapsBounce, own == .unknown || own == .notAboutRecipient && !text.hasReply {
            return classify(letter.quotedReports, BounceText(letter.quotedTexts.first ?? []))
        }
        guard own == .unknown else { return own }
        // A postmaster also sends notices that report no failure.
        return text.reportsFailure || text.hasReply || letter.hasBounceTitle ? own : nil
    }

    private static func classify(
        _ reports: [[UInt8]],
        _ text: BounceText,
        isFinal: Bool = true
    ) -> BounceClass? {
        var recipients = reports.flatMap(DeliveryReport.recipients)
        if recipients.isEmpty { recipients = DeliveryReport.recipients(in: text.bytes) }
        let isSaidToFail = recipients.contains { $0.isFailed }
        guard isSaidToFail || isFinal && !text.isWarning else { return nil }
        let classes: [BounceClass?] =
            recipients.isEmpty ? [text.classified] : recipients.map { $0.classify(text) }
        guard !classes.contains(nil) else { return nil }
        let found = BounceClass.combined(classes.compactMap { $0 })
        if found == .hard {
            let parts: [ArraySlice<UInt8>] = reports.map { $0.prefix(Limits.bounceBytes) }
            let words = (parts + [text.bytes[...]]).flatMap { $0.split { $0 <= 0x20 } }
            let all: [UInt8] = Array(words.joined(separator: [0x20]).prefix(Limits.bounceBytes))
            if BounceClassifier.blamesOtherHost(all.span, recipient: all.span) {
                return .notAboutRecipient
            }
        }
        guard found == .hard || found == .unknown else { return found }
        return text.otherCause(hasHardStatus: recipients.contains(where: \.hasHardStatus)) ?? found
    }

    private static let notFinalTitles: [Phrase] = [
        " delay ", " delayed ", " warning ", " success", " relay ", " return receipt ",
    ]

    /// What looks like an address: in the quoted `To`, in the report, in the text.
    static func addresses(in letter: Letter) -> [[UInt8]] {
        let texts: [[UInt8]] =
            letter.quotedFields.filter { $0.name == "to" }.map(\.value)
            + letter.parts.filter(\.isDeliveryReport).map(\.text) + letter.quotedReports
            + [letter.value("x-failed-recipients"), letter.ownText]
        let around = Array("<>()[],;:\"".utf8)
        var found: [[UInt8]] = []
        for text in texts {
            let words = text.prefix(Limits.bounceBytes).split { $0 <= 0x20 || around.contains($0) }
            for var word in words where word.contains(0x40) && word.count <= Limits.addressBytes {
                while word.last == 0x2e { word.removeLast() }
                if !found.contains(Array(word)) { found.append(Array(word)) }
                if found.count == Limits.bouncedCount { return found }
            }
        }
        return found
    }
}

extension BounceClass {
    private static let classifier = BounceClassifier()

    init(status: [UInt8] = [], diagnostic: [UInt8]) {
        var classifier = BounceClass.classifier
        self = classifier.classify(status: status.span, diagnostic: diagnostic.span)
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
