// Finds the columns in which each row of a CSV file names its own stream and topic.
//
//     email,stream,topic,reason,since,until,ref    as `quell export --addresses` writes it
//     Email,Stream,Topic                           read beside a `*` or a reason of Quell's
//     email,List,Theme,reason,since                renamed in an export: read by their position
//     email,stream,reason,since                    one of them deleted from an export: refused
//     email,stream,created_at                      another system's column: a warning

internal import Suppression

/// What the caller is told about the columns of streams and topics.
struct ScopeNotes: Sendable {
    /// Names such a column that is not read; for a strict reader, the caller's stream settles it.
    var doubt: String?
    /// A later JSON row has both a stream and a topic, as Quell's own do, so it is not settled.
    var hasLateScope: Bool = false
    var warnings: [String] = []
}

/// What all of the first cells of a column have in common; empty cells do not count.
struct ColumnContent {
    private(set) var isEmpty: Bool = true
    /// `*`, or names as streams and topics have them.
    private(set) var hasNames: Bool = true
    /// At least one cell is such a name.
    private(set) var hasSomeName: Bool = false
    /// Reasons as Quell spells them.
    private(set) var hasReasons: Bool = true
    /// Times as Quell writes them.
    private(set) var hasTimes: Bool = true
    /// Some cell is `*`.
    private(set) var hasStar: Bool = false
    /// Some cell is a word such as `subscribed` or `true`.
    private(set) var hasState: Bool = false

    init(_ sample: Span<UInt8>, _ table: CSVTable, from body: Int, column: Int) {
        var count: Int = 0
        var last: String = ""
        for row in table.rows[body...] where column < row.fields.count {
            let field: Int = row.fields.lowerBound + column
            if table.kinds[field] == .blank { continue }
            let cell: String = table.name(sample, field)
            if cell != last { add(cell) }
            last = cell
            count += 1
            if count == ListLimits.scopeCells { break }
        }
    }

    private mutating func add(_ cell: String) {
        isEmpty = false
        if Self.isName(cell) { hasSomeName = true } else { hasNames = false }
        hasReasons = hasReasons && (Reason(named: cell) != nil || cell == "exception")
        hasTimes = hasTimes && cell.utf8.count == 24 && cell.last == "Z"
        if cell == "*" {
            hasStar = true
        } else if hasNames, !hasState {
            let text: Span<UInt8> = cell.utf8.span
            hasState = StatusCell.answer(text) != nil || StatusCell.read(text) != .unknown
        }
    }

    /// Whether a cell is `*` or could be the name of a stream or topic.
    static func isName(_ cell: String) -> Bool {
        cell == "*"
            || cell.utf8.allSatisfy { byte in
                (0x61...0x7A).contains(byte) || (0x30...0x39).contains(byte)
                    || "-_.".utf8.contains(byte)
            }
    }
}

/// The columns of a list whose rows name their own streams and topics.
struct ScopeColumns: Sendable {
    /// The role of each column that was recognized; empty if the rows name no streams.
    private(set) var roles: [Int: CellRole] = [:]
    /// Quell wrote the list, although columns may have been deleted or renamed since.
    private(set) var isExport: Bool = false
    /// The header still has the export's first six names, and the caller has named no column.
    private(set) var isUnedited: Bool = false
    /// The header has `since`, which a log of another system lacks.
    private(set) var hasSince: Bool = false
    private(set) var notes: ScopeNotes = ScopeNotes()

    var isFound: Bool { !roles.isEmpty }

    /// Finds no columns.
    init() {}

    /// `known` has the roles that the columns have by their names.
    init(
        _ names: CSVNames?,
        _ contents: [ColumnContent],
        roles known: [CellRole?],
        _ options: ListOptions
    ) throws(RowFault) {
        func find(_ option: String?, _ role: CellRole) throws(RowFault) -> Int? {
            guard let option else { return known.firstIndex(of: role) }
            if option == ListOptions.noColumn { return nil }
            return try CSVLayout.find(option, in: names, count: known.count)
        }
        func title(_ column: Int) -> String {
            let name: String = names?.texts[column] ?? ""
            let shown: String? = StateColumn.printable(name, atMost: ListLimits.shownNameBytes)
            return name.isEmpty ? "\(column + 1)" : shown ?? "\(column + 1)"
        }
        func isNamed(_ name: String) -> Bool {
            names?.texts.contains { CSVLayout.isSame($0, name) } == true
        }
        hasSince = isNamed("since")
        if options.ignoresScopes {
            notes.warnings = options.topicsWithoutStream
            return
        }
        var stream: Int? = try find(options.streamColumn, .stream)
        var topic: Int? = try find(options.topicColumn, .topic)
        let named: [Int] = [stream, topic].compactMap { $0 }
        let reasons: [Int] = known.indices.filter {
            contents[$0].hasReasons && !contents[$0].isEmpty && !named.contains($0)
                && known[$0] != .overriddenReason
        }
        let reason: Int? = reasons.first { known[$0] == .reason } ?? reasons.first
        func renamed(_ column: Int) -> Int? {
            guard known.indices.contains(column), column != reason, known[column] != .ref else {
                return nil
            }
            let content: ColumnContent = contents[column]
            return content.hasNames && !content.isEmpty && !content.hasState ? column : nil
        }
        // In an export, the stream and the topic stand between the address and the reason.
        let end: Int = reason ?? (known.firstIndex(of: .address) ?? 0) + 3
        let second: Int = topic ?? stream.map { $0 + 1 } ?? end - 1
        if stream == nil, options.namesTopics, options.stream != nil, let topic {
            let looksExported: Bool = options.streamColumn == nil && (reason != nil || hasSince)
            let exported: Int? = looksExported ? renamed(topic - 1) : nil
            // `*` has no topics, so it does not replace the renamed stream column of an export.
            if exported == nil || !options.isForAllMail {
                roles[topic] = .topic
                notes.warnings = options.topicsWithoutStream
                guard let exported else { return }
                notes.warnings.append(
                    "column `\(title(exported))` is not read. If it has each row's stream, pass "
                        + options.spelled("stream-column", title(exported))
                )
                return
            }
        }
        stream = stream ?? renamed(second - 1)
        let wantsTopic: Bool = options.topicColumn != ListOptions.noColumn
        if wantsTopic { topic = topic ?? renamed(second) }
        let found: [Int] = [stream, topic].compactMap { $0 }
        guard let first = found.first else { return }

        // The less the header says, the more the file must otherwise look like an export.
        let hasStar: Bool = found.contains { contents[$0].hasStar }
        let marks: [Bool] = [hasStar, hasStar, reason != nil, isNamed("since"), isNamed("until")]
        var needed: Int = named.isEmpty ? 5 - found.count : 2
        if named.count == 2, named.allSatisfy({ contents[$0].hasSomeName || contents[$0].isEmpty })
        {
            needed = 1
        }
        if options.streamColumn != nil || options.topicColumn != nil { needed = 0 }
        guard marks.count(where: { $0 }) >= needed else {
            notes.doubt = options.unreadScopes(named.map(title))
            return
        }
        guard let stream, topic != nil || !wantsTopic else {
            let isTopic: Bool = first == topic && !named.isEmpty
            throw options.incompleteScope(title(first), isTopic: isTopic)
        }

        roles[stream] = .stream
        if let topic { roles[topic] = .topic }
        for column in found where !named.contains(column) {
            let role: String = column == stream ? "stream" : "topic"
            notes.warnings.append(
                "column `\(title(column))` is read as each row's \(role), because it stands there "
                    + "in Quell's export. To change that, pass "
                    + options.spelled("\(role)-column", ListOptions.noColumn)
            )
        }
        isExport = reason != nil || hasSince
        isUnedited =
            options.streamColumn == nil && options.topicColumn == nil
            && ["email", "stream", "topic", "reason", "since", "until"].allSatisfy(isNamed)
        if let reason {
            roles[reason] = .reason
            let times: [Int] = known.indices.filter {
                $0 > reason && known[$0] == nil && contents[$0].hasTimes && !contents[$0].isEmpty
            }
            let missing: [CellRole] = [.createdAt, .until].filter { !known.contains($0) }
            for (column, role) in zip(times, missing) { roles[column] = role }
        } else if !known.contains(.reason), options.reason == nil {
            notes.warnings.append(
                "the list has no reason column, so rows block the transactional stream that they "
                    + "name, and are otherwise stored as `import`. To change that, pass "
                    + options.spelled("reason", "REASON")
            )
        }
    }
}

extension ListOptions {
    /// In place of a column's name: the list has no such column.
    static let noColumn: String = "none"

    /// The caller has named a column of topics.
    var namesTopics: Bool { topicColumn != nil && topicColumn != Self.noColumn }

    /// The caller has said that all rows get the same stream and topic.
    var ignoresScopes: Bool {
        streamColumn == Self.noColumn && (!namesTopics || stream == nil || isForAllMail)
    }

    /// The warning, if one is due, for a list that has no streams for the caller's topic column.
    var topicsWithoutStream: [String] {
        guard namesTopics, isForAllMail else { return [] }
        return [
            "the topics are not kept, because the stream `*` has none. To keep them, pass "
                + "\(spelled("stream", "NAME")) or \(spelled("stream-column", "NAME"))"
        ]
    }

    /// The doubt about columns called `stream` or `topic` that are not read; nil if there is none.
    ///
    /// A column that a condition names has been dealt with by the caller.
    func unreadScopes(_ names: [String]) -> String? {
        let unread: [String] = names.filter { name in
            !conditions.contains { CSVLayout.isSame($0.column, name) }
        }
        if unread.isEmpty { return nil }
        return "not read: \(unread.map { "`\($0)`" }.joined(separator: ", ")). Pass "
            + "\(spelled("stream-column", Self.noColumn)) to confirm that all rows get the same "
            + "stream and topic, or \(spelled("stream-column", "NAME")) and "
            + "\(spelled("topic-column", "NAME")) to read them from each row"
    }

    /// The refusal of an export that has only one column for its streams and topics.
    fileprivate func incompleteScope(_ name: String, isTopic: Bool) -> RowFault {
        let ignore: String =
            "\(spelled("stream-column", Self.noColumn)) to give all rows the same stream and topic"
        if isTopic {
            var keep: String = spelled("topic-column", name)
            if stream == nil || isForAllMail { keep = "\(spelled("stream", "NAME")) \(keep)" }
            return .needsChoice(
                "column `\(name)` has topics, but no column has their streams. Pass \(keep) to "
                    + "keep the topics in one stream, \(spelled("stream-column", "NAME")) if a "
                    + "column has the streams, or \(ignore)"
            )
        }
        return .needsChoice(
            "column `\(name)` seems to have streams, but no column has their topics. Pass "
                + "\(spelled("stream-column", name)) \(spelled("topic-column", Self.noColumn)) to "
                + "suppress whole streams, \(spelled("topic-column", "NAME")) if a column has the "
                + "topics, or \(ignore)"
        )
    }
}
