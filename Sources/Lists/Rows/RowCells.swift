// The cells of a row that matter, and the people that they mean.
//
// CSV and JSON fill the same few places, so a person means the same whatever the list was:
//
//     a@example.org,"Smith, Joe",Unsubscribed   {"email":"a@example.org","why":"Unsubscribed"}
//            └───────────── address: a@example.org   reason: Unsubscribed ─────────┘
//
// Nobody is dropped over a date or a reason: what cannot be read is left out and counted.

package import Suppression
internal import Wire

/// What a cell is for.
enum CellRole: Int, Sendable {
    case address, reason, createdAt, until, digest, stream, topic, key, ref
    /// Of an exported exception: the stream and the reason of the suppression that it overrides.
    case overriddenStream, overriddenReason
    /// Of an export by recipient hash: when the opt-out was last written.
    case latest
    /// Further addresses of the same person; a row may have several such cells.
    case otherAddress

    /// What a column of this name is read for, and how sure that is; 0 is the surest.
    static func named(_ name: Span<UInt8>) -> (role: CellRole, rank: Int)? {
        // In an export of Quell: the fingerprint of the key behind its digests.
        switch CellWord.letters(name) {
        case "pepper": return (.key, 0)
        case "ref": return (.ref, 0)
        case "overridesstream": return (.overriddenStream, 0)
        case "overridesreason": return (.overriddenReason, 0)
        default: break
        }
        switch ColumnName.meaning(name) {
        case .hash, .status, .suppressed, .subscribed: return nil
        case nil: return StateRole.named(name.string).kind == .stopDate ? (.createdAt, 0) : nil
        case .address(let rank): return (.address, rank)
        case .reason(let rank): return (.reason, rank)
        case .createdAt(let rank): return (.createdAt, rank)
        case .until(let rank): return (.until, rank)
        case .digest: return (.digest, 0)
        case .stream: return (.stream, 0)
        case .topic: return (.topic, 0)
        }
    }
}

/// The cells of one row, as clean text.
struct RowCells: Sendable {
    private(set) var text: [UInt8] = []
    private var places = InlineArray<12, Range<Int>>(repeating: 0..<0)
    /// Where further addresses of the person lie.
    private(set) var otherAddresses: [Range<Int>] = []
    /// Cells that may hold the subscription state, by their column in `ListStates`.
    private(set) var states: [(column: Int, place: Range<Int>)] = []
    /// Where the cells of attributes lie; see `AttributeCells`.
    private(set) var attributes: Range<Int>?
    /// The name of the date's column says that it is the date of an opt-out.
    var hasOptOutDate: Bool = false
    /// The row names its own stream and topic.
    var hasScope: Bool = false
    /// It names only its topic, which belongs to the caller's stream.
    var hasOnlyTopic: Bool = false
    /// The list with such rows has a column `since`, as an export does.
    var hasSince: Bool = false
    /// The row is one of `quell export --addresses`, perhaps with some columns deleted or renamed.
    var isAddressExport: Bool = false
    /// That export still has its own header.
    var isUneditedExport: Bool = false
    /// That export still has its column `until`, so a row without a time is permanent.
    var statesExpiry: Bool = false
    /// The row has the JSON member `"verbatim":true`.
    var isVerbatim: Bool = false
    /// The row has the JSON member `"latest_is_import":true`.
    var isLatestImport: Bool = false
    /// Some of the row's addresses may come from bytes that are not UTF-8.
    var isWestern: Bool = false

    /// Whether an address depends on the guess that the text is Windows-1252.
    var hasGuessedAddress: Bool {
        isWestern
            && ([self[.address]] + otherAddresses).contains {
                ListAddress.isInternational(String(decoding: text[$0], as: UTF8.self))
            }
    }

    /// Where the text of a cell lies; empty for a cell that is not there.
    subscript(_ role: CellRole) -> Range<Int> { places[role.rawValue] }

    /// The external ID, without the apostrophe that an export puts before a formula.
    var refWithoutEscape: Range<Int> {
        let place: Range<Int> = self[.ref]
        let isEscaped: Bool =
            isAddressExport && place.count > 1 && text[place.lowerBound] == UInt8(ascii: "'")
            && "=+-@".utf8.contains(text[place.lowerBound + 1])
        return isEscaped ? place.dropFirst() : place
    }

    /// The reason byte of the exception that an exported row describes; nil for any other row.
    var exception: Reason? {
        guard !self[.overriddenReason].isEmpty, isAddressExport || !self[.key].isEmpty,
            text[self[.reason]].elementsEqual("exception".utf8)
        else { return nil }
        return Reason(named: String(decoding: text[self[.overriddenReason]], as: UTF8.self))?
            .exception(toAllMail: text[self[.overriddenStream]].elementsEqual("*".utf8))
    }

    mutating func removeAll() {
        isVerbatim = false
        isLatestImport = false
        isWestern = false
        attributes = nil
        text.removeAll(keepingCapacity: true)
        places = InlineArray(repeating: 0..<0)
        if !otherAddresses.isEmpty { otherAddresses.removeAll(keepingCapacity: true) }
        if !states.isEmpty { states.removeAll(keepingCapacity: true) }
    }

    /// Sets a cell.
    mutating func set(_ role: CellRole, _ bytes: Span<UInt8>, hasQuotes: Bool = false) {
        let place = append(bytes, hasQuotes: hasQuotes)
        guard role == .otherAddress else { return places[role.rawValue] = place }
        let isWords = AddressCell.isWords(text.span.extracting(place))
        if !isWords { otherAddresses.append(place) }
    }

    /// Sets a cell whose bytes are Windows-1252.
    mutating func set(_ role: CellRole, western bytes: Span<UInt8>, hasQuotes: Bool) {
        if role == .address || role == .otherAddress { isWestern = true }
        let decoded = Self.decoded(western: bytes)
        set(role, decoded.span, hasQuotes: hasQuotes)
    }

    /// Adds a cell of a state column, in UTF-8 or Windows-1252.
    mutating func add(state column: Int, _ bytes: Span<UInt8>, hasQuotes: Bool = false) {
        let place: Range<Int>
        if bytes.isUTF8 {
            place = append(bytes, hasQuotes: hasQuotes)
        } else {
            let decoded = Self.decoded(western: bytes)
            place = append(decoded.span, hasQuotes: hasQuotes)
        }
        states.append((column, place))
    }

    /// Adds the next attribute, in UTF-8 or Windows-1252; no other cell may come between two.
    mutating func add(attribute bytes: Span<UInt8>, hasQuotes: Bool = false) throws(RowFault) {
        let place: Range<Int>
        if bytes.isUTF8 {
            place = append(bytes, hasQuotes: hasQuotes)
        } else {
            let decoded = Self.decoded(western: bytes)
            place = append(decoded.span, hasQuotes: hasQuotes)
        }
        let value: [UInt8] = Array(unpadded(text[place]))
        guard value.count <= ListLimits.attributeBytes,
            !value.contains(where: { $0 < 0x20 || $0 == 0x7F })
        else { throw .badAttribute }
        text.replaceSubrange(place, with: value)
        endAttribute(from: place.lowerBound, with: AttributeCells.end)
    }

    /// Adds the next attribute as one that the row does not have.
    mutating func addAbsentAttribute() {
        endAttribute(from: text.count, with: AttributeCells.absent)
    }

    private mutating func endAttribute(from start: Int, with byte: UInt8) {
        text.append(byte)
        attributes = (attributes?.lowerBound ?? start)..<text.count
    }

    private static func decoded(western bytes: Span<UInt8>) -> [UInt8] {
        var decoded: [UInt8] = []
        for at in bytes.indices { WesternText.append(bytes[at], to: &decoded) }
        return decoded
    }

    private mutating func append(_ bytes: Span<UInt8>, hasQuotes: Bool) -> Range<Int> {
        let start = text.count
        let inner = trimmed(bytes, 0..<bytes.count)
        if hasQuotes {
            var at = inner.lowerBound
            while at < inner.upperBound {
                text.append(bytes[at])
                at += bytes[at] == UInt8(ascii: "\"") ? 2 : 1
            }
        } else {
            text.append(bytes.extracting(inner))
        }
        return start..<text.count
    }
}

/// Turns the cells of rows into people; knows how the list writes its dates.
struct PeopleReader: Sendable {
    private var createdAt: DateColumn
    private var until: DateColumn
    private var found: [FoundAddress] = []
    private var lastReason: [UInt8] = []
    private var lastReading = ReasonReading.none
    /// Looks at dates and states, and reads nobody.
    var isObserving = false
    var states: ListStates
    /// The list says that it has further pages.
    var hasMorePages: Bool = false
    /// The line of the row that made an audience ambiguous; that row is not read.
    private(set) var ambiguousLine: Int?
    /// Rows for the warnings of `report`.
    private(set) var erasuresLeftOut = ListTally()
    private(set) var signUpDates = ListTally()
    private(set) var wildcards = ListTally()
    private(set) var widened: ListTally = ListTally()
    private(set) var inferredBlocks: ListTally = ListTally()
    private(set) var withoutLatest: ListTally = ListTally()
    private(set) var droppedEnds: ListTally = ListTally()
    var skippedEntries: ListTally = ListTally()
    /// The caller has named a column of references; those of Quell's own exports are always read.
    private let readsRefs: Bool
    /// The list is of people to write to.
    let isAudience: Bool

    init(_ options: ListOptions) {
        createdAt = options.dates?.createdAt ?? DateColumn(nowMillis: options.nowMillis)
        until = options.dates?.until ?? DateColumn(isEnd: true)
        readsRefs = options.ref != nil
        isAudience = options.isAudience
        states = ListStates(options)
    }

    /// What the cells so far have told of the dates.
    var dates: ListDates { ListDates(createdAt: createdAt, until: until) }

    /// Appends the people of a row.
    mutating func read(
        _ cells: RowCells,
        line: Int,
        into batch: inout ListBatch
    ) throws(RowFault) {
        let text = cells.text.span
        // A row of `quell export --include addresses`, whose address needs no repair.
        let isNamedExport: Bool =
            !isAudience && !cells[.key].isEmpty
            && text.extracting(cells[.address]).contains(UInt8(ascii: "@"))
            && Recipient(hex: text.extracting(cells[.digest])) != nil
        if isObserving {
            createdAt.observe(text.extracting(cells[.createdAt]))
            until.observe(text.extracting(cells[.until]))
            var hasPerson: Bool = text.extracting(cells[.address]).contains(UInt8(ascii: "@"))
            if !hasPerson, states.options.hasSubscribers {
                found.removeAll(keepingCapacity: true)
                AddressCell.read(text.extracting(cells[.address]), into: &found)
                hasPerson = !found.isEmpty
            }
            if !isNamedExport, hasPerson { _ = states.judge(cells, line: line, isObserved: true) }
            return
        }
        let address = text.extracting(cells[.address])
        let isPlain = isNamedExport || cells.otherAddresses.isEmpty && AddressCell.isPlain(address)
        var person: ExportedPerson? = isNamedExport ? try exported(cells, into: &batch) : nil
        if !isPlain {
            found.removeAll(keepingCapacity: true)
            AddressCell.read(address, into: &found)
            if found.isEmpty {
                person = try exported(cells, into: &batch)
                if person == nil, cells.hasGuessedAddress { throw .notUTF8 }
                if person == nil { throw address.isEmpty ? .noAddress : .notAddress }
            } else {
                // Quell's own export spells each address exactly, so no other mailbox is meant.
                let isExact = cells.isAddressExport || cells.isVerbatim || states.options.isVerbatim
                if isAudience || isExact { preferLiterals() }
                if isExact, found[0].isLiteral {
                    found.removeAll { $0.isAlternative }
                }
                findOthers(cells)
            }
        }
        let exception: Reason? = cells.exception
        let isJudged: Bool = person == nil && exception == nil
        let state = isJudged ? states.judge(cells, line: line) : RowState(isOptOut: !isAudience)
        if isAudience, states.isAmbiguous { return ambiguousLine = ambiguousLine ?? line }
        if state.isDoubtful { return batch.doubtfulCount += 1 }
        guard state.isOptOut || isAudience else { return batch.skipped.add(line: line) }
        // The row is rejected once its people are in the batch.
        var fault: RowFault? = cells.hasGuessedAddress ? .notUTF8 : nil
        if let fault, isAudience, !states.options.takesAll { throw fault }
        var reason = exception ?? reason(cells, line, &batch, otherwise: state.reason)
        let mayExpire: Bool = reason?.mayExpire == true
        if person == nil, !cells.isAddressExport { reason = states.lasting(reason) }
        if isJudged, reason == nil || reason == .manual {
            let places: [Range<Int>] =
                reason == nil ? [] : [cells[.reason]] + cells.states.map(\.place)
            reason = reasonWithoutGuess(reason, cells, places, line) {
                $0.reasonsOfStops(onlyPermanent: mayExpire)
            }
        }
        var date = cells[.createdAt]
        if person == nil, !isAudience, reason == .erasure, !states.options.allowsErasure {
            // In Quell's own export the row stopped all mail, as a legal block does.
            reason = cells.isAddressExport ? .legal : nil
            erasuresLeftOut.add(line: line)
        }
        if person == nil, !isAudience, !cells.isAddressExport {
            if state.isContact, !cells.hasOptOutDate, !date.isEmpty {
                date = 0..<0
                signUpDates.add(line: line)
            }
            if !isPlain, found.contains(where: \.isWildcard) {
                if !cells.isVerbatim, removesDomains(for: reason) {
                    fault = .wildcard
                } else {
                    wildcards.add(line: line)
                }
            }
        }
        let createdAt = time(createdAt, text.extracting(date), line, &batch)
        var until = time(until, text.extracting(cells[.until]), line, &batch)
        if states.options.skipsResubscribed, createdAt != nil, exception == nil,
            person.map({ $0.latestMillis == nil }) ?? cells.hasSince
        {
            withoutLatest.add(line: line)
        }
        var ref: Range<Int>?
        if readsRefs || person != nil || cells.isAddressExport, !cells[.ref].isEmpty {
            ref = batch.append(text.extracting(cells.refWithoutEscape))
        }
        var scope: ExportedScope?
        if cells.hasScope, person == nil {
            if reason == nil { reason = try reasonOfScopedRow(cells) }
            // A node takes a row with its own scope and no expiry time for permanent.
            if until == nil, !cells.statesExpiry, let life = reason?.defaultLifeSeconds {
                until = states.options.nowMillis.map { $0 + life * 1_000 }
            }
            scope = self.scope(of: cells, reason, line, &batch)
        }
        if until != nil, !isAudience, (reason ?? states.options.reason)?.mayExpire != true {
            droppedEnds.add(line: line)
        }
        var attributes: Range<Int>?
        if let place = cells.attributes { attributes = batch.append(text.extracting(place)) }
        let isStopped = isAudience && (state.isOptOut || fault != nil)
        let isOptOutDate: Bool =
            createdAt != nil && isJudged && cells.hasOptOutDate
            && states.isOptOutDate(date, in: cells)
        var second: SecondRecord?
        if isJudged, !isAudience, !cells.states.isEmpty {
            second = secondRecord(cells, beside: reason, line, &batch)
        }
        func append(_ place: Range<Int>, isAlternative: Bool = false) {
            batch.rows.append(
                ListRow(
                    line: line,
                    address: place,
                    isAlternative: isAlternative,
                    reason: reason,
                    createdAtMillis: createdAt,
                    isOptOutDate: isOptOutDate,
                    untilMillis: until,
                    person: person,
                    ref: ref,
                    isStopped: isStopped,
                    scope: scope,
                    attributes: attributes
                )
            )
            guard let second else { return }
            batch.rows.append(
                ListRow(
                    line: line,
                    address: place,
                    isAlternative: isAlternative,
                    isObjection: true,
                    reason: second.reason,
                    createdAtMillis: second.createdAtMillis,
                    isOptOutDate: true,
                    ref: ref,
                    scope: second.scope
                )
            )
        }
        if isPlain {
            append(batch.append(address))
        } else if person != nil {
            append(0..<0)
        } else {
            for one in found {
                append(batch.append(one.bytes.span), isAlternative: one.isAlternative)
            }
        }
        if let fault { throw fault }
    }

    /// Removes each `*@example.com` that is meant for its domain, with its other spellings.
    ///
    /// - Returns: whether there was one.
    private mutating func removesDomains(for reason: Reason?) -> Bool {
        guard !states.options.takesDomainRules else { return false }
        let (count, stored): (Int, Reason?) = (found.count, reason ?? states.options.reason)
        var isRemoved: Bool = false
        found = found.filter { (one: FoundAddress) -> Bool in
            if !one.isAlternative { isRemoved = ListAddress.meansDomain(one.bytes, reason: stored) }
            return !isRemoved
        }
        return found.count < count
    }

    private typealias SecondRecord = (
        reason: Reason, createdAtMillis: UInt64?, scope: ExportedScope?
    )

    /// The record for the row's strongest objection; nil if the record with `first` is as strong.
    private mutating func secondRecord(
        _ cells: RowCells,
        beside first: Reason?,
        _ line: Int,
        _ batch: inout ListBatch
    ) -> SecondRecord? {
        let defaultReason: Reason = states.options.reason ?? .imported
        guard let objection = states.objection(beside: first ?? defaultReason) else { return nil }
        var reason: Reason =
            reasonWithoutGuess(objection.reason, cells, [objection.place], line) { _ in
                objection.reasonsOfColumns
            } ?? defaultReason
        if reason.isBounce || reason.mayExpire || reason == .erasure {
            // A default such as `hard_bounce` cannot preserve an opt-out, so that becomes an
            // unsubscribe. In a column such as `blocked`, it is the cause of the block.
            guard objection.reasonsOfColumns.contains(where: { $0 ?? .imported != .imported })
            else { return nil }
            reason = .unsubscribe
        }
        guard reason != first ?? defaultReason else { return nil }
        // Any other date in the row may be that of the bounce.
        var millis: UInt64?
        for place in objection.dates {
            guard case .millis(let own) = createdAt.read(cells.text.span.extracting(place)) else {
                continue
            }
            millis = max(millis ?? 0, own)
        }
        guard cells.hasScope else { return (reason, millis, nil) }
        // The warning counts rows, not records.
        let counted: ListTally = widened
        defer { widened = counted }
        return (reason, millis, scope(of: cells, reason, line, &batch))
    }

    /// The reason to store, given that a guess must not block transactional mail.
    ///
    /// `places` are the cells that may name the reason, and `reasonsOfColumns` returns the reasons
    /// that the names of the stopping columns give.
    private mutating func reasonWithoutGuess(
        _ reason: Reason?,
        _ cells: RowCells,
        _ places: [Range<Int>],
        _ line: Int,
        reasonsOfColumns: (ListStates) -> [Reason?]
    ) -> Reason? {
        if reason == .manual, isInferredBlock(cells, places) {
            inferredBlocks.add(line: line)
            return .unsubscribe
        }
        guard reason == nil, states.options.reason ?? .imported == .imported else { return reason }
        // Any other stop in the row may be a deliberate block, which an unsubscribe is not.
        if isForEssentialStream(cells), Set(reasonsOfColumns(states)) == [.unsubscribe] {
            return .unsubscribe
        }
        if states.options.isForAllMail, reasonsOfColumns(states).contains(.manual) {
            inferredBlocks.add(line: line)
        }
        return nil
    }

    /// The stream and topic of a row that names them, unless the caller's stream outranks a guess.
    private mutating func scope(
        of cells: RowCells,
        _ reason: Reason?,
        _ line: Int,
        _ batch: inout ListBatch
    ) -> ExportedScope {
        let text: Span<UInt8> = cells.text.span
        // In a log, the columns name the message that was clicked. A block keeps its scope.
        let isWidened: Bool =
            states.options.isForAllMail && !cells.hasSince && states.options.streamColumn == nil
            && states.options.topicColumn == nil
            && [Reason.unsubscribe, .complaint, .hardBounce, .softBounce].contains { $0 == reason }
        if isWidened, !cells.text[cells[.stream]].elementsEqual("*".utf8) {
            widened.add(line: line)
        }
        // The block of one topic must not become a block of all mail, so its row has no stream.
        let isTopicBlock: Bool =
            states.options.isForAllMail && reason == .manual && !cells[.topic].isEmpty
            && !cells.text[cells[.topic]].elementsEqual("*".utf8)
        let isFromRequest: Bool = isWidened || cells.hasOnlyTopic && !isTopicBlock
        let stream: Range<Int>
        if isFromRequest {
            let requested: String = states.options.stream ?? ""
            stream = batch.append(requested.utf8.span)
        } else {
            stream = batch.append(text.extracting(cells[.stream]))
        }
        return ExportedScope(
            stream: stream,
            topic: isWidened ? stream : batch.append(text.extracting(cells[.topic])),
            isCertain: cells.isUneditedExport,
            isFromRequest: isFromRequest
        )
    }

    /// Whether the caller's reason outranks the number in a cell.
    ///
    /// In a list of bounces, the cell is a reply, and one that proves nothing.
    private func isNote(_ cell: Span<UInt8>) -> Bool {
        guard let named = states.options.reason, named != .hardBounce, named != .softBounce
        else { return false }
        return MailAnswer.mayBeNote(cell)
    }

    /// Whether the state cells give the reason `import` only through such notes.
    private func hasOnlyNotes(_ cells: RowCells) -> Bool {
        let text: Span<UInt8> = cells.text.span
        var hasNote: Bool = false
        for state in cells.states {
            let cell: Span<UInt8> = text.extracting(state.place)
            guard ReasonCell.read(cell) == .reason(.imported) else { continue }
            guard isNote(cell) else { return false }
            hasNote = true
        }
        return hasNote
    }

    /// Whether the row's own stream, or else the caller's, is essential.
    private func isForEssentialStream(_ cells: RowCells) -> Bool {
        states.options.essentialStreams.contains { name in
            cells.hasScope && !cells.hasOnlyTopic
                ? cells.text[cells[.stream]].elementsEqual(name.utf8)
                : name == states.options.stream
        }
    }

    /// Whether only a synonym of `manual` would block all mail, including password resets.
    private func isInferredBlock(_ cells: RowCells, _ places: [Range<Int>]) -> Bool {
        let text: Span<UInt8> = cells.text.span
        let isForAllMail: Bool =
            cells.hasScope && !cells.hasOnlyTopic
            ? cells.text[cells[.stream]].elementsEqual("*".utf8) : states.options.isForAllMail
        guard isForAllMail, states.options.reason != .manual else { return false }
        for place in places where CellWord.letters(text.extracting(place)) == "manual" {
            return false
        }
        return true
    }

    /// The reason of a row that names its scope and no known reason.
    private func reasonOfScopedRow(_ cells: RowCells) throws(RowFault) -> Reason? {
        if cells.text[cells[.reason]].elementsEqual("exception".utf8) { throw .incompleteException }
        return cells.isUneditedExport ? nil : states.options.reason
    }

    /// Puts each address as it is written before its repaired spellings.
    ///
    /// To suppress a second mailbox is harmless, but mail must go to the one in the list.
    private mutating func preferLiterals() {
        var main = 0
        for at in found.indices {
            if !found[at].isAlternative {
                main = at
            } else if found[at].isLiteral, !found[main].isLiteral {
                found.swapAt(main, at)
                found[main].isAlternative = false
                found[at].isAlternative = true
            }
        }
    }

    /// Finds further addresses of the person: the row still counts once.
    private mutating func findOthers(_ cells: RowCells) {
        for place in cells.otherAddresses {
            let cell = cells.text.span.extracting(place)
            var others: [FoundAddress] = []
            AddressCell.read(cell, into: &others)
            if others.isEmpty { readPieces(cell, into: &others) }
            for other in others where !found.contains(where: { $0.key == other.key }) {
                found.append(FoundAddress(bytes: other.bytes, isAlternative: true))
            }
        }
    }

    /// Reads what a comma or semicolon parts by itself: a broken address hides none beside it.
    private func readPieces(_ cell: Span<UInt8>, into others: inout [FoundAddress]) {
        var start = 0
        for at in 0...cell.count {
            let isEnd = at == cell.count
            guard isEnd || cell[at] == UInt8(ascii: ",") || cell[at] == UInt8(ascii: ";") else {
                continue
            }
            if start > 0 || !isEnd { AddressCell.read(cell.extracting(start..<at), into: &others) }
            start = at + 1
        }
    }

    private mutating func reason(
        _ cells: RowCells,
        _ line: Int,
        _ batch: inout ListBatch,
        otherwise: Reason?
    ) -> Reason? {
        var otherwise: Reason? = otherwise
        if otherwise == .imported, states.options.reason != nil, hasOnlyNotes(cells) {
            otherwise = nil
        }
        let place = cells[.reason]
        if !place.isEmpty {
            // Most rows say what the row before them said.
            if !lastReason.span.isSame(as: cells.text.span.extracting(place)) {
                lastReason.removeAll(keepingCapacity: true)
                lastReason.append(cells.text.span.extracting(place))
                lastReading = ReasonCell.read(lastReason.span)
                if isNote(cells.text.span.extracting(place)) { lastReading = .unreadable }
            }
            let text: Span<UInt8> = cells.text.span
            let cell: Span<UInt8> = text.extracting(place)
            var reading: ReasonReading = lastReading
            if states.hasHardStatus, ReasonCell.word(cell) == nil {
                reading = .reason(MailAnswer.reason(besideHardStatus: cell))
            }
            switch reading {
            case .reason(let reason):
                guard reason == .hardBounce else { return reason }
                return MailAnswer.reason(
                    ofHardBounce: cell,
                    status: states.replyStatus,
                    address: text.extracting(cells[.address])
                )
            case .unreadable: if otherwise == nil { batch.reasonsLeftOut.add(line: line) }
            case .none: break
            }
        }
        guard otherwise == .hardBounce else { return otherwise }
        // The reply may be in a status column.
        let text: Span<UInt8> = cells.text.span
        for state in cells.states {
            let cell: Span<UInt8> = text.extracting(state.place)
            if MailAnswer.namesOtherMailbox(cell, address: text.extracting(cells[.address])),
                MailAnswer.reason(cell) != nil
            {
                return .softBounce
            }
        }
        return otherwise
    }

    private func time(
        _ column: DateColumn,
        _ cell: Span<UInt8>,
        _ line: Int,
        _ batch: inout ListBatch
    ) -> UInt64? {
        if cell.isEmpty { return nil }
        switch column.read(cell) {
        case .millis(let millis): return millis
        case .unreadable: batch.datesLeftOut.add(line: line)
        case .none: break
        }
        return nil
    }

    /// The person of a row of Quell's own export.
    private mutating func exported(
        _ cells: RowCells,
        into batch: inout ListBatch
    ) throws(RowFault) -> ExportedPerson? {
        guard let recipient = Recipient(hex: cells.text.span.extracting(cells[.digest])) else {
            return nil
        }
        func name(_ role: CellRole) -> Range<Int>? {
            let place = cells[role]
            return place.isEmpty ? nil : batch.append(cells.text.span.extracting(place))
        }
        let isSuppressed = cells.exception == nil && states.judgeExported(cells)
        return ExportedPerson(
            recipient: recipient,
            stream: name(.stream),
            topic: name(.topic),
            isSuppressed: isSuppressed,
            key: name(.key),
            latestMillis: Timestamp.parse(cells.text.span.extracting(cells[.latest])),
            isLatestImport: cells.isLatestImport
        )
    }
}

extension FoundAddress {
    fileprivate var isWildcard: Bool { !isAlternative && ListAddress.isWildcard(bytes) }
}

extension Recipient {
    /// A table, because no processor predicts which digits are letters; 16 is for no digit.
    private static let digitValues: [UInt8] = (UInt8.min...UInt8.max).map { $0.hexValue ?? 16 }

    /// Reads 32 hex digits.
    package init?(hex: Span<UInt8>) {
        guard hex.count == 32 else { return nil }
        var halves = (high: UInt64(0), low: UInt64(0))
        var all: UInt8 = 0
        let values: [UInt8] = Recipient.digitValues
        for at in 0..<16 {
            let (high, low): (UInt8, UInt8) = (values[Int(hex[at])], values[Int(hex[16 + at])])
            halves = (halves.high << 4 | UInt64(high), halves.low << 4 | UInt64(low))
            all |= high | low
        }
        guard all < 16 else { return nil }
        self.init(high: halves.high, low: halves.low)
    }
}
