// One run of `quell import`: pieces out, answers back, and what they add up to.

import Client
import ClientBulk
package import CommandSupport
import Foundation
import Wire

package struct ImportRun {
    private var options: ImportOptions
    private let doors: Endpoints
    private let streams: ImportStreams
    let meter: Meter
    private(set) var journal: ImportJournal
    /// What earlier runs had done.
    private var earlier: ImportProgress
    /// What this one has done.
    private var now = ImportProgress()
    private var hasSent: Bool = false
    /// Rows of this run that name an unknown stream or topic.
    private var unknownScopes: LeftOut = LeftOut()
    /// Rows of this run that are older than a consent, and kept because of a later import.
    private var importedAfterConsent: LeftOut = LeftOut()
    private var streamOption: StreamOption = StreamOption()
    /// What was read from which column.
    private(set) var summary = ""
    /// Which values decided the rows, those of earlier runs included.
    private(set) var decisions = ListDecisions()
    /// `ListPiece.addressHashes` of the pieces that are not answered yet, the oldest first.
    private var unanswered: [Set<UInt64>] = []

    /// A provider's list, with one file for each scope, and the entries that were left out of it.
    package var download: (parts: [ImportOptions], echoesCount: Int)?

    var total: ImportProgress { earlier + now }

    /// Asks where the rows go, and how far an earlier run came.
    package init(_ options: ImportOptions, _ doors: Endpoints) throws(Failure) {
        self.options = options
        self.doors = doors
        var client: QuellClient?
        let (place, id, warnings, streams) = try doors.insist(&client, while: { true }) {
            open throws(ClientError) in
            try open.importTarget(
                stream: options.stream,
                topic: options.topic,
                reason: options.reason
            )
        }
        for warning in warnings { note("quell: warning: \(warning)") }
        self.streams = streams
        if options.choices.takesDomainRules {
            try doors.insist(&client, while: { true }) { open throws(ClientError) in
                try open.requireDomainRules()
            }
        }
        journal = ImportJournal(
            file: options.file,
            place: place,
            options: options.identity,
            build: options.build
        )
        journal.takeID(or: options.undo == nil ? id : nil)
        if options.restart { journal.remove() }
        earlier = journal.read()
        if earlier.rows > 0 { note("resuming after row \(earlier.rows)") }
        meter = Meter(totalBytes: journal.fileBytes, isShown: Terminal.showsNotes && !options.json)
    }

    /// Imports the list and prints the summary.
    ///
    /// - Returns: the exit code; nil for success.
    /// - Throws: if the list cannot be read to its end, or the nodes do not store it.
    package mutating func run() throws -> FailureCode? {
        do {
            for part in download?.parts ?? [options] {
                options = part
                while try !send() { continue }
            }
            // They describe only the last file.
            if download?.parts.count ?? 1 > 1 { decisions = ListDecisions() }
        } catch let fault as ListFault {
            meter.clear()
            let count = total.people
            let done = options.undo == nil ? "suppressed" : "done"
            let none = fault.needsChoice ? "; nothing was written" : ""
            let before: String =
                Terminal.count(count, "recipient") + " before that point "
                + (count == 1 ? "is" : "are")
            let rest = count == 0 ? none : "; \(before) \(done)"
            noteID()
            throw Failure(fault, rest: rest)
        } catch {
            meter.clear()
            noteID()
            if journal.isKept { note("run the same command again to resume") }
            throw error
        }
        meter.clear()
        journal.remove()
        write()
        try decisions.requireNoDoubt(file: options.file)
        if let line = total.lineWithoutReason {
            throw Failure.rowsWithoutReason(in: "\(options.file):\(line)")
        }
        let keptCount: Int = total.already + (total.objections?.already ?? 0)
        if options.undo != nil, total.invalid == 0, keptCount > 0 || total.people == 0 {
            if total.people == 0 {
                note(
                    "these recipients have no imported suppressions there; check --stream "
                        + "and --topic"
                )
            }
            return .no
        }
        let leftOutCount: Int = total.resubscribed.count + (download?.echoesCount ?? 0)
        guard total.people + leftOutCount > 0 || options.undo != nil else {
            let hasSkipped = decisions.all.contains { !$0.isSuppressed }
            let advice: String =
                hasSkipped && !options.hasSubscribers
                ? "; if every row is an opt-out, pass --all, which suppresses them all" : ""
            throw Failure(
                .rejectedRows,
                "\(options.file): contains no recipient to suppress; read as \(summary)\(advice)"
            )
        }
        return total.invalid > 0 ? .rejectedRows : nil
    }

    /// Sends what earlier runs have not.
    ///
    /// The last people of an earlier run go once more: a cluster that was put back to an older
    /// state since then counts them as new.
    /// - Returns: false when it did, and the list must be sent from its first row.
    mutating func send() throws -> Bool {
        var choices: RowChoices = options.choices
        if options.stream == choices.stream { choices.essentialStreams = streams.essential }
        let reader = try ListReader(
            path: options.file,
            column: options.column,
            ref: options.refColumn,
            format: options.format,
            hasSubscribers: options.hasSubscribers,
            choices: choices
        )
        let skipsResubscribed = options.skipResubscribed
        let (stream, topic, reason) = (options.stream, options.topic, options.reason)
        let takesDomainRules: Bool = options.choices.takesDomainRules
        let (id, undo) = (journal.id, options.undo)
        var pieces = ImportPieces(reader, sortingBehind: options.sortBehind, doors, meter)
        if let stream, undo == nil { streamOption = try StreamOption(stream, &pieces, doors) }
        let copiesToStream: Bool = streamOption.copiesRows
        let sender = PieceSender { [doors] piece, client, isWanted throws(Failure) in
            try doors.insist(&client, while: isWanted) { open throws(ClientError) in
                try open.importPiece(
                    piece,
                    stream: stream,
                    topic: topic,
                    reason: reason,
                    id: id,
                    skipsResubscribed: skipsResubscribed,
                    takesDomainRules: takesDomainRules,
                    copiesToStream: copiesToStream,
                    undo: undo
                )
            }
        }
        defer { sender.close() }
        var isRead = false
        var rowsSum: UInt64 = 0
        var lastDone: ListPiece?
        while true {
            while !isRead, sender.hasRoom {
                guard let piece = try pieces.next() else {
                    isRead = true
                    summary = pieces.summary
                    decisions = pieces.decisions
                    break
                }
                try check(piece)
                streamOption.see(piece)
                guard piece.throughRow - piece.count < earlier.rows else {
                    if !hasSent { journal.writeID() }
                    hasSent = true
                    try send(piece, with: sender)
                    continue
                }
                rowsSum &+= piece.rowsSum
                if piece.peopleCount > 0 { lastDone = piece }
                if piece.throughRow < earlier.rows { continue }
                guard piece.throughRow == earlier.rows, rowsSum == earlier.rowsSum else {
                    return anew("the earlier run sent its rows in another order")
                }
                sender.send(lastDone ?? piece)
                if let (_, known) = try sender.next(), known.accepted > 0 {
                    return anew("the cluster lacks what an earlier run imported")
                }
            }
            guard let (piece, answer) = try sender.next() else { break }
            take(piece, answer)
        }
        // What was read before a fault is sent and waited for all the same.
        if let fault = pieces.fault { throw fault }
        return true
    }

    /// Sends a piece once no other piece with one of its recipients is on its way.
    ///
    /// A node that gets both at the same time counts that recipient as new twice.
    private mutating func send(_ piece: ListPiece, with sender: PieceSender<ImportAnswer>) throws {
        let hashes = piece.addressHashes
        while unanswered.contains(where: { !$0.isDisjoint(with: hashes) }),
            let (earlier, answer) = try sender.next()
        {
            take(earlier, answer)
        }
        unanswered.append(hashes)
        sender.send(piece)
    }

    /// Begins at the first row after all.
    private mutating func anew(_ why: String) -> Bool {
        meter.clear()
        note("beginning at the first row: \(why)")
        earlier = ImportProgress()
        now = ImportProgress()
        return false
    }

    private func check(_ piece: ListPiece) throws(Failure) {
        if piece.addressesCount > 0, options.stream == nil {
            throw Failure(
                .usage,
                "--stream is missing: name the stream to suppress, or * for every stream"
            )
        }
    }

    private mutating func take(_ piece: ListPiece, _ answer: ImportAnswer) {
        for row in (piece.rejected + answer.rejected).sorted(by: { $0.line < $1.line }) {
            meter.clear()
            note("\(options.file):\(row.line): \(row.why)")
        }
        unanswered.removeFirst()
        unknownScopes.add(answer.unknownScopes)
        importedAfterConsent.add(answer.importedAfterConsent)
        now.add(piece, answer)
        journal.write(total)
        meter.show(rows: total.rows, since: earlier.rows, bytes: piece.readBytes)
    }

    /// Names the import after a failure, if some of its rows may be stored.
    func noteID() {
        if let id = journal.id, hasSent || earlier.rows > 0 { note("import ID \(id)") }
    }

    /// The last line: this run, and beside it what earlier ones had done.
    func write() {
        let seconds = meter.seconds
        if options.undo == nil {
            total.noteLeftOut(file: options.file, reason: options.reason ?? "import")
            decisions.warn(file: options.file)
            if unknownScopes.count > 0 {
                let rows: String = Terminal.count(unknownScopes.count, "row")
                note(
                    "\(options.file):\(unknownScopes.line): \(rows) stored for a whole stream, or "
                        + "in --stream: this tenant does not have the row's stream or topic"
                )
            }
            if importedAfterConsent.count > 0 {
                let rows: String = Terminal.count(importedAfterConsent.count, "row")
                note(
                    "\(options.file):\(importedAfterConsent.line): warning: \(rows) suppressed "
                        + "although `since` is before the recipient's consent: the exporting "
                        + "cluster imported the opt-out after that consent, and cannot tell "
                        + "whether the recipient repeated it"
                )
            }
            streamOption.report(written: total.streams ?? [], known: streams.all)
        }
        guard !options.json else {
            return Terminal.write(
                total.json(
                    earlier: earlier,
                    decisions,
                    seconds: seconds,
                    id: journal.id,
                    echoesCount: download?.echoesCount
                )
            )
        }
        let rate = seconds > 0 ? Int(Double(now.rows) / seconds) : now.rows
        let time = String(format: "%.1f", seconds)
        let before = earlier.rows > 0 ? "; earlier runs: \(words(earlier))" : ""
        let id = journal.id.map { "; import ID \($0)" } ?? ""
        Terminal.write("\(words(now)), in \(time) s (\(rate) rows/s)\(before)\(id)")
        if let second = total.objections {
            Terminal.write(
                "opt-outs, complaints and blocks beside another reason in the same row: "
                    + "\(words(second.accepted, second.already)), \(second.skipped) skipped"
            )
        }
        guard options.undo == nil else { return }
        for line in decisions.lines(takesAll: options.choices.takesAll) { Terminal.write(line) }
    }
}

extension ImportRun {
    private func words(_ done: ImportProgress) -> String {
        "\(words(done.accepted, done.already)), \(done.invalid) rejected"
    }

    private func words(_ accepted: Int, _ already: Int) -> String {
        let isUndo: Bool = options.undo != nil
        let changed: String = isUndo ? "removed" : "newly suppressed"
        let kept: String = isUndo ? "kept from before" : "already suppressed"
        return "\(accepted) \(changed), \(already) \(kept)"
    }
}

extension Failure {
    /// Some rows at `place` are for an essential stream, and give no reason.
    static func rowsWithoutReason(in place: String) -> Failure {
        Failure(
            .usage,
            "\(place): rows without a reason do not block an essential stream, and unsubscribe "
                + "from all marketing mail instead. Pass --reason unsubscribe to confirm that, or "
                + "--reason manual to block the stream, including password resets"
        )
    }
}

extension ImportProgress {
    /// Says what of the list went nowhere, though its people did not lose by it.
    func noteLeftOut(file: String, reason: String) {
        func say(_ what: LeftOut, _ outcome: String, _ why: String, noun: String = "row") {
            guard what.count > 0 else { return }
            let rows: String = Terminal.count(what.count, noun)
            let start: String = what.count == 1 ? "" : ", the first at this line"
            note("\(file):\(what.line): \(rows) \(outcome)\(start): \(why)")
        }
        say(
            skipped,
            "skipped",
            "the row shows no opt-out from email, or one that has ended or precedes a consent"
        )
        say(resubscribed, "skipped (counted above)", "the recipient resubscribed later")
        say(
            beforeConsent,
            "suppressed although the recipient resubscribed later",
            "Quell skips a row only if its date is that of the opt-out, as in a column "
                + "`unsubscribed_at`, and the consent covers the same mail"
        )
        say(expiring, "will expire", "soft bounces and pauses are temporary")
        say(exceptions, "restored", "the topic is allowed again", noun: "exception")
        say(transactional, "will stop transactional mail", "this includes password resets")
        say(datesLeftOut, "suppressed without a date", "the date cannot be read")
        say(reasonsLeftOut, "suppressed as `\(reason)`", "the reason cannot be read")
        say(refsLeftOut, "suppressed without a `ref`", "it must be 1 to 64 bytes, without @")
    }

    fileprivate func json(
        earlier: ImportProgress,
        _ decisions: ListDecisions,
        seconds: Double,
        id: String?,
        echoesCount: Int?
    ) -> String {
        var members: [(String, JSONValue)] = [
            ("rows", .count(rows)), ("accepted", .count(accepted)), ("already", .count(already)),
            ("invalid", .count(invalid)), ("skipped", .count(skipped.count)),
            ("doubtful", .count(decisions.doubtfulCount)),
            ("dates_left_out", .count(datesLeftOut.count)),
            ("reasons_left_out", .count(reasonsLeftOut.count)),
            ("refs_left_out", .count(refsLeftOut.count)),
            ("before_consent", .count(beforeConsent.count)),
            ("expiring", .count(expiring.count)), ("exceptions", .count(exceptions.count)),
            ("stops_transactional", .count(transactional.count)),
            ("resubscribed", .count(resubscribed.count)), ("decisions", decisions.json),
            ("warnings", .texts(decisions.warnings)),
            ("earlier_rows", .count(earlier.rows)), ("earlier_accepted", .count(earlier.accepted)),
            ("millis", .count(Int(seconds * 1_000))), ("id", .maybe(id)),
            ("streams", .texts(streams?.sorted() ?? [])),
        ]
        if let objections {
            members.append(("objections_accepted", .count(objections.accepted)))
            members.append(("objections_already", .count(objections.already)))
            members.append(("objections_skipped", .count(objections.skipped)))
        }
        if let echoesCount { members.append(("echoes", .count(echoesCount))) }
        return JSONValue(members: members).text
    }
}
