// The time of an opt-out that a cache node has replayed from its outbox, since format 7.
//
// Such an opt-out has no key behind it, so its `evidence` holds the time. Records, history rows,
// backups and the ledger carry that field already. Merging and checks never read it.

extension SuppressingDot {
    /// The `evidence` for a click at this time.
    ///
    /// The lowest bit stays clear, because it marks the digest of a bounce's domain.
    public static func evidence(clickedMillis: UInt64) -> UInt64 { clickedMillis & ~1 }

    /// When a cache node received this opt-out, in milliseconds since 1970; nil unless replayed.
    public var clickedMillis: UInt64? {
        guard source == .oneClick || source == .page || source == .function else { return nil }
        return evidence > 0 && evidence & 1 == 0 && evidence < time.wallMillis ? evidence : nil
    }
}
