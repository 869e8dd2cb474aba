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
struct FeedQuestion {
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
        count = Int(min(wanted, UInt64(Limits.feedEntriesCount)))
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
            let now = Clock.bootNanoseconds()
            var wait = (question.blockMillis ?? 0) * 1_000_000
            if question.blockMillis == 0 { wait = UInt64.max / 4 }
            begin(
                Follower(
                    tenant: tenant.id,
                    principal: key.principal,
                    form: .entries(count: question.count, isRange: question.isRange),
                    reader: FeedReader(
                        question.start,
                        tenant: tenant.id,
                        stream: nil,
                        nowNanos: now,
                        isOneReply: true
                    ),
                    askedNanos: now,
                    endNanos: now + wait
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
        _ exchange: Exchange,
        _ now: Instant,
        count: Int,
        share: Int,
        isRange: Bool
    ) -> Bool {
        guard let resp = worker.resp, resp.awaits(exchange) else { return true }
        guard let tenant = tenant(of: one) else {
            _ = resp.complete(exchange) { $0.error(RESPDenied.revoked.text) }
            return true
        }
        guard worker.view.mayAllow(now), !followers.isEnding else {
            _ = resp.complete(exchange) { $0.error(RESPDenied.stale.text) }
            return true
        }
        let gathered: FeedReader.Progress?
        do { gathered = try gather(&one, now, count: count, share: share) } catch {
            _ = resp.complete(exchange) { $0.error(RESPDenied.state.text) }
            return true
        }
        guard let progress = gathered else {
            one.isCurrent = false
            return false
        }
        let told: [ToldMark] = one.reply
        one.isCurrent = true
        if told.isEmpty {
            let isTold = if case .end = progress { true } else { false }
            let isLate = now.bootNanos > one.endNanos + Limits.feedArrivalNanos
            guard now.bootNanos >= one.endNanos, isTold || isLate else { return false }
            // A reader behind a large import waits for the state to have it: nothing has come yet.
            guard isTold || one.reader.hasArrived && !isRange else {
                _ = resp.complete(exchange) { $0.error(RESPDenied.stale.text) }
                return true
            }
        }
        let seconds = now.wallMillis / 1_000
        _ = resp.complete(exchange) { replies in
            guard !told.isEmpty || isRange else { return replies.null() }
            if !isRange {
                if replies.version == 3 {
                    replies.map(1)
                } else {
                    replies.array(1)
                    replies.array(2)
                }
                replies.bulk("changes")
            }
            replies.array(told.count)
            for mark in told { replies.entry(ChangeRow(mark, tenant, atSeconds: seconds)) }
        }
        return true
    }

    /// Adds this turn's `share` of entries to a reply; nil if the next turn must add more.
    ///
    /// Redis clients take a reply with fewer than `count` entries for the end of the stream.
    private func gather(_ one: inout Follower, _ now: Instant, count: Int, share: Int) throws
        -> FeedReader.Progress?
    {
        let goal: Int = min(count, one.reply.count + share)
        for _ in 0..<Limits.feedStepsCount where one.reply.count < goal {
            let wasListing: Bool = one.reader.isListing
            var entries: [ToldMark] = []
            let progress: FeedReader.Progress = try one.reader.read(
                followers.feed,
                &worker.view,
                now: now,
                limit: goal - one.reply.count,
                into: &entries
            )
            one.reply += entries
            guard case .more = progress, one.reply.count < count else { return progress }
            // End the reply with the listing, because the changes after it may repeat its records.
            if wasListing, !one.reader.isListing, !one.reply.isEmpty { return progress }
        }
        return nil
    }
}

extension RESPReplies {
    /// An id and its fields; what is null in JSON is an empty text.
    fileprivate mutating func entry(_ row: ChangeRow) {
        array(2)
        bulk(row.cursor)
        let fields = row.fields
        array(fields.count * 2)
        for (name, value) in fields {
            bulk(name)
            switch value {
            case .null: bulk("")
            case .flag(let flag): bulk(flag ? "1" : "0")
            case .text(let text): bulk(text.span)
            }
        }
    }
}
