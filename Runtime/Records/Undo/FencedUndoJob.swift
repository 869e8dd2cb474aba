// What every undo of an import does before it removes anything.
//
//     fence is durable ──► a newer lease ──► checkpoint ──► read the notes
//
// After the fence no import skips a row on account of the imports that may be undone, and the lease
// shows the notes of every row that was skipped before (`RepeatRules`). It also makes every node
// give the same result, whichever nodes took the import.

package import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Storage
package import Suppression
package import WorkerCore

/// The preparation that an undo by ID and an undo by time have in common.
package class FencedUndoJob: RemovalJob {
    private enum Phase {
        case fencing
        case catchingUp(LeaseWait)
        case surveying(after: Dot?)
        case reading(HeldSet, after: Dot?)
        case prepared
    }

    /// Notes that one turn reads, of at most 256 lists each.
    private static let notesPerTurnCount: Int = 32

    let fence: UndoFence
    private(set) var repeated: RepeatedLists
    /// The last list that the undone import wrote in each node run.
    private(set) var lastLists: [Origin: UInt64] = [:]
    private let undoneID: ImportID?
    private var phase: Phase = .fencing

    /// `id` is nil for an undo by time.
    init(
        _ exchange: Exchange,
        _ tenant: TenantID,
        undoing id: ImportID?,
        writes: WriteQueue,
        on worker: WorkerContext
    ) {
        // An import may have started on a node whose clock is ahead.
        let millis: UInt64 = worker.now().wallMillis + Cluster.Limits.stampLeadMillis
        fence = UndoFence(millis: max(millis, id?.startMillis ?? 0))
        repeated = RepeatedLists(of: tenant, undoing: id)
        undoneID = id
        super.init(exchange, tenant, writes: writes)
        part = [fence.draft(for: tenant)]
    }

    /// Does a piece of the undo itself; true when the job is over.
    func undo(on worker: WorkerContext) throws -> Bool {
        preconditionFailure("each kind of undo has its own")
    }

    final override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        let now: Instant = worker.now()
        guard !isWriting else {
            isWaiting = true
            return false
        }
        let caller: Caller = Caller(door: .http, exchange: exchange)
        switch phase {
        case .fencing where part.isEmpty:
            _ = worker.node.post(.durability(loop: worker.index, caller, HeldSet()))
            phase = .catchingUp(LeaseWait(askedNanos: now.bootNanos))
        case .fencing:
            if hasBeenOffered, isOverdue(at: now.running) {
                return refuse(on: worker)
            }
            offerPart()
        case .catchingUp(var wait):
            let outcome: LeaseWait.Outcome = wait.step(worker.view.lease, now: now.running)
            if outcome == .stale { return refuse(on: worker) }
            phase = .catchingUp(wait)
            if outcome == .current, worker.node.post(.checkpoint(loop: worker.index, caller)) {
                phase = .surveying(after: nil)
                through = nil
            }
            isWaiting = true
        case .surveying(let last): try survey(after: last, on: worker)
        case .reading(let notes, let last): try read(notes, after: last, on: worker)
        case .prepared: return try undo(on: worker)
        }
        return false
    }

    /// The change that the index has of a write; nil if it has none, or only a record's key.
    func change(at dot: Dot, on worker: WorkerContext) throws -> Change? {
        try worker.view.target(of: dot).flatMap { try change(in: $0) }
    }

    private func change(in target: DotTarget) throws -> Change? {
        switch target {
        case .whole(let bytes): return try Change(decoding: bytes.span)
        case .mark, .register: return nil
        case .damaged: throw StorageError.corrupt("an entry of the index is damaged")
        }
    }

    private func survey(after last: Dot?, on worker: WorkerContext) throws {
        let page: [(Dot, DotTarget)] = try worker.view.read { try $0.indexPage(after: last) }
        for (dot, target) in page {
            guard let change = try change(in: target) else { continue }
            if let note = try ImportRepeats(change) { repeated.survey(note, at: dot) }
            if case .list(let list) = change.body, list.tenant == tenant, let undoneID,
                list.origin?.id == undoneID
            {
                lastLists[dot.origin] = dot.sequence
            }
        }
        phase =
            page.last.map { .surveying(after: $0.0) } ?? .reading(repeated.activeNotes, after: nil)
    }

    private func read(_ notes: HeldSet, after last: Dot?, on worker: WorkerContext) throws {
        var last: Dot? = last
        for _ in 0..<FencedUndoJob.notesPerTurnCount {
            guard let dot = notes.first(after: last) else { return phase = .prepared }
            guard let change = try change(at: dot, on: worker), let note = try ImportRepeats(change)
            else { throw StorageError.corrupt("an entry of the index has vanished") }
            repeated.take(note, at: dot)
            last = dot
        }
        phase = .reading(notes, after: last)
    }

    private func refuse(on worker: WorkerContext) -> Bool {
        worker.completeHTTP(exchange) {
            $0.unavailable("This node cannot reach a majority of the voters.")
        }
        return true
    }
}

/// Lets an undo by time read its list once it knows which imports others have repeated.
package final class TimeUndoPreparation: FencedUndoJob {
    package var done: (UndoFence, _ repeatedImports: Set<ImportID>) -> Void = { _, _ in }

    package init(
        _ exchange: Exchange,
        _ tenant: TenantID,
        writes: WriteQueue,
        on worker: WorkerContext
    ) {
        super.init(exchange, tenant, undoing: nil, writes: writes, on: worker)
    }

    override func undo(on worker: WorkerContext) throws -> Bool {
        done(fence, repeated.repeatedImports)
        return true
    }
}
