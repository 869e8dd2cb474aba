// Stories of versions that are banned, and of rollbacks in a row.

import Suppression
import Testing

@testable import Cluster

@Suite("Rollout: what never serves again, and how far back a rollback goes")
struct RolloutBanTests {
    /// Versions 1 to `count` have served one after the other.
    private func served(_ count: UInt8, _ name: String = "greet") -> RolloutStory {
        var story = RolloutStory.linked(3)
        for n in 1...count {
            story.publish(n, name, at: 1)
            story.ask(n, name, at: 1)
            story.lease()
        }
        return story
    }

    private func digest(_ n: UInt8) -> ArtifactDigest { RolloutStory.digest(n) }

    // MARK: rollbacks

    @Test("the second rollback goes further back, and never to what the first one left")
    func further() {
        var story = served(3)
        story.request(.goBack(digest(2)), at: 2)
        story.lease()
        #expect(story.registers["greet"]?.activation.before == [digest(1)])
        story.request(.goBack(digest(1)), at: 2)
        story.lease()
        #expect(story.registers["greet"]?.activation.before == [])
        for site in story.sites {
            #expect(site.activated.suffix(2) == ["greet 2 g4", "greet 1 g5"])
        }
        // The next deploy begins a list that has the version which served, and not those left.
        story.ask(3, at: 1)
        #expect(story.registers["greet"]?.activation.before == [digest(1)])
    }

    @Test("a version that serves again is not behind itself; five are remembered")
    func chain() {
        var story = served(7)
        #expect(story.registers["greet"]?.activation.before == [6, 5, 4, 3, 2].map(digest))
        story.ask(5, at: 1)
        #expect(story.registers["greet"]?.activation.before == [7, 6, 4, 3, 2].map(digest))
        story.request(RolloutStory.trial(.canary, 7), at: 1)
        story.request(.endTrial, at: 1)
        #expect(story.registers["greet"]?.activation.before == [7, 6, 4, 3, 2].map(digest))
    }

    @Test("versions that never serve push out neither the way back nor what a rollback left")
    func neverServed() {
        var story = served(3)
        for n in 4...8 as ClosedRange<UInt8> { story.publish(n, at: 1) }
        story.request(.goBack(digest(1)), at: 2)
        story.lease()
        story.request(.goBack(digest(3)), at: 3)
        story.lease()
        for site in story.sites {
            #expect(site.activated.suffix(2) == ["greet 1 g4", "greet 3 g5"])
        }
        #expect(story.state(4, at: 1) == nil)
        #expect(story.registers["greet"]?.activation.before == [digest(1)])
    }

    // MARK: bans

    @Test("a banned version ends at once, without a lease, and the one before it serves")
    func banned() {
        var story = served(3)
        story.isolate(3)
        story.step(3, .banned([digest(3), digest(2)]))
        #expect(story.sites[2].activated.last == "greet 1 g3")
        #expect(story.state(3, at: 3) == nil)
        #expect(story.sites[2].files[digest(3)] == nil)
    }

    @Test("in place of a banned version serves one that some node still has")
    func successor() throws {
        var story = served(5)
        for n in [4, 3] as [UInt8] {
            story.request(.goBack(digest(n)), at: 1)
            story.lease()
        }
        let now = try #require(story.registers["greet"]?.activation)
        #expect(now.digest == digest(3) && now.before == [digest(2), digest(1)])
        #expect(story.state(2, at: 1) == nil, "only the newest three are kept")
        #expect(story.sites[0].machine.ending(digest(3), in: now).digest == nil)
        // Another node has the oldest still, from where it can be fetched.
        story.step(1, .received(NodeID(raw: 3), .have([RolloutStory.notice(1)])))
        let next = story.sites[0].machine.ending(digest(3), in: now)
        #expect(next.digest == digest(1) && next.before == [])
        #expect(story.sites[0].machine.ending(digest(9), in: now).digest == digest(3))
    }

    @Test("it is not fetched again, nor kept when somebody sends it")
    func notFetched() {
        var story = served(2)
        story.step(3, .banned([digest(2)]))
        story.pass(6_000)
        #expect(story.state(2, at: 3) == nil)
        story.publish(2, at: 3)
        #expect(story.state(2, at: 3) == nil)
        story.ask(2, at: 3)
        #expect(story.sites[2].refusals == [.notReady])
    }

    @Test("no register brings it back: neither a rollback of an earlier release nor voters")
    func register() {
        var story = served(3)
        for site in 1...3 { story.step(site, .banned([digest(2)])) }
        // What serves breaks; the version before it is banned, so they go to the one before that.
        story.breaks(3, at: 1, 2, generation: 3)
        story.lease()
        #expect(story.registers["greet"]?.activation.digest == digest(1))
        let back = Activation(name: "greet", digest: digest(2), previous: digest(3))
        for site in 1...3 { story.step(site, .registered(back, generation: 9)) }
        story.lease()
        for site in story.sites { #expect(site.activated.last == "greet 3 g9") }
    }

    @Test("the built-in serves where nothing else is left; what has none is gone")
    func nothingLeft() {
        for name in ["check", "greet"] {
            var story = served(1, name)
            story.step(1, .banned([digest(1)]))
            #expect(story.sites[0].activated.last == "\(name) built-in g1")
        }
    }

    @Test("where the version before is not ready yet, nobody serves the banned one meanwhile")
    func withheld() {
        var story = served(2)
        story.step(3, .prepared(digest(1), failure: "no memory"))
        story.step(3, .banned([digest(2)]))
        #expect(story.sites[2].lacks == ["greet"])
        #expect(story.sites[2].machine.runs("greet") == nil)
        story.step(3, .prepared(digest(1), failure: nil))
        #expect(story.sites[2].activated.last == "greet 1 g2")
    }

    @Test("a canary that is banned answers nobody from that moment on")
    func canary() {
        var story = served(1)
        story.publish(2, at: 1)
        story.request(RolloutStory.trial(.canary, 2), at: 1)
        story.lease()
        story.step(2, .banned([digest(2)]))
        #expect(story.sites[1].activated.last == "greet 1 g2")
    }

    // MARK: bytes

    @Test("registers read back, and an earlier release reads as far as it knows")
    func bytes() throws {
        let older = [digest(3), digest(4)]
        let whole = Activation(name: "greet", digest: digest(1), previous: digest(2), older: older)
        let plain = Activation(name: "greet", digest: digest(1), previous: digest(2))
        let value = Setting.function(whole).value
        #expect(value.starts(with: Setting.function(plain).value + [0, 0]))
        for setting in [Setting.function(whole), .ban(digest(7), name: "greet")] {
            let register = Register(
                name: setting.registerName,
                generation: 1,
                final: true,
                value: setting.value,
                author: [],
                signature: []
            )
            #expect(try Setting(register) == setting)
        }
    }
}
