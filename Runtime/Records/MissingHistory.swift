// Finds what a node's history of one recipient lacks, so that no reader takes it for complete.

import NodeCatalog
import Storage
import Suppression
import Wire

/// The `incomplete` member of a history.
struct MissingHistory {
    /// A record whose history lacks a change, and the removed write that has no row if it is known.
    private var records: [(key: MarkKey, write: Dot?)] = []
    /// Whether some record has so many events that, without the member, a client assumes a loss.
    private var hasLongHistory: Bool = false
    /// Whether a limit may have kept out any event, be it only a repeat.
    private(set) var isTruncated: Bool = false

    /// Adds the sorted records of one hash; `isCut` if their newest changes could not all be read.
    mutating func add(
        _ marks: [(key: MarkKey, mark: Mark)],
        _ past: [PastSuppression],
        _ proofs: [Proof],
        isCut: Bool
    ) {
        for (key, mark) in marks {
            if isCut { isTruncated = true }
            guard !key.reason.holdsOnlyConsents else { continue }
            let rows: [PastSuppression] = past.filter { $0.key == key }
            let eventsCount: Int = rows.count + mark.suppressions.count
            if eventsCount >= PastSuppression.perRecordCount { hasLongHistory = true }
            if rows.mayLackRepeats { isTruncated = true }
            if isCut || rows.mayLackChanges(consents: proofs.filter { $0.key == key }) {
                isTruncated = true
                records.append((key, nil))
                continue
            }
            for write in mark.covered where !rows.contains(where: { $0.suppression.dot == write }) {
                records.append((key, write))
            }
        }
    }

    /// Writes the member into an open object, unless there is nothing to say.
    func write(into json: inout JSONWriter, _ tenant: KnownTenant) {
        guard hasLongHistory || !records.isEmpty else { return }
        json.key("incomplete")
        json.beginArray()
        for (key, write) in records {
            let words = tenant.words(of: key.scope)
            json.beginObject()
            json.field("stream", words.map { String(decoding: $0.stream, as: UTF8.self) })
            json.field("topic", words.map { String(decoding: $0.topic, as: UTF8.self) })
            json.field("reason", key.reason.word)
            json.field("id", write?.historyID)
            json.endObject()
        }
        json.endArray()
    }
}
