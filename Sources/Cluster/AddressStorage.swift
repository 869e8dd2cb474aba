// Whether a tenant stores its recipients' addresses, and which stored addresses are void.
//
// Deleted rows leave no tombstone. The cutoff keeps repair, or a node that was offline, from
// bringing them back after the option was switched off and on again.

/// The value of the replicated setting `addresses/TENANT`.
public struct AddressStorage: Equatable, Sendable {
    /// The longest staleness bound: for so long a node with a lease can miss a change of this.
    private static let lagMillis: UInt64 = 600_000

    /// Whether nodes write and read addresses.
    public internal(set) var isOn: Bool = false
    /// Addresses written before this time, in milliseconds since 1970, are void.
    public internal(set) var cutoffMillis: UInt64 = 0

    /// The setting of a tenant that has never stored addresses.
    public init() {}

    /// The setting after an admin's request.
    public func switched(on: Bool, nowMillis: UInt64) -> AddressStorage {
        var next: AddressStorage = self
        next.isOn = on
        // A cutoff from a clock that was ahead must not void new addresses.
        next.cutoffMillis = on ? min(cutoffMillis, nowMillis) : nowMillis + 1
        return next
    }

    /// Whether an address from a cache node is void; `requestedMillis` is 0 if it has no time.
    public func voids(requestedMillis: UInt64) -> Bool {
        cutoffMillis > 0 && (!isOn || requestedMillis > 0 && requestedMillis < cutoffMillis)
    }

    /// Nodes delete the addresses that were written before this time.
    ///
    /// While the option is off, that includes those from a node that learned of it late.
    public func horizon(nowMillis: UInt64) -> UInt64 {
        let settled: UInt64 = nowMillis - min(nowMillis, AddressStorage.lagMillis)
        return isOn ? cutoffMillis : max(cutoffMillis, settled)
    }

    /// While the option is off, nodes also delete addresses that a wrong clock dated after this.
    ///
    /// The hour's margin spares new addresses if the option is switched on during a sweep.
    public func futureHorizon(nowMillis: UInt64) -> UInt64? { isOn ? nil : nowMillis + 3_600_000 }
}
