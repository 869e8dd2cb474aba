// Quell's side of a repair round: which recipients belong on the provider's list, and why.

import Client
import ClientBulk
import Cluster
import CommandSupport
import Wire

/// Reads the export and histories for the mail of one forwarder.
struct QuellList {
    /// What the export says about a recipient or domain with a record that the forwarder copies.
    enum State: Comparable { case unwanted, bounced, wanted, domainRule, erased }

    /// What a recipient's history says about one entry.
    struct Facts {
        var history: EntryHistory = EntryHistory()
        /// A webhook or an import has stored the entry.
        var isRecorded: Bool = false
        /// That suppression has expired.
        var hasExpired: Bool = false
        /// An import of this entry is active, but for other mail than the entry is about.
        var isMisplaced: Bool = false
    }

    /// Seconds by which an entry's timestamp may precede the record for which it was added.
    private static let roundingSeconds: UInt64 = 2

    let nodes: Endpoints
    let scope: ListScope
    private(set) var scopes: EntryScopes
    /// The fingerprint of the tenant's hashing key.
    private(set) var pepper: String = ""

    /// Checks that the cluster and the API key permit repair; a dry run needs no scope `import`.
    init(nodes: Endpoints, scope: ListScope, isDryRun: Bool) throws(Failure) {
        self.nodes = nodes
        self.scope = scope
        scopes = EntryScopes(stream: scope.stream, topic: scope.topic)
        _ = try histories(of: ["a@example.com"])
        var known: EntryScopes = scopes
        do throws(Failure) {
            let place: ImportPlace = try call { client throws(ClientError) in
                try known.readClass(with: client)
                return try client.importPlace(stream: scope.stream, topic: scope.topic).place
            }
            (scopes, pepper) = (known, place.pepper)
        } catch {
            guard isDryRun, error.code == .notPermitted else { throw error }
        }
        if scopes.isMarketing == false, scope.stream != "*", scope.mailClass == "marketing" {
            note(
                "quell: warning: \(scope.stream) is a transactional stream, but with --class "
                    + "marketing its list gets every unsubscribe; pass --class transactional"
            )
        }
    }

    /// Reads again whether a transactional stream is essential.
    mutating func refresh() throws(Failure) {
        guard scopes.isMarketing == false else { return }
        var known: EntryScopes = scopes
        try call { client throws(ClientError) in try known.readClass(with: client) }
        scopes = known
    }

    /// Reads a current export, and passes its stored addresses to the book.
    ///
    /// For each extent, `narrower` has the wanted recipients whose records stop only part of it.
    func export(into book: AddressBook, extents: [Extent]) throws(Failure)
        -> (states: [RecipientHash: State], narrower: [Extent: Set<RecipientHash>])
    {
        var states: [RecipientHash: State] = [:]
        var narrower: [Extent: Set<RecipientHash>] = [:]
        var rows: [JSONValue] = []
        var line: [UInt8] = []
        var isReadable: Bool = true
        func finishRecipient() {
            defer { rows = [] }
            guard let hash = rows.first?["recipient"]?.string, let state = state(of: rows) else {
                return
            }
            let person: RecipientHash = RecipientHash(hex: hash)
            states[person] = state
            if let address = rows[0]["address"] { book.store(address.string, for: hash) }
            for extent in extents where state != .unwanted && !stopsAll(extent, rows) {
                narrower[extent, default: []].insert(person)
            }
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
            (states, narrower, rows, line) = ([:], [:], [], [])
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
        return (states, narrower)
    }

    /// The histories of some addresses, with every write that was durable before this call.
    func histories(of addresses: [String]) throws(Failure) -> [JSONValue] {
        if addresses.isEmpty { return [] }
        return try call { client throws(ClientError) in try client.freshHistories(of: addresses) }
    }

    /// Whether a history has an active suppression that belongs on the list.
    func isWanted(_ history: JSONValue) -> Bool {
        history.writes.contains {
            isCopied($0) && $0["stands"]?.bool == true && scope.mail.isStopped(by: $0.rest)
        }
    }

    /// Reads a history for an entry.
    func facts(_ history: JSONValue, for listed: ListedEntry) -> Facts {
        var facts: Facts = Facts()
        // `incomplete` also lists writes that retention has deleted, which explain no newer entry.
        let since: UInt64? = history.millis("whole_since")
        facts.history.completeSince = since.map { UInt32(clamping: ($0 + 999) / 1_000) } ?? .max
        facts.history.isWanted = isWanted(history)
        facts.history.hasRecord = mayExplain(history, listed)
        let entryMillis: UInt64 = UInt64(listed.entry.seconds) * 1_000
        // The addition of `*` may have changed the timestamp of a Mailgun entry's tags.
        let isDated: Bool = listed.fact != .leftTags || !listed.stopsAllMail
        for write in history.writes where write["domain"] == nil {
            let source: String = write["import"] == nil ? write["source"]?.string ?? "" : "import"
            guard source == "import" || source == "function",
                listed.fact.isRecorded(as: write["reason"]?.string ?? ""),
                let millis = write.writtenMillis, millis >= entryMillis || !isDated
            else { continue }
            let state: EntryHistory.Report.State = state(of: write, millis, history)
            // Only a webhook's URL says which mail a Mailgun tag stands for.
            let isMapped: Bool = listed.fact == .leftTags && source == "function"
            if !isMapped, !scopes.mail(listed.fact.extent).isWhollyStopped(by: write.record) {
                // The import of an entry has that entry's date.
                guard write["written"] != nil, write.millis("at") == entryMillis else { continue }
                if state == .active {
                    facts.isMisplaced = true
                    continue
                }
            }
            facts.isRecorded = true
            if state == .undoneOrExpired, !write.isLifted { facts.hasExpired = true }
            facts.history.reports.append(.init(seconds: listed.entry.seconds, state))
        }
        return facts
    }

    /// Whether the recipient has or had a record that can be behind an entry.
    private func mayExplain(_ history: JSONValue, _ listed: ListedEntry) -> Bool {
        let deleted: [JSONValue] = history["incomplete"]?.array ?? []
        guard listed.entry.isRecipients else {
            // A forwarder with another scope may have added the entry.
            let last: UInt64 = (UInt64(listed.entry.seconds) + Self.roundingSeconds + 1) * 1_000
            return (history.writes + deleted).contains {
                isCopied($0) || isLasting($0) && $0.writtenMillis ?? 0 < last
            }
        }
        return history.millis("whole_since") == nil
            || deleted.contains { listed.fact.isRecorded(as: $0["reason"]?.string ?? "") }
    }

    private func state(of write: JSONValue, _ writtenMillis: UInt64, _ history: JSONValue)
        -> EntryHistory.Report.State
    {
        guard write["stands"]?.bool == true else {
            let events: [JSONValue] = history["history"]?.array ?? []
            let isConsented: Bool = isConsented(write, writtenMillis: writtenMillis, events)
            return isConsented ? .consented : .undoneOrExpired
        }
        let mail: NamedMail = NamedMail(stream: scope.stream, topic: scope.topic)
        let isExcepted: Bool = mail.isStopped(by: write.record) && !mail.isStopped(by: write.rest)
        return isExcepted ? .consented : .active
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
        isLasting(row) && scope.mail.isStopped(by: row.record)
    }

    /// Whether a forwarder of its scope copies this record.
    private func isLasting(_ row: JSONValue) -> Bool {
        row["overrides_reason"] == nil
            && (row["until"]?.string == nil || row["reason"]?.string == "pause")
    }

    /// Whether an active record among a recipient's rows stops all mail of an extent.
    private func stopsAll(_ extent: Extent, _ rows: [JSONValue]) -> Bool {
        let mail: NamedMail = scopes.mail(extent)
        return rows.contains {
            $0["suppressed"]?.bool != false && isLasting($0) && mail.isWhollyStopped(by: $0.record)
        }
    }

    private func isConsented(_ write: JSONValue, writtenMillis: UInt64, _ events: [JSONValue])
        -> Bool
    {
        guard write.isLifted else { return false }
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

    /// The suppressions of a history.
    fileprivate var writes: [JSONValue] {
        (self["history"]?.array ?? []).filter { $0["event"]?.string == "suppressed" }
    }

    /// What a suppression of a history stops apart from its exceptions.
    fileprivate var rest: NamedRecord { record.excepting(self["exceptions"]?.array ?? []) }

    fileprivate var isLifted: Bool { self["lifted"] != nil || self["lifted_unseen"] != nil }

    fileprivate var writtenMillis: UInt64? { millis("written") ?? millis("at") }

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
