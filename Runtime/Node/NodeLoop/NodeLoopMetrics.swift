// The metrics that the node loop computes when Prometheus scrapes it.

import AdminAPI
import Backups
import Cluster
import Disk
import Glibc
import NodeCatalog
import NodeConfig
import NodeShared
import Suppression
import Synchronization

extension NodeLoop {
    /// When the last backup of the cluster was made; nil for never.
    var backupMillis: UInt64? {
        guard !backups.uploads else { return backups.uploader?.progress.madeMillis }
        return [catalog.backupMillis, backups.madeMillis].compactMap { $0 }.max()
    }

    /// The numbers that are worked out when somebody asks.
    func metricsPage() -> [UInt8] {
        metrics.owed.set(owedCount)
        metrics.overdueRules.set(overdueRules.count)
        if let outbox = holders?.outboxFigures {
            metrics.outboxEntries.set(outbox.count)
            metrics.outboxAgeSeconds.set(outbox.ageSeconds)
            metrics.outboxRefused.set(outbox.refusedCount)
        }
        metrics.localCount.set(Int(clamping: localAcknowledgments.count))
        let localAge: UInt64? = localAcknowledgments.ageMillis(nowMillis: now().wallMillis)
        metrics.localAgeSeconds.set(localAge.map { Int(clamping: $0 / 1_000) } ?? -1)
        var disk = statvfs()
        if unsafe statvfs(config.dataDirectory, &disk) == 0 {
            metrics.diskFree.set(Int(clamping: disk.f_bavail * disk.f_frsize))
            metrics.diskSize.set(Int(clamping: disk.f_blocks * disk.f_frsize))
        }
        metrics.closed.set(isClosed ? 1 : 0)
        let causes: [String] = health.findings.filter { $0.kind == .bad || $0.kind == .warning }
            .map(\.cause)
        metrics.findingCauses.withLock { $0 = causes }
        let wall = now().wallMillis
        let age = backupMillis.map { Int((wall - min(wall, $0)) / 1_000) }
        metrics.backupSeconds.set(age ?? -1)
        metrics.backupFailures.set(backups.schedule?.failuresCount ?? 0)
        if let progress: BackupUploader.Progress = backups.uploader?.progress {
            metrics.uploadsPending.set(progress.pendingCount)
            metrics.uploadFailures.set(Int(clamping: progress.failuresCount))
        }
        // For a day: later nobody asks why.
        let isFresh = now().wallMillis < life.beganMillis + 86_400_000
        let off = life.last == nil ? -1 : Int(clamping: life.offMillis / 1_000)
        metrics.offSeconds.set(isFresh ? off : min(off, 0))
        metrics.startSeconds.set(Int(clamping: life.beganMillis / 1_000))
        metrics.unseenNanos.set(Int(clamping: progress.unseenNanos(now: now().bootNanos)))
        metrics.receiptsSent.set(progress.receiptsSent)
        metrics.receiptsReceived.set(progress.receiptsReceived)
        let lostCount: Int = live.requests.queue.droppedCount + live.decisions.queue.droppedCount
        metrics.listeners.droppedLines.set(lostCount)
        metrics.listeners.droppedLogLines.set(log.queue.droppedCount)
        let states: [(name: String, isFailing: Bool)] = dependencies.states
        metrics.listeners.dependencies.withLock { $0 = states }
        var expiries: [(tenant: String, key: String, seconds: UInt64)] = []
        for key in catalog.expiringKeys {
            guard let tenant = catalog.ownerName(of: key) else { continue }
            let seconds: UInt64 = (key.limits.expiresMillis ?? 0) / 1_000
            expiries.append((tenant, key.name, seconds))
        }
        metrics.listeners.sites.withLock { [figures = sites?.figures ?? []] in $0 = figures }
        metrics.listeners.keyExpiries.withLock { [expiries] in $0 = expiries }
        if let memory = ProcessMemory() {
            metrics.listeners.residentBytes.set(memory.residentBytes)
            metrics.listeners.anonymousBytes.set(memory.anonymousBytes)
        }
        return MetricsPage.write(
            node: metrics,
            loops: doors.map(\.metrics),
            peers: knownPeers.filter(\.isClose).map { ($0.name, $0.behind, $0.lacking) },
            name: config.name,
            version: Version.number
        )
    }
}
