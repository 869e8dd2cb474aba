// A cache node finds the nearest of the nodes that it was told of, and then stays with them.

import Cluster
import Suppression
import Testing

@testable import Node
@testable import NodeConfig

@Suite struct HolderChoiceTests {
    private let all = (0..<4).map { PeerAddress(host: "10.0.0.1", port: $0) }
    private let second: UInt64 = 1_000_000_000

    private func up(_ node: UInt64, isProving: Bool = true) -> HolderChoice.Reach {
        .connected(NodeID(raw: node), isProving: isProving)
    }

    @Test("a holder that is gone for a second is replaced by the next of the list, and waits")
    func holders() {
        var choice = HolderChoice(Array(all[..<3]))
        #expect(choice.replaced([.down, up(1)], now: second) == nil)
        #expect(choice.replaced([up(0), up(1)], now: 2 * second) == nil)
        #expect(choice.replaced([.down, up(1)], now: 3 * second) == nil, "it was back meanwhile")
        let change = choice.replaced([.down, up(1)], now: 4 * second)
        #expect(change?.old == all[0] && change?.next == all[2])
        #expect(choice.dialed == [all[2], all[1]])
        #expect(choice.replaced([.down, up(1)], now: 4 * second) == nil)
        #expect(choice.replaced([.down, up(1)], now: 5 * second)?.next == all[0])
    }

    @Test("a dial may finish its handshake, and the last connection needs no lease")
    func patience() {
        var choice = HolderChoice(all)
        for now in [0, 4 * second] {
            #expect(choice.replaced([up(0, isProving: false), .connecting], now: now) == nil)
        }
        let both = [up(0, isProving: false), up(1, isProving: false)]
        #expect(choice.replaced(both, now: 5 * second)?.old == all[0])
    }

    @Test("learned addresses fill in for `join`, but never for a node that `join` leads to")
    func learned() {
        var choice = HolderChoice([all[0]])
        choice.learn([NodeID(raw: 1): all[1]])
        #expect(choice.replaced([up(1)], now: 0) == nil)
        for now in [second, 9 * second] { #expect(choice.replaced([.down], now: now) == nil) }
        choice.learn([NodeID(raw: 1): all[1], NodeID(raw: 2): all[2]])
        let change = choice.replaced([up(1)], now: 10 * second)
        #expect(change?.old == nil && choice.dialed == [all[0], all[2]])
    }

    /// Lets every dialed node serve until the choice rests; returns the number of moves.
    @discardableResult
    private func settle(_ choice: inout HolderChoice, _ nodes: [Upstream], now: UInt64 = 0) -> Int {
        (0..<10).count { _ in
            for address in choice.dialed { choice.observe(nodes[address.port], at: address) }
            _ = choice.replaced(choice.dialed.map { up(UInt64($0.port)) }, now: now)
            return choice.improved(serving: 2, now: now) != nil
        }
    }

    private func voters(_ distances: [HolderDistance]) -> [Upstream] {
        distances.enumerated().map { Upstream(name: "n\($0)", distance: $1) }
    }

    /// The percentage of the lookups that each node gets from 200 identical cache nodes.
    private func shares(_ nodes: [Upstream]) -> [Int] {
        var halves = nodes.map { _ in 0 }
        let join = Array(all[..<nodes.count])
        let members = join.map { (NodeID(raw: UInt64($0.port)), $0) }
        for raw in 1...UInt64(200) {
            var choice = HolderChoice(join, own: NodeID(raw: raw))
            choice.learn(Dictionary(uniqueKeysWithValues: members))
            #expect(settle(&choice, nodes) <= 4)
            let asked = choice.preferred(among: choice.dialed)
            for address in asked { halves[address.port] += 2 / asked.count }
        }
        return halves.map { $0 / 4 }
    }

    @Test("wherever four nodes are, it ends with the nearest after a few moves")
    func nearest() {
        let kinds: [HolderDistance] = [.zone, .region, .far]
        for world in 0..<81 {
            let places = [1, 3, 9, 27].map { kinds[world / $0 % 3] }
            var choice = HolderChoice(all)
            let moves = settle(&choice, voters(places))
            let found = choice.dialed.map { places[$0.port] }.sorted()
            #expect(moves <= 4, "\(places)")
            #expect(found[0] == places.min(), "\(places)")
            #expect(found[1] <= max(places.sorted()[1], .region), "\(places)")
        }
    }

    @Test("the only holder that serves is never given up")
    func keepsOne() {
        var choice = HolderChoice(all)
        choice.observe(Upstream(name: "n0", distance: .far), at: all[0])
        #expect(choice.improved(serving: 1, now: 0) == nil)
    }

    @Test("a working connection stays open until its successor serves, or is needed again")
    func opensFirst() {
        var choice = HolderChoice(Array(all[..<3]))
        for (address, node) in zip(all, voters([.zone, .far])) { choice.observe(node, at: address) }
        #expect(choice.improved(serving: 2, now: 0)?.next == all[2])
        #expect(choice.retired(serving: 1, isConnected: true) == nil && choice.retiring == all[1])
        var failed = choice
        #expect(failed.replaced([up(0), .down], now: second)?.next == all[1])
        #expect(failed.retired(serving: 2, isConnected: true) == nil)
        #expect(choice.retired(serving: 2, isConnected: true) == all[1])
    }

    @Test("a move does not give up the only ready node")
    func keepsHealthyNode() {
        let nodes = voters([.zone, .far, .zone])
        var choice = HolderChoice(Array(all[..<3]))
        choice.unavailable = ["n0"]
        #expect(settle(&choice, nodes) == 0)
        for unavailable: Set<String> in [[], ["n1"], ["n0", "n1"]] {
            var moved = choice
            moved.unavailable = unavailable
            #expect(settle(&moved, nodes) == 1)
            #expect(moved.dialed == [all[0], all[2]])
        }
    }

    @Test("equally near nodes get equal shares", arguments: [HolderDistance.zone, .region, .far])
    func spreads(distance: HolderDistance) {
        let found = shares(voters([distance, distance, distance]))
        #expect(found.allSatisfy { (25...42).contains($0) }, "\(found)")
    }

    @Test("a second node of the zone is found at the end of the list")
    func neighbors() {
        #expect(shares(voters([.zone, .region, .region, .zone])) == [50, 0, 0, 50])
    }

    @Test("a replica that is listed first gets all lookups, unless a voter is nearer")
    func leadingReplica() {
        let replica = [Upstream(name: "r", distance: .region, isReplica: true)]
        #expect(shares(replica + voters([.region, .region, .region])) == [100, 0, 0, 0])
        #expect(shares(replica + voters([.region, .region, .zone])) == [0, 0, 0, 100])
    }

    @Test("among other regions, the round trip decides")
    func regions() {
        let nodes = [200, 90, 30].map { (millis: UInt64) in
            Upstream(name: "n", distance: .far, roundTripNanos: millis * 1_000_000)
        }
        #expect(shares(nodes) == [0, 0, 100])
    }

    @Test("a near node that failed is tried again once it is reported healthy, ever less often")
    func comesBack() {
        let nodes = voters([.zone, .region, .region])
        var choice = HolderChoice(Array(all[..<3]))
        #expect(settle(&choice, nodes) == 0)
        #expect(choice.replaced([.down, up(1)], now: 0) == nil)
        #expect(choice.replaced([.down, up(1)], now: second)?.old == all[0])
        #expect(settle(&choice, nodes, now: 10 * second) == 0)
        choice.unavailable = ["n0"]
        #expect(settle(&choice, nodes, now: 300 * second) == 0)
        var later = choice
        #expect(later.improved(serving: 2, now: 301 * second)?.next == all[0])
        choice.unavailable = []
        #expect(choice.improved(serving: 2, now: 300 * second)?.next == all[0])
        let states: [HolderChoice.Reach] = choice.dialed.map { $0 == all[0] ? .down : up(1) }
        #expect(choice.replaced(states, now: 301 * second)?.old == all[0])
        #expect(settle(&choice, nodes, now: 320 * second) == 0)
        #expect(choice.improved(serving: 2, now: 321 * second)?.next == all[0])
    }
}

private typealias Upstream = HolderChoice.Upstream

extension HolderChoice {
    fileprivate init(_ join: [PeerAddress]) { self.init(join, own: NodeID(raw: 9)) }
}
