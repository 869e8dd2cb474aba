// What handlers keep, on one node: decides counts, tells the other nodes, ends what is over.
//
//     take(key: person, item: message, most: 3)    yes if the item is there, or fewer than 3 are
//     .ticked                                      tells every peer what is here
//     .received                                    sends it what it lacks, takes what is new
//
// One thread steps it, so one node alone never exceeds a cap. Of the others it hears within 0.3 s:
//
//     allowed <= most + what the other nodes were asked in those 0.3 s,  and <= most x nodes
//
// A life that has just begun counts from an old copy, or from none. So it says no until every node
// that is linked to it has told it all. So it does while clocks differ so much that it cannot take
// what another has counted. Full, too many, too soon: no as well, and never room made by
// forgetting, which would switch a cap off without a word.
//
// Nothing here is a mark or can lose one: it has frames, a file and a thread of its own.

public import Suppression

/// A question that is counted if the answer is yes.
public struct StateTake: Equatable, Sendable {
    /// Which store.
    public let store: StateStoreID
    /// Whom or what it is counted for.
    public let key: Recipient
    /// What is counted, once however often it is asked about; nil: nobody will ask again.
    public let item: UInt64?
    /// How many items may live under the key.
    public let most: Int
    /// Only asks what the answer would be, and counts nothing.
    public var isPreview: Bool = false
    /// It is about the same message as the question before: all of them are counted, or none.
    public var joinsPrevious: Bool = false

    /// Puts one together.
    public init(store: StateStoreID, key: Recipient, item: UInt64?, most: Int) {
        self.store = store
        self.key = key
        self.item = item
        self.most = most
    }
}

/// What came of a question.
public enum StateVerdict: Int, CaseIterable, Sendable {
    /// Yes, and it counts from now on.
    case taken
    /// Yes, and nothing new is counted.
    case known
    /// No: there are as many as there may be.
    case spent
    /// No: there is no room, or too much is written.
    case full
    /// No: this node does not know yet what the others have counted.
    case early

    /// Whether it is a yes.
    public var isYes: Bool { self == .taken || self == .known }
}

/// Something that happens to it.
public enum StateEvent: Sendable {
    /// Questions of one caller.
    case asked(UInt64, [StateTake])
    /// A node is linked.
    case linked(NodeID)
    /// It is no longer.
    case unlinked(NodeID)
    /// It said something.
    case received(NodeID, StateMessage)
    /// Time has passed.
    case ticked
    /// The last batch is on the disk, or was refused.
    case persisted(isKept: Bool)
    /// The disk has deleted these: their people are erased.
    case erased([StatePlace])
    /// The node ends: the disk gets what is left.
    case closing
}

/// Something to be done, in order.
public enum StateEffect: Equatable, Sendable {
    /// Answer a caller, in the order of its questions.
    case answer(UInt64, [StateVerdict])
    /// Say something to a node; lost is as good as late.
    case send(NodeID, StateMessage)
    /// Write records down, and then up to where all are there.
    case persist([StateRecord], [StateReach])
}

/// The machine.
public struct StateStore: Sendable {
    private struct Peer {
        /// When it was last told what is here.
        var toldNanos: UInt64 = 0
        /// When it was last sent records.
        var servedNanos: UInt64 = 0
        /// It has more for us than its last page held.
        var hasMore = false
        /// Who wrote the records of a time to come in its last page: that clock or ours is wrong.
        var ahead: NodeID?
    }

    private let own: Origin
    private let memoryBytes: Int
    private var table = StateTable()
    private var last = HybridTime(raw: 0)
    private var peers: [NodeID: Peer] = [:]
    /// Linked nodes that have not yet told a new life all they have.
    private var awaited: Set<NodeID> = []
    private var isYoung = true
    private var persistedNanos: UInt64 = 0
    private var isPersisting = false
    /// What the disk was last given; what it refuses goes with the next batch.
    private var offered: [StateRecord] = []

    /// Begins with nothing.
    ///
    /// - Parameters:
    ///   - own: this node, in a life that has never written here.
    ///   - memoryBytes: of all records.
    public init(own: Origin, memoryBytes: Int = Limits.stateMemoryBytes) {
        self.own = own
        self.memoryBytes = memoryBytes
    }

    /// Bytes of all records.
    public var bytes: Int { table.bytes }
    /// Records.
    public var count: Int { table.count }
    /// Records that the disk does not have yet.
    public var unwritten: Int { table.unsavedCount + offered.count }

    /// Nodes that have counted more than a minute ahead of this clock: until that is past, or they
    /// have lost it, nothing is counted here.
    public var nodesAhead: Set<NodeID> { Set(peers.values.compactMap(\.ahead)) }

    /// Takes what an earlier life has left on the disk.
    public mutating func load(_ records: [StateRecord], _ reaches: [StateReach], now: Instant) {
        for record in records.sorted(by: { $0.time < $1.time })
        where record.endMillis > now.wallMillis {
            _ = table.put(record, isSaved: true)
        }
        for reach in reaches { table.remember(reach) }
    }

    /// Takes one event in; what follows is appended to `effects`.
    public mutating func step(
        _ event: StateEvent,
        now: Instant,
        into effects: inout [StateEffect]
    ) {
        switch event {
        case .asked(let caller, let takes):
            effects.append(.answer(caller, decide(takes, nowMillis: now.wallMillis)))
        case .linked(let node):
            peers[node] = Peer()
            if isYoung { awaited.insert(node) }
        case .unlinked(let node):
            peers[node] = nil
            awaited.remove(node)
        case .received(let node, .has(let reaches, let asks)):
            serve(node, reaches, asks, now, into: &effects)
        case .received(let node, .records(let records, let isLast)):
            join(records, isLast, from: node, nowMillis: now.wallMillis)
        case .ticked: tick(now, into: &effects)
        case .persisted(let isKept):
            isPersisting = false
            if !isKept { table.offerAgain(offered) }
            offered = []
        case .erased(let places): for place in places { table.remove(place) }
        case .closing:
            let left = table.takeUnsaved()
            if !left.isEmpty { effects.append(.persist(left, table.reaches)) }
        }
    }

    // MARK: counting

    /// Decides questions in order; a message that one cap refuses spends no other cap.
    private mutating func decide(_ takes: [StateTake], nowMillis: UInt64) -> [StateVerdict] {
        var verdicts: [StateVerdict] = []
        verdicts.reserveCapacity(takes.count)
        while verdicts.count < takes.count {
            let first: Int = verdicts.count
            let end: Int = takes[(first + 1)...].firstIndex { !$0.joinsPrevious } ?? takes.count
            if end - first > 1 || takes[first].isPreview {
                let seen: [StateVerdict] = takes[first..<end].map {
                    verdictWithoutCounting($0, nowMillis: nowMillis) ?? .known
                }
                if takes[first].isPreview || !seen.allSatisfy(\.isYes) {
                    verdicts += seen
                    continue
                }
            }
            for at in first..<end { verdicts.append(take(takes[at], nowMillis: nowMillis)) }
        }
        return verdicts
    }

    /// Nil if the cap has room and the item is new.
    private func verdictWithoutCounting(_ take: StateTake, nowMillis: UInt64) -> StateVerdict? {
        guard awaited.isEmpty, peers.values.allSatisfy({ $0.ahead == nil }) else { return .early }
        var count = 0
        var isKnown = false
        table.forEachItem(take.store, take.key, nowMillis: nowMillis) { item in
            count += 1
            isKnown = item == take.item
            return !isKnown
        }
        if isKnown { return .known }
        return count < min(take.most, Limits.stateItemsCount) ? nil : .spent
    }

    /// Decides one question.
    public mutating func take(_ take: StateTake, nowMillis: UInt64) -> StateVerdict {
        if let verdict = verdictWithoutCounting(take, nowMillis: nowMillis) { return verdict }
        let time = last.next(wallMillis: nowMillis)
        let item = take.item ?? SplitMix.mixed(time.raw ^ own.epoch.raw)
        let place = StatePlace(store: take.store, key: take.key, item: item)
        let isKept = write(place, StateRecord.counted, time, nowMillis)
        return isKept ? .taken : .full
    }

    /// How many messages to a recipient count towards a tenant's caps, of any rule and lifetime.
    public func messagesCount(of person: Person, nowMillis: UInt64) -> Int {
        let own = StateStoreID(tenant: person.tenant, function: Array("check".utf8), minutes: 0)
        return table.stores(like: own).reduce(0) {
            $0 + items($1, person.recipient, nowMillis: nowMillis).count
        }
    }

    /// The items that live under a key.
    func items(_ store: StateStoreID, _ key: Recipient, nowMillis: UInt64) -> Set<UInt64> {
        var items: Set<UInt64> = []
        table.forEachItem(store, key, nowMillis: nowMillis) { items.insert($0).inserted }
        return items
    }

    private mutating func write(
        _ place: StatePlace,
        _ value: [UInt8],
        _ time: HybridTime,
        _ nowMillis: UInt64
    ) -> Bool {
        let bytes = Limits.stateRecordBytes + value.count
        guard let share = table.share(of: place.store),
            table.shares[share].bytes + bytes
                <= Limits.stateShareTimes * (memoryBytes - table.bytes - bytes),
            table.spend(share, nowMillis: nowMillis)
        else { return false }
        last = time
        return table.put(StateRecord(place: place, origin: own, time: time, value: value))
    }

    // MARK: spreading

    /// Sends a node what it lacks: the oldest of it, in order, up to a page a tick.
    private mutating func serve(
        _ node: NodeID,
        _ reaches: [StateReach],
        _ asks: Bool,
        _ now: Instant,
        into effects: inout [StateEffect]
    ) {
        guard let peer = peers[node],
            now.bootNanos >= peer.servedNanos + Limits.stateTickNanos * 9 / 10
        else { return }
        var known: [Origin: UInt64] = [:]
        for reach in reaches { known[reach.origin] = reach.time.raw }
        var page: [StateRecord] = []
        var bytes = 0
        // Each page begins with another life: none waits until all of a longer one is there.
        let first = Int(now.bootNanos / Limits.stateTickNanos % UInt64(table.lives.count + 1))
        for life in table.lives[first...] + table.lives[..<first] {
            guard let life, bytes < Limits.statePageBytes else { continue }
            var at = life.first(above: known[life.origin] ?? 0)
            while at < life.times.count, bytes < Limits.statePageBytes {
                let place = Int(life.entries[at])
                at += 1
                // Written again since, or over: then it goes where it stands now, or nowhere.
                guard !table.entries[place].isFree else { continue }
                let record = table.record(place)
                if record.origin == life.origin, record.time.raw == life.times[at - 1],
                    record.endMillis > now.wallMillis
                {
                    page.append(record)
                    bytes += record.byteCount
                }
            }
        }
        guard asks || !page.isEmpty else { return }
        peers[node]?.servedNanos = now.bootNanos
        effects.append(.send(node, .records(page, isLast: bytes < Limits.statePageBytes)))
    }

    private mutating func join(
        _ records: [StateRecord],
        _ isLast: Bool,
        from node: NodeID,
        nowMillis: UInt64
    ) {
        // Of a life with a record that cannot be taken now, those behind it wait as well.
        var held: Set<Origin> = []
        let latest = nowMillis + Limits.stateAheadMillis
        peers[node]?.ahead = records.first { $0.time.wallMillis > latest }?.origin.node
        for record in records where !held.contains(record.origin) {
            guard record.time.raw > table.reach(of: record.origin),
                record.endMillis > nowMillis
            else { continue }
            let isTaken =
                record.time.wallMillis <= latest
                && table.bytes + Limits.stateRecordBytes + record.value.count <= memoryBytes
                && table.put(record)
            if isTaken { last = max(last, record.time) } else { held.insert(record.origin) }
        }
        peers[node]?.hasMore = !isLast
        guard isLast, awaited.remove(node) != nil, awaited.isEmpty else { return }
        isYoung = false
    }

    // MARK: time

    private mutating func tick(_ now: Instant, into effects: inout [StateEffect]) {
        table.sweep(Limits.stateSweepCount, nowMillis: now.wallMillis)
        let reaches = table.reaches
        for (node, peer) in peers.sorted(by: { $0.key < $1.key }) {
            let asks = peer.hasMore || awaited.contains(node)
            guard asks || now.bootNanos >= peer.toldNanos + Limits.stateExchangeNanos else {
                continue
            }
            peers[node]?.toldNanos = now.bootNanos
            effects.append(.send(node, .has(reaches, asks: asks || peer.ahead != nil)))
        }
        guard !isPersisting, now.bootNanos >= persistedNanos + Limits.statePersistNanos else {
            return
        }
        persistedNanos = now.bootNanos
        offered = table.takeUnsaved()
        guard !offered.isEmpty else { return }
        isPersisting = true
        effects.append(.persist(offered, reaches))
    }
}
