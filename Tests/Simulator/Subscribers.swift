// Recipients who change their preferences, and an operator who blocks a domain, in a `World`.
//
// The writes come from `RecipientRecords.steps` and `DomainRules.steps`, as in a node, and travel
// through the simulated cluster beside its usual load. `Wishes` judges the answers; it knows
// nothing of exceptions.

import Suppression

@testable import Cluster

/// The second tenant of a world, and its callers.
final class Subscribers {
    /// A request in progress: its steps start one after the other, on one life of one node.
    private struct Call {
        let shell: Shell
        let life: Int
        var steps: [[Draft]]
        var ticket: Ticket?
        /// Positions in `Wishes.duties`.
        var duties: [Int] = []
        /// The position in `Wishes.releases`.
        var release: Int?
        var offersUndo = false
    }

    /// What a caller was shown, and when.
    private typealias Version = (person: Person, seen: [SeenSuppression], nanos: UInt64)

    static let tenant = TenantID(raw: 77)
    static let stream = StreamID(raw: 1)
    static let topics: [TopicID] = [TopicID(raw: 1), TopicID(raw: 2)]
    static let people: [Person] = (1...3).map(person)
    /// An address of the blocked domain, the domain, and the literal address `*@domain`.
    static let (member, domain, literal) = (person(7), person(8), person(9))

    let world: World
    let bugs: SeededBugs
    var wishes = Wishes()
    /// The operator enables domain rules no sooner than this.
    private let enablingNanos: UInt64
    private var dice: Dice
    private var calls: [Call] = []
    private var versions: [Version] = []

    init(seed: UInt64, bug: SeededBugs.Bug?) {
        var swarm = Swarm(seed: seed)
        // Lost disks and damage have their own worlds; these have crashes, cuts and delays.
        let apart: [Fault] = [.wipe, .restore, .rollback, .siege, .damage, .standStill, .isolate]
        swarm.faults.removeAll(where: apart.contains)
        (swarm.commandMillis, swarm.damageMillis, swarm.stops) = (0, 0, nil)
        (swarm.corrupts, swarm.comparesOnly, swarm.holderFaults) = (false, false, [])
        (swarm.runMillis, swarm.writeMillis, swarm.checkMillis) = (4_000, 150, 100)
        swarm.bugs = bug.map { [$0] } ?? []
        world = World(seed: seed, swarm)
        world.acknowledgements = [:]
        bugs = SeededBugs(swarm.bugs)
        dice = Dice(seed: seed ^ 0x7072_6566)
        enablingNanos = dice.one(of: [0, 500, 3_000]) * millisecond
    }

    private static func person(_ number: Int) -> Person {
        Person(tenant: tenant, recipient: Recipient(high: 0x77, low: UInt64(number)))
    }

    /// Runs the world to its end and heals it; returns the first violation.
    func run() -> String? {
        while world.now < world.swarm.runMillis * millisecond, world.ledger.violation == nil {
            world.run(until: world.now + dice.within(1...30) * millisecond)
            continueCalls()
            let shell: Shell = dice.one(of: world.shells)
            if isRunning(shell) { act(at: shell) }
            checkAll(isHealed: false)
        }
        if world.ledger.violation == nil { world.heal() }
        if world.ledger.violation == nil { checkAll(isHealed: true) }
        return world.ledger.violation
    }

    /// Each node's state and the records in which it differs from the first, for a failure.
    var summary: String {
        let first: [MarkKey: Mark] = world.shells[0].disk.truth.marks
        return world.shells.map { shell -> String in
            guard let core = shell.core else { return "\(shell.name) is down" }
            let own: [MarkKey: Mark] = shell.disk.truth.marks
            let keys: [MarkKey] = Set(own.keys).union(first.keys).filter { own[$0] != first[$0] }
                .sorted()
            let records: [String] = keys.prefix(3).map {
                "\n  \($0): \(String(describing: own[$0])), not \(String(describing: first[$0]))"
            }
            return "\(shell.name): joining \(core.isJoining), damaged \(core.isDamaged), "
                + "waiting \(core.waitingCount), holds \(core.held.words)" + records.joined()
        }.joined(separator: "\n")
    }

    func isRunning(_ shell: Shell) -> Bool { shell.isUp && world.now >= shell.pausedUntil }

    private func act(at shell: Shell) {
        let person: Person = dice.one(of: Self.people)
        let wide: Scope = dice.one(of: [Scope(stream: Self.stream, topic: .any), .tenant])
        switch dice.below(20) {
        case 0:
            let reason: Reason = dice.thousandths(100) ? .complaint : .manual
            optOut(MarkKey(person: person, scope: wide, reason: reason), at: shell)
        case 1, 2: optOut(MarkKey(person: person, scope: wide, reason: .unsubscribe), at: shell)
        case 3...8:
            let seen = records(of: person, at: shell).seen(in: Self.stream, .marketing)
            versions = versions.suffix(2) + [(person, seen, world.now)]
        case 9...14: if !versions.isEmpty { put(dice.one(of: versions), at: shell) }
        case 15, 16: blockDomain(at: shell)
        default: break
        }
    }

    private func optOut(_ key: MarkKey, at shell: Shell) {
        let draft = Draft.stated(key, source: .page)
        let known: RecipientRecords = records(of: key.person, at: shell)
        let keys: [MarkKey] = Set(known.records.map(\.key) + [key]).sorted()
        var isOffered: Bool = shell.planPage(draft, reading: keys).isUndoOffered
        if bugs.has(.undoHonoursExceptions) {
            let isStopped: Bool = known.ruling(on: Self.query(key.person, Self.topics[0])).stops
                .contains { $0.key == key }
            let standing: Standing = Standing(mark: shell.ownMark(key), isStopped: isStopped)
            isOffered = shell.core?.undoable([draft], [standing]) == [0]
        }
        var call = Call(shell: shell, life: shell.life, steps: [[draft]])
        call.duties = [wishes.add(key, nanos: world.now)]
        call.offersUndo = key.reason == .unsubscribe && dice.thousandths(400) && isOffered
        start(call)
    }

    private func put(_ version: Version, at shell: Shell) {
        let callers: [PreferenceCaller] = [
            .messageLink, .manageLink, .key(lift: []), .key(lift: [.manual, .complaint]),
        ]
        let caller: PreferenceCaller = dice.one(of: callers)
        var change = PreferenceChange(stream: Self.stream, kind: .marketing, by: caller)
        change.bugs = bugs
        // A version that is full lacks some suppressions, and is never refused as stale.
        let isFull: Bool = dice.thousandths(300)
        change.seen = version.seen.filter { _ in !isFull || dice.thousandths(600) }
        if dice.thousandths(200) { change.wanted = [.any] }
        for topic in Self.topics {
            if dice.thousandths(500) {
                change.wanted.append(topic)
            } else if dice.thousandths(300) {
                change.unwanted.append(topic)
            }
        }
        let known: RecipientRecords = records(of: version.person, at: shell)
        guard isFull || !known.hasUnseenOptOut(for: change) else { return }
        var call = Call(shell: shell, life: shell.life, steps: known.steps(for: change, from: .api))
        for topic in change.unwanted {
            let scope = Scope(stream: Self.stream, topic: topic)
            let key = MarkKey(person: version.person, scope: scope, reason: .unsubscribe)
            call.duties.append(wishes.add(key, nanos: world.now))
        }
        call.release = wishes.releases.count
        wishes.releases.append(Release(change: change, readNanos: version.nanos))
        start(call)
    }

    private func blockDomain(at shell: Shell) {
        guard stage(in: shell.disk.truth.registers) == .on else {
            guard world.now >= enablingNanos else { return }
            let settings = DomainRules.steps(enabling: Self.tenant, bugs: bugs)
            let steps: [[Draft]] = settings.map { [.register(Self.register($0))] }
            return start(Call(shell: shell, life: shell.life, steps: steps))
        }
        let voters = world.shells.prefix(world.swarm.votersCount)
        if voters.count(where: { stage(in: $0.disk.truth.registers) > .off }) * 2 <= voters.count {
            world.ledger.fail("domain: a rule is accepted before a majority reads rules")
        }
        let person: Person = bugs.has(.domainIsLiteralAddress) ? Self.literal : Self.domain
        let key = MarkKey(person: person, scope: .tenant, reason: .legal)
        let draft = Draft.stated(key, source: .api)
        var call = Call(shell: shell, life: shell.life, steps: [[draft]])
        call.duties = [wishes.add(key, nanos: world.now)]
        start(call)
    }

    private static func register(_ setting: Setting) -> Register {
        Register(
            name: setting.registerName,
            generation: 1,
            final: false,
            value: setting.value,
            author: [1],
            signature: [2]
        )
    }

    func stage(in registers: [[UInt8]: Register]) -> DomainRules {
        [DomainRules.on, .reading].first {
            registers[Setting.domainRules(Self.tenant, $0).registerName] != nil
        } ?? .off
    }

    private func start(_ call: Call) {
        var call = call
        guard let drafts = call.steps.first else {
            wishes.bind(call.duties, nanos: world.now)
            if let release = call.release { wishes.releases[release].isDone = true }
            return
        }
        for case .consent(let key, let covers, _) in drafts {
            let own = [Dot(origin: call.shell.origin, sequence: .max)]
            world.ledger.consents(key, key.reason == .consent ? own : covers)
        }
        call.ticket = Ticket(raw: world.nextTicket)
        calls.append(call)
        world.request(call.shell, drafts, .strict)
    }

    private func continueCalls() {
        let open: [Call] = calls
        calls = []
        for var call in open where call.shell.isUp && call.shell.life == call.life {
            guard isRunning(call.shell), let ticket = call.ticket,
                let dots = world.acknowledgements?[ticket]
            else {
                calls.append(call)
                continue
            }
            let drafts: [Draft] = call.steps.removeFirst()
            for (nth, draft) in drafts.enumerated() {
                guard case .suppress(let key, _, _, _) = draft,
                    let at = call.duties.first(where: { wishes.duties[$0].key == key })
                else { continue }
                wishes.duties[at].dot = dots.dot(nth)
            }
            // Once any part of a change is durable, its opt-outs must be.
            wishes.bind(call.duties, nanos: world.now)
            if call.offersUndo { undo(call.duties[0], dots.dot(0), at: call.shell) }
            // A worker may fail between two steps.
            if call.steps.isEmpty || dice.thousandths(900) { start(call) }
        }
    }

    private func undo(_ duty: Int, _ dot: Dot, at shell: Shell) {
        wishes.duties[duty].isUndone = true
        let key: MarkKey = wishes.duties[duty].key
        world.ledger.undoes(key, dot)
        world.request(shell, [.consent(key, covers: [dot], evidence: [2])], .strict)
    }
}
