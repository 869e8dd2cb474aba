// One node with the real `Rollout` and a worker thread with the real `RuleFreshness`, under seeded
// deploys, removals, stalls and restarts.
//
// The worker must never allow mail under a rule that was replaced more than the staleness bound
// ago. On a healthy node, which gets settings, leases and artifacts within a few ticks, an update
// must postpone nothing.

import Suppression
import Testing

@testable import Cluster

private let tick: UInt64 = 1_000
private let bound: UInt64 = 12 * tick

private struct RuleWorld {
    /// What the node loop sends to the worker, in order.
    private enum Delivery {
        case setting(Int)
        case lease(UInt64)
        case running(RunningVersion)
    }

    private let isHealthy: Bool
    /// Only versions are late, and every rule governs all mail, so an outdated one shows soon.
    private let isSlowToLoad: Bool
    private let bug: RuleFreshness.Bug?
    private var dice: Dice
    private var now: UInt64 = 100 * tick
    /// The activations by generation, each with the time at which it became durable.
    private var history: [(activation: Activation, nanos: UInt64)] = []
    private var node: Rollout
    private var shown = 0
    private var loaded = 0
    /// How likely each of the node's five activities is to happen in a tick, in thousandths.
    private var chances = [1_000, 1_000, 1_000, 1_000, 1_000]
    private var mailbox: [Delivery] = []
    /// The newest version, while the worker's mailbox has no room for it.
    private var unposted: RunningVersion?
    private var worker: RuleFreshness
    private var seen = 0
    private var lease = Lease.void
    private var running: RunningVersion?

    init(seed: UInt64, bug: RuleFreshness.Bug?) {
        isHealthy = seed % 4 == 0
        isSlowToLoad = seed % 2 == 1
        self.bug = bug
        dice = Dice(seed: seed)
        node = Rollout(own: NodeID(raw: 9), voters: VoterSet(generation: 1, slots: []))
        worker = RuleFreshness(boundNanos: bound)
        worker.bug = bug
        history = [(Activation(name: "check", digest: nil, previous: nil), 0)]
    }

    private func classes(_ generation: UInt64?) -> RuleClasses? {
        generation.flatMap { history[Int($0)].activation.ruleClasses }
    }

    /// Returns the first broken promise.
    mutating func run() -> String? {
        for _ in 0..<150 {
            now += tick
            if !isHealthy, dice.thousandths(80) {
                chances = chances.map { _ in dice.one(of: [0, 200, 1_000, 1_000]) }
                if isSlowToLoad {
                    chances = [1_000, dice.one(of: [0, 1_000]), 1_000, 1_000, 150]
                }
            }
            if dice.thousandths(120) { deploy() }
            if !isHealthy, dice.thousandths(20) { restart() }
            work()
            if let problem = judge() { return problem }
        }
        return nil
    }

    private mutating func deploy() {
        // Overlapping deploys share one grace period, so a healthy node gets them one by one.
        if isHealthy, now < history[history.count - 1].nanos + 5 * tick { return }
        let isRemoval = !isSlowToLoad && dice.thousandths(150)
        let digest = ArtifactDigest(Array(repeating: UInt8(history.count), count: 32))
        var activation = Activation(name: "check", digest: isRemoval ? nil : digest, previous: nil)
        activation.ruleClasses = isRemoval ? nil : dice.one(of: [.all, .marketing, .transactional])
        if isSlowToLoad { activation.ruleClasses = .all }
        history.append((activation, now))
    }

    private mutating func restart() {
        worker = RuleFreshness(boundNanos: bound)
        worker.bug = bug
        (mailbox, unposted, lease, seen) = ([], nil, .void, shown)
        running = node.runs("check")
        compare()
    }

    private mutating func step(_ event: RolloutEvent) {
        var effects: [RolloutEffect] = []
        node.step(event, now: Instant(bootNanos: now, wallMillis: 0), into: &effects)
        for case .activate(_, let version) in effects { unposted = version }
    }

    private mutating func work() {
        if dice.thousandths(chances[0]), shown < history.count - 1 {
            shown = history.count - 1
            mailbox.append(.setting(shown))
            step(.registered(history[shown].activation, generation: UInt64(shown)))
        }
        if dice.thousandths(chances[1]), loaded < shown {
            loaded += 1
            if let digest = history[loaded].activation.digest {
                let notice = ArtifactNotice(
                    digest: digest,
                    name: "check",
                    bytes: 1,
                    publishedMillis: UInt64(loaded),
                    state: .preparing
                )
                step(.kept(notice))
                step(.prepared(digest, failure: nil))
            }
        }
        // A lease proves that the node shows every setting that was durable at its time.
        if dice.thousandths(chances[2]), shown == history.count - 1 {
            step(.vouched(asOfNanos: now))
            mailbox.append(.lease(now))
        }
        if dice.thousandths(chances[4]), let version = unposted.take() {
            mailbox.append(.running(version))
        }
        guard dice.thousandths(chances[3]) else { return }
        for delivery in mailbox {
            switch delivery {
            case .setting(let generation): seen = generation
            case .running(let version): running = version
            case .lease(let nanos):
                lease = Lease(asOfNanos: nanos, generation: 1)
                worker.vouched(lease)
                continue
            }
            compare()
        }
        mailbox = []
    }

    private mutating func compare() {
        worker.compare(
            history[seen].activation,
            generation: UInt64(seen),
            running: running,
            classes: classes(running?.generation) ?? .all,
            now: now
        )
    }

    private func judge() -> String? {
        guard lease.permitsAllow(now: now, boundNanos: bound) else { return nil }
        let recent = history.indices.filter {
            $0 == history.count - 1 || now <= history[$0 + 1].nanos + bound
        }.map(UInt64.init)
        for mail in [StreamClass.marketing, .transactional] {
            guard worker.overdue(now: now)["check"]?.governs(mail) == true else {
                let isRight = recent.contains {
                    $0 == running?.generation || classes($0)?.governs(mail) != true
                }
                if isRight { continue }
                return "mail is allowed under an outdated rule"
            }
            // Before its first lease, a worker has no grace period.
            if isHealthy, history[1].nanos > 101 * tick { return "an update postpones mail" }
            if running?.generation == UInt64(seen) { return "a current rule postpones mail" }
            if classes(UInt64(seen))?.governs(mail) != true { return "other mail is postponed" }
        }
        return nil
    }
}

@Suite struct RuleFreshnessTests {
    private func firstProblem(_ bug: RuleFreshness.Bug?) -> String? {
        for seed in 0..<400 as Range<UInt64> {
            var world = RuleWorld(seed: seed, bug: bug)
            if let problem = world.run() { return "seed \(seed): \(problem)" }
        }
        return nil
    }

    @Test("no seed allows mail under an outdated rule, or postpones it without need")
    func design() { #expect(firstProblem(nil) == nil) }

    @Test("a node that returns to its installed module has a new grace period for the next deploy")
    func installedModule() {
        let (module, next) = (
            ArtifactDigest(Array(repeating: 1, count: 32)),
            ArtifactDigest(Array(repeating: 2, count: 32))
        )
        var worker = RuleFreshness(boundNanos: bound)
        let running = RunningVersion(generation: 1, digest: module)
        let removal = Activation(name: "check", digest: nil, previous: nil)
        worker.compare(removal, generation: 1, running: running, classes: .all, now: 0)
        worker.vouched(Lease(asOfNanos: 9 * bound, generation: 1))
        let deploy = Activation(name: "check", digest: next, previous: nil)
        worker.compare(deploy, generation: 2, running: running, classes: .all, now: 9 * bound)
        #expect(worker.overdue(now: 10 * bound).isEmpty)
    }

    @Test("a rule that is left out is found", arguments: RuleFreshness.Bug.allCases)
    func found(_ bug: RuleFreshness.Bug) { #expect(firstProblem(bug) != nil) }
}
