// Filling a larger recipient filter, a page at a time between checkpoints.
//
// From the prints where they can be believed, which takes a tenth of the time; else from the marks.
// Each page comes from a newer snapshot: what is written meanwhile, the node loop inserts.

internal import Suppression

/// A filter on its way to having every mark.
struct FilterFill {
    let wanted: Handover.Fill
    private var nextRow = 0
    private var scan: MarkScan?

    /// Begins at the first print.
    init(_ wanted: Handover.Fill) { self.wanted = wanted }

    /// Reads about so many marks; false when all have been read.
    ///
    /// With `isProved` the marks were read since the start, so the prints are theirs.
    mutating func page(
        _ state: StateFile,
        limit: Int,
        isProved: Bool
    ) throws(StorageError) -> Bool {
        let snapshot = try Snapshot(state.environment)
        if scan == nil, isProved, let seal = try snapshot.printsSeal(state.tables) {
            let count = max(1, limit * Limits.printsPerMarkCount / Limits.printsRowCount)
            let rows = nextRow..<min(nextRow + count, seal.rowsCount)
            if try snapshot.fill(wanted.filter, rows: rows, of: seal, state.tables) {
                nextRow = rows.upperBound
                return nextRow < seal.rowsCount
            }
        }
        if scan == nil { scan = MarkScan(filter: wanted.filter, key: nil) }
        return try scan?.page(snapshot, state.tables.marks, limit: limit) ?? false
    }
}
