// How many marks of a run go into one transaction: those that dirty about so many leaves.
//
// LMDB keeps the memory of every page that a transaction dirtied, and a commit flushes twice. Marks
// that lie far apart take a leaf each; those of a sorted list share theirs, and a commit for as few
// of them would spend more time in flushes than in writing.
//
// LMDB does not say how many pages are dirty. But it fills a leaf from its end, so a new mark that
// lies right below the one before is in the same leaf.

internal import Suppression

/// What is left of one transaction.
struct TransactionBudget {
    private var leavesCount: Int
    private var last: UInt = 0

    init(leaves: Int) { leavesCount = leaves }

    /// Whether the next mark belongs into another transaction.
    var isUsedUp: Bool { leavesCount <= 0 }

    /// A mark was merged.
    ///
    /// - Parameter address: where it lies; nil unless it is new, and all that was written for it.
    mutating func take(at address: UInt?) {
        defer { last = address ?? 0 }
        if let address, address < last, last - address <= Limits.neighbourMarkBytes { return }
        leavesCount -= 1
    }
}
