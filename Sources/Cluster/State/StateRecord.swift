// What handlers keep: one kind of record, which expires by itself.
//
//     place    store u64 | key 16 B | item u64       32 bytes, digests all of them
//     value    at most 1 KiB; empty: deleted
//     stamp    life of the node that wrote it, and its hybrid time there
//
// The newest wins, then the greater bytes. A count is no number: it is how many items live under a
// key, so joining two nodes' counts needs no window and no origin, and a message that is asked
// about twice counts once.
//
// How long a record lives is part of its store's id. So a node can end what it knows nothing else
// of, no write can outlive the one that replaced it, and another lifetime is another store.

public import Suppression

/// What one function keeps for one tenant, for so long.
public struct StateStoreID: Hashable, Sendable {
    /// 48 bits of a digest | minutes that a record lives.
    public let raw: UInt64

    /// Wraps an id from a disk or a frame.
    public init(raw: UInt64) { self.raw = raw }

    /// The store of a function and a tenant; `minutes` are within `Limits.stateMinutes`.
    public init(tenant: TenantID, function: [UInt8], minutes: Int) {
        var name: [UInt8] = []
        name.append(bigEndian: tenant.raw)
        name.append(contentsOf: function)
        raw = SipHash.checksum.hash(name.span) << 16 | UInt64(UInt16(clamping: minutes))
    }

    /// The store of a rule's frequency cap.
    ///
    /// All rules of a tenant have the `tenantBits` of its store for `check`, so that erasure finds
    /// their records without knowing which rules there are or were.
    public init(tenant: TenantID, rule: [UInt8], minutes: Int) {
        let check: [UInt8] = Array("check".utf8)
        let first: StateStoreID = StateStoreID(tenant: tenant, function: check, minutes: minutes)
        let mask: UInt64 = rule == check ? 0 : SipHash.checksum.hash(rule.span) % 0xff_ffff + 1
        raw = first.raw ^ mask << 16
    }

    /// The same for all rules of a tenant; other tenants may have these bits too.
    public var tenantBits: UInt64 { raw >> 40 }

    /// Milliseconds that its records live.
    public var lifetimeMillis: UInt64 { (raw & 0xffff) * 60_000 }
}

/// Where a record lies.
public struct StatePlace: Hashable, Sendable {
    /// Whose.
    public let store: StateStoreID
    /// A person, or the digest of a name.
    public let key: Recipient
    /// One of several things under the key; a message.
    public let item: UInt64

    /// Puts one together.
    public init(store: StateStoreID, key: Recipient, item: UInt64) {
        self.store = store
        self.key = key
        self.item = item
    }
}

/// One record, as it travels and as it lies on a disk.
public struct StateRecord: Equatable, Sendable {
    /// Where it lies.
    public let place: StatePlace
    /// Who wrote it, in which life.
    public let origin: Origin
    /// When; each life stamps later than before, which is how nodes say what they have.
    public let time: HybridTime
    /// What; empty for a deletion.
    public let value: [UInt8]

    /// Puts one together.
    public init(place: StatePlace, origin: Origin, time: HybridTime, value: [UInt8]) {
        self.place = place
        self.origin = origin
        self.time = time
        self.value = value
    }

    /// The value of an item that is only counted.
    static let counted: [UInt8] = [1]

    /// When it ends, in milliseconds since 1970.
    public var endMillis: UInt64 { time.wallMillis + place.store.lifetimeMillis }

    /// Whether it takes the place of another at the same place; nobody's if they are equal.
    func wins(over other: StateRecord) -> Bool {
        if time != other.time { return time > other.time }
        if value != other.value { return other.value.lexicographicallyPrecedes(value) }
        return origin > other.origin
    }
}

// MARK: bytes

extension StatePlace {
    /// Bytes of a place.
    public static let byteCount = 32

    /// Appends the 32 bytes.
    public func encode(into out: inout [UInt8]) {
        out.append(bigEndian: store.raw)
        out.append(bigEndian: key.high)
        out.append(bigEndian: key.low)
        out.append(bigEndian: item)
    }

    /// Reads them.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        store = StateStoreID(raw: try cursor.u64(bytes))
        let high = try cursor.u64(bytes)
        key = Recipient(high: high, low: try cursor.u64(bytes))
        item = try cursor.u64(bytes)
    }
}

extension StateRecord {
    /// Appends place, origin, time and value.
    public func encode(into out: inout [UInt8]) {
        place.encode(into: &out)
        out.append(bigEndian: origin.node.raw)
        out.append(bigEndian: origin.epoch.raw)
        out.append(bigEndian: time.raw)
        out.append(field: value)
    }

    /// Reads one.
    public init(_ bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        place = try StatePlace(bytes, at: &cursor)
        origin = try Origin(state: bytes, at: &cursor)
        time = HybridTime(raw: try cursor.u64(bytes))
        value = try cursor.field(bytes, limit: Limits.stateValueBytes)
    }

    /// Bytes that `encode` appends.
    var byteCount: Int { StatePlace.byteCount + 26 + value.count }
}

extension Origin {
    /// Node and epoch, 16 bytes.
    init(state bytes: Span<UInt8>, at cursor: inout ByteCursor) throws(DecodeError) {
        let node = NodeID(raw: try cursor.u64(bytes))
        self.init(node: node, epoch: Epoch(raw: try cursor.u64(bytes)))
    }
}
