// Every bound of the event loop, with its unit in its name and where the number comes from.

/// The event loop's bounds.
enum Limits {
    /// One pooled buffer a loop: what one `read` may take from a socket. 64 KiB is libuv's own
    /// suggestion and the size of its inner read loop; one is enough, as bytes are handed on in
    /// place.
    static let readBufferBytes = 65_536

    /// Connections that the kernel may complete before we accept them. 1,024 is four times what one
    /// turn has been seen to accept; the kernel cuts it to net.core.somaxconn (4,096 by default).
    static let acceptBacklogConnections: Int32 = 1_024

    /// Bytes that may wait for a slow reader when the owner sets no cap of its own: two read
    /// buffers, so that an echo never overflows on what one read brought.
    static let defaultWriteCapBytes = 2 * readBufferBytes

    /// Waits in vain from which a vigil skips no more: 127 of 128 then, so that 1 ms costs 8 us.
    static let vigilMisses = 8

    /// The highest score of `WritePace`: half as many long gaps in a row end busy waiting, so a
    /// single pause of a client does not.
    static let paceGapsCount: Int = 8

    /// The longest gap between a client's back-to-back writes, in percent of the busy-wait time.
    ///
    /// The default of 400 us covers the four wake-ups between a response and the next write.
    static let ownGapPercent: UInt64 = 40

    /// The longest text of an address: 45 of IPv6, a scope of 16, and a zero.
    static let addressTextBytes = 64

    /// The longest host name: with `:` and a port it is an address of at most 64 bytes, which is
    /// what hellos and packets of members have room for (Docs/internals/formats.md).
    static let hostNameBytes = 58

    /// Addresses of one name that are tried. A headless service of Kubernetes has one for each pod,
    /// and whoever is linked to some hears of all others.
    static let lookupAddressesCount = 16

    /// Nanoseconds by which the processor's counter may leave CLOCK_BOOTTIME between two looks,
    /// some milliseconds apart, and it is drift: a tenth of the shortest staleness bound, 1 s.
    static let counterDriftNanos: Int64 = 100_000_000

    /// The same for the time of day, which chrony moves by up to a twelfth of the time that passes.
    static let wallDriftNanos: Int64 = 1_000_000_000

    /// Milliseconds between two readings of a loop's running time. A pause counts as two periods,
    /// which must stay well below the shortest timeout of a request, 500 ms.
    static let runningPeriodMilliseconds: UInt64 = 100

    /// Times that a clock may jump back before it is no witness: a live migration is one.
    static let clockSetbacks = 8

    /// What one standstill counts at most: a day, far beyond every lease and deadline, and no
    /// reading of any clock can add up to an overflow.
    static let standstillNanos: UInt64 = 86_400_000_000_000

    /// Nanoseconds of a `TimeSlice`; the poll between two slices takes a few microseconds.
    static let sliceNanos: UInt64 = 1_000_000
}
