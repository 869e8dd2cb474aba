// GET /v1/export: whether this node may export, and how fresh the export is.
//
// The export starts once a majority of the voters has confirmed, after the request arrived, that
// the node is up to date. The result is in the response's headers, so the rows stay as they are.

import Address
import Cluster
import EventLoop
package import NodeAPI
import NodeCatalog
import NodeShared
package import Servers
import Suppression
package import Wire
package import WorkerCore

/// The value of the header `Quell-Freshness`.
enum ExportFreshness: String {
    /// It has every write that was durable when the request arrived.
    case current
    /// The node cannot confirm that, and the caller has accepted it.
    case stale
    /// The node was restored, and waits for `quell recover accept`.
    case restored
}

/// Creates a job, given its freshness and the time up to which it has every durable write.
typealias FreshJobFactory = (ExportFreshness, _ completeUntilMillis: UInt64?) -> StateJob

/// A request that waits for the voters' confirmation, and then replaces itself by its job.
private final class ExportWait: StateJob {
    private lazy var wait: LeaseWait = LeaseWait(askedNanos: askedNanos)
    private let jobs: JobQueue
    private let next: FreshJobFactory
    /// Nil if the route has no `allow_stale`.
    var allowsStale: Bool?

    init(
        _ exchange: Exchange,
        _ tenant: TenantID,
        in jobs: JobQueue,
        next: @escaping FreshJobFactory
    ) {
        self.jobs = jobs
        self.next = next
        super.init(exchange, tenant)
    }

    override func lookAgain() { isWaiting = false }

    override func isForgotten(at now: RunningTime) -> Bool { false }

    override func step(on worker: WorkerContext) -> Bool {
        let now: Instant = worker.now()
        let lease: Lease = worker.view.lease
        let cause: Unready? = worker.unready(worker.readiness)
        let freshness: ExportFreshness
        let completeUntilMillis: UInt64? = lease.stalenessNanos(now: now.bootNanos).map {
            now.wallMillis - min(now.wallMillis, $0 / 1_000_000 + 1)
        }
        switch wait.step(lease, now: now.running) {
        case .current: freshness = .current
        case _ where cause == .closed || cause == .held: freshness = .restored
        case .waiting:
            isWaiting = true
            return false
        // Only now, because other voters may still confirm a node whose disk was rolled back.
        case .stale where cause == .doubted || cause == .accused: freshness = .restored
        case .stale where allowsStale == true: freshness = .stale
        case .stale:
            let why: String = cause?.words ?? "no majority of the voters responds"
            let doubt: String = "This node cannot confirm that it is up to date (\(why))"
            if allowsStale == nil { return refuse("\(doubt). Use another node.", on: worker) }
            return refuse(
                "\(doubt), so the export may lack recent opt-outs. "
                    + "Use another node, or pass --allow-stale (`allow_stale=true`).",
                code: .staleExport,
                on: worker
            )
        }
        if freshness == .restored, allowsStale == false {
            return refuse(
                "This node was restored and waits for `quell recover accept`, so the export may "
                    + "lack recent opt-outs. Pass --allow-stale (`allow_stale=true`).",
                code: .staleExport,
                on: worker
            )
        }
        let job: StateJob = next(freshness, completeUntilMillis)
        job.door = door
        guard worker.node.post(.checkpoint(loop: worker.index, caller))
        else { return refuse("This node is too busy; try again later.", on: worker) }
        jobs[exchange] = job
        return false
    }

    private func refuse(_ detail: String, code: ErrorCode? = nil, on worker: WorkerContext) -> Bool
    {
        worker.respond(to: caller) { $0.unavailable(detail, code: code) }
        return true
    }
}

extension JobQueue {
    /// Starts a job once the state has every write that was durable when its request arrived.
    func beginWhenCurrent(
        _ call: Call,
        of tenant: TenantID,
        _ exchange: Exchange,
        allowsStale: Bool? = nil,
        into answer: inout HTTPAnswer,
        job: @escaping FreshJobFactory
    ) -> Disposition {
        guard hasRoom(for: tenant, into: &answer) else { return .answered }
        let wait = ExportWait(exchange, tenant, in: self, next: job)
        (wait.door, wait.allowsStale) = (call.door, allowsStale)
        self[exchange] = wait
        return .later
    }
}

extension RecordRoutes {
    package func export(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        let stale: [UInt8] = call.parameter("allow_stale") ?? Array("false".utf8)
        guard let allowsStale = Bool(String(decoding: stale, as: UTF8.self)) else {
            throw Refused(.badRequest, "`allow_stale` must be true or false.")
        }
        let includes: Inclusions = try call.inclusions(for: asker)
        if includes.addresses { try worker.requireLeaseForAddresses() }
        let match: [UInt8]? = call.parameter("match")
        guard match == nil || match == Array("all".utf8) else {
            throw Refused(.badRequest, "`match` must be `all`.")
        }
        let tenant: TenantID = asker.tenant.id
        return jobs.beginWhenCurrent(
            call,
            of: tenant,
            exchange,
            allowsStale: allowsStale,
            into: &answer
        ) { freshness, completeUntilMillis in
            let job = ExportJob(exchange, tenant)
            (job.freshness, job.completeUntilMillis) = (freshness, completeUntilMillis)
            (job.matchesAll, job.includes) = (match != nil, includes)
            return job
        }
    }
}

/// What `include` adds to an export or to the feed.
package struct Inclusions {
    package var exceptions: Bool = false
    package var addresses: Bool = false

    /// Whether an export has a row for this record.
    func exports(_ key: MarkKey, _ mark: Mark?) -> Bool {
        !key.reason.holdsOnlyConsents || mark?.suppressions.isEmpty != true
            || exceptions && key.reason.isException
    }
}

extension Call {
    /// Reads `include`, which may be repeated or have commas.
    package func inclusions(for asker: RecognisedKey?) throws(Refused) -> Inclusions {
        var found: Inclusions = Inclusions()
        guard let fields else { return found }
        for place in fields.places where fields.isNamed(place, "include") {
            let text: String = String(decoding: fields.value(place), as: UTF8.self)
            for word in text.split(separator: ",", omittingEmptySubsequences: false) {
                switch word {
                case "exceptions": found.exceptions = true
                case "addresses": found.addresses = true
                default:
                    let valid: String = "`exceptions`, `addresses`, or both with a comma"
                    throw Refused(.badRequest, "`include` must be \(valid).")
                }
            }
        }
        guard found.addresses else { return found }
        guard let asker else {
            throw Refused(.forbidden, "Only a tenant's own API key can read its stored addresses.")
        }
        try asker.requireAddresses()
        return found
    }
}

extension Refused {
    /// An export whose reader may join rows on the recipient's own hash alone.
    static let needsMatchAll = Refused(
        .conflict,
        "This export can have rows that stop whole domains. Pass --match all (`match=all`) to "
            + "confirm that its reader applies them, by also matching the hashes in `also` of "
            + "POST /v1/people."
    )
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
        for (key, mark) in marks where includes.exports(key, mark) {
            var row = try worker.row(key, mark, tenant, pepper: pepper, atSeconds: seconds)
            if includes.addresses {
                row.address = try worker.storedAddress(of: key.person, tenant) ?? []
            }
            lines.appendJSON { $0.exported(row, mark, atSeconds: seconds) }
            lines.append(0x0A)
        }
        last = newest
        if !lines.isEmpty, !worker.sendHTTP(exchange, lines.span) { isWaiting = true }
        guard count < Limits.exportPerTurnCount else { return false }
        worker.finishHTTP(exchange)
        return true
    }
}

extension JSONWriter {
    /// One row of an export.
    mutating func exported(_ row: ExportRow, _ mark: Mark?, atSeconds seconds: UInt64) {
        // `since` stays when an opt-out is repeated, so an import compares consents with this.
        var row: ExportRow = row
        let live: [SuppressingDot] =
            mark?.suppressions.filter { $0.isLive(atSeconds: seconds) } ?? []
        if let write = live.max(by: { $0.time < $1.time }), let since = row.sinceMillis {
            let millis: UInt64 = write.time.wallMillis
            row.latest = (millis, write.source == .imported && millis > since)
        }
        exportRow(row)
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
    /// `pepper` is the fingerprint of the tenant's hashing key, and `ref` is the external ID.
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
