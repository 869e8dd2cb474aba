// The writes of one worker thread, from the route that sends them to their acknowledgment.
//
// A write waits here with its response already prepared. The response is sent only after the node
// loop has reported that the write is durable, or has refused it. WritePlaces.swift decides when a
// write may go to the node loop.

package import Cluster
import EventLoop
package import FunctionKit
import NodeAPI
package import NodeCatalog
package import NodeShared
import Servers
package import Suppression
import Token
package import Wire

/// What must be said once the gate has decided.
package struct PendingWrite {
    /// The shape of the answer.
    package enum Answer {
        /// A page or a one-click answer at /u/, and who it is for.
        case optOut(Response, tenant: TenantID, keys: [MarkKey])
        /// POST /v1/suppressions.
        case suppression(tenant: TenantID, MarkKey, isWeak: Bool)
        /// POST /v1/consents.
        /// `left` are ids that still stand against the same key; `already` of the `covered` ones
        /// were removed before.
        case consent(covered: Int, already: Int, left: [[UInt8]], stops: JSONValue)
        /// One step of a change of preferences. With `undoing`, the key of each draft, the
        /// outcome's text is an undo token.
        case step(undoing: [MarkKey], then: (WriteOutcome) -> Void)
        /// A run of RESP `SADD`: one reply a command.
        case resp([RESPOwed])
        /// One part of an import.
        case imported
        /// One person whom a function at /f/NAME/ suppresses.
        case staged
        /// One recipient of a mail.
        case mailed
        /// One part of an undo of bounces.
        case undone
    }

    let answer: Answer
    let started: Instant
    /// Its places and when it got them; nil while it waits for some.
    var sent: (claim: WriteClaim, at: RunningTime)?
}

/// Sends writes to the node loop, and responds to their callers.
package final class WriteQueue {
    let worker: WorkerContext
    /// The writes of this turn, which are posted together at its end.
    private var unsent: [NodeMessage] = []
    private var pending: [Caller: PendingWrite] = [:]
    private var places: WritePlaces<WriteMessage>
    /// What the receipts of pending writes will say.
    var receipts: [Caller: AskedReceipt] = [:]
    /// Gets the result of each write that is one part of an import, an undo, a webhook or a mail.
    package var onPartCompleted: (Caller, WriteOutcome) -> Void = { _, _ in }

    package init(worker: WorkerContext) {
        self.worker = worker
        places = WritePlaces(worker.writePlaces, isCache: worker.cache != nil)
    }

    /// Sends a write to the node loop with this turn's others; the answer waits for the gate.
    ///
    /// One by one, the first of a turn woke the node loop, which sent it to the peers and the log
    /// alone: more frames, more commits and more changes of thread.
    package func send(
        _ drafts: [Draft],
        policy: Policy,
        stamp: RequestStamp? = nil,
        isOptOut: Bool = false,
        caller: Caller,
        by key: KnownKey? = nil,
        about domain: NamedDomain? = nil,
        importID: ImportID? = nil,
        starts: [MarkKey: UInt64] = [:],
        label: CountLabel = CountLabel(),
        payer: TenantID? = nil,
        pending answer: PendingWrite.Answer
    ) {
        var message = WriteMessage(
            loop: worker.index,
            caller: caller,
            drafts: drafts,
            policy: policy,
            stamp: stamp,
            isOptOut: isOptOut,
            offersUndo: answer.offersUndo,
            actor: key?.principal ?? domain?.tag.raw ?? importID?.raw ?? 0,
            domain: domain?.name,
            label: label
        )
        message.starts = starts
        if domain != nil { worker.metrics.hardBounces.add() }
        var write: PendingWrite = PendingWrite(answer: answer, started: worker.now())
        let claim: WriteClaim = message.claim(for: payer)
        if places.take(claim) {
            write.sent = (claim, write.started.running)
            unsent.append(.write(message))
        } else {
            places.wait(message, for: claim, now: write.started.running)
        }
        if let replaced = pending.updateValue(write, forKey: caller)?.sent {
            places.release(replaced.claim)
        }
    }

    /// Posts this turn's writes, and refuses those for which the node loop has no room.
    package func flush() {
        // Batches stop well before the overlay is so full that other tenants' writes are refused.
        places.pausesBatches = worker.view.isFullForUndos
        if places.hasWaiting { admitWaiting() }
        guard !unsent.isEmpty else { return }
        for case .write(let message) in unsent[worker.node.post(contentsOf: unsent)...] {
            refuse(message.caller, .busy)
        }
        unsent.removeAll(keepingCapacity: true)
    }

    private func admitWaiting() {
        let now: RunningTime = worker.clock.now
        for (message, claim, _) in places.admit(now: now) {
            // The late answer to an earlier attempt may have completed an import's part.
            guard let write = pending[message.caller], write.sent == nil else {
                places.release(claim)
                continue
            }
            pending[message.caller]?.sent = (claim, now)
            unsent.append(.write(message))
        }
    }

    /// Responds to a write that is durable.
    package func acknowledge(
        _ caller: Caller,
        _ durability: Durability,
        _ dots: DotRange?,
        undoable: [Int]
    ) {
        complete(caller) {
            outcome(of: $0.answer, durability, dots, undoable, $0.started.bootNanos)
        }
    }

    /// Responds to a write that is not.
    package func refuse(_ caller: Caller, _ refusal: Refusal) {
        complete(caller) { _ in .refused(refusal) }
    }

    /// Forgets the writes of this caller's request that still wait for places.
    package func cancelWaiting(of caller: Caller, payer: TenantID) {
        var cancelled: [Caller] = []
        places.remove(of: payer) { message in
            let other: Caller = message.caller
            guard other.door == caller.door, other.exchange == caller.exchange else { return false }
            cancelled.append(other)
            return true
        }
        for part in cancelled { pending[part] = nil }
    }

    /// Refuses the writes that the node loop has not answered in time, or that got no place.
    package func refuseOverdue(now: RunningTime) {
        let overdue = pending.filter {
            now.nanos(since: $0.value.sent?.at ?? now) > NodeShared.Limits.answerDeadlineNanos
        }
        for caller in overdue.keys { refuse(caller, .notDurable) }
        for message in places.removeOverdue(now: now) { refuse(message.caller, .busy) }
    }

    private func complete(_ caller: Caller, _ decide: (PendingWrite) -> WriteOutcome) {
        guard let waiting = pending.removeValue(forKey: caller) else { return }
        let outcome = decide(waiting)
        if let (claim, at) = waiting.sent {
            var nanos: UInt64?
            if claim.lane.kind == .batch, case .durable = outcome {
                nanos = worker.clock.now.nanos(since: at)
            }
            places.release(claim, afterNanos: nanos)
        }
        let receipt = receipt(for: caller, waiting.answer, outcome)
        // An import sends its part again, so its client sees no refusal.
        if case .refused(let refusal) = outcome, caller.door != .imports, caller.door != .undo {
            worker.metrics.refusals[Int(refusal.rawValue)].add()
        }
        if case .step(_, let next) = waiting.answer { return next(outcome) }
        // If the client has disconnected, nothing is sent; the write is durable all the same.
        switch caller.door {
        case .http:
            var look: PageLook?
            if case .optOut(let response, let tenant, _) = waiting.answer, response.isPage {
                look = worker.catalog.tenant(tenant)?.settings.look
            }
            worker.completeHTTP(caller.exchange) {
                outcome.write(waiting.answer, receipt: receipt, look: look, into: &$0)
            }
        case .resp:
            _ = worker.resp?.complete(caller.exchange) { outcome.write(waiting.answer, into: &$0) }
        case .admin:
            var answer = HTTPAnswer(after: [], isHead: false, closes: false, keepsOldAlive: false)
            outcome.write(waiting.answer, receipt: receipt, into: &answer)
            worker.answerAdmin(caller.exchange, answer)
        case .imports, .staged, .lmtp, .undo: onPartCompleted(caller, outcome)
        case .mail, .milter: break  // writes nothing
        }
    }

    private func outcome(
        of answer: PendingWrite.Answer,
        _ durability: Durability,
        _ dots: DotRange?,
        _ undoable: [Int],
        _ startedNanos: UInt64
    ) -> WriteOutcome {
        worker.metrics.acknowledge.record(
            nanoseconds: Clock.bootNanoseconds() - startedNanos
        )
        switch durability {
        case .quorum: worker.metrics.quorumAcknowledgments.add()
        case .local: worker.metrics.localAcknowledgments.add()
        }
        switch answer {
        case .optOut(let response, _, let keys):
            if !keys.isEmpty { worker.metrics.clicks.add() }
            return .durable(
                durability,
                text: undo(response, keys: keys, dots, undoable)
            )
        case .suppression(let tenant, let key, _):
            let id = dots.map { worker.consentID(tenant: tenant, key, $0.dot($0.count - 1)) } ?? []
            return .durable(durability, text: id, until: worker.end(of: key))
        case .step(let keys, _):
            return .durable(durability, text: undoToken(keys: keys, dots, undoable))
        case .consent, .resp, .imported, .staged, .mailed, .undone:
            return .durable(durability, text: [])
        }
    }

    /// The page with its undo token, which names the dots of this response before which nothing
    /// stopped this mail; without its undo where there are none.
    private func undo(
        _ response: Response,
        keys: [MarkKey],
        _ dots: DotRange?,
        _ undoable: [Int]
    ) -> [UInt8] {
        guard response.hasUndoPlace else { return response.body }
        var filled = response
        filled.fillUndo(undoToken(keys: keys, dots, undoable))
        return filled.body
    }

    /// The token that takes these writes back; empty where there is nothing to take back.
    private func undoToken(keys: [MarkKey], _ dots: DotRange?, _ undoable: [Int]) -> [UInt8] {
        let items =
            dots.map { dots in
                undoable.map { UndoItem(key: keys[$0], dot: dots.dot($0)) }
            } ?? []
        guard let person = items.first?.key.person,
            let ring = worker.catalog.tenant(person.tenant)?.ring
        else { return [] }
        do {
            return try ring.sealUndo(items, of: person, nowMillis: worker.now().wallMillis)
        } catch { return [] }
    }
}
