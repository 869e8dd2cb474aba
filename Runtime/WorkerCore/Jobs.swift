// Answers that are too long for one turn: a batch of checks, an export.
//
// Tenants take turns, and so do the jobs of one tenant. Each does a piece of about a millisecond,
// and the loop does not sleep while a piece is left. So a client that asks for 10,000 verdicts
// delays nobody else's single check by more than one piece, and thirty of them no other tenant's
// batch by more than one.

import EventLoop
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
    /// Whether it counts toward the limit of concurrent long responses.
    var takesPlace: Bool { get }
    /// Does a piece; true when the answer is complete.
    func step(on worker: WorkerContext) -> Bool
}

extension Job {
    package var takesPlace: Bool { true }
}

/// The jobs of one worker thread, by request.
package final class JobQueue {
    package let worker: WorkerContext
    package private(set) var jobs: [Exchange: any Job] = [:]
    /// Counts the turns in which jobs did something.
    private var turn: UInt64 = 0
    /// The turn of each tenant's last piece, while any job exists.
    private var lastTurns: [TenantID: UInt64] = [:]

    package init(worker: WorkerContext) {
        self.worker = worker
    }

    package subscript(exchange: Exchange) -> (any Job)? {
        get { jobs[exchange] }
        set { jobs[exchange] = newValue }
    }

    /// Whether some job can go on at once.
    package var hasWork: Bool { !jobs.isEmpty && jobs.values.contains { !$0.isWaiting } }

    /// Does a piece for one tenant after the other, longest waiting first, for one time slice.
    package func step() {
        guard !jobs.isEmpty else { return }
        let slice: TimeSlice = TimeSlice(worker.clock)
        let next: [any TakesTurns] = chosen(from: jobs.values.lazy.map { $0 })
            .sorted { lastTurns[$0.tenant] ?? 0 < lastTurns[$1.tenant] ?? 0 }
        for case let job as any Job in next {
            turn += 1
            (job.lastTurn, lastTurns[job.tenant]) = (turn, turn)
            // A `ColdRun` that ends may have queued a `PausedRun` for the same request.
            if job.step(on: worker), jobs[job.exchange] === job { jobs[job.exchange] = nil }
            if slice.isOver { break }
        }
        if jobs.isEmpty { lastTurns.removeAll() }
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

    /// The same for a batch whose results take about so many bytes until they are sent.
    func hasRoom(
        for tenant: TenantID,
        bytes: Int,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Bool {
        guard hasRoom(for: tenant, into: &answer) else { return false }
        if worker.http?.reserve(bytes, for: exchange, of: tenant.raw) != false { return true }
        answer.unavailable(
            "This node is near its memory limit. Try again, or send smaller batches."
        )
        return false
    }

    package func hasRoom(for tenant: TenantID) -> Bool {
        let takers: [TenantID] = jobs.values.filter(\.takesPlace).map(\.tenant)
        return TenantPlaces(count: Limits.jobsCount).hasRoom(for: tenant, takers: takers)
    }
}

/// /v1/check or /v1/prepare that takes more than one turn.
final class CheckJob: Job {
    let exchange: Exchange
    var isWaiting = false
    var lastTurn: UInt64 = 0
    var tenant: TenantID { key.tenant }
    /// A small batch is a job only because of a slow rule, and must not get others refused.
    var takesPlace: Bool { reply.addresses.count > reply.pieceCount }
    /// The piece whose rules have not all been asked.
    private var paused: PausedBatch?
    private var age: AllowAge
    private let checks: CheckService
    private var reply: CheckReply
    private let readings: [OtherReading]
    private let message: [UInt8]?
    private let context: SenderContext
    private let isPreview: Bool
    private let refusesCaps: Bool
    private let key: KnownKey
    private let scope: Scope
    private let streamClass: StreamClass
    private var verdicts: [(Verdict, isValid: Bool)] = []
    private var stalenessNanos: UInt64?
    /// Some of the verdicts are not yet counted.
    private var waitsForCounts = false
    /// The piece that waits for an upstream node.
    private var hashed: HashedAddresses?
    /// The results to write in the next turn; it follows the time that the last ones took.
    private var resultsCount: Int = Limits.linksPerTurnCount

    init(
        _ exchange: Exchange,
        _ question: CheckQuestion,
        _ reply: CheckReply,
        _ key: KnownKey,
        _ place: KnownTenant.Place,
        paused: PausedBatch? = nil,
        checks: CheckService
    ) {
        self.checks = checks
        self.paused = paused
        age = AllowAge(of: key.tenant, on: checks.worker)
        if paused != nil { age.noteLookup(on: checks.worker) }
        self.exchange = exchange
        self.reply = reply
        readings = question.readings
        message = question.message
        context = question.context
        isPreview = question.isPreview
        refusesCaps = question.refusesCaps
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
            let isNew: Bool =
                !reply.lags(behind: verdicts) && verdicts.count < reply.addresses.count
            if isNew, try judges(a: tenant, on: worker) {
                isWaiting = true
                return false
            }
            try addResults(on: worker)
        } catch {
            worker.completeHTTP(exchange) { $0.refuse(error) }
            return true
        }
        guard verdicts.count == reply.addresses.count, !reply.lags(behind: verdicts) else {
            return false
        }
        if age.isTooOld(on: worker) { renewAllows(of: tenant, on: worker) }
        worker.completeHTTP(exchange) {
            self.reply.write(self.verdicts, self.stalenessNanos, on: worker, into: &$0)
        }
        return true
    }
}

extension CheckJob {
    private func addResults(on worker: WorkerContext) throws(Refused) {
        let (slice, first): (TimeSlice, Int) = (TimeSlice(worker.clock), reply.writtenCount)
        try reply.addResults(verdicts, atMost: resultsCount, on: worker)
        guard reply.writtenCount - first == resultsCount else { return }
        let fitting: Int = slice.fitting(after: resultsCount)
        resultsCount = min(max(fitting, Limits.smallestPieceCount), Limits.linksPerTurnCount)
    }

    private func renewAllows(of tenant: KnownTenant, on worker: WorkerContext) {
        let addresses: AddressList = reply.addresses
        addresses.each { at, address in
            guard verdicts[at].0.decision == .allow else { return }
            let query: Query? = worker.query(address, tenant, at: (scope, streamClass))
            verdicts[at].0 = age.renewed(query, on: worker)
            if verdicts[at].0.decision != .allow { reply.dropResults() }
        }
        stalenessNanos = worker.cache == nil ? worker.view.stalenessNanos(now: worker.now()) : nil
    }

    /// Reads the records of the next piece, and asks the rules if one turn is enough for that.
    ///
    /// - Parameter readCount: the size of a shorter piece, whose records have just been read.
    private func beginPiece(
        of tenant: KnownTenant,
        on worker: WorkerContext,
        readCount: Int? = nil
    ) -> CheckService.Judged {
        let count: Int = readCount ?? worker.cache?.scanPieceCount ?? reply.pieceCount
        let piece = reply.addresses.piece(from: verdicts.count, count: count)
        // Each piece holds the lease against its own `now`; the answer names the oldest.
        let judged: CheckService.Judged = checks.judge(
            piece,
            readings: readings,
            hashed: hashed?.queries.count == piece.count ? hashed : nil,
            context: context,
            needsTimes: reply.hasTimes,
            needsProviders: reply.needsProviders,
            mayPause: true,
            mayStop: readCount == nil,
            scope,
            streamClass,
            tenant,
            Sender(key: key),
            Caller(door: .http, exchange: exchange),
            into: &verdicts
        )
        if case .reads(let read) = judged {
            return beginPiece(of: tenant, on: worker, readCount: read)
        }
        if case .asks = judged { return judged }
        age.noteLookup(on: worker)
        return judged
    }

    /// Works on a piece; true when it waits for what functions count, or for a holder.
    private func judges(a tenant: KnownTenant, on worker: WorkerContext) throws(Refused) -> Bool {
        let first = verdicts.count
        var judged: CheckService.Judged =
            paused.take().map { .pauses($0) } ?? beginPiece(of: tenant, on: worker)
        if case .pauses(let batch) = judged { judged = checks.resume(batch, into: &verdicts) }
        if case .pauses(let batch) = judged {
            paused = batch
            return false
        }
        hashed = if case .asks(let kept) = judged { kept } else { nil }
        guard case .all(let staleness, let asked) = judged else { return true }
        reply.append(asked)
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
        let allows: [CountedAllow] = worker.functions.takeCounted()
        if refusesCaps { throw CheckQuestion.capRefusal }
        waitsForCounts = true
        checks.count(
            allows,
            of: asked.queries,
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
