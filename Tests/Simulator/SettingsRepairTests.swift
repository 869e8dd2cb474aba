// Random histories in which nodes miss writes of settings, and start with old or missing settings.
//
// The product's `SettingsRepair` and `Signatories` run on every node, and messages travel as bytes.
// Replication and disks are modeled. These histories share no random numbers with others.

import Suppression
import Testing

@testable import Cluster

private let founder: [UInt8] = [UInt8](repeating: 1, count: 32)
private let signature: [UInt8] = [UInt8](repeating: 2, count: 64)

private func signed(_ setting: Setting, _ generation: Int, isForged: Bool = false) -> Register {
    Register(
        name: setting.registerName,
        generation: UInt64(generation),
        final: generation % 7 == 0,
        value: setting.value,
        author: founder,
        signature: isForged ? founder + founder : signature
    )
}

private let purgedTenant: TenantID = TenantID(raw: 6)
private let order: Register = PurgeOrders.order(for: purgedTenant)

private func apiKey(_ number: Int) -> Setting {
    let tenant: TenantID = number % 4 == 1 ? purgedTenant : TenantID(raw: 5)
    return .key(tenant, name: "k\(number)", hash: [UInt8(number)], scopes: .all)
}

private struct SettingsHistory {
    private struct Replica {
        var repair: SettingsRepair = SettingsRepair(isDamaged: false)
        var settings: Signatories = Signatories()
        var held: HeldSet = HeldSet()
        /// The settings of the writes in `held`.
        var written: [Register] = []
        /// Repair has asked it to store a setting of a tenant that it knows to be purged.
        var hasStoredPurged: Bool = false

        func isPurged(_ name: [UInt8]) -> Bool {
            settings.purged.purgedOwner(ofSetting: name) != nil
        }

        var hasPurgedSetting: Bool {
            hasStoredPurged || settings.believed.keys.contains(where: isPurged)
        }

        mutating func apply(_ register: Register) {
            settings.keep(register)
            repair.changed(settings.takeChanged())
        }
    }

    private var dice: Dice
    private let bug: SettingsRepair.Bug?
    /// The last one has a forged setting, and takes part only as a peer.
    private var nodes: [Replica] = Array(repeating: Replica(), count: 5)
    private var writes: [Register] = []
    private var now: UInt64 = 0

    init(seed: UInt64, bug: SettingsRepair.Bug?) {
        dice = Dice(seed: seed)
        self.bug = bug
        for at in nodes.indices { nodes[at].repair.bug = bug }
    }

    /// The first promise that the history breaks.
    mutating func violation(purges: Bool) throws -> String? {
        write(signed(.clusterSecret(sealed: [1]), 1), odds: 1_000)
        nodes[4].apply(signed(apiKey(255), 1, isForged: true))
        let namesCount: Int = dice.one(of: [3, 3, 50])
        for name in 0..<namesCount { write(signed(apiKey(name), 1), odds: 1_000) }
        for round in 0..<15 {
            if purges, round == 5 { write(order, odds: 400) }
            write(signed(apiKey(dice.below(namesCount)), writes.count), odds: 700)
            if dice.thousandths(300) { damage(1 + dice.below(3)) }
            let asker: Int = dice.below(4)
            let peer: Int = (asker + 1 + dice.below(4)) % 5
            if let found = try compare(asker, peer, isDry: dice.thousandths(200), lossOdds: 20) {
                return found
            }
        }
        for at in 1...3 {
            if let found = try compare(at, 0, isDry: false, lossOdds: 0) { return found }
            if nodes[at].repair.isDamaged { return "a node stays damaged beside a healthy one" }
            if purges, nodes[at].settings.purged.isEmpty { return "a node lacks the order" }
        }
        return nil
    }

    /// The first node gets every write, and is never damaged.
    private mutating func write(_ register: Register, odds: Int) {
        writes.append(register)
        let origin: Origin = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 1))
        for at in nodes.indices {
            guard dice.thousandths(odds) || at == 0 else { continue }
            nodes[at].held.insert(Dot(origin: origin, sequence: UInt64(writes.count)))
            nodes[at].written.append(register)
            nodes[at].apply(register)
        }
    }

    private mutating func damage(_ at: Int) {
        nodes[at].repair = SettingsRepair(isDamaged: true)
        nodes[at].repair.bug = bug
        nodes[at].settings = Signatories()
        for register in nodes[at].written where dice.thousandths(700) { nodes[at].apply(register) }
    }

    private mutating func compare(
        _ asker: Int,
        _ peer: Int,
        isDry: Bool,
        lossOdds: Int
    ) throws -> String? {
        let before: [[[UInt8]: Register]] = nodes.map { $0.settings.believed }
        nodes[asker].repair.begin(with: NodeID(raw: UInt64(peer + 1)), isDry: isDry)
        var result: HistoryComparison?
        for _ in 0..<500 where result == nil {
            now += 1_000 * millisecond
            _ = try work(peer, with: asker, lossOdds: lossOdds)
            result = try work(asker, with: peer, lossOdds: lossOdds)
        }
        guard let report = result else { return "a comparison does not end" }
        let after: [[[UInt8]: Register]] = nodes.map { $0.settings.believed }
        if isDry, after != before { return "a dry run has changed settings" }
        if report.isEqual, after[asker] != after[peer] { return "unequal nodes are called equal" }
        if before[asker] == before[peer], report.differences > 0 { return "a false difference" }
        if after[asker].values.contains(where: { $0.signature != signature && $0 != order }) {
            return "a forged setting is in effect"
        }
        if nodes.contains(where: \.hasPurgedSetting) {
            return "a purged tenant's setting has returned"
        }
        let hasAll: Bool = nodes[asker].written.allSatisfy { written in
            after[asker][written.name].map { !written.wins(over: $0) }
                ?? nodes[asker].isPurged(written.name)
        }
        return hasAll || nodes[asker].repair.isDamaged ? nil : "a node trusts outdated settings"
    }

    private mutating func work(
        _ at: Int,
        with other: Int,
        lossOdds: Int
    ) throws -> HistoryComparison? {
        let (settings, held): (Signatories, HeldSet) = (nodes[at].settings, nodes[at].held)
        let steps = nodes[at].repair.work(
            settings,
            writes: (held, held),
            now: RunningTime(nanos: now)
        ) {
            $0.signature == signature
        }
        for step in steps {
            switch step {
            case .send(_, let message):
                var encoded: [UInt8] = []
                message.encode(into: &encoded)
                let bytes: [UInt8] = encoded
                let decoded: Message = try Message(decoding: bytes.span)
                guard !dice.thousandths(lossOdds), case .history(let number, let inner) = decoded
                else { continue }
                let from: NodeID = NodeID(raw: UInt64(at + 1))
                nodes[other].repair.received(inner, number: number, from: from)
            case .store(let ticket, let registers, let counts):
                let isFull: Bool = dice.thousandths(lossOdds)
                for register in registers where !isFull { nodes[at].apply(register) }
                if registers.contains(where: { nodes[at].isPurged($0.name) }) {
                    nodes[at].hasStoredPurged = true
                }
                nodes[at].repair.stored(ticket: ticket, isFull ? nil : counts)
            case .mended, .again: break
            case .report(let report): return report
            }
        }
        return nil
    }
}

@Suite struct SettingsRepairTests {
    private func firstViolation(_ bug: SettingsRepair.Bug?) throws -> String? {
        for seed in UInt64(0)..<100 {
            var history: SettingsHistory = SettingsHistory(seed: seed, bug: bug)
            guard let violation = try history.violation(purges: seed % 3 == 2) else { continue }
            return "seed \(seed): \(violation)"
        }
        return nil
    }

    @Test("repair makes settings equal, and a damaged node trusts only whole ones")
    func repaired() throws {
        let found: String? = try firstViolation(nil)
        #expect(found == nil)
    }

    @Test("each seeded bug is found", arguments: SettingsRepair.Bug.allCases)
    func seeded(bug: SettingsRepair.Bug) throws {
        let found: String? = try firstViolation(bug)
        #expect(found != nil)
    }
}
