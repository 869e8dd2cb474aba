// What the reader tells its caller about a list: which values decided the rows, what it did not
// interpret, and why it refuses an ambiguous list.

/// How the rows of a list were read.
public struct ListReport: Equatable, Sendable {
    /// The rows that one value of one column decided.
    public struct Decision: Equatable, Sendable {
        /// The rows are opt-outs; otherwise they were skipped.
        public let isSuppressed: Bool
        /// The column's name; nil for rows that no cell decided.
        public let column: String?
        /// The cell, or a description in parentheses such as `(a date)`; nil without a column.
        public let value: String?
        /// How many rows.
        public let count: Int
    }

    /// Opt-outs first, and among them the most frequent first.
    public internal(set) var decisions: [Decision] = []
    /// Sentences for the person who passed the list.
    public internal(set) var warnings: [String] = []
    /// The rows that were not stored because only a guess would suppress them.
    public internal(set) var doubtful: ListTally = ListTally()
    /// Why an import fails after it has stored the other rows, and the options that decide.
    public internal(set) var doubt: String?
    /// Some column holds a subscription state, or the caller chose the rows.
    public internal(set) var hasStates: Bool = false

    /// Reports nothing.
    public init() {}
}

extension ListOptions {
    /// An option as the caller writes it: a flag or a query parameter.
    func spelled(_ name: String, _ value: String? = nil) -> String {
        guard namesParameters else {
            let quoted: String? = value.map { " '" + $0.replacing("'", with: "'\\''") + "'" }
            return "--\(name)\(quoted ?? "")"
        }
        return "`\(String(name.map { $0 == "-" ? "_" : $0 }))=\(value ?? "true")`"
    }
}

extension StateColumn {
    /// The counts of the values, the most frequent first; values with one label are added up.
    fileprivate func counts(_ number: (Value) -> Int) -> [(label: String, count: Int)] {
        var sums: [String: Int] = [:]
        for value in values where number(value) > 0 {
            sums[value.label, default: 0] += number(value)
        }
        return sums.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { ($0.key, $0.value) }
    }
}

extension StateColumn {
    /// An option for each of some values, ready to be copied; nil if no options name just those.
    fileprivate func conditions(
        _ option: String,
        _ options: ListOptions,
        for isMeant: (Value) -> Bool
    ) -> String? {
        let meant: [Value] = values.filter(isMeant)
        var texts: [String] = Set(meant.map { $0.label.lowercased() }).sorted()
        if meant.contains(where: { $0.bytes == nil }) {
            guard values.allSatisfy({ isMeant($0) || $0.state.form == .empty }) else { return nil }
            texts = meant.contains { $0.state.form == .empty } ? ["*", ""] : ["*"]
        }
        if texts.isEmpty { return nil }
        return texts.map { condition(option, options, $0) }.joined(separator: " ")
    }

    func condition(_ option: String, _ options: ListOptions, _ value: String) -> String {
        options.spelled(option, "\(reference)=\(value)")
    }

    /// The column as an option names it.
    var reference: String {
        !name.contains("=") && name != Self.hiddenName && name.first != "-"
            ? name : String(field + 1)
    }

    /// The options that read a column such as `active` as in a list of contacts.
    fileprivate func inactiveConditions(_ options: ListOptions) -> String {
        conditions("where", options, for: { $0.state.verdict == .stop })
            ?? condition("where", options, role.isBareActive ? "false" : "inactive")
    }

    /// Whether a value of an ambiguous column probably means opt-out.
    fileprivate func isLikelyOptOut(_ value: Value) -> Bool {
        let state: CellState = value.state
        // These have their own option, which a condition would overrule.
        if state.isNeverSubscribed || state.isNotSubscribed && findings.hasLeft { return false }
        if value.isOptOutSign || state.verdict == .stop { return true }
        if role.kind == .hint { return false }
        if state.form == .date { return state.verdict != .nothing }
        if state.form == .empty { return role.kind == .allowsIfYes && findings.hasAllow }
        // `double_opt_in` asks for a consent, and `excluded_from_sends` for its opposite.
        if state.form == .answer, role.kind == .related {
            let isYes: Bool = StatusCell.answer(value.label.utf8.span) == true
            return role.kindIfAnswers == .related ? !isYes : isYes && role.mention != nil
        }
        return (findings.hasAllow || findings.hasAllowWord) && state.verdict != .allow
            && state.form != .allowWord
    }
}

/// `1 row` or `2 rows`.
private func rows(_ count: Int) -> String { count == 1 ? "1 row" : "\(count) rows" }

extension ListStates {
    /// Why no row may be used: an option is wrong or missing, or an audience is doubtful.
    func refusal(isWhole: Bool) -> RowFault? {
        options.isAudience ? question(isWhole: isWhole) : optionFault(isWhole: isWhole)
    }

    private func optionFault(isWhole: Bool) -> RowFault? {
        if isWhole, let missing = columns.first(where: { !$0.isPresent }) {
            return options.noSuchColumn(missing.name, among: [])
        }
        // The caller's stream settles it.
        guard options.isStrict, options.stream == nil else { return nil }
        return scopeNotes.doubt.map { .needsChoice($0) }
    }

    /// Why the caller must choose the rows; nil if the rows so far are clear.
    ///
    /// `isWhole` says that all rows of the list have been counted.
    func question(isWhole: Bool) -> RowFault? {
        if let fault = optionFault(isWhole: isWhole) { return fault }
        if let column = invertedColumn {
            return .needsChoice(
                "--only names the rows to deny, but its value in `\(column.name)` is a "
                    + "subscription, so the recipients who left would get the mail. To mail the "
                    + "subscribers, \(choiceOfSubscribers)"
            )
        }
        if let (column, wanted, seen) = misspelling {
            return .needsChoice(
                "no row\(isWhole ? "" : " so far") has the value `\(wanted)` in `\(column.name)`, "
                    + "so the opt-outs with `\(seen)` would be missed. Replace that condition with "
                    + column.condition("only", options, seen)
            )
        }
        if options.isStrict, scopeNotes.hasLateScope, let doubt = scopeNotes.doubt {
            return .needsChoice(doubt)
        }
        guard isAmbiguous else { return nil }
        let open: [StateColumn] = active.filter(needsChoice(column:))
            .prefix(ListLimits.namedColumns).map { columns[$0] }
        if withoutState.count > 0, !open.contains(where: \.findings.hasUnknown) {
            return .needsChoice(missingStateRefusal(isWhole: isWhole))
        }
        if open.isEmpty { return blockListDoubt.map { .needsChoice($0) } }
        let parts: [String] = open.map { column in
            var values: [String] = column.counts { $0.count }.map { value in
                "`\(value.label)` in \(rows(value.count))"
            }
            let missing: Int = rowsCount - column.findings.cellsCount
            if missing > 0 { values.append("no value in \(rows(missing))") }
            let unknown: [String] = column.counts { $0.state.verdict == .unknown ? $0.count : 0 }
                .map { "`\($0.label)`" }
            let isPartlyKnown: Bool = !unknown.isEmpty && unknown.count < values.count
            return "`\(column.name)` has \(values.joined(separator: ", "))"
                + (isPartlyKnown ? " (not recognized: \(unknown.joined(separator: ", ")))" : "")
        }
        let among: String = isWhole ? "" : "among the first \(rows(rowsCount)), "
        let isGuess: Bool = open.contains { (column: StateColumn) -> Bool in
            column.values.contains { $0.state.verdict == .unknown && column.isLikelyOptOut($0) }
        }
        var caution: String = likelyChoiceSuppressesAll ? " That suppresses every row." : ""
        if isGuess, !options.isAudience {
            caution +=
                " Leave out any value that only means unconfirmed: suppressions are permanent."
        }
        let lead: String =
            likelyChoice.map { "For the most likely reading, \($0).\(caution) Otherwise pass" }
            ?? "Pass"
        let condition: String = open.map { $0.condition("where", options, "VALUE") }
            .joined(separator: " ")
        var all: String = ", or \(options.spelled("all")) if "
        var ignored: String = ""
        if options.isAudience {
            all += "none of these values is an opt-out"
        } else if options.hasSubscribers {
            all = ""
        } else {
            all += "every row is an opt-out, which suppresses them all"
            if !isChosen { ignored = ", which would suppress the rows that then show no state" }
        }
        return .needsChoice(
            "cannot tell which rows are opt-outs: \(among)\(parts.joined(separator: "; ")). "
                + "\(lead) \(condition) for each value that means opt-out (* for any value, "
                + "nothing for an empty cell)\(all). "
                + "If a column says nothing about opt-outs, pass "
                + options.spelled("ignore-column", "COLUMN") + ignored
        )
    }

    /// Why a list of contacts is refused for its rows without a state.
    private func missingStateRefusal(isWhole: Bool) -> String {
        let kinds: [StateRole.Kind] = [
            .status, .region, .stopsIfYes, .allowsIfYes, .stopDate, .stopReason,
        ]
        let names: [String] = active.filter { !soundColumns.contains($0) }.map { columns[$0] }
            .filter { kinds.contains($0.role.kind) || !$0.wanted.isEmpty }
            .prefix(ListLimits.namedColumns).map { "`\($0.name)`" }
        let cause: String =
            names.isEmpty
            ? "Quell finds no column that shows one"
            : "in that line, \(names.joined(separator: ", ")) \(names.count == 1 ? "is" : "are") "
                + "empty or not recognized"
        return "\(options.spelled("contacts")) needs a subscription state in every row, but line "
            + "\(withoutState.firstLine) has none (\(withoutState.count) of "
            + "\(isWhole ? "" : "the first ")\(rows(rowsCount))): \(cause). Check the export for a "
            + "missing, empty or renamed column. If a column that is filled in every row shows who "
            + "opted out, pass \(options.spelled("where", "COLUMN=VALUE")) for each such value"
    }

    /// Whether an import with the flags of `likelyChoice` would skip none of the rows so far.
    private var likelyChoiceSuppressesAll: Bool {
        if options.isAudience { return false }
        let open: [Int] = active.filter(needsChoice(column:))
        let selected: [Int] = open.filter { !isLikelyUnrelated(column: $0) }
        guard selected.isEmpty else {
            return selected.map { columns[$0] }.contains {
                $0.findings.cellsCount >= rowsCount && $0.values.allSatisfy($0.isLikelyOptOut)
            }
        }
        return !isChosen && !options.hasSubscribers
            && !active.contains { !open.contains($0) && columns[$0].findings.hasAllow }
    }

    /// How to deny the other rows of an audience in which `only` names the subscribers.
    private var choiceOfSubscribers: String {
        let flags: [String] = columns.compactMap { (column: StateColumn) -> String? in
            if column.role.kind == .unfamiliar {
                let isDoubt: Bool = options.isStrict && column.answers.yes && !column.hasText
                return isDoubt ? options.spelled("ignore-column", column.reference) : nil
            }
            guard column.namesSubscription || column.isInverted else {
                return column.conditions("where", options) { $0.isMatch || $0.isOptOutSign }
            }
            let stops: String? = column.conditions("where", options) { $0.state.verdict == .stop }
            return column.conditions("where", options) {
                $0.bytes != nil && !$0.isMatch && !$0.state.suggestsSubscriber
            } ?? stops
        }
        return flags.isEmpty
            ? "leave it out" : "replace your conditions with " + flags.joined(separator: " ")
    }

    /// How to select the most likely reading of a refused list; nil if the values suggest none.
    ///
    /// The flags may go into a nightly job, so they never include `only`, which would skip the
    /// kinds of opt-out that today's list happens to lack.
    private var likelyChoice: String? {
        let open: [Int] = active.filter(needsChoice(column:))
        var flags: [String] = []
        for at in open {
            let column: StateColumn = columns[at]
            if isLikelyUnrelated(column: at) {
                flags.append(options.spelled("ignore-column", column.reference))
            } else if let some = column.conditions("where", options, for: column.isLikelyOptOut) {
                flags.append(some)
            } else {
                return nil
            }
        }
        if options.isStrict, let at = possibleBlockColumn, !open.contains(at) {
            flags.append(columns[at].inactiveConditions(options))
        }
        let hasFlags: Bool = isChosen || !options.ignoredColumns.isEmpty
        return "\(hasFlags ? "also " : "")pass \(flags.joined(separator: " "))"
    }

    /// Names both readings of a column such as `active`, each with its option.
    fileprivate var blockListDoubt: String? {
        guard let at = possibleBlockColumn else { return nil }
        let column: StateColumn = columns[at]
        let blocked: String =
            column.conditions("only", options, for: { $0.state.verdict == .allow })
            ?? column.condition("only", options, "true")
        let left: String = column.inactiveConditions(options)
        func caution(ifAll verdict: CellState.Verdict) -> String {
            let isAll: Bool = column.values.allSatisfy { $0.state.verdict == verdict }
            return isAll && !options.isAudience ? ", which would suppress every row" : ""
        }
        return "`\(column.name)` has two readings. In a list of contacts, the inactive rows are "
            + "the opt-outs: pass \(left)\(caution(ifAll: .stop)). In a block list, the active "
            + "rows are the opt-outs: pass " + blocked + caution(ifAll: .allow)
    }

    fileprivate var decisions: [ListReport.Decision] {
        var all: [ListReport.Decision] = []
        for isSuppressed in [true, false] {
            var some: [ListReport.Decision] = []
            func add(_ column: String?, _ value: String?, _ count: Int) {
                guard count > 0 else { return }
                some.append(
                    .init(isSuppressed: isSuppressed, column: column, value: value, count: count)
                )
            }
            for column in columns {
                for value in column.counts({ isSuppressed ? $0.suppressedCount : $0.skippedCount })
                {
                    add(column.name, value.label, value.count)
                }
            }
            add(nil, nil, isSuppressed ? unmarked.suppressed : unmarked.skipped)
            all += some.sorted { $0.count > $1.count }
        }
        return all
    }

    /// Names the columns that may hold a state which Quell did not read.
    fileprivate var uninterpreted: String? {
        guard !isFullyChosen, rowsCount > 0 else { return nil }
        let isPlain: Bool = silentCount > 0 && !options.isAudience
        let open: [StateColumn] = columns.enumerated().filter { at, column in
            if column.role.isAttribute { return false }
            if isChosen {
                let hasUnknown: Bool =
                    column.role.kind != .region && column.findings.differs
                    && column.values.contains { $0.state.verdict == .unknown }
                return column.wanted.isEmpty && (hasUnknown || hasIgnoredOptOut(column: at))
            }
            return switch column.role.kind {
            case .unfamiliar: isPlain || column.answers.yes && column.answers.no
            case .related: isPlain || column.findings.hasUnknown || column.hasTextBesideStop
            case .region: column.findings.hasUnknown && (isPlain || column.findings.hasStop)
            default: column.findings.hasUnknown
            }
        }.map(\.element)
        guard !open.isEmpty else { return nil }
        // Columns of `true` and `false` are the likeliest to matter.
        let names: [String] = open.sorted { $0.isSuspect && !$1.isSuspect }
            .prefix(ListLimits.namedColumns).map { "`\($0.name)`" }
        let more: String = open.count > names.count ? " and \(open.count - names.count) more" : ""
        return "not interpreted: \(names.joined(separator: ", "))\(more). If such a column shows "
            + "who opted out, pass \(options.spelled("where", "COLUMN=VALUE"))"
    }

    /// Points out `not subscribed` rows that a stream had stored before its first `unsubscribed`.
    fileprivate var lateLeaverWarnings: [String] {
        guard !options.isAudience, !isFullyChosen, options.skipsNeverSubscribed == true else {
            return []
        }
        return columns.filter(\.findings.hasLeft).flatMap { (column: StateColumn) -> [String] in
            column.counts { $0.state.isNotSubscribed && !$0.isMatch ? $0.suppressedCount : 0 }.map {
                "`\($0.label)` in `\(column.name)` has suppressed \(rows($0.count)) before the "
                    + "first row that shows an unsubscribe; `quell import` judges the whole file"
            }
        }
    }

    /// Points out conditions that may not do what the caller meant.
    fileprivate var conditionWarnings: [String] {
        var found: [String] = unseenIgnored.map { "the list has no column `\($0)` to ignore" }
        for column in columns where !column.wanted.isEmpty {
            for value in column.unseenWanted {
                found.append("no row has the value `\(value)` in `\(column.name)`")
            }
            if options.isExclusive { continue }
            for value in column.values where value.state.verdict == .stop && value.skippedCount > 0
            {
                if value.state.isNotSubscribed || columns.contains(where: \.role.isChannel) {
                    continue
                }
                found.append(
                    "skipped \(rows(value.skippedCount)) with `\(value.label)` in "
                        + "`\(column.name)`, which usually means that mail must stop"
                )
            }
        }
        if unselectedCount > 0, !columns.contains(where: \.selectsAllowing) {
            let dashes: String = options.namesParameters ? "" : "--"
            found.append(
                "\(rows(unselectedCount)) with a value that usually means that mail must stop did "
                    + "not match `\(dashes)only`; `\(dashes)where` takes such rows for opt-outs too"
            )
        }
        return found
    }
}

extension StateColumn {
    fileprivate var hasTextBesideStop: Bool {
        findings.hasStop
            && values.contains { $0.state.verdict == .nothing && $0.state.form == .text }
    }

    fileprivate var isSuspect: Bool { role.kind != .unfamiliar || answers.yes || answers.no }
}

extension ListOptions {
    /// The refusal of a condition whose column the list does not have.
    func noSuchColumn(_ name: String, among names: [String]) -> RowFault {
        let known: String = names.isEmpty ? "" : "; it has \(names.joined(separator: ", "))"
        let option: String = isExclusive ? "only" : "where"
        return .needsChoice(
            "\(spelled(option, "\(name)=...")) names a column that the list does not have\(known)"
        )
    }
}

extension PeopleReader {
    /// Signs that the list has opt-outs which its rows lack.
    private var gaps: [String] {
        var gaps: [String] = []
        if hasMorePages {
            gaps.append("the list may be one page of several: it names a next page or more rows")
        }
        if skippedEntries.count > 0 {
            gaps.append("\(skippedEntries.words): \(CSVTable.skippedEntryWarning)")
        }
        return gaps
    }

    /// The report on the rows so far.
    var report: ListReport {
        var report: ListReport = ListReport()
        report.decisions = states.decisions
        report.hasStates =
            states.isChosen
            || states.active.contains {
                ![.stopReason, .hint].contains(states.columns[$0].role.kind)
            }
        (report.doubtful, report.doubt) = (states.doubtful.all, states.doubt)
        let guesses: [String?] =
            report.doubt == nil
            ? [states.uninterpreted, states.blockListDoubt, states.scopeNotes.doubt] : []
        report.warnings =
            guesses.compactMap { $0 } + states.conditionWarnings + states.scopeNotes.warnings
        report.warnings += states.lateLeaverWarnings
        if !gaps.isEmpty, states.options.isStrict, !isAudience {
            let lenient: String = states.options.namesParameters ? "`strict=false`" : "--no-strict"
            let all: [String] = (report.doubt.map { [$0] } ?? []) + gaps
            report.doubt = all.joined(separator: ". Also, ") + ". To accept that, pass \(lenient)"
        } else {
            report.warnings += gaps
        }
        func warn(_ tally: ListTally, _ text: String) {
            guard tally.count > 0 else { return }
            report.warnings.append("\(tally.words): \(text)")
        }
        warn(
            erasuresLeftOut,
            "the reason suggests an erasure, but the recipient is only suppressed. To erase their "
                + "data for good, pass \(states.options.spelled("allow-erasure"))"
        )
        warn(
            signUpDates,
            "the date is not used, because in a list of contacts it may be the sign-up date. If it "
                + "is the date of the opt-out, name the column `unsubscribed_at`"
        )
        warn(
            droppedEnds,
            "the end date is not kept, even if it has passed, so the suppression is permanent. "
                + "Only the reasons `soft_bounce` and `pause` expire"
        )
        warn(
            widened,
            "stored for all streams, and not for the row's own stream and topic. To keep those, "
                + "pass \(states.options.spelled("stream-column", "NAME"))"
        )
        warn(
            inferredBlocks,
            "a word such as `do not contact` stops only marketing mail. To stop transactional mail "
                + "too, including password resets, pass "
                + states.options.spelled("reason", "manual")
        )
        warn(
            withoutLatest,
            "the export has only the time of the first opt-out, so an opt-out that was repeated "
                + "after a consent is skipped too. Export NDJSON from release 0.6.0 or later"
        )
        let asRules: String =
            "an address that begins with `*@` blocks its whole domain if the row's reason is "
            + "import, unsubscribe, manual or legal; any other pattern is one literal mailbox"
        warn(wildcards, states.options.takesDomainRules ? asRules : ListAddress.wildcardWarning)
        return report
    }
}
