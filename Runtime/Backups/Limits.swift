// Limits for backups. Each name has the unit, and each comment explains the value.

enum Limits {
    /// Bytes of rows after which a chunk is encrypted: 10,000 records, which take 5 ms.
    static let backupChunkBytes = 1 << 20
    /// Disk space that must stay free during a backup's test restore, for the opt-outs that arrive
    /// meanwhile.
    static let backupReserveBytes: UInt64 = 256 << 20
    /// The largest encrypted chunk: a full chunk plus the largest row, which is the held set of an
    /// epoch with a million gaps.
    static let backupChunkMostBytes = 32 << 20
    /// Milliseconds before a failed scheduled backup is retried; a tenth of that after a start.
    static let backupRetryMillis: UInt64 = 600_000
    /// Seconds between inspections of the backup directory; a large one gets the longer pauses.
    static let backupWatchSeconds: ClosedRange<UInt64> = 2...30
    /// Bytes that an inspection verifies while a backup may be waiting; the rest follows later.
    static let backupInspectionBytes: Int = 32 << 20
    /// How many times longer that pause is than the inspection, which so uses 1 % of a core.
    static let backupWatchPauseFactor: UInt64 = 100
    /// Milliseconds by which a backup may be dated in the future, because clocks of nodes differ.
    static let backupAheadMillis: UInt64 = 600_000
    /// Milliseconds from a backup's lease to its snapshot within which the node was not cut off.
    static let backupLeaseAgeMillis: UInt64 = 10_000
    /// The year 10000 in milliseconds since 1970; a header with a later time is damaged.
    static let backupMillisEnd: UInt64 = 253_402_300_800_000
    /// The most records in an increment, which need 200 MB of memory; more cause a full backup.
    static let incrementKeysCount = 1_000_000
    /// Disk space per record in an increment's test restore, with index, evidence and history.
    static let incrementMarkBytes: UInt64 = 1_024
    /// Milliseconds after which an increment repeats all settings and functions: just under the
    /// default interval, so that each hourly increment has them.
    static let backupRepeatMillis: UInt64 = 3_500_000
    /// Milliseconds before a failed upload is retried, doubling each time.
    ///
    /// The maximum is short, so that a storage outage adds little to the 150 s of opt-outs that a
    /// disaster may lose.
    static let uploadRetryMillis: ClosedRange<Int> = 1_000...15_000
    /// Milliseconds between searches for files that another program has put into the directory.
    static let uploadIdleMillis: Int = 300_000
    /// Nanoseconds that an upload may take for each byte, beyond its timeout: 100 kB a second.
    static let uploadNanosPerByte: UInt64 = 10_000
    /// Microseconds between checks of whether the upload command has exited.
    static let uploadPollMicros: UInt32 = 20_000
    /// Bytes at the end of a failed command's output that are searched for its last line.
    static let uploadOutputBytes: UInt64 = 500
    /// How many of the newest backups a starting node reads as witnesses.
    ///
    /// One is not enough, because the newest may come from a practice restore.
    static let witnessBackupsCount = 16
    /// The most intervals of a held set in a backup's header.
    ///
    /// At up to 36 bytes each, they fit into the header's 64 KiB together with the largest
    /// testimony.
    ///
    /// `BackupCoverage` shortens a longer set.
    static let backupHeldIntervalsCount = 1_500
}
