// Combines the reports of all members into the findings about a cluster.
//
// Acknowledgments travel only over direct connections. A cluster therefore survives a set of
// failures if a remaining voter, with the voters that it is connected to, is still a quorum.

public import Suppression

extension Limits {
    /// The age at which a backup is too old: a daily one that is 12 hours late.
    static let oldBackupMillis: UInt64 = 36 * 3_600_000
}

/// The cluster as one of its members sees it.
public struct ClusterHealth: Sendable {
    /// A node that has neither left nor been evicted.
    public struct Member: Sendable {
        let id: NodeID
        let name: String
        let state: MemberState
        /// The judging node is connected to it, or is this node.
        public var isConnected: Bool = true
        /// It has confirmed a lease, which is the only evidence where there is no report.
        public var hasConfirmed: Bool = false
        /// Nil without a connection.
        public var report: HealthReport?
        /// The name of the judging node, if it cannot resolve this node's host name.
        public var unresolvedOn: String?

        /// Describes a connected node without a report.
        public init(id: NodeID, name: String, state: MemberState) {
            self.id = id
            self.name = name
            self.state = state
        }
    }

    let voters: VoterSet
    let members: [Member]
    /// The member in each voter slot, if it is alive.
    let living: [Member?]

    /// `members` includes the judging node and every voter.
    public init(voters: VoterSet, members: [Member]) {
        self.voters = voters
        self.members = members.sorted { $0.name < $1.name }
        living = voters.slots.map { slot in
            members.first { $0.id == slot.node && $0.state == .alive }
        }
    }

    /// The next step for a node that cannot resolve the host names of its peers.
    public static func dnsStep(on name: String) -> String {
        "check DNS on \(name), and keep the nodes running, because they remember addresses only "
            + "in memory"
    }

    /// All findings, and the number of failures that the cluster still tolerates.
    public func report(nowMillis: UInt64) -> HealthReport {
        var report: HealthReport = HealthReport()
        report.findings = members.flatMap(findings(about:))
        guard !voters.slots.isEmpty else { return report }
        let tolerated: Int = tolerance { votes($0) && votes($1) && !isCut($0, $1) }
        report.toleratedFailures = max(0, tolerated)
        report.findings += connectionFindings + quorumFindings(tolerated: tolerated)
        report.findings += members.compactMap(fragility(of:))
        // A failing backup has its own finding, and a node that is down may have the newest one.
        let causes: [String] = report.findings.map(\.cause)
        if !causes.contains(where: { $0.hasPrefix("backup_") || $0 == "node_down" }) {
            report.findings += backupFindings(nowMillis: nowMillis)
        }
        return report
    }

    private func findings(about member: Member) -> [HealthFinding] {
        let name: String = member.name
        func one(
            _ kind: HealthFinding.Kind,
            _ cause: String,
            _ problem: String,
            _ next: String
        ) -> [HealthFinding] {
            [HealthFinding(kind, cause, node: name, problem, next: next)]
        }
        let isVoter: Bool = voters.slot(of: member.id) != nil
        let isUp: Bool = member.state == .alive
        let hasNamesake: Bool = members.contains {
            $0.name == name && $0.id != member.id && $0.state == .alive && $0.isConnected
        }
        if hasNamesake, isVoter {
            guard isUp else {
                let problem: String = "\(name) has a new disk and does not vote"
                let next: String =
                    "check its mount and `data`; if the old data is gone, "
                    + "run `quell voters replace \(name)`"
                return one(.bad, "new_disk", problem, next)
            }
            let next: String = "stop the one that `quell members` lists as a learner"
            return one(.bad, "same_name", "two running nodes are called \(name)", next)
                + (member.report?.findings ?? [])
        }
        guard isUp else {
            let isNameShared: Bool = members.contains { $0.name == name && $0.id != member.id }
            let target: String = isNameShared ? hexText(member.id.raw) : name
            let problem: String = "\(name) is \(member.state.name) (it does not respond)"
            let dns: String? = member.unresolvedOn.map {
                "its host name does not resolve: \(ClusterHealth.dnsStep(on: $0)); if \(name) has "
                    + "stopped, start it"
            }
            let start: String = dns ?? "run `systemctl restart quell` on \(name)"
            guard isVoter else {
                let next: String = "\(start), or `quell evict \(target)` if it is gone for good"
                return one(.warning, "node_down", problem, next)
            }
            let next: String =
                "\(start); if it stays down, `quell doctor` on that machine names the cause; "
                + "also check `journalctl -u quell` and its peer port"
            return one(.bad, "node_down", "voter " + problem, dns ?? next)
        }
        if let report = member.report { return report.findings }
        let next: String =
            (member.isConnected ? "finish the upgrade (`quell upgrade status`), or " : "")
            + "add its admin address to `QUELL_ADMIN_URL`"
        return one(.unseen, "no_report", "\(name) has not reported its health", next)
    }

    func votes(_ slot: Int) -> Bool {
        guard let member = living[slot], member.isConnected else { return false }
        guard let report = member.report else { return member.hasConfirmed }
        return report.votingGeneration == voters.generation
    }

    /// Whether either of two voters reports that it has no connection to the other.
    func isCut(_ one: Int, _ other: Int) -> Bool {
        func lacks(_ from: Int, _ to: Int) -> Bool {
            guard let report = living[from]?.report, votes(from) else { return false }
            return !report.connectedVoters.contains(voters.slots[to].node)
        }
        return one != other && (lacks(one, other) || lacks(other, one))
    }

    /// How many voters may fail, whichever they are; -1 if there is no quorum now.
    private func tolerance(_ cooperate: (Int, Int) -> Bool) -> Int {
        let slots: Range<Int> = voters.slots.indices
        let reach: [SlotMask] = slots.map { slot in
            var mask: SlotMask = SlotMask()
            for other in slots where cooperate(slot, other) { mask.insert(other) }
            return mask
        }
        var fewestFatal: Int = slots.count
        for bits in 0..<(1 << slots.count) {
            var left: SlotMask = SlotMask()
            left.bits = UInt16(bits)
            let survives: Bool = slots.contains {
                left.contains($0) && voters.isQuorum(reach[$0].intersection(left))
            }
            if !survives { fewestFatal = min(fewestFatal, slots.count - left.count) }
        }
        return fewestFatal - 1
    }

    private var connectionFindings: [HealthFinding] {
        // A voter that no node reaches is down, even if failure detection has yet to notice.
        let running: [Int] = voters.slots.indices.filter { slot in
            guard let member = living[slot] else { return false }
            return member.isConnected
                || members.contains { $0.report?.connectedVoters.contains(member.id) == true }
        }
        var found: [HealthFinding] = []
        for one in running {
            for other in running where one < other && isCut(one, other) {
                let (first, second) = (name(inSlot: one), name(inSlot: other))
                let problem: String = "voters \(first) and \(second) are not connected"
                let resolver: String? = [one, other].compactMap { living[$0] }
                    .first { $0.report?.findings.contains { $0.cause == "dns" } == true }?.name
                let next: String =
                    (resolver.map { ClusterHealth.dnsStep(on: $0) + "; also " } ?? "")
                    + "allow TCP between the addresses that `quell members` lists"
                found.append(HealthFinding(.bad, "voters_apart", node: first, problem, next: next))
            }
        }
        return found
    }

    /// Finds a replica that one voter's failure would stop, although the cluster would go on.
    private func fragility(of member: Member) -> HealthFinding? {
        guard voters.slot(of: member.id) == nil, member.state == .alive, let report = member.report,
            !report.findings.contains(where: { ["joining", "not_ready"].contains($0.cause) })
        else { return nil }
        let working: [Int] = voters.slots.indices.filter(votes)
        let reached: [Int] = working.filter {
            report.connectedVoters.contains(voters.slots[$0].node)
        }
        func isQuorum(_ slots: [Int], without failed: Int) -> Bool {
            var mask: SlotMask = SlotMask()
            for slot in slots where slot != failed { mask.insert(slot) }
            return voters.isQuorum(mask)
        }
        guard
            reached.contains(where: {
                isQuorum(working, without: $0) && !isQuorum(reached, without: $0)
            })
        else { return nil }
        let missing: String = working.filter { !reached.contains($0) }.map(name(inSlot:))
            .joined(separator: ", ")
        return HealthFinding(
            .warning,
            "fragile_edge",
            node: member.name,
            "\(member.name) is not connected to \(missing), so it stops if another voter fails",
            next: "allow TCP from \(member.name) to the addresses that `quell members` lists"
        )
    }

    private func quorumFindings(tolerated: Int) -> [HealthFinding] {
        var found: [HealthFinding] = []
        let possible: Int = tolerance { _, _ in true }
        if voters.isJoint {
            let problem: String =
                "a change of voters is not complete, so writes need a majority of both the old "
                + "and the new voters"
            let next: String = "keep all of them running until `quell voters list` shows no change"
            found.append(HealthFinding(.warning, "voter_change", problem, next: next))
        } else if possible < (voters.slots.count - 1) / 2 {
            let zones: String = voters.slots.map { "\($0.name) in \($0.zone)" }
                .joined(separator: ", ")
            let problem: String =
                "a write must reach two zones, so these voters tolerate fewer failures than "
                + "their number allows (\(zones))"
            let next: String =
                "give a voter a new `zone`, restart it, and run `quell voters replace NAME`"
            found.append(HealthFinding(.warning, "zones", problem, next: next))
        }
        guard tolerated < possible else { return found }
        let isServing: Bool = !members.flatMap { $0.report?.findings ?? [] }
            .contains { $0.cause == "not_ready" || $0.cause == "joining" }
        let problem: String =
            switch tolerated {
            case ..<0: "no majority of the voters is working, so no write becomes durable"
            case 0 where isServing: "the cluster works, but may stop if one more voter fails"
            case 0: "the cluster tolerates no further voter failure"
            default: "the cluster tolerates only \(tolerated) of \(possible) voter failures"
            }
        let step: String = stepToFullTolerance
        let next: String =
            tolerated < 0
            ? "\(step); if their data is lost, run `quell recover`"
            : "\(step), and stop no other voter until `quell status` exits with 0"
        return found + [HealthFinding(.bad, "tolerance", problem, next: next)]
    }

    /// After `voters replace --by`, a slot keeps the name of the replaced node.
    func name(inSlot index: Int) -> String {
        members.first { $0.id == voters.slots[index].node }?.name ?? voters.slots[index].name
    }

    private var stepToFullTolerance: String {
        let idle: [String] = voters.slots.indices.filter { !votes($0) }.map(name(inSlot:))
        let absent: [String] = idle.filter { name in
            !members.contains { $0.name == name && $0.state == .alive && $0.isConnected }
        }
        if !absent.isEmpty { return "bring back " + absent.joined(separator: ", ") }
        guard !idle.isEmpty else { return "connect the voters" }
        return "fix any other problem of \(idle.joined(separator: ", ")), or wait for "
            + "\(idle.count == 1 ? "it" : "them") to catch up"
    }

    private func backupFindings(nowMillis: UInt64) -> [HealthFinding] {
        let made: UInt64 = members.compactMap { $0.report?.backupMillis }.max() ?? 0
        let age: UInt64 = nowMillis - min(nowMillis, made)
        guard age > Limits.oldBackupMillis else { return [] }
        let problem: String =
            made == 0 ? "there is no backup" : "the last backup is \(age / 3_600_000) hours old"
        let next: String = "schedule backups in quell.yaml, or run `quell backup --to DIR`"
        return [HealthFinding(.warning, "backup_old", problem, next: next)]
    }
}
