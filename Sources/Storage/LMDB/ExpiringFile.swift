// A file of records that end by themselves: what handlers keep, in `handlers.mdb`.
//
//     records    place 32 B -> the rest of the record
//     notes      `format` -> 1    `reaches` -> up to where each life's writes are among the records
//
// An LMDB environment of its own, so that its one writer never waits for the marks' and they never
// for it. What is lost with it other nodes have: a damaged file is not mended but begun anew, by
// whoever opened it.

internal import CLMDB
internal import Glibc
internal import Suppression
internal import Synchronization

/// An open file; one thread at a time.
public final class ExpiringFile: Sendable {
    /// Its name in the data directory.
    public static let name = "handlers.mdb"
    private static let format: [UInt8] = [1]

    private struct Opened: Sendable {
        let environment: Environment
        let records: Table
        let notes: Table
    }

    private let directory: String
    private let mapBytes: Int
    /// Nil until the disk has had room to create the file.
    private let opened: Mutex<Opened?> = Mutex(nil)

    /// Opens or creates it; whoever does owns the data directory.
    ///
    /// It may grow to so many bytes. If the disk is too full to create it, `write` tries again.
    public init(directory: String, bytes: Int) throws(StorageError) {
        self.directory = directory
        mapBytes = bytes
        if let file = try PageFile.open(ExpiringFile.name, in: directory) {
            let findings: PageFindings = PageWalk.verify(file)
            guard findings.damaged.isEmpty else { throw findings.error }
            let existing: Opened = try openFile()
            opened.withLock { $0 = existing }
        } else {
            do throws(StorageError) { _ = try openedOrCreated() } catch {
                guard case .full = error else { throw error }
            }
        }
    }

    private func openedOrCreated() throws(StorageError) -> Opened {
        if let file = opened.withLock({ $0 }) { return file }
        do throws(StorageError) {
            let created: Opened = try openFile()
            opened.withLock { $0 = created }
            return created
        } catch {
            try ExpiringFile.remove(from: directory)
            throw error
        }
    }

    private func openFile() throws(StorageError) -> Opened {
        let path = directory + "/" + ExpiringFile.name
        let environment = try Environment(path: path, mapBytes: mapBytes, owner: nil)
        let tables = try environment.tables(["records", "notes"])
        let file = Opened(environment: environment, records: tables[0], notes: tables[1])
        let transaction = try WriteTransaction(environment)
        let key = Array("format".utf8)
        var found = Unsealed()
        switch try transaction.read(key, in: file.notes, into: &found) {
        case .absent:
            try transaction.put(Record(key: key, value: ExpiringFile.format), in: file.notes)
            try transaction.commit()
        case .intact where found.value == ExpiringFile.format: break
        case .intact, .damaged: throw .corrupt("\(path) has another format")
        }
        return file
    }

    /// Whether there is one in a data directory.
    public static func isThere(in directory: String) -> Bool {
        unsafe access(directory + "/" + name, F_OK) == 0
    }

    /// Removes the file, where there is one.
    public static func remove(from directory: String) throws(StorageError) {
        for ending in ["", "-lock"] {
            let path = directory + "/" + name + ending
            guard unsafe unlink(path) == 0 || errno == ENOENT else {
                throw systemError("unlink", path: path)
            }
        }
    }

    /// Calls `body` with every record, key and value in one run of bytes.
    ///
    /// - Returns: the reaches that were written with them; empty without any.
    /// - Throws: `corrupt` for the first one that is damaged.
    public func read(_ body: ([UInt8]) -> Void) throws(StorageError) -> [UInt8] {
        guard let file = opened.withLock({ $0 }) else { return [] }
        let transaction = try WriteTransaction(file.environment)
        var buffer = Unsealed()
        var isDamaged = false
        func take(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            do { try buffer.open(key: key, value: value) } catch { return isDamaged = true }
            body(buffer.bytes)
        }
        let cursor = try transaction.cursor(file.records)
        var isThere = try cursor.first(take)
        while isThere, !isDamaged { isThere = try cursor.next(take) }
        switch try transaction.read(Array("reaches".utf8), in: file.notes, into: &buffer) {
        case .absent: return []
        case .intact where !isDamaged: return buffer.value
        case .intact, .damaged: throw .corrupt("\(ExpiringFile.name) is damaged")
        }
    }

    /// Writes records and reaches in one transaction, and deletes some that are over.
    ///
    /// Each record is key and value in one run of bytes, also for `isOver`. At most `limit` are
    /// looked at, from `position` on, which is the caller's to keep.
    public func write(
        _ changed: [[UInt8]],
        keyBytes: Int,
        reaches: [UInt8],
        lookingFrom position: inout [UInt8],
        limit: Int,
        isOver: ([UInt8]) -> Bool
    ) throws(StorageError) {
        let file: Opened = try openedOrCreated()
        let transaction = try WriteTransaction(file.environment)
        try prune(file.records, transaction, from: &position, limit: limit, isOver)
        var record = Record()
        for bytes in changed {
            record.begin { $0.append(contentsOf: bytes[..<keyBytes]) }
            record.seal { $0.append(contentsOf: bytes[keyBytes...]) }
            try transaction.put(record, in: file.records)
        }
        try transaction.put(Record(key: Array("reaches".utf8), value: reaches), in: file.notes)
        try transaction.commit()
    }

    /// Deletes some records as `write` does; where there is none, nothing is written.
    public func remove(
        lookingFrom position: inout [UInt8],
        limit: Int,
        isOver: ([UInt8]) -> Bool
    ) throws(StorageError) {
        guard let file = opened.withLock({ $0 }) else { return }
        let transaction = try WriteTransaction(file.environment)
        try prune(file.records, transaction, from: &position, limit: limit, isOver)
        try transaction.commit()
    }

    private func prune(
        _ records: Table,
        _ transaction: borrowing WriteTransaction,
        from position: inout [UInt8],
        limit: Int,
        _ isOver: ([UInt8]) -> Bool
    ) throws(StorageError) {
        var buffer = Unsealed()
        var ended = false
        var last: [UInt8] = []
        func look(_ key: Span<UInt8>, _ value: Span<UInt8>) {
            // A damaged one is found at the next start, and all of the file is replaced then.
            do { try buffer.open(key: key, value: value) } catch { return ended = false }
            ended = isOver(buffer.bytes)
            last = Array(buffer.bytes[..<buffer.keyCount])
        }
        let cursor = try transaction.cursor(records)
        var isThere = try position.isEmpty ? cursor.first(look) : cursor.seek(position, look)
        var count = 0
        while isThere, count < limit {
            if ended { try cursor.delete() }
            count += 1
            isThere = try cursor.next(look)
        }
        position = isThere ? last : []
    }
}
