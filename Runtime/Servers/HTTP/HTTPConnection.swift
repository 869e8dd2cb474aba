// One HTTP connection: one request at a time, in order, however many have come.
//
// A read only parses. Serving happens in the turn, so that many connections are answered against
// one state; bytes behind the request being served wait in the input, and
// when they are too many, with the kernel. Bodies and answers in pieces have their own files,
// HTTPBodyStream and HTTPAnswerStream.

internal import EventLoop
internal import Wire

/// A connection of an `HTTPServer`.
final class HTTPConnection: Connection {
    let server: HTTPServer

    var framing = HTTPFraming()
    /// The body that the service takes piece by piece.
    var body = BodyStream.none
    /// The answer that the service sends piece by piece.
    var sending = AnswerStream.none
    /// The service is to hear of it if the request that waits is never answered.
    var isOwed = false
    var clock = BodyClock(now: 0)
    /// Where the current response begins in the output.
    private(set) var answerStart: Int = 0
    /// The tenant of the current request, as the recorder numbers it.
    var tenant: Int = 0
    /// Nil unless the current request has an ID.
    var trace: RequestTrace?
    /// The value of `Quell-Unknown-Parameters` in the current response.
    var unknownParameters: String?
    /// When the server accepted the connection, in its loop's running time.
    let acceptedNanos: UInt64
    /// The connection ends once every request that has arrived has its response.
    var closesWhenIdle: Bool = false
    /// When a head must be whole, or silence ends, in the server's milliseconds.
    private var deadline: UInt64
    /// Silence on a connection is over sooner while its server fills.
    private var patience: UInt64
    /// Whom a proxy has named as the sender of this request.
    private var forwarded: PeerKey?
    /// Who sends the body that is collected, as the service has said.
    private var payer: UInt64?
    /// Whether that body is a batch, which its route copies and parses.
    private var isBudgeted: Bool = false
    /// Where the pieces of a streamed body wait.
    private var bodyLane: Lane = .request(of: 0)

    init(_ server: HTTPServer, _ place: Place, _ stream: Stream) {
        self.server = server
        acceptedNanos = server.loop.clock.nanoseconds()
        deadline = server.after(server.options.idleMilliseconds)
        patience = server.after(server.options.silenceMilliseconds)
        super.init(server, place, stream, answerBytes: Limits.answerBytes)
    }

    override var lane: Lane {
        guard phase == .ready else { return body == .none ? .request(of: 0) : bodyLane }
        let bytes = input  // shared, not copied
        let lane: Lane = server.service.lane(head: framing.head, bytes: bytes.span)
        // Without its body, a call is only refused or begins to be read.
        return lane.work == .call && framing.isAtBody ? .request(of: 0) : lane
    }

    override func queueCall() {
        super.queueCall()
        settle()  // reading may have paused, and only a read shows that the caller has left
    }

    override var isBatch: Bool { body != .none || super.isBatch }

    override func serveReady(in slice: TimeSlice) {
        if body != .none { offerBody() }
        if sending != .none { tellDrained() }
        var budget = Limits.requestsPerTurn
        while phase == .ready, !stream.isClosing || hasQueuedCall {
            // A reader that does not read is served no further; `streamDrained` lists it again.
            if stream.queuedBytes > Limits.writeQueueBytes { return }
            let isLate: Bool = budget < Limits.requestsPerTurn && slice.isOver
            if budget == 0 || isLate || output.count > Limits.writeQueueBytes {
                list()
                return
            }
            budget -= 1
            let owner: Lane? = server.countsWaiting && !hasPeerFinished ? lane.owner : nil
            if let owner, server.hasManyWaiting(owner) { return refuseCrowding() }
            phase = .serving
            request += 1
            server.counters.requests += 1
            if framing.isAtBody { serveHead() } else { serveOne() }
            if let owner, phase == .waiting { wait(for: owner) }
        }
        settle()
    }

    /// Answers the request that waits.
    func complete(_ write: (inout HTTPAnswer) -> Void) {
        precondition(sending == .none, "a streamed answer ends with finish()")
        var isLast = closesAfterAnswer
        var answer = startAnswer(closes: isLast)
        write(&answer)
        precondition(answer.isComplete, "complete() must complete the answer")
        if !isLast { isLast = closesToRebalance(with: &answer) }
        output = answer.finish()
        recordResponse()
        endExchange(isLast: isLast)
        if phase == .ready { list() }
        settle()
    }

    /// True if no request may follow the current one.
    var closesAfterAnswer: Bool {
        !framing.head.keepAlive || body != .none || framing.isAtBody
            // A caller that has left cannot learn that its further requests were not served.
            || server.isDraining && !hasPeerFinished
            || request >= server.options.requestsPerConnection
            || hasPeerFinished && framing.cursor == input.count || stream.isClosing
    }

    /// Begins an answer behind those that have not left yet.
    func startAnswer(closes: Bool) -> HTTPAnswer {
        let head = framing.head
        answerStart = output.count
        return HTTPAnswer(
            after: takeOutput(),
            isHead: head.method == .head,
            closes: closes,
            keepsOldAlive: head.minorVersion == 0 && head.keepAlive,
            takesChunks: head.minorVersion > 0
        )
    }

    /// The answer is whole: the next request, or the end.
    func endExchange(isLast: Bool) {
        isOwed = false
        body = .none
        sending = .none
        keepNothing()
        markDirty()
        if isLast { return leave() }
        framing.begin()
        phase = .reading
        forwarded = nil
        if isIdle {
            beginIdling()
        } else {
            deadline = server.after(server.options.headMilliseconds)
        }
        parse()
    }

    /// Keeps what the service made of a request; the answer may be nothing yet.
    func keep(_ answer: consuming HTTPAnswer, _ disposition: Disposition) {
        switch disposition {
        case .answered:
            precondition(answer.isComplete, "a service that answered has a complete answer")
        case .later:
            precondition(answer.isEmpty, "a service that answers later writes nothing yet")
            phase = .waiting
            isOwed = true
        }
        output = answer.finish()
        tenant = server.recorder?.tenant ?? 0
        unknownParameters = server.service.takeUnknownParameters()
        if disposition == .answered { recordResponse() }
    }

    /// Answers that the framing is broken, and ends; without an answer who does so all the time.
    func refuse(_ refusal: HTTPRefusal) {
        server.counters.refuse(refusal)
        if refusal.isMalformed, !server.spend(client) {
            server.counters.overBudget += 1
            phase = .leaving
            abandon()
            return stream.close()
        }
        answerStart = output.count
        var answer = HTTPAnswer(
            after: takeOutput(),
            isHead: false,
            closes: true,
            keepsOldAlive: false
        )
        if refusal == .unfinished {
            answer.retryLater(statusWithoutRoom, framing.detail(of: refusal))
        } else {
            answer.problem(refusal.status, detail: framing.detail(of: refusal))
        }
        output = answer.finish()
        recordResponse()
        leave()
    }

    /// Makes room in the input, and reads or not.
    func settle() {
        if phase != .leaving { framing.compact(&input) }
        let waiting = framing.waiting(input.count)
        let isFull =
            switch phase {
            case .waiting where body != .none: waiting >= Limits.pipelineBytes
            case .ready, .waiting: waiting > Limits.pipelineBytes
            case .reading, .serving, .leaving: false
            }
        if isFull {
            stream.stopReading()
            clock.stop(now: server.now)
        } else if !hasPeerFinished {
            stream.startReading()
            clock.goOn(now: server.now)
        }
        giveBack()
    }

    /// Tells the peer that its body may come, if it waits to hear so.
    func inviteBody() {
        guard framing.head.expectsContinue, framing.cursor == input.count else { return }
        var interim = takeOutput()
        interim.append(contentsOf: "HTTP/1.1 100 Continue\r\n\r\n".utf8)
        output = interim
        markDirty()
    }

    private func serveOne() {
        var isLast = closesAfterAnswer
        var answer = startAnswer(closes: isLast)
        // Moved out and back, not copied: the service's span must not depend on this object.
        var bytes: [UInt8] = []
        swap(&bytes, &input)
        recordRequest(bytes.span)
        let disposition =
            framing.head.isPing
            ? answer.pong()
            : server.service.serve(
                head: framing.head,
                bytes: bytes.span,
                exchange: exchange,
                into: &answer
            )
        swap(&bytes, &input)
        if disposition == .answered, !isLast { isLast = closesToRebalance(with: &answer) }
        keep(answer, disposition)
        if disposition == .answered { endExchange(isLast: isLast) }
    }

    /// Reads on until a request is whole or the input ends.
    private func parse() {
        while phase == .reading {
            switch framing.advance(&input) {
            case .more: return
            case .head:
                learnClient()
                admitBody()
            case .ready:
                if !framing.head.hasBody { learnClient() }
                phase = .ready
            case .refused(let refusal): refuse(refusal)
            }
        }
    }

    private func beginIdling() {
        deadline = server.after(server.options.idleMilliseconds)
        patience = server.after(server.options.silenceMilliseconds)
    }

    /// Once the head is whole; its bytes may be gone later.
    private func learnClient() {
        guard place.isProxy else { return }
        let field = framing.forwardedFor
        guard field.isPresent else { return }
        let bytes = input  // shared, not copied
        let before = framing.forwardedBefore
        guard !before.isEmpty else {
            if field.count > 0 { forwarded = server.client(in: bytes.span.extracting(field.range)) }
            return
        }
        let lines = (before + [field]).map { bytes[$0.range] }
        let whole = Array(lines.joined(separator: [0x2C]))
        forwarded = server.client(in: whole.span)
    }

    private func admitBody() {
        clock = BodyClock(now: server.now)
        switch plan() {
        case .unread where framing.head.isBodySmall: collect(limit: Limits.unfinishedFreeBytes)
        case .unread, .streamed: phase = .ready
        case .whole(let limit, let payer, let isBatch):
            collect(limit: limit, payer: payer, isBatch: isBatch)
        }
    }

    /// Serves a request whose body has to wait for the service's word, or is not wanted.
    private func serveHead() {
        // Asked again: since the head came, this turn may have brought the key that it names.
        switch plan() {
        case .streamed:
            let bytes = input  // shared, not copied
            bodyLane = server.service.lane(head: framing.head, bytes: bytes.span)
            beginBody()
        case .unread: serveOne()
        case .whole(let limit, let payer, let isBatch):
            phase = .reading
            collect(limit: limit, payer: payer, isBatch: isBatch)
            parse()
        }
    }

    private func plan() -> BodyPlan {
        let bytes = input  // shared, not copied
        return server.service.plan(head: framing.head, bytes: bytes.span)
    }

    private func collect(limit: Int, payer: UInt64? = nil, isBatch: Bool = false) {
        self.payer = payer
        isBudgeted = isBatch
        if case .refused(let refusal) = framing.allow(bodyBytes: limit) { return refuse(refusal) }
        let announced = framing.expectedBytes
        guard hasRoomForBody() else { return refuse(.unfinished) }
        // At once, as counted: a buffer that doubles as it fills takes up to twice that.
        if announced > Limits.unfinishedFreeBytes {
            input.reserveCapacity(framing.cursor + announced)
        }
        inviteBody()
    }

    private func hasRoomForBody() -> Bool {
        guard !joinsFullQueue else { return false }
        let copies: Int = isBudgeted ? Limits.bodyCopiesCount : 1
        return keeps(framing.expectedBytes, of: payer, copies: copies)
    }

    // MARK: what its server and its stream ask

    /// A proxy that names nobody is not taken for one of its clients.
    override var client: PeerKey? {
        let isOwn = !place.isProxy || server.options.countsLoopbackFaults
        return forwarded ?? (isOwn ? place.peer : nil)
    }

    override var isIdle: Bool { framing.isIdle(input.count) }

    override var isOwedBytes: Bool { phase == .reading || phase == .waiting && isBodyMissing }

    override var isSending: Bool { sending.waits }

    override var plaintextRefusal: String {
        var answer = HTTPAnswer(after: [], isHead: false, closes: true, keepsOldAlive: false)
        answer.problem(.badRequest, detail: "This port requires TLS; use an https:// URL.")
        return String(decoding: answer.finish(), as: UTF8.self)
    }

    override func readOn(isFirst: Bool) {
        if isFirst { deadline = server.after(server.options.headMilliseconds) }
        parse()
        if body != .none { parseBody() }
        // Chunks do not say how many will follow: they are counted as they come.
        if phase == .reading, framing.isInBody, !hasRoomForBody() {
            refuse(.unfinished)
        }
        if phase == .ready {
            list()
            // The turn settles, once it has served.
            if input.count <= Limits.pipelineBytes { return }
        }
        settle()
    }

    override func endOverdue() {
        switch phase {
        case .reading where framing.isInBody: endSlowBody()
        // Whoever still reads the last answer is not idle; one that stalls ends by another clock.
        case .reading where isIdle && stream.queuedBytes > 0: beginIdling()
        case .reading where isIdle && server.isFilling && server.now > patience: closeIdle()
        case .reading where server.now > deadline:
            if isIdle { closeIdle() } else { refuse(.headTime) }
        case .waiting where isBodyMissing: endSlowBody()
        default: break  // the service has deadlines of its own
        }
    }

    private func endSlowBody() {
        let isOver = clock.isOver(
            now: server.now,
            bytes: framing.bodyBytes,
            slack: server.after(server.options.bodyMilliseconds) - server.now,
            silence: body == .none ? .max : server.options.silenceMilliseconds
        )
        if isOver { refuse(.bodyTime) }
    }

    /// Tells the service that its answer is not wanted any more, if it was told to give one.
    override func abandon() {
        body = .none
        sending = .none
        recordAbandoned()
        guard isOwed else { return }
        isOwed = false
        server.service.abandoned(exchange)
    }
}
