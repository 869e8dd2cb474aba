// The common check, answered from memory: is anything known against this person?
//
// An LMDB look-up among 10 M marks costs 2.5 us in C too, four levels of cache and TLB misses; a
// line of this table costs one. It holds a fingerprint for each (recipient, scope, class) that ever
// had a mark, in 64-byte lines that bits of the recipient choose, so that the scopes of one
// check lie side by side:
//
//     slot   30 bits of (tenant, recipient, scope) | class 1 | ask 1          u32, 0 for empty
//     line   16 slots, filled from the front; a full line goes on in the next
//
// `class` says that the reason stops transactional mail as well. `ask` says that the slot proves
// nothing by itself, because a consent named something, or what is there expires: then the marks
// decide. An `ask` is never taken back, so the table errs towards looking, or towards deny: a
// stranger's fingerprint denies by mistake about once in 10^8 checks, and nothing makes it allow.
//
// A fingerprint is of one scope: that (stream, *) has none proves nothing of the topics below it. A
// wide question is therefore an `ask`. Only a table that stands in for marks which nothing else
// shows yet, an import's, is filled for wide questions too: `insertForAll`, `probeForAll`.
//
// Slots go from empty to taken, once, by compare and exchange; nothing is deleted or moved. So any
// thread may read at any time without a lock, and a table is filled by one thread while another
// adds what happens meanwhile. It grows by being replaced: a new one is filled from the disk
// (`FilterFill`), while every change goes into both.

internal import CLMDB
public import Suppression
internal import Synchronization

/// What the table knows.
public enum FilterAnswer: Equatable, Sendable {
    /// Nobody ever wrote a mark that touches this query.
    case absent
    /// A mark stands against it.
    case denied
    /// Only the marks can tell.
    case ask
}

/// What a fingerprint says about a person.
public struct FilterEntry: Equatable, Sendable {
    /// The scope of the mark.
    public let scope: Scope
    /// Whether its reason stops transactional mail as well.
    public let stopsTransactional: Bool

    /// Whether a mark under this key would have made the entry.
    public func matches(_ key: MarkKey) -> Bool {
        key.scope == scope && key.reason.blocks(.transactional) == stopsTransactional
    }
}

/// Fingerprints of all marks.
public final class RecipientFilter: Sendable {
    /// The table of `denial_memory`. A scan that fills this filter fills that table too.
    public let denials: DenialTable?
    private let memory: TableMemory
    private let lineCount: UInt64
    private let taken = Atomic<Int>(0)
    private let overflowed = Atomic<Bool>(false)

    /// An empty table.
    ///
    /// A line has 64 bytes and 16 slots; `lineCount` is rounded up to whole huge pages, but for the
    /// small tables of tests.
    public init(lineCount: Int, denials: DenialTable? = nil) throws(StorageError) {
        precondition(lineCount > 0)
        let bytes = lineCount * Limits.filterLineBytes
        let mapped = try TableMemory(bytes: bytes, for: "the recipient filter")
        self.lineCount = UInt64(mapped.bytes / Limits.filterLineBytes)
        self.denials = denials
        memory = mapped
    }

    /// A table that so many marks fill as a start should.
    convenience init(marks: Int, _ options: StoreOptions) throws(StorageError) {
        let slots = marks * 100 / Limits.filterFilledPercent
        try self.init(
            lineCount: max(slots / Limits.filterSlotsCount + 1, options.filterLines),
            denials: options.denialBytes > 0 ? DenialTable(bytes: options.denialBytes) : nil
        )
    }

    /// Fingerprints that a line holds.
    public static var slotsPerLine: Int { Limits.filterSlotsCount }

    /// Slots taken.
    public var count: Int { taken.load(ordering: .relaxed) }

    /// Slots in all.
    public var capacity: Int { Int(lineCount) * Limits.filterSlotsCount }

    /// Bytes of memory at most; the kernel gives pages as they are touched.
    public var bytes: Int { Int(lineCount) * Limits.filterLineBytes }

    /// Whether a larger one should be filled, if so many more fingerprints are about to come.
    package func isCrowded(adding more: Int) -> Bool {
        (count + more) * 100 >= capacity * Limits.filterCrowdedPercent
    }

    /// Whether insertions are about to become slow.
    package var isFull: Bool { count * 100 >= capacity * Limits.filterFullPercent }

    /// Whether writes that can wait should wait for the larger one.
    public var isNearlyFull: Bool { count * 100 >= capacity * Limits.filterBusyPercent }

    /// Lines that a successor should have: twice as many, or half as many again for a large one,
    /// since both exist while it is filled.
    public var successorLineCount: Int {
        let lines = Int(lineCount)
        return lines < Limits.filterDoublingLines ? lines * 2 : lines + lines / 2
    }

    // MARK: reading

    /// Asks for a recipient's line, so that a later `probe` finds it near.
    public func prefetch(_ recipient: Recipient) {
        let line = memory.address + UInt(firstLine(recipient)) * UInt(Limits.filterLineBytes)
        unsafe quell_prefetch(UnsafeRawPointer(bitPattern: line))
    }

    /// What is known against a message; `.ask` for a wide question.
    public func probe(_ query: Query) -> FilterAnswer {
        if query.isWide { return .ask }
        return probe(query, for: Fingerprint.Wanted(query))
    }

    /// What is known against a message or any mail, in a table that `insertForAll` filled.
    public func probeForAll(_ query: Query) -> FilterAnswer {
        probe(query, for: query.isWide ? Fingerprint.Wanted(any: query) : Fingerprint.Wanted(query))
    }

    @inline(__always)
    private func probe(_ query: Query, for wanted: Fingerprint.Wanted) -> FilterAnswer {
        let answer = walk(from: firstLine(query.person.recipient)) { line in
            let mask = Fingerprint.hashMask | wanted.needsClass
            return slots(of: line, under: mask, are: wanted.topic | wanted.needsClass)
                | slots(of: line, under: mask, are: wanted.stream | wanted.needsClass)
                | slots(of: line, under: mask, are: wanted.tenant | wanted.needsClass)
        }
        // A table that could not take everything knows nothing of what it does not have.
        if answer == .absent, overflowed.load(ordering: .acquiring) { return .ask }
        return answer
    }

    /// Whether a mark of this person and scope was ever inserted, of any reason.
    public func hasSeen(_ person: Person, _ scope: Scope) -> Bool {
        if overflowed.load(ordering: .acquiring) { return true }
        let hash = Fingerprint.hash(person, scope)
        let answer = walk(from: firstLine(person.recipient)) { line in
            slots(of: line, under: Fingerprint.hashMask, are: hash)
        }
        return answer != .absent
    }

    /// Whether a mark under this key was ever inserted, or one of a reason that stops as much.
    public func hasSeen(_ key: MarkKey) -> Bool {
        if overflowed.load(ordering: .acquiring) { return true }
        let wanted = Fingerprint.of(key, at: key.scope)
        let answer = walk(from: firstLine(key.person.recipient)) { line in
            slots(of: line, under: ~Fingerprint.askBit, are: wanted)
        }
        return answer != .absent
    }

    /// Appends the table's entries for this person and scope: one for each class of reasons.
    public func entries(of person: Person, at scope: Scope, into found: inout [FilterEntry]) {
        let (first, hash) = (firstLine(person.recipient), Fingerprint.hash(person, scope))
        func has(_ wanted: UInt32, under mask: UInt32) -> Bool {
            walk(from: first) { slots(of: $0, under: mask, are: wanted) } != .absent
        }
        guard has(hash, under: Fingerprint.hashMask) else { return }
        for bit in [0, Fingerprint.classBit] where has(hash | bit, under: ~Fingerprint.askBit) {
            found.append(FilterEntry(scope: scope, stopsTransactional: bit != 0))
        }
    }

    /// Asks which slots of each line are meant, until one of them denies or a line has room.
    @inline(__always)
    private func walk(from first: UInt64, _ meant: (UInt64) -> UInt16) -> FilterAnswer {
        var line = first
        var (denying, asking): (UInt16, UInt16) = (0, 0)
        for _ in 0..<lineCount {
            // No ordering is needed: whoever must see a mark has synchronised with its writer by
            // the lease, the acknowledgment or the mailbox that told of it.
            let found = meant(line)
            let asks = slots(of: line, under: Fingerprint.askBit, are: Fingerprint.askBit)
            denying |= found & ~asks
            asking |= found & asks
            let last = unsafe slots(of: line)[Limits.filterSlotsCount - 1].load(ordering: .relaxed)
            if last == 0 || denying != 0 { break }
            line = line + 1 == lineCount ? 0 : line + 1
        }
        return denying != 0 ? .denied : asking != 0 ? .ask : .absent
    }

    // MARK: writing

    /// What an insertion found.
    public enum Inserted: Equatable, Sendable {
        /// The fingerprint is in the table and denies.
        case plain
        /// The fingerprint is in the table and asks the marks.
        case asks
        /// No slot is left; every query that finds nothing asks from now on.
        case overflowed
    }

    /// Slots that a mark takes with `insertForAll`.
    public static var slotsForAll: Int { 3 }

    /// Makes the marks of a change known to questions about any mail of their stream and of their
    /// tenant as well.
    public func insertForAll(_ change: Change) {
        var prints: [Print] = []
        prints.reserveCapacity(change.markCount * RecipientFilter.slotsForAll)
        for n in 0..<change.markCount {
            let key = change.markKey(n)
            let stream = key.scope.stream
            prints.append(Fingerprint.print(key, at: key.scope, asks: false))
            if stream != .any {
                prints.append(Fingerprint.print(key, at: .anywhere(in: stream), asks: false))
            }
            prints.append(Fingerprint.print(key, at: .anywhere(in: .any), asks: false))
        }
        insert(prints.span)
    }

    /// Makes the marks of a change known.
    public func insert(_ change: Change) {
        let asks = change.asksMarks
        guard change.markCount != 1 else {
            insert(change.markKey(0), asks: asks)
            return
        }
        let prints = (0..<change.markCount).compactMap { n in
            Fingerprint.print(of: change.markKey(n), asks: asks)
        }
        insert(prints.span)
    }

    /// Makes a mark known.
    ///
    /// - Parameter asks: the mark alone does not deny for ever; see `Change.asksMarks`.
    @discardableResult
    public func insert(_ key: MarkKey, asks: Bool) -> Inserted {
        guard let print = Fingerprint.print(of: key, asks: asks) else { return .asks }
        var freshCount = 0
        let inserted = insert(print, &freshCount)
        if freshCount > 0 { taken.add(freshCount, ordering: .relaxed) }
        return inserted
    }

    /// Makes many marks known, each line being fetched while those before it are written.
    func insert(_ prints: Span<Print>) {
        var freshCount = 0
        let ahead = Limits.printsAheadCount
        for at in 0..<(prints.count + ahead) {
            if at < prints.count {
                unsafe quell_prefetch_many(slots(of: firstLine(place: prints[at] >> 32)))
            }
            if at >= ahead { _ = insert(prints[at - ahead], &freshCount) }
        }
        taken.add(freshCount, ordering: .relaxed)
    }

    @inline(__always)
    private func insert(_ print: Print, _ freshCount: inout Int) -> Inserted {
        let wanted = UInt32(truncatingIfNeeded: print) & ~Fingerprint.askBit
        let asks = UInt32(truncatingIfNeeded: print) & Fingerprint.askBit != 0
        var line = firstLine(place: print >> 32)
        for _ in 0..<lineCount {
            let slots = unsafe slots(of: line)
            // Free ones first: whatever was taken before them is then among those compared.
            let free = self.slots(of: line, under: .max, are: 0)
            let same = self.slots(of: line, under: ~Fingerprint.askBit, are: wanted)
            var i = (free | same).trailingZeroBitCount
            while i < Limits.filterSlotsCount {
                let slot = unsafe slots[i].load(ordering: .relaxed)
                if slot == 0 {
                    let fresh = asks ? wanted | Fingerprint.askBit : wanted
                    let outcome = unsafe slots[i].compareExchange(
                        expected: 0,
                        desired: fresh,
                        ordering: .acquiringAndReleasing
                    )
                    // Another thread took it: perhaps with this very fingerprint, so look again.
                    guard outcome.exchanged else { continue }
                    freshCount += 1
                    return asks ? .asks : .plain
                }
                if slot & ~Fingerprint.askBit == wanted {
                    guard asks, slot & Fingerprint.askBit == 0 else {
                        return slot & Fingerprint.askBit == 0 ? .plain : .asks
                    }
                    unsafe slots[i].bitwiseOr(Fingerprint.askBit, ordering: .releasing)
                    return .asks
                }
                i += 1
            }
            line = line + 1 == lineCount ? 0 : line + 1
        }
        overflowed.store(true, ordering: .releasing)
        return .overflowed
    }

    /// The line where a recipient's fingerprints begin.
    @inline(__always)
    private func firstLine(_ recipient: Recipient) -> UInt64 {
        firstLine(place: Fingerprint.place(recipient))
    }

    /// 32 bits, scaled (Lemire 2016, "A fast alternative to the modulo reduction").
    @inline(__always)
    private func firstLine(place: UInt64) -> UInt64 {
        (place << 32).multipliedFullWidth(by: lineCount).high
    }

    /// A bit for each such slot of a line; slot by slot, the processor would guess wrong where the
    /// line ends.
    @inline(__always)
    private func slots(of line: UInt64, under mask: UInt32, are wanted: UInt32) -> UInt16 {
        unsafe quell_words_like(slots(of: line), mask, wanted)
    }

    @inline(__always)
    private func slots(of line: UInt64) -> UnsafePointer<Atomic<UInt32>> {
        let place = memory.address + UInt(line) * UInt(Limits.filterLineBytes)
        guard let raw = unsafe UnsafeRawPointer(bitPattern: place) else {
            preconditionFailure("a table has an address")
        }
        return unsafe raw.assumingMemoryBound(to: Atomic<UInt32>.self)
    }
}

/// What a slot says, bit by bit.
enum Fingerprint {
    static let askBit: UInt32 = 1
    static let classBit: UInt32 = 2
    static let hashMask: UInt32 = ~3

    /// 30 bits of tenant, recipient and scope, never 0 as a whole.
    ///
    /// The line comes from the recipient's high half and these from the low one, so they are
    /// independent; the digest is keyed, so nobody can choose them.
    @inline(__always)
    static func hash(_ person: Person, _ scope: Scope) -> UInt32 {
        let hash = UInt32(truncatingIfNeeded: longHash(person, scope)) & hashMask
        return hash == 0 ? 4 : hash
    }

    /// All 64 bits of that hash.
    @inline(__always)
    static func longHash(_ person: Person, _ scope: Scope) -> UInt64 {
        let place = UInt64(scope.stream.raw) << 32 | UInt64(scope.topic.raw)
        var mixed = person.recipient.low ^ person.tenant.raw &* 0x9e37_79b9_7f4a_7c15
        mixed ^= place &* 0xd6e8_feb8_6659_fd93
        mixed ^= mixed >> 32
        mixed = mixed &* 0xd6e8_feb8_6659_fd93
        return mixed ^ mixed >> 32
    }

    /// What a mark puts into its slot, at a scope.
    @inline(__always)
    static func of(_ key: MarkKey, at scope: Scope) -> UInt32 {
        hash(key.person, scope) | (key.reason.blocks(.transactional) ? classBit : 0)
    }

    /// The 32 bits that choose a recipient's line.
    ///
    /// Not the leading ones: an export and a long list come in their order, and would crowd into a
    /// few lines of a table that is nearly empty.
    @inline(__always)
    static func place(_ recipient: Recipient) -> UInt64 { recipient.high & 0xFFFF_FFFF }

    /// Place and slot of a mark.
    @inline(__always)
    static func print(_ key: MarkKey, at scope: Scope, asks: Bool) -> Print {
        place(key.person.recipient) << 32 | UInt64(of(key, at: scope) | (asks ? askBit : 0))
    }

    /// What a stored record puts into the filter; nil for a first consent.
    @inline(__always)
    static func print(of key: MarkKey, asks: Bool) -> Print? {
        // A record that suppresses for good has its own entry, whatever its reason byte is.
        guard let listed: MarkKey = asks ? key.filterKey : key else { return nil }
        return print(listed, at: listed.scope, asks: asks)
    }

    /// The three fingerprints that concern a message.
    struct Wanted {
        let topic: UInt32
        let stream: UInt32
        let tenant: UInt32
        let needsClass: UInt32

        @inline(__always)
        init(_ query: Query) {
            topic = hash(query.person, Scope(stream: query.stream, topic: query.topic))
            stream = hash(query.person, Scope(stream: query.stream, topic: .any))
            tenant = hash(query.person, .tenant)
            needsClass = query.streamClass == .marketing ? 0 : classBit
        }

        /// What concerns any mail of a stream, or of the tenant.
        init(any query: Query) {
            topic = hash(query.person, .anywhere(in: query.stream))
            stream = topic
            tenant = hash(query.person, .tenant)
            needsClass = query.streamClass == .marketing ? 0 : classBit
        }
    }
}

extension Scope {
    /// Stands for "somewhere in this stream", or in the tenant for `.any`; no mark has this scope.
    ///
    /// Ids are 32 bits of a digest. One that were all ones would be denied with all around it. Not
    /// `.any` with a topic: that is the tenant's own scope, which touches every question.
    fileprivate static func anywhere(in stream: StreamID) -> Scope {
        Scope(
            stream: stream == .any ? StreamID(raw: .max) : stream,
            topic: TopicID(raw: .max)
        )
    }
}

extension Change {
    /// Whether the marks that this changes cannot say deny for ever by themselves.
    public var asksMarks: Bool {
        switch body {
        case .suppress(_, let suppression):
            suppression.kind == SuppressingDot.currentKind && suppression.expiresSeconds > 0
        case .merged(let merged):
            merged.mark.map { _, mark in
                let isPlain = mark.suppressions.allSatisfy {
                    $0.kind == SuppressingDot.currentKind && $0.expiresSeconds == 0
                }
                return !isPlain || !mark.covered.isEmpty
            } ?? false
        case .consent: true
        case .list, .register, .holds, .own, .refs, .opaque: false
        }
    }
}
