// A connection of a mail server that hands mails over: commands in a row, one mail after the other.

internal import EventLoop
internal import Wire

/// A connection of an `LMTPServer`.
final class LMTPConnection: Connection {
    private let server: LMTPServer
    /// The end of silence, in the server's milliseconds.
    private var deadline: UInt64
    private var hasGreeted = false
    /// Nil before MAIL.
    private var sender: [UInt8]?
    private var recipients: [[UInt8]] = []
    /// What has come since DATA.
    private var content: LMTPContent?
    /// There is no room for the mail that comes.
    private var isCrowded = false
    /// Bytes that the service has.
    private var handedBytes = 0

    init(_ server: LMTPServer, _ place: Place, _ stream: Stream) {
        self.server = server
        deadline = server.after(Limits.mailIdleMilliseconds)
        super.init(server, place, stream, answerBytes: Limits.writeQueueBytes)
        say(LMTPReply(220, "", "quell LMTP"))
        markDirty()
    }

    private func say(_ reply: LMTPReply) { reply.write(into: &output) }

    override func serveReady(in slice: TimeSlice) {
        guard phase == .ready, !stream.isClosing, stream.queuedBytes <= Limits.writeQueueBytes
        else { return }
        output = takeOutput()
        // Moved out and back: a span must not depend on this object.
        var bytes: [UInt8] = []
        swap(&bytes, &input)
        var at = 0
        var left = Limits.requestsPerTurn
        while phase == .ready {
            guard left > 0 else { break }
            left -= 1
            if content != nil {
                if content?.read(bytes.span, at: &at) == true { hand() } else { phase = .reading }
            } else if let end = bytes[at...].firstIndex(of: 0x0a) {
                let line = bytes[at..<end]
                at = end + 1
                obey(LMTPCommand(line: Array(line.last == 0x0d ? line.dropLast() : line)))
            } else if bytes.count - at > LMTPCommand.lineBytes {
                say(LMTPReply(500, "5.5.2", "line too long"))
                leave()
            } else {
                phase = .reading
            }
        }
        bytes.removeFirst(at)
        swap(&bytes, &input)
        if !output.isEmpty { markDirty() }
        settle()
    }

    private func obey(_ command: LMTPCommand) {
        switch command {
        case .hello:
            hasGreeted = true
            reset()
            let words = ["quell", "PIPELINING", "ENHANCEDSTATUSCODES", "8BITMIME"]
            for word in words { output += "250-\(word)\r\n".utf8 }
            say(LMTPReply(250, "", "SMTPUTF8"))
        case .mail(let address):
            guard hasGreeted, sender == nil else {
                return say(
                    LMTPReply(503, "5.5.1", hasGreeted ? "one mail at a time" : "send LHLO first")
                )
            }
            sender = address
            say(LMTPReply(250, "2.1.0", "go on"))
        case .recipient(let address):
            guard sender != nil else { return say(LMTPReply(503, "5.5.1", "send MAIL first")) }
            guard recipients.count < Limits.mailRecipients else {
                return say(LMTPReply(452, "4.5.3", "too many recipients; send the others later"))
            }
            if let refusal = server.service.refuses(address) { return say(refusal) }
            recipients.append(address)
            say(LMTPReply(250, "2.1.5", "go on"))
        case .content:
            guard !recipients.isEmpty else {
                return say(LMTPReply(503, "5.5.1", "no valid recipients"))
            }
            content = LMTPContent(keeping: LMTPServer.contentBytes)
            say(LMTPReply(354, "", "end with a dot on a line by itself"))
        case .reset:
            reset()
            say(LMTPReply(250, "2.0.0", "go on"))
        case .idle: say(LMTPReply(250, "2.0.0", "go on"))
        case .verify: say(LMTPReply(252, "2.0.0", "send it and see"))
        case .quit:
            say(LMTPReply(221, "2.0.0", "bye"))
            leave()
        case .malformed: say(LMTPReply(501, "5.5.4", "no address in <>"))
        case .unknown: say(LMTPReply(500, "5.5.1", "this is LMTP (RFC 2033)"))
        }
    }

    private func reset() {
        sender = nil
        recipients = []
        content = nil
        isCrowded = false
    }

    /// The mail is whole: its recipients are answered in the service's own time.
    private func hand() {
        let mail = LMTPMail(
            sender: sender ?? [],
            recipients: recipients,
            content: content?.bytes ?? []
        )
        request += 1
        phase = .waiting
        handedBytes = mail.content.count
        let crowded = LMTPReply(452, "4.3.1", "Quell: too many mails at once")
        if let reply = isCrowded ? crowded : server.service.take(mail, exchange) {
            answer(mail.recipients.map { _ in reply })
        }
        content = nil
    }

    private func answer(_ replies: [LMTPReply]) {
        for reply in replies { say(reply) }
        handedBytes = 0
        reset()
        phase = .ready
    }

    /// Answers for the mail that waits.
    func complete(_ replies: [LMTPReply]) {
        output = takeOutput()
        answer(replies)
        markDirty()
        settle()
    }

    private func settle() {
        if phase == .ready, input.isEmpty { phase = .reading }
        if phase == .reading {
            deadline = server.after(Limits.mailIdleMilliseconds)
            if server.isDraining && isIdle || hasPeerFinished { leave() }
        }
        if phase != .leaving { count() }
        if phase == .ready { list() }
        if input.count > Limits.pipelineBytes, phase == .ready || phase == .waiting {
            stream.stopReading()
        } else if !hasPeerFinished {
            stream.startReading()
        }
        giveBack()
    }

    /// Notes what this connection keeps; without room the mail is read on, dropped and put off.
    private func count() {
        guard !keeps(content?.bytes.count ?? handedBytes, of: nil) else { return }
        isCrowded = true
        content?.drop()
    }

    override func endOverdue() {
        guard phase == .reading else { return }  // the service answers in its own time
        if server.now > deadline { stream.close() }
    }

    override var isIdle: Bool { sender == nil && content == nil && input.isEmpty }

    override func readOn(isFirst: Bool) {
        if phase == .reading { phase = .ready }
        if phase == .ready { list() }
        if input.count > Limits.pipelineBytes, phase != .reading { stream.stopReading() }
    }
}
