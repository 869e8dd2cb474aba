// The answer of a mail server, as bounce lists quote it: `550 5.1.1 no such user`.
//
// This file only tells a reply from a note such as "Asked by phone on 4.3.25". `BounceClassifier`
// judges the reply, as it does for mail and webhooks. A reply that proves nothing about the mailbox
// leaves the recipient suppressed as the list has it, without stopping transactional mail.

internal import FunctionKit
internal import Suppression

enum MailAnswer {
    private static let classifier = BounceClassifier()

    /// What an answer says of the mailbox; nil for a text that is no answer.
    static func reason(_ cell: Span<UInt8>) -> Reason? {
        var text: [UInt8] = []
        for at in 0..<min(cell.count, CellLimits.answerBytes) { text.append(cell[at]) }
        guard text.contains(where: { $0 == 0x34 || $0 == 0x35 }) else { return nil }
        let words: [ArraySlice<UInt8>] = Self.words(of: text)
        // A reply code with a status, or a status by itself, is no part of a sentence.
        var code: ArraySlice<UInt8>? = zip(words, words.dropFirst())
            .first { isCode($0.0) && status($0.1) != nil }?.0
        if words.count == 1, isStatusAndNoDate(words[0]) { code = words[0] }
        let isQuoted: Bool = words.indices.contains { at in
            guard isCode(words[at]) else { return false }
            return at == 0 || ":;".utf8.contains(text[words[at - 1].endIndex])
        }
        if code == nil, !isQuoted {
            // Any other status may be a version number, unless the wording names the cause too.
            guard let status = words.first(where: isStatusAndNoDate),
                status.startIndex == words[0].startIndex || text[status.startIndex - 1] == 0x23
            else { return nil }
            let wording: [UInt8] = Array(text[..<status.startIndex] + text[status.endIndex...])
            if classify(wording.span) == .unknown { return nil }
        }
        let found: BounceClass = classify(cell)
        if found == .hard { return .hardBounce }
        return found == .soft || code?.first == 0x34 ? .softBounce : .imported
    }

    /// Whether only a number makes a text look like an answer: `450 mails are too many`.
    static func mayBeNote(_ cell: Span<UInt8>) -> Bool {
        guard reason(cell) == .imported, classify(cell) == .unknown else { return false }
        let words: [ArraySlice<UInt8>] = Self.words(of: Array(cell.string.lowercased().utf8))
        return words.count > 1
            && !words.contains { status($0) != nil || $0.elementsEqual("smtp".utf8) }
    }

    private static func words(of text: [UInt8]) -> [ArraySlice<UInt8>] {
        text.split { $0 <= 0x20 || "-:;,()[]#".utf8.contains($0) }
    }

    /// The reason for a text beside a status such as 5.1.1 in another column.
    static func reason(besideHardStatus cell: Span<UInt8>) -> Reason {
        isHardBounce(cell, beside: "5.1.1") ? .hardBounce : reason(cell) ?? .imported
    }

    /// Whether a text, with the status in another column, shows that the mailbox does not exist.
    static func isHardBounce(_ cell: Span<UInt8>, beside status: String = "") -> Bool {
        classify(cell, status: status) == .hard
    }

    /// The reason for a cell that reads as a hard bounce, given its row's status and address.
    static func reason(
        ofHardBounce cell: Span<UInt8>,
        status: String?,
        address: Span<UInt8>
    ) -> Reason {
        if let status {
            let code: [UInt8] = Array(status.utf8)
            if isDoubtful(code.span, address: address) { return .softBounce }
            if ReasonCell.word(cell) == nil, !isHardBounce(cell, beside: status) {
                return .imported
            }
        }
        if BounceClassifier.blamesOtherHost(cell, recipient: address) { return .imported }
        return namesOtherMailbox(cell, address: address) ? .softBounce : .hardBounce
    }

    /// Whether a reply names a mailbox other than the row's address.
    static func namesOtherMailbox(_ cell: Span<UInt8>, address: Span<UInt8>) -> Bool {
        for at in cell.indices where cell[at] == 0x40 {
            return isDoubtful(cell, address: address)
        }
        return false
    }

    private static func isDoubtful(_ reply: Span<UInt8>, address: Span<UInt8>) -> Bool {
        var classifier: BounceClassifier = MailAnswer.classifier
        return classifier.isDoubtful(reply, recipient: address)
    }

    private static func classify(_ text: Span<UInt8>, status: String = "") -> BounceClass {
        var classifier: BounceClassifier = MailAnswer.classifier
        let code: [UInt8] = Array(status.utf8)
        return classifier.classify(status: code.span, diagnostic: text)
    }

    private static func isCode(_ word: ArraySlice<UInt8>) -> Bool {
        word.count == 3 && refusals.contains(Int(String(decoding: word, as: UTF8.self)) ?? 0)
    }

    /// The three numbers of a status (RFC 3463).
    private static func status(_ word: ArraySlice<UInt8>) -> [Int]? {
        guard word.starts(with: "4.".utf8) || word.starts(with: "5.".utf8) else { return nil }
        let numbers: [Int] = word.split(separator: 0x2E).map {
            Int(String(decoding: $0, as: UTF8.self)) ?? .max
        }
        return numbers.count == 3 && numbers[1] <= 7 && numbers[2] < 1_000 ? numbers : nil
    }

    /// Two digits at the end may be a year, except in the statuses that are in common use.
    private static func isStatusAndNoDate(_ word: ArraySlice<UInt8>) -> Bool {
        guard let numbers = status(word) else { return false }
        return word.count == 5 || numbers[2] > 99 || numbers == [5, 1, 10]
            || numbers.starts(with: [5, 7])
    }

    /// RFC 5321 (4.2.3), RFC 4954 (6), RFC 7504, and 571, a block in older servers.
    private static let refusals: Set<Int> = [
        421, 450, 451, 452, 454, 455, 501, 502, 503, 504, 521, 530, 534, 535, 550, 551, 552,
        553, 554, 555, 556, 571,
    ]
}
