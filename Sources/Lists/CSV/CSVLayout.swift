// Which column holds what, found out from the first rows.
//
//     Unsubscribed contacts,,          a title: passed
//     Name,Address,Email Address       the header: the last row with known names above them
//     Ann,Elm St 1,ann@example.org     the addresses: a column that has them, whatever its name
//
// Values decide where names deceive: Mailchimp calls a street `Address`. Without a header, the
// addresses still show; other columns are then read only where every cell is a word for a reason or
// a state.

/// The columns of a list.
struct CSVLayout: Sendable {
    let separator: UInt8
    /// Of the header, or of the first row.
    private(set) var columnsCount = 1
    /// What each column is for.
    private(set) var roles: [CellRole?] = []
    /// The column of the addresses; -1 in an export of Quell, which has none.
    private(set) var address = -1
    /// All cells are addresses: a plain list, or lines of a mail's `To:`.
    private(set) var isEveryCell = false
    /// The names of the columns; nil without a header.
    private var names: CSVNames?
    /// The columns of `ListOptions.ignoredColumns`.
    private var ignored: [Int] = []
    /// What each column can say about the subscription.
    private var stateRoles: [StateRole] = []
    /// The name of the date's column says that it is the date of an opt-out.
    private(set) var hasOptOutDate = false
    /// Where the first row of people begins.
    private(set) var start = 0
    private(set) var line = 1
    /// Rows above it that look like an address or a domain.
    private(set) var skippedEntries: ListTally = ListTally()

    /// The columns of each row's own stream and topic.
    private(set) var scopes: ScopeColumns = ScopeColumns()

    /// The columns of `ListOptions.attributeColumns`.
    private(set) var attributes: [Int] = []

    /// Only addresses are read, apart from subscription states.
    var isAddressOnly: Bool { roles.count { $0 != nil } == 1 && address >= 0 && attributes.isEmpty }

    /// Finds the columns of a sample, and says in `reading` what it found.
    init(
        _ sample: Span<UInt8>,
        isWhole: Bool,
        _ options: ListOptions,
        reading: inout ListReading
    ) throws(RowFault) {
        let column: String? = options.column
        let table = Self.table(sample, isWhole)
        separator = table.separator
        reading.separator = separator
        guard let first = table.rows.firstIndex(where: { !$0.isBlank }) else { throw .empty }
        let header = try findHeader(sample, table, from: first, options)
        let body = header.map { $0 + 1 } ?? first
        columnsCount = table.rows[header ?? first].fields.count
        roles = [CellRole?](repeating: nil, count: columnsCount)
        if let header {
            start = table.rows[header].next
            line = table.rows[header].nextLine
            reading.headerLine = table.rows[header].line
            // A header that the caller names, such as `user.login`, is no domain.
            let isNamed: Bool = column.map { Int($0) == nil } ?? false
            let last: Int = table.rows[header].line - (isNamed ? 1 : 0)
            skippedEntries = table.skippedEntries(throughLine: last, in: sample)
        } else {
            start = table.rows[first].start
            line = table.rows[first].line
        }
        let names = header.map { CSVNames(sample, table, $0) }
        self.names = names
        ignored = options.ignoredColumns.flatMap(columns(named:))
        stateRoles = [StateRole](repeating: StateRole(kind: .ignored), count: columnsCount)
        let cells = CSVColumns(table, from: body, width: columnsCount)
        try findAddress(names, cells, column)
        if let names {
            readNames(names)
            if column == nil, address >= 0 { findOtherAddresses(names, cells) }
        } else {
            readValues(sample, table, from: body)
        }
        if address >= 0, !options.isAudience {
            let contents: [ColumnContent] = roles.indices.map {
                ColumnContent(sample, table, from: body, column: $0)
            }
            scopes = try ScopeColumns(names, contents, roles: roles, options)
            if scopes.isFound { useScopes() }
        }
        try findRef(names, options.ref)
        for name in options.attributeColumns {
            attributes.append(try Self.find(name, in: names, count: columnsCount))
        }
        isEveryCell =
            column == nil && isAddressOnly && (header == nil || columnsCount == 1)
            && cells.isAllAddresses && !stateRoles.contains { $0.kind == .status }
            && ignored.isEmpty
        describe(names, &reading)
    }

    /// The columns with this name, or else the one with this number from 1.
    private func columns(named name: String) -> [Int] {
        let found: [Int] = roles.indices.filter { at in
            Self.isSame(names?.texts[at] ?? "column \(at + 1)", name)
        }
        if found.isEmpty, let number = Int(name), (1...columnsCount) ~= number {
            return [number - 1]
        }
        return found
    }

    /// Adds the columns that may hold a subscription state, and those that conditions name.
    func addColumns(to states: inout ListStates) throws(RowFault) {
        let options = states.options
        var wanted = [[String]](repeating: [], count: columnsCount)
        for condition in options.conditions {
            let found: [Int] = columns(named: condition.column)
            guard !found.isEmpty else {
                throw options.noSuchColumn(condition.column, among: names?.listed ?? [])
            }
            for at in found { wanted[at].append(condition.value) }
        }
        states.unseenIgnored.removeAll { !columns(named: $0).isEmpty }
        if let at = ignored.first(where: { roles[$0] != nil || !wanted[$0].isEmpty }) {
            let cause: String =
                at == address
                ? "it has the addresses"
                : wanted[at].isEmpty && roles[at] != .ref
                    ? "it belongs to the rows' own streams and topics" : "another option names it"
            throw .needsChoice("column \(at + 1) cannot be ignored: \(cause)")
        }
        if isEveryCell, options.conditions.isEmpty { return }
        // Without a header, a word that stops mail counts in every column, once it can matter.
        let hasHints =
            names == nil
            && (options.isAudience || states.isChosen || stateRoles.contains { $0.kind == .status })
        for at in 0..<columnsCount {
            var role = stateRoles[at]
            if hasHints, role.kind == .unfamiliar { role.kind = .hint }
            let name = names?.texts[at] ?? ""
            let shown = name.isEmpty ? "column \(at + 1)" : name
            role.isAttribute = attributes.contains(at)
            states.add(shown, field: at, role: role, wanted: wanted[at])
        }
    }

    /// The table of the separator that fits best; a line `sep=;` says which, as Excel reads it.
    private static func table(_ sample: Span<UInt8>, _ isWhole: Bool) -> CSVTable {
        if let told = ToldSeparator(sample) {
            return CSVTable(
                sample,
                from: told.next,
                line: 2,
                separator: told.separator,
                isWhole: isWhole
            )
        }
        var best = CSVTable(
            sample,
            from: 0,
            line: 1,
            separator: UInt8(ascii: ","),
            isWhole: isWhole
        )
        var fitness = best.fitness(sample)
        for separator in [UInt8(ascii: ";"), 0x09, UInt8(ascii: "|")]
        where sample.contains(separator) {
            let table = CSVTable(sample, from: 0, line: 1, separator: separator, isWhole: isWhole)
            let next = table.fitness(sample)
            if next > fitness {
                best = table
                fitness = next
            }
        }
        return best
    }

    /// The row that names the columns; nil when the first row is a person.
    private func findHeader(
        _ sample: Span<UInt8>,
        _ table: CSVTable,
        from first: Int,
        _ options: ListOptions
    ) throws(RowFault) -> Int? {
        let column: String? = options.column
        var best: Int?
        var bestCount = 0
        var seen = 0
        var last = first
        for at in first..<table.rows.count where !table.rows[at].isBlank {
            let row = table.rows[at]
            if seen == ListLimits.titleRows { break }
            seen += 1
            // `@example.org` is no title, but an opt-out that an import must reject by its line.
            let text: String =
                row.fields.count == 1 ? table.name(sample, row.fields.lowerBound) : ""
            let isDomain: Bool = !options.isAudience && text.hasPrefix("@") && text.contains(".")
            if isDomain || row.fields.contains(where: { table.kinds[$0].isPeople }) {
                // Above people there may be a line of text that nobody knows.
                return best ?? table.headerBelow(at, in: sample) ?? (at > first ? last : nil)
            }
            last = at
            var count = 0
            for field in row.fields {
                if table.meaning(sample, field) != nil { count += 1 }
                if let column, Self.isSame(table.name(sample, field), column) { count += 1_000 }
            }
            if count >= bestCount, count > 0 {
                best = at
                bestCount = count
            }
        }
        return best ?? first
    }

    private mutating func findAddress(
        _ names: CSVNames?,
        _ cells: CSVColumns,
        _ column: String?
    ) throws(RowFault) {
        if let column {
            address = try Self.find(column, in: names, count: columnsCount)
        } else if let found = cells.address(names) {
            address = found
        } else if names?.has(.digest) ?? false, !cells.hasOnlyHashes || names?.has(.stream) ?? false
        {
            address = -1
        } else if cells.hasOnlyHashes || names?.hasHash ?? false {
            throw .hashes
        } else if let named = names?.bestAddress, cells.filledRows < ListLimits.proofRows {
            address = named
        } else {
            throw .noAddressColumn(names?.listed ?? [])
        }
        if address >= 0 { roles[address] = .address }
    }

    /// Lists of others have a `ref` of their own, so it counts where it was asked for, and in an
    /// export of Quell.
    private mutating func findRef(_ names: CSVNames?, _ ref: String?) throws(RowFault) {
        if ref != nil || address >= 0 && !scopes.isExport {
            for column in roles.indices where roles[column] == .ref { roles[column] = nil }
        }
        guard let ref else { return }
        let found: Int = try Self.find(ref, in: names, count: columnsCount)
        guard found != address else { throw .noSuchColumn(names?.listed ?? []) }
        roles[found] = .ref
        if stateRoles[found].kind == .unfamiliar { stateRoles[found] = StateRole(kind: .ignored) }
    }

    /// The column that an option names, by its name or its number from 1.
    static func find(_ column: String, in names: CSVNames?, count: Int) throws(RowFault) -> Int {
        let number: Int? = Int(column).flatMap { (1...count).contains($0) ? $0 - 1 : nil }
        let named: Int? = names?.texts.firstIndex { isSame($0, column) }
        guard let found = named ?? number else { throw .noSuchColumn(names?.listed ?? []) }
        return found
    }

    /// Gives the columns of a list with streams and topics their roles, whatever their names are.
    private mutating func useScopes() {
        let replaced: [CellRole?] = [.topic] + scopes.roles.values.map { $0 }
        for column in roles.indices {
            if let role = scopes.roles[column] {
                roles[column] = role
                stateRoles[column] = StateRole(kind: role == .reason ? .stopReason : .ignored)
            } else if replaced.contains(roles[column]) {
                roles[column] = nil
            } else if scopes.isExport,
                [.ref, .overriddenStream, .overriddenReason].contains(roles[column])
            {
                stateRoles[column] = StateRole(kind: .ignored)
            }
        }
    }

    /// Of the columns for one thing, the surest is read; of those for a person's state, all.
    private mutating func readNames(_ names: CSVNames) {
        var best: [CellRole: (column: Int, rank: Int)] = [:]
        for column in roles.indices where column != address && !ignored.contains(column) {
            stateRoles[column] = StateRole.named(names.texts[column])
            guard let found = names.roles[column], found.role != .address else { continue }
            if best[found.role].map({ $0.rank > found.rank }) ?? true {
                best[found.role] = (column, found.rank)
            }
        }
        for (role, found) in best { roles[found.column] = role }
        hasOptOutDate = best[.createdAt]?.rank == 0
    }

    /// Further columns for an address of the same person: `Personal email`.
    ///
    /// A name that may mean something else, as `Address` or `User`, counts if addresses are there.
    private mutating func findOtherAddresses(_ names: CSVNames, _ cells: CSVColumns) {
        for column in roles.indices where column != address && !ignored.contains(column) {
            guard let found = names.roles[column], found.role == .address else { continue }
            let isSure = !(1...3).contains(found.rank)
            if isSure || cells.hasMark(column) { roles[column] = .otherAddress }
        }
    }

    /// Without names: a column holds reasons if all its cells are such words, and states if most
    /// are.
    private mutating func readValues(_ sample: Span<UInt8>, _ table: CSVTable, from body: Int) {
        for column in roles.indices where column != address && !ignored.contains(column) {
            var filled = 0
            var reasons = 0
            var states = 0
            for row in table.rows[body...] where column < row.fields.count {
                let cell = table.name(sample, row.fields.lowerBound + column).utf8.span
                if cell.isEmpty { continue }
                filled += 1
                if case .reason = ReasonCell.read(cell) { reasons += 1 }
                switch StatusCell.read(cell) {
                case .writable, .suppressed: states += 1
                case .none, .unknown: break
                }
                if states == 0, filled == ListLimits.titleRows { break }
            }
            stateRoles[column].kind = .unfamiliar
            if filled > 0, reasons == filled {
                stateRoles[column].kind = .hint
                if !roles.contains(.reason) { roles[column] = .reason }
            } else if states > reasons, states * 2 > filled {
                stateRoles[column].kind = .status
            }
        }
    }

    private func describe(_ names: CSVNames?, _ reading: inout ListReading) {
        func column(_ role: CellRole) -> ListReading.Column? {
            guard let at = roles.firstIndex(of: role) else { return nil }
            return ListReading.Column(name: names?.texts[at], number: at + 1)
        }
        reading.address = column(.address) ?? column(.digest)
        reading.reason = column(.reason)
        reading.createdAt = column(.createdAt)
        reading.until = column(.until)
        let kinds: [StateRole.Kind] = [.status, .stopsIfYes, .allowsIfYes]
        let states = stateRoles.indices.filter { kinds.contains(stateRoles[$0].kind) }
        reading.status = (states.first { stateRoles[$0].isClear } ?? states.first).map { at in
            ListReading.Column(name: names?.texts[at], number: at + 1)
        }
    }

    /// Names count in either case and without blanks around them.
    static func isSame(_ name: String, _ other: String) -> Bool {
        func plain(_ text: String) -> String {
            let bytes = text.utf8.span
            return bytes.extracting(trimmed(bytes, 0..<bytes.count)).string.lowercased()
        }
        return plain(name) == plain(other)
    }
}

/// A first line `sep=;`, in quotes or not.
struct ToldSeparator {
    var separator: UInt8 = 0
    var next = 0

    init?(_ sample: Span<UInt8>) {
        var at = sample.count > 0 && sample[0] == UInt8(ascii: "\"") ? 1 : 0
        for letter in "sep=".utf8 {
            guard at < sample.count, sample[at] | 0x20 == letter | 0x20 else { return nil }
            at += 1
        }
        guard at < sample.count, !isBlank(sample[at]) || sample[at] == 0x09 else { return nil }
        separator = sample[at]
        while at < sample.count, sample[at] != 0x0A, sample[at] != 0x0D { at += 1 }
        if at + 1 < sample.count, sample[at] == 0x0D, sample[at + 1] == 0x0A { at += 1 }
        next = min(at + 1, sample.count)
    }
}
