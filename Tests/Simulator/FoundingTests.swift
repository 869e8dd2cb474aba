// Random histories in which the first voter of a cluster loses its disk, or its whole machine.
//
// The product's `Founding` decides each start. Files and peer connections are modeled, and peers
// dial as rarely as real ones may. These histories share no random numbers with other simulations.

import Testing

@testable import Cluster

/// One cluster, from its first start through several losses.
private struct FoundingHistory {
    private struct Peer {
        let isNamedVoter: Bool
        let isCache: Bool
        var hasCluster: Bool = false
        /// When it connects after the founder's start; nil while it is down or cut off.
        var dialNanos: UInt64?
    }

    private enum Outcome { case founded, joined, refused, waiting }

    private var dice: Dice
    private let bug: Founding.Bug?
    private let votersCount: Int
    private var files: Founding.Evidence = Founding.Evidence()
    private var peers: [Peer]

    init(seed: UInt64, bug: Founding.Bug?) {
        var dice: Dice = Dice(seed: seed)
        let count: Int = dice.one(of: [1, 1, 3, 5])
        self.dice = dice
        self.bug = bug
        votersCount = count
        peers = (1..<count).map { _ in Peer(isNamedVoter: true, isCache: false, dialNanos: 0) }
    }

    /// The first promise that the history breaks.
    mutating func violation() -> String? {
        let usesPermit: Bool = dice.thousandths(500)
        let isWritable: Bool = dice.thousandths(600)
        files.isAuthorized = true
        files.hasUnusedKeys = isWritable && dice.thousandths(500)
        guard start() == .founded else { return "the first start created no cluster" }
        files.hasUnusedKeys = false
        files.isAuthorized = !(usesPermit && isWritable)
        for _ in 0..<dice.below(4) {
            peers.append(Peer(isNamedVoter: false, isCache: dice.thousandths(300)))
        }
        for _ in 0..<4 {
            // A new machine gets the configuration and the keys, but no marker.
            files.hasMarker = isWritable && dice.thousandths(600)
            for index in peers.indices {
                peers[index].hasCluster = dice.thousandths(600)
                let delay: UInt64 = dice.within(0...8_000) * millisecond
                peers[index].dialNanos = dice.thousandths(700) ? delay : nil
            }
            let outcome: Outcome = start()
            let callers: [Peer] = peers.filter { $0.hasCluster && $0.dialNanos != nil }
            let voterSurvives: Bool = peers.contains { $0.isNamedVoter && $0.hasCluster }
            if outcome == .founded {
                // Without any of these, no node can tell the loss from a first start.
                let isKnown: Bool = !files.permitsFounding || !callers.isEmpty || voterSurvives
                return isKnown ? "a second cluster was created" : nil
            }
            if outcome != .joined, callers.contains(where: { !$0.isCache }) {
                return "the node did not join a peer that dialed it"
            }
            if outcome == .waiting, votersCount == 1 { return "the node hangs without a message" }
        }
        return nil
    }

    private mutating func start() -> Outcome {
        var founding: Founding = Founding(files, votersCount: votersCount, acceptsPeers: true)
        founding.bug = bug
        var copyTicks: Int = dice.below(20)
        for tick in UInt64(0)..<60 {
            let now: UInt64 = tick * 500 * millisecond
            let connected: [Peer] = peers.filter { ($0.dialNanos ?? UInt64.max) <= now }
            var seen: Founding.Peers = Founding.Peers()
            seen.hasMetCluster = connected.contains { $0.hasCluster }
            seen.canJoin = connected.contains { $0.hasCluster && !$0.isCache }
            seen.emptyVotersCount = connected.count { $0.isNamedVoter && !$0.hasCluster }
            switch founding.step(seen, listenedNanos: now) {
            case .found: return .founded
            case .refuse: return .refused
            case .wait: if seen.canJoin { copyTicks -= 1 }
            }
            if copyTicks < 0 { return .joined }
        }
        return .waiting
    }
}

@Suite struct FoundingTests {
    private func firstViolation(_ bug: Founding.Bug?) -> String? {
        for seed in UInt64(0)..<2_000 {
            var history: FoundingHistory = FoundingHistory(seed: seed, bug: bug)
            if let violation = history.violation() { return "seed \(seed): \(violation)" }
        }
        return nil
    }

    @Test("a cluster is founded once, and its founder joins it again")
    func foundedOnce() { #expect(firstViolation(nil) == nil) }

    @Test("each seeded bug is found", arguments: Founding.Bug.allCases)
    func seeded(bug: Founding.Bug) { #expect(firstViolation(bug) != nil) }
}
