// What a bounce says of an address: that it is dead, or nothing that lasts.
//
//     multipart/report    each recipient's Action, Status and Diagnostic-Code (RFC 3464); the text
//                         for people where these say nothing
//     anything else       the replies in the text, or the text itself
//
// A report about several recipients is one about an address that forwards to them: it is dead when
// all of them are. Whether the bounce is real is not judged here: the sealed return path does that.

enum Bounce {
    /// Whether the address that the mail was for is dead.
    static func isDead(_ letter: Letter) -> Bool {
        let lines = BounceText(letter.ownText.prefix(Limits.bounceBytes))
        let reports = letter.parts.filter { $0.type == "message/delivery-status" }
            .flatMap { LetterField.blocks($0.text) }
            .filter { block in block.contains { BounceReport.names.contains($0.name) } }
        let said = lines.refusal
        let refusals = reports.isEmpty ? [said] : reports.map { BounceReport($0).refusal(said) }
        return refusals.allSatisfy { $0 == .dead } && !lines.isOfMessage
    }

    /// Whether the mail's own text has the reply of a server, with a status.
    static func hasReply(_ letter: Letter) -> Bool {
        BounceText(letter.ownText.prefix(Limits.bounceBytes)).replies
            .contains { !Words($0.prefix(16)).statuses.isEmpty }
    }

    /// What looks like an address: in the quoted `To`, in the report, in the text.
    static func addresses(in letter: Letter) -> [[UInt8]] {
        let texts =
            letter.quotedFields.filter { $0.name == "to" }.map(\.value)
            + letter.parts.filter { $0.type == "message/delivery-status" }.map(\.text)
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

/// What a report says of one recipient.
private struct BounceReport {
    static let names: Set<String> = ["final-recipient", "original-recipient", "action"]
    private let fields: [LetterField]

    init(_ fields: [LetterField]) { self.fields = fields }

    private func value(_ name: String) -> [UInt8] {
        fields.first { $0.name == name }?.value ?? []
    }

    /// What the report says of one recipient; where it says nothing, what the text for people does.
    ///
    /// - Parameter text: what that says.
    /// - Returns: nil for neither.
    func refusal(_ text: Refusal?) -> Refusal? {
        let action = Words(value("action"))
        let goesOn: [Phrase] = [" delayed ", " delivered ", " relayed ", " expanded "]
        guard !action.say(goesOn) else { return .other }
        let status = value("status")
        let isPassing = status.first == 0x34
        var code = value("diagnostic-code")
        if let end = code.prefix(24).firstIndex(of: 0x3b) {
            // A program that ended badly says nothing about the person.
            if Words(code[..<end]) == Words("x-unix".utf8) { return .other }
            code.removeSubrange(...end)
        }
        if Refusal.isOtherCause(Words(status)) {
            // A 553 without a status refuses the mailbox's name, whatever its reporter makes of it.
            let reply = Words(code)
            guard reply.place(of: " 553 invalid recipient ") == 0 else { return .other }
            return Refusal.read(reply: code, isPassing: isPassing)
        }
        // Some put the words behind the status, in brackets.
        if status.contains(0x28) { code.append(contentsOf: [0x20] + status) }
        if let said = Refusal.read(reply: code, isPassing: isPassing) { return said }
        if Words(status).say(BouncePhrases.statuses) { return .dead }
        return isPassing ? nil : text
    }
}

/// What a bounce says to people, without the message that it quotes.
private struct BounceText {
    private var lines: [ArraySlice<UInt8>] = []

    init(_ text: ArraySlice<UInt8>) {
        for line in text.filter({ $0 != 0x0d })[...]
            .split(separator: 0x0a, omittingEmptySubsequences: false)
        {
            guard lines.isEmpty || !BounceText.isQuote(line) else { break }
            lines.append(line)
        }
    }

    private static func isQuote(_ line: ArraySlice<UInt8>) -> Bool {
        let words = Words(line.prefix(80))
        let header: [Phrase] = ["received ", "return path "]
        if line.contains(0x3a), header.contains(where: { words.place(of: $0) == 1 }) { return true }
        // As in `---- Original message ----`, and not in `The original message was received at`.
        if let place = words.place(of: " original message "), place < 14, line.count < 60,
            words.place(of: "original message was") == nil
        {
            return true
        }
        return BouncePhrases.quotes.contains { (words.place(of: $0) ?? .max) < 14 }
    }

    private var all: Words { Words(lines.joined(separator: [0x0a])) }

    /// What the replies say that it quotes, or else all of it.
    var refusal: Refusal? {
        let said = replies.compactMap { Refusal.read(reply: $0, isPassing: $0.first == 0x34) }
        guard !said.isEmpty else { return Refusal.read(all) }
        return said.contains(.other) ? .other : .dead
    }

    /// Replies of servers: from a code to the end of what belongs to it, four lines at most.
    var replies: [[UInt8]] {
        var found: [[UInt8]] = []
        var at = 0
        while at < lines.count {
            guard let start = BounceText.code(in: lines[at]) else {
                at += 1
                continue
            }
            var reply = Array(lines[at][start...])
            at += 1
            var more = 3
            while at < lines.count, more > 0, !lines[at].trimmed.isEmpty {
                reply.append(0x0a)
                reply.append(contentsOf: lines[at])
                at += 1
                more -= 1
            }
            found.append(reply)
        }
        return found
    }

    /// Where a line has a code of 400 to 599 as a server writes it, as in `550 ` or `550-`.
    private static func code(in line: ArraySlice<UInt8>) -> Int? {
        guard line.count > 3 else { return nil }
        let before: [UInt8] = [0x20, 0x09, 0x3a, 0x3e, 0x28, 0x5b]
        return (line.startIndex..<line.endIndex - 3).first { at in
            (line[at] == 0x34 || line[at] == 0x35)
                && line[at + 1...at + 2].allSatisfy { 0x30...0x39 ~= $0 }
                && (line[at + 3] == 0x20 || line[at + 3] == 0x2d)
                && (at == line.startIndex || before.contains(line[at - 1]))
        }
    }

    /// The server had taken the recipient, and refused the message or its sender.
    var isOfMessage: Bool {
        if all.say(BouncePhrases.contexts) { return true }
        let command = Array(">>> DATA".utf8)
        guard let sent = lines.firstIndex(where: { $0.starts(with: command) }) else { return false }
        // Where commands are sent together, replies to recipients stand behind DATA, too, and then
        // DATA itself is refused for want of them.
        return !lines[sent...].contains { line in
            guard line.starts(with: Array("<<< ".utf8)) else { return false }
            let words = Words(line)
            return words.place(of: "503 ") == 1 || words.say(["no valid rec", "rcpt"])
        }
    }
}
