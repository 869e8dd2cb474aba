// Answers that are too long for one turn: a batch of checks, an export.
//
// A turn does a bounded piece for each tenant, its jobs one after the other, and then serves the
// others; the loop does not sleep while a piece is left. So a client that asks for 10,000 verdicts
// delays nobody else's single check by more than one piece, and thirty of them no other tenant's
// batch by more than one.

import Address
import Cluster
import EventLoop
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression
import Wire

/// Work for one exchange, done piece by piece.
protocol Job: TakesTurns {
    var exchange: Exchange { get }
    var isWaiting: Bool { get set }
    /// Does a piece; true when the answer is complete.
    func step(on worker: WorkerContext) -> Bool
}

/// The jobs of one worker thread, by request.
final class JobQueue {
    private let worker: WorkerContext
    private var jobs: [Exchange: any Job] = [:]
    /// Counts the turns in which jobs did something.
    private var turn: UInt64 = 0

    init(worker: WorkerContext) {
        self.worker = worker
    }

    subscript(exchange: Exchange) -> (any Job)? {
        get { jobs[exchange] }
        set { jobs[exchange] = newValue }
    }

    /// Does a piece for every tenant, of the job that has waited longest.
    ///
    /// - Returns: true while some job can go on at once.
    func step() -> Bool {
        guard !jobs.isEmpty else { return false }
        turn += 1
        for case let job as any Job in chosen(from: jobs.values.lazy.map { $0 }) {
            job.lastTurn = turn
            if job.step(on: worker) { jobs[job.exchange] = nil }
        }
        return jobs.values.contains { !$0.isWaiting }
    }

    /// Wakes the jobs that wait for a checkpoint or a lease.
    func wakeWalks() {
        for case let walk as StateJob in jobs.values { walk.lookAgain() }
    }

    /// Refuses the walks whose request for a checkpoint was never answered.
    func refuseOverdue(now: UInt64) {
        for case let walk as StateJob in jobs.values {
            walk.lookAgain()
            guard walk.isForgotten(atNanos: now) else { continue }
            jobs[walk.exchange] = nil
            worker.respond(to: walk.caller) {
                $0.unavailable("This node is too busy; try again later.")
            }
        }
    }

    /// Begins a walk; the node loop says up to where the state must be.
    func begin(_ job: StateJob, into answer: inout HTTPAnswer) -> Disposition {
        let exchange = job.exchange
        guard hasRoom(for: job.tenant, into: &answer) else { return .answered }
        guard worker.node.post(.checkpoint(loop: worker.index, job.caller)) else {
            answer.unavailable("This node is too busy; try again later.")
            return .answered
        }
        jobs[exchange] = job
        return .later
    }

    /// Whether a tenant may begin another long answer; says so where it may not.
    func hasRoom(for tenant: TenantID, into answer: inout HTTPAnswer) -> Bool {
        if hasRoom(for: tenant) { return true }
        answer.unavailable(
            "This tenant is using its share of the \(Limits.jobsCount) concurrent long responses "
                + "of this worker thread. Wait for one to finish."
        )
        return false
    }

    func hasRoom(for tenant: TenantID) -> Bool {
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

/// A walk over a tenant's marks, once the state has all that was written before the question.
class StateJob: Job {
    let exchange: Exchange
    var isWaiting = true
    var lastTurn: UInt64 = 0
    let tenant: TenantID
    /// The listener that the request came to.
    var door: Call.Door = .http
    var caller: Caller { Caller(door: door, exchange: exchange, asksForNodes: self is ReportJob) }
    /// Nothing is read before the state shows this; nil until the node loop has said.
    var through: UInt64? { didSet { isWaiting = false } }
    private var waitsForState = true
    /// Some of the answer has left.
    fileprivate(set) var hasBegun = false
    let askedNanos = Clock.bootNanoseconds()

    init(_ exchange: Exchange, _ tenant: TenantID) {
        self.exchange = exchange
        self.tenant = tenant
    }

    func step(on worker: WorkerContext) -> Bool {
        guard let through else {
            isWaiting = true
            return false
        }
        do {
            guard let tenant = worker.catalog.tenant(tenant) else { return abort(on: worker) }
            waitsForState = try waitsForState && !worker.view.shows(through)
            if waitsForState {
                isWaiting = true
                return false
            }
            return try read(tenant, on: worker)
        } catch { return abort(on: worker) }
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

    /// The node loop had no room for the question, or its answer had none here.
    func isForgotten(atNanos now: UInt64) -> Bool {
        through == nil && now - askedNanos > NodeShared.Limits.answerDeadlineNanos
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

/// GET /v1/export: every mark of a tenant, a line each, as the state has it.
final class ExportJob: StateJob {
    var freshness: ExportFreshness = .stale
    /// The export has every write that was durable at this time; nil if that is unknown.
    var completeUntilMillis: UInt64?
    /// The reader has said that it matches the hashes of domains too.
    var matchesAll: Bool = false
    var includes: Inclusions = Inclusions()
    private var last: MarkKey?

    override func read(_ tenant: KnownTenant, on worker: WorkerContext) throws -> Bool {
        // Asked for each piece: rules may be enabled while an export waits or runs.
        guard matchesAll || tenant.domainRules == .off else {
            if hasBegun { throw Refused.needsMatchAll }
            worker.completeHTTP(exchange) { $0.refuse(.needsMatchAll) }
            return true
        }
        if includes.addresses { try tenant.requireStoredAddresses() }
        if !hasBegun {
            hasBegun = true
            worker.beginHTTP(exchange) {
                $0.start(.ok)
                $0.field("Quell-Freshness", self.freshness.rawValue)
                if let millis = self.completeUntilMillis {
                    $0.field("Quell-Complete-Until", Timestamp.text(millis: millis))
                }
                $0.openStream("application/x-ndjson")
            }
        }
        let seconds = worker.now().wallMillis / 1_000
        let pepper = tenant.digester.fingerprint
        var lines: [UInt8] = []
        var count = 0
        var newest = last
        var marks: [(key: MarkKey, mark: Mark?)] = []
        try worker.view.forEachMark(
            of: tenant.id,
            after: last,
            limit: Limits.exportPerTurnCount
        ) { key, mark in
            count += 1
            newest = key
            marks.append((key, mark))
        }
        for (key, mark) in marks {
            if key.reason.holdsOnlyConsents, mark?.suppressions.isEmpty == true,
                !(includes.exceptions && key.reason.isException)
            {
                continue
            }
            var row = try worker.row(key, mark, tenant, pepper: pepper, atSeconds: seconds)
            if includes.addresses {
                row.address = try worker.storedAddress(of: key.person, tenant) ?? []
            }
            lines.appendExportRow(row)
        }
        last = newest
        if !lines.isEmpty, !worker.sendHTTP(exchange, lines.span) { isWaiting = true }
        guard count < Limits.exportPerTurnCount else { return false }
        worker.finishHTTP(exchange)
        return true
    }
}

extension WorkerContext {
    /// A record as the export and the list of recipients show it.
    func row(
        _ key: MarkKey,
        _ mark: Mark?,
        _ tenant: KnownTenant,
        pepper: UInt64?,
        atSeconds seconds: UInt64
    ) throws -> ExportRow {
        let ref = tenant.text(of: try view.ref(of: key), key)
        var row = ExportRow(key, mark, tenant, pepper: pepper, ref: ref, atSeconds: seconds)
        row.stoppedSinceMillis = try view.stoppedAgain(key, mark, atSeconds: seconds)
        if let wide = key.overridden {
            let isActive = try view.isActiveException(key, mark, atSeconds: seconds)
            row.overrides = (tenant.words(of: wide.scope)?.stream, wide.reason, isActive)
        }
        return row
    }
}

extension ExportRow {
    /// A mark with the names of its scope; damage counts as suppressed.
    ///
    /// - Parameters:
    ///   - pepper: the fingerprint of the tenant's.
    ///   - ref: what the sender calls the person.
    init(
        _ key: MarkKey,
        _ mark: Mark?,
        _ tenant: KnownTenant,
        pepper: UInt64?,
        ref: [UInt8]?,
        atSeconds seconds: UInt64
    ) {
        let words = tenant.words(of: key.scope)
        let live = mark?.suppressions.filter { $0.isLive(atSeconds: seconds) } ?? []
        self.init(
            recipient: key.person.recipient,
            stream: words?.stream,
            topic: words?.topic,
            reason: key.reason,
            isSuppressed: mark == nil || !live.isEmpty,
            sinceMillis: live.map(\.since.wallMillis).filter { $0 > 0 }.min(),
            untilMillis: mark?.end(atSeconds: seconds).map { $0 * 1_000 },
            ids: nil,
            source: live.max { $0.time < $1.time }?.shownSource,
            pepper: pepper,
            ref: ref
        )
    }
}
