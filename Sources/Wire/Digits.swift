// Whole numbers in decimal, straight into the caller's bytes: only their growth allocates.

internal import Suppression

extension [UInt8] {
    /// Appends a number in decimal.
    mutating func append(digitsOf number: UInt64) {
        append(atMost: 20) { $0.put(digitsOf: number) }
    }
}
