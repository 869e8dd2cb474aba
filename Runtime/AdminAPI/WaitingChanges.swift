// Changes of settings, which wait until the node has every setting that was acknowledged before.
//
// LeaseRule.swift lists the requests that wait, and Cluster's `SettingOrder` decides when one runs.

import Cluster
import EventLoop
package import NodeAPI
import NodeCatalog
import NodeConfig
import Servers
import Suppression
import Token
import Wire

/// A key with which a request signs settings.
protocol SettingAuthor {
    var signer: SettingSigner { get }
    /// Nil unless the key was retired or revoked.
    func refusal(in catalog: Catalog) -> Refused?
}

extension AdminKey: SettingAuthor {
    func refusal(in catalog: Catalog) -> Refused? {
        catalog.isAdmin(self) ? nil : Refused.retiredAdmin
    }
}

/// A request that waits for a lease that is newer than `sinceNanos`.
struct WaitingChange {
    let sinceNanos: UInt64
    let deadline: Deadline
    let exchange: Exchange
    let author: (any SettingAuthor)?
    /// Whose share of the queue it takes: a deploy key's tenant, or else the author's key.
    let owner: [UInt8]
    /// The route's rule; nil for a wait that the route itself has started, which only
    /// a lease can end.
    let rule: LeaseRule?
    /// A conflict may go by itself within a moment, and is tried again.
    let isPatient: Bool
    /// The response if no lease arrives.
    let timeout: Refused
    /// Runs if the change is refused in the end.
    let undo: (AdminService) -> Void
    let attempt: (AdminService) throws -> Void
    /// An attempt was refused for a reason that may pass.
    var awaitsRetry: Bool = false
}

/// The changes that have no response yet.
struct WaitingChanges {
    fileprivate var queue: [WaitingChange] = []
    /// When the request arrived whose attempt is running under a lease.
    fileprivate(set) var runningSinceNanos: UInt64?
    fileprivate var wantsLease: Bool = false
    /// Whether refused attempts are due to run again.
    var mayRetry: Bool = false
    /// The settings that wait for a majority.
    var writes: [Exchange: [Register]] = [:]
    /// What happens in place of the response, once a request's settings are durable.
    var continuations: [Exchange: (AdminService) throws -> Void] = [:]
}

extension AdminService {
    /// Once a tick: lets the next `resumeChanges` repeat the attempts that were refused.
    package func retryChanges() { changes.mayRetry = true }

    /// Once a turn: runs the changes whose lease has arrived, and ends those that waited too long.
    package func resumeChanges() {
        guard !changes.queue.isEmpty else { return }
        repeat {
            let (waiting, mayRetry): ([WaitingChange], Bool) = (changes.queue, changes.mayRetry)
            (changes.queue, changes.mayRetry) = ([], false)
            if changes.wantsLease {
                changes.wantsLease = false
                store.requestLease()
            }
            for one in waiting {
                if one.awaitsRetry, !mayRetry { changes.queue.append(one) } else { resume(one) }
            }
        } while changes.wantsLease
    }

    private func resume(_ waiting: WaitingChange) {
        var one: WaitingChange = waiting
        let isLate: Bool = one.deadline.hasPassed(at: now().running)
        let heldNanos: UInt64? = one.rule == nil ? nil : store.heldMajorityNanos
        let step: SettingOrder.Step = SettingOrder().step(
            requestedNanos: one.sinceNanos,
            provenNanos: [store.provenNanos, heldNanos].compactMap { $0 }.max(),
            isLate: isLate,
            isUrgent: one.rule == .preferred,
            isAbandoned: listener.isAbandoned(one.exchange)
        )
        var refused: Refused?
        switch step {
        case .wait: return changes.queue.append(one)
        case .refuse: refused = isLate ? one.timeout : .abandoned
        case .signUnconfirmed:
            changes.continuations[one.exchange] = { _ in throw Refused.unconfirmed }
            refused = attempt(one).map { $0.status == .notFound ? $0.outOfContact : $0 }
        case .sign:
            changes.runningSinceNanos = one.sinceNanos
            refused = attempt(one)
            changes.runningSinceNanos = nil
            let status: HTTPStatus? = refused?.status
            one.awaitsRetry = status == .unavailable || one.isPatient && status == .conflict
            if one.awaitsRetry, !isLate { return changes.queue.append(one) }
        }
        guard let refused else { return }
        changes.continuations[one.exchange] = nil
        one.undo(self)
        listener.complete(one.exchange) { $0.refuse(refused) }
    }

    private func attempt(_ one: WaitingChange) -> Refused? {
        one.author?.refusal(in: catalog) ?? refusal(of: one.attempt)
    }

    /// Runs a step of a request, and returns the response if it fails.
    func refusal(of step: (AdminService) throws -> Void) -> Refused? {
        do {
            try step(self)
            return nil
        } catch {
            return error as? Refused ?? Refused(.unavailable, "This node cannot read its state.")
        }
    }

    /// Runs a change once this node has every setting that was acknowledged until now.
    ///
    /// `attempt` ends in a write that answers the exchange, or throws. `serve` calls this with a
    /// `rule` for each route that changes a setting. A route calls it again to retry after a
    /// conflict, or if `heldMajorityNanos` is not enough because the change is irreversible. The
    /// lease that the request has waited for also counts for that second call.
    func whenFresh(
        _ exchange: Exchange,
        by author: (any SettingAuthor)?,
        of tenant: String? = nil,
        rule: LeaseRule? = nil,
        isPatient: Bool = false,
        timeout: Refused = .noMajority,
        undo: @escaping (AdminService) -> Void = { _ in },
        attempt: @escaping (AdminService) throws -> Void
    ) throws(Refused) -> Disposition {
        // Each rule has its own room, so other changes cannot crowd out an urgent removal.
        let rivals: [[UInt8]] = changes.queue.filter { $0.rule == rule }.map(\.owner)
        let owner: [UInt8] = tenant.map { Array($0.utf8) } ?? author?.signer.publicKey ?? []
        guard TenantPlaces(count: Limits.waitingChangesCount).hasRoom(for: owner, takers: rivals)
        else { throw .otherChanges }
        changes.wantsLease = true
        changes.queue.append(
            WaitingChange(
                sinceNanos: changes.runningSinceNanos ?? Clock.bootNanoseconds(),
                deadline: Deadline(after: Limits.leaseWaitNanos, from: now().running),
                exchange: exchange,
                author: author,
                owner: owner,
                rule: rule,
                isPatient: isPatient,
                timeout: timeout,
                undo: undo,
                attempt: attempt
            )
        )
        return .later
    }

    /// Postpones a change that was validated without another request's write of the same setting.
    ///
    /// One lease can release several requests, and the catalog has a write only after its commit.
    func requireNoRival(of registers: [Register]) throws(Refused) {
        guard changes.runningSinceNanos != nil else { return }
        for rival in changes.writes.values.joined()
        where registers.contains(where: { $0.name == rival.name && $0.value != rival.value }) {
            if catalog.registers[rival.name].map(rival.wins) ?? true { throw .otherChanges }
        }
    }
}

extension Refused {
    package static let retiredAdmin = Refused(.unauthorized, "This admin key was retired.")
    static let noMajority: Refused = Refused(
        .unavailable,
        "No majority of the voters responded in time; nothing was changed."
    )
    static let noMajorityToDeleteTenant: Refused = Refused(
        .unavailable,
        "\(noMajority.detail) In an emergency, revoke the tenant's keys with `quell key rm`, which "
            + "needs no majority."
    )
    static let abandoned: Refused = Refused(
        .unavailable,
        "The client closed its side of the connection while the request waited, so the node has "
            + "dropped the request."
    )
    fileprivate static let otherChanges: Refused = Refused(
        .unavailable,
        "Other changes of settings are waiting; nothing was changed. Try again."
    )
    fileprivate static let unconfirmed: Refused = Refused(
        .unavailable,
        "The removal may still take effect, but this node may lack a newer value. Send it again."
    )
}
