// Bounds of function projects: unit in the name, derivation beside it.

enum Limits {
    /// How often `quell fn test` asks a fixture for its time: the best of them is shown.
    static let fixtureRoundsCount = 20
    /// Pages of a script's memory by default: 9 for the engine, and room for the largest bundle.
    ///
    /// An instance takes only those that it uses.
    static let scriptPagesCount = 32
    /// Inputs that the error about an oversized bundle lists; one or two are usually the cause.
    static let largestInputsCount: Int = 5
    /// The fewest pages in which the engine can load a small script.
    static let scriptLeastPagesCount = 12
    /// Bytes of a webhook's request by default: a body of 1 MiB, and 32 KiB for the rest.
    static let batchRequestBytes: Int = 1_081_344
    /// The fewest pages for a webhook's default sizes: 25 for the request and the response, and a
    /// script's usual 32, rounded up.
    static let batchLeastPagesCount: Int = 64
}
