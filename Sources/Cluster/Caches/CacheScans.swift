// In a scan, a cache node asks an upstream node to decide a batch of checks.
//
// Requests wait in a queue and leave in batches, with a limit (the window) on the checks in flight.
// Tenants take turns to fill a batch. A batch that is late or undecided is sent once more, to the
// other upstream node if there is one.
//
// A verdict serves only the request that was waiting when the scan was sent, and is then dropped. A
// scan therefore needs no cache entry, subscription or notification. Its verdicts reflect the
// writes that were durable at the time of sending minus the age of the upstream node's lease.
//
// The window keeps the connection and the upstream node from being flooded. Queued checks do not
// time out while answers keep arriving, so high load delays verdicts but does not turn them into
// `unknown`.

import Suppression

/// What upstream nodes have decided for one request.
public struct ScanResult: Equatable, Sendable {
    /// All queries of the request; nil for a malformed address.
    let queries: [Query?]
    /// The indices in `queries` of the checks for the upstream node to decide, in ascending order.
    let positions: [Int]
    /// One verdict for each of `positions`.
    fileprivate(set) var verdicts: VerdictList
    /// The `allow` verdicts reflect every write that was durable at this time, on this node's
    /// clock.
    fileprivate(set) var asOfNanos: UInt64?
    /// Whether every batch was answered by an upstream node that was known to be up to date.
    fileprivate(set) var isProved: Bool = true
}

/// The scans that are waiting or in flight.
struct Scans: Sendable {
    fileprivate struct Request: Sendable {
        var result: ScanResult
        let wantsReasons: Bool
        /// The number of this request's queries that have been put into batches so far.
        var sentCount: Int = 0
        var batchesCount: Int = 0
    }

    fileprivate struct Question: Sendable {
        let number: UInt64
        let link: CacheLink
        let sentNanos: UInt64
        let sentAt: RunningTime
    }

    /// The queries of one message, which may belong to several requests.
    fileprivate struct Batch: Sendable {
        let scan: Scan
        /// The requests in this batch, in order, each with the range of its queries that the batch
        /// contains.
        let parts: [(ticket: Ticket, range: Range<Int>)]
        let startedAt: RunningTime
        var questions: [Question] = []
        var isRepeated: Bool = false
        var isProved: Bool = false

        var hashesCount: Int { scan.queries.count * (scan.queries[0].hasDomain ? 2 : 1) }
    }

    fileprivate var requests: [Ticket: Request] = [:]
    /// The requests that have queries left to send.
    fileprivate var queue: [(ticket: Ticket, tenant: TenantID?)] = []
    fileprivate var batches: [Batch] = []
    fileprivate var flyingCount: Int = 0
    fileprivate var answeredAt: RunningTime = .distantPast
    /// The number of recipients that wait for a verdict.
    fileprivate(set) var waitingCount: Int = 0

    mutating func add(
        _ ticket: Ticket,
        _ queries: [Query?],
        _ positions: [Int],
        wantsReasons: Bool
    ) {
        precondition(!positions.isEmpty)
        let verdicts: VerdictList = VerdictList(Array(repeating: .unknown, count: positions.count))
        let result: ScanResult = ScanResult(
            queries: queries,
            positions: positions,
            verdicts: verdicts
        )
        requests[ticket] = Request(result: result, wantsReasons: wantsReasons)
        queue.append((ticket, queries[positions[0]]?.person.tenant))
        waitingCount += positions.count
    }

    /// Forgets the scans in flight on one connection (on all if `link` is nil), so that their
    /// answers are ignored.
    mutating func dropQuestions(over link: CacheLink? = nil) {
        for at in batches.indices {
            batches[at].questions.removeAll { link == nil || $0.link == link }
        }
    }

    /// Fills a batch from the front of the queue; a request that fits only partly moves to the back
    /// with its remaining queries.
    ///
    /// The first request's tenant goes first with all its requests, and last in the next batch.
    fileprivate mutating func addBatch(ofAtMost limit: Int, now: RunningTime) -> Bool {
        guard let first = queue.first, let wantsReasons = requests[first.ticket]?.wantsReasons
        else { return false }
        moveToBack { $0 != first.tenant }
        defer { moveToBack { $0 == first.tenant } }
        var queries: [Query] = []
        var parts: [(ticket: Ticket, range: Range<Int>)] = []
        while queries.count < limit, let (ticket, tenant) = queue.first,
            var request = requests[ticket], request.wantsReasons == wantsReasons
        {
            let (all, positions) = (request.result.queries, request.result.positions)
            let end: Int = min(positions.count, request.sentCount + limit - queries.count)
            queries.reserveCapacity(queries.count + end - request.sentCount)
            for at in request.sentCount..<end {
                guard let query = all[positions[at]] else { preconditionFailure("it was missed") }
                queries.append(query)
            }
            parts.append((ticket, request.sentCount..<end))
            request.sentCount = end
            request.batchesCount += 1
            requests[ticket] = request
            queue.removeFirst()
            if end < positions.count { queue.append((ticket, tenant)) }
        }
        let scan: Scan = Scan(queries: queries, wantsReasons: wantsReasons)
        let batch: Batch = Batch(scan: scan, parts: parts, startedAt: now)
        flyingCount += batch.hashesCount
        batches.append(batch)
        return true
    }

    private mutating func moveToBack(where moves: (TenantID?) -> Bool) {
        guard queue.count > 1 else { return }
        queue = queue.filter { !moves($0.tenant) } + queue.filter { moves($0.tenant) }
    }

    /// Merges an upstream node's verdicts into the results; if their freshness is unknown
    /// (`asOfNanos` is nil), only denials are used.
    ///
    /// - Returns: whether some queries of the batch are still undecided.
    fileprivate mutating func merge(
        _ verdicts: VerdictList,
        into at: Int,
        asOfNanos: UInt64?
    ) -> Bool {
        var isOpen: Bool = false
        var next: Int = 0
        let hasReasons: Bool = !verdicts.reasons.isEmpty
        for (ticket, range) in batches[at].parts {
            // Take the request out of the dictionary, so that changing its verdicts does not
            // trigger a copy-on-write.
            guard var request = requests.removeValue(forKey: ticket) else {
                preconditionFailure("a request outlives its batches")
            }
            for position in range {
                let said: Decision = verdicts.decisions[next]
                if said == .deny, hasReasons {
                    request.result.verdicts[position] = verdicts[next]
                } else if said == .deny {
                    request.result.verdicts.set(.deny, at: position)
                } else if request.result.verdicts.decisions[position] == .unknown {
                    if said == .allow, asOfNanos != nil {
                        request.result.verdicts.set(.allow, at: position)
                    } else {
                        isOpen = true
                    }
                }
                next += 1
            }
            if let asOfNanos {
                request.result.asOfNanos = min(request.result.asOfNanos ?? .max, asOfNanos)
            }
            requests[ticket] = request
        }
        if asOfNanos != nil { batches[at].isProved = true }
        return isOpen
    }

    /// Ends a batch; its undecided checks stay `unknown`.
    fileprivate mutating func finish(_ at: Int, _ effects: inout [CacheEffect]) {
        let batch: Batch = batches.remove(at: at)
        flyingCount -= batch.hashesCount
        for (ticket, _) in batch.parts {
            requests[ticket]?.batchesCount -= 1
            if !batch.isProved { requests[ticket]?.result.isProved = false }
            reportIfDone(ticket, &effects)
        }
    }

    /// Gives up on the queries that have not been sent yet; their verdicts stay `unknown`.
    fileprivate mutating func abandonQueue(_ effects: inout [CacheEffect]) {
        for (ticket, _) in queue {
            guard let count = requests[ticket]?.result.positions.count else { continue }
            requests[ticket]?.sentCount = count
            requests[ticket]?.result.isProved = false
            reportIfDone(ticket, &effects)
        }
        queue = []
    }

    private mutating func reportIfDone(_ ticket: Ticket, _ effects: inout [CacheEffect]) {
        guard let request = requests[ticket], request.batchesCount == 0,
            request.sentCount == request.result.positions.count
        else { return }
        requests[ticket] = nil
        waitingCount -= request.sentCount
        effects.append(.scanned(ticket, request.result))
    }
}

extension Cache {
    /// The number of recipients whose scan is waiting or in flight.
    public var scanningCount: Int { scans.waitingCount }

    /// Sends queued checks upstream until the limit on checks in flight is reached, and resends the
    /// batches whose connection has closed.
    mutating func sendScans(_ now: UInt64, _ effects: inout [CacheEffect]) {
        guard !scans.requests.isEmpty else { return }
        guard let link = best(now)?.link else {
            while !scans.batches.isEmpty { scans.finish(scans.batches.count - 1, &effects) }
            return scans.abandonQueue(&effects)
        }
        while scans.flyingCount < bounds.scanWindowCount,
            scans.addBatch(ofAtMost: bounds.scanQueriesCount, now: runningTime)
        {}
        for at in scans.batches.indices where scans.batches[at].questions.isEmpty {
            send(batch: at, over: link, now, &effects)
        }
    }

    /// Resends a batch once if its answer is slow, and gives up on batches that have timed out.
    mutating func reviewScans(_ now: UInt64, _ effects: inout [CacheEffect]) {
        for at in scans.batches.indices.reversed() {
            let age: UInt64 = runningTime.nanos(since: scans.batches[at].startedAt)
            if age > bounds.lookupNanos {
                if scans.answeredAt <= scans.batches[at].startedAt {
                    scans.abandonQueue(&effects)
                }
                scans.finish(at, &effects)
            } else if !scans.batches[at].isRepeated,
                let first = scans.batches[at].questions.first?.link,
                age > roundTripNanos(over: first) + bounds.scanRepeatNanos
            {
                // If there is no other upstream node, ask the same one again: a full connection
                // buffer may have dropped the request or its answer.
                scans.batches[at].isRepeated = true
                send(batch: at, over: best(except: first, now)?.link ?? first, now, &effects)
            }
        }
    }

    /// Handles an upstream node's verdicts for a batch; `linkAt` is the index of the connection.
    mutating func scanned(
        _ answer: ScanAnswer,
        _ linkAt: Int,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        let link: CacheLink = links[linkAt].link
        func isMeant(_ question: Scans.Question) -> Bool {
            question.number == answer.number && question.link == link
        }
        guard let at = scans.batches.firstIndex(where: { $0.questions.contains(where: isMeant) }),
            let question = scans.batches[at].questions.first(where: isMeant)
        else { return }
        guard answer.verdicts.decisions.count == scans.batches[at].scan.queries.count else {
            return effects.append(.end(link))
        }
        var sent: UInt64 = question.sentNanos
        guard compareClocks(answer.bootNanos, sentNanos: sent, linkAt, now) else { return }
        var staleness = prove(answer.stalenessNanos, answer.bootNanos, since: sent, linkAt, now)
        links[linkAt].stalenessNanos = staleness
        if bugs.has(.scanCountedFromArrival) { sent = now }
        if bugs.has(.scanStalenessLeftOut) { staleness = 0 }
        var asOf: UInt64? = isGateOpen ? staleness.map { sent - min(sent, $0) } : nil
        if let moment = asOf, now > moment + bounds.stalenessNanos { asOf = nil }
        scans.answeredAt = runningTime
        guard scans.merge(answer.verdicts, into: at, asOfNanos: asOf) else {
            return scans.finish(at, &effects)
        }
        let times: (nanos: UInt64, at: RunningTime) = (question.sentNanos, question.sentAt)
        if asOf == nil, isSpoiledByClock(answer.stalenessNanos, sent: times, linkAt, now) {
            // The question counts as unanswered, so `reviewScans` repeats it.
            return scans.batches[at].isRepeated = false
        }
        scans.batches[at].questions.removeAll(where: isMeant)
        if !scans.batches[at].isRepeated, let other = best(except: link, now) {
            scans.batches[at].isRepeated = true
            send(batch: at, over: other.link, now, &effects)
        }
        if scans.batches[at].questions.isEmpty { scans.finish(at, &effects) }
    }

    /// Sends a scan with a new number and time, even if it repeats an earlier scan.
    private mutating func send(
        batch at: Int,
        over link: CacheLink,
        _ now: UInt64,
        _ effects: inout [CacheEffect]
    ) {
        questionsCount += 1
        let question = Scans.Question(
            number: questionsCount,
            link: link,
            sentNanos: now,
            sentAt: runningTime
        )
        scans.batches[at].questions.append(question)
        asks(link, at: now)
        effects.append(.send(link, .scan(number: questionsCount, scans.batches[at].scan)))
    }
}
