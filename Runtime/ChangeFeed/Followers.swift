// GET /v1/changes: a tenant's marks as they change, as lines of JSON or as server-sent events.
// GET /v1/changes/all is the same for all tenants, with `tenant` after `cursor`.
//
//     {"cursor":"L-N","person":"00..ff","ref":null,"stream":"marketing","topic":"*",
//      "reason":"unsubscribe","suppressed":true,"since":"...","until":null,"source":"one-click"}
//
// An answer as lines ends after `wait`, or at some thousand of them, with the place and the age of
// what it said: {"cursor":"L-N","staleness_ms":214}. Events go on until the reader leaves, and
// every second one of the type `fresh` says the same. Without a valid lease both end: the reader
// goes to another node. A node that is behind by more than the staleness bound returns 503, or
// breaks off a response that has begun, because clients stay with a node whose responses end well.
//
// A reader costs its place and what it has not taken of its last piece. One that is slow gets no
// piece until it has; nobody waits for it.

import Cluster
import EventLoop
package import NodeAPI
package import NodeCatalog
import NodeConfig
package import NodeShared
import Records
package import Servers
import Storage
import Suppression
package import Wire
package import WorkerCore

/// One answer that follows the feed.
package struct Follower {
    enum Form: Equatable {
        /// A line of JSON for each mark, and an end.
        case lines
        /// Server-sent events.
        case events
        /// The one reply to a command of RESP.
        case entries(FeedQuestion)
    }

    /// `everybody` for a reader of all tenants.
    let tenant: TenantID
    /// The key that it came with, which may be revoked meanwhile.
    package let principal: UInt64
    let form: Form
    var reader: FeedReader
    let askedAt: RunningTime
    /// When an answer as lines ends, once everything was told.
    let endAt: RunningTime
    var linesLeft = Limits.feedLinesCount
    var includesAddresses: Bool = false
    package var hasBegun = false
    /// For its client to read.
    package var isWaiting = false
    /// There was nothing more to tell.
    var isCurrent = false
    var freshNanos: UInt64 = 0
    /// The entries that a RESP reply has so far.
    var reply: EntriesReply = EntriesReply(version: 2)
    /// Since when a reply has waited for the node to catch up.
    var stalledAt: RunningTime?
    /// Where the node's feed ended when that reply became due.
    var dueEnd: UInt64?
    var renewal: RenewalWait = RenewalWait()
    /// When a reader of all tenants first met a record of each tenant that the node does not know.
    var unknownSinceNanos: [TenantID: UInt64] = [:]

    var isEvents: Bool { form == .events }

    /// Whether an answer as lines ends here.
    ///
    /// While there is more to tell, only where another node would go on further than it began:
    /// whoever asks one node after the other would hear the same for ever.
    func isOver(after progress: FeedReader.Progress, isAhead: Bool, now: RunningTime) -> Bool {
        if linesLeft <= 0, isAhead { return true }
        guard now >= endAt else { return false }
        let isLate = now > endAt + Limits.feedArrivalNanos
        return switch progress {
        case .end: true
        case .waits: isLate
        case .more: isLate && isAhead
        }
    }
}

/// Everybody who follows the feed on one loop.
package struct Followers {
    private(set) var feed = LoopFeed()
    package var readers: [Caller: Follower] = [:]
    /// The node ends.
    package var isEnding = false
    /// The node loop sends news.
    fileprivate var isFed = false
    /// When the last reader was here.
    fileprivate var lastNanos: UInt64 = 0
    fileprivate var told: [ToldMark] = []
    /// Something has come since everybody was looked at.
    private var isNews = false
    private var lookedNanos: UInt64 = 0

    package mutating func take(_ news: FeedNews) {
        feed.take(news)
        isNews = true
    }

    /// Whether also those are looked at who were told everything: in most turns nothing has come.
    fileprivate mutating func isDue(nowNanos: UInt64) -> Bool {
        guard isNews || nowNanos >= lookedNanos + Limits.feedLookNanos else { return false }
        isNews = false
        lookedNanos = nowNanos
        return true
    }

    /// Lets go what the state has by now.
    fileprivate mutating func trim(through watermark: UInt64) { feed.trim(through: watermark) }

    /// Nobody was here for long.
    fileprivate mutating func rest() {
        isFed = false
        feed = LoopFeed()
    }
}

extension RequestHead {
    /// Whether the client asked for server-sent events.
    package func wantsEvents(in bytes: Span<UInt8>) -> Bool {
        values(of: "accept", in: bytes).contains { value in
            value.split(separator: UInt8(ascii: ",")).contains { type in
                let name = type.drop { $0 == 0x20 }.prefix { $0 != UInt8(ascii: ";") && $0 != 0x20 }
                return name.map(\.lowercasedASCII) == Array("text/event-stream".utf8)
            }
        }
    }
}

/// Serves the change feed to the HTTP and RESP clients of one worker thread.
package final class FeedService {
    let worker: WorkerContext
    package var followers = Followers()
    /// Tests replace the clocks, the connections and the memory limit.
    var clock: () -> Instant
    var responder: () -> (any RESPResponder)?
    var repliesBytesMost: Int = Limits.feedRepliesBytes

    package init(worker: WorkerContext) {
        self.worker = worker
        clock = { worker.now() }
        responder = { worker.resp }
    }

    /// Begins an answer that follows the feed; `asker` is nil for a feed key, which has no tenant.
    package func follow(
        _ call: Call,
        with key: KnownKey,
        by asker: RecognisedKey?,
        _ exchange: Exchange,
        _ isEvents: Bool,
        _ lastEvent: [UInt8]?,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        try worker.needMarks()
        guard hasRoomForFollower(of: key.tenant) else {
            answer.unavailable(
                "This worker thread has too many change feed readers. Try another node."
            )
            return .answered
        }
        let name = call.parameter("stream") ?? []
        var scope: Scope = Scope.tenant
        if !name.isEmpty {
            guard let asker else {
                throw Refused(.badRequest, "The feed of all tenants has no `stream` filter.")
            }
            scope = try worker.resolveWide(asker.tenant, stream: name, topic: [UInt8(ascii: "*")])
        }
        let place = lastEvent.flatMap { $0.isEmpty ? nil : $0 } ?? call.parameter("after") ?? []
        let own: FeedStart? = FeedStart(text: place)
        let all: FeedStart? = AllTenantsCursor.start(
            Array(place.prefix { $0 != FeedStart.sealMark })
        )
        guard let start = asker == nil ? all : own else {
            throw Refused(
                .badRequest,
                own == nil && all == nil || place.first == FeedStart.sealMark
                    ? "`after` is not a valid cursor. Send the last cursor you received, unchanged."
                    : "`after` is a cursor of another feed. A tenant's feed and the feed of all "
                        + "tenants do not share cursors."
            )
        }
        guard let wait = seconds(call.parameter("wait") ?? []) else {
            throw Refused(
                .badRequest,
                "`wait` must be 0s to \(Limits.feedWaitSeconds)s, such as `30s`."
            )
        }
        let refs: [UInt8]? = call.parameter("refs")
        guard refs == nil || refs == Array("recipient".utf8) else {
            throw Refused(.badRequest, "`refs` must be `recipient`.")
        }
        let seal = place.drop { $0 != FeedStart.sealMark }
        if !seal.isEmpty, !seal.elementsEqual(followers.feed.seal.utf8) {
            _ = worker.node.post(.sealedCursor(Array(seal.prefix(Limits.cursorSealBytes))))
        }
        let now: Instant = clock()
        var follower = Follower(
            tenant: key.tenant,
            principal: key.principal,
            form: isEvents ? .events : .lines,
            reader: FeedReader(
                start,
                tenant: asker?.tenant.id,
                stream: scope.stream == .any ? nil : scope.stream,
                nowNanos: now.bootNanos,
                feedEnd: worker.view.feedEnd
            ),
            askedAt: now.running,
            endAt: now.running + wait * 1_000_000_000
        )
        let includes: Inclusions = try call.inclusions(for: asker)
        if includes.addresses { try worker.requireLeaseForAddresses() }
        follower.reader.includesExceptions = includes.exceptions
        follower.includesAddresses = includes.addresses
        begin(follower, for: Caller(door: .http, exchange: exchange))
        return .later
    }

    /// Whether one more may follow for a tenant.
    func hasRoomForFollower(of tenant: TenantID) -> Bool {
        let takers = followers.readers.values.map(\.tenant)
        return TenantPlaces(count: Limits.followersCount).hasRoom(for: tenant, takers: takers)
    }

    /// Has somebody told from the next turn on.
    func begin(_ follower: Follower, for caller: Caller) {
        followers.readers[caller] = follower
        beginFollowing()
    }

    /// Has the node loop send news, if it does not.
    func beginFollowing() {
        guard !followers.isFed else { return }
        followers.isFed = worker.node.post(.follow(loop: worker.index, true))
    }

    /// Tells everybody a piece; true if somebody can be told more at once.
    package func tellFollowers() -> Bool {
        guard followers.isFed || !followers.readers.isEmpty else { return false }
        let now = clock()
        // Also while nobody is here: news go on for a minute.
        if followers.feed.isLong {
            do { followers.trim(through: try worker.view.watermark()) } catch {
                worker.view.vouch(.void)
            }
        }
        guard !followers.readers.isEmpty else {
            // Whoever asks again and again finds the news of the time between.
            if now.bootNanos > followers.lastNanos + Limits.feedIdleNanos,
                worker.node.post(.follow(loop: worker.index, false))
            {
                followers.rest()
            }
            return false
        }
        followers.lastNanos = now.bootNanos
        beginFollowing()
        let isDue = followers.isDue(nowNanos: now.bootNanos)
        let share = max(Limits.feedTurnCount / followers.readers.count, 16)
        var goesOn = false
        for caller in Array(followers.readers.keys) {
            guard var one = followers.readers[caller], !one.isWaiting,
                isDue || !one.isCurrent || one.reply.isComplete
            else { continue }
            let boundNanos: UInt64 = worker.config.stalenessBoundNanos
            if one.renewal.isPending(worker.view.lease, boundNanos: boundNanos, now: now),
                !one.reply.isComplete, !followers.isEnding
            {
                continue
            }
            let isOver =
                if case .entries(let question) = one.form {
                    answerEntries(&one, question, caller.exchange, now, share: share)
                } else {
                    tell(&one, caller.exchange, now, share)
                }
            // Sending may have ended the connection, and the reader with it.
            guard followers.readers[caller] != nil else { continue }
            followers.readers[caller] = isOver ? nil : one
            if !isOver, !one.isWaiting, !one.isCurrent { goesOn = true }
        }
        return goesOn
    }

    /// The tenant of somebody who follows; nil once it is deleted, or the key may not follow any
    /// more.
    func tenant(of one: Follower) -> KnownTenant? {
        guard let key = worker.unexpiredKey(one.principal), key.scopes.contains(.changes),
            let tenant = worker.catalog.tenant(one.tenant), !tenant.isDeleted
        else { return nil }
        return tenant
    }

    /// Gives each entry without an external ID one from the recipient's other records.
    func fillInRefs(_ told: inout [ToldMark]) {
        for at in told.indices {
            // If another record is unreadable, the entry is still sent.
            told[at] = (try? told[at].withRecipientsRef(followers.feed, &worker.view)) ?? told[at]
        }
    }

    /// Tells one of them a piece; true when its answer is over.
    private func tell(
        _ one: inout Follower,
        _ exchange: Exchange,
        _ now: Instant,
        _ share: Int
    ) -> Bool {
        let tenant: KnownTenant? = self.tenant(of: one)
        guard tenant != nil || mayReadAllTenants(one) else {
            worker.abortHTTP(exchange, hasBegun: one.hasBegun)
            return true
        }
        let isFresh = worker.view.mayAllow(now) && !followers.isEnding
        var told: [ToldMark] = []
        swap(&told, &followers.told)
        defer { swap(&told, &followers.told) }
        told.removeAll(keepingCapacity: true)
        var progress = FeedReader.Progress.waits
        var isBehind: Bool = false
        var addresses: [[UInt8]?] = []
        if isFresh {
            do {
                let before: FeedReader = one.reader
                progress = try one.reader.read(
                    followers.feed,
                    &worker.view,
                    now: now,
                    limit: share,
                    into: &told
                )
                if tenant == nil, !prepareForAllTenants(&told, &one, now) {
                    (one.reader, progress) = (before, .waits)
                    told.removeAll()
                }
                isBehind = try followers.feed.isBehind(
                    after: progress,
                    &worker.view,
                    boundNanos: worker.config.stalenessBoundNanos,
                    now: now
                )
                if one.includesAddresses, let tenant {
                    if !told.isEmpty { try worker.requireLeaseForAddresses() }
                    addresses = try told.map {
                        try worker.storedAddress(of: $0.key.person, tenant, feed: followers.feed)
                    }
                }
            } catch {
                worker.abortHTTP(exchange, hasBegun: one.hasBegun)
                return true
            }
        }
        fillInRefs(&told)
        if case .more = progress { one.isCurrent = false } else { one.isCurrent = true }
        one.stalledAt = isBehind && one.isCurrent ? one.stalledAt ?? now.running : nil
        let isStuck: Bool = one.stalledAt.map { now.running > $0 + Limits.feedArrivalNanos } == true
        if isStuck, one.hasBegun {
            worker.abortHTTP(exchange, hasBegun: true)
            return true
        }
        let mayBegin: Bool = one.reader.hasArrived && isFresh && !(isBehind && told.isEmpty)
        guard one.hasBegun || mayBegin else {
            let isLate: Bool = now.running > max(one.askedAt + Limits.feedArrivalNanos, one.endAt)
            guard !isFresh || isStuck || isLate && !one.reader.hasArrived else { return false }
            worker.completeHTTP(exchange) {
                $0.unavailable(
                    "This node cannot confirm that its data is up to date. Try another node."
                )
            }
            return true
        }
        var bytes: [UInt8] = []
        if !one.hasBegun {
            one.hasBegun = true
            worker.beginHTTP(exchange) {
                $0.start(.ok)
                $0.field("Cache-Control", "no-store")
                $0.openStream(one.isEvents ? "text/event-stream" : "application/x-ndjson")
            }
        }
        let seconds = now.wallMillis / 1_000
        for (at, mark) in told.enumerated() {
            // An exception that cannot be judged is told as inactive, which suppresses.
            let isActive = try? worker.view.isActiveException(
                mark.key,
                mark.mark,
                atSeconds: seconds
            )
            var row: ChangeRow =
                tenant == nil
                ? rowForAllTenants(mark, atSeconds: seconds, isActive: isActive == true)
                : ChangeRow(mark, tenant, atSeconds: seconds, isActive: isActive == true)
            if one.includesAddresses { row.add(address: addresses[at]) }
            if one.isEvents { bytes.append(event: nil, id: row.cursor) }
            bytes.append(row)
            if one.isEvents { bytes.append(0x0A) }
        }
        one.linesLeft -= told.count
        var isOver = !isFresh
        if !one.isEvents, !isOver, one.stalledAt == nil {
            isOver = one.isOver(
                after: progress,
                isAhead: one.reader.isAhead,
                now: now.running
            )
        }
        let isDue = one.isEvents && now.bootNanos >= one.freshNanos + Limits.feedFreshNanos
        if isOver || isDue, let cursor = one.reader.cursor {
            one.freshNanos = now.bootNanos
            let place: String =
                tenant == nil
                ? AllTenantsCursor.text(cursor, listing: one.reader.listedTenant) : cursor.text
            let text = place + followers.feed.seal
            if one.isEvents { bytes.append(event: "fresh", id: text) }
            let staleness = followers.feed.stalenessNanos(after: progress, now: now)
            bytes.append(cursor: text, stalenessNanos: staleness)
            if one.isEvents { bytes.append(0x0A) }
        }
        if !bytes.isEmpty, !worker.sendHTTP(exchange, bytes.span) { one.isWaiting = true }
        if isOver { worker.finishHTTP(exchange) }
        return isOver
    }
}

extension FeedStart {
    /// Stands between a cursor and its seal.
    fileprivate static let sealMark = UInt8(ascii: ".")

    /// Reads `after`; nil for what is no cursor.
    init?(text: [UInt8]) {
        if text.isEmpty || text == Array("0".utf8) || text == Array("0-0".utf8) {
            self = .state
        } else if text == Array("$".utf8) {
            self = .end
        } else if let cursor = FeedCursor(text: Array(text.prefix { $0 != FeedStart.sealMark })) {
            self = .behind(cursor)
        } else {
            return nil
        }
    }
}

extension [UInt8] {
    /// Appends the head of a server-sent event.
    fileprivate mutating func append(event: String?, id: String) {
        if let event { append(contentsOf: "event: \(event)\n".utf8) }
        append(contentsOf: "id: \(id)\ndata: ".utf8)
    }

    /// Appends a mark and its LF.
    fileprivate mutating func append(_ row: ChangeRow) {
        appendJSON { json in
            json.beginObject()
            json.field("cursor", row.cursor)
            for (name, value) in row.fields {
                json.key(name)
                switch value {
                case .null: json.null()
                case .flag(let flag): json.bool(flag)
                case .text(let text): json.string(text.span)
                }
            }
            json.endObject()
        }
        append(0x0A)
    }

    /// Appends where a reader is, how old what it knows is, and a LF.
    fileprivate mutating func append(cursor: String, stalenessNanos: UInt64?) {
        appendJSON { json in
            json.beginObject()
            json.field("cursor", cursor)
            json.key("staleness_ms")
            if let stalenessNanos { json.integer(stalenessNanos / 1_000_000) } else { json.null() }
            json.endObject()
        }
        append(0x0A)
    }
}

/// Reads `30s` or `30`; nil for anything else, and for too long.
private func seconds(_ text: [UInt8]) -> UInt64? {
    if text.isEmpty { return 0 }
    let digits = text.last == UInt8(ascii: "s") ? text.dropLast() : text[...]
    guard (1...4).contains(digits.count) else { return nil }
    var value: UInt64 = 0
    for digit in digits {
        guard (0x30...0x39).contains(digit) else { return nil }
        value = value * 10 + UInt64(digit - 0x30)
    }
    return value <= Limits.feedWaitSeconds ? value : nil
}
