// The cells of a row that matter, and the people that they mean.
//
// CSV and JSON fill the same few places, so a person means the same whatever the list was:
//
//     a@example.org,"Smith, Joe",Unsubscribed   {"email":"a@example.org","why":"Unsubscribed"}
//            └───────────── address: a@example.org   reason: Unsubscribed ─────────┘
//
// Nobody is dropped over a date or a reason: what cannot be read is left out and counted.

internal import Suppression
internal import Wire

/// What a cell is for.
enum CellRole: Int, Sendable {
    case address, reason, createdAt, until, digest, stream, topic, key, ref
    /// Further addresses of the same person; a row may have several such cells.
    case otherAddress
    /// A word for the person's state.
    case status
    /// A question whose `true` says that the person may not be written to.
    case suppressed
    /// A question whose `true` says that the person may be written to.
    case subscribed
    /// A text in which only a word that stops mail counts.
    case hint
    /// Why the person was stopped: any text there says that mail stops.
    case stopReason
    /// When the person was stopped: any date there says that mail stops.
    case stopDate
    /// A question whose `true` says that mail stops: so does any text that does not deny it.
    case stopAnswer

    /// States are read at once, as several columns may have one.
    var isState: Bool { rawValue >= CellRole.status.rawValue }

    /// What a column says of stopping, whatever else it is read for; nil for nothing.
    static func stop(_ role: CellRole, rank: Int) -> CellRole? {
        switch role {
        case .reason: rank <= 1 ? .stopReason : .hint
        case .createdAt: rank == 0 ? .stopDate : nil
        // `state` may be California: beside a status, only what stops mail counts.
        case .status: isRegion(role, rank: rank) ? .hint : nil
        case .suppressed: .stopAnswer
        default: nil
        }
    }

    /// The name of a status that may as well be that of a region: `state`, `estado`.
    static func isRegion(_ role: CellRole, rank: Int) -> Bool { role == .status && rank >= 2 }

    /// What a column of this name is read for, and how sure that is; 0 is the surest.
    static func named(_ name: Span<UInt8>) -> (role: CellRole, rank: Int)? {
        // In an export of Quell: the fingerprint of the key behind its digests.
        if name.isSame(as: "pepper".utf8.span) { return (.key, 0) }
        if name.isSame(as: "ref".utf8.span) { return (.ref, 0) }
        switch ColumnName.meaning(name) {
        case nil, .hash: return nil
        case .address(let rank): return (.address, rank)
        case .reason(let rank): return (.reason, rank)
        case .createdAt(let rank): return (.createdAt, rank)
        case .until(let rank): return (.until, rank)
        case .status(let rank): return (.status, rank)
        case .digest: return (.digest, 0)
        case .stream: return (.stream, 0)
        case .topic: return (.topic, 0)
        case .suppressed: return (.suppressed, 0)
        case .subscribed: return (.subscribed, 0)
        }
    }
}

/// The cells of one row, as clean text.
struct RowCells: Sendable {
    private(set) var text: [UInt8] = []
    private var places = InlineArray<10, Range<Int>>(repeating: 0..<0)
    /// Where further addresses of the person lie.
    private(set) var otherAddresses: [Range<Int>] = []
    /// What the row says of the person's state.
    private(set) var state = StatusReading.none
    /// What reasons, dates and answers say of it; in a list of those who left they are looked at
    /// only where the state allows mail.
    private(set) var stop = StatusReading.none

    /// Some cell says that mail to the person has stopped; a state that nobody understands, as
    /// `gold` or `CA`, does not.
    var isStopped: Bool {
        if case .suppressed = state { return true }
        return stop != .none
    }

    /// Where the text of a cell lies; empty for a cell that is not there.
    subscript(_ role: CellRole) -> Range<Int> { places[role.rawValue] }

    mutating func removeAll(butStop stop: StatusReading = .none) {
        text.removeAll(keepingCapacity: true)
        places = InlineArray(repeating: 0..<0)
        if !otherAddresses.isEmpty { otherAddresses.removeAll(keepingCapacity: true) }
        state = .none
        self.stop = stop
    }

    /// Sets a cell.
    mutating func set(_ role: CellRole, _ bytes: Span<UInt8>, hasQuotes: Bool = false) {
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
        if role == .otherAddress {
            let isWords = AddressCell.isWords(text.span.extracting(start..<text.count))
            if !isWords { otherAddresses.append(start..<text.count) }
            return
        }
        guard role.isState else { return places[role.rawValue] = start..<text.count }
        let seen = Self.state(role, text.span.extracting(start..<text.count))
        text.removeLast(text.count - start)
        switch role {
        case .hint, .stopReason, .stopDate, .stopAnswer: stop.see(seen)
        default: state.see(seen)
        }
    }

    /// Sets a cell whose bytes are Windows-1252.
    mutating func set(_ role: CellRole, western bytes: Span<UInt8>, hasQuotes: Bool) {
        var decoded: [UInt8] = []
        for at in bytes.indices { WesternText.append(bytes[at], to: &decoded) }
        set(role, decoded.span, hasQuotes: hasQuotes)
    }

    /// Puts another state in place of what was seen so far, and returns that.
    mutating func replaceState(_ other: StatusReading = .none) -> StatusReading {
        defer { state = other }
        return state
    }

    private static func state(_ role: CellRole, _ cell: Span<UInt8>) -> StatusReading {
        switch role {
        case .suppressed: StatusCell.read(cell, yes: .suppressed(nil))
        case .subscribed: StatusCell.read(cell, yes: .writable)
        case .hint: StatusCell.stop(cell, isSure: false)
        case .stopReason: StatusCell.stop(cell, isSure: true)
        case .stopDate: StatusCell.stopDate(cell)
        case .stopAnswer: StatusCell.stopAnswer(cell)
        default: StatusCell.read(cell)
        }
    }
}

/// Turns the cells of rows into people; knows how the list writes its dates.
struct PeopleReader: Sendable {
    private var createdAt: DateColumn
    private var until: DateColumn
    private var found: [FoundAddress] = []
    private var lastReason: [UInt8] = []
    private var lastReading = ReasonReading.none
    /// Looks at the dates and reads nobody.
    var isObserving = false
    /// The caller has named a column of references; those of Quell's own exports are always read.
    private let readsRefs: Bool
    /// The list is of people to write to.
    let isAudience: Bool

    init(_ options: ListOptions) {
        createdAt = options.dates?.createdAt ?? DateColumn(nowMillis: options.nowMillis)
        until = options.dates?.until ?? DateColumn(isEnd: true)
        readsRefs = options.ref != nil
        isAudience = options.isAudience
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
        if isObserving {
            createdAt.observe(text.extracting(cells[.createdAt]))
            until.observe(text.extracting(cells[.until]))
            return
        }
        let address = text.extracting(cells[.address])
        let isPlain = cells.otherAddresses.isEmpty && AddressCell.isPlain(address)
        var person: ExportedPerson?
        if !isPlain {
            found.removeAll(keepingCapacity: true)
            AddressCell.read(address, into: &found)
            if found.isEmpty {
                person = try exported(cells, into: &batch)
                if person == nil { throw address.isEmpty ? .noAddress : .notAddress }
            } else {
                findOthers(cells)
            }
        }
        let reason = reason(cells, line, &batch)
        if person == nil, cells.state == .writable, cells.stop == .none, !isAudience {
            return batch.skipped.add(line: line)
        }
        let createdAt = time(createdAt, text.extracting(cells[.createdAt]), line, &batch)
        let until = time(until, text.extracting(cells[.until]), line, &batch)
        var ref: Range<Int>?
        if readsRefs || person != nil, !cells[.ref].isEmpty {
            ref = batch.append(text.extracting(cells[.ref]))
        }
        let isStopped = isAudience && cells.isStopped
        func append(_ place: Range<Int>, isAlternative: Bool = false) {
            batch.rows.append(
                ListRow(
                    line: line,
                    address: place,
                    isAlternative: isAlternative,
                    reason: reason,
                    createdAtMillis: createdAt,
                    untilMillis: until,
                    person: person,
                    ref: ref,
                    isStopped: isStopped
                )
            )
        }
        if isPlain { return append(batch.append(address)) }
        if person != nil { return append(0..<0) }
        for one in found { append(batch.append(one.bytes.span), isAlternative: one.isAlternative) }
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
        _ batch: inout ListBatch
    ) -> Reason? {
        let place = cells[.reason]
        if !place.isEmpty {
            // Most rows say what the row before them said.
            if !lastReason.span.isSame(as: cells.text.span.extracting(place)) {
                lastReason.removeAll(keepingCapacity: true)
                lastReason.append(cells.text.span.extracting(place))
                lastReading = ReasonCell.read(lastReason.span)
            }
            switch lastReading {
            case .reason(let reason): return reason
            case .unreadable: batch.reasonsLeftOut.add(line: line)
            case .none: break
            }
        }
        let state = cells.state == .writable ? cells.stop : cells.state
        if case .suppressed(let reason) = state { return reason }
        return nil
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
    private func exported(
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
        var isSuppressed = true
        if case .writable = cells.state { isSuppressed = false }
        return ExportedPerson(
            recipient: recipient,
            stream: name(.stream),
            topic: name(.topic),
            isSuppressed: isSuppressed,
            key: name(.key)
        )
    }
}

extension Recipient {
    /// Reads 32 hex digits.
    fileprivate init?(hex: Span<UInt8>) {
        guard hex.count == 32 else { return nil }
        var halves = (high: UInt64(0), low: UInt64(0))
        for at in hex.indices {
            guard let digit = hex[at].hexValue else { return nil }
            if at < 16 {
                halves.high = halves.high << 4 | UInt64(digit)
            } else {
                halves.low = halves.low << 4 | UInt64(digit)
            }
        }
        self.init(high: halves.high, low: halves.low)
    }
}
