// Finds this node's problems, and combines them with the reports of its peers.
//
// `quell doctor`, `quell status`, the console and the alert QuellFinding all show the result. A
// member reports for itself and for its cache nodes. A cache node knows no members, so its upstream
// nodes send it their result. Figures in a finding are rounded, because each change is sent again.

import AdminAPI
import Backups
import Cluster
import FunctionHost
import Glibc
import NodeAPI
import NodeCatalog
import NodeConfig
import NodeShared
import Servers
import Storage
import Suppression
import Synchronization
import Wire

/// The health of one node, and of the cluster as that node sees it.
final class HealthWatch {
    private unowned let node: NodeLoop
    private let isDataInMemory: Bool
    private var logWriter: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    /// An idle node writes only its periodic notes, so the checkpointer meets a disk that hangs.
    private var checkpointer: StallDetector = StallDetector(limitTicks: Limits.stalledTicks)
    private var workers: [StallDetector]
    private var ticks: UInt64 = 0
    /// The data files were deleted, or their disk was unmounted.
    private(set) var isDataMissing: Bool = false
    private var drain: Drain = Drain()

    init(on node: NodeLoop) {
        self.node = node
        isDataInMemory = node.config.isDataInMemory && !node.config.isCache
        workers = node.doors.map { _ in StallDetector(limitTicks: Limits.stalledTicks) }
    }

    private var name: String { node.config.name }

    private var isVoter: Bool { node.voters.slot(of: node.identity.nodeID) != nil }

    private var links: [PeerLinkState] { (node.holders?.server ?? node.peers.server)?.links ?? [] }

    /// The disk neither finishes nor fails a write.
    var isDiskStalled: Bool { logWriter.isStalled || checkpointer.isStalled }

    /// Some worker thread serves none of its connections.
    var isWorkerStalled: Bool { workers.contains { $0.isStalled } }

    /// Looks for the faults that no thread reports, for readiness and findings alike.
    func tick(committed: UInt64) {
        logWriter.tick(progress: committed, hasWork: committed < node.lastPersisted)
        // A large checkpoint may take long, and so may any other while the log keeps the disk busy.
        let state: (count: UInt64, isUnderWay: Bool) = node.store.stateCommits
        let small: UInt64 = UInt64(Suppression.Limits.checkpointChangesCount)
        let isSmall: Bool = node.lastPersisted <= node.checkpointed + small
        checkpointer.tick(progress: state.count &+ committed, hasWork: state.isUnderWay && isSmall)
        for (index, door) in node.doors.enumerated() {
            let isServing: Bool = node.listening.contains(index) && node.ending == nil
            workers[index].tick(progress: door.metrics.sweeps.total, hasWork: isServing)
        }
        if ticks.isMultiple(of: Limits.dataCheckTicks) {
            isDataMissing = ["/log.mdb", "/state.mdb"].contains {
                unsafe access(node.config.dataDirectory + $0, F_OK) != 0
            }
        }
        if ticks.isMultiple(of: Limits.advanceCheckTicks) {
            node.progress.checkAdvance(held: node.core.held)
        }
        observeFullNodes()
        ticks += 1
    }

    private func observeFullNodes() {
        var (voting, ready): (Set<UInt64>, Set<UInt64>) = ([], [])
        for link in links where link.peer.holdsAll {
            guard let report: HealthReport = node.notices.health(over: link.id) else { continue }
            if node.voters.slot(of: link.peer.node) != nil {
                guard report.votingGeneration != 0 else { continue }
                voting.insert(link.id.raw)
            }
            let isReady: Bool = !report.findings.contains {
                $0.cause == "not_ready" && $0.node.utf8.elementsEqual(link.peer.name)
            }
            if isReady { ready.insert(link.id.raw) }
        }
        let now: RunningTime = node.now().running
        drain.observe(voting: voting, ready: ready, hasCaches: node.hasGuests, at: now)
    }

    /// The report for other members.
    var ownReport: HealthReport {
        var report: HealthReport = HealthReport()
        let sites: [PeerLinkState] = node.peers.siteServer?.links ?? []
        let caches: [HealthFinding] = (links + sites).filter { !$0.peer.holdsAll }
            .flatMap { node.notices.health(over: $0.id)?.findings ?? [] }
        report.findings = HealthWatch.ordered(ownFindings) + HealthWatch.ordered(caches)
        // First, because the other voters depend on this note, and a long report is cut off.
        if isVoter, let note = drain.state.note(of: name) { report.findings.insert(note, at: 0) }
        if node.notVoting == nil { report.votingGeneration = node.voters.generation }
        let linked: Set<NodeID> = Set(node.linkedPeers.map(\.node))
        report.connectedVoters = node.voters.slots.map(\.node).filter { linked.contains($0) }
        report.backupMillis = node.backupMillis ?? 0
        return report
    }

    /// Whether this node is connected to other voters, and each reports that it does not vote.
    var areOtherVotersIdle: Bool {
        let others: [PeerLinkState] = links.filter { node.voters.slot(of: $0.peer.node) != nil }
        return !others.isEmpty
            && others.allSatisfy { node.notices.health(over: $0.id)?.votingGeneration == 0 }
    }

    /// The findings about all nodes.
    var clusterReport: HealthReport {
        if node.isEvicted { return ownReport }
        let reports: [NodeID: HealthReport] = peerReports
        var whole: HealthReport
        if node.config.isCache {
            // An upstream node that is cut off reports all others as down.
            whole = reports.values.min { $0.findings.count < $1.findings.count } ?? HealthReport()
            whole.findings = whole.findings.filter { $0.node != name } + ownFindings
        } else {
            whole = ClusterHealth(voters: node.voters, members: members(with: reports))
                .report(nowMillis: node.now().wallMillis)
            whole.findings += settingsFindings + node.distrustFindings
        }
        whole.findings = HealthWatch.ordered(whole.findings)
        return whole
    }

    /// Tells the other voters that this node is about to stop.
    func beginDrain() {
        drain.drained(at: node.now().running)
        node.notices.reportSoon()
    }

    /// Whether this node may stop; after a yes to a drained voter, no other voter counts on it.
    func askToStop() -> StopAnswer {
        let (before, now): (DrainState, RunningTime) = (drain.state, node.now().running)
        let calls: Int = node.queuedCallsCount
        if node.config.isCache { return drain.delaying(.notVoting, forCalls: calls, at: now) }
        observeFullNodes()
        let health = ClusterHealth(voters: node.voters, members: members(with: peerReports))
        let answer: StopAnswer =
            drain.asked(of: node.identity.nodeID, in: health, queuedCalls: calls, at: now)
        if drain.state != before { node.notices.reportSoon() }
        return answer
    }

    private var peerReports: [NodeID: HealthReport] {
        var reports: [NodeID: HealthReport] = [:]
        for link in links where link.peer.holdsAll {
            reports[link.peer.node] = node.notices.health(over: link.id)
        }
        return reports
    }

    private func members(with reports: [NodeID: HealthReport]) -> [ClusterHealth.Member] {
        var own = ClusterHealth.Member(id: node.identity.nodeID, name: name, state: .alive)
        own.report = ownReport
        var all: [ClusterHealth.Member] = [own]
        let unresolved: [String] = node.dependencies.unresolved.map(\.address)
        let rows: [MemberRow] = unresolved.isEmpty ? [] : node.memberRows
        for peer in node.knownPeers where !peer.state.isGone {
            var member = ClusterHealth.Member(id: peer.node, name: peer.name, state: peer.state)
            member.isConnected = peer.isLinked
            member.report = reports[peer.node]
            let row: MemberRow? = rows.first { $0.record.node == peer.node }
            if let row, unresolved.contains(row.record.facts.address) {
                member.unresolvedOn = name
            }
            if let slot: Int = node.voters.slot(of: peer.node) {
                member.hasConfirmed = node.hasConfirmed(slot: slot)
            }
            all.append(member)
        }
        return all
    }

    /// The worst first and each once: a cache node reports through two members.
    private static func ordered(_ findings: [HealthFinding]) -> [HealthFinding] {
        var seen: Set<HealthFinding> = []
        return findings.filter { seen.insert($0).inserted }
            .sorted { $0.kind.rawValue < $1.kind.rawValue }
    }

    private var ownFindings: [HealthFinding] {
        var found: [HealthFinding] = []
        let add: Add = { [name] in found.append(HealthFinding($0, $1, node: name, $2, next: $3)) }
        examineReadiness(add)
        examineDisk(add)
        examineClock(add)
        examineConfiguration(add)
        examineBackups(add)
        examineWork(add)
        return found + node.edgeFindings + node.dependencies.findings + node.desk.journal.findings
    }

    /// Takes the kind, the cause, the problem and the next step.
    private typealias Add = (HealthFinding.Kind, String, String, String) -> Void

    private var readLog: String { "read `journalctl -u quell -n 50` on \(name)" }

    private func examineReadiness(_ add: Add) {
        let unready: Unready? = node.unready
        if unready == .joining {
            let next: String = "wait; `quell status` on \(name) shows its progress"
            add(.warning, "joining", "\(name) is joining and still copies records", next)
        } else if let unready {
            let (why, next) = explain(unready)
            add(.bad, "not_ready", "\(name) is not ready: \(why)", next)
        }
        // `examineDisk` reports these two, also on a node that has another cause first.
        let reported: [Unready?] = [unready, .diskStalled, .dataMissing]
        if let unwritable: Unready = node.unwritable, !reported.contains(unwritable) {
            let (why, next) = explain(unwritable)
            add(.bad, "not_writable", "\(name) refuses opt-outs: \(why)", next)
        }
    }

    /// Splits the text of /readyz into cause and command, and adds the command where it has none.
    private func explain(_ cause: Unready) -> (why: String, next: String) {
        let parts: [Substring] = cause.words.split(separator: ";", maxSplits: 1)
        let why: String = String(parts[0])
        let needsPeers: [Unready] = [.learner, .noLease, .stale, .noHolder, .unlinked]
        if node.dependencies.isCutOffByDNS, needsPeers.contains(cause) {
            return (why, ClusterHealth.dnsStep(on: name))
        }
        if let next: String = node.nextStep(for: cause) { return (why, next) }
        if parts.count == 2, parts[1].contains("`") { return (why, String(parts[1].dropFirst())) }
        let next: String =
            switch cause {
            case .full: freeSpace
            case .drained:
                "wait until `/readyz?for=stop` on \(name) returns 200, and only then restart it"
            case .workerStalled: "run `systemctl restart quell` on \(name)"
            case .cloned: "run `systemctl stop quell` on the machine with the copied data directory"
            case .noCatalog:
                "run `quell tenant add NAME --starter`, or `quell key add` if a tenant exists"
            case .learner, .noLease, .stale: "check the voters with `quell voters list`"
            default: readLog
            }
        return (why, next)
    }

    private var freeSpace: String {
        "free space on \(name) or grow its disk; see `df -h \(node.config.dataDirectory)`"
    }

    private func examineDisk(_ add: Add) {
        let directory: String = node.config.dataDirectory
        var disk = statvfs()
        let hasSizes: Bool = unsafe statvfs(directory + "/state.mdb", &disk) == 0
        if isDataMissing {
            // The running process may have the last copy of a deleted file.
            let rescue: String =
                "before \(name) stops, save its records with `quell backup --to DIR` on \(name), "
                + "and restore them if no other node has them; "
            let next: String =
                (node.config.isCache ? "" : rescue)
                + "check the mount, then run `systemctl restart quell` on \(name)"
            add(.bad, "data_missing", "\(name) cannot find its data in \(directory)", next)
        } else if hasSizes, disk.f_bavail * 100 < disk.f_blocks * Limits.lowDiskPercent {
            let percent: UInt = disk.f_bavail * 100 / disk.f_blocks
            add(.warning, "disk_space", "\(percent) % of the disk of \(name) is free", freeSpace)
        } else if hasSizes, disk.f_favail < disk.f_files / 100 * Limits.lowDiskPercent {
            let percent: UInt = disk.f_favail / (disk.f_files / 100)
            let next: String = "delete files on \(name) or grow its disk; see `df -i \(directory)`"
            add(.warning, "disk_space", "\(percent) % of the inodes of \(name) are free", next)
        }
        if isDiskStalled {
            let next: String = "check it with `iostat -x 1 5` and `journalctl -k` on \(name)"
            add(.bad, "disk_stalled", "the disk of \(name) does not finish a write", next)
        }
        let tables: String = node.desk.deep.corruptRows.keys.sorted().joined(separator: ", ")
        if !tables.isEmpty {
            let next: String =
                "check its disk, run `systemctl restart quell` on \(name), then "
                + "`quell repair --deep`; if they remain, see `quell recover set-aside --help`"
            add(.bad, "corrupt_rows", "\(name) has corrupt rows (\(tables))", next)
        }
        if isDataInMemory {
            let problem: String = "\(name) keeps \(directory) in memory, and loses it at a reboot"
            add(.advice, "data_in_memory", problem, "move it to a disk, and set `data`")
        }
    }

    private func examineClock(_ add: Add) {
        let seconds: Int = node.metrics.clockOffsetSeconds.now
        guard seconds != 0 else { return }
        let side: String = seconds > 0 ? "ahead of" : "behind"
        let other: String =
            node.clocks.isDisputed ? "another voter's, and no majority agrees" : "the majority's"
        let problem: String = "the clock of \(name) is \(seconds.magnitude) s \(side) \(other)"
        add(.bad, "clock", problem, "run `chronyc tracking` and `chronyc makestep` on \(name)")
    }

    private func examineConfiguration(_ add: Add) {
        let listeners: ListenerMetrics = node.metrics.listeners
        let seconds: Int64 = Int64(clamping: node.now().wallMillis / 1_000)
        let check: String = "`quell config check` on \(name)"
        let restart: String = "run `systemctl restart quell` on \(name)"
        let expiries: [String: Int64] = listeners.expiries.withLock { $0 }
        for (path, expiry) in expiries.sorted(by: { $0.key < $1.key })
        where expiry - seconds < Int64(AdminAPI.Limits.expiryWarningMillis / 1_000) {
            let isOver: Bool = expiry < seconds
            let days: Int = Int((expiry - seconds) / 86_400)
            let when: String =
                isOver ? "has expired" : "expires in \(days) day\(days == 1 ? "" : "s")"
            let problem: String = "a certificate in \(path) on \(name) \(when)"
            add(isOver ? .bad : .warning, "certificate", problem, "renew it, and run \(check)")
        }
        if listeners.certificatesFailed.now == 1 {
            let problem: String = "\(name) cannot use its new TLS files, and keeps the old ones"
            add(.warning, "reload", problem, "correct what \(check) reports")
        }
        if listeners.reloadFailed.now == 1 {
            let next: String = "correct what \(check) reports, and run `systemctl reload quell`"
            add(.warning, "reload", "\(name) could not reload its configuration", next)
        }
        if listeners.restartKeys.now > 0 {
            add(.warning, "restart", "configuration changes on \(name) need a restart", restart)
        }
        // The zone of a single voter has no effect.
        if node.voters.slots.count > 1, let slot: Int = node.voters.slot(of: node.identity.nodeID),
            case let counted = node.voters.slots[slot].zone, counted != node.config.zone
        {
            let problem: String =
                "\(name) is in zone \(node.config.zone), but writes still count it for \(counted)"
            let next: String = "correct its `zone`, or run `quell voters replace \(name)`"
            add(.warning, "zones", problem, next)
        }
        if node.catalog.clusterKeys.isRetired {
            let next: String = "copy the current `cluster.key` to \(name)"
            add(.bad, "cluster_key", "the cluster key of \(name) was retired", next)
        }
        if node.founder.mayFoundAgain {
            let problem: String =
                "\(name) could create a second, empty cluster after losing its disk"
            let next: String =
                "set `bootstrap: false`, list the other nodes in `join`, and " + restart
            add(.bad, "may_found_again", problem, next)
        }
        // An edge node may be behind NAT, where UDP is not expected to arrive.
        let voters: Set<NodeID> = Set(node.voters.slots.map(\.node))
        if voters.contains(node.identity.nodeID),
            links.contains(where: { $0.isUDPBlocked && voters.contains($0.peer.node) })
        {
            let problem: String =
                "UDP from \(name) to a peer is blocked, so failure detection uses TCP"
            let next: String = "allow UDP between the addresses that `quell members` lists"
            add(.advice, "udp_blocked", problem, next)
        }
    }

    private func examineBackups(_ add: Add) {
        if let (problem, next) = node.witnesses.file?.finding {
            add(node.core.awaitsWitness ? .bad : .warning, "witness", problem, next)
        }
        if let why: String = node.backups.lastFailure, !node.isJoining {
            let next: String = "correct that, then wait 10 minutes or run `systemctl restart quell`"
            add(.warning, "backup_failed", "a scheduled backup on \(name) failed (\(why))", next)
        }
        let lost: [String] = node.backups.lostNames
        if let first: String = lost.first {
            let folder: String = node.config.backupFolder
            let more: String = lost.count > 1 ? " and \(lost.count - 1) more" : ""
            let problem: String = "backups of \(name) were deleted or damaged (\(first)\(more))"
            let next: String =
                "check the storage; when `quell backup --check \(folder)` lists a new backup, "
                + "delete the named file and any other *.damaged file there"
            add(.warning, "lost_backups", problem, next)
        }
        if node.backups.uploader?.progress.isFailing == true {
            // The command's output may contain credentials, so it stays in the node's log.
            let next: String = "correct what `journalctl -u quell -g upload` on \(name) reports"
            add(.warning, "backup_upload", "\(name) cannot upload its backups", next)
        }
    }

    private func examineWork(_ add: Add) {
        let counts: (marks: Int, owed: Int, probations: Int) = node.counts()
        if counts.owed > 0, !node.config.isCache {
            let problem: String = "\(name) has writes that a majority of the voters lacks"
            add(.warning, "local_writes", problem, "do not replace its disk; see `quell members`")
        }
        if counts.probations > 0 {
            let domains: String = "\(counts.probations) domain\(counts.probations == 1 ? "" : "s")"
            let next: String =
                "see the log of \(name); `quell undo --reason hard_bounce` removes the bounces"
            add(.warning, "probation", "hard bounces of \(domains) are on probation", next)
        }
        for state in node.deploys.runtime.states {
            if state.version?.tally.events(.inferred) ?? 0 > 0 {
                let problem: String =
                    "function \(state.name) on \(name) received opt-outs from a transactional "
                    + "stream that name no known topic, and stopped marketing mail instead"
                let next: String =
                    "add ?group.NAME=STREAM/TOPIC to the webhook URL; `quell fn logs "
                    + "\(state.name)` names the group and the stream"
                add(.note, "inferred_scope", problem, next)
            }
            if let last: UInt64 = state.version?.tally.lastAmbiguousNanos, last > 0,
                node.now().bootNanos < last + Limits.ambiguousWebhookNanos
            {
                let problem: String =
                    "function \(state.name) on \(name) refused a signed request in the last hour, "
                    + "because it could not tell the tenant"
                let next: String =
                    "add ?tenant=NAME to each webhook URL; `quell fn logs \(state.name)` names "
                    + "the secret"
                add(.warning, "webhook_tenant", problem, next)
            }
            if let last: UInt64 = state.version?.tally.overload.lastNanos,
                node.now().bootNanos < last + Limits.overloadNoteNanos
            {
                let problem: String =
                    "function \(state.name) on \(name) got more calls than it could run in the "
                    + "last ten minutes, and callers left without an answer"
                let next: String = "make the function faster, or add nodes or `worker_threads`"
                add(.note, "function_overload", problem, next)
            }
            if let fixture: String = state.version?.changedFixtures.first {
                let problem: String =
                    "function \(state.name) on \(name) is active, but its fixture \(fixture) "
                    + "fails with this release's JavaScript engine"
                let next: String =
                    "run `quell fn test`, correct the function or the fixture, and deploy it"
                add(.warning, "fixture_changed", problem, next)
            }
            guard let why: String = state.problem else { continue }
            let problem: String = "function \(state.name) on \(name): \(why)"
            add(.warning, "function", problem, "see `quell fn status`")
        }
        if node.metrics.state.bytes.now * 5 > node.metrics.state.limitBytes.now * 4 {
            let problem: String = "functions on \(name) use over 80 % of their memory for state"
            add(.warning, "function_state", problem, "raise `state_memory`; see `quell fn status`")
        }
    }

    /// The findings about replicated settings, which every member can work out itself.
    private var settingsFindings: [HealthFinding] {
        let millis: UInt64 = node.now().wallMillis
        var found: [HealthFinding] = node.catalog.forwarderFindings(nowMillis: millis)
        for key in node.adminService.keysExpiring(after: millis - min(millis, 86_400_000)) {
            let verb: String = key.millis > millis ? "expires" : "expired"
            let time: String = Timestamp.text(millis: key.millis)
            let problem: String = "API key \(key.name) of \(key.tenant) \(verb) at \(time)"
            let tenant: String = key.tenant == "*" ? "'*'" : key.tenant
            let next: String =
                "replace it, or extend it with "
                + "`quell key set \(key.name) --tenant \(tenant) --expires 90d`"
            found.append(HealthFinding(.warning, "key_expiry", problem, next: next))
        }
        return found
    }
}
