// The node loop towards callers: what is shed, what is handed to the Core, how a refusal gets back.
//
// `WritePlanner` decides what the Core must know about a write. The node loop sees every change
// that this node shows, in its own view, and nothing happens between the look-up and the minting.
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
        var planner: WritePlanner = newPlanner()
        submit(
            write.isBulkUndo ? write.drafts : withUndoneImports(write.drafts),
            &planner,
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
        _ planner: inout WritePlanner,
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
                    ) { try planner.markWithExceptions($0) }
                }
            } catch {
                log.error("the state cannot be read", error)
                return answer(waiter([]), .failed)
            }
        }
        if let domain { probation.nameProbation(of: DomainTag(raw: askedActor), domain) }
        let repeated: [Draft] =
            asked.contains(where: \.mayEnd) ? withRepeatedBounces(asked, &planner) : asked
        let (drafts, actor) = probation.judgedBounce(repeated, actor: askedActor)
        let (standing, undoable): ([Standing], [Int]) =
            planner.plan(drafts, offersUndo: offersUndo, starts: starts, core: core)
        request(
            drafts,
            policy: policy,
            waiter: waiter(undoable),
            stamp: stamp,
            remembered: remembered,
            isUndone: isUndone,
            standing: standing,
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
}

extension NodeLoop: RecordSource {
    /// The planner of one write.
    func newPlanner() -> WritePlanner { WritePlanner(self, nowSeconds: now().wallMillis / 1_000) }

    /// What each draft of an internal write replaces.
    func standing(of drafts: [Draft]) -> [Standing] {
        var planner: WritePlanner = newPlanner()
        return planner.standing(of: drafts)
    }

    func renewSnapshot() { view.endTurn() }

    func records(of person: Person) -> RecipientRecords? {
        do { return try view.records(of: person, now: now()) } catch {
            log.warning("a recipient's suppression records cannot be read", error)
            return nil
        }
    }

    func mayHaveRecord(_ key: MarkKey) -> Bool {
        view.memory().filter.hasSeen(key.person, key.scope)
    }

    func recentImport(at key: MarkKey) -> RecentImport {
        guard view.memory().hasSeenRecently(key) else { return .absent }
        return recentImports.mayHave(key.reason) ? .maybeSameReason : .otherReason
    }
}
