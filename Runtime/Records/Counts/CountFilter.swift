// The query parameters that `GET /v1/counts` and `GET /v1/events` share, and their tags' names.
//
// An unknown parameter is refused, because a misspelled filter would give a wrong number.

import Cluster
import NodeAPI
import NodeCatalog
import NodeShared
import Storage
import Suppression
import Wire
import WorkerCore

/// Which rows a request asks for; nil matches everything.
struct CountFilter {
    private var stream: StreamID?
    private var topic: TopicID?
    private var reason: Reason?
    private var source: Source?
    private var tag: TagHash?
    private var provider: MailProvider?

    private static let sources: [Source] = [.oneClick, .page, .api, .function, .mail]

    /// Reads the filters; `others` are the route's further parameters.
    init(
        _ call: Call,
        _ tenant: KnownTenant,
        others: [String],
        hasFilters: Bool = true
    ) throws(Refused) {
        let filters: [String] = ["stream", "topic", "reason", "source", "tag", "provider"]
        try call.refuseParameters(except: hasFilters ? others + filters : others)
        try readScope(call, tenant)
        reason = try call.choice("reason", Reason.known.map { ($0.name ?? "", $0) })
        source = try call.choice("source", CountFilter.sources.map { ($0.name, $0) })
        provider = try call.choice("provider", MailProvider.allCases.map { ($0.name, $0) })
        if let name = call.parameter("tag") {
            let isOther: Bool = name.elementsEqual(TagHash.otherName.utf8)
            tag = isOther ? .other : try TagHash(validating: name)
        }
    }

    /// Deleted streams and topics keep their counts.
    private mutating func readScope(_ call: Call, _ tenant: KnownTenant) throws(Refused) {
        let star: [UInt8] = [UInt8(ascii: "*")]
        var known: KnownStream?
        if let name = call.parameter("stream") {
            known = tenant.streams.find(name.span)
            guard known != nil || name == star else { throw UnknownPlace.stream.refused }
            stream = known?.id ?? .any
        }
        guard let name = call.parameter("topic") else { return }
        guard stream != nil else { throw Refused(.badRequest, "`topic` needs `stream`.") }
        topic = name == star ? .any : known?.topics.find(name.span)?.id
        guard topic != nil else { throw UnknownPlace.topic.refused }
    }

    func matches(_ key: CountKey) -> Bool {
        func fits<Value: Equatable>(_ value: Value, _ wanted: Value?) -> Bool {
            wanted == nil || wanted == value
        }
        // A suppression of a wider scope also stops this mail. An allow is about its scope alone.
        let isSuppression: Bool = key.run == nil
        let hasStream: Bool =
            fits(key.scope.stream, stream) || isSuppression && key.scope.stream == .any
        let hasTopic: Bool =
            fits(key.scope.topic, topic) || isSuppression && key.scope.topic == .any
        return hasStream && hasTopic
            && fits(key.reason, reason) && fits(key.source, source) && fits(key.label.tag, tag)
            && fits(key.label.provider, provider)
    }
}

extension Call {
    /// Refuses a repeated parameter, and any but these.
    func refuseParameters(except known: [String]) throws(Refused) {
        guard let fields else {
            throw Refused(.badRequest, "The query is malformed; write a percent sign as %25.")
        }
        var seen: Set<String> = []
        for place in fields.places {
            let name = String(decoding: fields.name(place), as: UTF8.self)
            guard known.contains(name), seen.insert(name).inserted else {
                let list: String = known.joined(separator: ", ")
                throw Refused(.badRequest, "Valid parameters, each at most once: \(list).")
            }
        }
    }

    /// A parameter as text.
    func text(_ name: StaticString) -> String? {
        parameter(name).map { String(decoding: $0, as: UTF8.self) }
    }

    fileprivate func choice<Value>(
        _ name: StaticString,
        _ choices: [(word: String, value: Value)]
    ) throws(Refused) -> Value? {
        guard let word = text(name) else { return nil }
        if let found = choices.first(where: { $0.word == word }) { return found.value }
        let words: String = choices.map(\.word).joined(separator: ", ")
        throw Refused(.badRequest, "`\(name)` must be one of: \(words).")
    }
}

extension WorkerContext {
    /// The stored names of these tags.
    func names(of tags: Set<TagHash>, _ tenant: TenantID) throws -> [TagHash: [String]] {
        var names: [TagHash: [String]] = [.other: [TagHash.otherName]]
        for tag in tags where tag != .untagged && tag != .other {
            let stored: [String] = try view.read { try $0.names(of: tag, tenant) }
            names[tag] = stored.isEmpty ? ["#" + hexText(tag.raw).suffix(6)] : stored
        }
        return names
    }

    /// Refuses counts and events on a node that may lack some of the cluster's writes.
    func needCurrentCounts() throws(Refused) {
        try needMarks()
        guard view.mayAllow(now()) else {
            throw Refused(.unavailable, "This node may be out of date; try a node that is ready.")
        }
    }
}

extension JSONWriter {
    /// The member `tag`, and `tags` if several names have its hash.
    mutating func tag(_ names: [String]?) {
        field("tag", names?.joined(separator: ", "))
        guard let names, names.count > 1 else { return }
        key("tags")
        beginArray()
        for name in names { string(name) }
        endArray()
    }
}
