// Functions' logs as JSON, and GET /v1/functions/logs?name=, which fetches those of other nodes.
//
// Cache nodes come and go, and no node knows their admin addresses. An upstream node therefore asks
// them over their own connections.

package import Cluster
package import FunctionHost
import NodeAPI
import NodeCatalog
package import Servers
import Suppression
import Wire

/// What one other node has logged for a function.
package struct CacheLog {
    package let name: String
    /// As in `CacheVersions`.
    package let id: UInt64
    package var isMember: Bool = false
    /// Nil if the node did not respond.
    package var entries: [FunctionLogEntry]?

    package init(name: String, id: UInt64) {
        self.name = name
        self.id = id
    }
}

extension FunctionVersion {
    /// The recent lines, oldest first.
    package var lineEntries: [FunctionLogEntry] { entries(log.lines) }

    /// The same of its `debugLog`; they are never sent to another node.
    var debugEntries: [FunctionLogEntry] { entries(debugLog?.lines ?? []) }

    private func entries(_ lines: [LogLine]) -> [FunctionLogEntry] {
        lines.map {
            FunctionLogEntry(
                digest: digest,
                atMillis: $0.atMillis,
                number: $0.number,
                text: $0.text,
                failure: nil
            )
        }
    }

    /// The failures, in the order in which they first happened.
    package var failureEntries: [FunctionLogEntry] {
        faults.all.map { fault in
            FunctionLogEntry(
                digest: digest,
                atMillis: fault.lastMillis,
                number: UInt64(fault.count),
                text: fault.request,
                failure: FunctionLogEntry.Failure(
                    cause: fault.failure.word,
                    detail: fault.detail ?? "",
                    places: fault.places.map { UInt32(clamping: $0) },
                    firstMillis: fault.firstMillis
                )
            )
        }
    }
}

extension AdminService {
    func cacheLogs(
        _ call: Call,
        by asker: FunctionAsker,
        _ exchange: Exchange
    ) throws -> Disposition {
        let name: String = String(decoding: call.parameter("name") ?? [], as: UTF8.self)
        guard Manifest.isName(FunctionName(name).local), name.utf8.count <= Cluster.Limits.nameBytes
        else {
            throw Refused(.notFound, "`name` must be the name of a function.")
        }
        try authorize(asker, name)
        cluster.requestCacheLogs(of: name, for: exchange)
        return .later
    }

    /// Responds with the logs of the other nodes, and the names of those that sent none.
    package func answer(_ logs: [CacheLog], to exchange: Exchange) {
        listener.complete(exchange) { answer in
            answer.json { json in
                json.beginObject()
                for (member, isMember) in [("caches", false), ("members", true)]
                    as [(StaticString, Bool)]
                {
                    json.key(member)
                    json.beginArray()
                    for log in logs where log.isMember == isMember {
                        json.beginObject()
                        json.field("name", log.name)
                        json.field("id", hexText(log.id))
                        json.field("answered", log.entries != nil)
                        json.linesAndFaults(log.entries ?? [])
                        json.endObject()
                    }
                    json.endArray()
                }
                json.endObject()
            }
        }
    }
}

extension JSONWriter {
    /// Writes a member with the entries that are no failures.
    mutating func lines(_ member: StaticString, _ entries: [FunctionLogEntry]) {
        key(member)
        beginArray()
        for line in entries where line.failure == nil {
            beginObject()
            key("at")
            time(millis: line.atMillis)
            field("digest", line.digest)
            field("number", line.number)
            field("text", line.text)
            endObject()
        }
        endArray()
    }

    /// Writes the members `lines` and `faults`.
    mutating func linesAndFaults(_ entries: [FunctionLogEntry]) {
        lines("lines", entries)
        key("faults")
        beginArray()
        for entry in entries {
            guard let failure = entry.failure else { continue }
            beginObject()
            field("digest", entry.digest)
            field("cause", failure.cause)
            key("places")
            beginArray()
            for place in failure.places { integer(UInt64(place)) }
            endArray()
            if !failure.detail.isEmpty { field("detail", failure.detail) }
            field("count", entry.number)
            key("first")
            time(millis: failure.firstMillis)
            key("last")
            time(millis: entry.atMillis)
            field("request", entry.text)
            endObject()
        }
        endArray()
    }
}
