// One row of a JSON list: an object, or a text that is the address.
//
// Members mean what columns of their name mean. Services nest what matters one or two levels deep,
// as in `{"data":{"email":"a@b.c"}}`; the outer one wins. Nearly every row of Quell's own lists is
// `{"address":"..."}` and nothing else, so that shape is read without a tree. Everything else goes
// through JSONValue, which knows JSON; the short way takes only what JSONValue would read the same.

internal import Suppression
internal import Wire

/// Reads rows of JSON.
struct JSONRow: Sendable {
    /// A member that is read for something.
    private struct Pick {
        let text: String
        let rank: Int
        /// The object that it stands in, by number.
        var object = 0
        /// The member's index in that object; nil if the text was derived or inferred.
        var member: Int?
    }

    private struct Meaning {
        let role: CellRole
        let rank: Int
    }

    private static var limits: JSONLimits {
        var limits = JSONLimits()
        limits.bytes = ListLimits.rowBytes
        limits.depth = ListLimits.jsonDepth
        limits.members = ListLimits.jsonMembers
        limits.values = ListLimits.jsonValues
        return limits
    }

    /// A member that is asked for; nil for the one that has an address.
    private let column: String?
    /// The member of what the sender calls people; nil where it is not asked for.
    private let ref: String?
    /// The members of attributes.
    private let attributeColumns: [String]
    private var cells = RowCells()
    private var picks: [CellRole: Pick] = [:]
    private var strangers: [String] = []
    /// All members that are called an address.
    private var addresses: [Pick] = []
    private var objects = 0
    private var stateMembers: JSONStates
    /// What members were found to mean; lists repeat their names.
    private var meanings: [String: Meaning?] = [:]
    private var shapes: ExportShapes = ExportShapes()
    /// The member of the first address.
    private(set) var addressName: String?
    /// Whether the rows name their own streams and topics; nil until one has an address.
    ///
    /// The first such row decides, because one request to a node cannot mix both kinds of row.
    private(set) var hasScopes: Bool?

    init(_ options: ListOptions, _ states: inout ListStates) {
        column = options.column
        ref = options.ref
        attributeColumns = options.attributeColumns
        stateMembers = JSONStates(&states)
    }

    /// Where the address lies in a row that is plainly `{"address":"..."}`; nil for every other.
    func plain(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Range<Int>? {
        var at = range.lowerBound
        guard column == nil, hasScopes != true, attributeColumns.isEmpty,
            begins(bytes, &at, range.upperBound, with: "{\"address\":")
        else {
            return nil
        }
        if bytes[at] == 0x20 { at += 1 }
        guard at < range.upperBound, bytes[at] == UInt8(ascii: "\"") else { return nil }
        let start = at + 1
        at = start
        while at < range.upperBound, bytes[at] != UInt8(ascii: "\"") { at += 1 }
        guard at + 2 == range.upperBound, bytes[at + 1] == UInt8(ascii: "}"),
            AddressCell.isPlain(bytes.extracting(start..<at))
        else { return nil }
        return start..<at
    }

    /// The cells of a row of an export whose shape is known; nil for every other.
    mutating func exported(_ bytes: Span<UInt8>, _ states: ListStates) -> RowCells? {
        guard shapes.read(bytes, states, into: &cells) else { return nil }
        cells.hasScope = hasScopes == true
        return cells
    }

    /// Remembers the shape of the row that `read` has just read, if it is one of an export.
    mutating func learnShape(of row: JSONValue, _ bytes: Span<UInt8>, _ options: ListOptions) {
        guard picks[.key] != nil, addresses.count < 2, attributeColumns.isEmpty,
            options.ignoredColumns.isEmpty, options.conditions.isEmpty, let members = row.members
        else { return }
        shapes.learn(bytes) { [cells, picks, stateMembers] addresses in
            var shape: ExportShape = ExportShape(
                isVerbatim: cells.isVerbatim,
                isLatestImport: cells.isLatestImport,
                hasOptOutDate: cells.hasOptOutDate
            )
            for (role, pick) in picks {
                guard let member = pick.member else { return nil }
                shape.cells.append((role, member))
            }
            for (number, member) in members.enumerated() where !addresses.contains(number) {
                guard let known = stateMembers.columns[member.name] else { return nil }
                if let column = known { shape.states.append((column, number)) }
            }
            return shape
        }
    }

    /// Reads the cells of a row; `isWestern` says that its bytes were not UTF-8.
    mutating func read(
        _ row: JSONValue,
        isWestern: Bool,
        _ states: inout ListStates
    ) throws(RowFault) -> RowCells {
        cells.removeAll()
        cells.isWestern = isWestern
        switch states.options.ignoredColumns.isEmpty ? row : Self.withoutIgnored(row, &states) {
        case .string(let text): cells.set(.address, text.utf8.span)
        case .object(let members):
            pick(members)
            pickScope(members, &states)
            stateMembers.read(members, &states, into: &cells)
        default: throw .notObject
        }
        cells.hasScope = hasScopes == true
        if cells.text.span.extracting(cells[.address]).contains(0) { throw .nul }
        for name in attributeColumns {
            guard let member = Self.member(name, of: row) else {
                cells.addAbsentAttribute()
                continue
            }
            guard member.array == nil, member.members == nil else { throw .badAttribute }
            let text: String = Self.text(member, isAddress: false) ?? ""
            try cells.add(attribute: text.utf8.span)
        }
        return cells
    }

    /// A value without the members that the caller ignores; `prefix` is its path and a dot.
    private static func withoutIgnored(
        _ value: JSONValue,
        _ states: inout ListStates,
        prefix: String = ""
    ) -> JSONValue {
        if let items = value.array {
            return .array(items.map { withoutIgnored($0, &states, prefix: prefix) })
        }
        guard let members = value.members else { return value }
        var kept: [JSONMember] = []
        for member in members {
            let path: String = prefix + member.name
            if states.options.ignoredColumns.contains(where: { CSVLayout.isSame($0, path) }) {
                states.unseenIgnored.removeAll { CSVLayout.isSame($0, path) }
            } else {
                let inner: JSONValue = withoutIgnored(member.value, &states, prefix: path + ".")
                kept.append(JSONMember(name: member.name, value: inner))
            }
        }
        return .object(kept)
    }

    /// The member with this name, or else at this path of names between dots.
    private static func member(_ path: String, of row: JSONValue) -> JSONValue? {
        func find(_ name: String, in object: JSONValue?) -> JSONValue? {
            object?.members?.first { CSVLayout.isSame($0.name, name) }?.value
        }
        if let found = find(path, in: row) { return found }
        var found: JSONValue? = row
        for name in path.split(separator: ".") { found = find(String(name), in: found) }
        return found
    }

    /// The row as a tree, and whether it was read as Windows-1252.
    ///
    /// Many programs write line ends and tabs into strings as they are: those count as blanks.
    func value(_ bytes: Span<UInt8>) throws(RowFault) -> (JSONValue, isWestern: Bool) {
        do throws(JSONError) {
            return (try JSONValue(parsing: bytes, limits: Self.limits), false)
        } catch {
            var clean: [UInt8] = []
            let isWestern = !bytes.isUTF8
            // Concatenated files have byte order marks inside.
            for at in bytes.indices.dropFirst(bytes.begins(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0) {
                let byte = bytes[at] > 0 && bytes[at] < 0x20 ? 0x20 : bytes[at]
                if isWestern { WesternText.append(byte, to: &clean) } else { clean.append(byte) }
            }
            do throws(JSONError) {
                return (try JSONValue(parsing: clean.span, limits: Self.limits), isWestern)
            } catch {
                throw .json(error)
            }
        }
    }

    private mutating func pick(_ members: [JSONMember]) {
        picks.removeAll(keepingCapacity: true)
        strangers.removeAll(keepingCapacity: true)
        addresses.removeAll(keepingCapacity: true)
        objects = 0
        pick(members, level: 0)
        if column == nil, picks[.address].map({ !$0.text.contains("@") }) ?? true,
            strangers.count == 1
        {
            picks[.address] = Pick(text: strangers[0], rank: 0)
        }
        // An exported domain rule names its domain, which travels on as the row's reference.
        if picks[.digest] != nil, picks[.key] != nil,
            let domain = members.first(where: { $0.name == "domain" })?.value.string
        {
            picks[.ref] = Pick(text: "@" + domain, rank: 0)
        }
        if picks[.digest] != nil,
            let at = members.firstIndex(where: { $0.name == "latest" }),
            let latest = members[at].value.string
        {
            picks[.latest] = Pick(text: latest, rank: 0, member: at)
            cells.isLatestImport = members.contains {
                $0.name == "latest_is_import" && $0.value.bool == true
            }
        }
        // An exception that has ended is skipped like a removed suppression.
        if picks[.overriddenReason] != nil,
            members.first(where: { $0.name == "active" })?.value.bool != true
        {
            picks[.overriddenReason] = nil
        }
        cells.isVerbatim = members.contains { $0.name == "verbatim" && $0.value.bool == true }
        cells.hasOptOutDate = picks[.createdAt].map { $0.rank % 10 == 0 } ?? false
        for (role, pick) in picks { cells.set(role, pick.text.utf8.span) }
        // In another object there may be another person: `"owner":{"email":...}`.
        if column == nil, addresses.count > 1, let main = picks[.address] {
            for other in addresses where other.object == main.object && other.text != main.text {
                cells.set(.otherAddress, other.text.utf8.span)
            }
        }
    }

    /// Reads the stream and the topic of a row that has an address and no hashing key.
    private mutating func pickScope(_ members: [JSONMember], _ states: inout ListStates) {
        guard picks[.address] != nil, picks[.key] == nil else { return }
        let options: ListOptions = states.options
        let ignoresStreams: Bool = options.streamColumn == ListOptions.noColumn
        let mayLackStream: Bool = options.namesTopics && options.stream != nil
        let isIgnored: Bool = options.isAudience || options.ignoresScopes
        guard hasScopes != false else {
            // The first row decides for the whole list, so the caller must hear of a later scope.
            if !isIgnored, states.scopeNotes.doubt == nil,
                members.contains(where: { $0.name == "stream" })
            {
                states.scopeNotes.doubt = options.unreadScopes(["stream"])
                states.scopeNotes.hasLateScope = members.contains { $0.name == "topic" }
            }
            return
        }
        func member(_ option: String?, _ name: String) -> JSONMember? {
            members.first { $0.name.lowercased() == (option ?? name).lowercased() }
        }
        let stream: JSONMember? = ignoresStreams ? nil : member(options.streamColumn, "stream")
        let topic: JSONMember? = member(options.topicColumn, "topic")
        if hasScopes == nil {
            cells.hasSince = member(nil, "since") != nil
            if stream == nil { states.scopeNotes.warnings += options.topicsWithoutStream }
            let named: [JSONMember] = [stream, topic].compactMap { $0 }
            let hasNames: Bool = named.allSatisfy { ColumnContent.isName($0.value.string ?? "") }
            let isChosen: Bool = options.streamColumn != nil || options.topicColumn != nil
            // Without a sign of Quell, the names may be another system's.
            let isOwn: Bool =
                named.contains { $0.value.string == "*" }
                || Reason(named: member(nil, "reason")?.value.string ?? "") != nil
            hasScopes = !isIgnored && (isChosen || named.count == 2 && hasNames && isOwn)
            guard hasScopes == true else {
                if !isIgnored { states.scopeNotes.doubt = options.unreadScopes(named.map(\.name)) }
                return
            }
            if options.namesTopics, topic == nil, let name = options.topicColumn {
                states.scopeNotes.warnings.append(
                    "the first row has no member `\(name)`; such rows stop their whole stream"
                )
            }
        }
        cells.hasOnlyTopic = mayLackStream && stream == nil
        let streamText: String = stream?.value.string ?? ""
        let topicText: String = topic?.value.string ?? ""
        cells.set(.stream, streamText.utf8.span)
        cells.set(.topic, topicText.utf8.span)
    }

    private mutating func pick(_ members: [JSONMember], level: Int) {
        objects += 1
        let object = objects
        for (number, member) in members.enumerated() {
            if case .object(let inner) = member.value {
                if level < 2 { pick(inner, level: level + 1) }
                continue
            }
            let isAsked = column.map { CSVLayout.isSame(member.name, $0) } ?? false
            var known = isAsked ? Meaning(role: .address, rank: 0) : meaning(member.name)
            if column != nil, !isAsked, known?.role == .address { known = nil }
            if let ref, !isAsked {
                if CSVLayout.isSame(member.name, ref) {
                    known = Meaning(role: .ref, rank: 0)
                } else if known?.role == .ref {
                    known = nil
                }
            }
            guard let text = Self.text(member.value, isAddress: known?.role == .address) else {
                continue
            }
            if let known {
                let rank: Int = known.rank + 10 * level
                let pick = Pick(text: text, rank: rank, object: object, member: number)
                if known.role == .address { addresses.append(pick) }
                take(known.role, pick, member.name)
            } else if CSVTable.kind(text.utf8.span, 0..<text.utf8.count) == .address {
                strangers.append(text)
            }
        }
    }

    private mutating func take(_ role: CellRole, _ pick: Pick, _ name: String) {
        var role = role
        // Others call the address `recipient`.
        if role == .digest, pick.text.contains("@") { role = .address }
        if let other = picks[role] {
            let hasMark = (pick.text.contains("@"), other.text.contains("@"))
            if role == .address, hasMark.0 != hasMark.1 {
                if hasMark.1 { return }
            } else if other.rank <= pick.rank {
                return
            }
        }
        picks[role] = pick
        if role == .address, addressName == nil { addressName = name }
    }

    private mutating func meaning(_ name: String) -> Meaning? {
        if let known = meanings[name] { return known }
        let hasRoom = meanings.count < ListLimits.judgedNames
        guard hasRoom || ColumnName.meaning(name.utf8.span) != nil else { return nil }
        let meaning = CellRole.named(name.utf8.span).map { Meaning(role: $0.role, rank: $0.rank) }
        if hasRoom, name.utf8.count <= CellLimits.wordBytes { meanings[name] = .some(meaning) }
        return meaning
    }

    /// What a cell of a CSV would say; nil for nothing.
    static func text(_ value: JSONValue, isAddress: Bool) -> String? {
        switch value {
        case .string(let text): text.isEmpty ? nil : text
        case .integer(let number): String(number)
        case .bool(let flag): flag ? "true" : "false"
        case .number(let number): Int64(exactly: number).map { String($0) } ?? String(number)
        case .array(let values) where isAddress:
            values.compactMap(\.string).joined(separator: ", ")
        case .array, .object, .null: nil
        }
    }

    /// Steps over a text; false if it is not there, or nothing is behind it.
    private func begins(
        _ bytes: Span<UInt8>,
        _ at: inout Int,
        _ end: Int,
        with text: StaticString
    ) -> Bool {
        guard at + text.utf8CodeUnitCount < end else { return false }
        return text.withUTF8Buffer { text in
            for offset in text.indices where unsafe bytes[at + offset] != text[offset] {
                return false
            }
            at += text.count
            return true
        }
    }
}
