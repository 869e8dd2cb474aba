// LMTP (RFC 2033): how a mail server hands a mail over for good, with an answer for each recipient.
//
//     LHLO mx     MAIL FROM:<>     RCPT TO:<a@b>     DATA     ...     .     250 / 451 for each a@b
//
// Only CR LF . CR LF ends a mail: where a bare LF did, too, a mail could hold another one.

/// What a client says between mails.
public enum LMTPCommand: Equatable, Sendable {
    case hello
    /// The envelope's sender; empty for `<>`.
    case mail([UInt8])
    case recipient([UInt8])
    case content
    case reset
    case idle
    case verify
    case quit
    /// A known word with something wrong behind it.
    case malformed
    case unknown

    /// Bytes of a line at most: an address of 320 with parameters; RFC 5321 asks for 512.
    public static let lineBytes = 2_048

    /// Reads a line, without its end.
    public init(line: [UInt8]) {
        let word = String(decoding: line.prefix { $0 != 0x20 }, as: UTF8.self).uppercased()
        let rest = Array(line.dropFirst(word.utf8.count))
        switch word {
        case "LHLO": self = .hello
        case "MAIL":
            let found = LMTPCommand.address(rest, behind: "FROM:")
            self = found.map { .mail($0) } ?? .malformed
        case "RCPT":
            let found = LMTPCommand.address(rest, behind: "TO:")
            let isNamed = found?.isEmpty == false
            self = isNamed ? .recipient(found ?? []) : .malformed
        case "DATA": self = .content
        case "RSET": self = .reset
        case "NOOP": self = .idle
        case "VRFY": self = .verify
        case "QUIT": self = .quit
        default: self = .unknown
        }
    }

    /// What stands between `<` and `>`; a quoted name may hold either.
    private static func address(_ text: [UInt8], behind mark: String) -> [UInt8]? {
        let said = text.drop { $0 == 0x20 }
        let name = String(decoding: said.prefix(mark.utf8.count), as: UTF8.self)
        guard name.uppercased() == mark else { return nil }
        let rest = said.dropFirst(mark.utf8.count).drop { $0 == 0x20 }
        guard rest.first == 0x3c else { return nil }
        var address: [UInt8] = []
        var isQuoted = false
        var isEscaped = false
        for byte in rest.dropFirst() {
            if byte == 0x3e, !isQuoted { return address }
            if byte == 0x22, !isEscaped { isQuoted.toggle() }
            isEscaped = byte == 0x5c && !isEscaped
            address.append(byte)
        }
        return nil
    }
}

/// What a client hears; one line of ASCII.
public struct LMTPReply: Equatable, Sendable {
    /// Such as 250.
    public let code: Int
    /// Such as 2.0.0 (RFC 3463); empty for none.
    public let status: String
    /// For the log of the mail server.
    public let text: String

    /// Puts a reply together.
    public init(_ code: Int, _ status: String, _ text: String) {
        self.code = code
        self.status = status
        self.text = text
    }

    /// Whether the mail server need not come again.
    public var isDone: Bool { code / 100 == 2 }

    /// Appends the line.
    public func write(into out: inout [UInt8]) {
        out += "\(code) \(status.isEmpty ? "" : status + " ")\(text)\r\n".utf8
    }
}

/// Takes a mail off the wire: undoes the dots, finds the end, keeps the beginning.
public struct LMTPContent: Sendable {
    private enum State { case inLine, afterReturn, atLine, afterDot, afterDotReturn }

    /// The mail, as far as it is kept.
    public private(set) var bytes: [UInt8] = []
    private var most: Int
    private var state = State.atLine

    /// - Parameter most: bytes that are kept; the others are read and dropped.
    public init(keeping most: Int) { self.most = most }

    /// Keeps nothing of it any more.
    public mutating func drop() {
        most = 0
        bytes = []
    }

    /// Reads on.
    ///
    /// - Parameters:
    ///   - input: what has come.
    ///   - at: where to begin; afterwards where the next command does, or the end.
    /// - Returns: true once the mail is whole.
    public mutating func read(_ input: Span<UInt8>, at: inout Int) -> Bool {
        while at < input.count {
            let byte = input[at]
            at += 1
            switch state {
            case .afterDotReturn where byte == 0x0a: return true
            case .afterDotReturn:
                keep(0x0d)
                take(byte)
            case .afterDot where byte == 0x0d: state = .afterDotReturn
            case .atLine where byte == 0x2e: state = .afterDot
            case .afterReturn where byte == 0x0a:
                keep(byte)
                state = .atLine
            default: take(byte)
            }
        }
        return false
    }

    private mutating func take(_ byte: UInt8) {
        keep(byte)
        state = byte == 0x0d ? .afterReturn : .inLine
    }

    private mutating func keep(_ byte: UInt8) {
        if bytes.count < most { bytes.append(byte) }
    }
}
