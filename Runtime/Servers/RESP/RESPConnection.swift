// One RESP connection: commands in order, in runs, and replies in the same order.
//
//     ready ----> parse, [service] --+--> ready again, if cut or more may be whole
//                    |               +--> waiting -- complete --> ready
//                    +--> reading: nothing whole is left
//
// A read only appends. The turn parses into the server's one batch, up to a bound, and what is
// behind it waits; when too much waits, with the kernel. Bytes are never parsed further than they
// are served, because AUTH changes which bounds hold for what follows it.

internal import EventLoop
internal import Wire

/// A connection of a `RESPServer`.
final class RESPConnection: Connection {
    let server: RESPServer
    var session: RESPSession
    /// What waits for EXEC.
    var transaction = RESPTransaction()

    private var parser = RESPParser()
    /// Replies that a `.later` promised.
    private var promised = 0
    /// What a client that keeps answers wants to hear of.
    var tracking: RESPTracking?
    /// The service tells it; not where nobody knows whose client it is.
    ///
    /// Apart from the session, which the service may be changing when it asks.
    var isTold = false
    /// Messages that nobody asked for, until they may stand between two replies.
    private var pushes: [UInt8] = []
    /// Commands that EXEC has released and that are not served yet: their replies are one.
    var partsLeft = 0
    private var isInTurn = false
    /// The end of idling, in the server's milliseconds.
    private var deadline: UInt64
    /// The end of being a stranger.
    private var authDeadline: UInt64
    /// When the first byte of an unfinished command came; nil if there is none.
    private var partialSince: UInt64?

    init(_ server: RESPServer, _ place: Place, session: RESPSession, _ stream: Stream) {
        self.server = server
        self.session = session
        deadline = server.after(server.options.idleMilliseconds)
        authDeadline = server.after(server.options.authMilliseconds)
        super.init(server, place, stream, answerBytes: Limits.repliesBytes)
    }

    override var lane: Lane { .request(of: session.principal ?? 0) }

    /// Parses and serves, up to the bound of a turn.
    override func serveReady(in slice: TimeSlice) {
        // A reader that does not read is served no further; `streamDrained` lists it again.
        let room = isStranger ? Limits.unfinishedFreeBytes : Limits.writeQueueBytes
        guard phase == .ready, !stream.isClosing, stream.queuedBytes <= room else { return }
        isInTurn = true
        // Moved out and back, not copied: the service's span must not depend on this object.
        var batch = RESPBatch()
        swap(&batch, &server.batch)
        batch.words.removeAll(keepingCapacity: true)
        batch.commands.removeAll(keepingCapacity: true)
        var bytes: [UInt8] = []
        swap(&bytes, &input)
        var replies = RESPReplies(after: takeOutput(), version: session.version)
        serve(&batch, bytes.span, &replies)
        swap(&bytes, &input)
        transaction.release(into: &input, at: parser.cursor)
        output = replies.finish()
        if !output.isEmpty { markDirty() }
        isInTurn = false
        sendPushes()
        settle()
        swap(&batch, &server.batch)
    }

    /// Answers the run that waits.
    func complete(_ body: (inout RESPReplies) -> Void) {
        var replies = RESPReplies(after: takeOutput(), version: session.version)
        replies.expect(promised)
        body(&replies)
        precondition(replies.owed == 0, "complete() must give every reply of the run")
        output = replies.finish()
        reservation = nil
        endWait()
        phase = .ready
        markDirty()
        sendPushes()
        settle()
    }

    /// Whether the client can be told anything.
    var isOpen: Bool { phase != .leaving && !stream.isClosing }

    /// Says that what the client keeps under these keys may be another answer now; nil: all keys.
    func push(_ keys: [[UInt8]]?) {
        let isFull = pushes.count + stream.queuedBytes > Limits.pushesBytes
        if isFull || keys == nil { pushes.removeAll(keepingCapacity: true) }
        pushes.append(invalidated: isFull ? nil : keys)
        if !isInTurn { sendPushes() }
    }

    /// Whatever waits is for somebody who is not there any more.
    func dropPushes() { pushes.removeAll() }

    private func sendPushes() {
        guard !pushes.isEmpty, isOpen, phase != .waiting, partsLeft == 0 else { return }
        var said = takeOutput()
        said += pushes
        pushes.removeAll()
        output = said
        markDirty()
    }

    /// Ends for a cause, with its error if it has one.
    func refuse(_ refusal: RESPRefusal, _ replies: inout RESPReplies) {
        server.counters.refuse(refusal)
        guard let reply = refusal.reply else {
            phase = .leaving
            return stream.close()
        }
        replies.expect(1)
        replies.error(reply)
        leave()
    }

    /// Whoever is a stranger again has to say who it is, in time.
    func beginAuth() {
        session.principal = nil
        pauseTracking()
        transaction.end()
        authDeadline = server.after(server.options.authMilliseconds)
    }

    override func endOverdue() {
        guard phase != .waiting else { return }  // the service has deadlines of its own
        let now = server.now
        if session.principal == nil, now > authDeadline { return refuseNow(.authTime) }
        if let since = partialSince {
            let came = UInt64(input.count - parser.cursor)
            let allowed =
                server.options.commandMilliseconds
                + server.options.bounds.sweepMilliseconds + came / Limits.bodyBytesPerMillisecond
            if now > since + allowed { refuseNow(.commandTime) }
        } else if phase == .reading, stream.queuedBytes > 0 {
            deadline = server.after(server.options.idleMilliseconds)
        } else if phase == .reading, now > deadline {
            closeIdle()
        }
    }

    private func refuseNow(_ refusal: RESPRefusal) {
        var replies = RESPReplies(after: takeOutput(), version: session.version)
        refuse(refusal, &replies)
        output = replies.finish()
    }

    private func serve(
        _ batch: inout RESPBatch,
        _ bytes: Span<UInt8>,
        _ replies: inout RESPReplies
    ) {
        // Locals, as each look at a stored property of a class costs as much as parsing a word.
        var parser = self.parser
        var isMember = session.principal != nil
        var isQueueing = transaction.isOpen
        var left = Limits.commandsPerTurn
        parsing: while left > 0, batch.words.count < Limits.wordsPerTurn,
            replies.byteCount <= Limits.writeQueueBytes
        {
            let start = parser.cursor
            let first = batch.words.count
            let found = parser.next(
                bytes,
                within: isMember ? .member : .stranger,
                into: &batch.words
            )
            guard found == .command else {
                serveRun(&batch, bytes, &replies)
                if phase == .ready { stop(found, isEnd: parser.cursor == bytes.count, &replies) }
                break parsing
            }
            let name = RESPName(batch.words[first], in: bytes)
            let count = batch.words.count - first
            let isSound = name.isServed && name.takes(words: count)
            let isOther = batch.isWrite != name.isWrite || batch.isFeed || name.isFeed
            if !batch.commands.isEmpty, !isSound || isOther {
                serveRun(&batch, bytes, &replies)
                if phase != .ready {
                    parser.rewind(to: start)
                    break parsing
                }
                isMember = session.principal != nil
            }
            if left == Limits.commandsPerTurn { partialSince = nil }
            left -= 1
            if partsLeft > 0 { partsLeft -= 1 }
            if isQueueing, isMember, !name.isImmediate {
                let words = batch.words.span.extracting(first...)
                queue(name, words, bytes, start..<parser.cursor, &replies)
            } else if isSound, isMember {
                let words = first + 1..<batch.words.count
                batch.commands.append(RESPCommand(name: name, words: words))
            } else {
                answer(name, batch.words.span.extracting(first...), bytes, &replies)
                isMember = session.principal != nil
                isQueueing = transaction.isOpen
                if phase != .ready || transaction.isReleased { break parsing }
            }
        }
        server.counters.commands += Limits.commandsPerTurn - left
        self.parser = parser
        serveRun(&batch, bytes, &replies)
    }

    /// Nothing more to serve: for now, or for good.
    private func stop(_ found: RESPParser.Found, isEnd: Bool, _ replies: inout RESPReplies) {
        if case .refused(let refusal) = found { return refuse(refusal, &replies) }
        phase = .reading
        if isEnd {
            partialSince = nil
            deadline = server.after(server.options.idleMilliseconds)
        } else if partialSince == nil {
            partialSince = server.now
        }
    }

    private func serveRun(
        _ batch: inout RESPBatch,
        _ bytes: Span<UInt8>,
        _ replies: inout RESPReplies
    ) {
        let count = batch.commands.count
        guard count > 0, phase == .ready else { return }
        request += 1
        server.counters.batches += 1
        replies.expect(count)
        // A client that has left cannot repeat a write.
        let mayCrowd: Bool = server.isFilling && !server.waitingCounts.isEmpty && !hasPeerFinished
        let owner: Lane? = mayCrowd ? tenantLane : nil
        let isCrowding: Bool = owner.map(server.hasManyWaiting) ?? false
        guard !isCrowding, reserveRun(batch) else {
            for _ in 0..<count {
                if isCrowding {
                    replies.error("LIMITED too many commands of this tenant are waiting; try again")
                    continue
                }
                replies.error("LIMITED this node is near its memory limit; send the command again")
            }
            return batch.commands.removeAll(keepingCapacity: true)
        }
        let before = replies.byteCount
        let disposition = server.service.serve(
            batch: batch,
            bytes: bytes,
            exchange: Exchange(slot: place.slot, generation: place.generation, request: request),
            session: &session,
            into: &replies
        )
        switch disposition {
        case .answered:
            precondition(replies.owed == 0, "a service that answered gave every reply")
            reservation = nil
            if session.principal == nil { beginAuth() }
        case .later:
            precondition(replies.byteCount == before, "a service that answers later writes nothing")
            replies.postpone()
            promised = count
            phase = .waiting
            if server.countsWaiting, let lane = tenantLane { wait(for: lane) }
        }
        batch.commands.removeAll(keepingCapacity: true)
    }

    private var tenantLane: Lane? {
        session.principal.map { Lane.request(of: server.service.tenant(of: $0)) }
    }

    /// Reserves what a run takes while it waits, in place of its bytes; false if that does not fit.
    private func reserveRun(_ batch: borrowing RESPBatch) -> Bool {
        reservation = nil
        let count: Int = batch.commands.count
        let words: Int =
            batch.commands[count - 1].words.upperBound - batch.commands[0].words.lowerBound
        // Without a name, a set and one address for each command: single checks are never refused.
        let bytes: Int = (words - 3 * count) * Limits.waitingWordBytes
        return server.reserve(bytes, in: &reservation, for: session.principal ?? 0)
    }

    /// Makes room in the input, lists itself if there may be more to serve, and reads or not.
    private func settle() {
        if phase != .leaving { compact() }
        if phase == .ready, input.isEmpty {
            phase = .reading
            deadline = server.after(server.options.idleMilliseconds)
        }
        if phase == .ready || phase == .reading, server.isDraining { leave() }
        if phase == .reading, hasPeerFinished { leave() }
        if phase != .leaving, !keeps(unfinishedBytes, of: session.principal) {
            refuseNow(.unfinished)
        }
        if phase == .ready { list() }
        let isBusy = phase == .ready || phase == .waiting
        if isBusy, isPipelineFull {
            stream.stopReading()
        } else if !hasPeerFinished {
            stream.startReading()
        }
        giveBack()
    }

    /// Nobody has said yet whose connection this is: little of it is kept, read or not.
    private var isStranger: Bool { session.principal == nil }

    private var isPipelineFull: Bool {
        let room = isStranger ? Limits.unfinishedFreeBytes : Limits.pipelineBytes
        return input.count - parser.cursor > room
    }

    /// What an unfinished command keeps, and a transaction.
    private var unfinishedBytes: Int {
        // No pipeline waits with more than two reads; what does was behind a MULTI.
        let rest = input.count - parser.cursor
        let waiting = phase == .reading || rest > 2 * Limits.pipelineBytes ? rest : 0
        return waiting + transaction.byteCount
    }

    /// Drops what is served; moves the rest once it is the smaller part, so each byte moves once.
    private func compact() {
        let done = parser.cursor
        if done == input.count {
            input.removeAll(keepingCapacity: true)
        } else if done >= input.count - done {
            input.removeFirst(done)
        } else {
            return
        }
        parser.shift(by: done)
    }

    // MARK: what its server and its stream ask

    override var isIdle: Bool { partialSince == nil }

    override var plaintextRefusal: String {
        "-REFUSED this port requires TLS; use rediss:// or redis-cli --tls\r\n"
    }

    override func readOn(isFirst: Bool) {
        if phase == .reading { phase = .ready }
        if phase == .ready { list() }
        // libuv reads on and on in one call; parsing is for the turn, so the bound is kept here.
        if isPipelineFull { stream.stopReading() }
    }

    /// What waited for EXEC is needed no more, and nobody keeps answers.
    override func abandon() {
        transaction.end()
        endTracking()
    }
}
