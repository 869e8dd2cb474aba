// The thread that verifies the pages of a running node: in the background, and before an audit.
//
// An open snapshot keeps LMDB from reusing the pages that the walk reads. An audit reads a file in
// one snapshot. The background pass takes a new one after each slice, so it cannot compare the
// number of rows of a table that spans two slices.
//
// A damaged page fails the store before LMDB crashes on it, and the next start decides what to do.

internal import Suppression
internal import Synchronization

/// Verifies `state.mdb` and `log.mdb` while they are in use.
final class PageVerifier: Sendable {
    private let bell: Bell
    private let isAsked = Atomic<Bool>(false)
    private let isClosed = Atomic<Bool>(false)
    private let worker = Mutex<Worker?>(nil)
    private let directory: String
    private let rowsPerSecond: Int

    /// A rate of 0 disables the background pass.
    init(directory: String, rowsPerSecond: Int) throws(StorageError) {
        bell = try Bell()
        self.directory = directory
        self.rowsPerSecond = rowsPerSecond
    }

    /// Starts the thread.
    func start(_ opening: Opening, _ handover: Handover, _ outlet: Outlet) throws(StorageError) {
        guard let state = try PageFile.open(Opening.stateFile, in: directory),
            let log = try PageFile.open(Opening.logFile, in: directory)
        else { throw .corrupt("a file of the data directory has disappeared") }
        let files = [(log, opening.log.environment), (state, opening.state.environment)]
        var started: Worker? = try Worker { self.run(files, handover, outlet) }
        worker.withLock { $0 = started.take() }
    }

    /// Verifies all pages at full speed, and then starts the audit of the records.
    func audit() {
        isAsked.store(true, ordering: .releasing)
        bell.ring()
    }

    /// Stops the thread and waits for it.
    func close() {
        isClosed.store(true, ordering: .releasing)
        bell.ring()
        if let running = worker.withLock({ $0.take() }) { running.join() }
    }

    private var isOpen: Bool { !isClosed.load(ordering: .acquiring) }

    private func run(_ files: [(PageFile, Environment)], _ handover: Handover, _ outlet: Outlet) {
        yieldToOthers()
        let pauseMillis = Int32(Limits.verifyPauseNanos / 1_000_000)
        while isOpen, outlet.isOpen {
            if !isAsked.load(ordering: .acquiring),
                bell.wait(millis: rowsPerSecond > 0 ? pauseMillis : -1)
            {
                continue
            }
            let isAudit: Bool = isAsked.exchange(false, ordering: .acquiringAndReleasing)
            do throws(StorageError) {
                guard let rows = try pass(files, isAudit: isAudit) else { continue }
                outlet.send(.tablesVerified(corruptRows: rows))
                if isAudit { handover.ask(.audit) }
            } catch {
                if error.latches { return outlet.send(.failed(error)) }
                if isAudit { outlet.send(.audited(nil)) }
            }
        }
    }

    /// Returns the number of corrupt rows by table; nil if the pass was interrupted.
    private func pass(
        _ files: [(PageFile, Environment)],
        isAudit: Bool
    ) throws(StorageError) -> [String: Int]? {
        var corruptRows: [String: Int] = [:]
        for (file, environment) in files {
            var position: PageWalk.Position?
            repeat {
                let limit: Int = isAudit ? .max : Limits.snapshotPagesCount
                let walk: PageWalk = try slice(of: file, environment, from: position, limit: limit)
                guard !walk.findings.hasLoss else { throw walk.findings.error }
                if walk.findings.needsRebuild { SuspectDirectory(directory).mark() }
                guard walk.findings.damaged.isEmpty else {
                    throw .unsupported("\(walk.findings.text): restart the node to rebuild them")
                }
                corruptRows.merge(walk.findings.corruptRows, uniquingKeysWith: +)
                position = walk.next
                guard isOpen else { return nil }
                if isAudit { continue }
                let rows: Int = max(walk.rowsCount, walk.pagesCount * Limits.rowsPerPageCount)
                let restMillis = Int32(clamping: rows * 1_000 / rowsPerSecond)
                if bell.wait(millis: restMillis) { return nil }
            } while position != nil
        }
        return corruptRows
    }

    private func slice(
        of file: PageFile,
        _ environment: Environment,
        from position: PageWalk.Position?,
        limit: Int
    ) throws(StorageError) -> PageWalk {
        for _ in 0..<Limits.headerAttemptsCount {
            let snapshot = try Snapshot(environment)
            let commit: Int = snapshot.commit
            var headers: [FileHeader] = file.headers
            // The next commit writes the other header, and only the one after it writes ours.
            guard try Snapshot(environment).commit == commit else { continue }
            if headers.first?.commit != commit { headers.reverse() }
            var walk = PageWalk(file, headers: headers.first?.commit == commit ? headers : [])
            walk.stops = { pagesCount in pagesCount > limit || !self.isOpen }
            walk.run(from: position)
            _ = consume snapshot
            return walk
        }
        throw .full  // the only error after which the pass is tried again
    }
}
