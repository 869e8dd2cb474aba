// Quell's side of a repair round: which recipients belong on the provider's list, and why.

import Client
import Cluster
import CommandSupport
import Wire

/// Reads the export and histories for the mail of one forwarder.
struct QuellList {
    /// What the export says about a recipient or domain with a record that the forwarder copies.
    enum State: Comparable { case unwanted, bounced, wanted, domainRule, erased }

    let nodes: Endpoints
    let scope: ListScope

    /// Reads a current export, and passes its stored addresses to the book.
    func export(into book: AddressBook) throws(Failure) -> [RecipientHash: State] {
        var states: [RecipientHash: State] = [:]
        var rows: [JSONValue] = []
        var line: [UInt8] = []
        var isReadable: Bool = true
        func finishRecipient() {
            defer { rows = [] }
            guard let hash = rows.first?["recipient"]?.string, let state = state(of: rows) else {
                return
            }
            states[RecipientHash(hex: hash)] = state
            if let address = rows[0]["address"] { book.store(address.string, for: hash) }
        }
        func take(_ bytes: [UInt8]) {
            var start: Int = 0
            while let end = bytes[start...].firstIndex(of: 0x0A) {
                let row: JSONValue = (try? JSONValue(parsing: line + bytes[start..<end])) ?? .null
                (line, start) = ([], end + 1)
                if row["recipient"] == nil { isReadable = false }
                if row["recipient"] != rows.first?["recipient"] { finishRecipient() }
                rows.append(row)
            }
            line += bytes[start...]
        }
        let hasAddresses: Bool = book.usesStoredAddresses
        let warning: String? = try call { client throws(ClientError) in
            (states, rows, line) = ([:], [], [])
            try client.export(
                matchesAll: true,
                includesExceptions: true,
                includesAddresses: hasAddresses,
                take
            )
            return client.exportWarning
        }
        finishRecipient()
        if let warning { throw Failure(.unreachable, warning) }
        guard isReadable else { throw Failure(.internal, "the export has a malformed line") }
        return states
    }

    /// The histories of some addresses, with every write that was durable before this call.
    func histories(of addresses: [String]) throws(Failure) -> [JSONValue] {
        if addresses.isEmpty { return [] }
        return try call { client throws(ClientError) in try client.freshHistories(of: addresses) }
    }

    /// Reads a history for an entry, or for an address without one.
    func facts(_ history: JSONValue, for entry: ListedEntry?) -> EntryHistory {
        var facts: EntryHistory = EntryHistory()
        // `incomplete` also lists writes that retention has deleted, which explain no newer entry.
        if let since = history.millis("whole_since") {
            facts.completeSince = UInt32(clamping: (since + 999) / 1_000)
        } else {
            facts.completeSince = .max
        }
        let events: [JSONValue] = history["history"]?.array ?? []
        let listMail: NamedMail = NamedMail(stream: scope.stream, topic: scope.topic)
        for write in events where write["event"]?.string == "suppressed" {
            let isActive: Bool = write["stands"]?.bool == true
            let rest: NamedRecord = write.record.excepting(write["exceptions"]?.array ?? [])
            if isCopied(write) {
                facts.hasRecord = true
                if isActive, scope.mail.isStopped(by: rest) { facts.isWanted = true }
            }
            let source: String = write["import"] == nil ? write["source"]?.string ?? "" : "import"
            guard source == "import" || source == "function", write["domain"] == nil,
                entry?.isRecorded(as: write["reason"]?.string ?? "") == true,
                listMail.isWhollyStopped(by: write.record),
                let millis = write.millis("written") ?? write.millis("at")
            else { continue }
            var state: EntryHistory.Report.State = .undoneOrExpired
            if isActive {
                state = listMail.isStopped(by: rest) ? .active : .consented
            } else if isConsented(write, writtenMillis: millis, events) {
                state = .consented
            }
            facts.reports.append(.init(seconds: UInt32(clamping: millis / 1_000), state))
        }
        return facts
    }

    /// Whether the last copied suppression to end was a pause that expired.
    func endedByExpiry(_ history: JSONValue) -> Bool {
        let writes: [JSONValue] = (history["history"]?.array ?? []).filter(isCopied)
        let expiries = writes.filter { $0["lifted"] == nil && $0["stands"]?.bool == false }
        let removal: UInt64 = writes.compactMap { $0.millis("lifted") }.max() ?? 0
        return expiries.contains { $0.millis("until") ?? 0 > removal }
    }

    /// Runs a call on the first node that can serve it.
    func call<R>(_ body: (QuellClient) throws(ClientError) -> R) throws(Failure) -> R {
        var last: ClientError = .unreachable("no node address is configured")
        var limits: ClientLimits = ClientLimits()
        // An export first waits for a checkpoint.
        limits.answerMillis = 60_000
        for address in nodes.ordered {
            do throws(ClientError) {
                return try body(try QuellClient(address: address, key: nodes.key, limits: limits))
            } catch {
                last = error
                if !error.isPassing { break }
            }
        }
        throw Failure(last)
    }

    private func isCopied(_ row: JSONValue) -> Bool {
        row["overrides_reason"] == nil && scope.mail.isStopped(by: row.record)
            && (row["until"]?.string == nil || row["reason"]?.string == "pause")
    }

    private func isConsented(_ write: JSONValue, writtenMillis: UInt64, _ events: [JSONValue])
        -> Bool
    {
        guard write["lifted"] != nil || write["lifted_unseen"] != nil else { return false }
        let earliest: UInt64 = write.millis("lifted") ?? writtenMillis
        let removal: JSONValue? = events.first { event in
            event["event"]?.string == "lifted" && event.millis("at") ?? 0 >= earliest
                && ["stream", "topic", "reason", "domain"].allSatisfy { event[$0] == write[$0] }
        }
        return removal?["consent"]?.bool == true
    }

    /// Judges the rows of one recipient; nil if the forwarder copies none of them.
    private func state(of rows: [JSONValue]) -> State? {
        rows.filter(isCopied).map { (row: JSONValue) -> State in
            guard row["suppressed"]?.bool != false else { return .unwanted }
            let exceptions: [JSONValue] = rows.filter {
                $0["active"]?.bool == true && $0["overrides_reason"] == row["reason"]
                    && $0["overrides_stream"] == row["stream"] && row["topic"]?.string == "*"
            }
            guard exceptions.isEmpty || scope.mail.isStopped(by: row.record.excepting(exceptions))
            else { return .unwanted }
            if row["domain"] != nil { return .domainRule }
            let reason: String? = row["reason"]?.string
            return reason == "erasure" ? .erased : reason == "hard_bounce" ? .bounced : .wanted
        }.max()
    }
}

extension JSONValue {
    fileprivate var record: NamedRecord {
        NamedRecord(
            stream: self["stream"]?.string,
            topic: self["topic"]?.string,
            reason: self["reason"]?.string ?? ""
        )
    }

    fileprivate func millis(_ name: String) -> UInt64? {
        self[name]?.string.flatMap { Timestamp.parse($0) }
    }
}

extension NamedRecord {
    fileprivate func excepting(_ rows: [JSONValue]) -> NamedRecord {
        var record: NamedRecord = self
        record.exceptions = rows.map { (stream: $0["stream"]?.string, topic: $0["topic"]?.string) }
        return record
    }
}
