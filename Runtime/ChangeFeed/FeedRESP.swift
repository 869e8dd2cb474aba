// XREAD and XRANGE: the feed of changes as a Redis stream named `changes`.
//
//     XREAD [COUNT n] [BLOCK ms] STREAMS changes ID    what comes behind an id; `$`: from now on
//     XRANGE changes START + [COUNT n]                 the same at once; `-`: from the start
//
// An id is the cursor that HTTP gives, so a reader may change doors as it changes nodes. Such a
// command is a run of its own: it waits, and nothing behind it is answered before.

import Cluster
import EventLoop
import NodeAPI
package import NodeCatalog
import NodeShared
package import Servers
package import Wire
import WorkerCore

/// What one command asks of the feed.
struct FeedQuestion: Equatable {
    var start = FeedStart.state
    var count = Limits.feedEntriesCount
    /// Milliseconds to wait for a first entry: nil none, 0 as long as it takes.
    var blockMillis: UInt64?
    var isRange = false

    /// Reads the words behind the name; nil for what is no such question.
    init?(_ command: RESPCommand, _ words: [RESPWord], _ bytes: Span<UInt8>) {
        isRange = command.name == .xrange
        var rest = words[...]
        if isRange {
            guard rest.count >= 3, rest.removeFirst().reads("changes", in: bytes),
                let first = rest.popFirst(), rest.popFirst()?.reads("+", in: bytes) == true,
                let start = FeedStart(range: FeedQuestion.text(first, bytes))
            else { return nil }
            self.start = start
            while let option = rest.popFirst() {
                guard option.reads("count", in: bytes), takeCount(rest.popFirst(), bytes) else {
                    return nil
                }
            }
            return
        }
        while let option = rest.popFirst() {
            if option.reads("count", in: bytes) {
                guard takeCount(rest.popFirst(), bytes) else { return nil }
            } else if option.reads("block", in: bytes) {
                guard let millis = FeedQuestion.number(rest.popFirst(), bytes) else { return nil }
                blockMillis = millis
            } else {
                guard option.reads("streams", in: bytes), rest.count == 2,
                    rest.popFirst()?.reads("changes", in: bytes) == true, let id = rest.popFirst(),
                    let start = FeedStart(text: FeedQuestion.text(id, bytes))
                else { return nil }
                self.start = start
                return
            }
        }
        return nil
    }

    private mutating func takeCount(_ word: RESPWord?, _ bytes: Span<UInt8>) -> Bool {
        guard let wanted = FeedQuestion.number(word, bytes), wanted > 0 else { return false }
        count = Int(wanted)
        return true
    }

    private static func text(_ word: RESPWord, _ bytes: Span<UInt8>) -> [UInt8] {
        word.range.map { bytes[$0] }
    }

    private static func number(_ word: RESPWord?, _ bytes: Span<UInt8>) -> UInt64? {
        guard let word, (1...12).contains(word.count) else { return nil }
        return UInt64(String(decoding: text(word, bytes), as: UTF8.self))
    }
}

extension FeedStart {
    /// The start of a range: `-`, `(ID` behind an entry, or `ID` with it.
    fileprivate init?(range text: [UInt8]) {
        if text == [UInt8(ascii: "-")] {
            self = .state
        } else if text.first == UInt8(ascii: "(") {
            self.init(text: Array(text.dropFirst()))
        } else {
            self.init(text: text)
            if case .behind(let cursor) = self { self = .behind(cursor.before) }
        }
    }
}

extension FeedService: RESPFeed {
    /// Begins to answer a run of one such command.
    package func followRESP(
        _ batch: borrowing RESPBatch,
        _ bytes: Span<UInt8>,
        _ tenant: KnownTenant,
        _ key: KnownKey,
        _ exchange: Exchange,
        into replies: inout RESPReplies
    ) -> Disposition {
        let command = batch.commands[0]
        let words = Array(batch.words[command.words])
        do throws(RESPDenied) {
            guard worker.cache == nil else { throw .noFeed }
            guard key.scopes.contains(.changes) else { throw .mayNotFollow }
            guard let question = FeedQuestion(command, words, bytes) else { throw .feed }
            guard hasRoomForFollower(of: tenant.id) else { throw .followers }
            let now: Instant = clock()
            var wait = (question.blockMillis ?? 0) * 1_000_000
            if question.blockMillis == 0 { wait = UInt64.max / 4 }
            begin(
                Follower(
                    tenant: tenant.id,
                    principal: key.principal,
                    form: .entries(question),
                    reader: FeedReader(
                        question.start,
                        tenant: tenant.id,
                        stream: nil,
                        nowNanos: now.bootNanos,
                        feedEnd: worker.view.feedEnd,
                        isOneReply: true
                    ),
                    askedAt: now.running,
                    endAt: now.running + wait,
                    reply: EntriesReply(version: replies.version)
                ),
                for: Caller(door: .resp, exchange: exchange)
            )
            return .later
        } catch {
            replies.error(error.text)
            return .answered
        }
    }

    /// Tells a waiting command what has come; true when it was answered or nobody waits any more.
    func answerEntries(
        _ one: inout Follower,
        _ question: FeedQuestion,
        _ exchange: Exchange,
        _ now: Instant,
        share: Int
    ) -> Bool {
        guard let resp = responder(), resp.awaits(exchange) else { return true }
        if !one.reply.isComplete {
            do throws(RESPDenied) {
                guard try fill(&one, question, now, share: share) else { return false }
                one.reply.complete(isRange: question.isRange)
            } catch { one.reply.fail(error) }
        }
        // A full connection wakes the loop when its client has read.
        one.isCurrent = !one.reply.send(exchange, to: resp)
        return one.reply.isSent
    }

    /// Adds entries to a reply; returns whether the reply is ready.
    ///
    /// Redis clients take an empty reply for the end of the stream, and without BLOCK a short one
    /// too. A node that cannot reach the end therefore returns an error.
    private func fill(_ one: inout Follower, _ question: FeedQuestion, _ now: Instant, share: Int)
        throws(RESPDenied) -> Bool
    {
        guard let tenant = tenant(of: one) else { throw .revoked }
        guard worker.view.mayAllow(now), !followers.isEnding else { throw .stale }
        let blocks: Bool = question.blockMillis != nil
        if one.reply.entriesCount > Limits.feedEntriesCount,
            followers.readers.values.reduce(0, { $0 + $1.reply.byteCount }) > repliesBytesMost
        {
            guard !question.isRange else { throw .feedReplySize }
            return true
        }
        let before: Int = one.reply.entriesCount
        let gathered: FeedReader.Progress?
        do {
            gathered = try gather(&one, tenant, now, count: question.count, share: share)
        } catch { throw .state }
        let count: Int = one.reply.entriesCount
        if count > before { one.stalledAt = nil }
        one.isCurrent = gathered != nil
        guard let progress = gathered else { return false }
        if progress == .more || count >= question.count || blocks && count > 0 { return true }
        guard now.running >= one.endAt else { return false }
        // When the reply became due, on the lease clock; a pause can only make this later.
        let dueNanos: UInt64 =
            now.bootNanos - min(now.bootNanos, now.running.nanos(since: one.endAt))
        let dueEnd: UInt64 = one.dueEnd ?? worker.view.feedEnd
        one.dueEnd = dueEnd
        if progress == .end, followers.feed.through ?? 0 >= dueEnd,
            let asOf = followers.feed.asOfNanos, asOf + Limits.feedArrivalNanos >= dueNanos
        {
            return true
        }
        let since: RunningTime = one.stalledAt ?? now.running
        one.stalledAt = since
        guard now.running > since + Limits.feedArrivalNanos else { return false }
        // Behind a large import, a blocked reader may time out: its cursor still leads to the
        // pending entries. The next `$` would skip them.
        guard blocks, progress == .waits, one.reader.hasArrived, question.start != .end else {
            throw .feedBehind
        }
        return true
    }

    /// Adds this turn's `share` of entries to a reply; nil if the next turn must add more.
    private func gather(
        _ one: inout Follower,
        _ tenant: KnownTenant,
        _ now: Instant,
        count: Int,
        share: Int
    ) throws -> FeedReader.Progress? {
        let goal: Int = min(count, one.reply.entriesCount + share)
        let seconds: UInt64 = now.wallMillis / 1_000
        for _ in 0..<Limits.feedStepsCount where one.reply.entriesCount < goal {
            let wasListing: Bool = one.reader.isListing
            var entries: [ToldMark] = []
            let progress: FeedReader.Progress = try one.reader.read(
                followers.feed,
                &worker.view,
                now: now,
                limit: goal - one.reply.entriesCount,
                into: &entries
            )
            fillInRefs(&entries)
            one.reply.append(entries.map { ChangeRow($0, tenant, atSeconds: seconds) })
            guard case .more = progress, one.reply.entriesCount < count else { return progress }
            // End the reply with the listing, because the changes after it may repeat its records.
            if wasListing, !one.reader.isListing, one.reply.entriesCount > 0 { return progress }
        }
        return nil
    }
}
