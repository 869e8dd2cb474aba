// Bounds of a settings file: unit in the name, derivation beside it.

enum Limits {
    /// Bytes of a file: the most tenants, 20,000, with the largest pages and as much again.
    static let fileBytes: Int = 1 << 30
    /// Values that aliases may add to a file, whose own values take at least a byte each: 2,000
    /// tenants with 100 each.
    static let aliasedValuesCount: Int = 200_000
    /// Levels of a file; a topic's title in one language is at the ninth.
    static let depthCount: Int = 16
    /// Characters of a value that a diff shows; a logo has 14,000.
    static let shownCharacters: Int = 100
}
