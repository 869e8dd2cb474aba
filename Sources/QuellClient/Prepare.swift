// One call before sending: the decision, and for each allowed recipient the link and the headers.
//
//     for message in try quell.prepare(addresses, stream: "marketing", topic: "news") {
//         if case .send(let link) = message.next { ... }
//     }

internal import Client

/// What to do with the message to one address.
public struct Prepared: Sendable {
    /// As `Answer.Next`; the link can be reached only through a fresh allow.
    public enum Next: Sendable {
        /// Send it now, with these headers and this return path.
        case send(MessageLink)
        /// Do not send it: the reason of the suppression, or `invalid`.
        case drop(reason: String)
        /// Keep it queued and prepare it again, not before the time (RFC 3339) if there is one.
        case keep(until: String?)
    }

    /// The decision, with the address as you passed it and the cause if no node could decide.
    public let answer: Answer
    /// The hashes under which the change feed reports this recipient.
    ///
    /// The first is the recipient's own; the second, with domain rules, is the domain's. Empty for
    /// an invalid address, and if no node could decide.
    public let hashes: [String]
    /// Whether the stream is transactional, in which case the link stops that stream.
    ///
    /// The link then has no headers: an Unsubscribe button would also stop password resets.
    /// From a node without `public_url`, its `url` is empty too.
    public let isTransactional: Bool
    fileprivate let link: MessageLink

    /// What to do now; an allow that has grown old has to be prepared again.
    public var next: Next {
        switch answer.next {
        case .send: .send(link)
        case .drop(let reason): .drop(reason: reason)
        case .keep(let until): .keep(until: until)
        }
    }
}

extension Quell {
    /// Checks recipients and makes their unsubscribe links, in one request for each 10,000.
    ///
    /// The key needs the scopes `check` and `link`.
    ///
    /// - Parameters:
    ///   - addresses: any number, bare or as `Ann Lee <ann@example.com>`.
    ///   - stream: of the message.
    ///   - topic: of the stream; `*` is any mail of it.
    ///   - refs: your external ID for each address, or nil.
    ///   - message: your ID for the message, so that a frequency cap counts it once.
    ///   - tag: the campaign under which allows and opt-outs are counted.
    ///   - attributes: values for the cluster's rules, such as a country, for all addresses.
    ///   - attributesByAddress: further ones, with an entry for each address.
    /// - Returns: a result for each address, in their order; `.keep` if no node could decide.
    /// - Throws: `QuellError` if repeating the call cannot help: an unknown stream or topic, an
    ///   invalid ref or tag, or a refused key.
    public func prepare(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        refs: [String?]? = nil,
        message: String? = nil,
        tag: String? = nil,
        attributes: [String: String] = [:],
        attributesByAddress: [[String: String]]? = nil
    ) throws(QuellError) -> [Prepared] {
        guard refs == nil || refs?.count == addresses.count else {
            throw QuellError(["`refs` must have one entry for each address"])
        }
        let given: MessageAttributes = MessageAttributes(attributes, each: attributesByAddress)
        guard given.fits(addresses.count) else { throw QuellError([Quell.attributesMismatch]) }
        let bare: [String] = addresses.map(bareAddress)
        var all: [Prepared] = []
        while all.count < addresses.count {
            let asked: ContinuousClock.Instant = .now
            let batch: [Int] = Array(
                addresses.indices[all.count...].prefix(given.batchCount)
            )
            let id: String? = message ?? sharedMessageID(for: batch.map { bare[$0] })
            let (results, failure) = askInTurn(about: batch, since: asked, by: \.check) {
                client,
                open,
                countsTag throws(ClientError) -> [PrepareResult] in
                try client.prepare(
                    stream: stream,
                    topic: topic,
                    addresses: open.map { bare[$0] },
                    refs: refs.map { refs in open.map { refs[$0] } },
                    message: id,
                    tag: tag,
                    countsTag: countsTag,
                    attributes: given.picking(open)
                )
            }
            if failure.status != nil { throw failure }
            all += batch.map { at in
                let result: PrepareResult? = results[at]
                let isTransactional: Bool = result?.isTransactional ?? false
                return Prepared(
                    answer: answer(addresses[at], result?.check, since: asked, failure),
                    hashes: result?.hashes ?? [],
                    isTransactional: isTransactional,
                    link: MessageLink(
                        address: addresses[at],
                        url: result?.link?.url ?? "",
                        headers: isTransactional ? [] : result?.link?.headers ?? [],
                        returnPath: result?.link?.returnPath
                    )
                )
            }
        }
        return all
    }

    /// The same without blocking a task.
    public func prepare(
        _ addresses: [String],
        stream: String,
        topic: String = "*",
        refs: [String?]? = nil,
        message: String? = nil,
        tag: String? = nil,
        attributes: [String: String] = [:],
        attributesByAddress: [[String: String]]? = nil
    ) async throws(QuellError) -> [Prepared] {
        try await aside { () throws(QuellError) in
            try self.prepare(
                addresses,
                stream: stream,
                topic: topic,
                refs: refs,
                message: message,
                tag: tag,
                attributes: attributes,
                attributesByAddress: attributesByAddress
            )
        }
    }
}
