// Answers that are too long for one turn: a batch of checks, an export.
//
// A turn does a bounded piece for each tenant, its jobs one after the other, and then serves the
// others; the loop does not sleep while a piece is left. So a client that asks for 10,000 verdicts
// delays nobody else's single check by more than one piece, and thirty of them no other tenant's
// batch by more than one.

import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
package import Suppression
package import Wire

/// Work for one exchange, done piece by piece.
package protocol Job: TakesTurns {
    var exchange: Exchange { get }
    var isWaiting: Bool { get set }
    /// Does a piece; true when the answer is complete.
    func step(on worker: WorkerContext) -> Bool
}

/// The jobs of one worker thread, by request.
package final class JobQueue {
    package let worker: WorkerContext
    package private(set) var jobs: [Exchange: any Job] = [:]
    /// Counts the turns in which jobs did something.
    private var turn: UInt64 = 0

    package init(worker: WorkerContext) {
        self.worker = worker
    }

    package subscript(exchange: Exchange) -> (any Job)? {
        get { jobs[exchange] }
        set { jobs[exchange] = newValue }
    }

    /// Does a piece for every tenant, of the job that has waited longest.
    ///
    /// - Returns: true while some job can go on at once.
    package func step() -> Bool {
        guard !jobs.isEmpty else { return false }
        turn += 1
        for case let job as any Job in chosen(from: jobs.values.lazy.map { $0 }) {
            job.lastTurn = turn
            if job.step(on: worker) { jobs[job.exchange] = nil }
        }
        return jobs.values.contains { !$0.isWaiting }
    }

    /// Whether a tenant may begin another long answer; says so where it may not.
    package func hasRoom(for tenant: TenantID, into answer: inout HTTPAnswer) -> Bool {
        if hasRoom(for: tenant) { return true }
        answer.unavailable(
            "This tenant is using its share of the \(Limits.jobsCount) concurrent long responses "
                + "of this worker thread. Wait for one to finish."
        )
        return false
    }

    package func hasRoom(for tenant: TenantID) -> Bool {
        let takers: [TenantID] = jobs.values.map(\.tenant)
        return TenantPlaces(count: Limits.jobsCount).hasRoom(for: tenant, takers: takers)
    }
}

/// /v1/check or /v1/prepare with more addresses than one turn answers.
final class CheckJob: Job {
    let exchange: Exchange
    var isWaiting = false
    var lastTurn: UInt64 = 0
    var tenant: TenantID { key.tenant }
    private let checks: CheckService
    private var reply: CheckReply
    private let readings: [OtherReading]
    private let message: [UInt8]?
    private let context: SenderContext
    private let isPreview: Bool
    private let key: KnownKey
    private let scope: Scope
    private let streamClass: StreamClass
    private var verdicts: [(Verdict, isValid: Bool)] = []
    private var stalenessNanos: UInt64?
    /// Some of the verdicts are not yet counted.
    private var waitsForCounts = false
    /// The piece that waits for an upstream node.
    private var hashed: CheckService.HashedAddresses?

    init(
        _ exchange: Exchange,
        _ question: CheckQuestion,
        _ reply: CheckReply,
        _ key: KnownKey,
        _ place: KnownTenant.Place,
        checks: CheckService
    ) {
        self.checks = checks
        self.exchange = exchange
        self.reply = reply
        readings = question.readings
        message = question.message
        context = question.context
        isPreview = question.isPreview
        self.key = key
        (scope, streamClass) = place
        verdicts.reserveCapacity(reply.addresses.count)
    }

    func step(on worker: WorkerContext) -> Bool {
        guard let tenant = worker.catalog.tenant(tenant), !tenant.isDeleted else {
            worker.completeHTTP(exchange) {
                $0.problem(.unauthorized, detail: "The tenant was deleted.")
            }
            return true
        }
        // A connection that has drained wakes every job of it.
        guard !waitsForCounts else {
            isWaiting = true
            return false
        }
        do {
            // The previous piece may have waited for a frequency cap, and is final only now.
            try reply.addResults(verdicts, atMost: reply.pieceCount, on: worker)
            if reply.lags(behind: verdicts) { return false }
            if verdicts.count < reply.addresses.count, judges(a: tenant, on: worker) {
                isWaiting = true
                return false
            }
            try reply.addResults(verdicts, atMost: reply.pieceCount, on: worker)
        } catch {
            worker.completeHTTP(exchange) { $0.refuse(error) }
            return true
        }
        guard verdicts.count == reply.addresses.count, !reply.lags(behind: verdicts) else {
            return false
        }
        worker.completeHTTP(exchange) {
            self.reply.write(self.verdicts, self.stalenessNanos, on: worker, into: &$0)
        }
        return true
    }
}

extension CheckJob {
    /// Judges a piece; true when it waits for what functions count, or for a holder.
    private func judges(a tenant: KnownTenant, on worker: WorkerContext) -> Bool {
        let first = verdicts.count
        let count: Int = worker.cache?.scanPieceCount ?? reply.pieceCount
        let piece = reply.addresses.piece(from: first, count: count)
        // Each piece holds the lease against its own `now`; the answer names the oldest.
        let caller = Caller(door: .http, exchange: exchange)
        let judged = checks.judge(
            piece,
            readings: readings,
            hashed: hashed?.queries.count == piece.count ? hashed : nil,
            context: context,
            needsTimes: reply.hasTimes,
            scope,
            streamClass,
            tenant,
            Sender(key: key),
            caller,
            into: &verdicts
        )
        hashed = if case .asks(let kept) = judged { kept } else { nil }
        guard case .all(let staleness, let queries) = judged else { return true }
        stalenessNanos =
            first == 0
            ? staleness
            : stalenessNanos.flatMap { older in
                staleness.map { max(older, $0) }
            }
        guard !worker.functions.counted.isEmpty else {
            checks.tally(verdicts[first...])
            return false
        }
        waitsForCounts = true
        checks.count(
            worker.functions.takeCounted(),
            of: queries,
            tenant,
            message: message,
            isPreview: isPreview,
            .job(self, first: first)
        )
        return true
    }

    /// Lets the verdicts be looked at once more, and goes on.
    func settle(_ confirm: (inout [(Verdict, isValid: Bool)]) -> Void) {
        confirm(&verdicts)
        waitsForCounts = false
        isWaiting = false
    }
}
