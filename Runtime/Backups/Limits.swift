// Limits for backups. Each name has the unit, and each comment explains the value.

enum Limits {
    /// Bytes of rows after which a chunk is encrypted: 10,000 records, which take 5 ms.
    static let backupChunkBytes = 1 << 20
    /// Disk space that must stay free during a backup's test restore, for the opt-outs that arrive
    /// meanwhile.
    static let backupReserveBytes: UInt64 = 256 << 20
    /// The maximum size of an encrypted chunk, in bytes.
    ///
    /// The limit fits a full chunk plus the largest row, a list of a million ranges of write IDs.
    static let backupChunkMostBytes = 32 << 20
    /// Milliseconds before a failed scheduled backup is retried.
    ///
    /// A starting node waits at most a tenth of this time before it checks whether a backup is due.
    static let backupRetryMillis: UInt64 = 600_000
    /// Seconds between inspections of the backup directory; a large one gets the longer pauses.
    static let backupWatchSeconds: ClosedRange<UInt64> = 2...30
    /// The bytes of backup files to verify in one inspection of the directory.
    ///
    /// `BackupWatch.readLargeFiles` verifies the rest, so that a waiting backup is not delayed.
    static let backupInspectionBytes: Int = 32 << 20
    /// The pause after inspecting the backup directory, as a multiple of the inspection's duration.
    ///
    /// A factor of 100 limits inspections to 1% of a core.
    static let backupWatchPauseFactor: UInt64 = 100
    /// Milliseconds by which a backup may be dated in the future, because clocks of nodes differ.
    static let backupAheadMillis: UInt64 = 600_000
    /// A node counts as cut off during a backup if the voters last confirmed its data at least this
    /// many milliseconds earlier.
    static let backupLeaseAgeMillis: UInt64 = 10_000
    /// The year 10000 in milliseconds since 1970; a header with a later time is damaged.
    static let backupMillisEnd: UInt64 = 253_402_300_800_000
    /// The most records in an increment, which need 200 MB of memory; more cause a full backup.
    static let incrementKeysCount = 1_000_000
    /// Disk space per record in an increment's test restore, with index, evidence and history.
    static let incrementMarkBytes: UInt64 = 1_024
    /// Backups whose rows a node remembers: a full backup and its latest increment, for both the
    /// schedule and `quell backup`.
    static let recentBackupsCount: Int = 4
    /// Milliseconds after which an increment repeats all functions: just under the default
    /// interval, so that each hourly increment has them.
    static let backupRepeatMillis: UInt64 = 3_500_000
    /// Milliseconds before a failed upload is retried, doubling each time.
    ///
    /// The longest delay is short, because a disaster loses the opt-outs that are not uploaded yet,
    /// normally at most those of the last 150 s.
    static let uploadRetryMillis: ClosedRange<Int> = 1_000...15_000
    /// Milliseconds between searches for files that another program has put into the directory.
    static let uploadIdleMillis: Int = 300_000
    /// Nanoseconds added to an upload's timeout for each byte of the file, which permits speeds
    /// down to 100 kB a second.
    static let uploadNanosPerByte: UInt64 = 10_000
    /// Microseconds between checks of whether the upload command has exited.
    static let uploadPollMicros: UInt32 = 20_000
    /// Bytes at the end of a failed command's output that are searched for its last line.
    static let uploadOutputBytes: UInt64 = 500
    /// How many of the newest backups a starting node reads to detect that its disk was rolled
    /// back.
    ///
    /// One is not enough, because the newest may come from a practice restore.
    static let witnessBackupsCount = 16
    /// Milliseconds between two reads of the witness file: as often as it is written.
    static let witnessReadMillis: Int = 1_000
    /// Milliseconds that a stopping node waits for its last write of the witness file: a few
    /// flushes of a disk.
    static let witnessCloseMillis: Int = 1_000
    /// Foreign witness files that one run of a node renames: a restore causes one, but two clusters
    /// that share a path would fill the disk.
    static let witnessSetAsideCount: Int = 4
    /// Microseconds between two attempts to lock a backup's destination: less than a backup takes.
    static let backupLockPauseMicros: UInt32 = 100_000
    /// The number of those attempts: 10 minutes, as long as the command waits for a node.
    static let backupLockTriesCount: Int = 6_000
    /// The most ranges of write IDs that a backup's header lists.
    ///
    /// At up to 36 bytes each, the ranges fit into the header's 64 KiB together with its other
    /// fields. `BackupCoverage` shortens a longer list.
    static let backupHeldIntervalsCount = 1_500
}
