// One connection of a mail server to the milter: one message at a time, and one in each turn.

internal import EventLoop
internal import Milter

/// A connection of a `MilterServer`.
final class MilterConnection: Connection {
    private static let crowded: String = "too many large messages at once, try again later"

    private let server: MilterServer
    private var session: MilterSession = MilterSession()
    /// When the next message must have begun, or the current one ended.
    private var deadline: UInt64
    /// The message whose check has not returned.
    private var waiting: MessagePlan?
    /// The current message's queue; nil if its stream is not known.
    private var queue: DeliveryQueue?
    /// The current message is marketing mail on the fail-open route.
    private var isMisrouted: Bool = false
    /// The current message's `quell_bounce_rules`.
    private var bouncesRuleDenials: Bool = false
    /// The unfinished message was dropped for lack of memory.
    private var isCrowded: Bool = false
    /// The sender's domain that pays for a large message; nil for a small one.
    private var party: UInt64?

    init(_ server: MilterServer, _ place: Place, _ stream: Stream) {
        self.server = server
        deadline = server.after(Limits.mailIdleMilliseconds)
        super.init(server, place, stream, answerBytes: MilterSession.responseBytes)
    }

    override func serveReady(in slice: TimeSlice) {
        guard phase == .ready, !stream.isClosing, stream.queuedBytes <= Limits.writeQueueBytes
        else { return }
        output = takeOutput()
        var at: Int = 0
        var step: MilterSession.Step = .next
        while case .next = step {
            let wasInMessage: Bool = session.isInMessage
            step = session.read(input, at: &at, into: &output)
            guard session.isInMessage != wasInMessage else { continue }
            deadline = server.after(Limits.mailIdleMilliseconds)
            if session.isInMessage { isCrowded = false }
        }
        input.removeFirst(at)
        if !output.isEmpty { markDirty() }
        switch step {
        case .more, .next: phase = .reading
        // The mail server then applies `milter_default_action`.
        case .close: leave()
        case .message(let message): examine(message)
        }
        settle()
    }

    private func examine(_ message: MilterMessage) {
        request += 1
        phase = .waiting
        (queue, isMisrouted) = (nil, false)
        bouncesRuleDenials = message.options.bouncesRuleDenials
        guard message.options.mode != .observe else { return observe(message) }
        do {
            let plan: MessagePlan = try MessagePlan(message, rules: server.rules)
            guard let check = plan.check else { return accept(plan, nil, as: .skipped) }
            waiting = plan
            classify(check)
            server.service.prepare(check, exchange) { [weak self, exchange] verdict in
                guard let self, awaits(exchange) else { return }
                complete(verdict)
                settle()
            }
        } catch {
            respond(.retry("Quell: \(error.text)"), isCrowded ? .deferred : .misconfigured)
        }
    }

    private func classify(_ check: MilterCheck) {
        queue = server.service.queue(for: check)
        isMisrouted = check.failsOpen && queue == .marketing
    }

    private func observe(_ message: MilterMessage) {
        let observation: MilterObservation = MilterObservation(message, rules: server.rules)
        if case .check(let check) = observation.step { classify(check) }
        server.service.observe(observation, exchange) { [weak self, exchange] in
            guard let self, awaits(exchange) else { return }
            respond(.accept(observation.edits(queue: queue)), .observed)
            settle()
        }
    }

    private func complete(_ verdict: MilterVerdict) {
        switch verdict {
        case .allow(let link): if let waiting { accept(waiting, link, as: .prepared) }
        case .deniedByRule(let text) where bouncesRuleDenials: respond(.deny(text), .rejected)
        case .deny, .deniedByRule: respond(.discard, .dropped)
        case .invalid(let text): respond(.reject(text), .rejected)
        case .unknown(let text):
            guard let waiting, waiting.failsOpen, !isMisrouted else {
                return respond(.retry(text), .deferred)
            }
            accept(waiting, nil, as: .unchecked)
        case .later(let text): respond(.retry(text), .deferred)
        case .misconfigured(let text): respond(.retry(text), .misconfigured)
        }
    }

    private func accept(_ plan: MessagePlan, _ link: MilterLink?, as outcome: MilterOutcome) {
        do {
            let edits: MessageEdits = try plan.edits(link, queue: queue ?? .marketing)
            guard keeps(edits.bodyBytes) else {
                return respond(.retry("Quell: \(Self.crowded)"), .deferred)
            }
            respond(.accept(edits), outcome)
        } catch { respond(.retry("Quell: \(error.text)"), .misconfigured) }
    }

    private func respond(_ response: MilterResponse, _ outcome: MilterOutcome) {
        output = takeOutput()
        response.write(into: &output)
        server.service.count(isMisrouted ? .misrouted : outcome)
        waiting = nil
        phase = .ready
        markDirty()
    }

    private func settle() {
        if phase == .ready, input.isEmpty { phase = .reading }
        if phase == .reading, server.isDraining && isIdle || hasPeerFinished { leave() }
        if phase != .leaving { countMemory() }
        if phase == .leaving { session = MilterSession() }
        if phase == .ready { list() }
        if input.count > Limits.pipelineBytes, phase == .ready || phase == .waiting {
            stream.stopReading()
        } else if !hasPeerFinished {
            stream.startReading()
        }
        giveBack()
    }

    /// Counts the message and a new body that has not left yet against the server's bound.
    ///
    /// A message that does not fit is read to its end without being kept, and then deferred.
    private func countMemory() {
        let own: Int = (waiting?.sizeBytes ?? 0) + input.count + unsentBytes
        guard !keeps(own + session.keptBytes) else { return }
        isCrowded = session.isInMessage
        session.abandon(Self.crowded)
        // A domain's share defers a message, and never closes a connection.
        if !keeps(own, usesShare: false) { leave() }
    }

    /// Only large messages count toward their domain's share, so they defer no password reset.
    private func keeps(_ bytes: Int, usesShare: Bool = true) -> Bool {
        let due: UInt64? =
            usesShare && bytes > Limits.smallMessageBytes
            ? TenantPlaces.party(ofAddress: session.latestSender) : nil
        // The payer changes only while the connection keeps nothing.
        if due != party { _ = keeps(0, of: nil) }
        party = due
        return keeps(bytes, of: due)
    }

    override func endOverdue() {
        guard phase == .reading else { return }  // the service answers in its own time
        if server.now > deadline { stream.close() } else { countMemory() }
    }

    override var isIdle: Bool { !session.isInMessage && input.isEmpty }

    override func readOn(isFirst: Bool) {
        if phase == .reading { phase = .ready }
        if phase == .ready { list() }
        if input.count > Limits.pipelineBytes, phase != .reading { stream.stopReading() }
    }
}
