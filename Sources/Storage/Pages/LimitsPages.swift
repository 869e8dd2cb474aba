// The bounds of page verification, salvage and prefetching.

internal import Suppression

extension Limits {
    /// Bytes of a file up to which every start verifies it: about 300,000 records.
    static let verifiedAtStartBytes: Int = 64 << 20
    /// Pages that the background verification reads from one snapshot: 64 MiB; while a snapshot
    /// is open, LMDB cannot reuse pages, and the file grows.
    static let snapshotPagesCount: Int = 16_384
    /// Attempts to read a file's header between two commits; one takes a few microseconds.
    static let headerAttemptsCount: Int = 1_000
    /// Levels of a B-tree at most: the size of LMDB's cursor stack.
    static let treeLevelsCount: Int = 32
    /// Rows that a page counts for at least in the background verification: a full leaf of records.
    ///
    /// Pages of large rows then take no more of the disk, 2.3 MB/s at the default rate.
    static let rowsPerPageCount: Int = 45

    /// Leaves that a walk or a merge requests ahead at most: 1 MiB, twice a usual disk queue.
    static let prefetchPagesCount: Int = 256
    /// Leaves that a walk requests ahead for each one that it has read, so a short walk wastes few.
    static let prefetchGrowth: Int = 4
    /// Overflow pages of one leaf after which no more are requested: 4 MiB, a leaf of imports.
    static let prefetchValuePagesCount: Int = 1_024
    /// Bytes of one request at most: Linux cuts it to the disk's read-ahead, by default this size.
    static let prefetchBlockBytes: Int = 128 << 10
    /// Bytes of a key at most, as LMDB is built by default.
    static let prefetchKeyBytes: Int = 511
    /// Nanoseconds between two counts of the process's disk reads; one takes a few microseconds.
    static let diskReadsCheckNanos: UInt64 = 1_000_000
    /// Nanoseconds for which prefetching goes on after the last disk read.
    static let diskReadsRecentNanos: UInt64 = 1_000_000_000
}
