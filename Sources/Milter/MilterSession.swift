// The milter's side of one connection: packets in, whole messages out.
//
//     packet     length (4 bytes, big-endian) | command (1 byte) | arguments, strings ending in NUL
//
//     O  negotiate, once          D  macros for the next command
//     M  sender     R  recipient     L  header field     B  body chunk     E  end of the message
//     A  abort the message        Q  quit
//
// The session asks the mail server to leave out the other commands and to expect a response only to
// E, so a message costs one round trip. A server that does not offer this gets "continue" for each.
//
// Source: Sendmail's libmilter/mfdef.h, and postfix.org/MILTER_README.html.

/// Reads the commands of one connection.
package struct MilterSession: Sendable {
    /// What one packet led to.
    package enum Step: Equatable, Sendable {
        /// The packet is not complete.
        case more
        /// The packet was read, and the next may follow.
        case next
        /// A message is complete; the mail server waits for a `MilterResponse`.
        case message(MilterMessage)
        /// The mail server has quit, or has sent something that is not the protocol.
        case close
    }

    /// The largest response: quoted-printable makes a body a little more than three times as long.
    package static let responseBytes: Int = 4 * Limits.messageBytes

    private static let version: UInt32 = 6
    /// Add headers, replace the body, change headers, change the sender.
    private static let actions: UInt32 = 0x01 | 0x02 | 0x10 | 0x40
    /// Leave out the connection, HELO, the end of the header, unknown commands and DATA.
    private static let omitted: UInt32 = 0x01 | 0x02 | 0x40 | 0x100 | 0x200
    /// The flag with which the mail server expects no response to a command.
    private static let unanswered: [Unicode.Scalar: UInt32] = [
        "L": 0x80, "M": 0x4000, "R": 0x8000, "B": 0x80000,
    ]

    /// The protocol flags that were agreed; nil before the negotiation.
    private var flags: UInt32?
    private var mayEdit: Bool = false
    private var login: [UInt8] = []
    private var options: MilterOptions = MilterOptions()
    private var message: MilterMessage?

    /// The envelope sender of the current or last message.
    package private(set) var latestSender: [UInt8] = []

    package init() {}

    /// Whether a message has begun and not ended.
    package var isInMessage: Bool { message != nil }

    /// Bytes of the unfinished message.
    package var keptBytes: Int { message?.sizeBytes ?? 0 }

    /// Frees the unfinished message; it is read to its end and then deferred for this cause.
    package mutating func abandon(_ cause: String) {
        guard message != nil else { return }
        message = MilterMessage(fault: message?.fault ?? MilterError(cause), options: options)
    }

    /// Reads the packet at `at` and moves past it; appends a response if one is due at once.
    package mutating func read(_ input: [UInt8], at: inout Int, into output: inout [UInt8]) -> Step
    {
        guard input.count - at >= 4 else { return .more }
        let length: Int = Int(input[at...].word)
        guard (1...Limits.packetBytes).contains(length) else { return .close }
        guard input.count - at - 4 >= length else { return .more }
        let command: Unicode.Scalar = Unicode.Scalar(input[at + 4])
        let arguments: ArraySlice<UInt8> = input[(at + 5)..<(at + 4 + length)]
        at += 4 + length
        guard let flags else { return command == "O" ? negotiate(arguments, &output) : .close }
        switch command {
        case "D":
            if arguments.first == UInt8(ascii: "M") { readMacros(arguments.dropFirst()) }
            return .next
        case "A", "K":
            message = nil
            login = []
            return .next
        case "E":
            guard take("B", arguments), let whole = message else { return .close }
            message = nil
            return .message(whole)
        case "M": begin(sender: arguments)
        case "R", "L", "B": guard take(command, arguments) else { return .close }
        case "C", "H", "T", "N", "U": break
        default: return .close
        }
        if flags & (Self.unanswered[command] ?? 0) == 0 { output.appendPacket("c") }
        return .next
    }

    private mutating func negotiate(_ offer: ArraySlice<UInt8>, _ output: inout [UInt8]) -> Step {
        guard offer.count >= 12, offer.word >= 2 else { return .close }
        let actions: UInt32 = offer.dropFirst(4).word & Self.actions
        let agreed: UInt32 =
            offer.dropFirst(8).word & Self.unanswered.values.reduce(Self.omitted, |)
        flags = agreed
        mayEdit = actions == Self.actions
        let words: [UInt32] = [min(offer.word, Self.version), actions, agreed]
        output.appendPacket("O", words.flatMap(\.networkBytes)[...])
        return .next
    }

    private mutating func readMacros(_ macros: ArraySlice<UInt8>) {
        options = MilterOptions()
        login = []
        var rest: ArraySlice<UInt8> = macros
        while let name = rest.popString(), let value = rest.popString() {
            if name.elementsEqual("{auth_authen}".utf8) { login = Array(value) }
            options.read(name.lowered, String(decoding: value, as: UTF8.self))
        }
    }

    private mutating func begin(sender: ArraySlice<UInt8>) {
        message = MilterMessage(sender: Self.address(sender), login: login, options: options)
        message?.sizeBytes = sender.count + login.count
        latestSender = message?.sender ?? []
        login = []
        if !mayEdit {
            abandon("the mail server does not let milters edit; set milter_protocol = 6")
        }
    }

    /// Adds to the message; false if none has begun or the arguments are malformed.
    private mutating func take(_ command: Unicode.Scalar, _ arguments: ArraySlice<UInt8>) -> Bool {
        guard message != nil else { return false }
        guard message?.fault == nil else { return true }
        switch command {
        case "R":
            message?.recipientsCount += 1
            guard message?.recipientsCount == 1 else { return true }
            message?.recipient = Self.address(arguments)
        case "L":
            var rest: ArraySlice<UInt8> = arguments
            guard let name = rest.popString(), let value = rest.popString() else { return false }
            message?.fields.append(HeaderField(name: name, value: value))
        default: message?.body.append(contentsOf: arguments)
        }
        message?.sizeBytes += arguments.count
        if keptBytes > Limits.messageBytes {
            abandon("the message is larger than \(Limits.messageBytes >> 20) MiB")
        } else if message?.fields.count ?? 0 > Limits.fieldsCount {
            abandon("the message has more than \(Limits.fieldsCount) header fields")
        }
        return true
    }

    /// The first argument without its angle brackets; ESMTP parameters follow it.
    private static func address(_ arguments: ArraySlice<UInt8>) -> [UInt8] {
        let text: [UInt8] = arguments.prefix { $0 != 0 }.trimmed
        guard text.first == UInt8(ascii: "<"), text.last == UInt8(ascii: ">") else { return text }
        return Array(text.dropFirst().dropLast())
    }
}

extension ArraySlice<UInt8> {
    /// The first four bytes, as a number in network order.
    var word: UInt32 { prefix(4).reduce(0) { $0 << 8 | UInt32($1) } }

    /// Removes a string and its NUL.
    fileprivate mutating func popString() -> ArraySlice<UInt8>? {
        guard let end = firstIndex(of: 0) else { return nil }
        defer { self = self[(end + 1)...] }
        return self[..<end]
    }
}
