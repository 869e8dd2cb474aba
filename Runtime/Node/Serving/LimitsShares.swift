// Bounds of long work on one serving loop, which tenants share (TenantShares.swift).

extension Limits {
    /// Imports at once on one loop; one tenant has 16 of them at most, and fewer beside others.
    ///
    /// Each holds a window of its connection and `importPartsCount` parts of 8 KB at most: 4 MiB in
    /// all.
    static let importsCount = 32
    /// Parts of one tenant's imports on their way, all together.
    ///
    /// Four commits are filled while four are written. Each import has one at the least.
    static let importPartsCount = 8
    /// Rows that one turn of a loop reads, all imports together: about 0.5 ms, which is what a
    /// check of another client may have to wait for.
    static let importRowsPerTurnCount = 512
    /// Long answers at once on one loop, 32 of them one tenant's at most: a batch holds 4 MiB, so
    /// 256 MiB at the very most.
    static let jobsCount = 64
}
