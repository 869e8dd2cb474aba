// The writes of sites that wait for a later turn of their upstream node's loop.
//
// The keys take turns, so one site's writes do not delay another's. The node serves its admin
// listener and its peers between two turns, so a revocation overtakes the writes that wait here.

extension Limits {
    /// The encoded size of one key's waiting writes: four of the largest frames.
    static let siteWaitingBytes: Int = 4 << 20
}

/// Waiting writes by the ID of their site key.
public struct SiteWriteQueue<Write> {
    private var queues: [UInt32: (writes: ArraySlice<(write: Write, bytes: Int)>, bytes: Int)] = [:]
    /// The keys with waiting writes; the first has the next turn.
    private var order: [UInt32] = []

    /// Starts empty.
    public init() {}

    /// Whether no write waits.
    public var isEmpty: Bool { order.isEmpty }

    /// Adds a write; false if its key has no room left.
    public mutating func add(_ write: Write, bytes: Int, of key: UInt32) -> Bool {
        guard (queues[key]?.bytes ?? 0) + bytes <= Limits.siteWaitingBytes else { return false }
        if queues[key] == nil { order.append(key) }
        queues[key, default: ([], 0)].writes.append((write, bytes))
        queues[key]?.bytes += bytes
        return true
    }

    /// Removes the oldest write of the key whose turn it is.
    public mutating func next() -> Write? {
        guard let key: UInt32 = order.first, let (write, bytes) = queues[key]?.writes.popFirst()
        else { return nil }
        order.removeFirst()
        queues[key]?.bytes -= bytes
        if queues[key]?.writes.isEmpty == true { queues[key] = nil } else { order.append(key) }
        return write
    }

    /// Drops the writes of revoked keys.
    public mutating func keep(keys: Set<UInt32>) {
        queues = queues.filter { keys.contains($0.key) }
        order.removeAll { !keys.contains($0) }
    }
}
