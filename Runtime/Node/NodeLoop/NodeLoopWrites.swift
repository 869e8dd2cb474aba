// The node loop towards callers: what is shed, what is handed to the Core, how a refusal gets back.
//
// What stands against somebody at the moment of a write, looked up for the few writes that must
// know: those whose answer may offer an undo, and suppressions that end by themselves (Cluster's
// Standing).
//
// A mailbox provider's one click is neither, and costs a look-up only if the filter has seen the
// recipient: a repeated opt-out keeps the time of the first. The node loop sees every change that
// this node shows, in its own view, and nothing happens between the look-up and the minting.
//
// Large imports go into no overlay (MarkMemory). Their tables know people and scopes, not reasons,
// so the reasons that are among them are kept here, until the state has them.

import AdminAPI
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression

/// Who waits for a ticket.
enum Waiter {
    /// A request on a serving loop, with the drafts that its page may take back.
    case serving(loop: Int, Caller, undoable: [Int] = [])
    /// A cache node, by the number of the write.
    case guest(UInt64, undoable: [Int] = [])
    /// A request on the admin listener, with the answer it gets on success.
    case admin(Exchange, AdminAnswer)
    /// The node itself, at bootstrap.
    case bootstrap
    /// Nobody: what was written shows itself, and is written again if it does not.
    case nobody
}

extension NodeLoop {
    func requested(_ write: WriteMessage) {
        if let holders { return holders.hand(write) }
        let refusal: Refusal? = admission.refusal(
            of: write.drafts,
            isOptOut: write.isOptOut,
            isBulkUndo: write.isBulkUndo
        )
        if let refusal {
            return answer(.serving(loop: write.loop, write.caller), refusal)
        }
        submit(
            write.isBulkUndo ? write.drafts : withUndoneImports(write.drafts),
            policy: write.policy,
            stamp: write.stamp,
            offersUndo: write.offersUndo,
            actor: write.actor,
            domain: write.domain,
            label: write.label,
            starts: write.starts
        ) { .serving(loop: write.loop, write.caller, undoable: $0) }
    }

    /// The present state of this node, as far as it decides which writes are accepted.
    var admission: WriteAdmission {
        let now: UInt64 = Clock.bootNanoseconds()
        var admission: WriteAdmission = leaseGate().admission(under: proof, nowNanos: now)
        admission.isCloned = peers.isCloned
        admission.isOverlayFullForUndos = view.isFullForUndos
        admission.isOverlayHalfFull = view.isHalfFull
        admission.isOverlayFull = view.isFull
        admission.isImportBacklogFull = backlog.isFull || keeper.isNearlyFull
        return admission
    }

    /// Looks up what the Core must know about an accepted write, and hands the write over.
    ///
    /// `waiter` gets the indexes of the drafts that the response may offer to undo.
    func submit(
        _ asked: [Draft],
        policy: Policy,
        stamp: RequestStamp?,
        isResent: Bool = false,
        offersUndo: Bool,
        actor askedActor: UInt64,
        domain: String? = nil,
        label: CountLabel,
        starts: [MarkKey: UInt64] = [:],
        waiter: ([Int]) -> Waiter
    ) {
        var remembered: Cluster.RememberedRequest?
        var isUndone = false
        if let stamp {
            do {
                let fresh = core.request(stamp.id)
                remembered = try fresh ?? kept(stamp, of: asked)
                if let dots = remembered?.dots {
                    isUndone = try admission.needsRewrite(
                        asked,
                        firstWrittenAs: dots,
                        isCommitted: fresh == nil,
                        isResent: isResent
                    ) { try view.markWithExceptions($0) }
                }
            } catch {
                log.error("the state cannot be read", error)
                return answer(waiter([]), .failed)
            }
        }
        if let domain { probation.nameProbation(of: DomainTag(raw: askedActor), domain) }
        let repeated: [Draft] =
            asked.contains(where: \.mayEnd) ? withRepeatedBounces(asked) : asked
        let (drafts, actor) = probation.judgedBounce(repeated, actor: askedActor)
        // An opt-out from an outbox has a start, which needs a place in `standing`.
        let isLate: Bool = !starts.isEmpty && !drafts.contains(where: \.isImport)
        var standing = self.standing(drafts, offersUndo: offersUndo || isLate)
        for at in standing.indices where !starts.isEmpty {
            guard case .suppress(let key, _, _, _) = drafts[at] else { continue }
            standing[at].exportedSinceMillis = starts[key] ?? 0
        }
        let mayUndo: Bool = offersUndo && !drafts.contains(where: endsException)
        request(
            drafts,
            policy: policy,
            waiter: waiter(mayUndo ? core.undoable(drafts, standing) : []),
            stamp: stamp,
            remembered: remembered,
            isUndone: isUndone,
            standing: countingOnce(drafts, standing),
            actor: actor,
            label: counter.label(label, for: drafts)
        )
    }

    /// Hands drafts to the Core under a fresh ticket.
    func request(
        _ drafts: [Draft],
        policy: Policy,
        waiter: Waiter,
        stamp: RequestStamp? = nil,
        remembered: Cluster.RememberedRequest? = nil,
        isUndone: Bool = false,
        standing: [Standing] = [],
        actor: UInt64 = 0,
        label: CountLabel? = nil
    ) {
        let ticket: Ticket = newTicket()
        waiters[ticket] = waiter
        step(
            .requested(
                WriteRequest(
                    ticket: ticket,
                    drafts: drafts,
                    policy: policy,
                    stamp: stamp,
                    remembered: remembered,
                    isUndone: isUndone,
                    standing: standing,
                    actor: actor,
                    label: label
                )
            )
        )
    }

    func acknowledge(_ ticket: Ticket, _ durability: Durability, _ dots: DotRange) {
        if durability == .local {
            owed.insert(dots.interval, of: dots.origin)
            localAcknowledgments.add(nowMillis: now().wallMillis)
        }
        switch waiters.removeValue(forKey: ticket) {
        case .serving(let loop, let caller, let undoable):
            if caller.asksForNodes { tell(loop, .nodes(caller, core.voters(holding: dots))) }
            // If the mailbox is full the caller times out and asks again; the write is durable.
            tell(loop, .acknowledged(caller, durability, dots, undoable: undoable))
        case .guest(let number, let undoable):
            // This acknowledgment does not wait for the end of the turn.
            publishShown()
            guests.step(.wrote(number, .quorum(dots, undoable: undoable)))
        case .admin(let exchange, let answer): adminService.acknowledged(exchange, answer)
        case .bootstrap:
            log.notice("a cluster was created", ["node.id": hexText(identity.nodeID.raw)])
        case .nobody, nil: break
        }
    }

    func answer(_ waiter: Waiter, _ refusal: Refusal) {
        switch waiter {
        case .serving(let loop, let caller, _):
            tell(loop, .refused(caller, refusal))
        case .guest(let number, _): guests.step(.wrote(number, .refused(refusal)))
        case .admin(let exchange, let answer): adminService.refused(exchange, answer, refusal)
        case .bootstrap:
            // Founded with others, it may take longer than a caller waits; it keeps spreading.
            if core.votersInForce.generation > 0 { return }
            end(.failed("the initial replicated settings could not be written"))
        case .nobody:
            log.warning("an internal write is waiting for a majority", ["cause": "\(refusal)"])
        }
    }

    /// Own writes, of this life and earlier ones, that no majority of voters is known to hold and
    /// that were answered `local` or whose answer nobody knows any more.
    var owedCount: Int {
        owed = core.owed(of: owed).subtracting(handover.progress.settled)
        return Int(clamping: owed.count)
    }

    /// Once a tick, after the Core's: that is when it acknowledges writes as `local`.
    func storeLocalAcknowledgments() {
        guard let note = localAcknowledgments.takeNote() else { return }
        step(.acknowledgedLocally(note))
    }

    // MARK: what stands

    /// What stands under the key of each draft; empty where nothing depends on it.
    func standing(_ drafts: [Draft], offersUndo: Bool) -> [Standing] {
        guard offersUndo || drafts.contains(where: { $0.mayEnd || mayRepeat($0) }) else {
            return []
        }
        // The memory of imports drops what the state has. A snapshot from before would lack it.
        view.endTurn()
        return drafts.map { draft in
            guard case .suppress(let key, _, _, _) = draft,
                offersUndo || draft.mayEnd || mayRepeat(draft)
            else { return .nothing }
            do { return try standing(key) } catch {
                log.warning("a recipient's suppression records cannot be read", error)
                return .unknown
            }
        }
    }

    /// Whether a draft ends an exception, which no undo can restore.
    ///
    /// Removing its write ID would also remove the earlier opt-out, and so allow every topic.
    private func endsException(_ draft: Draft) -> Bool {
        guard case .suppress(let key, _, _, _) = draft, key.scope.topic == .any else {
            return false
        }
        guard let known = try? view.records(of: key.person, now: now()) else { return true }
        return !known.exceptionsInEffect(to: key, within: key.scope).isEmpty
    }

    /// Makes a page's "all mail" button count once, although it also stops the link's own list.
    ///
    /// The Core counts a write only if it is shown a record that does not suppress yet. So the
    /// narrower record is withheld; an opt-out without an expiry needs nothing else from it.
    private func countingOnce(_ drafts: [Draft], _ standing: [Standing]) -> [Standing] {
        guard drafts.count > 1 else { return standing }
        let seconds: UInt64 = now().wallMillis / 1_000
        func newOptOut(at place: Int) -> Scope? {
            guard case .suppress(let key, .page, 0, _) = drafts[place], key.reason == .unsubscribe,
                standing.isEmpty || standing[place].mark?.isSuppressed(atSeconds: seconds) == false
            else { return nil }
            return key.scope
        }
        guard drafts.indices.contains(where: { newOptOut(at: $0) == .tenant }) else {
            return standing
        }
        return drafts.indices.map { place in
            if let scope = newOptOut(at: place), scope != .tenant { return .unknown }
            return standing.isEmpty ? .nothing : standing[place]
        }
    }

    /// Whether a draft may repeat an active suppression, whose start it then keeps.
    private func mayRepeat(_ draft: Draft) -> Bool {
        guard case .suppress(let key, _, _, _) = draft else { return false }
        return view.memory().filter.hasSeen(key.person, key.scope)
    }

    private func standing(_ key: MarkKey) throws(StorageError) -> Standing {
        let standing = Standing(before: key, in: try view.records(of: key.person, now: now()))
        guard view.memory().hasSeenRecently(key) else { return standing }
        // Under another reason it ends nothing of this key's.
        let isOfKey = recentImports.mayHave(key.reason)
        return Standing(mark: isOfKey ? nil : standing.mark, isStopped: true)
    }
}
