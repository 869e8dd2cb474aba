// The log writer: the thread whose commits are what "stored" means.
//
//     node loop --append--> queue --swap--> one commit --+--> Outlet: committed
//                                                        +--> Handover: to the checkpointer
//
// Group commit: it commits at once when idle; what arrives while a commit is in flight makes the
// next. Two arrays are swapped, so appending never waits for the disk, and the bell rings only when
// the queue was empty.
//
// A full disk refuses the group in hand, and nothing of it comes back: Segments/SegmentWriter.swift
// says how. Until it is in segments the log is a table of LMDB, which has written no meta page
// then, so its pages belong to nobody and a later commit writes each of them anew. That holds even
// when the flush said ENOSPC and the kernel dropped the pages. After EIO the same reasoning would
// have to trust a device that has just failed, so every other code latches, and whatever is still
// queued is never answered.

internal import Suppression
internal import Synchronization

/// Changes on their way to the log writer.
final class LogQueue: Sendable {
    struct Work {
        var batches: [LogBatch] = []
        var count = 0
        var trimThrough: UInt64 = 0
        var trimsNow = false
        var isTried = false
        var format: UInt64?
        var closed = false
    }

    private let work = Mutex(Work())
    private let bell: Bell
    private let vigil: (@Sendable (Int32) -> Void)?

    /// An empty queue.
    init(vigil: (@Sendable (Int32) -> Void)? = nil) throws(StorageError) {
        bell = try Bell()
        self.vigil = vigil
    }

    /// Takes a batch; false when closed or at the bound.
    func append(_ batch: LogBatch) -> Bool {
        let wasEmpty = work.withLock { work -> Bool? in
            guard !work.closed, work.count < Limits.logQueueCount else { return nil }
            let wasEmpty = work.batches.isEmpty
            work.batches.append(batch)
            work.count += batch.changes.count
            return wasEmpty
        }
        guard let wasEmpty else { return false }
        if wasEmpty { bell.ring() }
        return true
    }

    /// Records up to here may be deleted.
    ///
    /// - Parameter now: even if that takes a commit of its own.
    func trim(through sequence: UInt64, now: Bool) {
        work.withLock { work in
            work.trimThrough = max(work.trimThrough, sequence)
            if now { work.trimsNow = true }
        }
        bell.ring()
    }

    /// Asks for a commit even if nothing is queued.
    func tryCommit() {
        work.withLock { $0.isTried = true }
        bell.ring()
    }

    /// Asks to write this format from now on.
    func raise(to format: UInt64) {
        work.withLock { $0.format = format }
        bell.ring()
    }

    /// Takes nothing more.
    func close() {
        work.withLock { $0.closed = true }
        bell.ring()
    }

    /// Swaps the queued batches for the caller's empty array.
    func take(into batches: inout [LogBatch]) -> Taken {
        batches.removeAll(keepingCapacity: true)
        return work.withLock { work in
            swap(&work.batches, &batches)
            work.count = 0
            defer {
                work.trimsNow = false
                work.isTried = false
            }
            return Taken(
                trimThrough: work.trimThrough,
                trimsNow: work.trimsNow,
                isTried: work.isTried,
                format: work.format.take(),
                closed: work.closed
            )
        }
    }

    /// What is to be done besides the batches.
    struct Taken {
        let trimThrough: UInt64
        let trimsNow: Bool
        let isTried: Bool
        let format: UInt64?
        let closed: Bool
    }

    /// Sleeps until something was queued; false when only the time was up.
    func wait(millis: Int32, isSoon: Bool) -> Bool {
        if isSoon { vigil?(bell.descriptor) }
        return bell.wait(millis: millis)
    }
}

/// Writes the log. Lives on its own thread.
struct LogWriter {
    private let log: LogFile
    private let queue: LogQueue
    private let handover: Handover
    private let outlet: Outlet
    /// The highest number that a record accounts for.
    private var lastStored: UInt64
    /// Where the log is written once it is in segments; nil while it is a table of `log.mdb`.
    private var segments: SegmentWriter?
    /// The last number in that table, if no more come.
    private let lastKeyed: UInt64
    /// The last number that a full disk refused.
    private var lastRefused: UInt64 = 0
    private var trimmed: UInt64 = 0
    private var group: [LoggedChange] = []
    private var record = Record()
    private var records = SegmentGroup()

    /// Prepares a writer that goes on after `lastStored`.
    init(
        _ log: LogFile,
        segments: SegmentWriter?,
        lastKeyed: UInt64,
        queue: LogQueue,
        handover: Handover,
        outlet: Outlet,
        lastStored: UInt64
    ) {
        self.log = log
        self.segments = segments
        self.lastKeyed = lastKeyed
        self.queue = queue
        self.handover = handover
        self.outlet = outlet
        self.lastStored = lastStored
    }

    /// Commits what is appended until the queue closes or the disk fails.
    mutating func run() {
        var batches: [LogBatch] = []
        var rested = false
        var expectsNext: Bool = false
        while outlet.isOpen {
            let next = queue.take(into: &batches)
            if !batches.isEmpty { commitAll(batches, trimThrough: next.trimThrough) }
            if next.isTried { tryCommit() }
            if let format = next.format { raise(to: format) }
            let trimThrough = min(next.trimThrough, lastKeyed)
            if trimmed < trimThrough, next.trimsNow || rested { trimAll(through: trimThrough) }
            rested = false
            expectsNext = batches.last?.expectsNext ?? expectsNext
            if !batches.isEmpty { continue }
            if next.closed { return }
            let backlog = trimmed < min(next.trimThrough, lastKeyed)
            let isSoon = expectsNext && (1...Limits.vigilChangesCount).contains(group.count)
            group.removeAll(keepingCapacity: true)
            let millis: Int32 = backlog ? Limits.trimIdleMillis : Limits.segmentCheckMillis
            rested = !queue.wait(millis: millis, isSoon: isSoon)
            guard rested else { continue }
            do throws(StorageError) { try segments?.replaceLostSegment() } catch {
                if error.latches { outlet.send(.failed(error)) }
            }
        }
    }

    private mutating func commitAll(_ batches: [LogBatch], trimThrough: UInt64) {
        let groupBytes = segments?.groupBytes ?? Limits.commitBytes
        var batch = 0
        var change = 0
        while batch < batches.count, outlet.isOpen {
            group.removeAll(keepingCapacity: true)
            var bytes = 0
            while batch < batches.count, group.count < Limits.commitChangesCount,
                bytes < groupBytes
            {
                let next = batches[batch].changes[change]
                let sequence = batches[batch].firstSequence + UInt64(change)
                group.append(LoggedChange(sequence: sequence, change: next))
                bytes += next.approximateBytes
                change += 1
                if change == batches[batch].changes.count {
                    batch += 1
                    change = 0
                }
            }
            commitGroup(bytes: bytes, trimThrough: trimThrough)
        }
    }

    private mutating func commitGroup(bytes: Int, trimThrough: UInt64) {
        guard let first = group.first?.sequence, let last = group.last?.sequence else { return }
        let began = monotonicNanoseconds()
        do throws(StorageError) {
            // The one place that decides where the log is written.
            if segments == nil {
                try storeKeyed(trimThrough: trimThrough)
            } else {
                try storeSegmented(through: last)
            }
            lastStored = last
        } catch {
            lastRefused = last
            outlet.send(error.latches ? .failed(error) : .refused(sequences: first...last, error))
            return
        }
        handover.reached(last)
        outlet.send(
            .committed(
                through: last,
                count: group.count,
                nanoseconds: monotonicNanoseconds() - began
            )
        )
        handover.add(group, bytes: bytes)
    }

    /// Stores the group as records of `log.mdb`.
    private mutating func storeKeyed(trimThrough: UInt64) throws(StorageError) {
        let transaction = try WriteTransaction(log.environment)
        var expected = lastStored + 1
        for entry in group {
            precondition(entry.sequence >= expected, "local sequences rise")
            if entry.sequence > expected {
                record.set(gap: expected...(entry.sequence - 1))
                try transaction.put(record, in: log.tables.log, appending: true)
            }
            record.set(entry.change, at: entry.sequence)
            try transaction.put(record, in: log.tables.log, appending: true)
            expected = entry.sequence + 1
        }
        let reached = try log.trim(through: trimThrough, in: transaction)
        try transaction.commit()
        trimmed = max(trimmed, reached)
    }

    /// Stores the group in the newest segment.
    private mutating func storeSegmented(through last: UInt64) throws(StorageError) {
        records.removeAll()
        var expected = lastStored + 1
        for entry in group {
            precondition(entry.sequence >= expected, "local sequences rise")
            if entry.sequence > expected { records.add(gap: expected...(entry.sequence - 1)) }
            records.add(entry.sequence) { entry.change.encode(into: &$0) }
            expected = entry.sequence + 1
        }
        try segments?.append(records, through: last, committed: last)
    }

    /// The number first, then records that only a version which knows it can read.
    private func raise(to next: UInt64) {
        do throws(StorageError) {
            try log.write(format: next)
            outlet.send(.raised(file: .log, next))
        } catch {
            // A full disk: whoever asked asks again.
            if error.latches { outlet.send(.failed(error)) }
        }
    }

    /// Writes what is there already, as many new pages as a small batch needs; or, in a segment,
    /// which numbers were refused.
    private mutating func tryCommit() {
        do throws(StorageError) {
            guard segments == nil else {
                if lastRefused > lastStored {
                    records.removeAll()
                    records.add(gap: (lastStored + 1)...lastRefused)
                    try segments?.append(records, through: lastRefused, committed: nil)
                    lastStored = lastRefused
                }
                return outlet.send(.writable)
            }
            let transaction = try WriteTransaction(log.environment)
            // The number of the file, not of this life: it must never fall.
            let kept = try transaction.number(.trimmed, in: log.tables.meta) ?? 0
            try transaction.set(.trimmed, to: kept, in: log.tables.meta)
            try transaction.commit()
            outlet.send(.writable)
        } catch {
            // Full as before, and the next trial says so too.
            if error.latches { outlet.send(.failed(error)) }
        }
    }

    private mutating func trimAll(through sequence: UInt64) {
        do throws(StorageError) {
            while trimmed < sequence {
                let transaction = try WriteTransaction(log.environment)
                trimmed = max(trimmed, try log.trim(through: sequence, in: transaction))
                try transaction.commit()
            }
        } catch {
            // A full disk leaves the backlog for the next idle moment; the rest ends this life.
            if error.latches { outlet.send(.failed(error)) }
        }
    }
}

extension Store {
    /// Tries a commit that says nothing new, after the log has refused one for want of space.
    ///
    /// Answered by `writable` or, when the disk has failed, by `failed`; by nothing while it is
    /// full.
    public func tryLog() { queue.tryCommit() }

    /// Writes this format from now on, in both files; the version before reads them no more.
    ///
    /// Each answers with `raised`; a file whose disk is full does not, and is asked again.
    public func raise(to format: UInt64) {
        queue.raise(to: format)
        handover.ask(.raise(format))
    }
}

extension LogFile {
    /// Deletes some of the records at or below `sequence`.
    ///
    /// - Returns: up to where nothing is left to delete.
    func trim(
        through sequence: UInt64,
        in transaction: borrowing WriteTransaction
    ) throws(StorageError) -> UInt64 {
        guard sequence > 0 else { return 0 }
        var deleted: UInt64 = 0
        var reached = sequence
        do {
            let cursor = try transaction.cursor(tables.log)
            for count in 0...Limits.trimRecordsCount {
                var key: UInt64 = .max
                let found = try cursor.first { bytes, _ in
                    var at = ByteCursor()
                    do { key = try at.u64(bytes) } catch { key = 0 }  // no key of ours: goes too
                }
                guard found, key <= sequence else { break }
                guard count < Limits.trimRecordsCount else {
                    reached = deleted
                    break
                }
                try cursor.delete()
                deleted = max(deleted, key)
            }
        }
        if deleted > 0 { try transaction.set(.trimmed, to: deleted, in: tables.meta) }
        return reached
    }

    /// Deletes all records at or below `sequence`, or as many as the time allows.
    func trimAll(through sequence: UInt64, before deadline: UInt64) throws(StorageError) {
        var trimmed: UInt64 = 0
        while trimmed < sequence, monotonicNanoseconds() < deadline {
            let transaction = try WriteTransaction(environment)
            trimmed = try trim(through: sequence, in: transaction)
            try transaction.commit()
        }
    }
}
