// Which artifact a node fetches first, from which peer, and how fast on a line that checks share.

import Suppression
import Testing

@testable import Cluster

private let ms: UInt64 = 1_000_000

/// Sends 5 MB to each node over one line with a round trip of 80 ms.
///
/// Returns the longest round trip that a lookup would have had, and when the last node finished.
private func transfer(nodes: Int, megabits: UInt64, otherQueueMillis: UInt64 = 0)
    -> (worstMillis: UInt64, seconds: UInt64)
{
    var pacer = PiecePacer(boundNanos: 60_000 * ms)
    var requests = (1...nodes).map { (node: UInt64($0), at: UInt64(0), offset: 0) }
    var (free, worst): (UInt64, UInt64) = (0, 0)
    while !requests.isEmpty {
        let (node, at, offset) = requests.removeFirst()
        let bytes = pacer.nextBytes(
            of: offset..<5_000_000,
            for: NodeID(raw: node),
            roundTripNanos: 80 * ms,
            now: RunningTime(nanos: at)
        )
        free = max(free, at) + UInt64(bytes) * 8_000 / megabits
        let next = free + (80 + otherQueueMillis) * ms
        worst = max(worst, next - at)
        if offset + bytes < 5_000_000 { requests.append((node, next, offset + bytes)) }
    }
    return (worst / ms, free / ms / 1_000)
}

extension RolloutStory {
    /// The peers that node 3 is asking for a piece, each with the artifact's number.
    fileprivate var wants: [[Int]] {
        mail.compactMap {
            guard $0.from == 3, case .want(let digest, _) = $0.message else { return nil }
            return [$0.to, Int(digest.bytes[0])]
        }
    }

    /// The offsets of the pieces that node 3 is asking for.
    fileprivate var offsets: [Int] {
        mail.compactMap {
            guard $0.from == 3, case .want(_, let offset) = $0.message else { return nil }
            return Int(offset)
        }
    }

    /// Hands node 3 a piece of artifact 7.
    fileprivate mutating func piece(_ number: UInt32, by peer: UInt64, byte: UInt8 = 7) {
        let offset: UInt32 = number * Limits.pieceBytes
        let bytes = [UInt8](repeating: byte, count: Int(min(Limits.pieceBytes, 5_000_000 - offset)))
        let digest = RolloutStory.digest(7)
        step(
            3,
            .received(NodeID(raw: peer), .piece(digest, offset: offset, total: 5_000_000, bytes))
        )
    }

    /// Lets time pass for node 3, and delivers nothing.
    fileprivate mutating func wait(millis: UInt64) {
        for _ in 0..<millis / 100 {
            now += 100 * ms
            step(3, .ticked)
        }
    }

    fileprivate mutating func announce(_ numbers: UInt8..., by peer: UInt64) {
        let notices = numbers.map { RolloutStory.notice($0, bytes: 5_000_000) }
        step(3, .received(NodeID(raw: peer), .have(notices)))
    }
}

@Suite struct ArtifactFetchTests {
    @Test("a shared line stays full, and lookups pass", arguments: [(20, 20), (50, 20), (20, 5)])
    func thinLine(nodes: Int, megabits: Int) {
        let (worst, seconds) = transfer(nodes: nodes, megabits: UInt64(megabits))
        #expect(worst < 500)
        #expect(Int(seconds) <= nodes * 40 / megabits + 1)
    }

    @Test("a fast line carries whole pieces")
    func fastLine() { #expect(transfer(nodes: 20, megabits: 1_000).seconds <= 6) }

    @Test("a queue of other traffic does not make a rule overdue")
    func otherTraffic() {
        #expect(transfer(nodes: 2, megabits: 20, otherQueueMillis: 250).seconds <= 46)
    }

    @Test("a starting node turns to the active version, and expects it until it has failed")
    func activeFirst() {
        var story = RolloutStory.linked(3)
        story.announce(1, 2, by: 1)
        let (old, new) = (RolloutStory.digest(1), RolloutStory.digest(2))
        let activation = Activation(name: "greet", digest: new, previous: old)
        story.step(3, .registered(activation, generation: 2))
        #expect(story.wants == [[1, 1], [1, 2]])
        #expect(story.sites[2].machine.expectsActiveVersion)
        story.broken[new] = "it traps"
        story.step(3, .kept(RolloutStory.notice(2)))
        #expect(!story.sites[2].machine.expectsActiveVersion)
    }

    @Test("a cache node waits a limited time for its nearest source", arguments: [14, 15])
    func nearestSource(seconds: Int) {
        var story = RolloutStory.linked(3)
        story.sites[2].machine.sources.nearest = [NodeID(raw: 2)]
        story.sites[2].machine.sources.patienceNanos = 15_000 * ms
        story.announce(7, by: 1)
        story.now += UInt64(seconds) * 1_000 * ms
        story.step(3, .ticked)
        story.announce(7, by: 2)
        let expected: [[Int]] = seconds < 15 ? [[2, 7]] : [[1, 7], [2, 7]]
        #expect(story.wants == expected)
    }

    @Test("a starting cache node waits until it knows its nearest source")
    func undecided() {
        var story = RolloutStory.linked(3)
        story.sites[2].machine.sources.patienceNanos = 15_000 * ms
        story.announce(7, by: 1)
        story.announce(7, by: 2)
        story.sites[2].machine.sources.nearest = [NodeID(raw: 2)]
        story.wait(millis: 100)
        #expect(story.wants == [[2, 7]])
    }

    @Test(
        "a fetch continues at another peer, and starts again after a wrong digest",
        arguments: [7, 8]
    )
    func resumes(firstByte: Int) {
        var story = RolloutStory.linked(3)
        story.announce(7, by: 1)
        story.piece(0, by: 1, byte: UInt8(firstByte))
        story.cut(1, 3)
        story.wait(millis: 60_000)
        #expect(story.sites[2].machine.slowFetch?.receivedBytes == 65_536)
        story.mail = []
        story.announce(7, by: 2)
        #expect(story.wants == [[2, 7]] && story.offsets == [65_536])
        for number in 1...76 { story.piece(UInt32(number), by: 2) }
        story.mail = []
        story.wait(millis: 6_000)
        #expect((story.state(7, at: 3) == .ready) == (firstByte == 7))
        #expect(story.offsets.first == (firstByte == 7 ? nil : 0))
    }

    @Test("a late piece is used, and later pieces are requested only once")
    func slowPieces() {
        var story = RolloutStory.linked(3)
        story.announce(7, by: 1)
        story.announce(7, by: 2)
        story.wait(millis: 3_000)
        #expect(story.wants == [[1, 7], [2, 7]], "a frozen peer is left after two seconds")
        story.piece(0, by: 1)
        for number in 0...3 {
            story.wait(millis: 3_000)
            story.piece(UInt32(number), by: 2)
        }
        #expect(story.offsets == [0, 0, 1, 2, 3, 4].map { $0 * 65_536 })
    }

    @Test("a late piece that cannot be used still lengthens the wait")
    func twoPieces() {
        var story = RolloutStory.linked(3)
        let notice = RolloutStory.notice(7, bytes: 100_000)
        for peer in UInt64(1)...2 { story.step(3, .received(NodeID(raw: peer), .have([notice]))) }
        let bytes = [UInt8](repeating: 7, count: 65_536)
        for peer in UInt64(1)...2 {
            story.wait(millis: 3_000)
            let piece = RolloutMessage.piece(notice.digest, offset: 0, total: 100_000, bytes)
            story.step(3, .received(NodeID(raw: peer), piece))
        }
        #expect(story.offsets == [0, 0, 65_536])
    }

    @Test("the time lost at a frozen peer does not lengthen the wait")
    func frozenPeers() {
        var story = RolloutStory.linked(3)
        story.announce(7, by: 1)
        story.announce(7, by: 2)
        story.wait(millis: 2_100)
        story.piece(0, by: 2)
        story.wait(millis: 3_500)
        #expect(story.offsets == [0, 0, 65_536, 65_536])
    }

    @Test("a ban discards the bytes of a paused fetch")
    func banned() {
        var story = RolloutStory.linked(3)
        story.announce(7, by: 1)
        story.piece(0, by: 1)
        story.cut(1, 3)
        story.step(3, .banned([RolloutStory.digest(7)]))
        #expect(story.sites[2].machine.pausedFetches.isEmpty)
    }
}
