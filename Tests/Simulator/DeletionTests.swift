// Random histories in which admins delete, restore and erase items at different nodes.
//
// The product's `Deletions` decides each request, and `Register.wins` each merge. Messages are
// delayed, duplicated and reordered, and a lease brings only what was acknowledged. The promises
// are stated about requests, not about registers. These histories share no random numbers with
// other simulations.

import Suppression
import Testing

@testable import Cluster

/// One cluster, from its first request until every message has arrived.
private struct DeletionHistory {
    private typealias Disk = [[UInt8]: Register]

    private enum Kind { case add, delete, deletePermanently, revoke, other }

    private struct Operation {
        let kind: Kind
        let item: TenantItem?
        let time: Int
        let registers: [Register]
        /// Its node knew the item, so an addition promises that the item exists afterwards.
        var knewItem: Bool = true
        var hadLease: Bool = false
        var holders: [Set<Int>]
        /// The client waits until then; later copies are never acknowledged.
        let deadline: Int
        var acknowledged: Int = .max
    }

    private static let tenant: TenantID = TenantID(raw: 7)
    private static let items: [Setting] = [
        .tenant(tenant, name: "acme", sealedPepper: []),
        .topic(tenant, StreamID(raw: 1), TopicID(raw: 2), name: "news"),
    ]
    private static let key: Setting = .key(tenant, name: "k", hash: [], scopes: .all)

    private var dice: Dice
    private let bug: Deletions.Bug?
    private let activeLimit: Int
    private var disks: [Disk]
    private var operations: [Operation] = []
    private var messages: [(operation: Int, register: Int, node: Int)] = []
    private var time: Int = 0
    private var fault: String?

    init(seed: UInt64, bug: Deletions.Bug?) {
        var dice: Dice = Dice(seed: seed)
        activeLimit = dice.one(of: [1, 2, Cluster.Limits.deletionsCount])
        disks = Array(repeating: [:], count: dice.one(of: [3, 3, 5]))
        self.dice = dice
        self.bug = bug
    }

    /// The first promise that the history breaks.
    mutating func violation() -> String? {
        let own: Setting = dice.one(of: Self.items)
        for turn in 0..<12 {
            time += 1
            let node: Int = dice.below(disks.count)
            switch dice.below(24) {
            case 0: request(.erase, of: Self.items[0], at: node)
            case 1: write([(Self.key, final: true)], .revoke, nil, at: node)
            case 2: write([(Self.key, final: false)], .other, nil, at: node)
            // Stored data may hold a permanent deletion without an erasure.
            case 3 where turn < 4:
                write([(own, final: true)], .deletePermanently, .init(createdBy: own), at: node)
            case 3..<12: request(.delete(id: dice.bits()), of: own, at: node)
            default: request(.add, of: own, at: node)
            }
            for _ in 0..<dice.one(of: [0, 2, 12]) { deliver() }
        }
        // What no majority has acknowledged can be lost with its node.
        checkPromises(on: durable, "after the loss of unacknowledged writes")
        while !messages.isEmpty { deliver() }
        for disk in disks { checkPromises(on: disk, "after every message") }
        return fault ?? (disks.allSatisfy { $0 == disks[0] } ? nil : "the nodes differ")
    }

    private var durable: Disk {
        let all: [Register] = operations.filter { $0.acknowledged < .max }.flatMap(\.registers)
        return Disk(all.map { ($0.name, $0) }) { $1.wins(over: $0) ? $1 : $0 }
    }

    private func deletions(on disk: Disk) -> Deletions {
        var deletions: Deletions = Deletions()
        (deletions.bug, deletions.activeLimit) = (bug, activeLimit)
        for register in disk.values {
            if let setting = register.setting { deletions.learn(setting, final: register.final) }
        }
        return deletions
    }

    private mutating func request(
        _ request: Deletions.Request,
        of own: Setting,
        at node: Int,
        hasLease: Bool = false
    ) {
        let knewItem: Bool = disks[node][own.registerName] != nil
        let known: Deletions = deletions(on: disks[node])
        switch known.step(request, of: own, isCurrent: hasLease) {
        case .refuse: return
        case .waitForLease:
            disks[node].merge(durable) { $1.wins(over: $0) ? $1 : $0 }
            self.request(request, of: own, at: node, hasLease: true)
        case .write(let settings):
            let deletion: Kind = request == .erase ? .deletePermanently : .delete
            write(settings, request == .add ? .add : deletion, TenantItem(createdBy: own), at: node)
            operations[operations.count - 1].knewItem = knewItem
            operations[operations.count - 1].hadLease = hasLease
        }
    }

    private mutating func write(
        _ settings: [(Setting, final: Bool)],
        _ kind: Kind,
        _ item: TenantItem?,
        at node: Int
    ) {
        let registers: [Register] = settings.map { setting, final in
            Register(
                name: setting.registerName,
                generation: (disks[node][setting.registerName]?.generation ?? 0) + 1,
                final: final,
                value: setting.value,
                author: [],
                signature: []
            )
        }
        operations.append(
            Operation(
                kind: kind,
                item: item,
                time: time,
                registers: registers,
                holders: registers.map { _ in [] },
                deadline: time + dice.one(of: [-1, 1, 1, 3])
            )
        )
        for index in registers.indices {
            store(operations.count - 1, index, at: node)
            for peer in disks.indices where peer != node {
                messages.append((operations.count - 1, index, peer))
            }
        }
    }

    private mutating func deliver() {
        guard !messages.isEmpty else { return }
        // Mostly a recent message, so that some old ones are very late.
        let reach: Int = dice.thousandths(800) ? min(4, messages.count) : messages.count
        let place: Int = messages.count - 1 - dice.below(reach)
        let message = dice.thousandths(150) ? messages[place] : messages.remove(at: place)
        store(message.operation, message.register, at: message.node)
    }

    private mutating func store(_ number: Int, _ index: Int, at node: Int) {
        let register: Register = operations[number].registers[index]
        disks[node].merge([register.name: register]) { $1.wins(over: $0) ? $1 : $0 }
        operations[number].holders[index].insert(node)
        let majority: Int = disks.count / 2 + 1
        let operation: Operation = operations[number]
        if time <= operation.deadline, operation.holders.allSatisfy({ $0.count >= majority }) {
            operations[number].acknowledged = min(operation.acknowledged, time)
        }
        // At every moment, and also with only a part of the request.
        for one in operations where one.holders.contains(where: { $0.contains(node) }) {
            if one.kind == .revoke, disks[node][Self.key.registerName]?.final != true {
                fault = fault ?? "a revoked key works again"
            }
            if one.kind == .deletePermanently, let item = one.item,
                deletions(on: disks[node]).state(of: item) != .permanentlyDeleted
            {
                fault = fault ?? "a permanent deletion did not last"
            }
        }
    }

    private mutating func checkPromises(on disk: Disk, _ when: String) {
        let known: Deletions = deletions(on: disk)
        for one in operations where one.acknowledged < .max {
            guard let item = one.item else { continue }
            let same: [Operation] = operations.filter { $0.item == item }
            let isPresent: Bool = known.state(of: item) == .present
            if one.kind == .add {
                let mayBeDeleted: Bool = same.contains {
                    $0.kind == .deletePermanently
                        || $0.kind == .delete && $0.acknowledged >= one.time
                }
                guard one.knewItem, !isPresent, !mayBeDeleted else { continue }
                fault = fault ?? "an acknowledged restoration is missing \(when)"
            } else if isPresent {
                // Beyond the limit, a repeat can lose against a restoration that was still running.
                let repeatsCount: Int = same.count { $0.kind == .delete && $0.time < one.time }
                let isBeyond: Bool = one.hadLease && repeatsCount >= activeLimit
                let mayBeRestored: Bool = same.contains {
                    $0.kind == .add
                        && ($0.time > one.time || isBeyond && $0.acknowledged >= one.time)
                }
                if !mayBeRestored { fault = fault ?? "an acknowledged deletion is missing \(when)" }
            }
        }
    }
}

@Suite struct DeletionTests {
    private func firstViolation(_ bug: Deletions.Bug?, seeds: UInt64) -> String? {
        for seed in 0..<seeds {
            var history: DeletionHistory = DeletionHistory(seed: seed, bug: bug)
            if let violation = history.violation() { return "seed \(seed): \(violation)" }
        }
        return nil
    }

    @Test("nodes converge, acknowledged requests hold, and what was final stays final")
    func converges() { #expect(firstViolation(nil, seeds: 600) == nil) }

    @Test("each seeded bug is found", arguments: Deletions.Bug.allCases)
    func seeded(bug: Deletions.Bug) { #expect(firstViolation(bug, seeds: 2_000) != nil) }
}
