// Decides what a site may report to operators: only about itself, and only within bounds.
//
// Members relay these reports, add up their numbers and print their texts. Some also act on them:
// a finding in a voter's name would tell the other voters that it is about to stop.

public import Suppression

extension Limits {
    /// The largest count that a site reports, so that no sum overflows: 800,000 a second for a day.
    static let siteCount: UInt64 = 1 << 36
    /// The findings of one node of a site; an honest node has fewer.
    static let siteFindingsCount: Int = 8
    /// The loaded versions in a report that the upstream node lacks: those of recent deploys.
    static let siteEarlyVersionsCount: Int = 8
}

extension SiteRights {
    /// Judges a notice from one of the site's nodes.
    ///
    /// - Parameters:
    ///   - notice: what the node has sent.
    ///   - sender: the node as its hello describes it, with the key's ID in its own.
    ///   - functions: the upstream node's.
    ///   - installed: the names of the functions that the upstream node has without a deploy.
    ///   - owner: returns the tenant of the API key with this principal.
    /// - Returns: the verdict, which is never `refuse`.
    public func judge(
        _ notice: PeerNotice,
        from sender: NodeReport,
        functions: Rollout,
        installed: Set<String> = [],
        owner: (UInt64) -> TenantID?
    ) -> SiteVerdict<PeerNotice> {
        // The node does not know that its upstream node has replaced the first 32 bits of its ID.
        func isSender(_ node: NodeID) -> Bool { (node.raw ^ sender.node.raw) << 32 == 0 }
        switch notice {
        case .keyUses(let uses):
            return .pass(.keyUses(uses.filter { owner($0.key).map(key.tenants.contains) == true }))
        case .profile(let profile): return .pass(.profile(sanitized(profile, of: sender.name)))
        case .log(let number, let entries):
            return .pass(.log(number: number, entries.map(\.sanitized)))
        case .fleet(let update):
            guard update.presence == .own || update.presence == .stopped,
                isSender(update.report.node), update.report.isCache
            else { return .ignore }
            let report: NodeReport = sanitized(update.report, as: sender, functions, installed)
            return .pass(.fleet(FleetUpdate(update.presence, report)))
        case .shadow(let report, let isRelayed):
            guard !isRelayed, isSender(report.node), report.isCache,
                covers(function: report.shadow.function, in: functions)
            else { return .ignore }
            return .pass(.shadow(sanitized(report, as: sender), isRelayed: false))
        case .traffic(var report):
            guard isSender(report.node) else { return .ignore }
            report.node = sender.node
            report.totals = report.totals.map { min($0, Limits.siteCount) }
            return .pass(.traffic(report))
        case .wantLog, .wantNodeLog, .caches, .fullNodes, .purged: return .close
        }
    }

    /// The profile with findings that cannot pass for a member's.
    ///
    /// Each names its node as `SITE/NODE`, and gets the cause `site` unless it only informs.
    private func sanitized(_ claimed: NodeProfile, of name: String) -> NodeProfile {
        var profile: NodeProfile = claimed
        (profile.name, profile.publicURL) = (name, printable(claimed.publicURL))
        var health: HealthReport = HealthReport()
        health.findings = (claimed.health?.findings ?? []).prefix(Limits.siteFindingsCount).map {
            HealthFinding(
                $0.kind,
                Self.sharedCauses.contains($0.cause) ? $0.cause : "site",
                node: "\(key.name)/\(name)",
                "site \(key.name): \(printable($0.problem))",
                next: printable($0.next)
            )
        }
        profile.health = health
        return profile
    }

    /// The causes that only inform operators.
    private static let sharedCauses: Set<String> = [
        "outbox", "outbox_disk", "outbox_set_aside", "fragile_edge", "far_edge", "rule_overdue",
        "function_arriving", "disk_space",
    ]

    /// Every member keeps this report, so it names only what the upstream node has.
    private func sanitized(
        _ claimed: NodeReport,
        as sender: NodeReport,
        _ functions: Rollout,
        _ installed: Set<String>
    ) -> NodeReport {
        var report: NodeReport = sender
        (report.sequence, report.isReady) = (claimed.sequence, claimed.isReady)
        // An unchanged report is not sent again, and a deploy may reach the site first.
        let versions: Set<ArtifactDigest> = functions.named.union(functions.artifacts.keys)
        let heads: Set<UInt64> = Set(versions.map(\.head))
        report.loaded = heads.intersection(claimed.loaded)
            .union(claimed.loaded.subtracting(heads).prefix(Limits.siteEarlyVersionsCount))
        for (name, var one) in claimed.functions where covers(function: name, in: functions) {
            let isDeployed: Bool =
                one.running.digest.map {
                    functions.function(of: $0) == name
                        || functions.wanted[name]?.activation.names($0) == true
                } ?? (functions.wanted[name] != nil)
            guard isDeployed || installed.contains(name) else { continue }
            for counts in [\FunctionReport.total, \.active, \.trial] {
                one[keyPath: counts] = one[keyPath: counts].capped(at: Limits.siteCount)
            }
            report.functions[name] = one
        }
        return report
    }

    private func sanitized(_ claimed: ShadowReport, as sender: NodeReport) -> ShadowReport {
        var report: ShadowReport = ShadowReport(
            node: sender.node,
            run: claimed.run,
            name: sender.name,
            isCache: true
        )
        (report.shadow, report.sequence) = (claimed.shadow, claimed.sequence)
        report.isStopping = claimed.isStopping
        for total in ShadowTally.totals {
            report.counts[keyPath: total] = min(claimed.counts[keyPath: total], Limits.siteCount)
        }
        for (change, var difference) in claimed.counts.differences
        where printable(change.name) == change.name {
            difference.count = min(difference.count, Limits.siteCount)
            difference.example.atMillis = min(difference.example.atMillis, Limits.keyMillisEnd)
            difference.example.field = printable(difference.example.field)
            report.counts.differences[change] = difference
        }
        return report
    }
}

extension HealthFinding {
    /// Whether a site has reported it; no other node's name has a slash.
    var isFromSite: Bool { node.utf8.contains(UInt8(ascii: "/")) }
}

extension CallCounts {
    fileprivate func capped(at limit: UInt64) -> CallCounts {
        combined(with: self) { count, _ in min(count, limit) }
    }
}

extension FunctionLogEntry {
    /// The entry with printable texts.
    fileprivate var sanitized: FunctionLogEntry {
        FunctionLogEntry(
            digest: printable(digest),
            atMillis: atMillis,
            number: number,
            text: withoutControlCharacters(text),
            failure: failure.map {
                Failure(
                    cause: printable($0.cause),
                    detail: withoutControlCharacters($0.detail),
                    places: $0.places,
                    firstMillis: $0.firstMillis
                )
            }
        )
    }
}

extension ArtifactNotice {
    /// The notice with a bounded time and a printable cause of failure.
    var sanitized: ArtifactNotice {
        var notice: ArtifactNotice = self
        notice.publishedMillis = min(publishedMillis, Limits.keyMillisEnd)
        if case .failed(let why) = state { notice.state = .failed(printable(why)) }
        return notice
    }
}

extension TrialReport {
    /// The report with bounded counts.
    var sanitized: TrialReport {
        var report: TrialReport = self
        for count in [\TrialReport.calls, \.failed, \.compared, \.differing, \.loosened] {
            report[keyPath: count] = min(self[keyPath: count], Limits.siteCount)
        }
        return report
    }
}

/// Replaces each character other than printable ASCII, so the text is no longer than it arrived.
private func printable(_ text: String) -> String {
    let bytes: [UInt8] = text.unicodeScalars.map {
        (0x20..<0x7F).contains($0.value) ? UInt8($0.value) : UInt8(ascii: "?")
    }
    return String(decoding: bytes, as: UTF8.self)
}

/// Replaces control characters with spaces, and keeps the letters of every language.
private func withoutControlCharacters(_ text: String) -> String {
    var result: String = ""
    for scalar in text.unicodeScalars {
        let isControl: Bool =
            scalar.properties.generalCategory == .control || scalar.properties.isBidiControl
        result.unicodeScalars.append(isControl ? " " : scalar)
    }
    return result
}
