// Finds the members of a JSON row that may hold a subscription state, at any depth.
//
// A nested member is a column named by its path, such as `email_marketing_consent.state`. Objects
// in arrays describe lists or events rather than the recipient: they can stop mail, but not allow
// it.

internal import Wire

/// Maps members to the columns of `ListStates`.
struct JSONStates: Sendable {
    /// Where an object stands in its row.
    private struct Place {
        var path: String = ""
        var name: String = ""
        var depth: Int = 0
        var isInArray: Bool = false
    }

    /// The column of each path that was seen; nil for one that does not matter.
    private(set) var columns: [String: Int?] = [:]
    /// The columns that conditions name, by their names in lower case.
    private var selected: [String: Int] = [:]

    /// Adds a column for each member that a condition names, since only some rows may have it.
    init(_ states: inout ListStates) {
        let conditions: [ListCondition] = states.options.conditions
        for condition in conditions where selected[condition.column.lowercased()] == nil {
            let key: String = condition.column.lowercased()
            let name: Substring = condition.column.split(separator: ".").last ?? ""
            selected[key] = states.add(
                condition.column,
                role: StateRole.named(String(name)),
                wanted: conditions.filter { $0.column.lowercased() == key }.map(\.value),
                isPresent: false
            )
        }
    }

    /// Adds the state cells of a row; a member that a condition names counts as empty if absent.
    mutating func read(
        _ members: [JSONMember],
        _ states: inout ListStates,
        into cells: inout RowCells
    ) {
        read(members, at: Place(), &states, into: &cells)
        for column in selected.values.sorted() {
            guard !cells.states.contains(where: { $0.column == column }) else { continue }
            let empty: [UInt8] = []
            cells.add(state: column, empty.span)
        }
    }

    private mutating func read(
        _ members: [JSONMember],
        at place: Place,
        _ states: inout ListStates,
        into cells: inout RowCells
    ) {
        for member in members where member.name.utf8.count <= CellLimits.wordBytes {
            let path: String = place.depth == 0 ? member.name : "\(place.path).\(member.name)"
            var inner: Place = place
            (inner.path, inner.name, inner.depth) = (path, member.name, place.depth + 1)
            if case .object(let nested) = member.value {
                read(nested, at: inner, &states, into: &cells)
                continue
            }
            if let column = column(path, member.name, place, &states),
                let text = Self.text(member.value, states.columns[column].role.kind)
            {
                if states.reads(column) { cells.add(state: column, text.utf8.span) }
            }
            inner.isInArray = true
            for item in member.value.array ?? [] {
                if let nested = item.members { read(nested, at: inner, &states, into: &cells) }
            }
        }
    }

    private mutating func column(
        _ path: String,
        _ name: String,
        _ place: Place,
        _ states: inout ListStates
    ) -> Int? {
        if let known = columns[path] { return known }
        let chosen: Int? = selected[path.lowercased()] ?? selected[name.lowercased()]
        if let chosen { states.find(chosen) }
        guard columns.count < ListLimits.judgedNames else {
            return chosen ?? overflow(name, &states)
        }
        var role: StateRole = Self.role(name, place)
        role.isAttribute = states.options.attributeColumns.contains { CSVLayout.isSame($0, path) }
        if role.kind == .unfamiliar, states.options.ref.map({ CSVLayout.isSame($0, name) }) == true
        {
            role = StateRole(kind: .ignored)
        }
        let column: Int? = chosen ?? states.add(path, role: role)
        columns[path] = .some(column)
        return column
    }

    /// Once there are too many paths, members with well-known names share one column per name.
    private mutating func overflow(_ name: String, _ states: inout ListStates) -> Int? {
        guard let role = StateRole.listed(name) else { return nil }
        let key: String = "*.\(CellWord.letters(name.utf8.span))"
        if let known = columns[key] { return known }
        let column: Int? = states.add(key, role: Self.stopping(role))
        columns[key] = .some(column)
        return column
    }

    private static func role(_ name: String, _ place: Place) -> StateRole {
        guard place.depth > 0 else { return StateRole.named(name) }
        if place.path.split(separator: ".").contains(where: { StateRole.isAside(String($0)) }) {
            return StateRole(kind: .ignored)
        }
        if place.isInArray { return stopping(StateRole.named(name)) }
        let role: StateRole = StateRole.named(name, in: place.name)
        return place.depth > 2 && !role.isClear ? stopping(role) : role
    }

    /// The role of a member that may describe something other than the recipient.
    private static func stopping(_ role: StateRole) -> StateRole {
        switch role.kind {
        case .status, .region, .stopReason, .hint: StateRole(kind: .hint)
        case .stopsIfYes, .fault: StateRole(kind: .fault)
        case .allowsIfYes: StateRole(kind: role.isClear ? .related : .ignored)
        case .stopDate, .unclearDate: role
        case .related, .unfamiliar, .ignored: StateRole(kind: .ignored)
        }
    }

    /// What a cell of a CSV would say; nil for a value that is no state.
    private static func text(_ value: JSONValue, _ kind: StateRole.Kind) -> String? {
        guard let items = value.array else {
            let text: String = JSONRow.text(value, isAddress: false) ?? ""
            // `newsletter_email` may be the address itself.
            let isAddress: Bool = CSVTable.kind(text.utf8.span, 0..<text.utf8.count) == .address
            return isAddress ? nil : text
        }
        guard kind == .stopsIfYes else { return nil }
        let words: [String] = items.map { $0.string ?? $0["reason"]?.string ?? "..." }
        return "[\(words.joined(separator: ","))]"
    }
}
