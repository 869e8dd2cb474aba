// One column that may hold a subscription state, and a count of the values seen in it.

internal import Suppression

/// A column with its values.
struct StateColumn: Sendable {
    /// One value, or all values that reports do not show one by one.
    struct Value: Sendable {
        /// The cell; nil if this stands for several values.
        let bytes: [UInt8]?
        /// The value as reports show it.
        let label: String
        let state: CellState
        /// A condition of the caller names the value.
        let isMatch: Bool
        /// The column's name suggests that the value is an opt-out, but Quell does not read it so.
        let isOptOutSign: Bool
        var count: Int = 0
        /// Rows that this value decided.
        var suppressedCount: Int = 0
        var skippedCount: Int = 0
        var doubtfulCount: Int = 0

        /// A stop word such as `cancelled` or `not subscribed`, which only describes a contact.
        var endsSubscription: Bool {
            StatusCell.isEnded(label.utf8.span) || label.lowercased().hasPrefix("not")
        }
    }

    /// What the rows so far have shown.
    struct Findings: Sendable {
        var cellsCount: Int = 0
        /// The first value in lower case.
        var first: String?
        var differs: Bool = false
        var hasStop: Bool = false
        var hasAllow: Bool = false
        var hasStopWord: Bool = false
        var hasAllowWord: Bool = false
        var hasCode: Bool = false
        /// A value such as `unsubscribed`, which suggests that other values mean the opposite.
        var hasLeft: Bool = false
        /// An unknown value stood in a row that no other column stops.
        var hasUnknown: Bool = false
        /// The same, and no other column showed a subscription beyond doubt.
        var hasUndecided: Bool = false
        /// The same, and yet another column allowed mail.
        var isContested: Bool = false
        /// The name mentions stopped mail, and a row that no column stops has a value here.
        var hasUnreadValue: Bool = false
        /// A row that no column stops and no condition selects has an unknown value here.
        var hasOpenValue: Bool = false
        /// A row with a sign of an opt-out in this column was not taken for one.
        var hasIgnoredSign: Bool = false
        /// Conditions name this column, but left out a row with a clear opt-out in it.
        var hasUnselectedOptOut: Bool = false
        /// The column has a word such as `active`.
        var hasActive: Bool = false
        /// It has a word that describes a contact and never a block, such as `unsubscribed`.
        var hasContactWord: Bool = false
    }

    /// Stands in for a name that cannot be printed.
    static let hiddenName: String = "(name not shown)"

    /// The name as reports show it.
    let name: String
    /// The position in a CSV row, from 0; 0 in JSON.
    let field: Int
    var role: StateRole
    /// Values that the caller has declared to be opt-outs, in lower case.
    var wanted: [String] = []
    var skipsNeverSubscribed: Bool = false
    /// The list has this column; a condition may name a JSON member before any row has it.
    var isPresent: Bool = true
    /// An unfamiliar column has both `true` and `false` in the first rows.
    private(set) var answers: (yes: Bool, no: Bool) = (false, false)
    private var hasSubscribed: Bool = false
    /// It has values other than those answers.
    private(set) var hasText: Bool = false
    /// One of them is a word such as `active`, so the others may be states too.
    private(set) var hasAllowingText: Bool = false
    var values: [Value] = []
    var findings: Findings = Findings()

    init(name: String, field: Int, role: StateRole) {
        self.name = Self.printable(name, atMost: ListLimits.shownNameBytes) ?? Self.hiddenName
        self.field = field
        self.role = role
    }

    /// A condition names a value that usually allows mail, as `active=true` does in a block list.
    var selectsAllowing: Bool { values.contains { $0.isMatch && $0.state.verdict == .allow } }

    /// A condition names a clear subscription, such as `status=subscribed`.
    var namesSubscription: Bool {
        !role.isBareActive
            && wanted.contains { value in
                let state: CellState = CellState(value.utf8.span, role.kind)
                return state.verdict == .allow && state.isFirm
            }
    }

    /// The conditions select this column's subscribers, and leave out a clear opt-out.
    var isInverted: Bool {
        guard findings.hasUnselectedOptOut else { return false }
        for value in wanted where CellState(value.utf8.span, role.kind).suggestsSubscriber {
            return true
        }
        // Without a known word for the subscribers, any value that stops no mail may be theirs.
        return values.contains { $0.isMatch && $0.state.verdict != .stop }
            && !values.contains { $0.isMatch ? isClearOptOut($0) : $0.state.suggestsSubscriber }
    }

    /// Whether a value stops mail; `inactive` or `removed` may describe a block that has ended.
    func isClearOptOut(_ value: Value) -> Bool {
        guard value.state.verdict == .stop else { return false }
        if let reason = value.state.reason { return !reason.mayExpire }
        guard value.state.form == .stopWord else { return !role.isBareActive }
        return role.isClear || value.endsSubscription
    }

    /// The values that conditions name and no row has.
    var unseenWanted: [String] {
        wanted.filter { value in
            !values.contains { seen in
                let isExact: Bool = seen.bytes != nil && value != "*" && !value.isEmpty
                return seen.isMatch && (!isExact || seen.label.lowercased() == value)
            }
        }
    }

    /// Whether a condition of the caller names a cell.
    func matches(_ cell: Span<UInt8>, _ state: CellState) -> Bool {
        if wanted.isEmpty { return false }
        if wanted.contains(state.form == .empty ? "" : "*") { return true }
        return wanted.contains(cell.string.lowercased())
    }

    /// Counts a cell.
    ///
    /// - Returns: its index in `values`.
    mutating func count(_ cell: Span<UInt8>) -> Int {
        let at: Int = index(of: cell) ?? add(cell)
        values[at].count += 1
        findings.cellsCount += 1
        return at
    }

    private func index(of cell: Span<UInt8>) -> Int? {
        for at in values.indices {
            guard let bytes = values[at].bytes, bytes.count == cell.count else { continue }
            if bytes.span.isSame(as: cell) { return at }
        }
        return nil
    }

    private mutating func add(_ cell: Span<UInt8>) -> Int {
        var state: CellState = CellState(cell, role.kind, reasonIfYes: role.reasonIfYes)
        if skipsNeverSubscribed, state.isNeverSubscribed { state.skipNeverSubscribed() }
        if role.isChannel { state.readChannel(cell) }
        let isMatch: Bool = matches(cell, state)
        let isSign: Bool = isOptOutSign(cell, state)
        func value(_ bytes: [UInt8]?, _ label: String) -> Value {
            Value(bytes: bytes, label: label, state: state, isMatch: isMatch, isOptOutSign: isSign)
        }
        note(cell, state)
        // Free text may be personal, and there is no end to its values.
        let isFreeText: Bool = role.kind == .stopReason && state.form == .text
        let hasRoom: Bool = values.count < ListLimits.shownValues
        if state.form != .date, !isFreeText, hasRoom,
            let text = Self.printable(cell.string, atMost: ListLimits.shownValueBytes)
        {
            var bytes: [UInt8] = []
            bytes.append(cell)
            let label: String = text.isEmpty ? "(empty)" : text
            values.append(value(bytes, label))
            return values.count - 1
        }
        let known: Int? = values.firstIndex {
            $0.bytes == nil && $0.state == state && $0.isMatch == isMatch
                && $0.isOptOutSign == isSign
        }
        if let known { return known }
        let label: String =
            state.form == .date ? "(a date)" : state.form == .empty ? "(empty)" : "(other text)"
        values.append(value(nil, label))
        return values.count - 1
    }

    private func isOptOutSign(_ cell: Span<UInt8>, _ state: CellState) -> Bool {
        guard let sign = role.optOutSign, role.kind == .related, !state.isBlank else {
            return false
        }
        // A check mark is a code without letters.
        if state.form == .answer || state.form == .code && CellWord.letters(cell).isEmpty {
            return true
        }
        guard sign == .anyValue, !StatusCell.isSubscribed(cell) else { return false }
        return state.form != .text || !StateRole.isAside(cell.string)
    }

    private mutating func note(_ cell: Span<UInt8>, _ state: CellState) {
        if !findings.differs {
            let text: String = cell.string.lowercased()
            findings.differs = findings.first.map { $0 != text } ?? false
            findings.first = text
        }
        if state.verdict == .stop { findings.hasStop = true }
        if state.verdict == .allow { findings.hasAllow = true }
        switch state.form {
        case .stopWord:
            findings.hasStopWord = true
            if StatusCell.hasLeft(cell) { findings.hasLeft = true }
            if state.reason != nil || StatusCell.isEnded(cell) { findings.hasContactWord = true }
        case .allowWord:
            findings.hasAllowWord = true
            if StatusCell.isActive(cell) {
                findings.hasActive = true
            } else {
                findings.hasContactWord = true
            }
        case .answer, .code: findings.hasCode = true
        case .empty, .date, .text, .reply: break
        }
    }

    /// Looks at a cell of an unfamiliar column.
    mutating func probe(_ cell: Span<UInt8>) {
        guard !cell.isEmpty, cell.count <= ListLimits.shownValueBytes else { return }
        switch StatusCell.answer(cell) {
        case let isYes?:
            if isYes { answers.yes = true } else { answers.no = true }
            _ = count(cell)
        case nil:
            if !CellWord.isNothing(cell) { hasText = true }
            if StatusCell.isUnsubscribed(cell) { findings.hasStopWord = true }
            if StatusCell.isComplaint(cell) { findings.hasStopWord = true }
            if StatusCell.isSubscribed(cell) { hasSubscribed = true }
            if StatusCell.isAllowing(cell) {
                (findings.hasAllowWord, hasAllowingText) = (true, true)
            }
            if hasAllowingText { _ = count(cell) }
        }
    }

    /// Gives an unfamiliar column the role that its values suggest, and forgets all counts.
    mutating func settle() {
        let hasAnswers: Bool = hasText ? answers.yes && answers.no : answers.yes || answers.no
        if hasAnswers, let kind = role.kindIfAnswers { role.kind = kind }
        // In a column of counts, 1 is not a yes.
        if role.optOutSign == .yes, hasText || values.contains(where: { Int($0.label) ?? 0 > 1 }) {
            role.optOutSign = nil
        }
        if role.optOutSign != nil, role.kind == .unfamiliar { role.kind = .related }
        if role.kind == .unfamiliar || role.kind == .related {
            if findings.hasStopWord, findings.hasAllowWord {
                role.kind = .status
            } else if findings.hasStopWord || hasSubscribed {
                role.kind = .related
            }
        }
        values = []
        findings = Findings()
    }

    /// The text, unless it is long, may be an address, or has characters that a terminal obeys.
    static func printable(_ text: String, atMost bytes: Int) -> String? {
        let isSafe: Bool = text.unicodeScalars.allSatisfy { scalar in
            scalar == " " || CellScalar.kind(scalar) == .visible && !CellScalar.isAt(scalar)
        }
        return isSafe && text.utf8.count <= bytes ? text : nil
    }
}
