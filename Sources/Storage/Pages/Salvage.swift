// Copies what is intact in a damaged data directory into a new one, as a source for a restore.
//
// 1. Intact tables are copied.
// 2. For a damaged table, every page of the file is read, because a damaged branch hides intact
//    leaves. A leaf does not name its table, so each row is recognized by its layout.
// 3. The whole log is replayed, which brings back the latest writes of a lost page.
//
// The copy is no node's directory: it has no votes, and counts as restored.

internal import Suppression

extension SuspectDirectory {
    /// Whether a restore must salvage the directory instead of opening it.
    package func needsSalvage() throws(StorageError) -> Bool {
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        return try verify().contains { !$0.damaged.isEmpty || !$0.corruptRows.isEmpty }
    }

    /// Fills `target`, which must not exist, and leaves the damaged files unchanged.
    ///
    /// - Returns: a line for each table that may have lost rows.
    package func salvage(into target: String) throws(StorageError) -> [String] {
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        _ = try OwnerLock(directory: target)  // creates the directory
        let expected: [CopiedTable: Int?] = try copyState(to: target)
        var lines: [String] = try copyLog(to: target)
        var options = StoreOptions()
        options.movesLog = false
        let store: Store = try Store.open(directory: target, options: options) { _ in }.store
        let files = store.files
        _ = store.close(deadlineMillis: 0)
        guard let state = files?.state else { return lines }
        if expected.keys.contains(.index) { try state.indexRecords() }
        try state.holdIndexedWrites()
        for table in CopiedTable.allCases where table != .held {
            guard let before: Int? = expected[table] else { continue }
            let count: Int = try Snapshot(state.environment).count(
                state.tables[keyPath: table.path]
            )
            var verdict: String = "some may be lost or outdated"
            if let before, before > count {
                verdict = "at least \(before - count) are lost, unless another source has them"
            }
            lines.append("\(table.contents): \(count) salvaged; \(verdict)")
        }
        return lines
    }

    /// Returns the faulty tables, with the number of rows that each had, if that is known.
    private func copyState(to target: String) throws(StorageError) -> [CopiedTable: Int?] {
        guard let file = try PageFile.open(Opening.stateFile, in: path) else {
            return [.marks: Int?.none, .registers: Int?.none]
        }
        var first = PageWalk(file)
        first.run()
        let isAllDamaged: Bool = first.findings.damaged.contains(PageWalk.tableList)
        var damaged: Set<String> = isAllDamaged ? Set(StateTables.names) : first.findings.damaged
        damaged.formUnion(first.findings.corruptRows.keys)
        if damaged.contains("aside") { damaged.insert("marks") }
        let copied: Set<String> = Set(CopiedTable.allCases.map(\.name) + ["aside"])
        let rows = try RowCopy(path: target + "/" + Opening.stateFile, tables: StateTables.names)
        // Without a watermark, the whole log is replayed.
        for row in file.identityRows(and: []) { rows.add(row, to: "meta") }
        var marksCount: Int = 0
        var walk = PageWalk(file)
        walk.take = { table, row in
            guard copied.contains(table) else { return }
            if damaged.contains(table), row.table?.name != table { return }
            if table == "marks" { marksCount += 1 }
            rows.add(row, to: table)
        }
        walk.run()
        if marksCount != first.tables["marks"]?.rowsCount { damaged.insert("marks") }
        let knowsFreePages: Bool = !isAllDamaged && !damaged.contains(PageWalk.freeList)
        for number in 0..<(damaged.isDisjoint(with: copied) ? 0 : file.byteCount / file.pageBytes) {
            guard let page = TreePage(file.read(number)), page.isLeaf else { continue }
            let isFree: Bool = knowsFreePages && first.free.contains(page.number)
            for entry in page.entries {
                guard let row = file.row(entry, of: page), let table = row.table,
                    damaged.contains(table.name)
                else { continue }
                // Records and settings only grow. Other rows on a free page may have been deleted.
                if !isFree || table == .marks || table == .registers {
                    rows.add(row, to: table.name)
                }
            }
        }
        try rows.flush()
        let faulty: [CopiedTable] = CopiedTable.allCases.filter { damaged.contains($0.name) }
        return Dictionary(
            uniqueKeysWithValues: faulty.map { ($0, first.tables[$0.name]?.rowsCount) }
        )
    }

    /// Copies the segments and `log.mdb`; returns a line if that file may have lost writes.
    private func copyLog(to target: String) throws(StorageError) -> [String] {
        let hasSegments: Bool = try copyFiles(to: target, where: SuspectDirectory.isSegment)
        guard let file = try PageFile.open(Opening.logFile, in: path) else { return [] }
        let rows = try RowCopy(path: target + "/" + Opening.logFile, tables: LogTables.names)
        for row in file.identityRows(and: hasSegments ? [.segments] : []) {
            rows.add(row, to: "meta")
        }
        var walk = PageWalk(file)
        walk.take = { table, row in if table == "log" { rows.add(row, to: table) } }
        walk.run()
        try rows.flush()
        let isFaulty: Bool = walk.findings.hasLoss || !walk.findings.corruptRows.isEmpty
        return isFaulty ? ["log.mdb: the last writes before the node stopped may be lost"] : []
    }
}

extension PageFile {
    /// The rows of `meta` that identify the directory, if all are intact, and some others.
    fileprivate func identityRows(and others: [MetaName]) -> [PageRow] {
        let rows: [MetaName: PageRow] = metaRows()
        let identity: [MetaName] = [.format, .storeID, .nodeID, .epoch]
        let isIntact: Bool = identity.allSatisfy { rows[$0] != nil }
        return ((isIntact ? identity : []) + others).compactMap { rows[$0] }
    }
}

extension PageRow {
    /// The table whose layout the row has; nil if it is corrupt, or of no table that is salvaged.
    fileprivate var table: CopiedTable? {
        guard let row = unsealed, key.count <= 511 else { return nil }
        let count: Int = value.count - 8
        if !key.isEmpty, decodedRegister(row)?.name == key { return .registers }
        // A row of `counts` has one small number, or two under a key of 25 bytes.
        let isCount: Bool = count == 8 && key.count > 12 && value[0] == 0 && value[1] == 0
        if isCount || count == 16 && key.count == 25, key[8] < 2 { return .counts }
        switch key.count {
        case Dot.encodedBytes: return DotTarget(row) == .damaged ? nil : .index
        case MarkKey.encodedBytes: return decodedMark(row) == nil ? .evidence : .marks
        case MarkKey.encodedBytes + Dot.encodedBytes:
            // Encrypted evidence is longer than a past suppression.
            return key.starts(with: Act.prefix) || count == 33 || count == 41 ? .history : .evidence
        default: return nil
        }
    }
}

extension CopiedTable {
    fileprivate var contents: String {
        switch self {
        case .marks: "suppression records"
        case .registers: "settings and keys"
        case .held, .index: "write IDs"
        case .evidence: "consent evidence and external IDs"
        case .history: "history and audit log entries"
        case .counts: "statistics"
        }
    }
}

extension StateFile {
    /// Adds the lost entries of the index that the records name; a consent needs them.
    ///
    /// An import's entry then names only one record. A joining node gets the others by repair.
    fileprivate func indexRecords() throws(StorageError) {
        var reader = try ReadTransaction(self)
        var (last, isAtEnd): ([UInt8], Bool) = ([], false)
        while !isAtEnd {
            var entries: [Record] = []
            let start: [UInt8] = last
            try reader.renew()
            isAtEnd = try reader.walk(\.marks, after: start) { key, value in
                last = key.copied
                guard let mark = try? Mark(unsealing: value, under: key),
                    let decoded = try? MarkKey(decoding: key)
                else { return true }
                var target: [UInt8] = []
                DotTarget.mark(decoded).encode(into: &target)
                for one in mark.suppressions {
                    entries.append(Record(key: one.dot.key, value: target))
                }
                return entries.count < Limits.recountMarksCount
            }
            let transaction = try WriteTransaction(environment)
            for entry in entries { try transaction.putIfAbsent(entry, in: tables.index) }
            try transaction.commit()
        }
    }

    /// Lists exactly those writes as held that this file can give to a joining node.
    ///
    /// That node would wait for any other write. It gets their records through repair.
    fileprivate func holdIndexedWrites() throws(StorageError) {
        var reader = try ReadTransaction(self)
        try reader.renew()
        var held = HeldSet()
        var page: [(Dot, DotTarget)] = try reader.indexPage(after: nil)
        while let last = page.last?.0 {
            for (dot, target) in page {
                if case .register(let name) = target, try reader.register(name) == nil { continue }
                held.insert(dot)
            }
            page = try reader.indexPage(after: last)
        }
        let transaction = try WriteTransaction(environment)
        try transaction.empty(tables.held)
        var checkpoint = Checkpoint(self, watermark: 0, held: HeldSet(), wallMillis: { 0 })
        try checkpoint.writeHeld(held, transaction)
        try transaction.commit()
    }
}
