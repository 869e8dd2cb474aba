// Limits of the exchange of counts.

extension Limits {
    /// Rows in one message: at most 86 KiB, and under a millisecond of the node loop to read.
    public static let countRowsCount: Int = 1_024
    /// Nanoseconds between two messages with changed rows.
    static let countExchangeNanos: UInt64 = 1_000_000_000
    /// Nanoseconds between two comparisons of all rows with one peer, which make up for lost
    /// messages.
    static let countSweepNanos: UInt64 = 30_000_000_000
    /// Bytes of a row's key: tenant, kind and tag hash, and a name of 64 bytes.
    static let countKeyBytes: Int = 76
}
