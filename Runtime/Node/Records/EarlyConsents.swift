// A consent that comes before this node's log has what it names.
//
// An opt-out is shown, and acknowledged by other voters, while the own commit is still under way;
// a consent may name only what is held. So whoever lifts a mark at once, as the undo button does,
// waits for that commit instead of being refused for some milliseconds.
//
// A removal also needs a recent lease (WriteAdmission.swift). After a pause, a clock step or a
// change of voters, it waits here for the next one.

import Cluster
import NodeCatalog
import NodeShared
import Suppression

/// A write that waits, and until when.
private struct EarlyConsent {
    let drafts: [Draft]
    let deadline: Deadline
    /// The API key that was valid when the write arrived, if it has one.
    let principal: UInt64?
    let waiter: Waiter
    let request: (NodeLoop) -> Void
}

/// Holds back consents until this node has the opt-outs that they name.
final class EarlyConsents {
    private unowned let node: NodeLoop
    private var early: [EarlyConsent] = []
    private var renewal: RenewalWait = RenewalWait()

    init(on node: NodeLoop) { self.node = node }

    /// Whether a client's write must be postponed, and there is room for it to wait.
    func mustWait(_ drafts: [Draft], isBulkUndo: Bool = false) -> Bool {
        var admission: WriteAdmission = WriteAdmission()
        admission.isOutOfContact = true
        guard admission.refusal(of: drafts, isOptOut: false, isBulkUndo: isBulkUndo) != nil,
            awaitsLease() || node.holders == nil && isEarly(drafts)
        else { return false }
        return Self.hasRoom(for: drafts.last?.tenant, among: early.map { $0.drafts.last?.tenant })
    }

    /// Whether more places are free than this tenant has; `takers` has a tenant for each taken one.
    static func hasRoom(for tenant: TenantID?, among takers: [TenantID?]) -> Bool {
        takers.count { $0 == tenant } < Limits.earlyConsentsCount - takers.count
    }

    /// Once a tick: notes how long the lease will last.
    func tick() { _ = awaitsLease() }

    /// Whether removals wait for the next lease.
    func awaitsLease() -> Bool {
        renewal.awaitsContact(node.holders?.lease ?? node.proof, node.leaseGate(), now: node.now())
    }

    /// Whether a write names what is not held here yet.
    private func isEarly(_ drafts: [Draft]) -> Bool {
        // Only a consent names anything, and asking the Core copies it.
        for case .consent in drafts { return !node.core.hasObserved(drafts) }
        return false
    }

    /// Requests a write once all that it names is held, or the time is over.
    func postpone(
        _ drafts: [Draft],
        by actor: UInt64,
        for waiter: Waiter,
        _ request: @escaping (NodeLoop) -> Void
    ) {
        early.append(
            EarlyConsent(
                drafts: drafts,
                deadline: Deadline(after: Limits.earlyConsentNanos, from: node.now().running),
                principal: node.catalog.key(principal: actor)?.principal,
                waiter: waiter,
                request: request
            )
        )
    }

    /// Once a turn, behind the commits.
    func requestEarly() {
        guard !early.isEmpty, !awaitsLease() else { return }
        let (waiting, now) = (early, node.now().running)
        early = []
        for one in waiting {
            if let principal = one.principal, node.catalog.key(principal: principal) == nil {
                // The key's revocation has arrived meanwhile, so the client's retry gets 401.
                node.answer(one.waiter, .outOfContact)
            } else if node.holders != nil || one.deadline.hasPassed(at: now)
                || node.core.hasObserved(one.drafts)
            {
                one.request(node)
            } else {
                early.append(one)
            }
        }
    }
}
