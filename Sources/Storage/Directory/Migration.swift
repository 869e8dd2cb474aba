// Raises the state of formats 1 to 8 to `Format.oldestLive`, before the log is replayed.
//
// No record is rewritten: the readers understand every layout. The state only gains the rows of
// `meta` that later formats keep, in the transaction that stores its new number.

internal import Suppression

extension Format {
    /// Since this one, suppressions carry labels, and nodes keep counts and events.
    fileprivate static let counts: UInt64 = 4
    /// The first format whose state has `counts_expired`.
    fileprivate static let countsExpired: UInt64 = 8
}

extension WriteTransaction {
    /// Adds the rows of `meta` that a state of the format `found` lacks.
    func migrate(from found: UInt64, nowMillis: UInt64, _ tables: StateTables) throws(StorageError)
    {
        guard found < Format.oldestLive else { return }
        if found < Format.counts { try set(.eventsFrom, to: nowMillis, in: tables.meta) }
        // Retention left no trace, so it may have deleted any suppression that has been counted.
        if found < Format.countsExpired, try firstKey(from: [0], in: tables.counts) != nil {
            try set(.countsExpired, to: nowMillis, in: tables.meta)
        }
        _ = try settingsSum(tables)
    }
}

extension SuspectDirectory {
    /// Copies the files to the new directory `target` if opening them would raise their format.
    ///
    /// - Returns: whether it has copied them.
    package func copyIfOld(to target: String) throws(StorageError) -> Bool {
        let owner: OwnerLock = try OwnerLock(directory: path)
        defer { withExtendedLifetime(owner) {} }
        let files: [String] = [Opening.stateFile, Opening.logFile]
        var isOld: Bool = false
        for name in files {
            guard let format: UInt64 = try PageFile.open(name, in: path)?.format() else { continue }
            if format < Format.oldestLive { isOld = true }
        }
        guard isOld else { return false }
        _ = try OwnerLock(directory: target)  // creates the directory
        _ = try copyFiles(to: target) { files.contains($0) || SuspectDirectory.isSegment($0) }
        return true
    }
}
