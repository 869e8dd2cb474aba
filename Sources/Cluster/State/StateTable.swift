// Handlers' records in memory, flat: no object and no array of its own for a record.
//
//     buckets   hash of a key ─► first entry ─next─► entry ...      all items of a key in one chain
//     entries   48 bytes each; those that are free are chained as well
//     lives     for each life the times at which it wrote, rising, and the entries
//
// An entry that was written again stands in the order of both lives until that is tidied: the time
// tells which of the two is true.

import Suppression

/// One record, without what its neighbours in the tables say.
struct StateEntry {
    var keyHigh: UInt64
    var keyLow: UInt64
    var item: UInt64
    var time: UInt64
    var next: Int32
    /// Key of `values`; 0 for a value that is only counted.
    var value: UInt32
    var store: UInt16
    var life: UInt16
    /// It has changed since it was last taken for the disk.
    var isUnsaved = false
    var isFree = false
}

/// What one life of a node wrote, as far as it is still here.
struct StateLife {
    let origin: Origin
    /// All that it wrote up to here is in the table, or something newer in its place.
    var reach: UInt64 = 0
    var times: [UInt64] = []
    var entries: [Int32] = []
    /// Entries that are really this life's.
    var count = 0

    /// Where the times above one begin.
    func first(above time: UInt64) -> Int {
        var (low, high) = (0, times.count)
        while low < high {
            let middle = (low + high) / 2
            if times[middle] > time { high = middle } else { low = middle + 1 }
        }
        return low
    }
}

/// What one store has taken.
struct StateShare {
    let store: StateStoreID
    var bytes = 0
    var second: UInt64 = 0
    var writes = 0
}

/// The records of a node; it knows nothing of time but what it is told.
struct StateTable {
    private(set) var entries: [StateEntry] = []
    private var buckets = [Int32](repeating: -1, count: 1_024)
    private var firstFree: Int32 = -1
    private var values: [UInt32: [UInt8]] = [:]
    private var lastValue: UInt32 = 0
    private var storeIndex: [StateStoreID: UInt16] = [:]
    /// The stores by their `tenantBits`.
    private var tenantStores: [UInt64: [StateStoreID]] = [:]
    private(set) var shares: [StateShare] = []
    private var lifeIndex: [Origin: UInt16] = [:]
    private(set) var lives: [StateLife?] = []
    private var unsaved: [Int32] = []
    private var swept = 0
    /// Bytes of all records.
    private(set) var bytes = 0
    /// Records.
    private(set) var count = 0

    // MARK: reading

    /// Calls `body` with every item under a key that lives and is not deleted, until it says false.
    func forEachItem(
        _ store: StateStoreID,
        _ key: Recipient,
        nowMillis: UInt64,
        _ body: (UInt64) -> Bool
    ) {
        guard let index = storeIndex[store] else { return }
        let lifetime = store.lifetimeMillis
        var at = buckets[bucket(key)]
        while at >= 0 {
            let entry = entries[Int(at)]
            if entry.keyLow == key.low, entry.keyHigh == key.high, entry.store == index,
                entry.time >> 16 + lifetime > nowMillis, !isDeleted(entry), !body(entry.item)
            {
                return
            }
            at = entry.next
        }
    }

    /// The stores of all rules of this store's tenant, and of tenants with the same `tenantBits`.
    func stores(like store: StateStoreID) -> [StateStoreID] {
        tenantStores[store.tenantBits] ?? []
    }

    /// The record at a place, whether it lives or not.
    func record(at place: StatePlace) -> StateRecord? { find(place).map { record(Int($0)) } }

    /// The record of an entry.
    func record(_ index: Int) -> StateRecord {
        let entry = entries[index]
        let key = Recipient(high: entry.keyHigh, low: entry.keyLow)
        guard let life = lives[Int(entry.life)] else {
            preconditionFailure("a life is kept as long as one of its records")
        }
        return StateRecord(
            place: StatePlace(store: shares[Int(entry.store)].store, key: key, item: entry.item),
            origin: life.origin,
            time: HybridTime(raw: entry.time),
            value: entry.value == 0 ? StateRecord.counted : values[entry.value] ?? []
        )
    }

    private func isDeleted(_ entry: StateEntry) -> Bool {
        entry.value != 0 && values[entry.value]?.isEmpty != false
    }

    private func find(_ place: StatePlace) -> Int32? {
        guard let index = storeIndex[place.store] else { return nil }
        var at = buckets[bucket(place.key)]
        while at >= 0 {
            let entry = entries[Int(at)]
            if entry.item == place.item, entry.keyLow == place.key.low,
                entry.keyHigh == place.key.high, entry.store == index
            {
                return at
            }
            at = entry.next
        }
        return nil
    }

    /// Keys are digests under a secret: their bits are spread, and nobody chooses them.
    private func bucket(_ key: Recipient) -> Int { Int(key.low & UInt64(buckets.count - 1)) }

    // MARK: writing

    /// What a store has taken; nil when there are too many stores.
    mutating func share(of store: StateStoreID) -> Int? {
        if let index = storeIndex[store] { return Int(index) }
        let isFull = shares.count == Limits.stateStoresCount
        guard let index = isFull ? shares.firstIndex(where: { $0.bytes == 0 }) : shares.count else {
            return nil
        }
        if isFull {
            let old: StateStoreID = shares[index].store
            let others: [StateStoreID] = stores(like: old).filter { $0 != old }
            tenantStores[old.tenantBits] = others.isEmpty ? nil : others
            storeIndex[old] = nil
            shares[index] = StateShare(store: store)
        } else {
            shares.append(StateShare(store: store))
        }
        storeIndex[store] = UInt16(index)
        tenantStores[store.tenantBits, default: []].append(store)
        return index
    }

    /// Counts a write of a store; false when it has made too many in this second.
    mutating func spend(_ share: Int, nowMillis: UInt64) -> Bool {
        if shares[share].second != nowMillis / 1_000 {
            shares[share].second = nowMillis / 1_000
            shares[share].writes = 0
        }
        shares[share].writes += 1
        return shares[share].writes <= Limits.stateWritesPerSecond
    }

    /// How far a life's writes are here.
    func reach(of origin: Origin) -> UInt64 {
        lifeIndex[origin].flatMap { lives[Int($0)]?.reach } ?? 0
    }

    /// Puts a record in whose time is above its life's reach, unless what is there wins.
    ///
    /// - Returns: false when there are too many stores or lives.
    mutating func put(_ record: StateRecord, isSaved: Bool = false) -> Bool {
        guard let share = share(of: record.place.store), let life = life(record.origin) else {
            return false
        }
        lives[life]?.reach = record.time.raw
        let place = record.place
        let found = find(place)
        if let found {
            guard record.wins(over: self.record(Int(found))) else { return true }
            let old = entries[Int(found)]
            let freed = cost(old)
            bytes -= freed
            shares[Int(old.store)].bytes -= freed
            if old.value != 0 { values[old.value] = nil }
            leave(Int(old.life))
        }
        let at = found ?? takeFree()
        let entry = StateEntry(
            keyHigh: place.key.high,
            keyLow: place.key.low,
            item: place.item,
            time: record.time.raw,
            next: found == nil ? buckets[bucket(place.key)] : entries[Int(at)].next,
            value: keep(record.value),
            store: UInt16(share),
            life: UInt16(life),
            isUnsaved: !isSaved
        )
        // Once is enough for one that is written again before the disk has had it.
        if !isSaved, found == nil || !entries[Int(at)].isUnsaved { unsaved.append(at) }
        entries[Int(at)] = entry
        if found == nil {
            buckets[bucket(place.key)] = at
            count += 1
        }
        let taken = cost(entry)
        bytes += taken
        shares[share].bytes += taken
        lives[life]?.times.append(record.time.raw)
        lives[life]?.entries.append(at)
        lives[life]?.count += 1
        if count > buckets.count { spread() }
        return true
    }

    private func cost(_ entry: StateEntry) -> Int {
        Limits.stateRecordBytes + (entry.value == 0 ? 0 : values[entry.value]?.count ?? 0)
    }

    private mutating func keep(_ value: [UInt8]) -> UInt32 {
        if value == StateRecord.counted { return 0 }
        repeat { lastValue &+= 1 } while lastValue == 0 || values[lastValue] != nil
        values[lastValue] = value
        return lastValue
    }

    private mutating func takeFree() -> Int32 {
        if firstFree >= 0 {
            let at = firstFree
            firstFree = entries[Int(at)].next
            return at
        }
        entries.append(
            StateEntry(
                keyHigh: 0,
                keyLow: 0,
                item: 0,
                time: 0,
                next: -1,
                value: 0,
                store: 0,
                life: 0
            )
        )
        return Int32(entries.count - 1)
    }

    /// Twice as many buckets.
    private mutating func spread() {
        buckets = [Int32](repeating: -1, count: buckets.count * 2)
        for at in entries.indices where !entries[at].isFree {
            let place = Int(entries[at].keyLow & UInt64(buckets.count - 1))
            entries[at].next = buckets[place]
            buckets[place] = Int32(at)
        }
    }

    // MARK: lives

    private mutating func life(_ origin: Origin) -> Int? {
        if let index = lifeIndex[origin] { return Int(index) }
        let free = lives.firstIndex { $0 == nil }
        guard let index = free ?? (lives.count < Limits.stateLivesCount ? lives.count : nil) else {
            return nil
        }
        if free == nil { lives.append(nil) }
        lives[index] = StateLife(origin: origin)
        lifeIndex[origin] = UInt16(index)
        return index
    }

    /// One of its records is gone; the order is tidied when half of it is.
    private mutating func leave(_ index: Int) {
        guard var life = lives[index].take() else { return }
        life.count -= 1
        if life.entries.count > 2 * life.count + 1_024 {
            let kept = life.entries.indices.filter { place in
                let entry = entries[Int(life.entries[place])]
                return !entry.isFree && entry.life == index && entry.time == life.times[place]
            }
            life.times = kept.map { life.times[$0] }
            life.entries = kept.map { life.entries[$0] }
        }
        lives[index] = life
    }

    /// Says up to where a life's writes are here, as a disk remembers it.
    mutating func remember(_ reach: StateReach) {
        guard let index = life(reach.origin) else { return }
        let known = lives[index]?.reach ?? 0
        lives[index]?.reach = max(known, reach.time.raw)
    }

    /// The lives with a record, and how far each is here.
    var reaches: [StateReach] {
        lives.compactMap { life in
            life.map { StateReach(origin: $0.origin, time: HybridTime(raw: $0.reach)) }
        }
    }

    // MARK: time

    /// Lets go of what is over among the next entries, and of lives that have nothing left.
    mutating func sweep(_ limit: Int, nowMillis: UInt64) {
        for _ in 0..<min(limit, entries.count) {
            swept = swept + 1 < entries.count ? swept + 1 : 0
            let entry = entries[swept]
            let end = entry.time >> 16 + shares[Int(entry.store)].store.lifetimeMillis
            if !entry.isFree, end <= nowMillis { remove(Int32(swept)) }
        }
        for index in lives.indices {
            guard let life = lives[index], life.count == 0 else { continue }
            lifeIndex[life.origin] = nil
            lives[index] = nil
        }
    }

    /// Ends a record before its time.
    mutating func remove(_ place: StatePlace) {
        if let at = find(place) { remove(at) }
    }

    private mutating func remove(_ at: Int32) {
        let entry = entries[Int(at)]
        let place = bucket(Recipient(high: entry.keyHigh, low: entry.keyLow))
        if buckets[place] == at {
            buckets[place] = entry.next
        } else {
            var before = buckets[place]
            while entries[Int(before)].next != at { before = entries[Int(before)].next }
            entries[Int(before)].next = entry.next
        }
        let freed = cost(entry)
        bytes -= freed
        count -= 1
        shares[Int(entry.store)].bytes -= freed
        if entry.value != 0 { values[entry.value] = nil }
        entries[Int(at)].isFree = true
        entries[Int(at)].next = firstFree
        firstFree = at
        leave(Int(entry.life))
    }

    // MARK: disk

    /// What has changed since it was last taken for the disk; some of it may be over meanwhile.
    var unsavedCount: Int { unsaved.count }

    /// What has changed since the last call.
    mutating func takeUnsaved() -> [StateRecord] {
        var records: [StateRecord] = []
        for at in unsaved where entries[Int(at)].isUnsaved {
            entries[Int(at)].isUnsaved = false
            if !entries[Int(at)].isFree { records.append(record(Int(at))) }
        }
        unsaved.removeAll(keepingCapacity: unsaved.count < 65_536)
        return records
    }

    /// The disk did not take these: what still stands there has changed.
    mutating func offerAgain(_ records: [StateRecord]) {
        for record in records {
            guard let at = find(record.place), !entries[Int(at)].isUnsaved else { continue }
            entries[Int(at)].isUnsaved = true
            unsaved.append(at)
        }
    }
}
