// Finds the columns whose values Quell cannot read without a guess.
//
//     ambiguous    a guess would often be wrong     the caller must choose
//     doubtful     the usual reading may be wrong   the same; without `strict`, a warning

internal import Suppression

extension ListStates {
    /// Whether the rows so far cannot be read without a guess.
    var isAmbiguous: Bool {
        withoutState.count > 0 || active.contains(where: needsChoice(column:))
            || refusesDoubts && possibleBlockColumn != nil
            || options.mayBeInverted && rowsCount >= sampleCount
                && columns.contains(where: \.isInverted)
    }

    /// Whether the caller must say which values of a column are opt-outs.
    func needsChoice(column: Int) -> Bool {
        // An attribute's unknown values are for the rules. Its empty cells may still be opt-outs.
        if columns[column].role.isAttribute {
            let seen: StateColumn.Findings = columns[column].findings
            let isUnread: Bool = columns[column].role.kind == .unfamiliar && seen.hasStopWord
            let isBox: Bool = columns[column].role.kind == .allowsIfYes && seen.hasAllow
            guard isUnread || isBox && hasEmptyCell(column) || hasIgnoredOptOut(column: column)
            else { return false }
        }
        return !isChosen && isAmbiguous(column: column)
            || refusesDoubts && isDoubtful(column: column)
    }

    /// A column in which `only` names a subscription, so that all who left would get the mail.
    var invertedColumn: StateColumn? {
        guard options.mayBeInverted else { return nil }
        return columns.first { $0.namesSubscription || $0.isInverted }
    }

    /// A value of `only` that no row has, and the opt-out that it misspells; nil unless strict.
    ///
    /// Any other value that no row has may be right, and just not occur today.
    var misspelling: (column: StateColumn, wanted: String, seen: String)? {
        guard options.isStrict, options.isExclusive else { return nil }
        for column in columns {
            for wanted in column.unseenWanted where wanted.count >= ListLimits.misspelledLetters {
                // Codes such as 5.1.2 and 5.2.2 resemble each other without being misspelled.
                if wanted.contains(where: \.isNumber) { continue }
                if CellState(wanted.utf8.span, column.role.kind).verdict == .allow { continue }
                for value in column.values where value.state.verdict == .stop && !value.isMatch {
                    let seen: String = value.label.lowercased()
                    let edits: Int = Array(seen).difference(from: Array(wanted)).count
                    if value.bytes != nil, edits <= ListLimits.misspelledEdits {
                        return (column, wanted, seen)
                    }
                }
            }
        }
        return nil
    }

    /// Whether nothing in a doubtful column's name or values suggests a subscription state.
    func isLikelyUnrelated(column: Int) -> Bool {
        let role: StateRole = columns[column].role
        let seen: StateColumn.Findings = columns[column].findings
        return role.kind != .related && !role.isClear && !seen.hasStopWord && !seen.hasAllowWord
            && !seen.hasStop && !seen.hasAllow && !seen.hasUndecided
            && (isChosen || !isAmbiguous(column: column))
    }

    /// A later row can remove a doubt, so none counts before the first rows are complete.
    private var refusesDoubts: Bool {
        options.isStrict && !isFullyChosen && rowsCount >= sampleCount
    }

    /// Whether a column that was not read divides the rows, and so may show who opted out.
    private func isDoubtful(column: Int) -> Bool {
        guard columns[column].wanted.isEmpty, openCount > 0 else { return false }
        let seen: StateColumn.Findings = columns[column].findings
        switch columns[column].role.kind {
        case .region: return false
        case .unfamiliar:
            let isFlag: Bool = columns[column].answers.yes && !columns[column].hasText
            let isState: Bool = columns[column].hasAllowingText && silentCount > 0
            return seen.hasStopWord || (isFlag || isState) && differs(column)
        // In a plain list, even the rows that say `subscribed` here would be suppressed.
        case .related
        where seen.hasAllowWord && silentCount > 0 && !options.isAudience && !isChosen:
            return true
        // A state that no table knows may be an objection, even if every row has it.
        case .status where options.isAudience && seen.hasUndecided,
            .allowsIfYes where options.isAudience && seen.hasUndecided:
            return true
        default:
            return seen.hasOpenValue && differs(column) && !isOutweighed(column)
                || hasIgnoredOptOut(column: column)
        }
    }

    /// Whether a service's fixed column says nothing beside the subscription that each row shows.
    private func isOutweighed(_ column: Int) -> Bool {
        func letters(_ at: Int) -> String { CellWord.letters(columns[at].name.utf8.span) }
        guard !columns[column].findings.hasUndecided, !isChosen else { return false }
        let fixed: [String] = ["doubleoptin", "activesubscription", "bouncecount", "loginblocked"]
        // Salesforce's `Status` is a sales stage.
        return fixed.contains(letters(column))
            || letters(column) == "status"
                && active.contains { letters($0) == "hasoptedoutofemail" }
    }

    /// Whether a row was not taken for an opt-out although this column suggests that it is one.
    func hasIgnoredOptOut(column: Int) -> Bool {
        guard columns[column].findings.hasIgnoredSign else { return false }
        // Text in every row describes something else, such as the way to unsubscribe.
        return hasBlank(column)
            || columns[column].values.contains { $0.isOptOutSign && $0.state.form == .answer }
    }

    /// A column whose `active` was read as a subscription, but would mean "blocked" in a block
    /// list.
    var possibleBlockColumn: Int? {
        guard !isFullyChosen, let found = active.first(where: mayDescribeBlocks) else { return nil }
        let showsSubscribers: Bool = active.contains {
            let role: StateRole = columns[$0].role
            // In a block list, an active row would have the date of its unsubscribe.
            let lacksDate: Bool =
                role.kind == .stopDate && role.reasonOfStop == .unsubscribe && hasEmptyCell($0)
                && !columns[found].role.isBareActive && !columns[found].findings.hasStop
            return role.isClear && columns[$0].findings.hasAllow || lacksDate
        }
        return showsSubscribers ? nil : found
    }

    private func mayDescribeBlocks(_ column: Int) -> Bool {
        let role: StateRole = columns[column].role
        let seen: StateColumn.Findings = columns[column].findings
        let isActiveStatus: Bool =
            (role.kind == .status || role.kind == .region) && !options.isAudience
            && seen.hasActive && !seen.hasContactWord
        guard isActiveStatus || role.isBareActive && (seen.hasAllow || seen.hasStop) else {
            return false
        }
        let values: [StateColumn.Value] = columns[column].values
        // The option `contacts` confirms the usual reading; so does a condition for inactive rows.
        if options.hasSubscribers, columns[column].wanted.isEmpty { return false }
        if !columns[column].wanted.isEmpty, !columns[column].selectsAllowing { return false }
        return options.isAudience
            || values.contains { $0.suppressedCount + $0.skippedCount + $0.doubtfulCount > 0 }
    }

    /// Whether Quell cannot tell which values of a column are opt-outs.
    private func isAmbiguous(column: Int) -> Bool {
        if hasIgnoredOptOut(column: column) { return true }
        let role: StateRole = columns[column].role
        let seen: StateColumn.Findings = columns[column].findings
        if role.kind == .unclearDate {
            guard seen.hasUnknown else { return false }
            return seen.cellsCount < rowsCount || seen.isContested
                || columns[column].values.contains { $0.state.verdict == .nothing }
        }
        if role.kind == .related, seen.hasUnreadValue, differs(column) {
            if role.mention == .state { return true }
            // In a plain list, the rows without such an event may be subscribers.
            if hasBlank(column), silentCount > 0, !options.isAudience { return true }
        }
        if seen.hasUnknown, differs(column) {
            if role.isClear || seen.hasStopWord || seen.hasAllowWord { return true }
            if seen.hasUndecided, seen.hasCode { return true }
        }
        if seen.isContested, active.contains(where: { differs($0) && decides($0) }) { return true }
        // Rows that say nothing are opt-outs in a plain list, and subscribers in an audience.
        // Beside rows that do say something, they may be either.
        guard silentCount > 0 else { return false }
        if options.isAudience { return role.kind == .allowsIfYes && seen.hasAllow }
        switch role.kind {
        case .stopsIfYes, .allowsIfYes, .fault, .stopDate: return seen.hasStop || seen.hasAllow
        case .status: return seen.hasStopWord
        case .region, .hint, .related: return seen.hasLeft || seen.hasStopWord && seen.hasAllowWord
        case .stopReason, .unclearDate, .unfamiliar, .ignored: return false
        }
    }

    private func hasBlank(_ column: Int) -> Bool {
        columns[column].findings.cellsCount < rowsCount
            || columns[column].values.contains(where: \.state.isBlank)
    }

    private func hasEmptyCell(_ column: Int) -> Bool {
        columns[column].findings.cellsCount < rowsCount
            || columns[column].values.contains { $0.state.form == .empty }
    }

    /// A JSON row that lacks the member differs from one that has it.
    private func differs(_ column: Int) -> Bool {
        columns[column].findings.differs || columns[column].findings.cellsCount < rowsCount
    }

    private func decides(_ column: Int) -> Bool {
        columns[column].findings.hasAllow || columns[column].findings.isContested
    }
}
