// Bounds of the configuration: unit in the name, derivation beside it.

package enum Limits {
    /// What `mass_bounces` may be.
    static let massBouncesCounts: ClosedRange<Int> = 0...100_000
    /// Nanoseconds between two backups of the schedule: a minute at least, which one of a million
    /// marks takes, and a week at most.
    package static let backupEveryNanos: ClosedRange<UInt64> = 60_000_000_000...604_800_000_000_000
    /// Nanoseconds that an upload command may take, as an operator may set it: a day at most.
    static let uploadTimeoutNanos: ClosedRange<UInt64> = 1_000_000_000...86_400_000_000_000
    /// Backups that stay: hourly ones of six weeks at most.
    static let backupKeepCounts = 1...1_000
    /// Nanoseconds after the last note from which on a node was off for long, as an operator may
    /// set it: from the shortest staleness bound to a day.
    ///
    /// Ten minutes are the longest such bound, and more than any restart takes.
    package static let darkAfterNanos: ClosedRange<UInt64> = 5_000_000_000...86_400_000_000_000
    /// Bytes of a PEM file: a bundle of all public authorities has 220 KiB.
    static let pemFileBytes: Int = 1 << 20
    /// Certificates of a node.
    ///
    /// Each handshake compares its name with all of them, and the node reads all their files four
    /// times a second.
    static let certificatesCount: Int = 256
    /// Bytes of access log that may wait for a slow destination: 40,000 lines.
    static let accessBufferBytes: Int = 8 << 20
    /// How long access lines are collected before one write.
    static let accessBatchSeconds: Double = 0.02
    /// Bytes of the node's log that may wait for a slow destination: 5,000 lines.
    static let logBufferBytes: Int = 1 << 20
    /// How long a node that exits waits for its logs.
    static let logFlushSeconds: Double = 1
    /// Log lines about refused keys in each interval, and as many about failed handshakes.
    ///
    /// The counters have the rest.
    static let refusalLinesCount: Int = 10
    /// That interval.
    static let refusalLinesNanos: UInt64 = 5_000_000_000
    /// Bytes of a key file: 64 hex digits or a bearer text, and a line end.
    static let keyFileBytes = 1_024
    /// Bytes that a cache takes unless it is told: 131,072 people, three times what 20,000 misses a
    /// second need.
    static let cacheMemoryBytes: UInt64 = 64 << 20
    /// Bytes that it may be told: 16 MiB still serve 64 loops; 64 GiB are more than a list needs.
    static let cacheMemoryRange: ClosedRange<UInt64> = 16 << 20...64 << 30
    /// Bytes of `memory_limit`.
    static let memoryLimitRange: ClosedRange<UInt64> = 0...16_384 << 30
    /// Bytes of `denial_memory`.
    static let denialMemoryRange: ClosedRange<UInt64> = 0...64 << 30
    /// Bytes that functions may keep on a node, as an operator may set it.
    static let stateMemoryRange: ClosedRange<UInt64> = (1 << 20)...(64 << 30)
    /// Serving loops: their stacks alone are 1 GiB of address space, and each is a reader of LMDB,
    /// so this must stay well below `Storage.Limits.readersCount`.
    package static let loopsCount = 256
    /// A thread stays awake for a slow flush of a local disk; with slower ones a wake-up is a
    /// small part of the wait.
    package static let busyWaitMicros = 1_000
    /// Timers of the node loop may be late by so much.
    static let busyWaitMostMicros = 5_000
    /// Silence on a kept connection, in nanoseconds: a second for tests, an hour for whatever sits
    /// before a node for longer than the balancers that we know.
    static let idleNanos: ClosedRange<UInt64> = 1_000_000_000...3_600_000_000_000
    /// Nanoseconds that the proof behind an `allow` may be old, as an operator may set it: from
    /// five times the target of 1 s to the longest that an opt-out may go unseen.
    package static let stalenessNanos: ClosedRange<UInt64> = 5_000_000_000...600_000_000_000
    /// Nanoseconds between two repairs in the background: 0 for none, a day at most.
    package static let repairIntervalNanos: ClosedRange<UInt64> = 0...86_400_000_000_000
    /// Records that a node verifies each second by default: 10 million in 400 s.
    static let verifiedPerSecondCount = 25_000
    /// Records a second that an operator may let a node verify; 0 for none.
    static let verifyRates: ClosedRange<Int> = 0...5_000_000
}
