// A site in a thief's hands: what its key permits goes through an upstream node into a real store.
//
//     "site"       messages and notices, each behind its length (u16), under a key for tenant 5
//
// What must hold: nothing ends the node or its store; every stored change can be read back, only
// adds suppressions or texts, and belongs to tenant 5; members can read every relayed report.

import Foundation
import Suppression
import Synchronization

@testable import Cluster
@testable import Storage

enum FuzzSite {
    private static let tenant: TenantID = TenantID(raw: 5)
    private static let link: CacheLink = CacheLink(raw: 1)
    private static let now: Instant = Instant(
        bootNanos: 100_000_000_000,
        wallMillis: 1_800_000_000_000
    )
    private static let rights: SiteRights = SiteRights(
        SiteKey(name: "tokyo", id: 7, tenants: SiteTenants([tenant]), sealed: [])
    ) { TenantID(raw: $0 == "acme" ? 5 : 6) }

    /// The records that the earlier writes of an input have created.
    private struct LoggedRecords: RecordSource {
        let effects: [Effect]

        func renewSnapshot() {}
        func mayHaveRecord(_ key: MarkKey) -> Bool { true }
        func recentImport(at key: MarkKey) -> RecentImport { .absent }

        func records(of person: Person) -> RecipientRecords? {
            var marks: [MarkKey: Mark] = [:]
            for case .persist(_, let change) in effects {
                for n in 0..<change.markCount where change.markKey(n).person == person {
                    marks[change.markKey(n), default: Mark()].merge(change.mark(n))
                }
            }
            let records: [KeyedMark] = marks.map { KeyedMark(key: $0, mark: $1) }
            return RecipientRecords(records, of: person, nowSeconds: now.wallMillis / 1_000)
        }
    }

    static func finding(_ bytes: [UInt8]) -> String? {
        var permitted: [CacheMessage] = []
        for part in FuzzPeer.parts(of: bytes) {
            if let notice: PeerNotice = try? PeerNotice(decoding: part.span) {
                if let finding: String = relay(notice) { return finding }
            } else if let message: CacheMessage = try? CacheMessage(decoding: part.span),
                case .pass(let passed) = rights.judge(message, functions: functions(for: message))
            {
                permitted.append(passed)
            }
        }
        let changes: [Change] = write(permitted)
        for change in changes {
            var encoded: [UInt8] = []
            change.encode(into: &encoded)
            guard encoded.count <= 65_536, (try? Change(decoding: encoded.span)) != nil else {
                return "a change cannot be read back"
            }
            switch change.body {
            case .suppress, .list, .refs: break
            default: return "a site does more than suppress"
            }
            if (0..<change.markCount).contains(where: { change.markKey($0).person.tenant != tenant }
            ) {
                return "a site writes for another tenant"
            }
        }
        return changes.isEmpty ? nil : store(changes)
    }

    private static let noFunctions: Rollout =
        Rollout(own: NodeID(raw: 1), voters: FuzzPeer.voters)

    /// The functions of a node that has every version that the message reports on.
    private static func functions(for message: CacheMessage) -> Rollout {
        var all: Rollout = noFunctions
        guard case .rollout(.report(let reports)) = message else { return all }
        for one in reports {
            all.artifacts[one.digest] = ArtifactNotice(
                digest: one.digest,
                name: one.name,
                bytes: 1,
                publishedMillis: 1,
                state: .ready
            )
        }
        return all
    }

    private static func relay(_ notice: PeerNotice) -> String? {
        let sender: NodeReport = NodeReport(
            node: NodeID(raw: 7 << 32 | 1),
            name: "e1",
            region: "",
            zone: "z",
            isCache: true
        )
        guard
            case .pass(let passed) = rights.judge(
                notice,
                from: sender,
                functions: noFunctions,
                installed: ["check"],
                owner: { _ in tenant }
            )
        else { return nil }
        if case .fleet(let update) = passed, update.report.node != sender.node {
            return "a site reports as another node"
        }
        let encoded: [UInt8] = passed.encoded
        return (try? PeerNotice(decoding: encoded.span)) == nil ? "an unreadable report" : nil
    }

    /// The changes that a single voter logs for these messages.
    private static func write(_ messages: [CacheMessage]) -> [Change] {
        var bounds: CacheBounds = CacheBounds()
        bounds.interestLinesCount = 16
        var holder: Holder = Holder(bounds: bounds)
        var asked: [HolderEffect] = []
        holder.step(.linkedSite(link, [], rights.key.tenants), now: now, into: &asked)
        for message in messages { holder.step(.received(link, message), now: now, into: &asked) }
        let alone: VoterSet = VoterSet(generation: 1, slots: [FuzzPeer.voters.slots[0]])
        var core: Core = Core(
            Boot(own: FuzzPeer.origin(1), voters: alone, held: HeldSet(), nextLocalSequence: 1)
        )
        var effects: [Effect] = []
        for case .write(let number, let write, _) in asked {
            var planner: WritePlanner = WritePlanner(
                LoggedRecords(effects: effects),
                nowSeconds: now.wallMillis / 1_000
            )
            guard planner.hasRoom(forSite: write.drafts, core: core, isKnown: { _, _ in false })
            else { continue }
            let standing: [Standing] =
                planner.plan(write.drafts, offersUndo: write.offersUndo, core: core).standing
            let request: WriteRequest = WriteRequest(
                ticket: Ticket(raw: number),
                drafts: write.drafts,
                policy: .strict,
                stamp: write.stamp,
                standing: standing,
                actor: write.actor,
                label: write.label
            )
            core.step(.requested(request), now: now, into: &effects)
        }
        core.step(.ticked, now: now, into: &effects)
        var changes: [Change] = []
        for case .persist(_, let change) in effects { changes.append(change) }
        guard !changes.isEmpty else { return [] }
        core.step(.committed(through: UInt64(changes.count)), now: now, into: &effects)
        for effect in effects { holder.step(.did(effect), now: now, into: &asked) }
        return changes
    }

    /// Commits the changes to a new store, and waits until its checkpoint has applied them.
    private static func store(_ changes: [Change]) -> String? {
        let hasMemory: Bool = FileManager.default.isWritableFile(atPath: "/dev/shm")
        let path: String = (hasMemory ? "/dev/shm" : "/tmp") + "/quell-fuzz-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        var options: StoreOptions = StoreOptions()
        (options.lingerMillis, options.filterLines) = (0, 1_024)
        (options.segmentBytes, options.logMapBytes) = (1 << 21, 1 << 24)
        options.stateMapBytes = 1 << 28
        let last: UInt64 = UInt64(changes.count)
        let ended: DispatchSemaphore = DispatchSemaphore(value: 0)
        let failure: Mutex<String?> = Mutex(nil)
        do {
            let store: Store = try Store.open(directory: path, options: options) { event in
                switch event {
                case .checkpointed(let through, _, _, _) where through >= last: ended.signal()
                case .failed, .refused, .checkpointRefused, .damaged:
                    failure.withLock { $0 = "the store reports \(event)" }
                    ended.signal()
                default: break
                }
            }.store
            defer { _ = store.close(deadlineMillis: 10_000) }
            store.adopt(SketchKey(k0: 1, k1: 2))
            guard store.append(LogBatch(firstSequence: 1, changes: changes)) else { return nil }
            store.requestCheckpoint()
            guard ended.wait(timeout: .now() + 300) == .success else { return "no checkpoint" }
        } catch { return "the store does not open: \(error)" }
        return failure.withLock { $0 }
    }
}
