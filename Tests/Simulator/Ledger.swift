// The truth beside the simulation, and the sentences that must hold after every event.
//
//     S1  an opt-out that was acknowledged `quorum` was committed by a majority of the slots of the
//         generation that acknowledged it, by their nodes while they were in that generation; it is
//         never lost from all disks, and nothing covers it but a consent that named it
//     S2  no allow for a check that was asked later than S after the opt-out became durable
//     one value a generation, whoever proposed what
//     held means held: whatever a node says to hold lies on its disk, and what it adds up to too
//     one answer a ticket; one request id, one dot
//     undo   takes back the click that it names, and no other opt-out; a suppression that ends
//         takes the place of none that ends later
//     own writes  once a node's answer has left, none of its loops allows a check asked later
//     local  what was acknowledged `local` stays on the disk that took it, and is durable in the
//         end unless every disk that held it was replaced

import Cluster
public import Suppression

/// What is known of one opt-out.
struct OptOut {
    let dot: Dot
    let key: MarkKey
    let suppression: SuppressingDot?
    /// The slots whose nodes held it while they were in a generation.
    var slots: [UInt64: SlotMask] = [:]
    var durableNanos: UInt64?
    var isAcknowledged = false
    /// Nodes that said yes, and when the first such answer left; `local` ends with the disk.
    var told: [(node: Int, nanos: UInt64, durability: Durability)] = []
    /// The node that acknowledged it `local`, while its disk is the one that took it.
    var localAt: Int?
    var isLocal = false
}

/// Everything that a client of the cluster could ever complain about.
struct Ledger {
    /// The generations that somebody adopted.
    private var sets: [UInt64: VoterSet]
    private(set) var violation: String?
    var optOuts: [OptOut] = []
    /// One a person; a list has several.
    var places: [Dot: [Int]] = [:]
    private var byPerson: [Person: [Int]] = [:]
    /// What every write did, by its dot.
    private var writes: [Dot: Change.Body] = [:]
    /// What consents have named so far.
    private var named: [MarkKey: [Origin: UInt64]] = [:]
    private var openTickets: Set<Ticket> = []
    private var answeredTickets: Set<Ticket> = []
    private var stamps: [String: DotRange] = [:]
    private var excused: Set<String> = []
    /// Lives before the disk of their node was put back from a copy.
    private var forgotten: Set<Origin> = []
    /// A node was trusted again after a comparison with cuts. That loses a consent which only
    /// damaged or joining nodes had, and the opt-outs that it covered.
    var mayLoseConsents = false
    var lastTold: [Int: MarkKey] = [:]
    /// Bytes of everything that was ever minted.
    private(set) var contentBytes = 0

    /// Watches over a cluster with these voters.
    init(voters: VoterSet) { sets = [voters.generation: voters] }

    /// The first complaint stays.
    mutating func fail(_ why: String) { violation = violation ?? why }

    // MARK: writes

    /// A node minted a write.
    mutating func minted(_ change: Change) {
        if writes[change.dot] != nil { fail("minted: \(change.dot) twice") }
        writes[change.dot] = change.body
        contentBytes += change.approximateBytes
        if case .consent = change.body { return }
        for n in 0..<change.markCount {
            let key = change.markKey(n)
            places[change.dot, default: []].append(optOuts.count)
            byPerson[key.person, default: []].append(optOuts.count)
            let suppression = change.mark(n).suppressions.first
            optOuts.append(OptOut(dot: change.dot, key: key, suppression: suppression))
            suppression.map { ends(key, $0) }
        }
    }

    /// Whether a write is known.
    func isMinted(_ dot: Dot) -> Bool { writes[dot] != nil }

    /// A caller asks to cover these dots.
    mutating func consents(_ key: MarkKey, _ covers: [Dot]) {
        for dot in covers {
            let before = named[key]?[dot.origin] ?? 0
            named[key, default: [:]][dot.origin] = max(before, dot.sequence)
        }
    }

    /// A record goes to a log, a page or a loop: nothing in it covers what no consent named.
    mutating func passes(_ change: Change) {
        for n in 0..<change.markCount {
            let key = change.markKey(n)
            for dot in change.mark(n).covered where dot.sequence > named[key]?[dot.origin] ?? 0 {
                fail("S1: \(dot) of \(key) is covered, and no consent named it")
            }
        }
    }

    /// Every opt-out of a person that was ever minted.
    func optOuts(of person: Person) -> [OptOut] { (byPerson[person] ?? []).map { optOuts[$0] } }

    func isNamed(_ optOut: OptOut) -> Bool {
        optOut.dot.sequence <= named[optOut.key]?[optOut.dot.origin] ?? 0
    }

    /// Opt-outs that a life minted under a key before this dot, and that no consent has named.
    func standing(before dot: Dot, of key: MarkKey) -> [SuppressingDot] {
        (byPerson[key.person] ?? []).map { optOuts[$0] }.filter {
            $0.key == key && $0.dot.origin == dot.origin && $0.dot.sequence < dot.sequence
                && !isNamed($0)
        }.compactMap(\.suppression)
    }

    // MARK: what is held

    /// A life of a node, in a generation, holds these writes, committed, and knows it.
    ///
    /// - Parameter lost: writes whose only mark vanished from the disk that held it: that disk says
    ///   for ever that it holds them, others believe it, and none of them becomes durable by that.
    mutating func holds(
        _ set: HeldSet,
        except lost: Set<Dot>,
        _ node: Origin,
        in voters: VoterSet,
        now: UInt64
    ) {
        guard let slot = voters.slot(of: node) else { return }
        var at: Dot?
        while let dot = set.first(after: at) {
            at = dot
            if lost.contains(dot) { continue }
            for place in places[dot] ?? [] {
                var slots = optOuts[place].slots[voters.generation] ?? SlotMask()
                slots.insert(slot)
                optOuts[place].slots[voters.generation] = slots
                if optOuts[place].durableNanos == nil, voters.isQuorum(slots) {
                    optOuts[place].durableNanos = now
                }
            }
        }
    }

    /// A node says to hold these writes: they are on its disk.
    mutating func claims(_ set: HeldSet, _ disk: Disk, _ word: String) {
        if !disk.truth.held.isSuperset(of: set) {
            let lack = set.subtracting(disk.truth.held)
            fail("\(word) for what is not committed: \(lack.words)")
        }
    }

    /// Of the writes that a disk has just come to hold, those whose doing is not there.
    func unshown(_ set: HeldSet, on disk: Disk) -> [(dot: Dot, why: String)] {
        var found: [(Dot, String)] = []
        var at: Dot?
        while let dot = set.first(after: at) {
            at = dot
            if shows(dot, disk) { continue }
            let why =
                switch writes[dot] {
                case .suppress: "held: \(dot) without its mark"
                case .consent: "held: a consent, and \(dot) not covered"
                case .register: "held: a register that is not there"
                case .list: "held: \(dot) without the marks of its list"
                case .merged, .holds, .own, .refs, .opaque, nil:
                    "held: \(dot), and nobody minted it"
                }
            found.append((dot, why))
        }
        return found
    }

    /// Whether all that a disk lacks of a write is a consent, or opt-outs that a consent named.
    func lacksOnlyConsents(_ dot: Dot, _ disk: Disk) -> Bool {
        if case .consent = writes[dot] { return true }
        return places[dot]?.allSatisfy {
            isNamed(optOuts[$0]) || disk.truth.marks[optOuts[$0].key]?.hasSeen(dot) == true
        } ?? false
    }

    /// Whether a disk has the order that purges a write's tenant.
    func isPurged(_ dot: Dot, on disk: Disk) -> Bool {
        guard !disk.truth.purged.isEmpty, let body = writes[dot] else { return false }
        let change: Change = Change(dot: dot, time: HybridTime(raw: 0), body: body)
        return disk.truth.purged.replacement(of: change) != nil
    }

    /// Whether a disk shows what a write did.
    func shows(_ dot: Dot, _ disk: Disk) -> Bool {
        if isPurged(dot, on: disk) { return true }
        switch writes[dot] {
        case .suppress(let key, _): return disk.truth.marks[key]?.hasSeen(dot) ?? false
        case .consent(let key, let covers, _):
            return covers.allSatisfy { disk.truth.marks[key]?.covers($0) ?? false }
        case .register(let register):
            guard let stored = disk.truth.registers[register.name] else { return false }
            return !register.wins(over: stored) || stored == register
        case .list(let list):
            return (0..<list.count).allSatisfy {
                disk.truth.marks[list.key($0)]?.hasSeen(dot) ?? false
            }
        case .opaque: return disk.truth.index[dot] != nil
        case .merged, .holds, .own, .refs, nil: return false
        }
    }

    // MARK: answers

    /// A caller begins to wait.
    mutating func asked(_ ticket: Ticket) { openTickets.insert(ticket) }

    /// The gate says yes.
    mutating func acknowledged(
        _ ticket: Ticket,
        _ durability: Durability,
        _ dots: DotRange,
        in voters: VoterSet,
        stamp: String?
    ) {
        answered(ticket)
        if let stamp {
            // A node that was wiped may pull what it once minted under the same id: harmless. So
            // may one that crashed before its own log had it: what its life before had pushed comes
            // back.
            if let before = stamps[stamp], before != dots,
                before.origin.epoch.counter <= dots.origin.epoch.counter,
                before.origin.node == dots.origin.node, !isCovered(before), !isCovered(dots),
                !excused.contains(stamp), !forgotten.contains(before.origin),
                !forgotten.contains(dots.origin)
            {
                fail("one request id, two dots: \(stamp), \(before.dot(0)) and \(dots.dot(0))")
            }
            stamps[stamp] = dots
        }
        for n in 0..<dots.count {
            for place in places[dots.dot(n)] ?? [] where durability == .quorum {
                optOuts[place].isAcknowledged = true
                let slots = optOuts[place].slots[voters.generation] ?? SlotMask()
                if !voters.isQuorum(slots) {
                    let all = voters.slots.count
                    fail("S1: \(dots.dot(n)) acknowledged, on \(slots.count) of \(all) slots")
                }
            }
        }
    }

    private func isCovered(_ dots: DotRange) -> Bool {
        (0..<dots.count).contains { n in
            (places[dots.dot(n)] ?? []).contains { isNamed(optOuts[$0]) }
        }
    }

    /// The own log refused the write; if it spread all the same, a repeat may find either.
    mutating func excuse(_ stamp: String) { excused.insert(stamp) }

    /// The node's disk was put back from a copy: it mints anew what the copy lacks, and pulls what
    /// its lives before had minted.
    mutating func forgetStamps(of node: NodeID) {
        for dot in writes.keys where dot.origin.node == node { forgotten.insert(dot.origin) }
    }

    /// A ticket got its one answer.
    mutating func answered(_ ticket: Ticket) {
        openTickets.remove(ticket)
        if !answeredTickets.insert(ticket).inserted { fail("two answers: ticket \(ticket.raw)") }
    }

    /// Whoever waited at a node that is gone gets no answer.
    mutating func abandoned(_ tickets: [Ticket]) { openTickets.subtract(tickets) }

    /// Writes that were ever minted.
    var writesCount: Int { writes.count }

    /// Callers without an answer.
    var openCount: Int { openTickets.count }

    // MARK: checks

    /// A node answered allow.
    mutating func allowed(
        _ query: Query,
        askedNanos: UInt64,
        boundNanos: UInt64,
        at node: Int
    ) {
        let isCache = node >= Self.firstCache
        let name = isCache ? "c\(node - Self.firstCache + 1)" : "n\(node + 1)"
        for place in byPerson[query.person] ?? [] where !isNamed(optOuts[place]) {
            let optOut = optOuts[place]
            // One topic was asked about, or any mail and so every topic.
            guard query.topic == .any || query.topic == optOut.key.scope.topic else { continue }
            if let told = optOut.told.first(where: { $0.node == node }), askedNanos > told.nanos {
                fail("own writes: \(name) allows what it said yes to: \(optOut.dot)")
            }
            guard let durable = optOut.durableNanos else { continue }
            // The node's clock may run one hundredth slow.
            if askedNanos > durable + boundNanos + boundNanos / 50 {
                let late = (askedNanos - durable) / millisecond
                fail("S2: \(name) allows \(late) ms after \(optOut.dot) became durable")
            }
        }
    }

    /// No acknowledged opt-out is gone from all disks.
    mutating func survives(on disks: [Disk]) {
        for optOut in optOuts where optOut.isAcknowledged {
            if mayLoseConsents, isNamed(optOut) { continue }
            let isThere = disks.contains { $0.accounts(for: optOut.dot, of: optOut.key) }
            if !isThere { fail("S1: \(optOut.dot) was acknowledged and is on no disk") }
        }
        for optOut in optOuts {
            guard let node = optOut.localAt, !(mayLoseConsents && isNamed(optOut)) else { continue }
            if !disks[node].accounts(for: optOut.dot, of: optOut.key) {
                fail("local: \(optOut.dot) was acknowledged by n\(node + 1) and is not on its disk")
            }
        }
    }
}

extension Ledger {
    /// A node goes into a generation of the voters; nobody ever gives it another value.
    mutating func adopted(_ set: VoterSet) {
        if let before = sets[set.generation], before != set {
            fail("voters: generation \(set.generation) has two values")
        }
        sets[set.generation] = set
    }

    /// The value of a generation that somebody went into.
    func voters(_ generation: UInt64) -> VoterSet? { sets[generation] }

    /// An opt-out that is durable, that no consent has lifted, and that too many slots lack.
    ///
    /// - Parameter held: what the node of each slot holds; nil where it may not speak.
    func durableOptOut(outside held: [HeldSet?], _ isTooMany: (SlotMask) -> Bool) -> Dot? {
        for optOut in optOuts where optOut.durableNanos != nil && !isNamed(optOut) {
            var lacking = SlotMask()
            for slot in held.indices where held[slot]?.contains(optOut.dot) == false {
                lacking.insert(slot)
            }
            if isTooMany(lacking) { return optOut.dot }
        }
        return nil
    }
}

extension Dot: CustomStringConvertible {
    /// `n2.4:17`: the seventeenth write of the second node's fourth life.
    public var description: String {
        let node = origin.node.raw
        let name = (100..<200).contains(node) ? "n\(node - 99)" : "replaced \(node % 1_000)"
        return "\(name).\(origin.epoch.raw >> 32):\(sequence)"
    }
}

extension MarkKey: CustomStringConvertible {
    /// Only people and topics differ here.
    public var description: String { "person \(person.recipient.low), topic \(scope.topic.raw)" }
}

extension HeldSet {
    /// Some of the writes, for a failure.
    var words: String {
        entries.prefix(4).map { entry in
            let dots = entry.intervals.prefix(4).map { interval in
                "\(Dot(origin: entry.origin, sequence: interval.first))-\(interval.last)"
            }
            return dots.joined(separator: " ")
        }.joined(separator: ", ")
    }
}
