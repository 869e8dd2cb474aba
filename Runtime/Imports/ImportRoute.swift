// POST /v1/import: a list of any length, as fast as the log takes it and no faster.
//
//     body ──► rows ──► digests ──► parts of 512 people ──► node loop
//       ▲                               │ at most 8 on their way
//       └──── resume ◄──── acknowledged ┘
//
// A turn reads a bounded number of rows, all imports of a loop together, so that another client's
// check never waits for a list, and the same number for each tenant. When enough parts are on their
// way the connection is not read any further, and TCP tells the sender. What the node loop is too
// busy for is offered again; only a disk that fails or stays full ends an import before its list
// does, and says how far it came. Importing the same list again is harmless: a row that is
// suppressed already counts as that, and is mostly not written (RepeatedRows.swift).

import Address
import Cluster
package import EventLoop
import Lists
package import NodeAPI
import NodeCatalog
package import NodeShared
import Records
package import Servers
import Storage
import Suppression
package import Wire
package import WorkerCore

/// The running imports of one worker thread.
package final class ImportService {
    let worker: WorkerContext
    let writes: WriteQueue
    let jobs: JobQueue
    private(set) var imports: [Exchange: ImportSession] = [:]
    /// Undos by ID whose bodies are still arriving; at most one for each connection.
    var waitingUndos: [Exchange: (job: () -> ImportUndoJob, body: DryRunScan)] = [:]
    /// Rows that may still be read in this turn.
    var importRows = RowBudget(rows: Limits.importRowsPerTurnCount)
    private var timer: EventLoop.Timer?

    package init(worker: WorkerContext, writes: WriteQueue, jobs: JobQueue) {
        self.worker = worker
        self.writes = writes
        self.jobs = jobs
    }

    /// Creates the timer that offers refused parts again.
    package func start(on loop: Loop) throws(LoopError) {
        timer = try EventLoop.Timer(on: loop, after: 0) { [unowned self] in
            goOnImporting(retries: true)
        }
    }

    /// Closes the timer.
    package func close() { timer?.close() }

    /// Whether a request is an import that has not been answered yet.
    package func isRunning(_ exchange: Exchange) -> Bool {
        imports[exchange] != nil || waitingUndos[exchange] != nil
    }

    /// Stops an import without a response; false if the request is none.
    @discardableResult
    package func cancel(_ exchange: Exchange) -> Bool {
        if waitingUndos.removeValue(forKey: exchange) != nil { return true }
        guard let session = imports.removeValue(forKey: exchange) else { return false }
        session.hasEnded = true
        return true
    }

    /// The request's body has ended.
    package func bodyEnded(_ exchange: Exchange) {
        if let session = imports[exchange] { endImport(session) }
        beginWaitingUndo(exchange)
    }

    /// Looks after imports while there are any.
    private func watchImports() {
        if imports.isEmpty {
            timer?.stop()
        } else {
            timer?.start(after: Limits.importRetryMillis, every: Limits.importRetryMillis)
        }
    }

    /// Begins an import; the body follows.
    package func beginImport(
        _ call: Call,
        by asker: RecognisedKey,
        _ exchange: Exchange,
        into answer: inout HTTPAnswer
    ) throws -> Disposition {
        if let job = try undoByID(call, by: asker, exchange) {
            waitingUndos[exchange] = (job, DryRunScan())
            return .later
        }
        guard call.mayBeList else {
            throw Refused(
                .unsupportedMediaType,
                "Send the list itself as the body: CSV, NDJSON, JSON or text, also compressed "
                    + "by gzip. curl does so with --data-binary @FILE."
            )
        }
        let plan = try importPlan(call, by: asker)
        let takers = imports.values.map(\.plan.tenant)
        guard TenantPlaces(count: Limits.importsCount).hasRoom(for: asker.tenant.id, takers: takers)
        else {
            answer.unavailable(
                "This tenant is using its share of the \(Limits.importsCount) concurrent imports "
                    + "of this worker thread. Wait for one to finish."
            )
            return .answered
        }
        let session = ImportSession(exchange, plan, now: worker.now().running)
        if let stream = call.parameter("stream"),
            !asker.tenant.hasMail(stream: stream, topic: call.parameter("topic") ?? [])
        {
            session.warnings = ["the stream or topic is deleted; its rows stop no other mail"]
        }
        if call.mediaType == Array("application/x-www-form-urlencoded".utf8) {
            session.form = FormBody()
        }
        if plan.undo != nil {
            session.repeatedImports = nil
            let job = TimeUndoPreparation(exchange, plan.tenant, writes: writes, on: worker)
            job.done = { (session.fence, session.repeatedImports) = ($0, $1) }
            guard jobs.begin(job, into: &answer) == .later else { return .answered }
        } else if worker.cache == nil {
            session.maySkipRows = worker.view.mayAllow(worker.now())
            session.fence = UndoFence(of: plan.tenant) { worker.catalog.registers[$0] }
        }
        imports[exchange] = session
        watchImports()
        return .later
    }

    private func importPlan(_ call: Call, by asker: RecognisedKey) throws -> ImportPlan {
        let tenant = asker.tenant
        var scope: Scope?
        if let stream = call.parameter("stream") {
            scope = try tenant.recordScope(stream: stream, topic: call.parameter("topic") ?? [])
        }
        var reason: Reason = .imported
        if let word = call.parameter("reason") {
            guard let named = Reason(named: String(decoding: word, as: UTF8.self)) else {
                let known = Reason.known.compactMap(\.name).joined(separator: ", ")
                throw Refused(.badRequest, "`reason` must be one of: \(known).")
            }
            reason = named
        }
        let undo = try undoPlan(call, by: asker, scope)
        let column = call.parameter("column").map { String(decoding: $0, as: UTF8.self) }
        let ref = call.parameter("ref").map { String(decoding: $0, as: UTF8.self) }
        var options = ListOptions(column: column, ref: ref, nowMillis: worker.now().wallMillis)
        try call.readChoices(into: &options)
        if reason == .erasure { options.allowsErasure = true }
        let skipsResubscribed: Bool? = try call.choice("skip_resubscribed")
        if skipsResubscribed == true { try worker.needMarks() }
        options.skipsResubscribed = skipsResubscribed == true
        options.essentialStreams = tenant.namedStreams.filter { $0.isEssential }.map { $0.name }
        let takesDomainRules = try call.isSwitchedOn("domain_rules")
        if takesDomainRules { try worker.needDomainRules(tenant) }
        guard !takesDomainRules || undo == nil else {
            throw Refused(.badRequest, "Undo an import of domain rules by its ID, not by time.")
        }
        options.takesDomainRules = takesDomainRules
        let mayCopy: Bool = undo == nil && !tenant.hasTransactionalMail(in: scope ?? .tenant)
        return ImportPlan(
            tenant: tenant.id,
            scope: scope,
            reason: reason,
            isOfTransactional: !tenant.isStopped(by: .imported, in: scope ?? .tenant),
            isOfEssential: tenant.settings.essentialStreams.contains(scope?.stream ?? .any),
            isInferred: try call.isSwitchedOn("inferred"),
            options: options,
            skipsResubscribed: skipsResubscribed,
            hasOptOutDates: try call.isSwitchedOn("opt_out_dates"),
            takesDomainRules: takesDomainRules,
            pepper: hexText(tenant.digester.fingerprint),
            isPart: call.parameter("id") != nil,
            identifies: call.parameter("identify") != nil,
            undo: undo,
            origin: try importOrigin(call, by: asker),
            exceptionEvidence: exceptionEvidence(by: asker),
            copiesRows: try call.isSwitchedOn("copy_to_stream") ? mayCopy : nil
        )
    }

    /// Takes some of a body; what is left is offered again.
    package func receiveImport(_ exchange: Exchange, _ bytes: Span<UInt8>) -> Int {
        waitingUndos[exchange]?.body.read(bytes)
        // Answered early: the connection drops the rest.
        guard let session = imports[exchange] else { return bytes.count }
        var taken = 0
        let tenant = session.plan.tenant
        while taken < bytes.count, session.hasRoom, importRows.left(tenant) > 0, !session.hasEnded {
            let rest = bytes.extracting(taken..<bytes.count)
            session.form?.look(at: rest)
            let room = min(Limits.importPartCount - session.staged, importRows.left(tenant))
            taken += session.parser.parse(rest, limit: room, into: &session.batch)
            // Text without rows takes time as well.
            if session.batch.count < room, taken < bytes.count { importRows.end(tenant) }
            stage(session)
            if session.parser.isEnded { break }
        }
        if session.hasEnded { return bytes.count }
        session.isPaused = taken < bytes.count
        if session.parser.isEnded {
            endImport(session)
            return bytes.count
        }
        return taken
    }

    /// The body has ended: what the parser still holds are the last rows, or all of a short list.
    private func endImport(_ session: ImportSession) {
        guard !session.hasEnded else { return }
        session.hasEnded = true
        while !session.parser.finish(limit: Limits.importPartCount, into: &session.batch) {
            stage(session)
        }
        stage(session)
        guard imports[session.exchange] != nil else { return }
        let rowsCount = session.accepted + session.already + session.skipped.count + session.invalid
        if session.form?.lacksLines(rowsCount: rowsCount + session.doubtfulCount) == true,
            !session.parser.asksForDryRun
        {
            return refuse(
                session,
                "The list has no line breaks: curl's -d removes them. Send it with --data-binary "
                    + "@FILE. Nothing was suppressed."
            )
        }
        sendPart(session)
        finishIfDone(session)
    }

    /// Turns the rows read so far into drafts.
    private func stage(_ session: ImportSession) {
        importRows.take(session.batch.count, of: session.plan.tenant)
        session.takeNotes()
        guard let tenant = worker.catalog.tenant(session.plan.tenant), !tenant.isDeleted else {
            session.batch.removeAll()
            return stop(session, "The tenant was deleted.")
        }
        digest(session, tenant)
        let seconds = worker.now().wallMillis / 1_000
        for at in session.batch.rows.indices {
            let row = session.batch.rows[at]
            let outcome = stage(row, session.people[at], session, tenant, atSeconds: seconds)
            if case .refused(.noScope) = outcome {
                return refuse(session, "\(RowRefusal.noScope).")
            }
            if case .refused(.unknownScope) = outcome, !worker.isInContact {
                session.batch.removeAll()
                return stop(session, "This node is out of contact, and may lack a row's topic.")
            }
            session.count(outcome, of: row)
            if row.scope != nil, session.plan.undo == nil {
                copyToStream(row, session.people[at], session, tenant, atSeconds: seconds)
            }
            if session.staged >= Limits.importPartCount { sendPart(session) }
        }
        session.batch.removeAll()
    }

    /// First all digests, each asking for its line of the filter, then all look-ups.
    private func digest(_ session: ImportSession, _ tenant: KnownTenant) {
        let filter = worker.view.memory().filter
        session.people.removeAll(keepingCapacity: true)
        let text = session.batch.text
        for row in session.batch.rows {
            let recipient =
                row.address.isEmpty
                ? row.person?.recipient
                : worker.recipient(text.span.extracting(row.address), tenant)
            if let recipient { filter.prefetch(recipient) }
            session.people.append(recipient)
        }
    }

    /// Stages one spelling of a row's person; with `copyScope`, there instead of in its own scope.
    func stage(
        _ row: ListRow,
        _ recipient: Recipient?,
        _ session: ImportSession,
        _ tenant: KnownTenant,
        atSeconds seconds: UInt64,
        copyScope: Scope? = nil
    ) -> RowOutcome {
        if let undo = session.plan.undo {
            guard let recipient else { return .refused(.noAddress) }
            return takeBack(recipient, undo, row, session)
        }
        var scope = session.plan.scope
        var reason = row.reason ?? session.plan.reason
        var lacksReason: Bool = false
        if let person = row.person {
            session.isExport = true
            guard person.isSuppressed || reason.isException else { return .skipped }
            do throws(RowRefusal) {
                let text = session.batch.text
                // An address or a domain is hashed again, so its row may come from any tenant.
                let isRule: Bool = row.ref.map { text[$0].first == UInt8(ascii: "@") } ?? false
                let pepper: String? = row.address.isEmpty && !isRule ? session.plan.pepper : nil
                scope = try tenant.scope(of: person, text.span, pepper: pepper) ?? scope
            } catch { return .refused(error) }
            // A reason of a newer version stops all mail, and `import` does not.
            if row.reason == nil { reason = .manual }
        } else if let names = row.scope, names.isCertain || reason.isException {
            session.isExport = true
            scope = copyScope ?? (try? tenant.scope(named: names, in: session.batch.text))
            if scope == nil { return .refused(.unknownScope) }
            if row.reason == nil { reason = .manual }
        } else {
            if let names = row.scope {
                session.isExport = true
                let own: Scope? = try? tenant.scope(named: names, in: session.batch.text)
                scope = copyScope ?? own ?? guessedScope(of: row, session, tenant)
                if scope == nil { return .refused(.unknownScope) }
                if own == nil, !row.isContinuation { session.unknownScopes.add(line: row.line) }
            }
            if let named = scope {
                lacksReason = session.lacksReason(reason, in: named, tenant)
                let record: Resolved = session.resolve(reason, in: named, tenant)
                (scope, reason) = (record.scope, record.reason)
            }
        }
        guard var recipient else { return .refused(.noAddress) }
        let rule: RuleDomain?
        do { rule = try domainRule(in: row, reason, session, tenant) } catch {
            return .refused(error)
        }
        if let rule {
            recipient = rule.person.recipient
            if reason == .imported { reason = .unsubscribe }
        }
        guard let scope else { return .refused(row.person == nil ? .noScope : .unknownScope) }
        let key = MarkKey(
            person: Person(tenant: session.plan.tenant, recipient: recipient),
            scope: scope,
            reason: reason
        )
        if reason.isException {
            return row.isAlternative ? .skipped : postpone(exception: key, line: row.line, session)
        }
        var end: UInt64 = 0
        // An export states every expiry, so its row without one is permanent.
        if let life = reason.defaultLifeSeconds, !row.isExported || row.untilMillis != nil {
            end = row.untilMillis.map { ($0 + 999) / 1_000 } ?? seconds + life
            if end <= seconds { return .skipped }
            end = notBefore(end, key, atSeconds: seconds)
        }
        let millis = row.createdAtMillis ?? 0
        // What cannot be read shows no consent, so the row is suppressed.
        let latest: UInt64 = max(millis, row.person?.latestMillis ?? 0)
        var consent: LaterConsent = (try? laterConsent(key, after: latest)) ?? .absent
        let isDateKnown: Bool =
            row.person.map { $0.latestMillis != nil }
            ?? (row.isOptOutDate || session.plan.hasOptOutDates)
        let skipsResubscribed: Bool = session.plan.skipsResubscribed ?? isDateKnown
        if consent == .whole, skipsResubscribed {
            if !row.isContinuation { session.resubscribed.add(line: row.line) }
            return .skipped
        }
        // An import stores only the oldest date, so it may stand for a later opt-out as well.
        if row.person?.isLatestImport == true {
            consent = (try? laterConsent(key, after: millis)) ?? .absent
        }
        let complainedOf: Resolved? = session.block(besideComplaintIn: row, tenant)
        let alsoStopsStream: Bool = complainedOf != nil
        if let manual: MarkKey = complainedOf?.key(of: key.person) {
            let row = ImportRow(key: manual, millis: millis)
            let standing = worker.view.standing(manual, atSeconds: seconds)
            if !postpone(row, standing, session) { _ = session.stage(row, standing: standing) }
        }
        var ref: [UInt8] = rule?.reference ?? []
        if let place = row.ref, rule == nil {
            do throws(RefFault) {
                ref = try checkedRef(session.batch.text.span.extracting(place))
            } catch { ref = [] }
            if ref.isEmpty { session.refsLeftOut.add(line: row.line) }
        }
        session.name(key, ref)
        if row.scope != nil { session.noteWritten(key.scope.stream, of: tenant) }
        if !row.isAlternative {
            if lacksReason { session.withoutReason.add(line: row.line) }
            if end > 0 { session.expiring.add(line: row.line) }
            if reason.blocks(.transactional) && tenant.hasTransactionalMail(in: key.scope)
                || alsoStopsStream
            {
                session.transactional.add(line: row.line)
            }
        }
        var record = ImportRow(key: key, millis: millis, end: end, ref: ref)
        if tenant.storesAddresses {
            let text: [UInt8] = Array(session.batch.text[row.address])
            record.address = worker.address(text.span, storedWith: key, tenant)
        }
        let standing = worker.view.standing(key, atSeconds: seconds)
        let isNew: Bool = standing == nil || endsException(key)
        if !isNew, postpone(record, standing, session) { return .already }
        if end > 0, row.isExported, standing == nil, session.plan.origin?.keepsWriteTime == true {
            session.starts[session.lastPart + 1, default: [:]][key] = millis
        }
        let isFirst = session.stage(record, standing: standing)
        guard isFirst, isNew, session.noteNew(key) else { return .already }
        if consent == .whole, skipsResubscribed {
            if !row.isAlternative { session.importedAfterConsent.add(line: row.line) }
        } else if consent != .absent, !row.isAlternative {
            session.beforeConsent.add(line: row.line)
        }
        return .accepted
    }

    /// The domain that a row blocks; nil for a row about one mailbox.
    ///
    /// A bounce or a complaint of `*@gmail.com` is about that literal mailbox, never its domain.
    private func domainRule(
        in row: ListRow,
        _ reason: Reason,
        _ session: ImportSession,
        _ tenant: KnownTenant
    ) throws(RowRefusal) -> RuleDomain? {
        if let person = row.person {
            guard let place = row.ref,
                let name = RuleDomain.name(inReference: Array(session.batch.text[place]))
            else { return nil }
            let isForeign: Bool =
                person.key.map { !session.batch.text[$0].elementsEqual(session.plan.pepper.utf8) }
                ?? false
            guard session.plan.takesDomainRules, DomainRules.reasons.contains(reason),
                let rule = worker.ruleDomain(name, tenant),
                isForeign || rule.person.recipient == person.recipient
            else { throw .domainRule }
            return rule
        }
        guard session.plan.takesDomainRules,
            reason == .imported || DomainRules.reasons.contains(reason),
            let name = ListAddress.domain(ofPattern: Array(session.batch.text[row.address]))
        else { return nil }
        guard let rule = worker.ruleDomain(name, tenant) else { throw .noAddress }
        return rule
    }

    /// When a new mark ends, 0 for never: what stands already must not end sooner for it.
    private func notBefore(_ end: UInt64, _ key: MarkKey, atSeconds seconds: UInt64) -> UInt64 {
        guard worker.view.memory().filter.hasSeen(key.person, key.scope) else { return end }
        do {
            guard let mark = try worker.view.mark(key) else { return 0 }
            guard mark.isSuppressed(atSeconds: seconds) else { return end }
            return mark.end(atSeconds: seconds).map { max($0, end) } ?? 0
        } catch { return 0 }  // what cannot be read may stand for ever
    }

    func sendPart(_ session: ImportSession) {
        guard session.staged > 0 else { return }
        if session.inFlight.isEmpty { session.progressAt = worker.now().running }
        session.lastPart += 1
        let tenant = worker.catalog.tenant(session.plan.tenant)
        let named = tenant.map { worker.drafts(naming: session.takeNamed(), $0) } ?? []
        session.inFlight[session.lastPart] = named + session.takePart()
        offer(session.lastPart, session)
    }

    private func offer(_ part: UInt32, _ session: ImportSession) {
        guard let drafts = session.inFlight[part] else { return }
        session.refused.remove(part)
        let caller = Caller(door: .imports, exchange: session.exchange, part: part)
        let id: ImportID? = session.plan.origin?.id
        writes.send(
            drafts,
            policy: .strict,
            caller: caller,
            importID: id,
            starts: session.starts[part] ?? [:],
            pending: .imported
        )
    }

    /// The gate has decided about a part.
    package func importAnswered(_ caller: Caller, _ outcome: WriteOutcome) {
        guard let session = imports[caller.exchange] else { return }
        switch outcome {
        case .durable:
            session.inFlight[caller.part] = nil
            session.starts[caller.part] = nil
            session.forgetAcknowledged()
            session.progressAt = worker.now().running
            finishIfDone(session)
        case .refused(let refusal) where refusal == .busy || refusal == .notDurable:
            session.refused.insert(caller.part)
            session.obstacle = refusal
        case .refused(let refusal): stop(session, refusal.detail)
        }
    }

    /// Once a turn: each tenant gets the same number of rows, and each of its imports a part of its
    /// writes.
    package func shareImports() {
        var counts: [TenantID: Int] = [:]
        for session in imports.values { counts[session.plan.tenant, default: 0] += 1 }
        importRows.begin(tenantsCount: counts.count)
        for session in imports.values {
            let count = counts[session.plan.tenant] ?? 1
            session.partsMost = max(Limits.importPartsCount / count, 1)
        }
    }

    /// Offers refused parts again, and lets paused imports go on; once a turn and by the timer.
    package func goOnImporting(retries: Bool) {
        if retries, imports.isEmpty { return watchImports() }
        // Whoever waits longest is first where there is not room for all.
        for session in imports.values.sorted(by: { $0.progressAt < $1.progressAt }) {
            // The preparation of an undo by time has failed, and has answered.
            if session.repeatedImports == nil, jobs[session.exchange] == nil {
                cancel(session.exchange)
                continue
            }
            if retries {
                let silent = worker.now().running.nanos(since: session.progressAt)
                if !session.inFlight.isEmpty, silent > Limits.importSilenceNanos {
                    let why = session.obstacle.detail
                    stop(session, "Nothing could be stored for a minute. \(why)")
                    continue
                }
                for part in session.refused { offer(part, session) }
                if !session.exceptions.isEmpty { finishIfDone(session) }
            }
            if session.isPaused, session.hasRoom {
                session.isPaused = false
                worker.resume(session.exchange)
            }
        }
    }

    /// Answers an import whose rows are all durable.
    func finishIfDone(_ session: ImportSession) {
        guard session.hasEnded, session.inFlight.isEmpty, session.staged == 0,
            session.openRepeatsCount == 0
        else { return }
        if !session.exceptions.isEmpty { restoreExceptions(session) }
        guard session.exceptions.isEmpty, session.inFlight.isEmpty else { return }
        imports[session.exchange] = nil
        jobs[session.exchange] = nil
        // A row may have stored only its objection.
        let objectionsCount: Int = session.objections.accepted + session.objections.already
        let suppressed = max(session.accepted + session.already, objectionsCount)
        let identity = session.plan.identifies ? identity(of: session.plan.tenant) : nil
        if identity == nil || session.needsChoice, let (line, why) = session.fatal {
            // Not read to its end, which a caller that looks at the status alone must see.
            var rest = session.needsChoice ? " Nothing was written." : ""
            if suppressed > 0 {
                let done = session.plan.undo == nil ? "suppressed" : "done"
                rest = " The rest was not read; the \(suppressed) recipients before it are \(done)."
                rest += session.idSentence
            }
            return worker.completeHTTP(session.exchange) {
                $0.problem(.badRequest, detail: "Line \(line): \(why).\(rest)")
            }
        }
        let isOneBadLine = session.invalid == 1 && session.rejected[0].line == 1
        let othersCount: Int = session.skipped.count + session.doubtfulCount + session.lostCount
        if isOneBadLine, suppressed + othersCount == 0, !session.isExport {
            return worker.completeHTTP(session.exchange) {
                $0.problem(.badRequest, detail: "Line 1: \(session.rejected[0].why).")
            }
        }
        worker.completeHTTP(session.exchange) { session.respond(identity, into: &$0) }
    }

    /// Where imported rows go: what the command line binds the progress of a list to.
    private func identity(of tenant: TenantID) -> ImportIdentity? {
        guard worker.catalog.clusterID != 0, let known = worker.catalog.tenant(tenant) else {
            return nil
        }
        return ImportIdentity(
            cluster: worker.catalog.clusterID,
            tenant: tenant.raw,
            pepper: known.digester.fingerprint,
            streams: known.namedStreams
        )
    }

    /// Ends an import before its list; what was acknowledged stays.
    private func stop(_ session: ImportSession, _ why: String) {
        session.hasEnded = true
        guard imports.removeValue(forKey: session.exchange) != nil else { return }
        let waiting = session.inFlight.count * Limits.importPartCount + session.openRepeatsCount
        let kept = max(session.accepted + session.already - waiting - session.staged, 0)
        worker.completeHTTP(session.exchange) {
            $0.unavailable(
                "\(why) At least \(kept) rows are stored. Importing the list again is harmless."
                    + session.idSentence
            )
        }
    }

    /// Ends an import that the caller must ask for in another way.
    private func refuse(_ session: ImportSession, _ why: String) {
        session.batch.removeAll()
        session.hasEnded = true
        guard imports.removeValue(forKey: session.exchange) != nil else { return }
        worker.completeHTTP(session.exchange) { $0.problem(.badRequest, detail: why) }
    }
}

extension Call {
    /// Whether a parameter is `true`, `1` or without a value; `false` and `0` are accepted too.
    fileprivate func isSwitchedOn(_ name: StaticString) throws -> Bool { try choice(name) ?? false }

    /// The same, but nil for a missing parameter.
    fileprivate func choice(_ name: StaticString) throws -> Bool? {
        switch parameter(name).map({ String(decoding: $0, as: UTF8.self).lowercased() }) {
        case nil: return nil
        case "false", "0": return false
        case "", "true", "1": return true
        default: throw Refused(.badRequest, "`\(name)` must be true or false.")
        }
    }

    /// Reads the parameters that say which rows are opt-outs.
    fileprivate func readChoices(into options: inout ListOptions) throws {
        options.namesParameters = true
        options.refusesDryRun = true
        options.isVerbatim = try isSwitchedOn("verbatim")
        options.takesAll = try isSwitchedOn("all")
        options.hasSubscribers = try isSwitchedOn("contacts")
        guard !options.hasSubscribers || !options.takesAll else {
            throw Refused(
                .badRequest,
                "`contacts` says that the list has subscribers, whom `all` would suppress. "
                    + "Leave out `all`."
            )
        }
        options.skipsNeverSubscribed = try choice("skip_never_subscribed")
        guard options.skipsNeverSubscribed != true || !options.takesAll else {
            throw Refused(.badRequest, "`skip_never_subscribed` cannot be combined with `all`.")
        }
        options.allowsErasure = try isSwitchedOn("allow_erasure")
        options.isStrict = try choice("strict") ?? true
        func text(of name: StaticString) -> String? {
            parameter(name).map { String(decoding: $0, as: UTF8.self) }
        }
        options.encoding = text(of: "charset") ?? declaredCharset
        options.streamColumn = text(of: "stream_column")
        options.topicColumn = text(of: "topic_column")
        options.reason = text(of: "reason").flatMap { Reason(named: $0) }
        options.stream = text(of: "stream")
        options.isExclusive = parameter("only") != nil
        guard !options.isExclusive || !options.takesAll && parameter("where") == nil else {
            throw Refused(.badRequest, "`only` cannot be combined with `all` or `where`.")
        }
        guard let fields else { return }
        options.ignoredColumns = fields.places.filter { fields.isNamed($0, "ignore_column") }
            .map { String(decoding: fields.value($0), as: UTF8.self) }
        let name: StaticString = options.isExclusive ? "only" : "where"
        for place in fields.places where fields.isNamed(place, name) {
            let text = String(decoding: fields.value(place), as: UTF8.self)
            guard let condition = ListCondition(text) else {
                throw Refused(.badRequest, "`\(name)` must be COLUMN=VALUE.")
            }
            options.conditions.append(condition)
        }
        guard !options.takesAll || options.conditions.isEmpty else {
            throw Refused(.badRequest, "Pass either `all` or `where`.")
        }
    }

    /// The `charset` of `Content-Type`; nil for one such as `binary`, which names no encoding.
    private var declaredCharset: String? {
        let parts: [Substring] = String(decoding: contentType, as: UTF8.self).lowercased()
            .split { ";= \"".contains($0) }
        let name: String? = parts.drop { $0 != "charset" }.dropFirst().first.map { String($0) }
        return name.flatMap { ListEncoding.isSupported($0) ? $0 : nil }
    }

    /// Whether the body may be a list by its media type; which kind of list, its bytes tell.
    ///
    /// Programs name a list in many ways, and curl calls everything a form.
    fileprivate var mayBeList: Bool {
        switch String(decoding: mediaType, as: UTF8.self) {
        case "", "text/csv", "text/plain", "text/tab-separated-values", "application/csv",
            "application/json", "application/x-ndjson", "application/ndjson", "application/jsonl",
            "application/gzip", "application/x-gzip", "application/octet-stream",
            "application/x-www-form-urlencoded", "application/vnd.ms-excel":
            true
        default: false
        }
    }
}
