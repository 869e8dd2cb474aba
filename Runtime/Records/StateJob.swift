// Jobs that wait for a checkpoint or a lease before they read records.
//
// Every subclass is in this module, because other modules cannot subclass a `package` class.

package import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Storage
package import Suppression
package import Wire
package import WorkerCore

/// A walk over a tenant's marks, once the state has all that was written before the question.
package class StateJob: Job {
    package let exchange: Exchange
    package var isWaiting = true
    package var lastTurn: UInt64 = 0
    package let tenant: TenantID
    package var takesPlace: Bool { true }
    /// The listener that the request came to.
    var door: Call.Door = .http
    var caller: Caller { Caller(door: door, exchange: exchange, asksForNodes: self is ReportJob) }
    /// Nothing is read before the state shows this; nil until the node loop has said.
    package var through: UInt64? { didSet { (isWaiting, waitsForState) = (false, true) } }
    private var waitsForState = true
    /// How far the state had come at the last look, and how long it may stay there.
    private var progress: (watermark: UInt64, deadline: Deadline)?
    /// Some of the answer has left.
    package var hasBegun = false
    /// When the request arrived, on the lease clock.
    let askedNanos = Clock.bootNanoseconds()
    private var answerDeadline: Deadline?

    init(_ exchange: Exchange, _ tenant: TenantID) {
        self.exchange = exchange
        self.tenant = tenant
    }

    package func step(on worker: WorkerContext) -> Bool {
        if answerDeadline == nil { _ = isOverdue(at: worker.clock.now) }
        guard let through else {
            isWaiting = true
            return false
        }
        do {
            guard let tenant = worker.catalog.tenant(tenant) else { return abort(on: worker) }
            waitsForState = try waitsForState && !worker.view.shows(through)
            if waitsForState { return try waitForCheckpoint(on: worker) }
            return try read(tenant, on: worker)
        } catch { return abort(on: worker) }
    }

    /// Waits, or responds with 503 and returns true if the checkpoint cannot be expected.
    private func waitForCheckpoint(on worker: WorkerContext) throws -> Bool {
        let now: RunningTime = worker.clock.now
        let watermark: UInt64 = try worker.view.read { $0.watermark }
        if progress?.watermark != watermark {
            progress = (watermark, Deadline(after: Limits.checkpointSilenceNanos, from: now))
        }
        let isFull: Bool = try worker.view.read { $0.isCheckpointRefused }
        guard isFull || progress?.deadline.hasPassed(at: now) == true else {
            isWaiting = true
            return false
        }
        let cause: String = isFull ? "is full" : "does not finish a write"
        worker.respond(to: caller) {
            $0.unavailable(
                "This node cannot read its newest records, because its disk \(cause). "
                    + "Use another node."
            )
        }
        return true
    }

    private func abort(on worker: WorkerContext) -> Bool {
        if door == .admin {
            worker.respond(to: caller) { $0.unavailable("This node cannot read its records.") }
        } else {
            // A stream that ends without its last chunk is an error to every client.
            worker.abortHTTP(exchange, hasBegun: hasBegun)
        }
        return true
    }

    /// Whether the node loop has had its time to answer, counted from the first look at this job.
    final func isOverdue(at now: RunningTime) -> Bool {
        let deadline: Deadline =
            answerDeadline ?? Deadline(after: NodeShared.Limits.answerDeadlineNanos, from: now)
        answerDeadline = deadline
        return deadline.hasPassed(at: now)
    }

    /// The node loop had no room for the question, or its answer had none here.
    func isForgotten(at now: RunningTime) -> Bool {
        through == nil && isOverdue(at: now)
    }

    /// A turn may have brought what it waits for.
    func lookAgain() {
        if waitsForState, through != nil { isWaiting = false }
    }

    /// Does a piece; true when the answer is complete.
    func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        preconditionFailure("each kind of walk has its own")
    }
}

extension JobQueue {
    /// Wakes the jobs that wait for a checkpoint or a lease.
    package func wakeWalks() {
        for case let walk as StateJob in jobs.values { walk.lookAgain() }
    }

    /// Refuses the walks whose request for a checkpoint was never answered.
    package func refuseOverdue(now: RunningTime) {
        for case let walk as StateJob in jobs.values {
            walk.lookAgain()
            guard walk.isForgotten(at: now) else { continue }
            self[walk.exchange] = nil
            worker.respond(to: walk.caller) {
                $0.unavailable("This node is too busy; try again later.")
            }
        }
    }

    /// Begins a walk; the node loop says up to where the state must be.
    package func begin(_ job: StateJob, into answer: inout HTTPAnswer) -> Disposition {
        let exchange = job.exchange
        guard !job.takesPlace || hasRoom(for: job.tenant, into: &answer) else { return .answered }
        guard worker.node.post(.checkpoint(loop: worker.index, job.caller)) else {
            answer.unavailable("This node is too busy; try again later.")
            return .answered
        }
        self[exchange] = job
        return .later
    }
}

/// A webhook request that waits until a majority has confirmed that the node is up to date.
package final class EchoWait: StateJob {
    private lazy var wait: LeaseWait = LeaseWait(askedNanos: askedNanos)
    package var resume: (_ isCurrent: Bool) -> Void = { _ in }

    package init(_ exchange: Exchange, of tenant: TenantID) { super.init(exchange, tenant) }

    override func lookAgain() { isWaiting = false }

    override func isForgotten(at now: RunningTime) -> Bool { false }

    package override func step(on worker: WorkerContext) -> Bool {
        let outcome = wait.step(worker.view.lease, now: worker.clock.now)
        isWaiting = outcome == .waiting
        if !isWaiting { resume(outcome == .current) }
        return !isWaiting
    }
}
