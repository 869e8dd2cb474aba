// The named databases of both environments. Docs/internals/formats.md, part Disk, shows their
// bytes.

/// A named database: its name and the handle that LMDB gave it, open as long as the environment.
struct Table: Sendable {
    /// LMDB's own table, which lists the named ones.
    static let main: Table = Table(dbi: 1)

    let dbi: UInt32
    var name: String = ""
    /// If set, only `put` and `delete` of a transaction may change the table.
    var sum: TableSum?

    /// The same table, with its sum kept in a row of `meta`.
    fileprivate func summed(in row: MetaName, of meta: Table) -> Table {
        Table(dbi: dbi, name: name, sum: TableSum(name: row, meta: meta.dbi))
    }
}

/// What lies in `state.mdb`.
struct StateTables: Sendable {
    static let names = [
        "meta", "marks", "aside", "index", "held", "registers", "requests", "requests_by_time",
        "evidence", "feed", "history", "prints", "counts", "events",
    ]

    /// Format, identity, epoch, watermark.
    let meta: Table
    /// Mark key -> mark.
    let marks: Table
    /// Mark key -> what arrived for a key whose stored mark is damaged, until repair joins them.
    let aside: Table
    /// Dot -> mark key or register name.
    let index: Table
    /// Origin -> intervals.
    let held: Table
    /// Name -> register.
    let registers: Table
    /// Request id -> what was answered.
    let requests: Table
    /// Time and request id, so that the oldest are found first.
    let requestsByTime: Table
    /// Mark and dot of a consent -> when it was given, and its evidence.
    let evidence: Table
    /// Tenant and local sequence -> which writes came.
    let feed: Table
    /// Mark and dot of a suppression that it names no more -> what that was.
    let history: Table
    /// Row number -> fingerprints of marks, for the recipient filter.
    let prints: Table
    /// Tenant, day and dimensions -> how many suppressions or allows; and the names of tags.
    let counts: Table
    /// Tenant, time and dot of a suppression, as an index of `marks` and `history`.
    let events: Table

    /// Takes the handles in the order of `names`.
    init(_ tables: [Table]) {
        precondition(tables.count == StateTables.names.count)
        meta = tables[0]
        marks = tables[1]
        aside = tables[2]
        index = tables[3]
        held = tables[4]
        registers = tables[5]
        requests = tables[6]
        requestsByTime = tables[7]
        evidence = tables[8]
        feed = tables[9].summed(in: .feedSum, of: tables[0])
        history = tables[10]
        prints = tables[11]
        counts = tables[12].summed(in: .countsSum, of: tables[0])
        events = tables[13]
    }
}

/// What lies in `log.mdb`.
struct LogTables: Sendable {
    static let names = ["meta", "log"]

    /// Format, identity, epoch, how far it was trimmed.
    let meta: Table
    /// Local sequence -> change.
    let log: Table

    /// Takes the handles in the order of `names`.
    init(_ tables: [Table]) {
        precondition(tables.count == LogTables.names.count)
        meta = tables[0]
        log = tables[1]
    }
}

/// The state as a file.
struct StateFile: Sendable {
    let environment: Environment
    let tables: StateTables
}

/// The log: the file that names it and, since format 3, the segments in which it is written.
struct LogFile: Sendable {
    let environment: Environment
    let tables: LogTables
    let segments: SegmentShelf
}
