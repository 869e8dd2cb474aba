// Limits of the routes that read counts and events.

extension Limits {
    /// Rows of the table `counts` that one turn adds up: about a millisecond.
    static let countsPerTurnCount: Int = 2_048
    /// Rows that can be added up in the time that it takes to find a tenant's first row.
    static let countSearchRowsCount: Int = 16
    /// Rows in a response of `GET /v1/counts`: 10 MB with every dimension.
    static let countGroupsCount: Int = 50_000
    /// Events that one page of `GET /v1/events` reads, with three lookups each.
    static let eventsPerPageCount: Int = 1_000
    /// Days that `GET /v1/counts` covers without `from`.
    static let defaultCountDays: UInt16 = 30
}
