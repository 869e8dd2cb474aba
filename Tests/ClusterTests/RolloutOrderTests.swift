// Nodes join a cluster that serves a function. The deployer's key, the activation, connections,
// messages and the ends of preparations reach them in an order that a seed chooses.

import Suppression
import Testing

@testable import Cluster

private enum Arrival {
    case key(Int)
    case activation(Int)
    case link(Int, Int)
}

/// Plays one seed without ticks, so that the retry after 30 s cannot help.
private func join(seed: UInt64) -> RolloutStory {
    var chance: SplitMix = SplitMix(seed: seed)
    var story: RolloutStory = RolloutStory(5)
    for (a, b) in [(1, 2), (1, 3), (2, 3)] { story.link(a, b) }
    story.publish(7, at: 1)
    story.ask(7, at: 1)
    story.preparesAtOnce = false
    var arrivals: [Arrival] = []
    for site in 4...5 {
        story.sites[site - 1].hasKey = false
        arrivals += [.key(site), .activation(site)]
        for other in 1..<site { arrivals.append(.link(site, other)) }
    }
    while !(arrivals.isEmpty && story.mail.isEmpty && story.preparations.isEmpty) {
        let choice: Int = chance.below(8)
        if choice == 0, !arrivals.isEmpty {
            story.take(arrivals.remove(at: chance.below(arrivals.count)))
        } else if choice == 1, !story.preparations.isEmpty {
            let (site, digest, hadKey) = story.preparations.removeFirst()
            story.step(site, .prepared(digest, failure: hadKey ? nil : "unknown key"))
        } else if !story.mail.isEmpty {
            story.deliverNext()
        }
    }
    story.lease()
    return story
}

extension RolloutStory {
    /// As on a node, a new key or activation is followed by `trusted`.
    fileprivate mutating func take(_ arrival: Arrival) {
        switch arrival {
        case .key(let site):
            sites[site - 1].hasKey = true
            step(site, .trusted)
        case .activation(let site):
            show(site)
            step(site, .trusted)
        case .link(let site, let other):
            links.insert([other, site])
            step(site, .linked(NodeID(raw: UInt64(other))))
            step(other, .linked(NodeID(raw: UInt64(site))))
        }
    }
}

@Suite struct RolloutOrderTests {
    @Test("every node serves the active version, in whatever order things arrive")
    func everyOrder() {
        for seed in 0..<200 as Range<UInt64> {
            let served: [[String]] = join(seed: seed).sites.map(\.activated)
            #expect(served.allSatisfy { $0 == ["greet 7 g1"] }, "seed \(seed)")
        }
    }
}
