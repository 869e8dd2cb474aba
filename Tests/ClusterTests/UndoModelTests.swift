// One node, one key, and everything that can happen between a click and its undo, in every order.
//
// The Core itself is walked, not a copy of its rules: it is a value, so each step goes on from
// where the one before ended. Beside it stand the marks that its checks see, and those of its
// peers, who have every write from the moment when it is minted. What must hold is said in `World`.

import Suppression
import Testing

@testable import Cluster

private let me = Origin(node: NodeID(raw: 1), epoch: Epoch(raw: 10))
private let peer = Origin(node: NodeID(raw: 2), epoch: Epoch(raw: 10))
private let key = MarkKey(
    person: Person(tenant: TenantID(raw: 5), recipient: Recipient(high: 1, low: 2)),
    scope: .tenant,
    reason: .unsubscribe
)
private let now = Instant(bootNanos: 1_000_000, wallMillis: 1_700_000_000_000)

/// What may happen next.
private enum Step: CaseIterable {
    /// The page's button, a stop for good by another door, a list, and a stop for a while.
    case click, api, list, pause
    /// The log takes all that is on its way, or refuses it; a peer gives that back.
    case committed, refused, returned
    /// The person of the newest page that offers it takes the click back.
    case undo
    /// A consent that names all that is shown.
    case consent
    /// The feed appends the record again, as it was before its latest change.
    case repeated
}

/// The node, what it shows, and what its peers have.
private struct World {
    var core: Core
    var shown = Mark()
    var shownBefore = Mark()
    var hasRefused = false
    var everywhere = Mark()
    /// Own stops, with the second in which each ends.
    var stops: [(dot: Dot, end: UInt64)] = []
    var offered: [Dot] = []
    var waiting: [Change] = []
    var lost: [Change] = []
    var last: UInt64 = 0
    var wrong: String?

    init(_ bugs: [SeededBugs.Bug]) {
        let slots = [me, peer, Origin(node: NodeID(raw: 3), epoch: me.epoch)].enumerated().map {
            VoterSlot(name: "n\($0)", node: $1.node, lowestEpoch: me.epoch, zone: "z\($0)")
        }
        let voters = VoterSet(generation: 1, slots: slots)
        var boot = Boot(own: me, voters: voters, held: HeldSet(), nextLocalSequence: 1)
        boot.bugs = SeededBugs(bugs)
        core = Core(boot)
        take(.linked(Peer(origin: peer, name: "n2", zone: "z1", holds: .all)))
    }

    private mutating func take(_ event: Event) {
        var effects: [Effect] = []
        core.step(event, now: now, into: &effects)
        carryOut(effects)
    }

    private mutating func carryOut(_ effects: [Effect]) {
        for effect in effects {
            switch effect {
            case .persist(let sequence, let change):
                waiting.append(change)
                last = sequence
                if change.dot.origin == me { everywhere.merge(change.mark(0)) }
            case .show(_, let change):
                shownBefore = shown
                shown.merge(change.mark(0))
            default: break
            }
        }
    }

    private mutating func request(_ draft: Draft) {
        let seconds = now.wallMillis / 1_000
        let standing = Standing(mark: shown, isStopped: shown.isSuppressed(atSeconds: seconds))
        let isOffered = core.undoable([draft], [standing]) == [0]
        let count = waiting.count
        take(
            .requested(
                WriteRequest(
                    ticket: Ticket(raw: last + 1),
                    drafts: [draft],
                    policy: .available,
                    standing: [standing]
                )
            )
        )
        guard waiting.count > count, let stop = waiting[count].mark(0).suppressions.first else {
            return
        }
        let end = End.of(stop)
        for old in stops where !everywhere.covers(old.dot) && old.end > end {
            wrong = "a stop ends sooner than one before it"
        }
        let isAlone = !hasRefused && stops.allSatisfy { shown.covers($0.dot) }
        stops.append((stop.dot, end))
        if isOffered, stop.source == .page { offered.append(stop.dot) }
        if !isOffered, isAlone, stop.source == .page {
            wrong = "the only click cannot be taken back"
        }
        if isAlone, draft.mayEnd, end == End.never { wrong = "the only pause never ends" }
    }

    /// Does a step; false where it means nothing now.
    mutating func go(_ step: Step) -> Bool {
        switch step {
        case .click: request(.stated(key, source: .page))
        case .api: request(.stated(key, source: .api))
        case .pause: request(.stated(key, source: .page, expiresSeconds: 1_800_000_000))
        case .list:
            let list = SuppressionList(
                tenant: key.person.tenant,
                scope: key.scope,
                reason: key.reason,
                source: .imported,
                recipients: [key.person.recipient]
            )
            request(.list(list, Resolution()))
        case .committed:
            guard !waiting.isEmpty else { return false }
            waiting = []
            take(.committed(through: last))
        case .refused:
            guard !waiting.isEmpty else { return false }
            hasRefused = true
            lost += waiting.filter { $0.dot.origin == me }
            let first = last - UInt64(waiting.count) + 1
            waiting = []
            take(.refused(first: first, last: last))
        case .returned:
            guard !lost.isEmpty else { return false }
            let changes = lost
            lost = []
            take(.received(from: peer.node, .changes(changes)))
        case .undo:
            guard let dot = offered.popLast() else { return false }
            let before = stops.filter { $0.dot != dot && !everywhere.covers($0.dot) }
            request(.consent(key, covers: [dot], evidence: []))
            if before.contains(where: { everywhere.covers($0.dot) }) {
                wrong = "an undo takes back another stop"
            }
        case .consent:
            let dots = shown.suppressions.map(\.dot)
            guard !dots.isEmpty else { return false }
            request(.consent(key, covers: dots, evidence: []))
        case .repeated:
            guard let dot = shownBefore.suppressions.first?.dot else { return false }
            var effects: [Effect] = []
            _ = core.repeatMark(key, shownBefore, for: dot, into: &effects)
            carryOut(effects)
        }
        return true
    }
}

/// The first way to something wrong, of the shortest, within so many steps.
private struct UndoWalk {
    var way: [Step] = []
    var why = ""
    var worldsCount = 0

    private let choices: [Step]

    init(_ bugs: [SeededBugs.Bug], depth: Int, without left: [Step] = []) {
        choices = Step.allCases.filter { !left.contains($0) }
        for steps in 1...depth where way.isEmpty { go(from: World(bugs), [], steps) }
    }

    private mutating func go(from world: World, _ steps: [Step], _ left: Int) {
        for step in choices where way.isEmpty {
            var next = world
            guard next.go(step) else { continue }
            if left > 1 {
                go(from: next, steps + [step], left - 1)
            } else {
                worldsCount += 1
                if let wrong = next.wrong { (way, why) = (steps + [step], wrong) }
            }
        }
    }
}

@Suite struct UndoModelTests {
    @Test("in no order of six steps does an undo lift another stop, or a pause end one")
    func holds() {
        let began = ContinuousClock.now
        let walk = UndoWalk([], depth: 6)
        #expect(walk.way.isEmpty, "\(walk.why): \(walk.way)")
        print("undo model: \(walk.worldsCount) worlds, \(ContinuousClock.now - began)")
    }

    @Test(
        "each rule is needed: without it there is a short way to the harm",
        arguments: [
            (.undoCoversOlder, 4), (.undoForgetsRefused, 5), (.pauseEndsStop, 2),
        ] as [(SeededBugs.Bug, Int)]
    )
    func needed(bug: SeededBugs.Bug, steps: Int) {
        // A pause would show what was refused sooner than an undo does.
        let isOfUndo = bug == .undoForgetsRefused
        let walk = UndoWalk([bug], depth: steps, without: isOfUndo ? [.pause] : [])
        #expect(walk.way.count == steps)
        print("\(bug.rawValue): \(walk.way.map { "\($0)" }): \(walk.why)")
    }

    @Test("a click has nothing to take back behind what stops as much for good, and only there")
    func standing() {
        let person = key.person
        func written(_ stream: UInt32, _ topic: UInt32, _ reason: Reason) -> MarkKey {
            let scope = Scope(stream: StreamID(raw: stream), topic: TopicID(raw: topic))
            return MarkKey(person: person, scope: scope, reason: reason)
        }
        func isStopped(_ new: MarkKey, behind old: MarkKey, until end: UInt64 = 0) -> Bool {
            let dot = Dot(origin: peer, sequence: 1)
            let time = HybridTime(raw: 1)
            let stop = SuppressingDot(dot: dot, time: time, source: .api, expiresSeconds: end)
            let records = [KeyedMark(key: old, mark: Mark(stop))]
            let known = RecipientRecords(records, of: person, nowSeconds: 1_000)
            let standing = Standing(before: new, in: known)
            #expect(standing.mark == (old == new ? Mark(stop) : Mark()))
            return standing.isStopped
        }
        let topic = written(1, 2, .unsubscribe)
        let asMuch = [
            topic, written(1, 0, .imported), written(0, 0, .unsubscribe), written(1, 2, .manual),
        ]
        for old in asMuch {
            #expect(isStopped(topic, behind: old))
            #expect(isStopped(topic, behind: old, until: 2_000) == (old == topic))
            #expect(!isStopped(topic, behind: old, until: 10))
        }
        #expect(!isStopped(topic, behind: written(1, 3, .unsubscribe)))
        #expect(!isStopped(topic, behind: written(2, 0, .unsubscribe)))
        #expect(!isStopped(written(1, 0, .unsubscribe), behind: topic))
        #expect(!isStopped(written(0, 0, .unsubscribe), behind: written(1, 0, .unsubscribe)))
        #expect(!isStopped(written(1, 2, .manual), behind: topic))
        #expect(isStopped(written(1, 2, .manual), behind: written(1, 0, .hardBounce)))
        let damaged = [KeyedMark(key: topic, mark: nil)]
        let known = RecipientRecords(damaged, of: person, nowSeconds: 1_000)
        #expect(Standing(before: topic, in: known) == .unknown)
    }
}
