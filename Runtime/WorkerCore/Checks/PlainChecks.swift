// The check that a sender makes before each message, read where it lies:
//
//     GET /v1/check?stream=marketing&topic=news&address=ada%40example.com
//     Authorization: Bearer KEY                              a key that this loop has seen before
//
// This path never refuses and never judges by itself. Whatever is not plainly such a question (a
// further name, one in capitals or twice, a malformed address, an unknown topic) is left untouched
// to CheckRoute.swift. Both ask the same view and the same functions, and answer the same bytes.

import Address
import Cluster
import EventLoop
import FunctionKit
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
package import Servers
import Storage
import Suppression
import Token
package import Wire

/// Where the values of a plain question stand in its query string.
struct PlainQuestion: Equatable {
    let stream: Range<Int>
    /// Empty where none is named.
    let topic: Range<Int>
    let address: Range<Int>
    /// Empty where none is named; it has no escapes.
    let tag: Range<Int>

    /// Nil unless the query has only `stream`, `address`, perhaps `topic` and `tag`, once each.
    init?(_ query: Span<UInt8>) {
        var (stream, topic, address): (Range<Int>?, Range<Int>?, Range<Int>?) = (nil, nil, nil)
        var tag: Range<Int>?
        var start: Int = 0
        while start < query.count {
            let end: Int = query.offset(of: UInt8(ascii: "&"), from: start) ?? query.count
            let field: Span<UInt8> = query.extracting(start..<end)
            if stream == nil, field.starts(with: "stream=") {
                stream = (start + 7)..<end
            } else if topic == nil, field.starts(with: "topic=") {
                topic = (start + 6)..<end
            } else if address == nil, field.starts(with: "address=") {
                address = (start + 8)..<end
            } else if tag == nil, field.starts(with: "tag="),
                field.offset(of: UInt8(ascii: "%")) == nil,
                field.offset(of: UInt8(ascii: "+")) == nil
            {
                tag = (start + 4)..<end
            } else {
                return nil
            }
            start = end + 1
        }
        // A plus in front may be a blank (QueryFields.swift).
        guard let stream, let address, !address.isEmpty,
            query[address.lowerBound] != UInt8(ascii: "+")
        else { return nil }
        (self.stream, self.topic, self.address) = (stream, topic ?? 0..<0, address)
        self.tag = tag ?? 0..<0
    }
}

/// What one loop keeps from one plain check to the next.
package struct PlainChecks {
    /// What was asked about last: a sender asks about one list for hours.
    private var last: (tenant: TenantID, place: KnownTenant.Place)?
    private var stream: [UInt8] = []
    private var topic: [UInt8] = []
    /// The tag that was accepted last; a tenant's budget of tags starts again each day.
    var lastTag: (name: [UInt8], hash: TagHash, tenant: TenantID, day: UInt16)?
    /// The node's name as JSON.
    private var node: [UInt8] = []
    private var body: [UInt8] = []

    init(node name: String) { node.appendJSON { $0.string(name) } }

    /// The catalog has changed.
    package mutating func forget() { last = nil }

    /// Stream and topic, as they are spelled; no name has an escape or a plus.
    mutating func place(
        stream: Span<UInt8>,
        topic: Span<UInt8>,
        of tenant: KnownTenant
    ) -> KnownTenant.Place? {
        if let last, last.tenant == tenant.id, constantTimeEqual(self.stream.span, stream),
            constantTimeEqual(self.topic.span, topic)
        {
            return last.place
        }
        let place: KnownTenant.Place
        do { place = try tenant.asked(stream: stream, topic: topic) } catch { return nil }
        last = (tenant.id, place)
        self.stream.removeAll(keepingCapacity: true)
        self.stream.append(atMost: stream.count) { $0.put(stream) }
        self.topic.removeAll(keepingCapacity: true)
        self.topic.append(atMost: topic.count) { $0.put(topic) }
        return place
    }

    /// Answers as `HTTPAnswer.checks` does, of an address that needs no escape in JSON.
    mutating func answer(
        _ verdict: Verdict,
        of address: Span<UInt8>,
        stalenessNanos: UInt64,
        into answer: inout HTTPAnswer
    ) {
        let reason: String? = verdict.reason.map { $0.name ?? "newer" }
        let since: HybridTime? = verdict.since?.raw == 0 ? nil : verdict.since
        let node: [UInt8] = node
        body.removeAll(keepingCapacity: true)
        body.append(atMost: NodeAPI.Limits.jsonAnswerBytes + address.count + node.count) { out in
            out.put(#"{"results":[{"address":""#)
            out.put(address)
            switch verdict.decision {
            case .allow: out.put(#"","decision":"allow","reason":"#)
            case .deny: out.put(#"","decision":"deny","reason":"#)
            case .unknown: out.put(#"","decision":"unknown","reason":"#)
            }
            if let reason {
                out.put("\"")
                out.put(reason.utf8.span)
                out.put(#"","since":"#)
            } else {
                out.put(#"null,"since":"#)
            }
            if let since {
                out.put("\"")
                Timestamp.put(millis: since.wallMillis, into: &out)
                out.put(#""}],"staleness_ms":"#)
            } else {
                out.put(#"null}],"staleness_ms":"#)
            }
            out.put(digitsOf: stalenessNanos / 1_000_000)
            out.put(#","node":"#)
            out.put(node.span)
            out.put("}")
        }
        answer.start(.ok)
        answer.send("application/json", body.span)
    }
}

/// A plain check that has been admitted.
private struct PlainRequest {
    let place: KnownTenant.Place
    let asker: RecognisedKey
    let tagged: TaggedCheck?
    let tagName: [UInt8]?
    let exchange: Exchange
}

extension CheckService {
    /// Serves a plain check; nil, and nothing has happened, for any other request.
    package func plainCheck(
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        keys: [RecognisedKey],
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition? {
        guard head.method == .get, !head.hasBody, head.query.isPresent,
            bytes.extracting(head.path.range).equals("/v1/check")
        else { return nil }
        let query: Span<UInt8> = bytes.extracting(head.query.range)
        guard let question = PlainQuestion(query), let asker = checker(head, bytes, keys),
            let place = plain.place(
                stream: query.extracting(question.stream),
                topic: query.extracting(question.topic),
                of: asker.tenant
            )
        else { return nil }
        let address: Span<UInt8> = query.extracting(question.address)
        let tag: Span<UInt8> = query.extracting(question.tag)
        guard address.offset(of: UInt8(ascii: "%")) != nil else {
            return check(address, tag: tag, at: place, by: asker, exchange, into: &answer)
        }
        guard let decoded = Percent.decode(query, in: question.address, plusIsSpace: false) else {
            return nil
        }
        return check(decoded.span, tag: tag, at: place, by: asker, exchange, into: &answer)
    }

    /// Who asks, where that key was recognised before and may check.
    private func checker(
        _ head: borrowing RequestHead,
        _ bytes: Span<UInt8>,
        _ keys: [RecognisedKey]
    ) -> RecognisedKey? {
        guard head.authorization.isPresent else { return nil }
        let field: Span<UInt8> = bytes.extracting(head.authorization.range)
        guard field.starts(with: "Bearer ") else { return nil }
        let text: Span<UInt8> = field.extracting(droppingFirst: 7)
        for known in keys {
            let kept: [UInt8] = known.text
            guard constantTimeEqual(kept.span, text) else { continue }
            return known.key.scopes.contains(.check) ? known : nil
        }
        return nil
    }

    /// The name and hash of a tag; nil for one that the general route must refuse.
    private func accept(
        _ tag: Span<UInt8>,
        of tenant: KnownTenant,
        day: UInt16
    ) -> (name: [UInt8], hash: TagHash)? {
        if let (name, hash, owner, acceptedDay) = plain.lastTag, owner == tenant.id,
            acceptedDay == day, constantTimeEqual(name.span, tag)
        {
            return (name, hash)
        }
        let name: [UInt8] = copy(tag)
        guard let hash = try? worker.accept(tag: name, of: tenant) else { return nil }
        plain.lastTag = (name, hash, tenant.id, day)
        return (name, hash)
    }

    private func check(
        _ address: Span<UInt8>,
        tag: Span<UInt8>,
        at place: KnownTenant.Place,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) -> Disposition? {
        guard let query = worker.query(address, asker.tenant, at: place) else { return nil }
        worker.view.memory().filter.prefetch(query.person.recipient)
        worker.attribute(to: asker.tenant)
        // Read after the request's last byte: this is the `now` that the lease is held against.
        let asked: Instant = worker.now()
        let hit: CacheHit? = worker.cache?.hit(query, now: asked)
        guard asker.key.refusal(at: asked) == nil else { return nil }
        var tagged: TaggedCheck?
        var tagName: [UInt8]?
        if !tag.isEmpty {
            let day: UInt16 = CountKey.day(ofMillis: asked.wallMillis)
            guard let (name, hash) = accept(tag, of: asker.tenant, day: day) else { return nil }
            tagged = TaggedCheck(tenant: asker.tenant.id, scope: place.scope, tag: hash)
            tagName = name
        }
        let request = PlainRequest(
            place: place,
            asker: asker,
            tagged: tagged,
            tagName: tagName,
            exchange: exchange
        )
        if hit != nil {
            worker.metrics.cacheHits.add()
        } else if worker.cache != nil {
            askUpstream(query, about: copy(address), for: request, now: asked)
            return .later
        }
        return decide(request, about: address, query, hit, now: asked, into: &answer)
    }

    /// Responds to a miss on a cache node once the upstream node has answered.
    private func askUpstream(
        _ query: Query,
        about address: [UInt8],
        for request: PlainRequest,
        now: Instant
    ) {
        worker.cache?.ask(query, now: now) { [unowned self] miss in
            self.resume(request, about: address, after: miss)
        }
    }

    private func resume(_ request: PlainRequest, about address: [UInt8], after miss: CacheMiss) {
        // Rules and tags use the address that the worker has read last, so read it again.
        guard let tenant = worker.catalog.tenant(request.asker.tenant.id), !tenant.isDeleted,
            let query = worker.query(address.span, tenant, at: request.place)
        else {
            return worker.completeHTTP(request.exchange) {
                $0.problem(.unauthorized, detail: "The tenant was deleted.")
            }
        }
        let now: Instant = worker.now()
        // Domain rules may have been enabled meanwhile.
        guard query == miss.query else {
            return askUpstream(query, about: address, for: request, now: now)
        }
        guard let hit = worker.cache?.result(of: miss, now: now) else { return }
        worker.completeHTTP(request.exchange) { answer in
            let text: [UInt8] = address
            // A cache node counts no messages, so this always responds.
            _ = self.decide(request, about: text.span, query, hit, now: now, into: &answer)
        }
    }

    @inline(__always)
    private func decide(
        _ request: PlainRequest,
        about address: Span<UInt8>,
        _ query: Query,
        _ hit: CacheHit?,
        now asked: Instant,
        into answer: inout HTTPAnswer
    ) -> Disposition {
        let (asker, tagged, exchange) = (request.asker, request.tagged, request.exchange)
        let verdict: Verdict = self.verdict(
            query,
            hit?.verdict,
            tag: request.tagName,
            by: asker.sender,
            now: asked
        )
        worker.metrics.checkAnswer.record(nanoseconds: Clock.bootNanoseconds() - asked.bootNanos)
        guard worker.functions.counted.isEmpty else {
            var reply = CheckReply([copy(address)], tagged: tagged)
            reply.logged = LoggedCheck(exchange: exchange)
            let provider: MailProvider = worker.scratch.provider
            reply.append(
                HashedAddresses(queries: [query], providers: [provider], tenant: asker.tenant)
            )
            let later = CountedChecks.Answer.http(exchange, reply, [(verdict, true)])
            count(
                worker.functions.takeCounted(),
                of: [query],
                asker.tenant,
                message: nil,
                later
            )
            return .later
        }
        if let tagged, verdict.decision == .allow {
            let day: UInt16 = CountKey.day(ofMillis: asked.wallMillis)
            let label: CountLabel = worker.labelOfLastAddress(tagged.tag)
            worker.counts.allowed(1, of: tagged.tenant, day: day, tagged.scope, label)
        }
        var counts: DecisionCounts = DecisionCounts()
        counts.add(verdict.decision)
        worker.metrics.count(counts)
        if verdict.isLogged, worker.decisionLog != nil {
            worker.log([(verdict, true)], of: LoggedCheck(exchange: exchange)) { _ in query }
        }
        let staleness: UInt64? =
            if let hit { hit.stalenessNanos } else { worker.view.stalenessNanos(now: asked) }
        if verdict.decision == .unknown { answer.failure = .unavailable }
        if let staleness, verdict.ruleCause == 0, address.isPlainInJSON {
            plain.answer(verdict, of: address, stalenessNanos: staleness, into: &answer)
        } else {
            let (causes, node): (RuleCauses, String) = (worker.functions.causes, worker.config.name)
            answer.checks([copy(address)], [(verdict, true)], causes, staleness, node: node)
        }
        return .answered
    }

    private func copy(_ bytes: Span<UInt8>) -> [UInt8] {
        unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) }
    }
}
