// Several nodes as if they were one, for Swift programs that send mail.
//
//     let quell = try Quell(nodes: ["http://n1:8100", "http://n2:8100"], key: "qk_...")
//     for answer in quell.check(addresses, stream: "marketing", topic: "news") {
//         switch answer.next {
//         case .send: ...
//         case .drop: ...
//         case .keep: ...        // ask again later
//         }
//     }
//
// Each call blocks its thread and has a twin with `async`, whose work is done on a thread of its
// own: those of the tasks are few, and so are Dispatch's. A check never throws: whatever a node or
// a network does, each address gets an answer, and what nobody could say is `.keep`.

internal import Client
internal import Foundation
internal import Synchronization

/// An unsubscribe link, and the headers for the message to one address.
public struct MessageLink: Sendable {
    /// Whom the message goes to.
    public let address: String
    /// What a person opens.
    public let url: String
    /// `List-Unsubscribe` and `List-Unsubscribe-Post`; with a mail domain, further ones.
    public let headers: [(name: String, value: String)]
    /// The envelope sender, which receives bounces; nil without a mail domain.
    public let returnPath: String?

    /// The address without a display name, for `RCPT TO`.
    public var envelopeAddress: String { bareAddress(address) }
}

/// Asks the nodes of a cluster.
public final class Quell: Sendable {
    private let order: NodeOrder
    private let key: String
    private let deadline: Duration
    private let hedgeAfter: Duration
    private let freshFor: Duration
    private let kept: KeptAllows?

    /// Names the nodes; the first call connects.
    ///
    /// - Parameters:
    ///   - nodes: `https://HOST:PORT` or `http://HOST:PORT` of each public listener.
    ///   - key: an API key with the scopes `check`, `link`, `suppress`, `consent` and `changes`,
    ///     as used.
    ///   - deadline: for a whole call; of a long list, for each 10,000 addresses.
    ///   - hedgeAfter: without an answer for so long, the next node is asked as well.
    ///   - freshFor: how long an answer may say that a message may be sent; a minute at most.
    ///   - cache: keeps allows in this process until a node takes them back.
    ///   - tls: a private certificate authority or a client certificate, also for the cache.
    /// - Throws: `QuellError` for what is no address, no key or no usable TLS file.
    public init(
        nodes: [String],
        key: String,
        deadline: Duration = .seconds(5),
        hedgeAfter: Duration = .milliseconds(250),
        freshFor: Duration = .seconds(60),
        cache: Cache? = nil,
        tls: TLS = TLS()
    ) throws(QuellError) {
        guard !nodes.isEmpty else { throw QuellError(["no node is named"]) }
        do throws(ClientError) {
            for node in nodes { _ = try QuellClient(address: node, key: key) }
            try tls.files.check()
        } catch { throw QuellError(["\(error)"]) }
        order = NodeOrder(nodes, tls: tls.files)
        self.key = key
        self.deadline = deadline
        self.hedgeAfter = hedgeAfter
        self.freshFor = min(freshFor, .seconds(60))
        kept = try cache.map { cache throws(QuellError) in
            try KeptAllows(cache, key: key, freshFor: freshFor, tls: tls.files)
        }
    }

    /// How many answers came from the cache.
    public var cacheHits: Int {
        guard let kept else { return 0 }
        return kept.hits.load(ordering: .relaxed)
    }

    /// Asks whether these people may get this message now.
    ///
    /// - Parameters:
    ///   - addresses: any number, bare or as `Ann Lee <ann@example.com>`.
    ///   - stream: of the message.
    ///   - topic: of the stream; `*` asks about any mail of it.
    ///   - message: your name for it, where a function counts messages: asked again it counts once.
    ///   - tag: the campaign under which allows are counted.
    ///   - attributes: values for the cluster's rules, such as a country, for all addresses.
    ///   - attributesByAddress: further ones, with an entry for each address.
    ///   - preview: spends no frequency cap and counts no allows; do not send on its results.
    /// - Returns: an answer for each address, in their order.
    public func check(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        message: String? = nil,
        tag: String? = nil,
        attributes: [String: String] = [:],
        attributesByAddress: [[String: String]]? = nil,
        preview: Bool = false
    ) -> [Answer] {
        let all: MessageAttributes = MessageAttributes(attributes, each: attributesByAddress)
        guard all.fits(addresses.count) else {
            return addresses.map { Answer($0, .keep(until: nil), cause: Quell.attributesMismatch) }
        }
        var answers: [Answer] = []
        answers.reserveCapacity(addresses.count)
        while answers.count < addresses.count {
            let batch: ArraySlice<String> = addresses[answers.count...].prefix(all.batchCount)
            let own: MessageAttributes = all.picking(batch.indices)
            answers += checkBatch(Array(batch), stream, topic, message, tag, own, preview: preview)
        }
        return answers
    }

    /// The same without blocking a task.
    public func check(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        message: String? = nil,
        tag: String? = nil,
        attributes: [String: String] = [:],
        attributesByAddress: [[String: String]]? = nil,
        preview: Bool = false
    ) async -> [Answer] {
        await aside {
            self.check(
                addresses,
                stream: stream,
                topic: topic,
                message: message,
                tag: tag,
                attributes: attributes,
                attributesByAddress: attributesByAddress,
                preview: preview
            )
        }
    }

    static let attributesMismatch: String =
        "`attributesByAddress` must have one entry for each address"

    private func checkBatch(
        _ addresses: [String],
        _ stream: String,
        _ topic: String,
        _ message: String?,
        _ tag: String?,
        _ attributes: MessageAttributes,
        preview: Bool
    ) -> [Answer] {
        let asked = ContinuousClock.now
        let bare: [String] = addresses.map(bareAddress)
        var found = KeptAllows.Found()
        // RESP has no room for a message's name, and would count it each time.
        if let kept, message == nil, tag == nil, attributes.isEmpty, !preview {
            let patience = min(patience(for: addresses.count) * 2, deadline / 2)
            found = kept.look(bare, stream, topic, patience: patience)
        }
        let cached: Set<Int> = Set(found.allowed)
        let rest: [Int] = addresses.indices.filter { !cached.contains($0) }
        let id: String? = message ?? (preview ? nil : sharedMessageID(for: rest.map { bare[$0] }))
        let (results, failure) = askInTurn(about: rest, since: asked, by: \.self) {
            client,
            open,
            countsTag throws(ClientError) -> [CheckResult] in
            let found = client.check(
                stream: stream,
                topic: topic,
                addresses: open.map { bare[$0] },
                message: id,
                tag: tag,
                countsTag: countsTag,
                attributes: attributes.picking(open),
                preview: preview
            )
            if let failure = found.failure { throw failure }
            return found.results
        }
        let answers: [Answer] = addresses.indices.map { index in
            guard cached.contains(index) else {
                return answer(addresses[index], results[index], since: asked, failure)
            }
            let left = freshFor - found.asOf.duration(to: .now)
            return Answer(addresses[index], .send, freshFor: left)
        }
        // Then the cache's node is cut off from the others.
        if found.withheld.contains(where: { answers[$0].maySend }) { kept?.leave() }
        return answers
    }

    /// Asks one node about some positions of a list, and the next one about those still unknown.
    ///
    /// Returns the known results by position, and why any others are missing. The last argument of
    /// `call` is whether that attempt counts its allows under the tag.
    func askInTurn<Row: Sendable>(
        about positions: [Int],
        since asked: ContinuousClock.Instant,
        by result: (Row) -> CheckResult,
        _ call: @escaping @Sendable (QuellClient, [Int], Bool) throws(ClientError) -> [Row]
    ) -> (results: [Int: Row], failure: QuellError) {
        var results: [Int: Row] = [:]
        var nodes = order.next()
        var claim: TagClaim = TagClaim()
        while !nodes.isEmpty, results.count < positions.count {
            let open = positions.filter { results[$0] == nil }
            let end = Race.run(
                nodes,
                order,
                key: key,
                patience: patience(for: open.count),
                until: asked + deadline
            ) { [claim] client throws(ClientError) -> (value: [Row], wasCounted: Bool) in
                try claim.attempt(on: client) { (counts: Bool) throws(ClientError) -> [Row] in
                    try call(client, open, counts)
                }
            }
            switch end {
            case .answered(let reply, let node):
                // The node has not counted its unknown results, so the next attempt may.
                if reply.wasCounted { claim = TagClaim() }
                let rows: [Row] = reply.value
                nodes.removeAll { $0 == node }
                for (at, row) in zip(open, rows) where result(row).isKnown { results[at] = row }
                if results.count < positions.count { order.rotateAddresses(of: node) }
            case .failed(let causes, let status):
                // If one node has accepted the request, another that refuses it is only behind.
                let wasAccepted: Bool = nodes.count < order.count
                return (results, QuellError(causes, status: wasAccepted ? nil : status))
            }
        }
        return (results, QuellError(["no node can confirm that its data is up to date"]))
    }

    /// The answer for a known result; without one, the message is kept because of `failure`.
    func answer(
        _ address: String,
        _ result: CheckResult?,
        since asked: ContinuousClock.Instant,
        _ failure: QuellError
    ) -> Answer {
        let left = freshFor - asked.duration(to: .now)
        return result.flatMap { Answer(address, $0, freshFor: left) }
            ?? Answer(address, .keep(until: nil), cause: failure.description)
    }

    /// Several times what a node needs for each of many, on top of `hedgeAfter`.
    private func patience(for count: Int) -> Duration { hedgeAfter + .microseconds(50) * count }

    /// An unsubscribe link for each address, in their order.
    ///
    /// - Parameters:
    ///   - addresses: any number, bare or as `Ann Lee <ann@example.com>`.
    ///   - stream: of the message.
    ///   - topic: of the stream; `*` stops all of it.
    ///   - refs: your own names for these people, told with each change; nil for none.
    /// - Returns: a link for each.
    /// - Throws: `QuellError` when no node made them.
    public func links(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        refs: [String?]? = nil
    ) throws(QuellError) -> [MessageLink] {
        precondition(refs == nil || refs?.count == addresses.count)
        var links: [MessageLink] = []
        while links.count < addresses.count {
            let end = min(addresses.count, links.count + ClientLimits.batchAddressesCount)
            let part = links.count..<end
            let batch = Array(addresses[part])
            let bare = batch.map(bareAddress)
            let names = refs.map { Array($0[part]) }
            let made = try have { client throws(ClientError) in
                try client.links(stream: stream, topic: topic, addresses: bare, refs: names).rows
            }
            links += zip(batch, made).map { address, link in
                MessageLink(
                    address: address,
                    url: link.url,
                    headers: link.headers,
                    returnPath: link.returnPath
                )
            }
        }
        return links
    }

    /// The same without blocking a task.
    public func links(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        refs: [String?]? = nil
    ) async throws(QuellError) -> [MessageLink] {
        try await aside { () throws(QuellError) in
            try self.links(addresses, stream: stream, topic: topic, refs: refs)
        }
    }

    /// Stops mail to somebody; returns once that is durable.
    ///
    /// - Parameters:
    ///   - address: whom.
    ///   - stream: which mail; `*` is all of it.
    ///   - topic: of the stream.
    ///   - reason: `unsubscribe`, `complaint`, `hard_bounce`, ...; nil leaves it to the node.
    ///   - ref: your own name for the person, told with each change.
    ///   - idempotencyKey: of an error, to repeat the call.
    /// - Throws: `QuellError`; the suppression may be stored all the same.
    public func suppress(
        _ address: String,
        stream: String,
        topic: String = "*",
        reason: String? = nil,
        ref: String? = nil,
        idempotencyKey: String? = nil
    ) throws(QuellError) {
        let unique = idempotencyKey ?? UUID().uuidString
        _ = try write(unique) { client throws(ClientError) in
            try client.suppress(
                address: bareAddress(address),
                stream: stream,
                topic: topic,
                reason: reason,
                ref: ref,
                idempotencyKey: unique
            )
        }
    }

    /// The same without blocking a task.
    public func suppress(
        _ address: String,
        stream: String,
        topic: String = "*",
        reason: String? = nil,
        ref: String? = nil,
        idempotencyKey: String? = nil
    ) async throws(QuellError) {
        try await aside { () throws(QuellError) in
            try self.suppress(
                address,
                stream: stream,
                topic: topic,
                reason: reason,
                ref: ref,
                idempotencyKey: idempotencyKey
            )
        }
    }

    /// What changes, without an end, from whichever node is there.
    ///
    /// - Parameters:
    ///   - cursor: of the last change that was dealt with; nil for the present state first.
    ///   - stream: only what stops mail of this one.
    ///   - addresses: add the stored address to each change; needs the scope `addresses`.
    /// - Returns: a sequence to walk once, on any thread.
    public func changes(
        after cursor: String? = nil,
        stream: String? = nil,
        addresses: Bool = false
    ) -> Changes {
        Changes(order, key: key, after: cursor ?? "", stream: stream, addresses: addresses)
    }

    /// A write waits longer for its node, and no allow from before it is served from the cache.
    func write<Value: Sendable>(
        _ idempotencyKey: String? = nil,
        _ call: @escaping Race<Value>.Call
    ) throws(QuellError) -> Value {
        defer { kept?.wrote() }
        return try have(idempotencyKey, patience: .milliseconds(2_500), call)
    }

    func have<Value: Sendable>(
        _ idempotencyKey: String? = nil,
        patience: Duration? = nil,
        _ call: @escaping Race<Value>.Call
    ) throws(QuellError) -> Value {
        let end = Race.run(
            order.next(),
            order,
            key: key,
            patience: patience ?? hedgeAfter,
            until: .now + deadline,
            call
        )
        switch end {
        case .answered(let value, _): return value
        case .failed(let causes, let status):
            throw QuellError(causes, idempotencyKey: idempotencyKey, status: status)
        }
    }

    /// Runs blocking work on a thread that no task waits for.
    func aside<Value: Sendable, Failure>(
        _ work: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let end: Result<Value, Failure> = await withCheckedContinuation { waiting in
            Thread { waiting.resume(returning: Result(catching: work)) }.start()
        }
        return try end.get()
    }
}

extension Answer {
    /// Reads a result; nil for one that another node may know.
    fileprivate init?(_ address: String, _ result: CheckResult, freshFor: Duration) {
        guard result.isKnown else { return nil }
        if result.mayBeSent, result.notBefore == nil {
            self.init(address, .send, freshFor: freshFor)
        } else if let time = result.notBefore {
            self.init(address, .keep(until: time))
        } else {
            self.init(address, .drop(reason: result.reason ?? "function"))
        }
        (rule, ruleReason) = (result.rule, result.ruleReason)
    }
}
