// A consent that comes before this node's log has what it names.
//
// An opt-out is shown, and acknowledged by other voters, while the own commit is still under way;
// a consent may name only what is held. So whoever lifts a mark at once, as the undo button does,
// waits for that commit instead of being refused for some milliseconds.
//
// A removal also needs a recent lease (WriteAdmission.swift). After a pause or a clock step, it
// waits here for the next one.

import Cluster
import NodeShared
import Suppression

/// A write that waits, and until when.
private struct EarlyConsent {
    let drafts: [Draft]
    let deadline: Deadline
    let request: (NodeLoop) -> Void
}

/// Holds back consents until this node has the opt-outs that they name.
final class EarlyConsents {
    private unowned let node: NodeLoop
    private var early: [EarlyConsent] = []
    private var renewal: RenewalWait = RenewalWait()

    init(on node: NodeLoop) { self.node = node }

    /// Whether a client's write must be postponed, and there is room for it to wait.
    func mustWait(_ write: WriteMessage) -> Bool {
        var admission: WriteAdmission = WriteAdmission()
        admission.isOutOfContact = true
        guard
            admission.refusal(of: write.drafts, isOptOut: false, isBulkUndo: write.isBulkUndo)
                != nil,
            early.count < Limits.earlyConsentsCount
        else { return false }
        return awaitsLease() || node.holders == nil && isEarly(write.drafts)
    }

    /// Once a tick: notes how long the lease will last.
    func tick() { _ = awaitsLease() }

    private func awaitsLease() -> Bool {
        let lease: Lease = node.holders?.lease ?? node.lease
        return renewal.isPending(lease, boundNanos: Cluster.Limits.contactNanos, now: node.now())
    }

    /// Whether a write names what is not held here yet, and there is room for it to wait.
    func isEarly(_ drafts: [Draft]) -> Bool {
        // Only a consent names anything, and asking the Core copies it.
        for case .consent in drafts {
            return early.count < Limits.earlyConsentsCount && !node.core.hasObserved(drafts)
        }
        return false
    }

    /// Requests a write once all that it names is held, or the time is over.
    func postpone(_ drafts: [Draft], _ request: @escaping (NodeLoop) -> Void) {
        let deadline = Deadline(after: Limits.earlyConsentNanos, from: node.now().running)
        early.append(EarlyConsent(drafts: drafts, deadline: deadline, request: request))
    }

    /// Once a turn, behind the commits.
    func requestEarly() {
        guard !early.isEmpty, !awaitsLease() else { return }
        let (waiting, now) = (early, node.now().running)
        early = []
        for one in waiting {
            if node.holders != nil || one.deadline.hasPassed(at: now)
                || node.core.hasObserved(one.drafts)
            {
                one.request(node)
            } else {
                early.append(one)
            }
        }
    }
}
