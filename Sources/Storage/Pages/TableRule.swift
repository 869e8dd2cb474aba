// Lists every LMDB table, and whether a node can do without its rows.
//
// Verification reads all of them. A test fails if a file has a table that is missing here.

/// What verification knows about one table.
struct TableRule {
    /// Whether a node rebuilds the table, or continues without the lost rows, instead of stopping.
    let isDisposable: Bool
    /// The lengths of its keys, which reveal a page of another table.
    let keyBytes: ClosedRange<Int>

    /// The rules by file and table.
    static let all: [String: [String: TableRule]] = [
        Opening.stateFile: [
            "meta": verified(), "marks": verified(33...33), "aside": verified(33...33),
            "index": verified(24...24), "held": verified(16...16), "registers": verified(),
            "evidence": verified(24...511), "history": verified(33...511), "counts": verified(),
            // A retry with a forgotten idempotency key is written again, as after 24 hours.
            "requests": disposable(16...16), "requests_by_time": disposable(24...24),
            // Readers of the change feed get the current state instead.
            "feed": disposable(16...16),
            // These are derived from `marks` and `history`.
            "prints": disposable(8...8), "events": disposable(40...40),
        ],
        Opening.logFile: ["meta": verified(), "log": verified(8...8)],
        // The node has these rows in memory, and a start fetches them from other nodes.
        ExpiringFile.name: ["records": disposable(), "notes": disposable()],
    ]

    /// The rule of a table; an unknown table is not disposable.
    static func of(_ table: String, in file: String) -> TableRule {
        table == PageWalk.freeList ? disposable(8...8) : all[file]?[table] ?? verified()
    }

    private static func verified(_ keyBytes: ClosedRange<Int> = 1...511) -> TableRule {
        TableRule(isDisposable: false, keyBytes: keyBytes)
    }

    private static func disposable(_ keyBytes: ClosedRange<Int> = 1...511) -> TableRule {
        TableRule(isDisposable: true, keyBytes: keyBytes)
    }
}
