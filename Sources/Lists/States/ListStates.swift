// Decides for each row whether it is an opt-out, and notices when that would be a guess.
//
//     any column stops mail            the row is an opt-out
//     else some column allows mail     the row is skipped
//     else                             the row is an opt-out, as in a plain list of addresses
//
// The decision depends on the row alone. The counts of earlier rows only tell whether the list is
// ambiguous, in which case an import leaves out the doubtful rows (DoubtfulRows.swift), and an
// audience is refused. With exclusive conditions, a row is an opt-out exactly if one of them
// matches. In a list of contacts, a row without a state makes the list ambiguous.

internal import Suppression

/// What a row's state columns decide.
struct RowState {
    /// An import suppresses the recipient; in an audience, the recipient has left.
    var isOptOut: Bool = false
    var reason: Reason?
    /// The row describes a contact, so a general date in it may be that of the sign-up.
    var isContact: Bool = false
    /// Only a guess would make the row an opt-out, so it is neither stored nor skipped.
    var isDoubtful: Bool = false
}

/// The state columns of one list.
struct ListStates: Sendable {
    struct Cell: Sendable {
        let column: Int
        let value: Int
        var state: CellState
        /// Where the cell is in the row's text.
        let place: Range<Int>
    }

    let options: ListOptions
    private(set) var columns: [StateColumn] = []
    /// The columns whose cells are read.
    private(set) var active: [Int] = []
    /// The first rows have been seen, so unfamiliar columns are no longer read.
    private(set) var isSettled: Bool = false
    private(set) var rowsCount: Int = 0
    /// Rows in which no column stops or allows mail.
    private(set) var silentCount: Int = 0
    /// Rows of a list of contacts that show neither an opt-out nor a subscription.
    private(set) var withoutState: ListTally = ListTally()
    /// The columns that allow mail in the first such row, and so are not the cause.
    private(set) var soundColumns: [Int] = []
    /// Rows that no cell decided.
    private(set) var unmarked: (suppressed: Int, skipped: Int) = (0, 0)
    /// Rows that no column stops and no condition selects.
    private(set) var openCount: Int = 0
    /// Rows that show an opt-out, but that the exclusive conditions do not select.
    private(set) var unselectedCount: Int = 0
    /// The number of first rows, which are judged together.
    private(set) var sampleCount: Int = 0
    /// What the caller should know about the columns of streams and topics.
    var scopeNotes: ScopeNotes = ScopeNotes()
    /// The names in `options.ignoredColumns` that the list has not shown so far.
    var unseenIgnored: [String]
    /// The list has rows with addresses, so it is no export of Quell.
    private var hasPeople: Bool = false
    /// The cells of the row that was judged last.
    private(set) var cells: [Cell] = []
    /// Nil while rows are only looked at.
    var foresight: ListForesight?
    var doubtful: DoubtfulRows = DoubtfulRows()

    init(_ options: ListOptions) {
        self.options = options
        unseenIgnored = options.ignoredColumns
        foresight = options.foresight
    }

    /// The caller has said which rows are opt-outs.
    var isChosen: Bool { options.takesAll || !options.conditions.isEmpty }

    /// The caller's choice leaves no column to Quell's judgment.
    var isFullyChosen: Bool { options.takesAll || options.isExclusive }

    /// Whether the cells of a column are looked at.
    ///
    /// A strict reader keeps watching an unfamiliar column that may turn out to hold a state.
    func reads(_ column: Int) -> Bool {
        if !isSettled || columns[column].role.kind != .unfamiliar { return true }
        let isClear: Bool = foresight?.isWhole == true && foresight?.question == nil
        return options.isStrict && !isFullyChosen && !isClear
            && (!columns[column].hasText || columns[column].hasAllowingText)
    }

    /// Whether further rows could make the list ambiguous, or show a column that is missing so far.
    var needsSurvey: Bool {
        if options.mayBeInverted || options.hasSubscribers { return true }
        if options.isStrict, options.isExclusive,
            columns.contains(where: { !$0.unseenWanted.isEmpty })
        {
            return true
        }
        if options.isStrict, !isFullyChosen, hasPeople,
            active.contains(where: { columns[$0].role.kind != .stopReason })
        {
            return true
        }
        if isChosen { return columns.contains { !$0.isPresent } }
        let harmless: [StateRole.Kind] =
            options.isAudience ? [.stopReason, .stopDate, .fault, .hint] : [.stopReason]
        return hasPeople && active.contains { !harmless.contains(columns[$0].role.kind) }
    }

    /// Adds a column.
    ///
    /// `wanted` are the values that conditions name in it.
    /// - Returns: its index; nil if its cells do not matter.
    @discardableResult
    mutating func add(
        _ name: String,
        field: Int = 0,
        role: StateRole,
        wanted: [String] = [],
        isPresent: Bool = true
    ) -> Int? {
        var column: StateColumn = StateColumn(name: name, field: field, role: role)
        column.wanted = wanted.map { $0.lowercased() }
        column.isPresent = isPresent
        column.skipsNeverSubscribed = options.skipsNeverSubscribed == true
        column.role.isChannel =
            role.isChannel && wanted.isEmpty && !options.isAudience && !options.takesAll
        if options.isAudience, role.isActivity { column.role.optOutSign = nil }
        if !options.isAudience {
            column.role.reasonOfStop = role.reason(ofStopIn: name)
            column.role.isAboutDelivery = StateRole.isAboutDelivery(name)
            column.role.isDateWithoutCause = role.kind == .stopDate && StateRole.omitsCause(name)
        }
        if column.role.isChannel {
            column.role.kind = .hint
        } else if role.kind == .ignored || role.kind == .unfamiliar {
            if !wanted.isEmpty {
                column.role.kind = role.kindIfAnswers ?? .related
            } else if role.kind == .ignored || columns.count >= ListLimits.unfamiliarColumns {
                return nil
            }
        }
        if isSettled { column.settle() }
        columns.append(column)
        if reads(columns.count - 1) { active.append(columns.count - 1) }
        return columns.count - 1
    }

    /// Notes that the list has a column which a condition names.
    mutating func find(_ column: Int) { columns[column].isPresent = true }

    /// Ends the look at the first rows, which are then read again.
    mutating func settle() {
        for at in columns.indices { columns[at].settle() }
        isSettled = true
        active = active.filter(reads)
        sampleCount = rowsCount
        withoutState = ListTally()
        (rowsCount, silentCount, openCount, unselectedCount, unmarked) = (0, 0, 0, 0, (0, 0))
    }

    /// Takes what a look ahead has found; a column that is no longer read stops counting.
    mutating func foresee(_ found: ListForesight) {
        foresight = found
        active = active.filter(reads)
    }

    /// Counts rows that hold nothing but an address.
    mutating func addPlain(_ count: Int) {
        rowsCount += count
        silentCount += count
        if !options.isAudience { unmarked.suppressed += count }
    }

    /// How well a cell fits a column, for rows whose cells an unquoted comma has moved.
    func fit(_ cell: Span<UInt8>, in column: Int) -> Int {
        let state: CellState = CellState(cell, columns[column].role.kind)
        if columns[column].matches(cell, state) { return 4 }
        switch state.verdict {
        case .stop: return 3
        case .allow: return 2
        case .unknown: return 1
        case .nothing: return 0
        }
    }

    /// Whether a row of Quell's own export is still suppressed, and selected if only some are.
    mutating func judgeExported(_ row: RowCells) -> Bool {
        readCells(row)
        if options.isExclusive, match == nil {
            tally(cells.first { !columns[$0.column].wanted.isEmpty }, isOptOut: false)
            return false
        }
        let cell: Cell? = cells.first { columns[$0.column].role.kind == .stopsIfYes }
        let isSuppressed: Bool = cell?.state.verdict != .allow
        tally(cell, isOptOut: isSuppressed)
        return isSuppressed
    }

    /// Decides a row, and counts it; a row that `isObserved` is never doubtful.
    mutating func judge(_ row: RowCells, line: Int, isObserved: Bool = false) -> RowState {
        hasPeople = true
        rowsCount += 1
        readCells(row)
        if let channel = cells.first(where: { $0.state.channel == .other }) {
            tally(channel, isOptOut: false)
            return RowState()
        }
        var stop: Cell?
        var allow: Cell?
        var result: RowState = RowState()
        for cell in cells {
            if describesContact(cell) { result.isContact = true }
            if cell.state.verdict == .allow, allow?.state.isFirm != true { allow = cell }
        }
        for cell in cells where stops(cell) {
            if allow?.state.isFirm == true, mayDescribeAccount(cell) {
                columns[cell.column].findings.hasUnknown = true
            } else if stop.map({ weight(cell) > weight($0) }) ?? true {
                stop = cell
            }
        }
        if let stop {
            // Beside a plain list, `code` or `details` are too weak to choose the reason.
            let isHint: Bool = weight(stop) < Self.statusWeight
            result.reason = isHint && allow == nil ? nil : stop.state.reason
        }
        var cause: Cell? = options.isExclusive ? match : match ?? stop
        if cause == nil, stop != nil { unselectedCount += 1 }
        let isOpen: Bool = cause == nil
        result.isOptOut = !isOpen
        if cause == nil, isChosen {
            result.isOptOut = options.takesAll && !options.isAudience
            cause = cells.first { !columns[$0.column].wanted.isEmpty } ?? allow
        } else if cause == nil {
            if allow == nil { silentCount += 1 }
            let unknown: Cell? = noteUnknown(beside: allow)
            result.isOptOut = unknown != nil || allow == nil && !options.isAudience
            cause = unknown ?? allow
        }
        if isOpen { noteOpenRow(isOptOut: result.isOptOut) }
        if options.hasSubscribers, !hasState(isOptOut: result.isOptOut, allow: allow) {
            if withoutState.count == 0 {
                soundColumns = cells.filter { $0.state.verdict == .allow }.map(\.column)
            }
            withoutState.add(line: line)
        }
        tally(cause, isOptOut: result.isOptOut)
        if result.isOptOut, !isObserved, !options.isAudience, withholds(line: line) {
            result.isDoubtful = true
            guard let cause else {
                unmarked.suppressed -= 1
                return result
            }
            columns[cause.column].values[cause.value].suppressedCount -= 1
            columns[cause.column].values[cause.value].doubtfulCount += 1
        }
        return result
    }

    /// Whether `date` is in the only column that dates the stops of the row that was judged last.
    func isOptOutDate(_ date: Range<Int>, in row: RowCells) -> Bool {
        var found: Cell?
        for cell in cells where columns[cell.column].role.kind == .stopDate {
            if columns[cell.column].role.isAboutDelivery { continue }
            if found != nil { return false }
            found = cell
        }
        guard let found, row.text[found.place] == row.text[date] else { return false }
        return cells.allSatisfy { !stops($0) || isDate(found, of: $0) }
    }

    /// Whether a date's column is about the same stop; `suppressed_at` may precede an unsubscribe.
    func isDate(_ date: Cell, of stop: Cell) -> Bool {
        let dated: Reason = columns[date.column].role.reasonOfStop ?? .imported
        return (stop.state.reason ?? columns[stop.column].role.reasonOfStop ?? dated) == dated
    }

    /// Whether a condition or a recognized value has decided the current row.
    ///
    /// An export's fault, such as `#REF!` under `unsubscribed_at`, is no state.
    private func hasState(isOptOut: Bool, allow: Cell?) -> Bool {
        if isOptOut {
            return match != nil
                || cells.contains {
                    stops($0) && !$0.state.isUnrecognized
                        && !(allow?.state.isFirm == true && mayDescribeAccount($0))
                }
        }
        return allow != nil && !options.isExclusive
            || cells.contains { !columns[$0.column].wanted.isEmpty && $0.state.form != .empty }
    }

    /// The first cell of the current row that a condition names.
    var match: Cell? { cells.first { columns[$0.column].values[$0.value].isMatch } }

    /// Records what was left unread in a row that no column stops and no condition selects.
    private mutating func noteOpenRow(isOptOut: Bool) {
        openCount += 1
        for cell in cells where cell.state.verdict != .allow {
            if cell.state.verdict == .unknown { columns[cell.column].findings.hasOpenValue = true }
            if options.mayBeInverted, !columns[cell.column].wanted.isEmpty,
                columns[cell.column].isClearOptOut(columns[cell.column].values[cell.value])
            {
                columns[cell.column].findings.hasUnselectedOptOut = true
            }
            if !isOptOut, columns[cell.column].values[cell.value].isOptOutSign {
                columns[cell.column].findings.hasIgnoredSign = true
            }
        }
    }

    private mutating func readCells(_ row: RowCells) {
        cells.removeAll(keepingCapacity: true)
        for (column, place) in row.states {
            let text: Span<UInt8> = row.text.span.extracting(place)
            if columns[column].role.kind == .unfamiliar {
                columns[column].probe(text)
                if !isSettled || options.isAudience, StatusCell.hasLeft(text) {
                    columns[column].findings.hasStopWord = true
                }
                continue
            }
            let value: Int = columns[column].count(text)
            let state: CellState = columns[column].values[value].state
            var cell: Cell = Cell(column: column, value: value, state: state, place: place)
            if state.isNotSubscribed, options.skipsNeverSubscribed == true, isNeverSubscribed(cell)
            {
                cell.state.skipNeverSubscribed()
            }
            cells.append(cell)
        }
    }

    /// A condition adds to the values that Quell knows to stop mail.
    ///
    /// In an import, it replaces the assumption that any text in a reason column is an opt-out.
    func stops(_ cell: Cell) -> Bool {
        guard cell.state.verdict == .stop else { return false }
        if columns[cell.column].wanted.isEmpty { return true }
        if columns[cell.column].values[cell.value].isMatch { return true }
        return options.isAudience || cell.state.form != .text
    }

    /// Whether the row that was judged last has a status such as 5.1.1 in a column of its own.
    var hasHardStatus: Bool {
        cells.contains {
            $0.state.form == .reply && $0.state.reason == .hardBounce
                && columns[$0.column].role.kind == .status
        }
    }

    /// The reasons that the names of columns give for stopping the row that was judged last.
    ///
    /// `onlyPermanent` leaves out a soft bounce or a pause that has given way to another cell.
    func reasonsOfStops(onlyPermanent: Bool) -> [Reason?] {
        cells.filter { stops($0) || columns[$0.column].values[$0.value].isMatch }
            .filter { !onlyPermanent || stopsForGood($0) }
            .map { columns[$0.column].role.reasonOfStop }
    }

    /// The mail server's status of the row that was judged last, if a column has one.
    var replyStatus: String? {
        cells.first { $0.state.form == .reply && columns[$0.column].role.kind == .status }
            .map { columns[$0.column].values[$0.value].label }
    }

    /// The reason of the row that was judged last, given the one that its cells suggest.
    ///
    /// A reason that expires gives way to another cell that stops mail for good.
    func lasting(_ reason: Reason?) -> Reason? {
        guard reason?.mayExpire == true else { return reason }
        var permanent: [Cell] = cells.filter(stopsForGood)
        // No word makes a bounce with a 4xx status hard.
        if replyStatus?.first == "4" { permanent.removeAll { $0.state.reason == .hardBounce } }
        if permanent.isEmpty { return reason }
        return permanent.compactMap(\.state.reason).min { $0.precedence < $1.precedence }
    }

    /// `bounced` or `suppressed` does not: the reason beside it says of which kind it is.
    func stopsForGood(_ cell: Cell) -> Bool {
        let column: StateColumn = columns[cell.column]
        let value: StateColumn.Value = column.values[cell.value]
        guard value.isMatch || stops(cell), cell.state.form != .reply else { return false }
        func text(_ text: String, has words: String...) -> Bool {
            let letters: [UInt8] = Array(text.lowercased().utf8)
            return letters.indices.contains { at in
                words.contains { letters[at...].starts(with: $0.utf8) }
            }
        }
        func isGeneral(_ name: String) -> Bool {
            text(name, has: "bounc", "suppress", "pause", "undeliver", "fail")
                && !text(name, has: "hard", "unsub", "complain")
        }
        if let reason = cell.state.reason {
            if [.unsubscribe, .complaint, .legal, .erasure].contains(reason) { return true }
            return !reason.mayExpire && column.role.kind != .hint && !isGeneral(value.label)
        }
        if [.stopReason, .hint].contains(column.role.kind), !value.isMatch {
            return text(column.name, has: "unsub", "opt", "abmeld")
        }
        return !isGeneral(column.name) && !isGeneral(value.label)
    }

    /// `state=disabled` beside a subscription: the customer may just have no login.
    func mayDescribeAccount(_ cell: Cell) -> Bool {
        columns[cell.column].role.kind == .region && cell.state.reason == nil
    }

    private static let statusWeight: Int = 3

    /// Of several cells that stop mail, the heaviest gives the reason.
    ///
    /// A reason that expires must not replace a permanent opt-out in the same row.
    private func weight(_ cell: Cell) -> Int {
        let role: StateRole = columns[cell.column].role
        switch role.reasonIfYes == nil ? role.kind : .stopsIfYes {
        case .status, .region, .stopsIfYes, .allowsIfYes:
            guard let reason = cell.state.reason else { return Self.statusWeight + 1 }
            if reason.mayExpire { return Self.statusWeight }
            return Self.statusWeight + 1 + Reason.known.count - reason.precedence
        default: return cell.state.reason == nil ? 1 : 2
        }
    }

    private func describesContact(_ cell: Cell) -> Bool {
        let kind: StateRole.Kind = columns[cell.column].role.kind
        if !columns[cell.column].wanted.isEmpty, cell.state.form != .reply {
            // `event=unsubscribe` selects events, whose dates are those of the opt-outs.
            return ![.stopReason, .hint].contains(kind) || cell.state.reason == nil
        }
        return switch kind {
        case .stopDate, .unclearDate: true
        case .status, .stopsIfYes, .allowsIfYes, .fault:
            cell.state.form != .empty && cell.state.form != .reply
        case .region, .related: cell.state.form == .stopWord || cell.state.form == .allowWord
        case .stopReason, .hint, .unfamiliar, .ignored: false
        }
    }

    /// Records the unknown values of a row that no column stops.
    ///
    /// - Returns: the cell that makes the row count as an opt-out all the same.
    private mutating func noteUnknown(beside allow: Cell?) -> Cell? {
        var found: Cell?
        for cell in cells where columns[cell.column].role.mention != nil && !cell.state.isBlank {
            columns[cell.column].findings.hasUnreadValue = true
        }
        for cell in cells where cell.state.verdict == .unknown {
            let role: StateRole = columns[cell.column].role
            if role.isAttribute { continue }
            columns[cell.column].findings.hasUnknown = true
            // A sales stage in `Status` does not outweigh `HasOptedOutOfEmail=false`.
            if role.kind == .region || !role.isClear && allow?.state.isFirm == true { continue }
            // Nor does `double_opt_in` outweigh `status=active`.
            if role.kindIfAnswers == .related, allow != nil { continue }
            columns[cell.column].findings.hasUndecided = true
            if options.isAudience, role.kind != .stopsIfYes { continue }
            if allow != nil { columns[cell.column].findings.isContested = true }
            found = found ?? cell
        }
        return found
    }

    private mutating func tally(_ cause: Cell?, isOptOut: Bool) {
        if options.isAudience, !isOptOut { return }
        switch (cause, isOptOut) {
        case (let cell?, true): columns[cell.column].values[cell.value].suppressedCount += 1
        case (let cell?, false): columns[cell.column].values[cell.value].skippedCount += 1
        case (nil, true): unmarked.suppressed += 1
        case (nil, false): unmarked.skipped += 1
        }
    }
}
