// A connection of a mail server: one question after the other, each answered before the next.

internal import EventLoop
internal import Wire

/// A connection of a `MailServer`.
final class MailConnection: Connection {
    private let server: MailServer
    /// The end of idling, in the server's milliseconds.
    private var deadline: UInt64
    /// When the first byte of an unfinished question came; nil if there is none.
    private var partialSince: UInt64?
    private var aborted: AbortedDelivery = AbortedDelivery()

    init(_ server: MailServer, _ place: Place, _ stream: Stream) {
        self.server = server
        deadline = server.after(Limits.mailIdleMilliseconds)
        super.init(server, place, stream, answerBytes: Limits.writeQueueBytes)
    }

    override func serveReady(in slice: TimeSlice) {
        guard phase == .ready, !stream.isClosing, stream.queuedBytes <= Limits.writeQueueBytes
        else { return }
        var at = 0
        var left = Limits.requestsPerTurn
        var answers = takeOutput()
        // Moved out and back: a span must not depend on this object.
        var bytes: [UInt8] = []
        swap(&bytes, &input)
        while phase == .ready, left > 0 {
            left -= 1
            let found = server.speech.read(bytes.span, from: at)
            switch found {
            case .more:
                phase = .reading
                if at == bytes.count {
                    partialSince = nil
                } else if at > 0 || partialSince == nil {
                    partialSince = server.now
                }
            case .invalid:
                // Neither protocol has a word for it; the mail server says that it lost the
                // connection, and the mail waits.
                leave()
            case .question(let question, let end):
                at = end
                partialSince = nil
                request += 1
                let known: MailWord? = aborted.answer(question, server.speech, now: server.now)
                if let word = known ?? server.service.answer(question, server.speech, exchange) {
                    aborted.record(word, now: server.now)
                    server.speech.write(word, into: &answers)
                } else {
                    phase = .waiting
                }
            }
        }
        bytes.removeFirst(at)
        swap(&bytes, &input)
        output = answers
        if !output.isEmpty { markDirty() }
        settle()
    }

    /// Answers the question that waits.
    func complete(_ word: MailWord) {
        aborted.record(word, now: server.now)
        var answers = takeOutput()
        server.speech.write(word, into: &answers)
        output = answers
        phase = .ready
        markDirty()
        settle()
    }

    private func settle() {
        if phase == .ready, input.isEmpty { phase = .reading }
        if phase == .reading {
            deadline = server.after(Limits.mailIdleMilliseconds)
            if server.isDraining && input.isEmpty || hasPeerFinished { leave() }
        }
        if phase != .leaving, !keeps(phase == .reading ? input.count : 0, of: nil) { leave() }
        if phase == .ready { list() }
        let isFull = input.count > MailSpeech.questionBytes
        if isFull, phase == .ready || phase == .waiting {
            stream.stopReading()
        } else if !hasPeerFinished {
            stream.startReading()
        }
        giveBack()
    }

    override func endOverdue() {
        guard phase == .reading else { return }  // the service answers in its own time
        let limit = partialSince.map { $0 + Limits.mailQuestionMilliseconds } ?? deadline
        if server.now > limit { stream.close() }
    }

    override var isIdle: Bool { partialSince == nil && input.isEmpty }

    override func readOn(isFirst: Bool) {
        if phase == .reading { phase = .ready }
        if phase == .ready { list() }
        if input.count > MailSpeech.questionBytes, phase != .reading { stream.stopReading() }
    }
}
