// The rule of every import: it stores each row that shows a recognized opt-out, and no doubtful
// row. If anything was doubtful, it then fails and names the option that decides.
//
//     the row                                            is doubtful
//     has a recognized opt-out, or matches a condition   never
//     is inactive in a column such as `active`           if the list may be a block list
//     says "never subscribed"                            until the caller decides
//     shows no state                                     beside a state column or a doubtful one
//
// What the whole list shows comes from a survey of a file. A stream has only its first rows, and
// after those the rows so far.

internal import Suppression

/// What a look at a list, or at its first rows, has found before any row is decided.
public struct ListForesight: Sendable {
    /// All rows were looked at.
    let isWhole: Bool
    /// Why the columns cannot be read without a guess.
    let question: String?
    fileprivate let blockColumn: Int?
    fileprivate let stateColumns: [Int]
    /// The columns with a value such as `unsubscribed`.
    fileprivate let columnsWithLeavers: [Int]
}

/// The rows that were not stored because they are doubtful.
struct DoubtfulRows: Sendable {
    /// Why a row is doubtful; most causes name a column.
    enum Cause: Equatable, Sendable {
        /// A question about the list's columns is open.
        case columns
        case noState(Int)
        case neverSubscribed(Int)
        /// A word such as `disabled` under `state` is all that stops the row.
        case login(Int)
        /// Text that no table knows is all that stops the row.
        case unrecognized(Int)
        /// In a plain list, `channel` names neither email nor another kind of message.
        case channel(Int)
    }

    private(set) var all: ListTally = ListTally()
    fileprivate private(set) var causes: [(cause: Cause, rows: ListTally)] = []
    /// The question that held back the first row; later rows of a stream may have answered it.
    fileprivate var firstQuestion: String?

    fileprivate mutating func add(_ cause: Cause, line: Int) {
        all.add(line: line)
        let at: Int = causes.firstIndex { $0.cause == cause } ?? causes.count
        if at == causes.count { causes.append((cause, ListTally())) }
        causes[at].rows.add(line: line)
    }
}

extension ListStates {
    /// What the rows so far tell a reader that begins again.
    func foresight(isWhole: Bool) -> ListForesight {
        ListForesight(
            isWhole: isWhole,
            question: question(isWhole: isWhole)?.description,
            blockColumn: possibleBlockColumn,
            stateColumns: active.filter(holdsStates),
            columnsWithLeavers: active.filter { columns[$0].findings.hasLeft }
        )
    }

    /// Nil once the rows so far tell more.
    private var foreseen: ListForesight? {
        foresight?.isWhole == true || rowsCount <= sampleCount ? foresight : nil
    }

    /// Whether a cell says that there never was a subscription.
    ///
    /// `not subscribed` may mean "left", unless the column has another word for that.
    func isNeverSubscribed(_ cell: Cell) -> Bool {
        guard cell.state.isNotSubscribed else { return cell.state.isNeverSubscribed }
        return columns[cell.column].findings.hasLeft
            || foresight?.columnsWithLeavers.contains(cell.column) == true
    }

    /// Counts the row that was judged last as doubtful if only a guess would suppress it.
    ///
    /// - Returns: whether it is doubtful.
    mutating func withholds(line: Int) -> Bool {
        guard !isFullyChosen, let cause = doubtOfRow else { return false }
        if cause == .columns, doubtful.firstQuestion == nil {
            doubtful.firstQuestion = foreseen?.question ?? question(isWhole: false)?.description
        }
        doubtful.add(cause, line: line)
        return true
    }

    private var doubtOfRow: DoubtfulRows.Cause? {
        if match != nil { return nil }
        let block: Int? = inactiveBlockColumn
        var cause: DoubtfulRows.Cause?
        for cell in cells where stops(cell) {
            let role: StateRole = columns[cell.column].role
            if mayDescribeAccount(cell), cells.contains(where: \.state.isFirm) { continue }
            // A block that has ended keeps its reason and its date.
            let describesBlock: Bool =
                cell.column == block || role.kind == .stopReason || role.kind == .hint
                || role.isDateWithoutCause
            if block != nil, describesBlock {
                cause = .columns
            } else if options.skipsNeverSubscribed == nil, isNeverSubscribed(cell) {
                cause = .neverSubscribed(cell.column)
            } else if mayDescribeLogin(cell) {
                cause = cause ?? .login(cell.column)
            } else if cell.state.isUnrecognized, !trustsText(cell) {
                cause = cause ?? (options.hasSubscribers ? .columns : .unrecognized(cell.column))
            } else {
                return nil
            }
        }
        if let found = cause ?? doubtOfRowWithoutStop { return found }
        return cells.first { $0.state.channel == .unclear }.map { .channel($0.column) }
    }

    /// The column in which the row is inactive, if that may mean that its block has ended.
    private var inactiveBlockColumn: Int? {
        func isInactive(_ cell: Cell) -> Bool {
            let role: StateRole = columns[cell.column].role
            return cell.state.verdict == .stop && cell.state.reason == nil
                && (role.isBareActive || role.kind == .status || role.kind == .region)
        }
        guard options.isStrict, cells.contains(where: isInactive) else { return nil }
        let block: Int? = if let foreseen { foreseen.blockColumn } else { possibleBlockColumn }
        return cells.contains { $0.column == block && isInactive($0) } ? block : nil
    }

    /// Whether `state` may be about a login, because another column is about the subscription.
    private func mayDescribeLogin(_ cell: Cell) -> Bool {
        options.isStrict && mayDescribeAccount(cell)
            && !columns[cell.column].values[cell.value].endsSubscription
            && active.contains { columns[$0].role.isClear }
    }

    /// Whether free text in a column of reasons or dates is enough for an opt-out.
    private func trustsText(_ cell: Cell) -> Bool {
        if options.hasSubscribers || cell.state.isFormulaError { return false }
        func isState(_ at: Int) -> Bool {
            let kinds: [StateRole.Kind] = [.status, .stopsIfYes, .allowsIfYes]
            return kinds.contains(columns[at].role.kind)
        }
        // Text under a general name such as `reason` does not make up for an empty state.
        let role: StateRole = columns[cell.column].role
        if role.reasonOfStop == nil, !role.isAboutDelivery, active.contains(where: isState),
            !cells.contains(where: { isState($0.column) && $0.state.form != .empty })
        {
            return false
        }
        return !options.isStrict
            || !cells.contains { $0.state.isFirm && !columns[$0.column].role.isBareActive }
    }

    private var doubtOfRowWithoutStop: DoubtfulRows.Cause? {
        if foreseen.map({ $0.question != nil }) ?? isAmbiguous || options.hasSubscribers {
            return .columns
        }
        // Without `strict`, an unknown value is taken for an opt-out.
        guard options.isStrict || !cells.contains(where: { $0.state.verdict == .unknown })
        else { return nil }
        // An empty cell under a name such as `unsubscribe_source`.
        let unset: Cell? = cells.first {
            let role: StateRole = columns[$0.column].role
            return $0.state.isBlank && (role.mention != nil || role.optOutSign != nil)
        }
        let column: Int? =
            if let foreseen { foreseen.stateColumns.first } else {
                active.first(where: holdsStates)
            }
        return (column ?? unset?.column).map { .noState($0) }
    }

    /// Whether a column tells subscribers from opt-outs; `reason` only explains opt-outs.
    private func holdsStates(_ column: Int) -> Bool {
        let seen: StateColumn.Findings = columns[column].findings
        switch columns[column].role.kind {
        case .status, .stopsIfYes, .allowsIfYes, .fault, .stopDate, .unclearDate: return true
        // Otherwise it is part of a postal address.
        case .region: return seen.hasAllow || seen.hasStop || !seen.differs && seen.first == ""
        // A list of contacts has `unsubscribe_reason`, which is empty for its subscribers.
        case .stopReason: return columns[column].role.reasonOfStop == .unsubscribe
        // A log of events also has deliveries and opens.
        case .hint: return columns[column].name.lowercased() == "event"
        case .related, .unfamiliar, .ignored: return false
        }
    }

    /// Why an import that has read the whole list fails, and the options that decide.
    var doubt: String? {
        guard !options.isAudience else { return nil }
        let open: String? =
            foreseen?.question ?? question(isWhole: true)?.description ?? doubtful.firstQuestion
        let sentences: [String] = doubtful.causes.compactMap { cause, rows in
            if case .noState = cause, open != nil { return nil }
            return advice(for: cause).map { "\(rows.words): \($0)" }
        }
        let all: [String] = (open.map { [$0] } ?? []) + sentences
        return all.isEmpty ? nil : all.joined(separator: ". Also, ")
    }

    private func advice(for cause: DoubtfulRows.Cause) -> String? {
        func condition(_ at: Int, _ value: String, _ option: String = "where") -> String {
            columns[at].condition(option, options, value)
        }
        func ignore(_ at: Int) -> String { options.spelled("ignore-column", columns[at].reference) }
        switch cause {
        case .columns: return nil
        case .noState(let at):
            let optOut: String =
                switch columns[at].role.kind {
                case .status, .region: "unsubscribed"
                case .stopsIfYes, .fault: "true"
                case .allowsIfYes: "false"
                case .hint: "unsubscribe"
                default: "*"
                }
            return "`\(columns[at].name)` shows no subscription state. If these recipients have "
                + "not opted out, name the value that an opt-out has, such as "
                + "\(condition(at, optOut)). If every row is an opt-out, pass "
                + "\(options.spelled("all")), which suppresses them all"
        case .neverSubscribed(let at):
            let suppress: String =
                options.namesParameters
                ? "`skip_never_subscribed=false`" : "--no-skip-never-subscribed"
            return "`\(columns[at].name)` says that the contact has never subscribed. Pass "
                + "\(options.spelled("skip-never-subscribed")) to skip such rows, so that Quell "
                + "allows mail to them, or \(suppress) to suppress them, even if a later list "
                + "shows a subscription"
        case .login(let at):
            return "`\(columns[at].name)` may describe a login, and no other column shows a state. "
                + "Pass \(ignore(at)) if it does, or else name the value that an opt-out has, "
                + "such as \(condition(at, "disabled"))"
        case .unrecognized(let at):
            return "only unrecognized text in `\(columns[at].name)` suggests an opt-out. Correct "
                + "the cells, or pass \(condition(at, "*")) if any text there is an opt-out, or "
                + "\(ignore(at)) if none is"
        case .channel(let at):
            return "`\(columns[at].name)` may name other messages than email, or the way in which "
                + "the recipient opted out. Pass \(ignore(at)) if every channel counts, or "
                + "\(condition(at, "email", "only")) if all rows for email are opt-outs"
        }
    }
}
