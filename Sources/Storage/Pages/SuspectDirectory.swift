// Examines a data directory before LMDB opens it, so that a damaged page causes no crash loop.
//
// Every start verifies small files. A node that crashes or finds a damaged page leaves the empty
// file `suspect`, and the next start then verifies files of any size.
//
// LMDB cannot even delete a table that has a damaged page. To rebuild a disposable table, all other
// tables are copied to a new file, which replaces the old one.

internal import Foundation
internal import Glibc
internal import Suppression

/// The data directory of a stopped node.
package struct SuspectDirectory: Sendable {
    /// The name of a folder with data that was set aside begins with this.
    package static let asidePrefix: String = "set-aside-"

    let path: String

    package init(_ path: String) { self.path = path }

    /// The file whose presence makes the next start verify everything.
    package var markerPath: String { path + "/suspect" }

    package var isMarked: Bool { isThere(markerPath) }

    /// Creates the marker, if the disk permits.
    package func mark() {
        let descriptor: Int32 = unsafe creat(markerPath, 0o600)
        if descriptor >= 0 { close(descriptor) }
    }

    /// Whether `examine` must run before the node opens the directory.
    package func needsExamination() throws(StorageError) -> Bool {
        guard isThere(path + "/" + Opening.stateFile) else { return false }
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        if isMarked { return true }
        return try verify(upToBytes: Limits.verifiedAtStartBytes).contains {
            $0.hasLoss || $0.needsRebuild
        }
    }

    /// Verifies all pages, rebuilds disposable tables and replays the log, which may crash.
    ///
    /// - Returns: the tables that were rebuilt.
    /// - Throws: `.corrupt` if the node cannot run with this directory.
    package func examine(format: UInt16) throws(StorageError) -> [String] {
        let rebuilt: [String] = try rebuildDisposableTables()
        var options = StoreOptions()
        options.format = format
        options.movesLog = false
        _ = try Store.open(directory: path, options: options) { _ in }.store
            .close(deadlineMillis: 0)
        unsafe unlink(markerPath)
        return rebuilt
    }

    /// Moves the node's data into a new folder within the directory, which may be a mount point.
    ///
    /// - Returns: the path of that folder.
    package func setAside() throws(StorageError) -> String {
        let names: [String] = ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [])
        guard names.contains(Opening.stateFile) || names.contains(Opening.logFile) else {
            throw .unsupported(
                "\(path) holds no data that this user can read: name a node's data directory"
            )
        }
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        let folder: String = "\(path)/\(SuspectDirectory.asidePrefix)\(wallClockMillis())"
        // An interrupted command can be repeated: it reuses this folder, and `state.mdb` goes late.
        let part: String = "\(path)/\(SuspectDirectory.asidePrefix)part"
        guard unsafe mkdir(part, 0o700) == 0 || errno == EEXIST,
            !isThere(part + "/" + Opening.stateFile)
        else { throw .unsupported("\(part) cannot be created: move it away, or free some space") }
        for name in names.sorted() {
            let isSegment: Bool = SuspectDirectory.isSegment(name)
            guard isSegment || name.contains(".mdb") || ["functions", "suspect"].contains(name)
            else { continue }
            guard unsafe rename(path + "/" + name, part + "/" + name) == 0 else {
                throw systemError("rename", path: path + "/" + name)
            }
        }
        try flush(directory: part)
        guard unsafe rename(part, folder) == 0 else { throw systemError("rename", path: part) }
        try flush(directory: path)
        return folder
    }

    static func isSegment(_ name: String) -> Bool {
        name.hasSuffix(".log") && Int(name.dropLast(4)) != nil
    }

    /// Copies the chosen files into `target`; false if there are none.
    func copyFiles(to target: String, where isChosen: (String) -> Bool) throws(StorageError) -> Bool
    {
        do {
            let files: FileManager = FileManager.default
            let names: [String] = try files.contentsOfDirectory(atPath: path).filter(isChosen)
            for name in names {
                try files.copyItem(atPath: path + "/" + name, toPath: target + "/" + name)
            }
            return !names.isEmpty
        } catch { throw .unsupported("\(path) cannot be copied: \(error.localizedDescription)") }
    }

    /// Throws if LMDB could crash on a page of the directory.
    func requireIntactPages() throws(StorageError) {
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        for each in try verify() where !each.damaged.isEmpty { throw each.error }
    }

    /// Verifies both files; the caller holds the directory's lock.
    func verify(upToBytes limit: Int = .max) throws(StorageError) -> [PageFindings] {
        var all: [PageFindings] = []
        for name in [Opening.stateFile, Opening.logFile] {
            guard let file = try PageFile.open(name, in: path), file.byteCount <= limit else {
                continue
            }
            // The tables of a newer release may look damaged to this one.
            if let format = try file.format() { try Format.admit(format, newest: Format.newest) }
            all.append(PageWalk.verify(file))
            // LMDB would take a file that was truncated to nothing for a new one.
            if try PageFile.open(Opening.stateFile, in: path) == nil, file.metaRows()[.epoch] != nil
            {
                all.append(PageFindings(file: Opening.stateFile, damaged: [PageWalk.tableList]))
            }
        }
        return all
    }

    private func rebuildDisposableTables() throws(StorageError) -> [String] {
        let owner = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        let all: [PageFindings] = try verify()
        // Only `state.mdb` is rebuilt.
        for each in all where each.hasLoss || each.needsRebuild && each.file == Opening.logFile {
            throw each.error
        }
        guard let findings = all.first(where: \.needsRebuild),
            let file = try PageFile.open(Opening.stateFile, in: path)
        else { return [] }
        let faulty: Set<String> = findings.damaged.union(findings.corruptRows.keys)
        // The copy leaves out corrupt rows. Only in `marks` would the digest still show their loss.
        guard faulty.allSatisfy(findings.isDisposable) else {
            if findings.damaged.isEmpty { return [] }
            throw findings.error
        }
        let state: String = path + "/" + Opening.stateFile
        let part: String = state + ".part"
        unsafe unlink(part)
        defer { for name in [part, part + "-lock"] { unsafe unlink(name) } }
        do { try copy(file, to: part, without: faulty) } catch {
            // The node can run with corrupt rows until there is room for the copy.
            guard error == .full, findings.damaged.isEmpty else { throw error }
            return []
        }
        guard unsafe rename(part, state) == 0 else { throw systemError("rename", path: state) }
        try flush(directory: path)
        return faulty.sorted()
    }

    private func copy(
        _ file: PageFile,
        to part: String,
        without faulty: Set<String>
    ) throws(StorageError) {
        let requests: Set<String> = ["requests", "requests_by_time"]
        let dropped: Set<String> =
            faulty.isDisjoint(with: requests) ? faulty : faulty.union(requests)
        let rows = try RowCopy(path: part, tables: StateTables.names)
        var walk = PageWalk(file)
        walk.take = { table, row in if !dropped.contains(table) { rows.add(row, to: table) } }
        walk.run()
        guard !walk.findings.hasLoss else { throw walk.findings.error }
        try rows.flush()
        let state = StateFile(environment: rows.environment, tables: StateTables(rows.tables))
        if dropped.contains("events") { try state.recount(onlyEvents: true) }
        let meta: Table = state.tables.meta
        let transaction = try WriteTransaction(state.environment)
        try transaction.unsealPrints(state.tables)
        if dropped.contains("feed"), let end = try transaction.number(.watermark, in: meta) {
            try transaction.set(.feedStart, to: end, in: meta)
            try transaction.delete(MetaName.feedSum.key, in: meta)
        }
        // The new inode must not look like an operator's copy, unless the old one already did.
        if try transaction.text(.born, in: meta) == (try? Opening.birth(ofFilesIn: path)) {
            try transaction.delete(MetaName.born.key, in: meta)
        }
        try transaction.commit()
    }
}

extension PageFile {
    /// The intact rows of the table `meta`.
    func metaRows() -> [MetaName: PageRow] {
        var rows: [MetaName: PageRow] = [:]
        var walk = PageWalk(self)
        for (key, row) in walk.readMeta() {
            if let name = MetaName(rawValue: key) { rows[name] = row }
        }
        return rows
    }
}

extension PageFile {
    /// The format that the file names; nil if that row is missing or damaged.
    func format() throws(StorageError) -> UInt64? {
        guard let row: Unsealed = metaRows()[.format]?.unsealed else { return nil }
        return try metaNumber(.intact, row, .format)
    }
}
