// A connection of a server, whatever it speaks: everything but the meaning of its bytes.
//
//              bytes                 turn                answer
//     reading -------> ready (listed) ---> serving --+--> reading (the next request, or idle)
//        |                                           +--> waiting -- the answer --> reading
//        | refused, or an answer that ends it
//        v
//     leaving: what is said leaves, our half closes, what still comes is dropped; then the end
//
// Answers leave in one write per flush, and a large one in several. Buffers belong to the server
// and are borrowed while there is something in them, so an idle connection costs little.

internal import EventLoop

/// A connection of a `Server`; each protocol has its subclass.
class Connection: StreamOwner {
    enum Phase { case reading, ready, serving, waiting, leaving }

    final let stream: Stream
    private(set) final var place: Place

    /// The beginning of a PROXY header; nil where none is due any more.
    final var preface: [UInt8]?
    /// The unfinished TLS handshake, if there is one.
    final var handshake: Handshake?
    /// Nil without TLS, and until the handshake is complete.
    final var tls: TLSSession?
    /// What has come and is not served yet.
    final var input: [UInt8] = []
    /// Answers that have not been flushed in full.
    final var output: [UInt8] = []
    final var phase = Phase.reading
    /// The number of the current request.
    final var request: UInt64 = 0
    private(set) final var hasPeerFinished = false
    /// The server's `nextActivity` when it accepted this connection or last wrote to it.
    private(set) final var lastActivity: UInt64

    /// The server's `now` when it accepted this connection.
    final let acceptedMillis: UInt64

    final let home: Server
    private var isListed = false
    private var isDirty = false
    /// Bytes at the front of `output` that earlier flushes have written.
    private var flushedBytes: Int = 0
    private var hasShutDown = false
    /// Bytes that came after the last answer, and the time in which they did.
    private var dropped = 0
    private var farewell = BodyClock(now: 0)
    private var watch = StallWatch()
    /// Bytes of an unfinished request that the server has counted, and on whose account.
    private(set) final var kept = 0
    private var payer: Payer?
    /// The current request's share of the process's memory.
    final var reservation: MemoryBudget.Reservation?
    /// The previous request's share, until its response has been sent.
    private var responseReservation: MemoryBudget.Reservation?
    /// The current request is a queued function call, which runs even if its caller resets.
    private(set) final var hasQueuedCall: Bool = false
    /// Whose entry of `Server.waitingCounts` includes the current request.
    private var waitingOwner: Lane?
    /// The stream has ended, but the connection has its seat until that call has run.
    private var hasStreamEnded: Bool = false

    /// Takes a seat; `answerBytes` is the most that one turn may add to a full queue of answers.
    init(_ home: Server, _ place: Place, _ stream: Stream, answerBytes: Int) {
        self.home = home
        self.place = place
        self.stream = stream
        lastActivity = home.nextActivity()
        acceptedMillis = home.now
        stream.writeCap = Limits.writeQueueBytes + answerBytes
    }

    // MARK: what a protocol says

    /// Serves what is ready, up to the bound of a turn.
    func serveReady(in slice: TimeSlice) { preconditionFailure("each protocol serves") }

    /// The queue in which the next turn of this connection waits.
    var lane: Lane { .request(of: 0) }

    /// Notes that the request waits in a queue of function calls.
    func queueCall() {
        hasQueuedCall = true
        if hasPeerFinished { home.mustReviewCalls = true }
    }

    /// Whether that turn probably takes much longer than a single check.
    var isBatch: Bool { phase == .ready && input.count > Limits.smallRequestBytes }

    /// Reads what has come into `input`.
    ///
    /// - Parameter isFirst: nothing had come since the last answer.
    func readOn(isFirst: Bool) { preconditionFailure("each protocol reads") }

    /// Ends what is over time; not for a connection that leaves.
    func endOverdue() { preconditionFailure("each protocol has its times") }

    /// True when no byte of a next request has come.
    var isIdle: Bool { preconditionFailure("each protocol knows") }

    /// True while the peer owes bytes: without them there is nothing to answer.
    var isOwedBytes: Bool { phase == .reading }

    /// Whom requests and faults are counted against; nil for nobody.
    var client: PeerKey? { place.peer }

    /// True while an answer goes on as soon as its reader takes more.
    var isSending: Bool { false }

    /// The response to a client that sends plain text to a TLS listener.
    var plaintextRefusal: String { "" }

    /// Nothing more will be answered: whoever was to do so is told.
    func abandon() {}

    // MARK: what every protocol does

    /// The name of the current request.
    final var exchange: Exchange {
        Exchange(slot: place.slot, generation: place.generation, request: request)
    }

    /// Bytes of answers that the peer has not taken yet.
    final var unsentBytes: Int { output.count - flushedBytes + stream.queuedBytes }

    /// Whether the connection is open, with no handshake, request or response under way.
    final var isBetweenRequests: Bool {
        !stream.isClosing && handshake?.session == nil && phase == .reading && isIdle
            && unsentBytes == 0
    }

    /// Whether its last response has left, and it only waits for the peer to close.
    final var isLingering: Bool { hasShutDown && !stream.isClosing && unsentBytes == 0 }

    /// True if this request is the one that waits for its answer.
    final func awaits(_ exchange: Exchange) -> Bool {
        phase == .waiting && request == exchange.request
    }

    /// Asks for a place in the next turn.
    final func list() {
        guard !isListed else { return }
        isListed = true
        home.list(self)
    }

    /// Stops counting the connection toward its peer's limit, so that the peer can still connect.
    final func leavePeer() { home.discount(&place) }

    /// Notes that the server has taken the connection out of its queue.
    final func unlist() { isListed = false }

    /// `serveReady`, or reading on; afterwards there is at most one entry in the list again.
    final func takeTurn(in slice: TimeSlice) {
        unlist()
        guard phase == .leaving else { return serveReady(in: slice) }
        if !hasPeerFinished { stream.startReading() }
    }

    /// Asks to be flushed at the end of this turn.
    final func markDirty() {
        guard !isDirty else { return }
        isDirty = true
        home.dirty(self)
    }

    /// The answers that have not left yet, or an empty buffer.
    final func takeOutput() -> [UInt8] {
        var taken: [UInt8] = []
        swap(&taken, &output)
        return taken.capacity > 0 ? taken : home.takeBuffer()
    }

    /// Returns buffers that are empty, or not needed any more.
    final func giveBack() {
        if phase == .leaving { input.removeAll(keepingCapacity: true) }
        home.giveBack(&output)
        home.giveBack(&input)
    }

    /// Notes how many bytes an unfinished request keeps; everybody may keep a few.
    ///
    /// - Parameters:
    ///   - bytes: all that it keeps now.
    ///   - caller: who sends it, where the service knows that; else the peer's address counts, but
    ///     for loopback, where proxies speak for everybody.
    ///   - copies: the bytes of the process's memory that each byte takes; a growing buffer has 2.
    /// - Returns: false if that is more than there is room for; then nothing is noted.
    final func keeps(_ bytes: Int, of caller: UInt64?, copies: Int = 2) -> Bool {
        let more = max(0, bytes - Limits.unfinishedFreeBytes)
        if kept == 0, more > 0 {
            let peer = client.flatMap { $0.isLoopback ? nil : $0 }
            payer = caller.map(Payer.known) ?? peer.map(Payer.peer)
        }
        if more > kept {
            guard home.reserve(bytes * copies, in: &reservation, for: caller ?? 0) else {
                return false
            }
        } else if more == 0, reservation != nil, phase != .waiting {
            reservation = nil
        }
        return home.keeps(more, insteadOf: &kept, of: payer)
    }

    /// Counts the current request as waiting, until it is answered.
    final func wait(for owner: Lane) {
        waitingOwner = owner
        home.waitingCounts[owner, default: 0] += 1
    }

    final func endWait() {
        if let owner = waitingOwner.take(), let count = home.waitingCounts[owner] {
            home.waitingCounts[owner] = count > 1 ? count - 1 : nil
        }
    }

    /// The request is answered, or never will be.
    final func keepNothing() {
        endWait()
        hasQueuedCall = false
        if reservation != nil { responseReservation = reservation.take() }
        if kept > 0 { _ = home.keeps(0, insteadOf: &kept, of: payer) }  // less is always possible
    }

    /// Sends the answers since the last flush in one write, or the next part of a large one.
    final func flush() {
        isDirty = false
        if hasStreamEnded, !hasQueuedCall { return finish() }
        guard !stream.isClosing else { return giveBack() }
        let end: Int = min(output.count, flushedBytes + Limits.writeBytesPerTurn)
        write(flushedBytes..<end)
        lastActivity = home.nextActivity()
        watch.wrote(queued: stream.queuedBytes, limit: home.after(Limits.stallMilliseconds))
        guard end == output.count else {
            flushedBytes = end
            return markDirty()
        }
        flushedBytes = 0
        output.removeAll(keepingCapacity: true)
        if responseReservation != nil, stream.queuedBytes == 0 { responseReservation = nil }
        if isSending, stream.queuedBytes < Limits.writeQueueBytes { list() }
        if phase == .leaving, !hasShutDown {
            hasShutDown = true
            tls?.close(stream)
            stream.shutdown()
            closeIfDone()
        }
        giveBack()
        if home.isDraining { drain() }
    }

    private func write(_ range: Range<Int>) {
        let all: [UInt8] = output  // shared, not copied
        home.traffic.sentBytes += range.count
        guard let tls else { return stream.write(all.span.extracting(range)) }
        tls.write(all.span.extracting(range), to: stream)
    }

    /// What is said leaves, then the end.
    final func leave() {
        phase = .leaving
        farewell = BodyClock(now: home.now)
        keepNothing()
        markDirty()
        if !hasPeerFinished { stream.startReading() }
        abandon()
    }

    /// Closes the connection now, and drops its queued call.
    final func close() {
        hasQueuedCall = false
        if hasStreamEnded { finish() } else { stream.close() }
    }

    /// Closes a connection that owes no response.
    final func closeIdle() {
        if !hasShutDown { tls?.close(stream) }
        stream.close()
    }

    /// What was to come will not come any more; earlier answers still leave.
    final func leaveUnread() {
        if stream.queuedBytes == 0, output.isEmpty { stream.close() } else { leave() }
    }

    /// Ends at the next chance: now if nothing is in flight, else with the next answer.
    final func drain() {
        guard phase == .reading, isIdle, output.isEmpty, stream.queuedBytes == 0 else { return }
        // A request in the kernel's buffer may be an opt-out whose caller has left.
        if !stream.hasUnreadBytes { closeIdle() }
    }

    /// Ends what is over time.
    final func sweep() {
        if let deadline = handshake?.deadline {
            if home.now > deadline { abortHandshake(.timedOut) }
            return
        }
        let queued = stream.queuedBytes
        let limit = home.after(Limits.stallMilliseconds)
        if watch.hasStalled(queued: queued, now: home.now, limit: limit) {
            home.traffic.stalled += 1
            return stream.close()
        }
        guard phase == .leaving else { return endOverdue() }
        // The time to linger begins when the peer has all; until then it may stall.
        if queued > 0 { farewell = BodyClock(now: home.now) }
        let slack = home.after(Limits.lingerMilliseconds) - home.now
        if farewell.isOver(now: home.now, bytes: dropped, slack: slack, silence: slack) {
            stream.close()
        }
    }

    private func closeIfDone() {
        if hasPeerFinished, stream.queuedBytes == 0 { stream.close() }
    }

    // MARK: what the stream tells

    final func stream(_ stream: Stream, received bytes: Span<UInt8>) {
        guard preface == nil else { return readPreface(bytes) }
        guard handshake == nil else { return readHandshake(bytes) }
        if let tls, phase != .leaving { return decrypt(bytes, with: tls) }
        receive(bytes)
        pauseAfterFullRead(bytes.count)
    }

    /// Takes the bytes of the protocol itself.
    final func receive(_ bytes: Span<UInt8>) {
        home.traffic.receivedBytes += bytes.count
        if phase == .leaving {
            dropped += bytes.count
            farewell.came(now: home.now)
            if dropped > Limits.lingerBytes { return stream.close() }
        } else {
            let isFirst = phase == .reading && isIdle
            if input.capacity == 0 { input = home.takeBuffer() }
            unsafe bytes.withUnsafeBufferPointer { unsafe input.append(contentsOf: $0) }
            readOn(isFirst: isFirst)
        }
    }

    /// Stops reading until the next turn if a read filled its buffer.
    ///
    /// libuv would read on, 32 times: with some hundred senders of large bodies everybody else
    /// would wait for 2 MiB of each.
    final func pauseAfterFullRead(_ count: Int) {
        if count >= Limits.readBytesPerTurn {
            stream.stopReading()
            list()
        }
    }

    /// Learns from the proxy who is behind it, and goes on with what follows.
    private func readPreface(_ bytes: Span<UInt8>) {
        var begun = preface ?? []
        unsafe bytes.withUnsafeBufferPointer { unsafe begun.append(contentsOf: $0) }
        switch ProxyHeader.read(begun.span) {
        case .more: preface = begun
        case .invalid:
            home.traffic.unproxied += 1
            stream.close()
        case .client(let client, let length):
            preface = nil
            if let client, !home.adopt(client, for: &place) { return stream.close() }
            guard begun.count > length else { return }
            self.stream(stream, received: begun.span.extracting(length..<begun.count))
        }
    }

    final func streamFinished(_ stream: Stream) {
        hasPeerFinished = true
        if hasQueuedCall { home.mustReviewCalls = true }
        if phase == .leaving {
            if hasShutDown { closeIfDone() }
        } else if isOwedBytes {
            leaveUnread()
        }  // else it is a peer that only waits for its answer
    }

    final func streamDrained(_ stream: Stream) {
        watch.drained()
        if output.isEmpty { responseReservation = nil }
        if phase == .ready || isSending { list() }
        if phase == .leaving, hasShutDown { closeIfDone() }
        if home.isDraining { drain() }
    }

    final func streamEnded(_ stream: Stream, reason: EndReason) {
        if reason == .overflow { home.traffic.stalled += 1 }
        endHandshake(nil)
        output.removeAll(keepingCapacity: true)
        flushedBytes = 0
        guard hasQueuedCall else { return finish() }
        (hasStreamEnded, hasPeerFinished, home.mustReviewCalls) = (true, true, true)
        // A call that waited for its caller to read earlier responses is in no queue.
        if phase == .ready { list() }
        home.wake()
    }

    /// Frees the seat, once the stream has ended.
    private func finish() {
        hasStreamEnded = false
        phase = .leaving
        output.removeAll(keepingCapacity: true)
        giveBack()
        keepNothing()
        responseReservation = nil
        home.forget(place)
        abandon()
    }
}
