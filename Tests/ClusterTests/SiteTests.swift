// What an upstream node sends to a site, and the limits on what it takes from one.
// Tests/Conformance/Security/test_site_protocol.py covers which messages a site may send.

import Suppression
import Testing

@testable import Cluster

private let acme: TenantID = TenantID(raw: 5)
private let globex: TenantID = TenantID(raw: 6)
private let onlyAcme: SiteTenants = SiteTenants([acme])

private let rights: SiteRights = SiteRights(
    SiteKey(name: "tokyo", id: 7, tenants: onlyAcme, sealed: [])
) { $0 == "acme" ? acme : globex }
private let sender: NodeReport = NodeReport(
    node: NodeID(raw: 7 << 32 | 1),
    name: "e1",
    region: "",
    zone: "z",
    isCache: true
)

/// Decrypts every hashing key to `[1]`, and every link key to its ID.
private struct Material: SiteKeyMaterial {
    func hashingKey(in register: Register) -> [UInt8]? { [1] }
    func linkKey(_ id: UInt32, of tenant: TenantID) -> (parts: [UInt8], isRetired: Bool)? {
        ([UInt8(id)], false)
    }
    func tenantID(named name: String) -> TenantID? { name == "acme" ? acme : globex }
}

private func register(_ setting: Setting, generation: UInt64 = 1) -> Register {
    Register(
        name: setting.registerName,
        generation: generation,
        final: false,
        value: setting.value,
        author: [],
        signature: []
    )
}

private func linkKey(_ id: UInt32, of tenant: TenantID = acme) -> Register {
    register(.tokenKey(tenant, id: id, createdSeconds: 1, sealedMaster: [9, 9]))
}

private func stream(of tenant: TenantID, generation: UInt64 = 1) -> Register {
    let setting: Setting = .stream(tenant, StreamID(raw: 1), name: "news", streamClass: .marketing)
    return register(setting, generation: generation)
}

/// The functions of an upstream node with the versions 1, 2, … of these names and owners.
private func functions(_ versions: [(name: String, owner: String?)] = []) -> Rollout {
    var all: Rollout = Rollout(own: NodeID(raw: 1), voters: VoterSet(generation: 0, slots: []))
    for (at, (name, owner)) in versions.enumerated() {
        let digest: ArtifactDigest = RolloutStory.digest(.init(at + 1))
        all.artifacts[digest] = ArtifactNotice(
            digest: digest,
            name: name,
            bytes: 1,
            publishedMillis: 1,
            state: .ready
        )
        all.artifacts[digest]?.owner = owner
    }
    return all
}

extension SiteSettings {
    /// Makes `all` the settings in effect; returns what a connected site of acme receives.
    fileprivate mutating func set(
        _ all: [Register],
        without gone: [Register] = [],
        having known: Rollout = functions(),
        at nanos: UInt64
    ) -> [[UInt8]]? {
        var signatories: Signatories = Signatories(trustsUpstream: true)
        #expect(signatories.keep(all) { _ in false }.isEmpty)
        return update(
            (all + gone).map(\.name),
            from: signatories,
            Material(),
            functions: known,
            nowNanos: nanos
        )
        .registers(for: onlyAcme)?.map(\.name)
    }

    fileprivate mutating func lease(requestedAt nanos: UInt64) -> [[UInt8]]? {
        release(under: Lease(asOfNanos: nanos, generation: 1)).registers(for: onlyAcme)?.map(\.name)
    }
}

@Suite struct SiteTests {
    @Test("no site connects before a lease that the node requested after its start")
    func start() {
        var settings: SiteSettings = SiteSettings(startedNanos: 10)
        _ = settings.release(under: .void)
        _ = settings.lease(requestedAt: 10)
        #expect(!settings.isOpen)
        _ = settings.lease(requestedAt: 11)
        #expect(settings.isOpen)
    }

    @Test("a new link key waits for a later lease, and other settings do not")
    func withholding() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        #expect(settings.set([linkKey(1), stream(of: acme)], at: 20) == [stream(of: acme).name])
        #expect(settings.lease(requestedAt: 20) == [])
        let offered: [Register] = settings.registers(for: .init(clusterID: 1, tenants: onlyAcme))
        #expect(offered.map(\.name) == [SiteProfile.name, stream(of: acme).name])
        #expect(settings.lease(requestedAt: 21) == [linkKey(1).name])
        #expect(settings.lease(requestedAt: 22) == [])
    }

    @Test("a site gets no secret, no site key and nothing of another tenant")
    func selection() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        let hidden: [Register] = [
            linkKey(1, of: globex), stream(of: globex),
            register(.tenant(globex, name: "globex", sealedPepper: [9])),
            register(.secret(acme, name: "TOKEN", sealed: [9])),
            register(.siteKey(SiteKey(name: "tokyo", id: 1, tenants: onlyAcme, sealed: [9]))),
        ]
        #expect(settings.set(hidden, at: 1) == [])
        #expect(settings.lease(requestedAt: 2) == [])
    }

    @Test("a withdrawn setting or an older version closes the connection, if the site had it")
    func withdrawal() {
        var settings: SiteSettings = SiteSettings(startedNanos: 0)
        _ = settings.set([stream(of: acme, generation: 2), stream(of: globex)], at: 1)
        #expect(settings.set([], without: [stream(of: globex)], at: 2) == [])
        #expect(settings.set([stream(of: acme, generation: 3)], at: 3) == [stream(of: acme).name])
        #expect(settings.set([stream(of: acme, generation: 2)], at: 4) == nil)
        #expect(settings.set([], without: [stream(of: acme)], at: 5) == nil)
    }

    @Test("another tenant's change is neither sent to a site nor counted for it")
    func news() {
        var holder: Holder = Holder()
        var effects: [HolderEffect] = []
        let now: Instant = Instant(bootNanos: 1_000_000_000, wallMillis: 1_700_000_000_000)
        let link: CacheLink = CacheLink(raw: 1)
        let people: [Person] = [globex, acme].map {
            Person(tenant: $0, recipient: Recipient(high: 0, low: 1))
        }
        holder.step(.linkedSite(link, [], onlyAcme), now: now, into: &effects)
        // `SiteRights` refuses this lookup, but a subscription can also be inherited.
        holder.step(.received(link, .lookup(number: 1, people)), now: now, into: &effects)
        for case .read(let number, let asked) in effects {
            let found: [PersonReading] = asked.map { _ in PersonReading(marks: [], isWhole: true) }
            holder.step(.read(number, found), now: now, into: &effects)
        }
        for (n, person) in people.enumerated() {
            let origin: Origin = Origin(node: NodeID(raw: 9), epoch: Epoch(raw: 1))
            let (dot, time) = (Dot(origin: origin, sequence: UInt64(n + 1)), HybridTime(raw: 1))
            let body: Change.Body = .suppress(
                MarkKey(person: person, scope: .tenant, reason: .unsubscribe),
                SuppressingDot(dot: dot, time: time, source: .page)
            )
            let shown: Effect = .show(sequence: 1, Change(dot: dot, time: time, body: body))
            holder.step(.did(shown), now: now, into: &effects)
        }
        var sent: [(count: UInt64, people: [Person])] = []
        for case .send(_, .news(let count, let marks)) in effects {
            sent.append((count, marks.map(\.key.person)))
        }
        #expect(sent.map(\.count) == [1] && sent.map(\.people) == [[people[1]]])
    }

    @Test("a site gets no record through a full bucket or an earlier connection's subscription")
    func unaskedRecords() {
        func sent(lookups: UInt64, isInherited: Bool) -> [CacheMessage] {
            var bounds: CacheBounds = CacheBounds()
            bounds.interestLinesCount = 1
            var holder: Holder = Holder(bounds: bounds)
            var effects: [HolderEffect] = []
            var now: Instant = Instant(bootNanos: 1_000_000_000, wallMillis: 1_700_000_000_000)
            let people: [Person] = (1...lookups).map {
                Person(tenant: acme, recipient: Recipient(high: $0, low: 1))
            }
            let link: CacheLink = CacheLink(raw: 1)
            for one in [link, CacheLink(raw: 2)] {
                holder.step(.linkedSite(one, [], onlyAcme), now: now, into: &effects)
            }
            holder.step(.received(link, .lookup(number: 1, people)), now: now, into: &effects)
            now = Instant(bootNanos: 1_200_000_000, wallMillis: now.wallMillis)
            if isInherited {
                holder.step(.unlinked(link), now: now, into: &effects)
                holder.step(.linkedSite(link, [], onlyAcme), now: now, into: &effects)
            }
            let dot: Dot = Dot(
                origin: Origin(node: NodeID(raw: 9), epoch: Epoch(raw: 1)),
                sequence: 1
            )
            let body: Change.Body = .suppress(
                MarkKey(person: people[0], scope: .tenant, reason: .unsubscribe),
                SuppressingDot(dot: dot, time: HybridTime(raw: 1), source: .page)
            )
            let change: Change = Change(dot: dot, time: HybridTime(raw: 1), body: body)
            effects = []
            holder.step(.did(.show(sequence: 1, change)), now: now, into: &effects)
            return effects.compactMap { if case .send(link, let one) = $0 { one } else { nil } }
        }
        let gap = CacheBeat(count: 1, bootNanos: 1_200_000_000, stalenessNanos: nil, load: 2)
        #expect(sent(lookups: 9, isInherited: false) == [.beat(gap)])
        #expect(sent(lookups: 1, isInherited: true) == [])
        let asked: [CacheMessage] = sent(lookups: 1, isInherited: false)
        #expect(asked.count == 1 && asked != [.beat(gap)])
    }

    @Test("a rule of a tenant that a new key adds has no grace period", arguments: [false, true])
    func addedTenant(isCovered: Bool) {
        var worker: RuleFreshness = RuleFreshness(boundNanos: 10)
        worker.vouched(Lease(asOfNanos: 5, generation: 1))
        var rule = Activation(name: "acme/list", digest: RolloutStory.digest(1), previous: nil)
        rule.isNamedRule = true
        worker.compare(
            rule,
            generation: 1,
            running: nil,
            classes: .all,
            isCovered: isCovered,
            now: 6
        )
        worker.compare(rule, generation: 1, running: nil, classes: .all, now: 7)
        #expect(worker.overdue(now: 7).isEmpty == isCovered)
    }

    @Test("a report passes only for a version of its function")
    func inventedVersions() {
        let reports: [TrialReport] = [1, 2, 3].map {
            TrialReport(name: "greet", generation: 1, digest: RolloutStory.digest($0))
        }
        let known: Rollout = functions([("greet", nil), ("other", nil)])
        let verdict = rights.judge(.rollout(.report(reports)), functions: known)
        #expect(verdict == .pass(.rollout(.report([reports[0]]))))
    }

    @Test("a version that names another tenant in `callers` is withheld, with its activation")
    func callers() {
        let known: Rollout = functions([("old", "globex"), ("old", "acme"), ("old", nil)])
        let digests: [ArtifactDigest] = [1, 2, 3].map { RolloutStory.digest($0) }
        let offered = rights.outgoing(.rollout(.have(known.notices)), functions: known)
        #expect(offered == .rollout(.have(known.notices.filter { $0.digest != digests[0] })))
        let want: CacheMessage = .rollout(.want(digests[0], offset: 0))
        #expect(rights.judge(want, functions: known) == .ignore)
        let all: [Register] = digests.map {
            register(.function(Activation(name: "old", digest: $0, previous: nil)))
        }
        let sent: [Int?] = all.map {
            var settings: SiteSettings = SiteSettings(startedNanos: 0)
            return settings.set([$0], having: known, at: 1)?.count
        }
        #expect(sent == [0, 1, 1])
        // The activation has overtaken its artifact.
        for (at, isKept) in [false, true].enumerated() {
            var settings: SiteSettings = SiteSettings(startedNanos: 0)
            #expect(settings.set([all[at]], at: 1) == [all[at].name])
            #expect(settings.set([all[at]], having: known, at: 2) == (isKept ? [] : nil))
        }
    }

    @Test("a new function and its reports wait until its artifact has shown its owner")
    func unknownOwner() {
        let digest: ArtifactDigest = RolloutStory.digest(1)
        let new = register(.function(Activation(name: "new", digest: digest, previous: nil)))
        let reports = [TrialReport(name: "new", generation: 1, digest: digest)]
        let early = rights.outgoing(.rollout(.report(reports)), functions: functions())
        #expect(early == .rollout(.report([])))
        for (owner, count) in [("globex", 0), ("acme", 1), (nil, 1)] as [(String?, Int)] {
            var settings: SiteSettings = SiteSettings(startedNanos: 0)
            _ = settings.lease(requestedAt: 1)
            let known: Rollout = functions([("new", owner)])
            let sent = [functions(), functions(), known].map {
                settings.set([new], having: $0, at: 2)?.count
            }
            #expect(sent == [0, 0, count])
            let told = rights.outgoing(.rollout(.report(reports)), functions: known)
            #expect(told == .rollout(.report(Array(reports.prefix(count)))))
        }
    }

    @Test("a node's report keeps only versions that exist, and a site has few absent nodes")
    func inventedFunctions() {
        var claimed: NodeReport = sender
        claimed.loaded = Set(1_000..<2_000)
        for name in ["greet", "invented"] {
            let version = RunningVersion(generation: 1, digest: RolloutStory.digest(1))
            claimed.functions[name] = FunctionReport(version)
        }
        let notice: PeerNotice = .fleet(FleetUpdate(.own, claimed))
        let known: Rollout = functions([("greet", nil)])
        let verdict = rights.judge(notice, from: sender, functions: known) { _ in nil }
        var kept: NodeReport?
        if case .pass(.fleet(let update)) = verdict { kept = update.report }
        #expect(kept?.functions.keys.sorted() == ["greet"])
        #expect(kept?.loaded.count == Limits.siteEarlyVersionsCount)
        var fleet: Fleet = Fleet()
        for number in 1...1_000 as ClosedRange<UInt64> {
            let id: NodeID = NodeID(raw: 7 << 32 | number)
            let one = NodeReport(node: id, name: "e", region: "", zone: "z", isCache: true)
            fleet.received(FleetUpdate(.lost, one), over: 1, now: .distantPast)
        }
        #expect(fleet.entries.count == Limits.siteLinksCount)
    }

    @Test("invented nodes fill a bounded table, in which a member's vote still fits")
    func inventedNodes() {
        var reports: TrialReports = TrialReports()
        reports.begin("greet", 1)
        var report = TrialReport(name: "greet", generation: 1, digest: RolloutStory.digest(1))
        report.isBroken = true
        for node in 100..<5_000 as Range<UInt64> {
            reports.fold(report, byCache: NodeID(raw: node))
        }
        reports.told([report], by: NodeID(raw: 1))
        let kept: [NodeID] = reports.of("greet", report.digest).map(\.node)
        #expect(kept.count == 2 * Limits.reportingNodesCount + 1 && kept.first == NodeID(raw: 1))
    }

    @Test("repeated writes start a bounded number of reads, which end with the connection")
    func repeatedWrites() {
        var holder: Holder = Holder()
        var effects: [HolderEffect] = []
        let now: Instant = Instant(bootNanos: 1_000_000_000, wallMillis: 1_700_000_000_000)
        let link: CacheLink = CacheLink(raw: 1)
        let person: Person = Person(tenant: acme, recipient: Recipient(high: 0, low: 1))
        let key: MarkKey = MarkKey(person: person, scope: .tenant, reason: .unsubscribe)
        let write: HandedWrite = HandedWrite(
            stamp: RequestStamp(id: person.recipient, body: 1, meaning: nil),
            drafts: [.stated(key, source: .api)]
        )
        holder.step(.linkedSite(link, [], onlyAcme), now: now, into: &effects)
        for number in 1...UInt64(Limits.readingsCount + 10) {
            holder.step(.received(link, .write(write, isAgain: true)), now: now, into: &effects)
            holder.step(.wrote(number, .refused(.busy)), now: now, into: &effects)
        }
        var reads: [UInt64] = []
        for case .read(let number, _) in effects { reads.append(number) }
        #expect(reads.count == Limits.readingsCount)
        #expect(reads.filter { holder.awaitsReading($0) } == reads)
        holder.step(.unlinked(link), now: now, into: &effects)
        #expect(reads.filter { holder.awaitsReading($0) } == [])
    }

    @Test("waiting writes are bounded for each key, take turns, and end with a revocation")
    func waitingWrites() {
        var queue: SiteWriteQueue<Int> = SiteWriteQueue()
        let bytes: Int = Limits.siteWaitingBytes / 4
        let added: [Int] = [10, 11, 12, 13, 14, 20, 21].filter {
            queue.add($0, bytes: bytes, of: UInt32($0 / 10))
        }
        #expect(added == [10, 11, 12, 13, 20, 21])
        let first: [Int?] = (0..<3).map { _ in queue.next() }
        queue.keep(keys: [2])
        let rest: [Int?] = (0..<2).map { _ in queue.next() }
        #expect(first == [10, 20, 11] && rest == [21, nil] && queue.isEmpty)
    }

    @Test("a site's findings do not displace a member's warning")
    func findings() throws {
        let warning = HealthFinding(.warning, "disk_space", node: "n1", "full", next: "")
        var report: HealthReport = HealthReport()
        report.findings = (0..<60).map {
            HealthFinding(.bad, "site", node: "tokyo/e\($0)", "invented", next: "")
        }
        report.findings.append(warning)
        var bytes: [UInt8] = []
        report.encode(into: &bytes)
        var cursor: ByteCursor = ByteCursor()
        let received: HealthReport = try HealthReport(bytes.span, at: &cursor)
        #expect(received.findings.count == Limits.findingsCount)
        #expect(received.findings.contains(warning))
    }

    @Test("a site's function log loses its control characters, and keeps other letters")
    func log() {
        func notice(_ text: String) -> PeerNotice {
            let failure = FunctionLogEntry.Failure(
                cause: "trap",
                detail: text,
                places: [1],
                firstMillis: 1
            )
            let entry = FunctionLogEntry(
                digest: "ab",
                atMillis: 1,
                number: 1,
                text: text,
                failure: failure
            )
            return .log(number: 1, [entry])
        }
        let verdict = rights.judge(
            notice("é\u{1B}[2J\n\u{9B}\u{202E}東"),
            from: sender,
            functions: functions()
        ) { _ in nil }
        #expect(verdict == .pass(notice("é [2J   東")))
    }
}
