// What a Postfix asks before it takes a recipient, and again before it delivers, and what it hears.
//
//     policy       name=value LF ... LF LF              action=DUNNO LF LF
//     socketmap    27:marketing/news ada@example.com,   9:NOTFOUND ,
//
// A policy service is asked at RCPT, and its word is a restriction like any other. A socketmap is a
// table: `transport_maps` looks each recipient up whenever a message leaves the queue.
//
// Sources: postfix.org/SMTPD_POLICY_README.html, postfix.org/socketmap_table.5.html.

/// Asks whether a recipient may be written to.
public struct MailQuestion: Equatable, Sendable {
    /// What the mail belongs to, in the words of the mail server's configuration.
    public var place: [UInt8]
    /// As the mail server wrote it; empty where it asks about several at once.
    public var recipient: [UInt8]
    /// Tells this message from others; empty where the protocol does not say.
    public var message: [UInt8]

    /// Puts a question together.
    public init(place: [UInt8], recipient: [UInt8], message: [UInt8] = []) {
        self.place = place
        self.recipient = recipient
        self.message = message
    }
}

/// What a mail server is told; texts are of one line, in ASCII.
public enum MailWord: Equatable, Sendable {
    /// This service has nothing against it.
    case pass
    /// Never, and why.
    case refuse(String)
    /// Nobody knows now; the mail stays where it is.
    case wait(String)
}

/// How a mail server asks.
public enum MailSpeech: Hashable, Sendable {
    case policy
    case socketmap

    /// What a look at the bytes found.
    public enum Found: Equatable, Sendable {
        /// The question is not whole.
        case more
        /// This is no question, or longer than any.
        case invalid
        /// A question; the next one begins at `end`.
        case question(MailQuestion, end: Int)
    }

    /// Bytes of a question at most: Postfix sends some 800 at RCPT, and some thousand with what it
    /// knows of a client's certificate.
    public static let questionBytes = 16_384

    /// Reads the question that begins at `start`.
    public func read(_ input: Span<UInt8>, from start: Int) -> Found {
        switch self {
        case .policy: readPolicy(input, from: start)
        case .socketmap: readMap(input, from: start)
        }
    }

    /// Appends the answer.
    public func write(_ word: MailWord, into out: inout [UInt8]) {
        switch self {
        case .policy:
            let action =
                switch word {
                case .pass: "DUNNO"
                case .refuse(let why): "REJECT 5.7.1 \(why)"
                case .wait(let why): "DEFER_IF_PERMIT 4.3.0 \(why)"
                }
            out += "action=\(action)\n\n".utf8
        case .socketmap:
            let reply =
                switch word {
                case .pass: "NOTFOUND "
                case .refuse(let why): "OK discard:\(why)"
                case .wait(let why): "TEMP \(why)"
                }
            out += "\(reply.utf8.count):\(reply),".utf8
        }
    }

    private func readPolicy(_ input: Span<UInt8>, from start: Int) -> Found {
        var question = MailQuestion(place: [], recipient: [])
        var isPolicy = false
        var line = start
        for at in start..<min(input.count, start + MailSpeech.questionBytes)
        where input[at] == 0x0a {
            if at == line {
                return isPolicy ? .question(question, end: at + 1) : .invalid
            }
            guard let equals = (line..<at).first(where: { input[$0] == 0x3d }) else {
                return .invalid
            }
            let value = input.bytes(equals + 1..<at)
            switch String(decoding: input.bytes(line..<equals), as: UTF8.self) {
            case "request": isPolicy = value == Array("smtpd_access_policy".utf8)
            case "policy_context": question.place = value
            case "recipient": question.recipient = value
            case "instance": question.message = value
            default: break
            }
            line = at + 1
        }
        return input.count - start < MailSpeech.questionBytes ? .more : .invalid
    }

    /// A netstring: the length, a colon, the name of the map, a blank, what is looked up, a comma.
    private func readMap(_ input: Span<UInt8>, from start: Int) -> Found {
        var length = 0
        var at = start
        while at < input.count, input[at] != 0x3a {
            let digit = input[at]
            guard 0x30...0x39 ~= digit, at == start || length > 0 else { return .invalid }
            length = length * 10 + Int(digit - 0x30)
            guard length <= MailSpeech.questionBytes else { return .invalid }
            at += 1
        }
        guard at < input.count else { return .more }
        guard at > start else { return .invalid }
        let (first, end) = (at + 1, at + 1 + length)
        guard end < input.count else { return .more }
        guard input[end] == 0x2c,
            let blank = (first..<end).first(where: { input[$0] == 0x20 })
        else { return .invalid }
        let question = MailQuestion(
            place: input.bytes(first..<blank),
            recipient: input.bytes(blank + 1..<end)
        )
        return .question(question, end: end + 1)
    }
}

extension Span<UInt8> {
    fileprivate func bytes(_ range: Range<Int>) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(range.count)
        for at in range { bytes.append(self[at]) }
        return bytes
    }
}
