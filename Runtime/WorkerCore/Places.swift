// Finds the stream and the topic that a request names.

package import NodeAPI
package import NodeCatalog
package import Suppression
import Wire

/// A name that no register has, or one that was deleted.
package enum UnknownPlace: Error {
    case stream
    case topic

    /// What an HTTP client hears.
    package var refused: Refused {
        switch self {
        case .stream:
            Refused(
                .notFound,
                "Unknown stream; `quell stream list` shows them.",
                code: .unknownStream
            )
        case .topic:
            Refused(
                .notFound,
                "Unknown topic of this stream; `quell topic list` shows them.",
                code: .unknownTopic
            )
        }
    }
}

extension KnownTenant {
    /// Where mail belongs, and what it carries.
    package typealias Place = (scope: Scope, streamClass: StreamClass)

    /// What a check asks about: as `place`, and `*` as the stream means any mail of the tenant,
    /// which every reason stops.
    func asked(stream: Span<UInt8>, topic: Span<UInt8>) throws(UnknownPlace) -> Place {
        if stream.equals("*") { return (.tenant, .marketing) }
        return try place(stream: stream, topic: topic)
    }

    /// Where a suppression is stored: as `asked`, and a deleted stream or topic counts.
    ///
    /// Mail that was sent before the deletion still brings opt-outs.
    package func recordPlace(stream: Span<UInt8>, topic: Span<UInt8>) throws(UnknownPlace) -> Place
    {
        if stream.equals("*") { return (.tenant, .marketing) }
        guard let entry = streams.find(stream) else { throw .stream }
        let isWhole: Bool = topic.isEmpty || topic.equals("*")
        guard let id = isWhole ? TopicID.any : entry.topics.find(topic)?.id else { throw .topic }
        return (Scope(stream: entry.id, topic: id), entry.streamClass)
    }

    /// Whether checks accept these names, which they do not after a deletion.
    package func hasMail(stream: [UInt8], topic: [UInt8]) -> Bool {
        (try? asked(stream: stream.span, topic: topic.span)) != nil
    }

    /// The scope of `recordPlace`, or 404.
    package func recordScope(stream: [UInt8], topic: [UInt8]) throws(Refused) -> Scope {
        do {
            return try recordPlace(stream: stream.span, topic: topic.span).scope
        } catch { throw error.refused }
    }

    /// Finds stream and topic by name; `*` and an empty topic mean all.
    func place(stream: Span<UInt8>, topic: Span<UInt8>) throws(UnknownPlace) -> Place {
        guard let entry = streams.find(stream), !entry.isDeleted else { throw .stream }
        if topic.isEmpty || topic.equals("*") {
            return (Scope(stream: entry.id, topic: .any), entry.streamClass)
        }
        guard let found = entry.topics.find(topic), !found.isDeleted else { throw .topic }
        return (Scope(stream: entry.id, topic: found.id), entry.streamClass)
    }
}

extension Span<UInt8> {
    @inlinable package func starts(with prefix: StaticString) -> Bool {
        guard count >= prefix.utf8CodeUnitCount else { return false }
        return prefix.withUTF8Buffer { buffer in
            for i in 0..<buffer.count where unsafe buffer[i] != self[i] { return false }
            return true
        }
    }

    @inlinable package func equals(_ word: StaticString) -> Bool {
        count == word.utf8CodeUnitCount && starts(with: word)
    }
}
