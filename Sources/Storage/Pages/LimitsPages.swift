// The bounds of page verification and salvage.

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
}
