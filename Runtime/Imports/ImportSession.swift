// One import on its way: the part that is being filled, and what became of the rows so far.
//
//     rows ──► by scope and reason ──► one list each      marks that stand for ever
//                                 └──► one write a row    marks that end: a list has no room for it
//
// A part is one write of the node loop. Most lists have one reason and one scope, so most parts are
// one record of the log; an export of our own has many of both.

import Cluster
import Lists
import NodeShared
import Records
import Servers
import Suppression

/// What makes a row say nothing new: the same person in the same place for the same reason.
private struct ImportKey: Hashable {
    let recipient: Recipient
    /// Index of the group, which stands for scope, reason and door.
    let group: Int

    func hash(into hasher: inout Hasher) { hasher.combine(recipient.low) }
}

/// People of the part that is being filled, who share scope, reason and door.
private struct ImportGroup {
    let scope: Scope
    let reason: Reason
    let source: Source
    /// The records name too many imports already, so these rows get `ImportID.several`.
    let hasTooManyImports: Bool
    var recipients: [Recipient] = []
    var millis: [UInt64] = []
    var shownSources: [Source] = []
    /// Seconds since 1970 after which each mark ends; empty where none does.
    var ends: [UInt64] = []

    /// A later mark of one node takes the place of the earlier, so it must not end sooner.
    mutating func extend(_ recipient: Recipient, to end: UInt64) {
        guard let n = recipients.firstIndex(of: recipient) else { return }
        ends[n] = ends[n] == 0 || end == 0 ? 0 : max(ends[n], end)
    }

    func drafts(_ tenant: TenantID, _ origin: ListOrigin?) -> [Draft] {
        let record: Resolved = .stated(reason, in: scope)
        guard ends.isEmpty else {
            return recipients.indices.map { n in
                let person = Person(tenant: tenant, recipient: recipients[n])
                let stored: Source = source.showing(shownSources[n])
                return .suppression(of: person, record, source: stored, expiresSeconds: ends[n])
            }
        }
        let list: Draft = .suppressions(
            of: recipients,
            tenant: tenant,
            record,
            source: source,
            millis: millis.contains { $0 > 0 } ? millis : [],
            origin: origin.map {
                let id: ImportID = hasTooManyImports ? .several : $0.id
                return ListOrigin(id: id, actor: $0.actor, keepsWriteTime: $0.keepsWriteTime)
            },
            shownSources: origin?.keepsWriteTime == true ? shownSources : []
        )
        return [list]
    }
}

/// What an import needs to know before its first row.
struct ImportPlan {
    let tenant: TenantID
    /// For rows that name none; nil when the caller named none either.
    let scope: Scope?
    /// For rows that name none.
    let reason: Reason
    /// `scope` names a transactional stream itself, which no list stops under its own words.
    let isOfTransactional: Bool
    /// That stream is essential, which provider repair needs to know.
    var isOfEssential: Bool = false
    /// The caller guessed `scope`, so its opt-outs and blocks must stop no transactional mail.
    var isInferred: Bool = false
    let options: ListOptions
    /// Whether rows that are older than a consent to the same mail are skipped; with nil, those
    /// whose date is known to be the opt-out's.
    var skipsResubscribed: Bool?
    /// The caller knows that every date in the list is that of the opt-out.
    var hasOptOutDates: Bool = false
    /// Rows such as `*@corp.example`, and exported domain rules, become domain rules.
    var takesDomainRules: Bool = false
    /// Fingerprint of what the tenant's digests are made with, in hex.
    let pepper: String
    /// The request is a part of an import whose ID it names, so a rejected row does not fail it.
    var isPart: Bool = false
    /// The caller wants to know where its rows go.
    let identifies: Bool
    /// Nil unless the list is undone by time.
    let undo: ImportUndoPlan?
    /// The import's ID; nil for an undo.
    let origin: ListOrigin?
    /// The evidence of the exceptions that the import restores; nil if it may restore none.
    var exceptionEvidence: [UInt8]?
    /// Whether `scope` also gets the rows of an address export; nil unless the caller asked.
    var copiesRows: Bool?
}

/// The body of a client that may have taken its line ends out, as curl's `-d @FILE` does: the whole
/// list is its first line then, and reads as one person or none.
struct FormBody {
    private var hasLineEnd = false
    private var atSignsCount = 0

    mutating func look(at bytes: Span<UInt8>) {
        if hasLineEnd { return }
        for at in bytes.indices {
            if bytes[at] == 0x0A || bytes[at] == 0x0D { hasLineEnd = true }
            if bytes[at] == UInt8(ascii: "@") { atSignsCount += 1 }
        }
    }

    /// Whether more people stand in the only line than were read from it.
    func lacksLines(rowsCount: Int) -> Bool { !hasLineEnd && atSignsCount > rowsCount }
}

/// One import on its way.
final class ImportSession {
    /// Rows that became domain rules.
    private(set) var domainRulesCount: Int = 0
    let exchange: Exchange
    let plan: ImportPlan
    /// Warnings about the request; the parser has those about the list.
    var warnings: [String] = []
    var parser: ListParser
    var batch = ListBatch()
    /// Most rows have the reason and scope of the row before.
    var lastResolved: (reason: Reason, scope: Scope, record: Resolved)?
    /// Digests of the batch; nil for what is no address.
    var people: [Recipient?] = []
    private var groups: [ImportGroup] = []
    private var keys: Set<ImportKey> = []
    /// What the list calls people of the part: one name for each mark that is staged, the last.
    private var named: [MarkKey: [UInt8]] = [:]
    /// What a list that is taken back lifts, and the notes of repeated rows.
    private var others: [Draft] = []
    /// Rows that may need no write (RepeatedRows.swift): the next batch, and the one in progress.
    var collecting: RepeatBatch = RepeatBatch()
    var settling: RepeatBatch?
    var batchesCount: UInt32 = 0
    /// False on a cache node, and without a lease.
    var maySkipRows: Bool = false
    /// The tenant's fence as it was last read; in an undo by time, the undo's own.
    var fence: UndoFence = UndoFence(millis: 0)
    /// In an undo by time: the imports that others have repeated; nil until they are known.
    var repeatedImports: Set<ImportID>? = []
    /// Whether the audit log has an entry for the undo.
    var isUndoLogged: Bool = false
    /// People in the part that is being filled.
    private(set) var staged = 0
    /// Sent and not acknowledged, by part.
    var inFlight: [UInt32: [Draft]] = [:]
    /// When the exported pauses and soft bounces of each part began, in milliseconds since 1970.
    var starts: [UInt32: [MarkKey: UInt64]] = [:]
    /// Refused for now: offered again.
    var refused: Set<UInt32> = []
    /// Why, the last time.
    var obstacle = Refusal.busy
    var lastPart: UInt32 = 0
    var accepted = 0
    var already = 0
    var invalid = 0
    var rejected: [(line: Int, why: String)] = []
    /// Rejected rows that have a valid address or a recipient hash.
    private(set) var lostCount: Int = 0
    /// Rows that say that the person may be written to.
    var skipped = ListTally()
    private(set) var doubtfulCount: Int = 0
    var datesLeftOut = ListTally()
    var reasonsLeftOut = ListTally()
    var refsLeftOut = ListTally()
    /// Rows that are older than a consent: those that were suppressed, and those that were skipped.
    var beforeConsent = ListTally()
    /// Rows whose suppression expires, and rows that also stop transactional mail.
    var expiring = ListTally()
    var transactional = ListTally()
    var resubscribed = ListTally()
    /// Exported rows that are older than a consent, and are kept because of a later import.
    var importedAfterConsent: ListTally = ListTally()
    /// Rows that name an unknown stream or topic, and are stored for a whole stream instead.
    var unknownScopes: ListTally = ListTally()
    /// Rows for an essential stream that give no reason, and are stored for marketing mail instead.
    var withoutReason: ListTally = ListTally()
    /// The exceptions of an export that wait for the end (ImportedExceptions.swift).
    var exceptions: [(key: MarkKey, line: Int)] = []
    var restoredExceptions: ListTally = ListTally()
    private var unacknowledged: UnacknowledgedRecords = UnacknowledgedRecords()
    /// `fatal` asks the caller to say which rows are opt-outs.
    private(set) var needsChoice = false
    /// What became of the last row.
    private var last = RowOutcome.skipped
    /// What became of the objections that rows show beside their own reasons, and of the last one.
    private(set) var objections: (accepted: Int, already: Int, skipped: Int) = (0, 0, 0)
    private var lastObjection: RowOutcome = .skipped
    /// The line behind which nothing was read, and why.
    var fatal: (line: Int, why: String)?
    /// Some rows are of an export of our own.
    var isExport = false
    /// The streams in which the rows of an address export are suppressed.
    var writtenStreams: [StreamID: String] = [:]
    /// Took less than it was offered.
    var isPaused = false
    var hasEnded = false
    /// What is known of a body that curl calls a form.
    var form: FormBody?
    /// The time of the last acknowledgment, or of the beginning.
    var progressAt: RunningTime

    init(_ exchange: Exchange, _ plan: ImportPlan, now: RunningTime) {
        self.exchange = exchange
        self.plan = plan
        parser = ListParser(options: plan.options)
        progressAt = now
    }

    /// Parts that it may have on their way: its share of its tenant's.
    var partsMost = Limits.importPartsCount
    var hasRoomForParts: Bool { inFlight.count < partsMost }
    /// Whether more rows may be read.
    var hasRoom: Bool {
        hasRoomForParts && collecting.openCount < RepeatBatch.rowsCount && repeatedImports != nil
    }
    /// Repeated rows that are neither skipped nor written yet.
    var openRepeatsCount: Int { collecting.openCount + (settling?.openCount ?? 0) }

    /// Adds a person to the part; false when it has this very mark already.
    func stage(_ row: ImportRow, standing: StandingMark?) -> Bool {
        let (recipient, scope, reason) = (row.key.person.recipient, row.key.scope, row.key.reason)
        let end: UInt64 = row.end
        if !row.ref.isEmpty { named[row.key] = row.ref }
        if !row.address.isEmpty { named[row.key.person.addressKey] = row.address }
        let (source, shown): (Source, Source) =
            standing?.sources(keepingWriteTime: plan.origin?.keepsWriteTime == true)
            ?? (.imported, .imported)
        let millis = standing?.since(row.millis) ?? row.millis
        var hasTooManyImports: Bool = false
        if let mark = standing?.mark, let id = plan.origin?.id, !reason.mayExpire {
            hasTooManyImports = RepeatRules().hasTooManyImports(mark, for: id)
        }
        let at =
            groups.firstIndex {
                $0.reason == reason && $0.scope == scope && $0.source == source
                    && $0.hasTooManyImports == hasTooManyImports
            } ?? groups.count
        if at == groups.count {
            groups.append(
                ImportGroup(
                    scope: scope,
                    reason: reason,
                    source: source,
                    hasTooManyImports: hasTooManyImports
                )
            )
        }
        guard keys.insert(ImportKey(recipient: recipient, group: at)).inserted else {
            if reason.mayExpire { groups[at].extend(recipient, to: end) }
            return false
        }
        staged += 1
        groups[at].recipients.append(recipient)
        groups[at].millis.append(millis)
        groups[at].shownSources.append(shown)
        if reason.mayExpire { groups[at].ends.append(end) }
        return true
    }

    /// Remembers a record of the part that is being filled; false if an earlier row, whose part is
    /// not acknowledged yet, was counted for it.
    func noteNew(_ key: MarkKey) -> Bool { unacknowledged.insert(key, part: lastPart + 1) }

    /// The view shows the records of acknowledged parts by itself.
    func forgetAcknowledged() { unacknowledged.forget(before: inFlight.keys.min() ?? lastPart + 1) }

    /// Notes what the list calls somebody.
    func name(_ key: MarkKey, _ ref: [UInt8]) {
        guard !ref.isEmpty else { return }
        if RuleDomain.name(inReference: ref) != nil { domainRulesCount += 1 }
        collecting.rename(key, to: ref)
        settling?.rename(key, to: ref)
    }

    /// What it calls people, for the part that is about to be taken.
    func takeNamed() -> [(key: MarkKey, ref: [UInt8])] {
        defer { named.removeAll(keepingCapacity: true) }
        return named.map { (key: $0.key, ref: $0.value) }
    }

    /// Adds writes other than suppressions to the part.
    func add(_ drafts: [Draft]) {
        others += drafts
        staged += drafts.count
    }

    /// What was staged, ready to be written, and begins the next part.
    func takePart() -> [Draft] {
        let drafts = groups.flatMap { $0.drafts(plan.tenant, plan.origin) } + others
        others = []
        groups.removeAll(keepingCapacity: true)
        keys.removeAll(keepingCapacity: true)
        staged = 0
        return drafts
    }

    /// Takes over what the reader found out without us.
    func takeNotes() {
        for refusal in batch.refusals {
            let why = refusal.fault.description
            reject(refusal.line, why, isLost: refusal.fault.mayLoseOptOut)
            if refusal.isFatal { fatal = (refusal.line, why) }
            if case .needsChoice = refusal.fault { needsChoice = true }
        }
        skipped.add(batch.skipped)
        doubtfulCount += batch.doubtfulCount
        datesLeftOut.add(batch.datesLeftOut)
        reasonsLeftOut.add(batch.reasonsLeftOut)
    }

    /// Counts a row once, by the best that became of any spelling of its address.
    ///
    /// A row's objection is counted separately.
    func count(_ outcome: RowOutcome, of row: ListRow) {
        if row.isObjection { return count(objection: outcome, of: row) }
        let line: Int = row.line
        if row.isAlternative {
            switch (last, outcome) {
            case (.refused(let why), .already), (.refused(let why), .accepted):
                invalid -= 1
                if why.losesOptOut { lostCount -= 1 }
                if rejected.last?.line == line { rejected.removeLast() }
            case (.already, .accepted): already -= 1
            default: return
            }
        }
        last = outcome
        switch outcome {
        case .accepted: accepted += 1
        case .already: already += 1
        case .skipped: skipped.add(line: line)
        case .postponed: break
        case .refused(let why): reject(line, why)
        }
    }

    /// A rejected objection rejects its row, unless that is rejected already.
    private func count(objection outcome: RowOutcome, of row: ListRow) {
        if row.isAlternative {
            switch (lastObjection, outcome) {
            case (.refused, .already), (.refused, .accepted): break
            case (.already, .accepted): objections.already -= 1
            default: return
            }
        }
        lastObjection = outcome
        switch (last, outcome) {
        case (_, .accepted): objections.accepted += 1
        case (_, .already): objections.already += 1
        case (_, .skipped): objections.skipped += 1
        case (.refused, .refused), (_, .postponed): break
        case (_, .refused(let why)): reject(row.line, why)
        }
    }

    func reject(_ line: Int, _ why: RowRefusal) {
        reject(line, why.description, isLost: why.losesOptOut)
    }

    private func reject(_ line: Int, _ why: String, isLost: Bool) {
        invalid += 1
        if isLost { lostCount += 1 }
        if rejected.count < Limits.importRejectedCount { rejected.append((line, why)) }
    }
}

/// What each tenant may still read in this turn, in rows of lists.
struct RowBudget {
    private let all: Int
    private var each: Int
    private var taken: [TenantID: Int] = [:]

    init(rows: Int) {
        all = rows
        each = rows
    }

    /// Begins a turn.
    ///
    /// - Parameter tenantsCount: those with lists; each gets the same.
    mutating func begin(tenantsCount: Int) {
        each = max(all / max(tenantsCount, 1), 1)
        taken.removeAll(keepingCapacity: true)
    }

    /// Rows that a tenant may still read.
    func left(_ tenant: TenantID) -> Int { max(each - taken[tenant, default: 0], 0) }

    /// Some of them were read.
    mutating func take(_ rows: Int, of tenant: TenantID) { taken[tenant, default: 0] += rows }

    /// The rest of this turn is the others'.
    mutating func end(_ tenant: TenantID) { taken[tenant] = each }
}
