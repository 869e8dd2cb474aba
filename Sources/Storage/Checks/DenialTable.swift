// The reasons of denials in memory (`denial_memory`), so that a compact check reads no records.
//
//     slot     1 | 59 bits of (tenant, recipient, scope) | rank 4         u64, 0 for empty
//     bucket   16 slots, filled from the front; the recipient hash chooses the bucket
//
// A rank is the reason's precedence plus one, and the lowest rank wins. Rank 0 means that only the
// records can tell. Nothing is deleted, so every change that can end a suppression, such as a
// consent or an expiry time, must add an entry of rank 0.
//
// The table returns a reason or nothing, so it cannot allow. A query compares 3 scopes with at most
// 15 slots, so another recipient's entry matches less than once in 10^16 queries. A full bucket may
// lack entries and returns nothing. Slots are written once, so threads need no lock.

internal import CLMDB
public import Suppression
internal import Synchronization

/// A table of fixed size with an entry for each recipient, scope and rank.
public final class DenialTable: Sendable {
    private static let slotsCount: Int = 16
    private static let bucketBytes: Int = 128
    private static let rankMask: UInt64 = 15

    private let memory: TableMemory
    private let isFilled: Atomic<Bool> = Atomic(false)
    private let isRetired: Atomic<Bool> = Atomic(false)

    init(bytes: Int) throws(StorageError) {
        precondition(bytes >= Self.bucketBytes)
        let excess: Int = bytes > Limits.hugePageBytes ? bytes % Limits.hugePageBytes : 0
        memory = try TableMemory(bytes: bytes - excess, for: "denial_memory")
    }

    /// The most memory that the table takes.
    public var bytes: Int { memory.bytes }

    /// Starts to load the recipient's bucket into the processor's cache.
    public func prefetch(_ recipient: Recipient) {
        unsafe quell_prefetch(bucket(of: recipient))
        unsafe quell_prefetch(bucket(of: recipient) + Self.slotsCount / 2)
    }

    /// Why marketing mail of one topic is denied, without domain rules; nil if records must decide.
    public func reason(against query: Query) -> Reason? {
        guard query.streamClass == .marketing, !query.isWide, isFilled.load(ordering: .acquiring),
            !isRetired.load(ordering: .acquiring)
        else { return nil }
        let topic: UInt64 = hash(query.person, Scope(stream: query.stream, topic: query.topic))
        let stream: UInt64 = hash(query.person, Scope(stream: query.stream, topic: .any))
        let tenant: UInt64 = hash(query.person, .tenant)
        let slots: UnsafePointer<Atomic<UInt64>> = unsafe bucket(of: query.person.recipient)
        guard unsafe slots[Self.slotsCount - 1].load(ordering: .relaxed) == 0 else { return nil }
        // The exclusive or of a slot with its own hash leaves the rank; any other result is larger.
        var rank: UInt64 = .max
        for index in 0..<(Self.slotsCount - 1) {
            let slot: UInt64 = unsafe slots[index].load(ordering: .relaxed)
            rank = min(rank, min(slot ^ topic, min(slot ^ stream, slot ^ tenant)))
        }
        return rank == 0 || rank > Self.rankMask ? nil : Reason.known[Int(rank) - 1]
    }

    /// Adds the records of a change that checks can see.
    public func insert(_ change: Change) {
        let needsRecord: Bool = change.asksMarks
        for nth in 0..<change.markCount { insert(change.markKey(nth), needsRecord: needsRecord) }
    }

    func insert(_ key: MarkKey, needsRecord: Bool) {
        // An exception is entered at the scope of the record that it overrides.
        guard let listed: MarkKey = needsRecord ? key.filterKey : key else { return }
        let hasRank: Bool = !needsRecord && key.reason.precedence < Self.rankMask
        let rank: UInt64 = hasRank ? UInt64(key.reason.precedence) + 1 : 0
        let entry: UInt64 = hash(listed.person, listed.scope) | rank
        let slots: UnsafePointer<Atomic<UInt64>> = unsafe bucket(of: listed.person.recipient)
        for index in 0..<Self.slotsCount {
            var found: UInt64 = unsafe slots[index].load(ordering: .relaxed)
            if found == 0 {
                (_, found) = unsafe slots[index]
                    .compareExchange(expected: 0, desired: entry, ordering: .relaxed)
            }
            if found == 0 || found == entry { return }
        }
    }

    /// Puts the table into use; call it when every stored record has been inserted.
    func finishFilling() { isFilled.store(true, ordering: .releasing) }

    /// Takes the table out of use for good; false if it already was.
    public func retire() -> Bool { !isRetired.exchange(true, ordering: .releasing) }

    @inline(__always)
    private func hash(_ person: Person, _ scope: Scope) -> UInt64 {
        (Fingerprint.longHash(person, scope) | 1 << 63) & ~Self.rankMask
    }

    @inline(__always)
    private func bucket(of recipient: Recipient) -> UnsafePointer<Atomic<UInt64>> {
        let index: UInt64 = (Fingerprint.place(recipient) &* UInt64(bytes / Self.bucketBytes)) >> 32
        let address: UInt = memory.address + UInt(index) * UInt(Self.bucketBytes)
        return unsafe UnsafePointer(bitPattern: address).unsafelyUnwrapped
    }
}
