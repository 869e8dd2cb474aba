// What was deleted leaves the files: for a node that does not run.
//
//     LMDB       writes beside and frees pages without clearing them, and leaves old bytes in the
//                gaps of live ones: each file is copied, live rows alone, and takes its own place
//     segments   are written over only when their turn comes: all behind their heads becomes zeros
//
// The log is replayed first, so the state has everything. Each step leaves a directory that opens
// whole. New files would count as somebody's copy (Opening.swift), so the state forgets which files
// it was born in, once this start has compared them, and a second start writes it down again.

internal import CLMDB
internal import Glibc
internal import Suppression

extension Store {
    /// Leaves nothing in a data directory's files but what its tables hold now.
    ///
    /// It needs room for a copy of `state.mdb`.
    /// - Throws: `.inUse` while its node runs.
    public static func scrub(directory: String) throws(StorageError) {
        guard isThere(directory + "/" + Opening.stateFile) else {
            throw .unsupported("\(directory) holds no data: name a node's data directory")
        }
        try SuspectDirectory(directory).requireIntactPages()
        var options = StoreOptions()
        options.movesLog = false
        try rewrite(directory, options)
        let again = try Store.open(directory: directory, options: options) { _ in }
        _ = again.store.close(deadlineMillis: 0)
    }

    /// The files keep the directory locked until this returns.
    private static func rewrite(_ directory: String, _ options: StoreOptions) throws(StorageError) {
        let store = try Store.open(directory: directory, options: options) { _ in }.store
        guard let files = store.files, store.close(deadlineMillis: Limits.scrubCloseMillis) else {
            throw .unsupported("the log of \(directory) cannot be emptied: is the disk full?")
        }
        defer { withExtendedLifetime(files) {} }
        try files.log.segments.clear()
        let transaction = try WriteTransaction(files.state.environment)
        try transaction.delete(MetaName.born.key, in: files.state.tables.meta)
        try transaction.commit()
        try files.state.environment.replace(directory + "/" + Opening.stateFile)
        try files.log.environment.replace(directory + "/" + Opening.logFile)
        let counts = directory + "/" + ExpiringFile.name
        if isThere(counts) {
            try Environment(path: counts, mapBytes: options.stateMapBytes, owner: nil)
                .replace(counts)
        }
        try flush(directory: directory)
    }
}

extension Environment {
    /// Puts a copy of what is live in the place of the file.
    fileprivate func replace(_ path: String) throws(StorageError) {
        let beside = path + ".part"
        var about = stat()
        guard unsafe stat(path, &about) == 0 else { throw systemError("stat", path: path) }
        unsafe unlink(beside)  // of a scrub that broke off, if there is one
        let descriptor = unsafe open(beside, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw systemError("open", path: beside) }
        defer { close(descriptor) }
        do throws(StorageError) {
            // This walk has no prefetcher.
            try Snapshot(self).enableReadAhead()
            try copyRows(to: beside, mapBytes: 2 * Int(about.st_size) + Limits.scrubCommitBytes)
            // Root may scrub for a node that runs as somebody else.
            guard fchown(descriptor, about.st_uid, about.st_gid) == 0 else {
                throw systemError("fchown", path: beside)
            }
            guard fsync(descriptor) == 0 else { throw systemError("fsync", path: beside) }
            guard unsafe rename(beside, path) == 0 else { throw systemError("rename", path: path) }
        } catch {
            unsafe unlink(beside)
            throw error
        }
    }
}

extension SegmentShelf {
    /// Writes zeros behind every head, from the end on: a gap before a group would be damage.
    fileprivate func clear() throws(StorageError) {
        for number in 1...bound where isThere(SegmentFile.path(directory, number)) {
            let file = try SegmentFile(directory, number)
            var end = try file.size()
            while end > Sector.blockBytes {
                let start = max(Sector.blockBytes, end - Limits.scrubStepBytes)
                let zeros = [UInt8](repeating: 0, count: end - start)
                try file.write(zeros, at: start / Sector.byteCount)
                end = start
            }
        }
    }
}
